#include "tools/cli/world/test_programs.hpp"

#include "invocation_rules.hpp"
#include "signet/difference.hpp"
#include "signet/turn_json.hpp"

#include <unistd.h>

namespace signet::world {
namespace {

/// Replaying a longer journal in every turn would take quadratic time.
constexpr std::size_t cached_journal_min = 32;

/// A bot in the test's process may serve several environments, even of several of these processes.
std::uint64_t next_cache_key() {
  static auto last = static_cast<std::uint64_t>(::getpid()) << 30U;
  return ++last;
}

bool suspends(const bots::turn_result& result) {
  return !result.error && is_complete(result) && result.journal &&
         result.journal->what == bots::journal_update::kind::suspend;
}

bool has_output(const bots::turn_result& result) {
  return result.state || !result.messages.empty() || !result.mail.empty() || !result.timers.empty() ||
         !result.rows.empty();
}

/// Its effects are not repeated.
program_run with_outside_calls(program_run run, const bots::turn_result& result) {
  run.request.outside = result.outside;
  return run;
}

std::optional<std::string> compare_runs(const bots::turn_result& before, const bots::turn_result& again) {
  if (auto difference = bots::find_difference(before, again))
    return again.trace.empty() ? difference : *difference + "; " + again.trace;
  const auto wait_of = [](const bots::turn_result& result) {
    const auto wait = result.journal.value_or(bots::journal_update{});
    return std::tuple{wait.what, wait.awaits, wait.deadline, wait.steps, wait.signals};
  };
  return wait_of(before) == wait_of(again) ? std::nullopt : std::optional{"it waits for something else"};
}

std::string describe_cause(const bots::turn_cause& cause) {
  constexpr std::size_t shown_bytes_max = 60;
  if (const auto* message = std::get_if<bots::message_arrived>(&cause))
    return message->type == "text"
               ? "the text \"" + std::string{as_text(message->body).substr(0, shown_bytes_max)} + "\""
               : "a " + message->type;
  if (const auto* timer = std::get_if<bots::timer_fired>(&cause))
    return "the timer " + timer->name;
  if (const auto* mail = std::get_if<bots::actor_mail>(&cause))
    return "a " + mail->type + " from " + mail->actor;
  if (const auto* presence = std::get_if<bots::presence_changed>(&cause))
    return presence->online ? "coming online" : "going offline";
  return "a seal";
}

} // namespace

bool is_complete(const bots::turn_result& result) {
  return result.error || !(result.read || result.http || result.begin || result.needs_journal);
}

std::string describe(const program_run& run) {
  return (run.request.step ? "a step" : "turn " + std::to_string(run.request.number)) + " of " + run.owner;
}

bool test_programs::complete_journal(program_run& run) {
  auto& request = run.request;
  const auto cache = request.cache.value_or(bots::handler_cache_order{});
  for (const auto key : cache.drop)
    if (auto known = journals_.extract({request.bot, run.host, key}))
      drop(known.mapped().copy);
  auto turns = std::make_shared<std::vector<bots::journal_step>>();
  if (request.cache) {
    auto& known = journals_.try_emplace({request.bot, run.host, cache.key}, cached_journal{turns}).first->second;
    if (cache.from > known.turns->size())
      return false;
    if (cache.from < known.turns->size()) {
      turns->assign(known.turns->begin(), known.turns->begin() + cache.from);
      known.turns = turns;
      drop(known.copy);
    }
    turns = known.turns;
  }
  std::ranges::move(std::exchange(request.journal, {}), std::back_inserter(*turns));
  run.journal = {turns, turns->size()};
  return true;
}

bots::turn_result test_programs::call(json header, std::uint64_t program, const bots::turn_request& request) {
  header["program"] = program;
  header["now"] = value(now_);
  const auto line = test_.call(header, bots::to_line(request));
  try {
    return bots::read_result(line, request);
  } catch (const std::invalid_argument& why) {
    bots::turn_result out;
    out.id = request.id;
    out.error = why.what();
    out.outside = bots::find_outside_calls(line, request);
    return out;
  }
}

bots::turn_result test_programs::run_in(cached_copy* copy, const program_run& run, const json& header) {
  auto request = run.request;
  request.cache.reset();
  if (copy != nullptr && (copy->program != run.program || copy->seen == 0 || copy->seen > run.journal.length)) {
    drop(*copy);
    *copy = {run.program, next_cache_key()};
  }
  const auto from = copy != nullptr ? std::exchange(copy->seen, 0) : 0;
  if (copy != nullptr)
    request.cache = {copy->key, static_cast<std::uint32_t>(from), std::exchange(dropped_[run.program], {})};
  const auto turns = std::span{*run.journal.turns}.first(run.journal.length).subspan(from);
  request.journal.assign(turns.begin(), turns.end());
  auto result = call(header, run.program, request);
  if (result.needs_journal && from > 0)
    return run_in(copy, run, header);
  if (copy != nullptr && !result.error && is_complete(result) && (request.step || suspends(result)))
    copy->seen = run.journal.length + (request.step ? 0 : 1);
  return result;
}

bots::turn_result test_programs::run(const program_run& run) {
  const auto& request = run.request;
  if (request.step)
    return run_step(run);
  const auto known = request.cache ? journals_.find({request.bot, run.host, request.cache->key}) : journals_.end();
  const bool is_cached = known != journals_.end() && run.journal.length >= cached_journal_min && !request.given_up;
  auto result = run_in(is_cached ? &known->second.copy : nullptr, run, {{"call", "turn"}});
  if (result.error || !is_complete(result))
    return result;
  auto again = with_outside_calls(run, result);
  check_copy_of_steps(again, result);
  if (suspends(result) && request.cache && run.journal.turns->size() == run.journal.length)
    run.journal.turns->push_back(bots::make_step(request, result));
  if (!request.given_up)
    finished_.push_back({std::move(again), result});
  return result;
}

bots::turn_result test_programs::run_step(const program_run& run) {
  auto& copies = copies_of_steps_[{run.request.bot, run.request.user}];
  if (std::exchange(copies.has_wait_ended, false) && run.journal.length < cached_journal_min)
    copies.earlier.push_back(std::exchange(copies.newest, {}));
  return run_in(&copies.newest, run, {{"call", "turn"}});
}

void test_programs::check_copy_of_steps(const program_run& run, const bots::turn_result& replayed) {
  const actor_key whose{run.request.bot, run.request.user};
  const auto found = copies_of_steps_.find(whose);
  if (found == copies_of_steps_.end())
    return;
  auto& copies = found->second;
  if (copies.newest.seen == 0 || copies.newest.seen > run.journal.length || run.request.given_up)
    return drop_copy_of_steps(whose);
  if (replayed.journal && (replayed.journal->continues || replayed.journal->what == bots::journal_update::kind::keep))
    return;
  check_copy(copies.newest, run, replayed);
  copies.has_wait_ended = true;
  // An earlier copy compares the turns that it has skipped with their fingerprints when it catches up.
  const bool is_last_short_turn = run.journal.length + 1 >= cached_journal_min;
  if (has_output(replayed) || !suspends(replayed) || is_last_short_turn)
    for (auto& copy : copies.earlier)
      check_copy(copy, run, replayed);
  if (is_last_short_turn)
    drop(copies.earlier);
  if (copies.newest.seen == 0)
    drop_copy_of_steps(whose);
}

void test_programs::check_copy(cached_copy& copy, const program_run& run, const bots::turn_result& replayed) {
  const auto result = run_in(&copy, run, {{"call", "check"}});
  if (const auto difference = compare_runs(replayed, result))
    throw failure{"a step of " + run.owner +
                  " changed a variable of its handler; return the value as its result instead. Otherwise the handler "
                  "is not deterministic. Compared with a replay, " +
                  *difference};
}

bots::turn_result test_programs::run_once(std::uint64_t program, const bots::turn_request& request) {
  return call({{"call", "turn"}}, program, request);
}

void test_programs::drop(cached_copy& copy) {
  if (const auto dropped = std::exchange(copy, {}); dropped.key != 0)
    dropped_[dropped.program].push_back(dropped.key);
}

void test_programs::drop(std::vector<cached_copy>& copies) {
  for (auto& copy : std::exchange(copies, {}))
    drop(copy);
}

void test_programs::drop_copy_of_steps(const actor_key& whose) {
  if (auto found = copies_of_steps_.extract(whose)) {
    drop(found.mapped().newest);
    drop(found.mapped().earlier);
  }
}

void test_programs::forget_copies() {
  for (auto& [key, each] : std::exchange(journals_, {}))
    drop(each.copy);
  while (!copies_of_steps_.empty())
    drop_copy_of_steps(copies_of_steps_.begin()->first);
}

void test_programs::forget_host(const permalink& bot, std::uint64_t host) {
  const auto first = journals_.lower_bound({bot, host, 0}), end = journals_.upper_bound({bot, host, UINT64_MAX});
  for (auto each = first; each != end; ++each)
    drop(each->second.copy);
  journals_.erase(first, end);
}

void test_programs::check_replay(bool with_results) {
  std::map<const void*, cached_copy> copies; // by their journals
  for (const auto& [run, before] : finished_) {
    auto* copy = run.journal.length >= cached_journal_min ? &copies[run.journal.turns.get()] : nullptr;
    const auto subject =
        describe(run) + " (" + describe_cause(run.request.cause) + ") behaves differently when it is replayed: ";
    json header{{"call", "replay"}};
    if (with_results)
      header.update({{"subject", subject}, {"before", bots::to_line(before, run.request)}});
    const auto again = run_in(copy, run, header);
    if (const auto difference = compare_runs(before, again))
      throw failure{subject + *difference +
                    (again.error ? "" : "; the program keeps state between turns, or uses a nondeterministic input")};
  }
  for (auto& [journal, copy] : copies)
    drop(copy);
}

} // namespace signet::world
