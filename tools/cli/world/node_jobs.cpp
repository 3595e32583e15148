// The jobs of a simulated node: turns, steps, queries and requests, in an order and with crashes that its faults
// choose.
#include "tools/cli/world/simulated_node.hpp"

#include "actors/bots/queries/query_rules.hpp"
#include "invocation_rules.hpp"
#include "recorded_settings.hpp"
#include "signet/turn_json.hpp"

namespace signet::world {
namespace {

constexpr std::size_t reordered_jobs_max = 8;
constexpr std::uint64_t reorder_odds = 2, crash_odds = 10;
constexpr std::uint64_t turns_at_one_time_max = 100'000;

failure endless_loop(const std::string& who) {
  return failure{"endless loop: " + who + " keeps running turns without time advancing"};
}

bot_turn_ended empty_result(std::uint64_t host, std::uint64_t id) {
  bot_turn_ended out{host, {}};
  out.result.id = id;
  return out;
}

} // namespace

std::string simulated_node::job::subject() const {
  const auto* run = std::get_if<program_run>(&what);
  return run != nullptr ? describe(*run) : "the request \"" + std::get<fetch_for_bot>(what).wanted.name + "\"";
}

void simulated_node::carry_out(hosted_bot& bot, const start_bot_host& order) {
  bot.hosts.emplace(order.host, order.release);
  bot.events.emplace_back(bot_host_ready{order.host});
}

void simulated_node::carry_out(hosted_bot& bot, const stop_bot_host& order) {
  bot.hosts.erase(order.host);
  programs.forget_host(bot.id(), order.host);
  std::erase_if(jobs_, [&](const job& each) {
    const auto* run = std::get_if<program_run>(&each.what);
    return each.bot == &bot && run != nullptr && run->host == order.host;
  });
}

void simulated_node::carry_out(hosted_bot& bot, const run_bot_turn& order) {
  auto request = bot.reads->request_for(order);
  const auto* message = std::get_if<bots::message_arrived>(&request.cause);
  const auto arrival = message != nullptr ? message->index : order.cause.mail.index;
  const bool has_begun = last_turn_ == std::pair{order.user, order.number};
  add_run(bot, order.host, std::move(request), has_begun ? log_index{} : arrival);
}

void simulated_node::carry_out(hosted_bot& bot, const run_bot_step& order) {
  if (!order.request.stop)
    return add_run(bot, order.host, order.request, storage::read_applied(log.txn()).index);
  const auto stopped = std::erase_if(jobs_, [&](const job& each) {
    const auto* run = std::get_if<program_run>(&each.what);
    return each.bot == &bot && run != nullptr && run->host == order.host && run->request.id == order.request.id;
  });
  if (stopped > 0)
    bot.events.emplace_back(empty_result(order.host, order.request.id));
}

void simulated_node::carry_out(hosted_bot& bot, const tell_of_bot& order) {
  if (order.event == "never_rests")
    throw endless_loop(name_of(bot, id_of_actor(order.actor)));
  bot.failing.note_report(order);
}

void simulated_node::add_run(hosted_bot& bot, std::uint64_t host, bots::turn_request request, log_index arrival) {
  request.bot = bot.id();
  request.config = settings_of(bot);
  request.then = nullptr;
  program_run run{bot.programs.at(bot.hosts.at(host)), host, std::move(request)};
  if (!programs.complete_journal(run)) {
    auto ended = empty_result(host, run.request.id);
    ended.result.needs_journal = true;
    bot.events.emplace_back(std::move(ended));
    return;
  }
  auto& asked = run.request;
  if (asked.step)
    asked.user =
        asked.actor.empty() ? bots::read_request(run.journal.turns->at(0).request).user : id_of_actor(asked.actor);
  run.owner = asked.actor.empty() ? name_of(bot, asked.user) : asked.actor;
  add_job({&bot, std::move(run), arrival});
}

/// A core offers turns in an order that is fair to kinds of actors. A test expects the order in which it has sent.
void simulated_node::add_job(job added) {
  const auto later = std::ranges::upper_bound(jobs_, added.arrival, {}, &job::arrival);
  jobs_.insert(later, std::move(added));
}

bots::text_map simulated_node::settings_of(const hosted_bot& bot) {
  auto out = bot.config;
  out.emplace(bots::error_messages_setting, "true");
  out.emplace(bots::callback_secret_setting, "of a test");
  out.emplace(bots::files_setting, fake_file_store::directory().string());
  return out;
}

release_check simulated_node::check_of_newest(const hosted_bot& bot) {
  const auto run = [this, &bot](log_index release, bots::turn_request request) -> result<bots::turn_result> {
    if (!storage::find_release(log.committed().read(), bot.id(), release))
      return fail(ec::not_found, "release " + to_string(release) + " is no longer kept");
    request.config = settings_of(bot);
    return programs.run_once(bot.programs.at(release), request);
  };
  const auto target = storage::find_bot(log.txn(), bot.id()).value().release;
  return {log.committed(), bot.id(), target, run};
}

simulated_node::job simulated_node::take_next_job() {
  const auto chosen = jobs_.begin() + faults.choose(std::min(jobs_.size(), reordered_jobs_max), reorder_odds);
  if (chosen != jobs_.begin())
    faults.note(chosen->subject() + " runs before " + jobs_.front().subject());
  auto out = std::move(*chosen);
  jobs_.erase(chosen);
  return out;
}

/// Crashes become rarer, because each one reloads all work, and a large scenario would take quadratic time.
bool simulated_node::chooses_crash(const job& after) {
  if (faults.choose(2, crash_odds + crashes_ * crashes_ / crash_odds) == 0)
    return false;
  ++crashes_;
  faults.note("the node crashes after " + after.subject() + " has run, before its result is durable");
  return true;
}

bool simulated_node::perform(job next, bool loses_outcome) {
  auto& bot = *next.bot;
  bot_event outcome;
  bool has_outcome = true; // as opposed to a run that only asks for something
  if (auto* run = std::get_if<program_run>(&next.what)) {
    last_turn_ = {run->request.user, run->request.number};
    run->request.checkpoints = run->request.checkpoints && !loses_outcome;
    const auto& result = outcome.emplace<bot_turn_ended>(run_program(*run)).result;
    has_outcome = is_complete(result) || (!loses_outcome && result.outside.size() > run->request.outside.size());
  } else {
    const auto& order = std::get<fetch_for_bot>(next.what);
    outcome = fetch(bot, order);
    has_outcome = bots::is_external(order.wanted.request.url);
  }
  if (has_outcome && (loses_outcome || chooses_crash(next)))
    return false;
  if (const auto* run = std::get_if<program_run>(&next.what))
    bot.failing.note_result(run->request, std::get<bot_turn_ended>(outcome).result);
  bot.events.push_back(std::move(outcome));
  return true;
}

bot_turn_ended simulated_node::run_program(const program_run& run) {
  // A simulated person may send without connecting, which the node takes for a disconnection.
  const auto* presence = std::get_if<bots::presence_changed>(&run.request.cause);
  if (presence != nullptr && !presence->online && !have_disconnected.contains(run.request.user))
    return empty_result(run.host, run.request.id);
  bot_turn_ended out{run.host, programs.run(run)};
  if (is_complete(out.result) && ++turns_at_this_time_ > turns_at_one_time_max)
    throw endless_loop(run.owner);
  return out;
}

bot_fetched simulated_node::fetch(hosted_bot& bot, const fetch_for_bot& order) {
  const auto& request = order.wanted.request;
  if (request.url.starts_with(bots::file_url))
    return files.serve(bot.id(), order, now_);
  if (!request.url.starts_with(bots::query_url))
    return fetch_from_stub(test_, order, now_);
  std::string trace;
  const auto asked = query_of_request(bot.id(), request);
  return answer_of_query(order.id, asked ? query(bot, *asked, trace) : asked.error());
}

query_outcome simulated_node::query(hosted_bot& bot, const bot_query& query, std::string& trace) {
  const auto target = find_query_target(log.txn(), query);
  if (!target)
    return target.error();
  for (std::vector<bots::rows_wanted> reads;;) {
    auto request = make_query_request(log.txn(), query, reads);
    if (!request)
      return request.error();
    request->now = now_;
    request->config = settings_of(bot);
    random_.fill(request->seed);
    const auto result = programs.run_once(bot.programs.at(target->release), *request);
    trace = result.trace;
    if (auto outcome = outcome_of_query(result, request->state))
      return std::move(*outcome);
    reads.push_back(result.read.value());
  }
}

} // namespace signet::world
