#pragma once
// The rows of a replicated gateway as the nodes see them. A name is a keyed hash of the slot and the key, and a value
// is
//
//   box of (slot u8 ‖ key, sized ‖ value), about owner ‖ name, cut into parts

#include "gateway/link/state_link.hpp"
#include "messages/envelope/data_key.hpp"
#include "messages/envelope/keys.hpp"
#include "storage/tables/gateway_tables.hpp"

namespace signet::gateway {

struct plain_row {
  std::uint8_t slot = 0; ///< of a table of the store, or file_slot
  bytes key, value{};
};
inline constexpr std::uint8_t file_slot = 255;

/// Thread-safe.
class row_codec {
public:
  explicit row_codec(const signing_key& gateway);

  const public_key& gateway() const { return gateway_; }
  gateway_row_name name_of(std::uint8_t slot, bytes_view key) const;
  /// Appends the parts. `expected` is for an edit.
  void append_parts(std::vector<gateway_row>& to, const permalink& owner, const plain_row& what,
                    log_index expected = {}) const;
  /// Takes a row as read_rows() returns it. corrupt: this gateway has not written it there.
  result<plain_row> open(const gateway_row& joined) const;

private:
  const public_key gateway_;
  const data_key for_names_, for_values_;
};

/// Visits each row of a section, with its parts joined. Those that were written up to `since` have no value.
/// `check` sees the status of each page first.
status read_rows(state_link& link, storage::gateway_section section, log_index since,
                 const std::function<status(const admin::gateway_status&)>& check,
                 const std::function<status(const gateway_row&)>& visit);

/// The status of an answer, or its refusal as an error.
result<admin::gateway_status> accepted(const result<state_answer>& answer);

} // namespace signet::gateway
