// Rows of every table: what decodes is exactly what encoding would write, and nothing else decodes.
// Input: table u8 ‖ key size u8 ‖ key ‖ value.
#include "storage/tables/deletion_tables.hpp"
#include "storage/tables/tables.hpp"

#include <cstdlib>

using namespace signet;
using namespace signet::storage;

namespace {
void insist(bool holds) {
  if (!holds)
    std::abort();
}
bool same(bytes_view a, bytes_view b) { return std::equal(a.begin(), a.end(), b.begin(), b.end()); }

template <class Table>
void try_row(std::uint8_t slot, bytes_view key, bytes_view value) {
  if (slot != Table::ref.slot)
    return;
  if (auto decoded = Table::key::decode(key))
    insist(same(encode_key(*decoded).view(), key));
  if (auto decoded = Table::value::decode(value)) {
    bytes again;
    decoded->encode(again);
    insist(same(again, value));
  }
}
template <class... Tables>
void try_each(std::uint8_t slot, bytes_view key, bytes_view value) {
  insist(sizeof...(Tables) + 1 == all_tables().size());  // `earlier` has no types
  (try_row<Tables>(slot, key, value), ...);
}
} // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size < 2 || size - 2 < data[1])
    return 0;
  const bytes_view key{data + 2, data[1]}, value{data + 2 + data[1], size - 2 - data[1]};
  try_each<table::meta, table::log, table::state, table::identities, table::identity_versions, table::keys, table::links,
           table::lanes, table::inbox, table::sessions, table::session_ends, table::nonces, table::nonce_ends,
           table::cursors, table::security_events, table::event_counters, table::forks, table::bots,
           table::dead_letters, table::members_seen, table::programs, table::program_parts, table::bot_releases,
           table::conversations, table::bot_states, table::bot_queue, table::bot_timers, table::bot_timer_names,
           table::letter_retries, table::bot_charters, table::resting_letters, table::presence_watches,
           table::presence_changes, table::partly_accepted, table::log_nodes, table::tree_heads, table::sealing_keys,
           table::bot_seals, table::watchers, table::people, table::invitations, table::node_keys, table::vouchers, table::erased, table::dues,
           table::clearing, table::cleared, table::aged_cursors, table::memory_sources, table::folded, table::stirred, table::old_cursors,
           table::lane_edges, table::inbox_edges, table::doomed, table::actors, table::mail, table::mailboxes, table::actor_rows,
           table::rows_about, table::bot_settings, table::holders, table::readers, table::reader_changes, table::files, table::objects,
           table::carriers, table::cargo, table::copies, table::originals, table::tombstones, table::released,
           table::invocations, table::begun_turns>(data[0], key, value);
  if (data[0] == table::state::ref.slot)
    if (auto applied = applied_row::decode(value)) {
      bytes again;
      applied->encode(again);
      insist(same(again, value));
    }
  return 0;
}
