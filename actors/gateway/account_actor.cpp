#include "actors/gateway/account_actor.hpp"

#include "actors/supervision/guard.hpp"

#include <caf/event_based_actor.hpp>
#include <caf/send.hpp>

namespace signet::gateway {
struct posted_task {
  std::shared_ptr<account_handle::account_task> run;
};
} // namespace signet::gateway

CAF_BEGIN_TYPE_ID_BLOCK(signet_gateway, first_custom_type_id + 1000)
CAF_ADD_TYPE_ID(signet_gateway, (signet::gateway::posted_task))
CAF_END_TYPE_ID_BLOCK(signet_gateway)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(signet::gateway::posted_task)

namespace signet::gateway {
namespace {

struct account_actor_state {
  static inline const char* name = "account";
  account_handle_ptr handle;
  std::optional<account> held;
  ~account_actor_state() {
    if (handle)
      handle->set_actor(nullptr);
  }
};

void send_task(const caf::actor_addr& to, account_handle::account_task what, std::chrono::milliseconds delay) {
  const auto actor = caf::actor_cast<caf::actor>(to);
  posted_task message{std::make_shared<account_handle::account_task>(std::move(what))};
  if (actor && delay.count() == 0)
    caf::anon_send(actor, std::move(message));
  else if (actor)
    caf::delayed_anon_send(actor, delay, std::move(message));
}

caf::behavior run_account(caf::stateful_actor<account_actor_state>* self, services* shared,
                          const account_handle_ptr& handle, const account_config_ptr& config,
                          const std::shared_ptr<void>& lifetime) {
  supervision::guard(self);
  const auto post = [to = self->address()](task what, std::chrono::milliseconds delay) {
    send_task(
        to, [what = std::move(what)](account&) { what(); }, delay);
  };
  self->state.held.emplace(account_context{*shared, config, post, lifetime}).advance();
  self->state.handle = handle;
  handle->set_actor([to = self->address()](account_handle::account_task what) { send_task(to, std::move(what), {}); });
  return {[self](const posted_task& message) {
    std::exchange(*message.run, nullptr)(*self->state.held);
    self->state.held->advance();
  }};
}

} // namespace

std::string child_id_of(const account_config& account) { return account.name + "-" + account.id.hex().substr(0, 8); }

supervision::child_spec account_child(services& shared, const account_handle_ptr& handle) {
  struct earlier_actor {
    std::weak_ptr<void> lifetime;
    bool has_started = false;
  };
  const auto config = handle->config();
  return supervision::worker(
      child_id_of(*config), "account",
      [&shared, handle, config, earlier = std::make_shared<earlier_actor>()](supervision::starting& at) {
        if (!earlier->lifetime.expired())
          throw std::runtime_error{"the work of the account's last actor has not ended yet"};
        if (std::exchange(earlier->has_started, true)) {
          ++shared.counts.account_restarts;
          shared.disk->flush();
        }
        const std::shared_ptr<void> lifetime = std::make_shared<bool>();
        earlier->lifetime = lifetime;
        const auto newest = handle->config();
        return at.self().spawn(run_account, &shared, handle, newest ? newest : config, lifetime);
      });
}

} // namespace signet::gateway
