#pragma once
// What a node says in each answer to a gateway's own session.

#include "messages/util/json_struct.hpp"

namespace signet::admin {

struct gateway_status {
  std::string error{};           ///< the name of the code with which the request has failed
  std::uint64_t index = 0;       ///< up to which the node has applied the log
  std::uint64_t written = 0;     ///< the index of the entry that the request has written
  std::uint64_t restored_ms = 0; ///< of the last restore of the cluster
  bool has_quorum = false;
  bool is_disk_full = false; ///< the entry went into the reserved space
  bool has_more = false;     ///< rows follow those of this answer

  // As in storage::gateway_lease_row.
  std::uint32_t number = 0;
  std::uint64_t epoch = 0, sequence = 0, challenge = 0, edited = 0;
  std::string holder{};

  SIGNET_JSON_FIELDS(error, index, written, restored_ms, has_quorum, is_disk_full, has_more, number, epoch, sequence,
                     challenge, edited, holder)
};

} // namespace signet::admin
