#include "actors/bots/queries/query_runner.hpp"

#include "actors/bots/scheduler/turn_judge.hpp"
#include "invocation_rules.hpp"
#include "storage/views/actors.hpp"
#include "storage/views/read.hpp"

#include <sstream>

namespace signet {
namespace {

constexpr std::uint64_t query_wait_ms_max = 10'000;
/// The time for which a process gets no core is not counted, up to this multiple of the timeout.
constexpr std::uint64_t query_starved_factor_max = 20;
/// A process may have ended while it was idle, so one failure does not show that the program cannot start.
constexpr std::uint32_t query_failed_starts_max = 2;

query_outcome cannot_start(const std::string& why) {
  return {query_outcome::kind::unavailable, "the program could not run the query: " + why};
}

} // namespace

query_runner::query_runner(const bot_services& services, const std::string& bot_name, permalink bot,
                           data_key settings_key, ports to)
    : services_{services}, bot_{bot}, settings_key_{std::move(settings_key)}, ports_{std::move(to)}, factory_{services,
                                                                                                              bot_name,
                                                                                                              bot} {}

void query_runner::ask(bot_query query, query_callback done) {
  waiting_.push_back({std::move(query), std::move(done), services_.clock->steady() + query_wait_ms_max});
  start_waiting();
}

void query_runner::tick() {
  const auto now = services_.clock->steady();
  const auto overdue = std::erase_if(running_, [&](const auto& each) {
    if (each.second.deadline > now)
      return false;
    finish(each.second, {query_outcome::kind::failed,
                         "it took longer than " + std::to_string(hosted_.manifest.turn_timeout_ms) + " ms"});
    return true;
  });
  if (host_ && (overdue > 0 || !hosts_current_release(services_.store->read())))
    stop_host();
  std::erase_if(waiting_, [&](const pending& each) {
    if (each.start_by <= now)
      finish(each, {query_outcome::kind::unavailable,
                    "the query has waited " + std::to_string(query_wait_ms_max) + " ms for the bot's process"});
    return each.start_by <= now;
  });
  start_waiting();
}

void query_runner::start_waiting() {
  while (!waiting_.empty()) {
    if (!running_.empty() && (running_.size() >= hosted_.manifest.parallel || waiting_.front().runs_alone ||
                              running_.begin()->second.runs_alone))
      return;
    std::optional txn{services_.store->read()};
    const auto target = find_query_target(*txn, waiting_.front().query);
    if (target && !(is_ready_ && target->release == hosted_.release)) {
      txn.reset(); // starting a host reads the store, too
      return start_host(*target);
    }
    auto next = std::move(waiting_.front());
    waiting_.pop_front();
    target ? run(*txn, std::move(next)) : finish(next, target.error());
  }
}

void query_runner::start_host(const query_target& target) {
  if (host_ && hosted_.release == target.release)
    return;
  stop_host();
  hosted_ = target;
  load_settings(services_.store->read());
  auto started = factory_.start(target.release, false, listener());
  if (started)
    host_.emplace(std::move(*started));
  else
    for (const auto& each : std::exchange(waiting_, {}))
      finish(each, cannot_start(started.error().context));
}

bool query_runner::hosts_current_release(const storage::read_txn& txn) const {
  return storage::find_bot(txn, bot_).value_or(storage::bot_row{}).release == hosted_.release;
}

void query_runner::load_settings(const storage::read_txn& txn) {
  settings_.values.clear();
  settings_.take(storage::read_settings(txn, bot_), &settings_key_);
}

void query_runner::run(const storage::read_txn& txn, pending query) {
  auto request = make_query_request(txn, query.query, query.reads);
  if (!request)
    return finish(query, std::move(request.error()));
  load_settings(txn);
  request->id = ++last_request_;
  request->now = services_.clock->wall();
  request->config = settings_.values;
  if (services_.keeps_error_messages)
    request->config.emplace(bots::error_messages_setting, "true");
  services_.random->fill(request->seed);
  query.state = request->state;
  if (value(query.deadline) == 0) {
    const std::uint64_t timeout = hosted_.manifest.turn_timeout_ms;
    query.deadline = services_.clock->steady() + timeout;
    query.deadline_max = services_.clock->steady() + timeout * query_starved_factor_max;
  }
  running_.emplace(request->id, std::move(query));
  host_->run(std::move(*request));
}

void query_runner::finish(const pending& query, query_outcome outcome) {
  if (outcome.how == query_outcome::kind::failed)
    log(query.query.actor + ": query " + query.query.name + " failed: " + outcome.text);
  query.done(std::move(outcome));
}

void query_runner::log(std::string line) {
  settings_.hide_parts_of_secrets(line);
  ports_.log(std::move(line));
}

host_listener query_runner::listener() {
  const auto post = [this, number = host_number_](std::function<void()> event) {
    ports_.post([this, number, event = std::move(event)] {
      if (number != host_number_)
        return;
      event();
      start_waiting();
    });
  };
  const auto extend_deadlines = [this](std::chrono::milliseconds time, bool is_starting) {
    const auto by = static_cast<std::uint64_t>(time.count());
    for (auto& [id, each] : running_) {
      each.deadline_max = each.deadline_max + (is_starting ? by : 0);
      each.deadline = std::min(each.deadline + by, each.deadline_max);
    }
  };
  return {.ready = [=, this] { post([this] { is_ready_ = true; }); },
          .turn_ended = [=, this](const bots::turn_result& result, auto) { post([=, this] { on_result(result); }); },
          .ended = [=, this](const std::string& why,
                             bool has_begun) { post([=, this] { on_host_ended(why, has_begun); }); },
          .said = [this](const std::string& line) { ports_.post([=, this] { log(line); }); },
          .starved = [=](std::chrono::milliseconds time) { post([=] { extend_deadlines(time, false); }); },
          .overdrawn = [] {},
          .starting = [=](std::chrono::milliseconds time) { post([=] { extend_deadlines(time, true); }); }};
}

void query_runner::on_result(bots::turn_result result) {
  auto found = running_.extract(result.id);
  if (!found)
    return;
  auto& query = found.mapped();
  if (result.error) {
    settings_.hide_parts_of_secrets(*result.error);
    settings_.hide_parts_of_secrets(result.trace);
  }
  auto outcome = outcome_of_query(result, query.state);
  if (!outcome) {
    query.reads.push_back(*result.read);
    if (const auto txn = services_.store->read(); hosts_current_release(txn))
      return run(txn, std::move(query));
    running_.insert(std::move(found));
    return stop_host();
  }
  finish(query, std::move(*outcome));
  std::istringstream trace{clean(result.trace, bots::trace_bytes_max)};
  for (std::string line; std::getline(trace, line);)
    log(query.query.actor + ":   " + line);
}

void query_runner::on_host_ended(const std::string& why, bool has_begun) {
  const bool has_run = has_begun && !running_.empty();
  if (has_run && running_.size() == 1)
    finish(running_.extract(running_.begin()).mapped(), {query_outcome::kind::failed, why});
  for (auto& [id, each] : running_)
    each.runs_alone = each.runs_alone || has_run;
  stop_host();
  if (has_run)
    return;
  for (auto& each : std::exchange(waiting_, {}))
    if (++each.failed_starts < query_failed_starts_max)
      waiting_.push_back(std::move(each));
    else
      finish(each, cannot_start(why));
}

void query_runner::stop_host() {
  host_.reset();
  is_ready_ = false;
  ++host_number_;
  for (auto newest = running_.rbegin(); newest != running_.rend(); ++newest) {
    auto& [id, each] = *newest;
    each.reads.clear();
    each.deadline = {};
    waiting_.push_front(std::move(each));
  }
  running_.clear();
}

} // namespace signet
