#include "gateway/account_actor.hpp"

#include "actors/supervision/guard.hpp"
#include "actors/supervision/scheduler.hpp"
#include "gateway/service/account.hpp"

#include <caf/event_based_actor.hpp>
#include <caf/send.hpp>
#include <caf/stateful_actor.hpp>
#include <caf/typed_event_based_actor.hpp>

namespace signet::gateway {
/// CAF 0.17 would try to compare and print a bare variant.
struct account_message {
  account_input input;
};
} // namespace signet::gateway

CAF_BEGIN_TYPE_ID_BLOCK(signet_gateway, first_custom_type_id + 1000)
CAF_ADD_TYPE_ID(signet_gateway, (signet::gateway::account_message))
CAF_END_TYPE_ID_BLOCK(signet_gateway)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(signet::gateway::account_message)

namespace signet::gateway {
namespace {

using account_actor = caf::typed_actor<caf::reacts_to<account_message>>;

/// Any thread may call it. The inputs of an actor that has ended are discarded.
struct input_sender {
  caf::actor_addr to;
  void operator()(account_input what) const {
    const reserve_ready_actor on_this_thread{fiber_thread::of_caller() != nullptr ? 1 : 0};
    if (const auto actor = caf::actor_cast<account_actor>(to))
      caf::anon_send(actor, account_message{std::move(what)});
  }
};

class running_account final : public account_outputs {
public:
  running_account(services& shared, account_handle_ptr handle, account_config_ptr config, input_sender post,
                  std::shared_ptr<void> lifetime)
      : shared_{shared}, handle_{std::move(handle)}, config_{std::move(config)}, post_{std::move(post)},
        lifetime_{std::move(lifetime)} {
    account_.emplace(shared.for_accounts(), config_, *this);
    handle_->set_actor(post_);
  }
  ~running_account() override {
    handle_->set_actor(nullptr);
    presence_->is_removed = !handle_->config();
    forget_socket();
  }

  void handle(account_input what) {
    if (const auto* changed = std::get_if<input::settings_changed>(&what))
      config_ = changed->config;
    if (const auto* read = std::get_if<read_result>(&what); read != nullptr && read->socket >= 0) {
      watched_socket_ = read->socket;
      shared_.sessions->sockets.watch(watched_socket_, [post = post_] { post(input::inbox_readable{}); });
    }
    account_->handle(std::move(what));
  }

private:
  void send(send_request request) override { run_job(sender_, std::move(request)); }

  void read(read_request request) override {
    forget_socket();
    if (!receiver_)
      receiver_ = std::make_shared<message_receiver>(shared_.access, shared_.names);
    run_job(receiver_, std::move(request));
  }

  void close_receiver() override {
    forget_socket();
    shared_.node_jobs.run([closed = std::exchange(receiver_, nullptr)] {}); // closing the connection may wait
  }

  void post_webhook(received_ptr message) override {
    shared_.webhooks->post(config_, std::move(message), [post = post_](std::optional<webhook_failure> failure) {
      post(input::webhook_answered{std::move(failure)});
    });
  }

  void show_presence(presence_request request) override { run_job(presence_, request); }

  void commit(std::vector<row_change> changes, bool is_awaited, std::function<void()> then) override {
    commit_rows(*shared_.disk, std::move(changes), is_awaited, [post = post_, then = std::move(then)] {
      if (then)
        then();
      post(input::commit_finished{});
    });
  }

  std::function<void()> make_topic_waker() override {
    return [post = post_] { post(input::topics_readable{}); };
  }

  void wake_at(deadline time) override {
    caf::delayed_anon_send(caf::actor_cast<account_actor>(post_.to), std::max(time - in({}), deadline::duration{}),
                           account_message{input::timer_fired{time}});
  }

  template <class Worker, class Request>
  void run_job(const std::shared_ptr<Worker>& worker, Request request) {
    shared_.node_jobs.run(
        [worker, request = std::move(request), config = config_, post = post_, lifetime = lifetime_]() mutable {
          try {
            post(worker->run(*config, std::move(request)));
          } catch (...) {
            post(input::job_failed{std::current_exception()});
          }
        });
  }

  void forget_socket() {
    if (watched_socket_ >= 0)
      shared_.sessions->sockets.forget(std::exchange(watched_socket_, -1));
  }

  services& shared_;
  const account_handle_ptr handle_;
  account_config_ptr config_;
  const input_sender post_;
  const std::shared_ptr<void> lifetime_;
  const std::shared_ptr<message_sender> sender_ = std::make_shared<message_sender>(shared_.access, *shared_.disk);
  const std::shared_ptr<presence_session> presence_ = std::make_shared<presence_session>(shared_.access);
  std::shared_ptr<message_receiver> receiver_;
  int watched_socket_ = -1;
  std::optional<account> account_;
};

struct account_actor_state {
  static inline const char* name = "account";
  std::optional<running_account> running;
};

account_actor::behavior_type run_account(account_actor::stateful_pointer<account_actor_state> self, services* shared,
                                         const account_handle_ptr& handle, const account_config_ptr& config,
                                         const std::shared_ptr<void>& lifetime) {
  supervision::guard(self);
  self->state.running.emplace(*shared, handle, config, input_sender{self->address()}, lifetime);
  return {[self](account_message& message) { self->state.running->handle(std::move(message.input)); }};
}

} // namespace

std::string child_id_of(const account_handle& handle, const account_config& account) {
  return account.name + "-" + std::to_string(handle.number);
}

supervision::child_spec account_child(services& shared, const account_handle_ptr& handle) {
  const auto config = handle->config();
  return supervision::worker(child_id_of(*handle, *config), "account",
                             [&shared, handle, config](supervision::starting& at) {
                               // A job of the last actor could still use the account's lanes.
                               if (!handle->lifetime->last_actor.expired())
                                 throw std::runtime_error{"the work of the account's last actor has not ended yet"};
                               if (std::exchange(handle->lifetime->has_started, true)) {
                                 ++shared.counts.account_restarts;
                                 shared.disk->flush();
                               }
                               const std::shared_ptr<void> lifetime = std::make_shared<bool>();
                               handle->lifetime->last_actor = lifetime;
                               const auto newest = handle->config();
                               return caf::actor_cast<caf::actor>(
                                   at.self().spawn(run_account, &shared, handle, newest ? newest : config, lifetime));
                             });
}

} // namespace signet::gateway
