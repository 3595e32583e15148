#pragma once
// The lease and the encrypted rows of replicated gateways (docs/decisions/0052-the-gateway-in-the-cluster.md).
//
// One process of a gateway holds the lease. Its saves are numbered, and a claim moves that number far ahead, so no save
// and no fenced batch of an earlier holder is accepted afterwards. Safety needs no clock. A standby first writes a
// challenge, and claims only if the holder has not answered it.
//
// Edits need no lease. Each names the rows that it expects. When a row is replaced or erased, its value in the log is
// redacted.

#include "storage/views/read.hpp"

namespace signet::storage {

struct applying;

/// A holder has at most this many saves without an answer.
inline constexpr std::uint64_t gateway_saves_in_flight_max = 1 << 16;

/// All zero if the gateway has written nothing.
gateway_lease_row read_gateway_lease(const read_txn& txn, const public_key& gateway);
bool is_fence_met(const read_txn& txn, gateway_fence fence);

struct gateway_page {
  std::vector<gateway_row> rows;
  bool has_more = false;
};
/// The rows behind `after`, in order. Those that were written up to `since` have no value.
gateway_page read_gateway_rows(const read_txn& txn, const gateway_row_key& after, log_index since,
                               std::size_t size_bytes_max);

void erase_gateway_rows_of(applying& at, const permalink& who);

} // namespace signet::storage
