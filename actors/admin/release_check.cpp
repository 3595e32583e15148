#include "actors/admin/release_check.hpp"

#include "actors/admin/shared_step_names.hpp"
#include "actors/bots/records/turn_checkpoints.hpp"
#include "actors/bots/scheduler/actor_turns.hpp"
#include "actors/bots/scheduler/turn_judge.hpp"
#include "actors/bots/stored_bot.hpp"
#include "invocation_rules.hpp"
#include "step_rules.hpp"
#include "storage/retention/redaction_plan.hpp"
#include "storage/views/pruned.hpp"

#include <algorithm>

namespace signet {
namespace {

/// A workflow that keeps advancing cannot be checked.
constexpr int move_checks_max = 5;

using checked_operations = std::vector<bots::checked_operation>;

auto refuse_release(const std::string& reason) {
  return fail(ec::version_conflict, clean(reason, 2 * bots::error_bytes_max));
}

std::string quote_name(const std::string& name) { return "\"" + name + "\""; }

/// The SDKs begin their errors so if a handler does not repeat what was recorded.
bool is_divergence(const bots::turn_result& result) {
  return result.error && (result.error->starts_with("this version of the bot") ||
                          result.error->starts_with("another release has made"));
}

/// `before` is null if the recording release cannot describe these steps.
status compare_steps(const bots::checked_operation* before, const bots::checked_operation& now) {
  bool is_shown = before != nullptr && before->is_identified;
  for (const auto& [name, hash] : before != nullptr ? before->inputs : bots::text_map{}) {
    const auto same_name = now.inputs.find(name);
    if (same_name != now.inputs.end() && same_name->second != hash)
      return refuse_release("the step " + quote_name(now.name) + " would get another value of " + quote_name(name) +
                            " than it had");
    if (std::ranges::count(before->varying, name) > 0) // the variable may have been renamed
      is_shown = is_shown && std::ranges::count(now.inputs, hash, &bots::text_map::value_type::second) > 0;
  }
  if (now.count > 1 && !is_shown)
    return refuse_release(std::to_string(now.count) + " steps have the name " + quote_name(now.name) + ", and " +
                          std::string{unproven_step_order});
  return {};
}

/// The effect or the requests that the turn would start next. Nothing: the program does not tell.
std::optional<checked_operations> next_operations(const bots::turn_result& result) {
  if (result.begin)
    return result.operations;
  checked_operations out;
  if (result.http && !bots::is_external(result.http->request.url))
    return std::nullopt;
  if (result.http)
    out.push_back({result.http->name, result.http->key});
  for (const auto& each : result.more_http)
    out.push_back({each.name, each.key});
  return out;
}

/// Whether the invocation ends without handing work to a step, an actor or a timer.
bool ends_without_operations(const bots::turn_result& result) {
  const bool suspends = result.journal && result.journal->what == bots::journal_update::kind::suspend;
  const auto is_answer = [](const bots::actor_mail& mail) { return mail.answers(); };
  return !result.error && !result.begin && !result.http && !suspends && result.timers.empty() &&
         std::ranges::all_of(result.mail, is_answer);
}

status compare_next_operations(const std::optional<checked_operations>& started, const bots::turn_result& now) {
  if (ends_without_operations(now))
    return {};
  if (!started)
    return refuse_release("an effect or a request may have started without a recorded result, and the release that "
                          "ran it cannot tell which");
  const auto next = next_operations(now).value_or(checked_operations{});
  for (const auto& each : *started)
    if (std::ranges::count(next, each.key, &bots::checked_operation::key) == 0)
      return refuse_release(
          quote_name(each.name) + " has started without a recorded result, and this release " +
          (now.error      ? "fails before it: " + *now.error
           : next.empty() ? "does not repeat it first"
                          : "runs " + quote_name(next.front().name) + " in its place, with another idempotency key"));
  return {};
}

/// What a move or a retry continues.
struct open_invocation {
  std::optional<storage::invocation_row> waiting{}; ///< whose journal is replayed
  std::optional<bot_turn> turn{};                   ///< that has not ended, with its release
  std::uint64_t checkpoint_owner = 0;
};

class invocation_check {
public:
  invocation_check(const release_check& with, const permalink& user, open_invocation work)
      : with_{with}, reads_{with.store, with.bot, {}}, user_{user}, actor_{reads_.actor_named(user)}, work_{std::move(
                                                                                                          work)} {}

