#include "actors/bots/bot_runner.hpp"

#include "actors/bots/scheduler/actor_turns.hpp"
#include "actors/bots/queries/query_rules.hpp"
#include "actors/files/bot_access.hpp"
#include "actors/requests/answer_or_else.hpp"
#include "actors/supervision/guard.hpp"
#include "invocation_rules.hpp"
#include "messages/admin/bot_runner.hpp"
#include "messages/util/test_values.hpp"
#include "signet/turn_json.hpp"
#include "storage/lmdb/damage.hpp"
#include "storage/views/actors.hpp"
#include "storage/views/read.hpp"

#include <caf/actor_cast.hpp>
#include <algorithm>
#include <caf/sec.hpp>
#include <nlohmann/json.hpp>
#include <spdlog/spdlog.h>
#include <sstream>

namespace signet {
namespace {
constexpr std::chrono::milliseconds look_again_after{1'000};
/// Timers may be due in a thousand years, which no clock of CAF can count.
constexpr std::uint64_t sleep_ms_max = 60'000;

/// A service may quote a secret, and what it says goes into the log.
void hide_secrets_in(bot_fetched& fetched, const bot_settings& settings) {
  settings.hide_secrets(fetched.text);
  if (!fetched.progress)
    return;
  auto url = fetched.progress->url;
  settings.hide_secrets(url);
  settings.hide_secrets(fetched.progress->error);
  if (url == fetched.progress->url)
    return;
  if (fetched.how == bot_fetched::kind::away)
    fetched.progress.reset();  // after an outage the request may be repeated from its beginning
  else
    fetched.progress = {.method = "POST", .error = "the target of a redirect holds a secret, so it was not recorded and the request cannot continue"};
}

bool is_outcome_of_run(const bot_event& event) {
  return std::holds_alternative<bot_turn_ended>(event) || std::holds_alternative<bot_range_read>(event);
}

void send_events(const bot_actor& runner, std::vector<bot_event> events) {
  caf::anon_send(runner, bot_host_event{std::make_shared<std::vector<bot_event>>(std::move(events))});
}

} // namespace

void bot_state::start(bot_services services, std::string bot_name) {
  supervision::guard(self_);
  services_ = std::move(services);
  name_ = std::move(bot_name);
  self_->send(services_.replica, watch_atom_v, caf::actor_cast<caf::actor>(self_));
  prepare();
}

void bot_state::prepare() {
  if (core_)
    return;
  auto here = find_bot_identity(services_.keys, name_);
  if (!here && here.error().code != ec::not_found)
    throw std::runtime_error("keys of bot " + name_ + ": " + render(here.error()));
  if (!here) {
    if (waits_because_.empty())
      spdlog::warn("bot_waits bot={} reason=\"this node has not received the cluster secret yet\"", name_);
    waits_because_ = "this node has not received the cluster secret yet";
    self_->delayed_send(self_, look_again_after, tick_atom_v);
    return;
  }
  waits_because_.clear();
  who_ = here->who;
  settings_key_ = find_settings_key(services_.keys, name_).value();
  keys_.emplace(std::move(here->keys));
  factory_.emplace(services_, name_, who_);
  std::optional<cluster_id> cluster;
  stored_ = std::make_unique<stored_bot>(*services_.store, who_, keys_->sign.public_half());
  try {
    cluster = storage::find_cluster(services_.store->read());
  } catch (const storage::storage_failure& why) {
    return row_is_bad(why);
  }
  if (!cluster)
    throw std::runtime_error("bot " + name_ + " cannot run before the cluster is bootstrapped");  // a deployment stands behind a founding
  auto rules = services_.rules;
  rules.step_retry_ms = test_value("SIGNET_TEST_STEP_RETRY_MS", static_cast<std::uint32_t>(rules.step_retry_ms));
  core_ = std::make_unique<bot_core>(who_, *cluster, keys_->sign, *stored_, *services_.random, rules);
  spdlog::info("bot_ready bot={} identity={}", name_, who_.hex());
  // FAN-OUT wakes at once, so nothing is missed between our first look and its first wake-up.
  self_->send(services_.fanout, follow_atom_v, who_, caf::actor_cast<caf::actor>(self_), wake_);
  feed(bot_leads{leads_.surely, leads_.term});
  if (services_.send_to_peer)
    begin_placement();
  watch_sessions();
}

/// Once what it runs wants to know who comes and goes. Whatever happened before FAN-OUT heard of us is found by another look.
void bot_state::watch_sessions() {
  try {
    if (!core_ || watches_ || !stored_->bot().program.wants_presence)
      return;
  } catch (const storage::storage_failure& why) {
    return row_is_bad(why);
  }
  watches_ = true;
  self_->send(services_.fanout, watch_atom_v, caf::actor_cast<caf::actor>(self_));
  self_->request(services_.fanout, services_.propose_timeout, status_asked{})
    .then([this](const std::string&) { feed(bot_changed{}); }, [this](const caf::error&) { feed(bot_changed{}); });
}

bot_actor::behavior_type bot_state::make_behavior() {
  return {[this](const inbox_advanced&) {
            wake_.lower();
            feed(bot_woken{});
          },
          [this](const identity_changed& change) {
            if (!change.retried_letters.empty())
              return feed(bot_retries_ordered{change.retried_letters});
            feed(bot_changed{});
            watch_sessions();
          },
          [this](const sessions_changed& news) { sessions(news); },
          [this](const leadership& to) { lead(to); },
          [this](tick_atom) { prepare(); },
          [this](const bot_host_event& event) {
            std::ranges::move(*event.what, std::back_inserter(events_));
            feed_pending();
          },
          [this](const bot_said& what) { said(what); },
          [this](const bot_time_due& time) { due(time); },
          [this](const bot_task& task) { guarded(task.run); },
          [this](const bot_frame_arrived& what) { guarded([&] { hear(what); }); },
          [this](drain_atom) { return drain(); },
          [this](const bot_log_asked&) { return to_json_text(log_.after(0)); },
          [this](const status_asked&) {
            feed(bot_woken{});  // what it shows depends on the time
            return status();
          }};
}

void bot_state::lead(const leadership& node) {
  auto to = node;
  to.surely = node.surely && !node.restoring;
  const bool changed = leads_.surely != to.surely;
  leads_ = to;
  if (!core_)
    return;
  if (changed)
    spdlog::info("bot_{} bot={} term={}", to.surely ? "works" : "rests", name_, to.term);
  feed(bot_leads{to.surely, to.term});
  if (remote_)
    guarded([this] { look_at_cluster(); });
}

/// What has become of it is in the views.
void bot_state::sessions(const sessions_changed& news) {
  for (const auto& each : news.all)
    feed(bot_presence{each.identity});
}

void bot_state::due(const bot_time_due& time) {
  if (time.order == times_ordered_)
    feed(bot_tick{});
}

void bot_state::look_at(bot_event& event) {
  if (std::holds_alternative<bot_changed>(event) || std::holds_alternative<bot_leads>(event)) {
    settings_.values.clear();
    settings_.grants = {};
    settings_.take(storage::read_settings(services_.store->read(), who_), &*settings_key_);
    if (services_.keeps_error_messages)
      settings_.values.emplace(bots::error_messages_setting, "true");
  }
  if (!leads_.surely)
    fetcher_.reset();
  if (auto* ended = std::get_if<bot_turn_ended>(&event); ended && ended->result.error) {
    settings_.hide_parts_of_secrets(*ended->result.error);
    settings_.hide_parts_of_secrets(ended->result.trace);
    settings_.hide_secrets(ended->result.rule.outage);
  }
  if (auto* ended = std::get_if<bot_turn_ended>(&event); ended && ended->result.journal)
    for (auto& step : ended->result.journal->steps)
      settings_.hide_secrets(step.name);
  if (auto* fetched = std::get_if<bot_fetched>(&event))
    hide_secrets_in(*fetched, settings_);
}

/// Whatever carrying out an order brings about waits its turn: hosts may answer within run().
void bot_state::feed(bot_event event) {
  if (!core_)
    return;
  events_.push_back(std::move(event));
  feed_pending();
}

void bot_state::feed_pending() {
  if (std::exchange(feeding_, true))
    return;
  guarded([this] {
    for (;;) {
      if (remote_)
        std::ranges::move(remote_->take_events(), std::back_inserter(events_));
      if (events_.empty())
        return;
      auto next = std::move(events_.front());
      events_.pop_front();
      look_at(next);
      const moment now{services_.clock->steady(), services_.clock->wall()};
      if (is_outcome_of_run(next) && !events_.empty() && is_outcome_of_run(events_.front())) {
        core_->take(std::move(next), now);  // results that have arrived together go into one entry
        continue;
      }
      for (const auto& order : core_->step(std::move(next), now))
        std::visit([this](const auto& what) { carry_out(what); }, order);
    }
  });
  feeding_ = false;
}

void bot_state::guarded(const std::function<void()>& work) {
  try {
    work();
  } catch (const storage::storage_failure& why) {
    row_is_bad(why);
  }
}

/// Nobody may go on with a store like that: the node ends, and a restart recovers from what is durable.
void bot_state::row_is_bad(const storage::storage_failure& why) {
  storage::note_damage(why);
  services_.fail_stop(why.what());
  self_->quit(caf::make_error(caf::sec::runtime_error, std::string{why.what()}));
}

void bot_state::carry_out(const propose_for_bot& order) {
  // The replica answers every proposal, and a timeout would wake the clock's thread for each.
  self_->request(services_.replica, caf::infinite, propose_entry{order.entry})
    .then([this, number = order.number](const entry_result& answer) { feed(bot_answered{number, answer}); },
          [this, number = order.number](const caf::error& why) {
            feed(bot_answered{number, std::unexpected(from_caf(why))});
          });
}

host_listener bot_state::listener(std::uint64_t host) {
  // Also from other threads. A weak reference would do: a host never outlives us.
  const auto self = caf::actor_cast<bot_actor>(self_);
  const auto held = std::make_shared<std::vector<bot_event>>();  // a host calls its listener on one thread
  const auto tell = [self, held](bot_event event) {
    held->push_back(std::move(event));
    send_events(self, std::exchange(*held, {}));
  };
  return {[=] { tell(bot_host_ready{host}); },
          [=](bots::turn_result result, std::chrono::milliseconds cpu) {
            held->emplace_back(bot_turn_ended{host, std::move(result), static_cast<std::uint64_t>(cpu.count())});
          },
          [=](std::string why, bool has_begun) { tell(bot_host_ended{host, std::move(why), has_begun}); },
          [=](std::string line) { caf::anon_send(self, bot_said{std::move(line)}); },
          [=](std::chrono::milliseconds time) { tell(bot_host_starved{host, static_cast<std::uint64_t>(time.count())}); },
          [=] { tell(bot_host_overdrawn{host}); },
          [=] {
            if (!held->empty())
              send_events(self, std::exchange(*held, {}));
          },
          [=, this](bots::turn_request& turn, const bots::rows_wanted& wanted) {
            const bool has_read = read_rows_for_host(turn, wanted);
            if (has_read)
              held->emplace_back(bot_range_read{host, turn.id, turn.rows.back()});
            return has_read;
          },
          [=](std::chrono::milliseconds time) { tell(bot_host_starved{host, static_cast<std::uint64_t>(time.count()), true}); },
          [=](bots::turn_result asked) { tell(bot_checkpoint_asked{host, asked.id, std::move(asked.outside)}); }};
}

/// On the thread of a host. While a turn runs, no other one of its conversation ends, so it sees what it would see on ours.
bool bot_state::read_rows_for_host(bots::turn_request& turn, const bots::rows_wanted& wanted) const {
  const auto stored = [&](const std::string& from, const auto& visit) {
    storage::scan_actor_rows(services_.store->read(), {who_, turn.user, from}, visit);
  };
  const auto rows = [&](const std::string& from, const auto& visit) {
    core_->rows_ahead().scan_concurrently(turn.user, from, stored, visit);
  };
  try {
    return !read_rows(rows, wanted, turn.rows);
  } catch (const storage::storage_failure&) {
    return false;  // the turn asks again with its result, and then this runner meets the failure and reports it
  }
}

void bot_state::carry_out(const start_bot_host& order) {
  if (!order.node.empty())
    return remote_->start(order);
  auto told = listener(order.host);
  if (order.runs_steps) {
    told.read_rows = nullptr;
    told.checkpoint = nullptr;
    told.progress = [self = caf::actor_cast<bot_actor>(self_), host = order.host](std::uint64_t id, std::string text) {
      send_events(self, {bot_step_progressed{host, id, std::move(text)}});
    };
    told.outdated = [self = caf::actor_cast<bot_actor>(self_), host = order.host] { send_events(self, {bot_host_outdated{host}}); };
  }
  auto started = factory_->start(order.release, order.suspects, std::move(told));
  if (started) {
    hosts_.insert_or_assign(order.host, std::move(*started));
    return;
  }
  said({started.error().context});
  feed(bot_host_ended{order.host, started.error().context, false});
}

void bot_state::carry_out(const stop_bot_host& order) {
  if (hosts_.erase(order.host) == 0 && remote_)
    remote_->stop(order.host);
}

void bot_state::carry_out(const run_bot_turn& order) {
  auto request = stored_->request_for(order);
  request.config = settings_.for_new_turn(request);
  if (const auto host = hosts_.find(order.host); host != hosts_.end())
    host->second.run(std::move(request), std::chrono::milliseconds{order.cpu_ms_max});
  else if (remote_)
    remote_->run(order.host, std::move(request), order.cpu_ms_max);
}

void bot_state::carry_out(const run_bot_step& order) {
  auto request = order.request;
  request.config = request.then ? settings_.for_new_turn(*request.then) : settings_.for_turns();
  if (is_followed(order.trace))
    request.trace = trace_headers(order.trace, order.tracestate);
  if (const auto host = hosts_.find(order.host); host != hosts_.end())
    host->second.run(std::move(request));
}

bool bot_state::is_followed(const trace_context& trace) const {
  return !trace.origin.is_zero() && (services_.exports_spans || !trace.external.is_zero());
}

void bot_state::carry_out(const answer_bot_checkpoint& order) {
  if (const auto host = hosts_.find(order.host); host != hosts_.end())
    host->second.answer_checkpoint(order.id, order.is_durable);
  else if (remote_)
    remote_->answer_checkpoint(order);
}

void bot_state::carry_out(const fetch_for_bot& order) {
  const auto tell = [self = caf::actor_cast<bot_actor>(self_)](bot_fetched done) {
    send_events(self, {std::move(done)});
  };
  if (services_.queries && order.wanted.request.url.starts_with(bots::query_url)) {
    const auto answer = [tell, id = order.id](query_outcome outcome) { tell(answer_of_query(id, std::move(outcome))); };
    auto query = query_of_request(who_, order.wanted.request);
    return query ? services_.queries->ask(std::move(*query), answer) : answer(std::move(query.error()));
  }
  if (services_.files && order.wanted.request.url.starts_with(bots::file_url)) {
    const auto if_lost = [tell, id = order.id] { tell({id, bot_fetched::kind::away, "the file service is restarting"}); };
    const bot_file_access::job job{who_, name_, order, answer_or_else(std::function<void(bot_fetched)>{tell}, if_lost)};
    return services_.files->post([job](file_service&, bot_file_access& bot_access) { bot_access.serve(job); });
  }
  if (!fetcher_)
    fetcher_ = std::make_unique<http_fetcher>(name_, tell);
  auto request = order;
  if (!is_followed(order.trace))
    request.trace = {};
  fetcher_->fetch(std::move(request), settings_.grants);
}

void bot_state::carry_out(const send_bot_progress& order) {
  auto text = order.text;
  settings_.hide_secrets(text);
  const nlohmann::json progress{{"bot", who_.hex()}, {"reply_to", order.origin.hex()}, {"text", text}};
  if (services_.send_progress)
    services_.send_progress(order.to, as_bytes(progress.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace) + "\n"));
}

/// The bot's own log hears of every attempt. The node's hears of the first and the last, ten times a second at most.
void bot_state::carry_out(const tell_of_bot& order) {
  const bool is_last = order.event == "dead_letter";
  const auto attempt = "attempt " + std::to_string(order.attempt) + (is_last ? " failed, now a dead letter: " : " failed: ");
  said({order.actor + ": " + (order.attempt == 0 ? "" : attempt) + order.sentence});
  if (order.attempt > 1 && !is_last && order.event != "step_given_up")
    return;
  std::istringstream trace{order.trace};
  for (std::string line; std::getline(trace, line);)
    said({order.actor + ":   " + line});
  if (const auto second = value(services_.clock->steady()) / 1'000; std::exchange(told_in_s_, second) != second)
    told_ = 0;
  const auto quoted = [](const std::string& text) { return nlohmann::json(text).dump(-1, ' ', true, nlohmann::json::error_handler_t::replace); };
  if (++told_ <= 10 || (order.attempt == 0 && order.event != "message_deleted" && order.event != "request_refused"))
    spdlog::warn("bot_{} bot={} actor={} reason={} trace={}", order.event, name_, quoted(order.actor), quoted(order.sentence), quoted(order.trace));
}

void bot_state::carry_out(const wake_bot_at& order) {
  const auto now = value(services_.clock->steady());
  const auto in = value(order.at) > now ? std::min(value(order.at) - now, sleep_ms_max) : 0;
  self_->delayed_send(self_, std::chrono::milliseconds{in}, bot_time_due{++times_ordered_});
}

/// Lines of other nodes are hidden here too, because this runner knows every secret that it has put into a request.
void bot_state::said_on(const std::string& node, std::string line) {
  settings_.hide_parts_of_secrets(line);
  if (executor_ && executor_->forward_line(line))  // of a query that runs here
    return;
  log_.add({.time_ms = value(services_.clock->wall()),
            .line = std::move(line),
            .node = services_.send_to_peer ? std::optional{node} : std::nullopt});
}

bot_actor::behavior_type bot_runner(bot_actor::stateful_pointer<bot_state> self, bot_services services, std::string bot_name) {
  self->state.start(std::move(services), std::move(bot_name));
  return self->state.make_behavior();
}

} // namespace signet
