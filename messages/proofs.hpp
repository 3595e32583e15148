#pragma once
// What an attached client may ask of the Merkle tree over the log, on signet/v1/seal, and why it may get no proof.

#include "messages/ids.hpp"

#include <cstdint>
#include <optional>
#include <string_view>
#include <variant>

namespace signet {

/// The seal of a message that the client has sent or got.
struct seal_request {
  log_index index{};                    ///< of its entry: receipts and deliveries name it
  std::optional<signet::link> message;  ///< nothing: the first one of that entry that is the client's
  bool operator==(const seal_request&) const = default;
};
/// That the newest tree head goes on from the one over the first `old_size` records; 0: that head alone.
struct consistency_request {
  std::uint64_t old_size = 0;
  bool operator==(const consistency_request&) const = default;
};
using proof_request = std::variant<seal_request, consistency_request>;

enum class proof_problem : std::uint8_t {
  malformed,
  not_found,     ///< no such message, or none of this client's: nobody learns which
  pruned,        ///< that record is gone; or that tree head is old, and not the last one of its day
  not_sealed,    ///< not under a tree head yet: that takes some seconds
  behind,        ///< this node has not applied that much of the log, or has no such tree head yet
  rate_limited,
  overloaded,
};
std::string_view name(proof_problem why);
/// Whether to ask the same again makes sense.
constexpr bool passes(proof_problem why) { return why >= proof_problem::not_sealed; }

} // namespace signet