  status check() {
    const bool checks_journal = work_.waiting && is_other_code(work_.waiting->release);
    const bool checks_turn = work_.turn && is_other_code(work_.turn->release);
    if (work_.waiting && (checks_journal || checks_turn))
      journal_ = load_journal({with_.bot, user_, actor_}, *work_.waiting, rows());
    const auto replayed = checks_journal && !journal_.steps.empty() ? check_journal() : status{};
    return replayed && checks_turn ? check_turn(*work_.turn) : replayed;
  }

private:
  row_scan rows() {
    return [this](const std::string& from, const auto& visit) { reads_.rows(user_, from, visit); };
  }

  /// Only the manifest tells the releases of a trusted bot apart.
  bool is_other_code(log_index release) const {
    const auto txn = with_.store.read();
    const auto source = storage::find_release(txn, with_.bot, release);
    const auto target = storage::find_release(txn, with_.bot, with_.target);
    return !source || !target || source->program != target->program ||
           (source->program.is_zero() && source->manifest != target->manifest);
  }

  static bool is_pending(const result<bots::turn_result>& run) { return !run && run.error().code == ec::behind; }

  static status failure_of_target(const result<bots::turn_result>& run) {
    if (is_pending(run))
      return std::unexpected(run.error());
    return refuse_release("the replay has failed: " + run.error().context);
  }

  status check_journal() {
    bots::turn_request request;
    request.contract = bots::contract_of_journals;
    request.actor = actor_;
    request.journal = journal_.steps;
    request.step = bots::group_members_max; // no wait has this member, so a program that ignores `check` runs no step
    request.check = request.moved = true;
    const auto now = with_.run(with_.target, request);
    if (!now)
      return failure_of_target(now);
    if (!now->operations)
      return refuse_release("this release cannot check the journal; it may lack the handler or have an older SDK" +
                            (now->error ? " (" + *now->error + ")" : ""));
    if (now->error || now->http)
      return refuse_release(now->error.value_or("the handler reads an attachment, which the replay does not have"));
    if (now->operations->empty())
      return {};
    const auto before = with_.run(work_.waiting->release, std::move(request));
    if (is_pending(before))
      return std::unexpected(before.error());
    std::map<std::string_view, const bots::checked_operation*> recorded;
    if (before && !before->error && before->operations)
      for (const auto& each : *before->operations)
        recorded.emplace(each.name, &each);
    for (const auto& each : *now->operations)
      if (auto compared = compare_steps(recorded[each.name], each); !compared)
        return compared;
    return {};
  }

  status check_turn(bot_turn turn) {
    turn_checkpoints checkpoints{work_.checkpoint_owner, {}, turn.now};
    checkpoints.restore(turn, rows());
    if (!checkpoints.has_handler_acted() && !has_acted_outside(turn))
      return {};
    const auto now = run_turn(with_.target, turn);
    if (!now)
      return failure_of_target(now);
    if (is_divergence(*now))
      return refuse_release(*now->error);
    const auto before = run_turn(turn.release, turn);
    if (is_pending(before))
      return std::unexpected(before.error());
    return compare_next_operations(before ? next_operations(*before) : std::nullopt, *now);
  }

  /// Up to its end, or to its first effect or request that has no result.
  result<bots::turn_result> run_turn(log_index release, const bot_turn& turn) {
    const auto program = reads_.program_of(release).value_or(bots::program_manifest{});
    auto content = reads_.content_of(user_, turn.cause, program.wants_signatures);
    if (!journal_.steps.empty()) {
      if (auto* mail = std::get_if<bots::actor_mail>(&content.what); mail != nullptr && is_tell_or_call(turn.cause))
        *mail = bots::as_signal(std::move(*mail), journal_.last_number);
      else if (mail != nullptr && turn.cause.timer.is<timers::step_outcome>())
        mail->call = journal_.last_number;
      name_resumption(journal_, content.what, content.timer_id);
    }
    auto request = reads_.request_for({.user = user_,
                                       .number = turn.number,
                                       .cause = turn.cause,
                                       .now = turn.now,
                                       .seed = turn.seed,
                                       .outside = turn.outside,
                                       .memory = {},
                                       .actor = actor_,
                                       .marks = {.moved = true},
                                       .content = std::move(content),
                                       .journal = journal_.steps,
                                       .may_have_acted = true});
    request.check = true;
    for (;;) {
      auto out = with_.run(release, request);
      if (!out || out->error || !out->read)
        return out;
      if (auto excess = read_rows(rows(), *out->read, request.rows))
        return fail(ec::configuration, *excess);
    }
  }

