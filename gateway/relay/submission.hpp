#pragma once
// A message that a client has handed to the gateway, and what became of it.

#include "clients/cpp/lane_signing.hpp"
#include "messages/entries/actor_request.hpp"

namespace signet::gateway {

/// What fits into a private message to the largest number of devices.
inline constexpr std::size_t payload_bytes_max = 192'000;

struct submission {
  permalink to;
  client_core::unsigned_message message;
  bool holds_file_key = false;              ///< it must not be sent unencrypted
  client_core::deadline queued_at{};        ///< its TTL counts from here
  std::string routed_kind{}, routed_type{}; ///< of a request that nobody has checked against its bot yet
};

submission submission_of(const permalink& bot, const actor_request& request);

struct send_outcome {
  std::uint64_t submission = 0;
  std::optional<error> refusal{}; ///< nothing: the message is durable on a majority of the nodes
  signet::link link{};
  bool is_private = false;
  bool is_repeat = false; ///< an earlier request with the same key has sent it
  std::string reply{};    ///< of that request, as JSON
  /// Its key must be durable before the client may release the packet id, or a crash could bring that key back.
  bool has_packet_key = false;
};

inline error cluster_disk_full() {
  return {ec::disk_full, "the disks of the cluster are nearly full; its operator must free space there"};
}

/// Gives a message without a type the type "text" or "data". Errors: too_large, configuration.
status complete_message(client_core::unsigned_message& message);

} // namespace signet::gateway
