#include "gateway/replication/standby.hpp"

namespace signet::gateway {

result<std::shared_ptr<cluster_replica>> claim_lease(state_link& link, const row_codec& codec,
                                                     const std::string& holder, const admin::gateway_status& seen,
                                                     std::uint64_t challenge) {
  const auto answer = accepted(link.write({.what = gateway_update::kind::claim,
                                           .gateway = codec.gateway(),
                                           .epoch = seen.epoch,
                                           .sequence = challenge,
                                           .holder = holder}));
  if (!answer)
    return std::unexpected(answer.error());
  if (answer->holder != holder)
    return fail(ec::taken_over, "another process has taken the lease");
  return std::make_shared<cluster_replica>(link, codec, *answer);
}

std::shared_ptr<cluster_replica> standby::step(const admin::gateway_status& now, bool holder_responds) {
  using client_core::in;
  if (std::exchange(challenge_, now.challenge) != now.challenge)
    claim_at_ = in(lease_period);
  const bool is_free = now.holder.empty() || now.holder == own_;
  if (is_free || (challenge_ != 0 && in({}) >= claim_at_))
    return claim_lease(link_, codec_, own_, now, is_free ? 0 : challenge_).value_or(nullptr);
  // The pause bounds the entries of a standby that can never reach the holder.
  if (challenge_ == 0 && !holder_responds && in({}) >= challenge_at_) {
    challenge_at_ = in(lease_period / 2);
    (void)link_.write({.what = gateway_update::kind::challenge, .gateway = codec_.gateway(), .epoch = now.epoch});
  }
  return nullptr;
}

} // namespace signet::gateway
