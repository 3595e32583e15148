#include "actors/bots/records/interrupted_wait.hpp"

namespace signet {
namespace {

std::string interrupted_wait_key(std::uint64_t invocation) { return journal_prefix(invocation) + 'v'; }

} // namespace

bot_row_change interrupted_wait_row(std::uint64_t invocation, const blocking_wait& wait) {
  const auto timer = encode_wait(wait);
  bytes raw;
  append_u64(raw, value(timer.due));
  append(raw, timer.payload);
  return {interrupted_wait_key(invocation), {}, {false, std::move(raw)}};
}

std::optional<bot_timer> find_interrupted_wait(std::uint64_t invocation, const row_scan& rows) {
  const auto raw = find_row(interrupted_wait_key(invocation), rows);
  if (!raw)
    return std::nullopt;
  storage::reader in{*raw};
  return bot_timer{timers::wait_deadline{}, in.as<wall_ms>(), to_bytes(in.rest())};
}

} // namespace signet
