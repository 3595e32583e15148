// Of bot_hosts: a turn from its beginning to its end. It may take several runs of its program, for rows, objects and
// requests.
#include "actors/bots/actor_turns.hpp"
#include "actors/bots/bot_hosts.hpp"
#include "actors/bots/turn_inputs.hpp"
#include "actors/bots/turn_judge.hpp"

#include <algorithm>

namespace signet {
namespace {

constexpr std::uint64_t retry_after_ms_max = 600'000;

bool reads_object(const bot_outside_call& call) { return call.name.starts_with(bots::object_url); }

/// With what turns have written that are not in the log yet.
std::string latest_object(bot_reads& reads, const conversation_queue& queue, std::string_view url) {
  const auto which = permalink::parse(url.substr(bots::object_url.size())).value_or(permalink{});
  const bots::outgoing* latest = nullptr;
  for (const auto& turn : queue.ended())
    for (const auto& message : turn.messages)
      latest = message.version.number != 0 && message.version.object == which ? &message : latest;
  return latest != nullptr ? bots::object_answer(latest->version, latest->type, latest->body) : reads.object(which);
}

/// Whether it writes an object that has changed since it was read. Then it is given the new one.
bool renew_objects(bot_reads& reads, const conversation_queue& queue, bots::turn_result& result) {
  bool changed = false;
  for (auto& call : result.outside) {
    const auto writes = [&](const bots::outgoing& each) {
      return each.version.number != 0 && call.name.ends_with(each.version.object.hex());
    };
    if (call.name.starts_with(bots::object_url) && std::ranges::any_of(result.messages, writes)) {
      const auto before = std::exchange(call.answer, latest_object(reads, queue, call.name));
      changed = changed || before != call.answer;
    }
  }
  return changed;
}

bool is_about_to_act_outside(const bots::turn_result& result) {
  return result.begin || (result.http && bots::is_external(result.http->request.url));
}

std::string outside_excess() {
  return "its outside calls hold more than " + std::to_string(bot_outside_bytes_max) + " bytes";
}

} // namespace

void bot_hosts::begin_turn(std::uint64_t host, const permalink& user, conversation& where) {
  queue_.order_tasks(user, where);
  turn_so_far what;
  auto& turn = what.turn;
  turn.user = user;
  turn.number = where.ahead.turn + 1;
  turn.attempt = where.ahead.attempts + 1;
  turn.cause = where.tasks.front();
  turn.release = hosts_[host].release;
  turn.now = scene_.now.wall;
  scene_.random.fill(turn.seed.raw);
  turn.outside = where.ahead.outside;
  if (turn.cause.letter != 0 && where.ahead.attempts == 0) {
    turn.outside = scene_.reads.outside_of(turn.cause.letter);
    reopen_safe_requests(turn.outside);
  }
  std::erase_if(turn.outside, reads_object); // each attempt reads anew
  const auto start = load_inputs(scene_, queue_, where, what);
  using enum bots::turn_start::kind;
  if (start.what == runs || start.what == resumes)
    return dispatch(host, std::move(what), where);
  turn.outside.clear();
  if (start.what == is_skipped)
    return queue_.end_turn(std::move(turn), {});
  if (start.what == is_rejected && turn.cause.letter == 0) {
    const auto* came = std::get_if<bots::actor_mail>(&what.inputs->content.what);
    if (const auto call = came != nullptr && came->kind == bots::mail_kind::call ? *came : what.inputs->journal.call)
      refuse_caller(scene_, *call, turn);
    if (turn.cause.mail.answers)
      turn.timers.push_back({std::string{deadline_timer}, {}, {}});
  }
  queue_.reject_turn(std::move(turn), start.error);
}

void bot_hosts::dispatch(std::uint64_t host, turn_so_far what, conversation& where) {
  if (!what.inputs)
    load_inputs(scene_, queue_, where, what);
  choose_release(scene_, where, what);
  if (what.turn.release == hosts_.at(host).release)
    return run(host, std::move(what), where);
  what.id = where.running = queue_.next_turn_id();
  auto& pinned = pinned_[{what.turn.release, where.suspect}];
  pinned.waiting.push_back(std::move(what));
}

void bot_hosts::conclude(std::uint64_t host, turn_so_far what, bots::turn_result result) {
  auto& where = *queue_.find(what.turn.user);
  const bool asks_object = !result.error && result.http && result.http->request.url.starts_with(bots::object_url);
  if (asks_object)
    result.outside.push_back({result.http->request.url, latest_object(scene_.reads, queue_, result.http->request.url)});
  const bool has_new_objects = asks_object || (!result.error && renew_objects(scene_.reads, queue_, result));
  if (has_new_objects && !outside_fits(result))
    result.error = "the objects that it reads hold more than " + std::to_string(bot_outside_bytes_max) + " bytes";
  if (!result.error || outside_fits(result))
    what.turn.outside = outside_of(result);
  if (!result.error && has_new_objects)
    return run(host, std::move(what), where);
  if (!result.error)
    result.error = continue_turn(host, what, result);
  if (!result.error)
    return;
  queue_.fail_turn(std::move(what), *result.error, result.trace, result.rule);
  scene_.counts.last_cause = "a handler failed";
}

/// Takes `what` and `result`, unless it returns why the attempt has failed.
std::optional<std::string> bot_hosts::continue_turn(std::uint64_t host, turn_so_far& what, bots::turn_result& result) {
  auto& where = *queue_.find(what.turn.user);
  const auto& marks = what.turn.marks;
  if (scene_.has_journals && !marks.begun && is_about_to_act_outside(result)) {
    queue_.record_snapshot(std::move(what));
  } else if (result.begin) {
    return "it asks to begin, and its request has not offered that";
  } else if (result.read) {
    if (auto excess = read_rows(queue_, *result.read, what))
      return excess;
    run(host, std::move(what), where);
  } else if (result.http) {
    auto progress = find_progress(what.turn.outside, result.http->name);
    if (progress && !progress->error.empty()) {
      result.rule = {.attempts = 1, .pause = result.rule.pause};
      return progress->error;
    }
    where.running = what.id;
    scene_.orders.push_back(fetch_for_bot{what.id, *result.http, std::move(progress)});
    fetching_.try_emplace(where.running, std::move(what), std::move(result));
  } else if (marks.resumes && !result.journal && !marks.begun && value(what.fallback_release) == 0) {
    // The newest program was built without journals, so this dialogue ends on the release that has recorded it.
    what.fallback_release = what.inputs->invocation->release;
    what.rows.clear();
    queue_.run_again(std::move(what));
  } else {
    auto turn = what.turn;
    if (auto wrong = take_result(scene_, queue_, what, result, turn))
      return wrong;
    where.suspect = where.suspect && what.is_given_up();
    queue_.end_turn(std::move(turn), std::move(result.messages));
  }
  return std::nullopt;
}

void bot_hosts::on(bot_fetched&& event) {
  auto fetched = fetching_.extract(event.id);
  auto* where = fetched ? queue_.find(fetched.mapped().first.turn.user) : nullptr;
  if (where == nullptr || where->running != event.id)
    return;
  where->running = 0;
  auto& [what, asked] = fetched.mapped();
  const auto& name = asked.http->name;
  const bool is_of_files = asked.http->request.url.starts_with(bots::file_url);
  auto outside = what.turn.outside;
  if (event.how == bot_fetched::kind::answered) {
    record_progress(outside, name, std::nullopt);
    if (!name.empty() || !is_of_files)
      outside.push_back({name, to_bytes(as_bytes(event.text))});
    if (outside_fits(outside)) {
      what.turn.outside = std::move(outside);
      return queue_.run_again(std::move(what));
    }
    outside = what.turn.outside;
    event.text = outside_excess();
    if (event.progress)
      event.progress->error = event.text;
  }
  if (const auto& progress = event.progress; progress && (!progress->error.empty() || !progress->url.empty())) {
    record_progress(outside, name, progress);
    const bool is_recorded = outside_fits(outside);
    if (is_recorded)
      what.turn.outside = std::move(outside);
    if (!progress->error.empty() || !is_recorded) // another attempt could only repeat the request
      asked.rule.attempts = 1;
  }
  where->retry_at = scene_.now.steady + std::min(event.retry_after_ms, retry_after_ms_max);
  asked.rule.outage = event.how != bot_fetched::kind::away ? "" : is_of_files ? std::string{files_outage} : name;
  queue_.fail_turn(std::move(what), event.text, {}, asked.rule);
  scene_.counts.last_cause = "a request failed";
}

} // namespace signet
