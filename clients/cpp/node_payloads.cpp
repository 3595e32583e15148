#include "clients/cpp/node_payloads.hpp"

#include "messages/envelope/canonical.hpp"
#include "messages/schema/identity.capnp.h"
#include "messages/schema/message.capnp.h"
#include "messages/schema/session.capnp.h"
#include <capnp/serialize.h>

namespace signet::client_core {

namespace {

/// The type of a flat Cap'n Proto message is recognised by the size of its root struct.
template <class Root>
bool has_root(bytes_view raw) {
  constexpr auto size = capnp::_::structSize<Root>();
  return raw.size() >= 16 && (raw[8] & 3) == 0 && size.data == (raw[12] | raw[13] << 8) &&
         size.pointers == (raw[14] | raw[15] << 8);
}

result<decoded_notice> to_notice(schema::SessionNotice::Reader notice) {
  const auto time = notice.getServerTimeMs();
  switch (notice.which()) {
    case schema::SessionNotice::EXPIRING: return decoded_notice{"expiring", {}, notice.getExpiring(), time};
    case schema::SessionNotice::RENEWED: return decoded_notice{"renewed", {}, notice.getRenewed(), time};
    case schema::SessionNotice::CLOSING: return decoded_notice{"closing", notice.getClosing().cStr(), {}, time};
    case schema::SessionNotice::STALE: return decoded_notice{"stale", notice.getStale() ? "true" : "false", {}, time};
    case schema::SessionNotice::CURSOR: return decoded_notice{"cursor", std::to_string(notice.getCursor()), {}, time};
    case schema::SessionNotice::REFUSED: return decoded_notice{"refused", notice.getRefused().cStr(), {}, time};
  }
  return decoded_notice{{}, {}, {}, time};
}

result<node_payload> decode_payload(bytes_view raw) {
  const auto wrap = [](auto decoded) { return node_payload{std::move(decoded)}; };
  if (has_root<schema::Delivery>(raw))
    return open_entries(raw).transform(wrap);
  if (has_root<schema::Receipt>(raw))
    return open_receipt(raw).transform(wrap);
  if (has_root<schema::SessionNotice>(raw))
    return read_outer<schema::SessionNotice>(raw, delivery_bytes_max, to_notice).transform(wrap);
  if (has_root<schema::IdentityAnswer>(raw))
    return read_identity_answer(raw).transform(wrap);
  return fail(ec::malformed,
              "the input contains an unknown kind of message of " + std::to_string(raw.size()) + " bytes");
}

} // namespace

result<client::identity_answer> read_identity_answer(bytes_view raw) try {
  auto words = kj::heapArray<capnp::word>(raw.size() / sizeof(capnp::word));
  std::memcpy(words.begin(), raw.data(), words.size() * sizeof(capnp::word));
  capnp::FlatArrayMessageReader message(words);
  const auto answer = message.getRoot<schema::IdentityAnswer>();
  client::identity_answer out;
  out.code = std::string(answer.getCode().cStr(), answer.getCode().size());
  for (const auto version : answer.getVersions())
    out.versions.emplace_back(version.begin(), version.end());
  out.index = log_index{answer.getIndex()};
  out.correlation = answer.getCorrelation();
  return out;
} catch (const kj::Exception&) {
  return fail(ec::malformed, "the node's answer about an identity cannot be read");
}

std::optional<result<node_payload>> payload_stream::next() {
  // A flat message begins with four zero bytes and its length in words, so a line end cannot be its first byte.
  buffer_.erase(buffer_.begin(), std::ranges::find_if(buffer_, [](std::uint8_t c) { return c != '\n' && c != '\r'; }));
  if (buffer_.size() < 8)
    return std::nullopt;
  const bool is_flat = (buffer_[0] | buffer_[1] | buffer_[2] | buffer_[3]) == 0;
  const std::size_t words =
      buffer_[4] | buffer_[5] << 8 | buffer_[6] << 16 | static_cast<std::size_t>(buffer_[7]) << 24;
  if (!is_flat || words > delivery_bytes_max / 8) {
    buffer_.clear();
    return result<node_payload>{
        is_flat ? fail(ec::too_large, "the input announces a message of " + std::to_string(words) + " words")
                : fail(ec::malformed, "the input is not a delivery, receipt, notice or identity answer")};
  }
  if (buffer_.size() < 8 + words * 8)
    return std::nullopt;
  const auto end = buffer_.begin() + static_cast<std::ptrdiff_t>(8 + words * 8);
  const bytes payload(buffer_.begin(), end);
  buffer_.erase(buffer_.begin(), end);
  return decode_payload(payload);
}

} // namespace signet::client_core
