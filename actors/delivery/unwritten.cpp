#include "actors/delivery/unwritten.hpp"

namespace signet {

entry_result unwritten::open(const session_opening& what, wall_ms now) {
  constexpr std::uint64_t cleanup_every = 1'024;
  const std::lock_guard lock{mutex_};
  entry_result out;
  out.epoch = next_epoch_++;
  if (out.epoch % cleanup_every == 0)
    std::erase_if(spent_until_, [&](const auto& each) { return each.second <= now; });
  const bool fresh = what.token.nonce.is_zero() ||
                     spent_until_.try_emplace({what.key.device, what.token.nonce}, what.token.ends).second;
  out.code = fresh ? ec::ok : ec::token_spent;
  return out;
}

bool unwritten::is_spent(const public_key& device, const token_nonce& nonce) const {
  const std::lock_guard lock{mutex_};
  return spent_until_.contains({device, nonce});
}

void unwritten::move(const cursor_moved& to) {
  const std::lock_guard lock{mutex_};
  auto& position = cursors_[to.device];
  position = std::max(position, to.position);
}

inbox_position unwritten::cursor_of(const public_key& device) const {
  const std::lock_guard lock{mutex_};
  const auto found = cursors_.find(device);
  return found == cursors_.end() ? inbox_position{} : found->second;
}

bool unwritten::may_revoke(const permalink& who) {
  constexpr unsigned revocations_max = 8;
  const std::lock_guard lock{mutex_};
  return ++revocations_[who] <= revocations_max;
}

} // namespace signet
