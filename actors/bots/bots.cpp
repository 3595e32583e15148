#include "actors/bots/bots.hpp"

#include "actors/links/peering.hpp"
#include "actors/supervision/guard.hpp"
#include "signet/turn_json.hpp"
#include "storage/views/level.hpp"
#include "storage/views/read.hpp"

#include <caf/sec.hpp>
#include <set>
#include <spdlog/spdlog.h>

namespace signet {
namespace {
using namespace std::chrono_literals;

constexpr auto look_for_bots_after = 1s;
constexpr const char* keeper_id = "(keeper)";  // no bot can have this name

using keeper_actor = caf::typed_actor<caf::reacts_to<inbox_advanced>, caf::reacts_to<identity_changed>, caf::reacts_to<leadership>,
                                      caf::reacts_to<tick_atom>>;

class keeper_state {
public:
  static inline const char* name = "keeper";
  explicit keeper_state(keeper_actor::pointer self) : self_{self} {}

  void start(bot_services services, std::vector<std::string> wanted, supervision::supervisor_actor parent) {
    supervision::guard(self_);
    services_ = std::move(services);
    wanted_ = std::move(wanted);
    parent_ = std::move(parent);
    const auto self = caf::actor_cast<caf::actor>(self_);
    self_->send(services_.replica, watch_atom_v, self);
    self_->send(services_.fanout, follow_atom_v, permalink{}, self, wake_);
    look();
  }

  keeper_actor::behavior_type make_behavior() {
    return {[this](const inbox_advanced&) {
              wake_.lower();
              look();
            },
            [](const identity_changed&) {},
            [this](const leadership& now) {
              if (std::exchange(leads_, now.surely) != now.surely && leads_)
                deploy_wanted();
            },
            [this](tick_atom) { deploy_wanted(); }};
  }

private:
  void look() {
    for (const auto& bot : storage::read_bots(services_.store->read()))
      if (started_.insert(bot.row.name).second) {
        auto spec = supervision::worker(
          bot.row.name, "bot",
          [services = services_, name = bot.row.name](supervision::starting& at) {
            return services.own_threads ? at.self().spawn<caf::detached>(bot_runner, services, name)
                                        : at.self().spawn(bot_runner, services, name);
          },
          supervision::restart::transient);
        if (services_.runners != nullptr)
          spec = services_.runners->list(std::move(spec));
        self_->request(parent_, 10s, supervision::add_child{std::make_shared<supervision::child_spec>(std::move(spec))})
          .then([](const supervision::child_added&) {},
                [this, name = bot.row.name](const caf::error& why) {
                  if (why == caf::sec::invalid_argument)
                    return;  // it has run since before this keeper was started again
                  spdlog::warn("bot_not_started bot={} reason=\"{}\"", name, supervision::describe(why));
                  started_.erase(name);
                });
      }
  }

  void deploy_wanted() {
    if (!leads_)
      return;
    if (std::ranges::count_if(wanted_, [this](const auto& each) { return !deploy(each); }) > 0)
      self_->delayed_send(self_, look_for_bots_after, tick_atom_v);
  }

  /// False: not now.
  bool deploy(const std::string& name) {
    const auto here = find_bot_identity(services_.keys, name);
    if (!here)
      return false;
    const auto& program = services_.trusted->at(name);
    bot_deployment what;
    what.bot = here->who;
    what.name = name;
    what.identity = to_bytes(here->first.serialised());
    what.manifest = bots::to_text(program.manifest);
    const auto txn = services_.store->read();
    if (storage::find_level(txn) < storage::level_served_min)  // Stored data: a log below level 4 has yet to be raised.
      return false;
    const auto standing = storage::find_release(txn, here->who);
    const auto charter = storage::read_charter(txn, here->who);
    const auto cluster = storage::find_cluster(txn);
    // Stored data: a bot in an early log of 0.1.0 has no owner, and would fall to whoever deploys that name.
    const bool is_owned = !charter.owner.is_zero();
    if (!cluster || (standing && (!standing->program.is_zero() || (is_owned && standing->manifest == what.manifest))))
      return cluster.has_value();
    what.step = charter.steps + 1;
    what.signer = here->keys.sign.public_half();
    what.signature = here->keys.sign.sign(label::deployment, deployment_content(*cluster, what));
    self_->request(services_.replica, services_.propose_timeout, propose_entry{share(bot_deployed_entry(what))})
      .then([name](const entry_result& answer) {
              if (answer.code != ec::ok)
                spdlog::warn("bot_not_deployed bot={} reason={}", name, signet::name(answer.code));
            },
            [this](const caf::error&) { self_->delayed_send(self_, look_for_bots_after, tick_atom_v); });
    return true;
  }

  keeper_actor::pointer self_;
  bot_services services_;
  std::vector<std::string> wanted_;
  supervision::supervisor_actor parent_;
  std::set<std::string> started_;
  bool leads_ = false;
  wake_flag wake_;
};

keeper_actor::behavior_type keeper(keeper_actor::stateful_pointer<keeper_state> self, bot_services services,
                                   std::vector<std::string> wanted, supervision::supervisor_actor parent) {
  self->state.start(std::move(services), std::move(wanted), std::move(parent));
  return self->state.make_behavior();
}

} // namespace

/// The link's credit is not held, because a busy runner would then stop the replica's frames too. The hosts' windows
/// and the limit on log lines bound what a runner is sent.
void listen_for_bots(peering& peers, const supervision::directory& runners) {
  peers.listen(aside::bots, [&runners](const std::string& node, bytes_view raw, const link_credit_ptr&) {
    auto frame = executor_frame::decode(raw);
    if (!frame)
      return spdlog::warn("peer_frame_malformed peer={} bytes={} problem=\"it is no frame of a bot\"", node, raw.size());
    if (const auto runner = runners.find<bot_actor>(frame->bot))
      caf::anon_send(runner, bot_frame_arrived{node, std::move(*frame)});
  });
}

supervision::child_spec bots_child(std::string id, std::function<bot_services(supervision::starting& at)> services,
                                   std::vector<std::string> wanted) {
  supervision::child_spec spec;
  spec.id = std::move(id);
  spec.kind = "supervisor";
  spec.is_supervisor = true;
  spec.shutdown_timeout = 15s;
  spec.start = [services = std::move(services), wanted = std::move(wanted)](supervision::starting& at) {
    const auto shared = services(at);
    supervision::supervisor_options options;
    options.rules.how = supervision::strategy::one_for_one;
    options.rules.intensity = {SIZE_MAX, 60s};
    options.rules.backoff = {1s, 60s, 200ms};  // the floor bounds what the budget remembers
    options.random = shared.random;
    std::vector<supervision::child_spec> children;
    children.push_back(supervision::worker(keeper_id, "keeper", [=](supervision::starting& below) {
      const auto parent = caf::actor_cast<supervision::supervisor_actor>(caf::strong_actor_ptr{below.self().ctrl()});
      return below.self().spawn(keeper, shared, wanted, parent);
    }));
    return caf::actor_cast<caf::actor>(at.self().spawn(supervision::supervisor, options, std::move(children)));
  };
  return spec;
}

} // namespace signet
