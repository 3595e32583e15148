#include "actors/bots/query_service.hpp"

#include "actors/bots/bot_runner.hpp"
#include "actors/bots/queries/query_runner.hpp"
#include "actors/supervision/guard.hpp"

#include <caf/actor_system.hpp>
#include <caf/send.hpp>

namespace signet {
struct query_asked {
  bot_query query;
  query_callback done;
};
/// Runs in the actor that receives it.
struct query_job {
  std::function<void()> work;
};
} // namespace signet

CAF_BEGIN_TYPE_ID_BLOCK(signet_queries, first_custom_type_id + 1100)
CAF_ADD_TYPE_ID(signet_queries, (signet::query_asked))
CAF_ADD_TYPE_ID(signet_queries, (signet::query_job))
CAF_END_TYPE_ID_BLOCK(signet_queries)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(signet::query_asked)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(signet::query_job)

namespace signet {
namespace {

constexpr std::chrono::milliseconds query_runner_tick{100}, query_service_tick{5'000}, find_bot_timeout{2'000};
constexpr std::uint64_t query_runner_idle_ms = 60'000;
/// Of queries that are waiting or running in one runner, and of those of one client identity among them.
constexpr std::size_t open_queries_max = 256, open_queries_of_client_max = 16;

using query_actor = caf::typed_actor<caf::reacts_to<query_asked>, caf::reacts_to<query_job>, caf::reacts_to<tick_atom>>;

/// What the service and its runners share.
struct query_context {
  bot_services services;
  std::function<caf::actor()> find_bots;
};

/// Does nothing once the actor has ended.
void post_query_job(const caf::actor_addr& to, std::function<void()> work) {
  caf::anon_send(caf::actor_cast<caf::actor>(to), query_job{std::move(work)});
}

class query_runner_state {
public:
  static inline const char* name = "query-runner";
  explicit query_runner_state(query_actor::pointer self) : self_{self} {}

  query_actor::behavior_type start(const query_context& context, const std::string& bot_name, const permalink& bot) {
    supervision::guard(self_);
    context_ = context;
    query_runner::ports ports{
        .post = [to = self_->address()](std::function<void()> work) { post_query_job(to, std::move(work)); },
        .log = [this, bot_name](std::string line) { log(bot_name, std::move(line)); }};
    runner_.emplace(context_.services, bot_name, bot, find_settings_key(context_.services.keys, bot_name).value(),
                    std::move(ports));
    self_->delayed_send(self_, query_runner_tick, tick_atom_v);
    return {[this](const query_asked& asked) { runner_->ask(asked.query, asked.done); },
            [](const query_job& job) { job.work(); },
            [this](tick_atom) {
              runner_->tick();
              self_->delayed_send(self_, query_runner_tick, tick_atom_v);
            }};
  }

private:
  void log(const std::string& bot_name, std::string line) {
    if (const auto bots = context_.find_bots())
      self_->request(bots, find_bot_timeout, supervision::find_child{bot_name})
          .then([line = std::move(line)](const caf::actor& runner) { caf::anon_send(runner, bot_said{line}); },
                [](const caf::error&) {});
  }

  query_actor::pointer self_;
  query_context context_;
  std::optional<query_runner> runner_;
};

query_actor::behavior_type start_query_runner(query_actor::stateful_pointer<query_runner_state> self,
                                              const query_context& context, const std::string& bot_name,
                                              const permalink& bot) {
  return self->state.start(context, bot_name, bot);
}

/// It never blocks, so a full queue is reported at once, even while a trusted handler occupies its runner's thread.
class query_service_state {
public:
  static inline const char* name = "queries";
  explicit query_service_state(query_actor::pointer self) : self_{self} {}
  ~query_service_state() {
    for (const auto& [key, each] : queues_)
      caf::anon_send_exit(each.runner, caf::exit_reason::user_shutdown);
  }

  query_actor::behavior_type start(const query_context& context) {
    supervision::guard(self_);
    context_ = context;
    self_->set_down_handler([this](const caf::down_msg& down) {
      for (auto& [key, each] : queues_)
        if (each.runner.address() == down.source)
          each.runner = nullptr;
    });
    self_->delayed_send(self_, query_service_tick, tick_atom_v);
    return {[this](const query_asked& asked) { admit(asked.query, asked.done); },
            [](const query_job& job) { job.work(); },
            [this](tick_atom) {
              stop_idle_runners();
              self_->delayed_send(self_, query_service_tick, tick_atom_v);
            }};
  }

private:
  using queue_key = std::pair<permalink, bool>; // the bot, and whether the queries come from clients
  struct queue {
    query_actor runner;
    std::multiset<permalink> askers; // of the open queries
    steady_ms last_used{};
  };

  void admit(const bot_query& query, const query_callback& done) {
    const auto target = find_query_target(context_.services.store->read(), query);
    if (!target)
      return done(target.error());
    const queue_key key{query.bot, query.is_from_client};
    auto& to = queues_[key];
    if (to.askers.size() >= open_queries_max ||
        (query.is_from_client && to.askers.count(query.asker) >= open_queries_of_client_max))
      return done({query_outcome::kind::unavailable, "too many queries of this bot are waiting"});
    if (!to.runner && !find_settings_key(context_.services.keys, target->bot_name))
      return done({query_outcome::kind::unavailable, "this node has not received the cluster secret yet"});
    if (!to.runner)
      to.runner = spawn_runner(target->bot_name, query.bot);
    to.askers.insert(query.asker);
    // Released with the last copy of the callback, and so also if the runner fails.
    const std::shared_ptr<void> slot{nullptr, [this, service = self_->address(), key, asker = query.asker](void*) {
                                       post_query_job(service, [=, this] { release(key, asker); });
                                     }};
    self_->send(to.runner, query_asked{query, [done, slot](query_outcome outcome) { done(std::move(outcome)); }});
  }

  query_actor spawn_runner(const std::string& bot_name, const permalink& bot) {
    auto runner = self_->system().spawn<caf::detached>(start_query_runner, context_, bot_name, bot);
    self_->monitor(runner);
    return runner;
  }

  void release(const queue_key& key, const permalink& asker) {
    auto& of = queues_.at(key);
    of.askers.erase(of.askers.find(asker));
    of.last_used = context_.services.clock->steady();
  }

  void stop_idle_runners() {
    std::erase_if(queues_, [now = context_.services.clock->steady()](const auto& each) {
      const bool is_idle = each.second.askers.empty() && each.second.last_used + query_runner_idle_ms <= now;
      if (is_idle)
        caf::anon_send_exit(each.second.runner, caf::exit_reason::user_shutdown);
      return is_idle;
    });
  }

  query_actor::pointer self_;
  query_context context_;
  std::map<queue_key, queue> queues_;
};

query_actor::behavior_type start_query_service(query_actor::stateful_pointer<query_service_state> self,
                                               const query_context& context) {
  return self->state.start(context);
}

} // namespace

caf::actor spawn_query_service(caf::actor_system& system, bot_services services,
                               std::function<caf::actor()> find_bots) {
  services.files = nullptr; // a query cannot use files
  const query_context context{std::move(services), std::move(find_bots)};
  const auto service = system.spawn(start_query_service, context);
  context.services.queries->connect([to = service.address()](bot_query query, query_callback done) {
    caf::anon_send(caf::actor_cast<caf::actor>(to), query_asked{std::move(query), std::move(done)});
  });
  return caf::actor_cast<caf::actor>(service);
}

} // namespace signet