  const release_check& with_;
  stored_bot reads_;
  const permalink user_;
  const std::string actor_;
  const open_invocation work_;
  journal journal_;
};

/// Whether a turn with this cause resumes that dialogue.
bool resumes_dialogue(const release_check& with, const permalink& user, const storage::invocation_row& asking,
                      const bot_cause& cause) {
  if (asking.calls || asking.steps == 0)
    return false;
  if (cause.what != bot_cause::kind::message)
    return cause.timer.is<timers::question_timeout>() || cause.timer.is<timers::cancellation>();
  stored_bot reads{with.store, with.bot, {}};
  const auto question = find_journal_entry(asking.id, asking.steps - 1,
                                           [&](const auto& from, const auto& visit) { reads.rows(user, from, visit); });
  return question &&
         question->awaits == std::get<bots::message_arrived>(reads.content_of(user, cause, false).what).type;
}

/// The journal that a turn with this cause gets.
std::optional<storage::invocation_row> find_resumed(const release_check& with, const permalink& user,
                                                    const storage::open_work& work, const bot_cause& cause,
                                                    const std::optional<storage::invocation_row>& retried) {
  if (retried && retried->steps > 0)
    return retried;
  const auto& waiting = work.suspended;
  const bool resumes = waiting && ((waiting->calls && !retried) || resumes_dialogue(with, user, *waiting, cause));
  return resumes ? waiting : std::nullopt;
}

bot_turn next_turn_of(const storage::conversation_row& conversation, const bot_cause& cause, log_index release,
                      std::vector<bot_outside_call> outside) {
  bot_turn out;
  out.number = conversation.turn + 1;
  out.cause = cause;
  out.release = release;
  out.outside = std::move(outside);
  return out;
}

status check_open_work(const release_check& with, const permalink& user, const storage::open_work& work) {
  std::optional<storage::invocation_row> resumed;
  if (work.begun) {
    const auto conversation = storage::read_conversation(with.store.read(), with.bot, user);
    const auto& cause = conversation.cause;
    const auto retried = storage::find_invocation_of_letter(with.store.read(), with.bot, user, cause.letter);
    resumed = find_resumed(with, user, work, cause, retried);
    open_invocation begun{resumed, next_turn_of(conversation, cause, work.begun->release, conversation.outside),
                          storage::checkpoint_owner(work, work.begun->turn, retried)};
    if (auto checked = invocation_check{with, user, std::move(begun)}.check(); !checked)
      return checked;
  }
  if (work.parked && work.parked->pinned)
    if (auto checked = invocation_check{with, user, {work.parked}}.check(); !checked)
      return checked;
  if (!work.suspended || !work.suspended->pinned || work.suspended == resumed)
    return {};
  return invocation_check{with, user, {work.suspended}}.check();
}

/// Nothing: that entry of the log was pruned.
std::optional<log_index> find_failed_release(const storage::read_txn& txn, const storage::dead_letter_row& letter) {
  if (storage::is_pruned(txn, letter.index))
    return std::nullopt;
  const auto record = storage::read_past(txn, letter.index);
  if (const auto* committed = std::get_if<committed_content>(&record.entry.what))
    for (const auto& turn : committed->turns)
      if (turn.user == letter.user && turn.what == bot_turn::outcome::set_aside)
        return turn.release;
  return std::nullopt;
}

} // namespace

status release_check::check_move(const permalink& user) const {
  const auto read_work = [&] { return storage::read_open_work(store.read(), bot, user); };
  for (int round = 0; round < move_checks_max; ++round) {
    const auto work = read_work();
    auto checked = check_open_work(*this, user, work);
    const auto after = read_work();
    if ((after.suspended == work.suspended && after.begun == work.begun) ||
        (!checked && checked.error().code == ec::behind))
      return checked;
  }
  return refuse_release("it keeps advancing during the check, so pause it first");
}

status release_check::check_retry(const storage::dead_letter_found& letter) const {
  const auto& user = letter.row.user;
  const auto txn = store.read();
  const auto retried = storage::find_invocation_of_letter(txn, bot, user, letter.number);
  if (!retried) // Stored data: a dead letter from below feature level 3 has neither a journal nor checkpoints.
    return {};
  auto cause = letter.row.cause;
  cause.letter = letter.number;
  auto turn = next_turn_of(storage::read_conversation(txn, bot, user), cause,
                           find_failed_release(txn, letter.row).value_or(retried->release), letter.row.outside);
  turn.now = letter.row.time;
  const auto resumed = find_resumed(*this, user, storage::read_open_work(txn, bot, user), cause, retried);
  return invocation_check{*this, user, {resumed, std::move(turn), retried->id}}.check();
}

} // namespace signet
