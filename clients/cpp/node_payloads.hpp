#pragma once
// Decodes what a node publishes, also from the output of a standard MQTT client, which does not name the topic.

#include "clients/cpp/client.hpp"
#include "clients/cpp/read_history.hpp"
#include "messages/envelope/receipt.hpp"
#include <variant>

namespace signet::client_core {

struct decoded_notice {
  std::string kind, detail;
  std::optional<std::uint64_t> expiry_ms; ///< Replaces `detail` in the notices about the session's expiry.
  std::uint64_t server_time_ms = 0;
};
using node_payload = std::variant<std::vector<inbox_entry>, receipt, decoded_notice, client::identity_answer>;

result<client::identity_answer> read_identity_answer(bytes_view raw);

/// Splits a byte stream into payloads. Line ends between them are skipped.
class payload_stream {
public:
  void append(bytes_view data) { signet::append(buffer_, data); }
  /// Returns nothing until a whole payload has arrived. A framing error discards the buffered bytes.
  std::optional<result<node_payload>> next();
  /// After next() has returned nothing: whether the stream stops within a payload.
  bool has_partial_payload() const { return !buffer_.empty(); }

private:
  bytes buffer_;
};

} // namespace signet::client_core
