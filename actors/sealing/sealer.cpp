#include "actors/sealing/sealer.hpp"

#include "actors/supervision/guard.hpp"
#include "messages/security_events.hpp"
#include "storage/lmdb/damage.hpp"

#include <algorithm>
#include <caf/actor_cast.hpp>
#include <caf/sec.hpp>
#include <spdlog/spdlog.h>

namespace signet {
namespace {
using namespace std::chrono_literals;
constexpr auto look_every = 250ms;
constexpr auto propose_timeout = 10s;
} // namespace

void sealer_state::start(sealer_services services) {
  supervision::guard(self_);
  services_ = std::move(services);
  self_->send(services_.replica, watch_atom_v, caf::actor_cast<caf::actor>(self_));
}

sealer_actor::behavior_type sealer_state::make_behavior() {
  return {[this](const leadership& now) { lead(now); }, [this](tick_atom) { tick(); }};
}

void sealer_state::lead(const leadership& now) {
  leads_ = now.surely;
  if (leads_ && !std::exchange(ticking_, true))
    tick();
}

void sealer_state::tick() {
  ticking_ = leads_;
  if (!leads_)
    return;
  if (!proposing_)
    look();
  self_->delayed_send(self_, look_every, tick_atom_v);
}

void sealer_state::look() {
  try {
    const auto log = storage::read_sealing(services_.store->read(), services_.key->public_half());
    const auto next = rules_.decide(log, services_.clock->steady());
    if (next.what == seal_rules::deed::name_key)
      propose(sealing_key_entry(claim_sealing_key(log.cluster, *services_.key, *services_.node_key)));
    else if (next.what == seal_rules::deed::sign_head)
      sign_head(log, next.size);
  } catch (const storage::storage_failure& why) {
    storage::note_damage(why);
    services_.fail_stop(why.what());
    self_->quit(caf::make_error(caf::sec::runtime_error, std::string{why.what()}));
  }
}

void sealer_state::sign_head(const storage::sealing_picture& log, std::uint64_t size) {
  const auto root = storage::root_to_sign(*services_.store, size);
  const auto now = services_.clock->steady();
  if (!root) {
    spdlog::error("seal_refused size={} reason=\"{}\" next=\"stop this node and run: signet verify DATA\"", size, root.error().context);
    self_->send(services_.security, security_event_seen{std::string{signet::name(security_kind::seal_refused)}, {}, {}, "tree", {}});
    return rules_.refused(now);
  }
  rules_.went_well();
  rules_.proposed(now);
  tree_head head{log.cluster, size, *root, std::max(services_.clock->wall(), log.time_min), {}, {}};
  sign(head, *services_.key);
  propose(tree_head_entry(head));
}

void sealer_state::propose(bytes entry) {
  proposing_ = true;
  // Said twice it is refused once.
  self_->request(services_.replica, propose_timeout, propose_entry{share(std::move(entry)), true, true})
    .then(
      [this](const entry_result& answer) {
        proposing_ = false;
        if (answer.code == ec::ok || answer.code == ec::version_conflict)  // another node has sealed as much meanwhile
          return;
        spdlog::error("seal_not_taken index={} reason={}", to_string(answer.index), signet::name(answer.code));
        rules_.refused(services_.clock->steady());
      },
      [this](const caf::error&) { proposing_ = false; });
}

sealer_actor::behavior_type sealer(sealer_actor::stateful_pointer<sealer_state> self, sealer_services services) {
  self->state.start(std::move(services));
  return self->state.make_behavior();
}

} // namespace signet
