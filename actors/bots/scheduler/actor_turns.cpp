#include "actors/bots/scheduler/actor_turns.hpp"

#include "actor_rules.hpp"
#include "actors/bots/records/interrupted_wait.hpp"
#include "actors/bots/scheduler/callers.hpp"
#include "actors/bots/scheduler/cancellations.hpp"
#include "actors/bots/scheduler/client_requests.hpp"
#include "actors/bots/scheduler/erasure_turns.hpp"
#include "actors/bots/scheduler/key_ids.hpp"
#include "actors/bots/scheduler/outcomes.hpp"
#include "actors/bots/scheduler/turn_inputs.hpp"
#include "actors/bots/scheduler/turn_judge.hpp"
#include "actors/bots/scheduler/turn_spans.hpp"
#include "invocation_rules.hpp"
#include "messages/entries/actor_request.hpp"
#include "messages/util/hooks.hpp"
#include "schedule.hpp"
#include "signet/turn_json.hpp"
#include "storage/retention/erasure.hpp"
#include "storage/views/actors.hpp"
#include "storage/views/letters.hpp"
#include "storage/views/level.hpp"
#include "storage/views/read.hpp"

#include <charconv>

namespace signet {
namespace {

static_assert(static_cast<int>(mail_head::kind::refusal) == static_cast<int>(bots::mail_kind::refusal));
static_assert(bots::key_bytes_max < actor_text_bytes_max && bots::row_bytes_max <= actor_content_bytes_max &&
              bots::mail_bytes_max + bots::message_type_bytes_max < actor_content_bytes_max);

/// The callees of `who` whose answers have yet to be sent. What is in memory is ahead of the store.
std::vector<bots::actor_address> waits_for(scheduler_context& context, conversation_queue& queue,
                                           const bots::actor_address& who) {
  const auto& own = context.standing;
  const auto bot = who.bot == own.row.name ? own.id : context.reads.bot_named(who.bot).value_or(bot_standing{}).id;
  const auto id = id_of_actor(who.actor);
  const auto* known = bot == own.id ? queue.find(id) : nullptr;
  const auto party = known ? known->party : context.reads.party(bot, id);
  if (!party.awaited || (bot != own.id && party.answered))
    return {};
  auto callees = party.awaited->callee_addresses(who.bot);
  const auto answered_by = [&](const std::string& of_bot, const permalink& actor) {
    std::erase_if(callees, [&](const bots::actor_address& callee) {
      return callee.bot == of_bot && id_of_actor(callee.actor) == actor;
    });
  };
  if (bot == own.id)
    for (const auto& place : context.reads.mailbox(id, known ? known->cursors.answer_done : mail_place{.answers = true},
                                                   bots::turn_waits_max)) {
      const auto content =
          context.reads.content_of(id, {.what = bot_cause::kind::mail, .timer = {}, .seal = {}, .mail = place}, false);
      if (const auto& answer = std::get<bots::actor_mail>(content.what); !answer.cancels)
        answered_by(answer.bot.empty() ? who.bot : answer.bot, id_of_actor(answer.actor));
    }
  for (const auto& each : queue.ended())
    for (const auto& mail : each.turn.mail) {
      if (!mail.head.answers() || mail.bot != bot || mail.actor != who.actor)
        continue;
      if (const auto content = decode_mail(mail.content); content.bounced)
        answered_by(content.bounced->bot.empty() ? who.bot : content.bounced->bot, id_of_actor(content.bounced->actor));
      else if (!content.cancels)
        answered_by(own.row.name, each.turn.user);
    }
  return callees;
}

/// `of_bot`, `actor`: who is at the other end.
bots::actor_mail mail_for_program(const storage::read_txn& txn, const permalink& bot, const permalink& of_bot,
                                  std::string actor, const mail_head& head, mail_content& content) {
  return {.kind = static_cast<bots::mail_kind>(head.what),
          .bot = content.bounced ? content.bounced->bot
                 : of_bot == bot ? ""
                                 : storage::find_bot(txn, of_bot).value_or(storage::bot_row{}).name,
          .actor = content.bounced ? content.bounced->actor : std::move(actor),
          .call = head.call,
          .deadline = head.deadline,
          .about = content.personal ? head.about : content.person,
          .type = std::move(content.type),
          .body = std::move(content.body),
          .personal = content.personal,
          .due = content.due,
          .cancels = content.cancels,
          .reply_to = content.reply_to,
          .headers = std::move(content.headers)};
}

void answer_for_program(scheduler_context& context, const bots::actor_mail& answer, bool is_failure, bot_turn& turn) {
  const auto bot = open_call_of(context, answer).bot;
  if (bot.is_zero())
    return;
  mail_content content{answer.type, answer.body};
  if (is_failure) {
    content.id = extend_path("failure", to_hex(turn.seed.view()));
    content.trace = turn.trace_of_children();
    content.is_failure = is_call_of_client(answer.call);
  }
  turn.mail.push_back(
      {bot, answer.actor, {static_cast<mail_head::kind>(answer.kind), answer.call}, encode_mail(content)});
}

/// See delay_row.
std::uint64_t delay_of(const scheduler_context& context, const turn_in_progress& of, const bots::turn_result& result) {
  if (result.journal && result.journal->continues)
    return of.inputs->journal.delay_ms;
  return of.checkpoints.has_fixed_time() && !of.is_given_up()
             ? value(std::max(context.now.wall, of.turn.now)) - value(of.turn.now)
             : 0;
}

/// Puts what a result brings about into its turn.
class result_writer {
public:
  result_writer(scheduler_context& context, conversation_queue& queue, const turn_in_progress& of,
                const bots::turn_result& result, bot_turn& turn)
      : context_{context}, queue_{queue}, where_{*queue.find(turn.user)}, of_{of}, inputs_{*of.inputs}, result_{result},
        turn_{turn}, delay_ms_{delay_of(context, of, result)} {}

  /// Why the turn has failed; nothing: it has not.
  std::optional<std::string> add_mail() {
    for (const auto& mail : result_.mail) {
      const auto other = mail.bot.empty() ? std::nullopt : context_.reads.bot_named(mail.bot);
      const auto* to = mail.bot.empty() ? &context_.standing : other ? &*other : nullptr;
      if (to == nullptr && mail.answers() && !(mail.cancels && mail.call == 0)) // its bot was removed
        continue;
      if (auto wrong = bots::validate_mail_address(mail, to ? &to->program.actors : nullptr); wrong || !to)
        return wrong;
      auto& out = turn_.mail.emplace_back(
          bot_mail{to->id,
                   mail.actor,
                   {static_cast<mail_head::kind>(mail.kind), mail.call, delayed(mail.deadline), about(mail.about)},
                   {}});
      mail_content content{mail.type, mail.body};
      complete(mail, out.head, content);
      if (const auto cycle = mail.kind == bots::mail_kind::call ? find_cycle(mail) : std::nullopt)
        bounce(mail, clean(*cycle, bot_error_bytes_max), out, content);
      out.content = encode_mail(content);
    }
    const bool waits_for_retry = of_.is_given_up() && has_outcomes();
    if (inputs_.receipt && !answers(*inputs_.receipt) && !waits_for_retry)
      answer_for_program(context_, *inputs_.receipt, false, turn_);
    return std::nullopt;
  }

  /// Why the turn has failed; nothing: it has not.
  std::optional<std::string> add_timers() {
    for (const auto& timer : result_.timers) {
      try {
        const auto due =
            timer.repeat ? bots::next_run(*timer.repeat, turn_.now, turn_.now) : timer.due.value_or(wall_ms{});
        turn_.timers.push_back({timer.name, is_deadline_without_journal(timer.name) ? delayed(due) : due,
                                renumber_callback(timer.name, timer.payload, turn_.span ? turn_.span->invocation : 0)});
      } catch (const std::invalid_argument& why) {
        return why.what();
      }
    }
    std::set<std::string_view> set_later;
    for (auto at = turn_.timers.size(); at-- > 0;)
      if (const auto& timer = turn_.timers[at]; set_later.insert(timer.name.stored()).second && value(timer.due) != 0 &&
                                                !is_deadline_without_journal(timer.name))
        turn_.rows.emplace_back(timer_origin_row(timer, origin_of(timer, result_.timers[at].repeat))).about = about({});
    return std::nullopt;
  }

  void add_rows() {
    for (const auto& row : result_.rows)
      turn_.rows.push_back({row.key, about(row.about), {row.value.json, row.value.data}});
  }

  std::optional<std::string> add_journal() {
    using enum bots::journal_update::kind;
    const auto update = result_.journal ? result_.journal->what : keep;
    const bool refuses_signal = update == keep && is_tell_or_call(turn_.cause) && has_outcomes();
    const bool ends_wait = turn_.marks.resumes && turn_.cause.what != bot_cause::kind::message && !refuses_signal;
    turn_.marks.keeps_wait = can_keep_wait();
    if (ends_wait && interrupts_wait(turn_.cause) && turn_.cause.letter == 0 && !turn_.marks.keeps_wait)
      turn_.timers.insert(turn_.timers.begin(), {timers::wait_deadline{}, {}, {}});
    const auto& waiting = where_.party.work.suspended;
    const bool is_asking = waiting && !waiting->calls;
    const bool ends = ends_wait || (update == end && is_asking);
    const bool has_own_journal = inputs_.retried && inputs_.retried->steps > 0;
    const bool is_other_invocation = !turn_.marks.resumes || has_own_journal;
    const bool asks = asks_person(result_);
    turn_.marks.parks_dialogue = is_asking && is_other_invocation && update == suspend && !asks && has_outcomes();
    const bool ends_question =
        is_asking && !turn_.marks.parks_dialogue && (update == suspend || (ends && !has_own_journal));
    if (ends_question || (asks && where_.party.work.parked))
      turn_.timers.push_back({timers::question_timeout{}, {}, {}});
    if (update == suspend)
      return add_step();
    if (refuses_signal && turn_.marks.resumes && turn_.cause.letter != 0)
      return return_to_wait();
    if (turn_.continues_step())
      add_outcome_for_replay();
    if (delay_ms_ > 0 && storage::makes_call(turn_)) // only for a replay; apply deletes it at once
      turn_.rows.push_back(delay_row(checkpoint_prefix(of_.checkpoints.owner()), {}, delay_ms_));
    if (ends)
      turn_.marks.journal = journal_change::ends;
    return std::nullopt;
  }

  /// Call it when the turn is certain to end with this result.
  void cache_handler() {
    if (turn_.marks.journal != journal_change::suspends) {
      if (turn_.marks.resumes) // the program has discarded it, even if the wait goes on
        queue_.cache().erase(turn_.user);
      return;
    }
    auto& cache = turn_.continues_step() ? queue_.step_cache() : queue_.cache();
    if (turn_.continues_step())
      queue_.cache().follow(turn_.user, invocation_id(), journal_after_);
    if (result_.journal->resumable)
      cache.keep(turn_.user, invocation_id(), of_.host, of_.cache_key, std::move(journal_after_));
    else
      cache.erase(turn_.user);
  }

private:
  std::uint64_t invocation_id() const { return turn_.marks.resumes ? inputs_.invocation->id : turn_.number; }

  bool has_outcomes() const { return context_.reads.level() >= storage::level_of_outcomes; }

  bool answers(const bots::actor_mail& call) const {
    return std::ranges::any_of(result_.mail, [&](const bots::actor_mail& mail) { return answers_call(mail, call); });
  }

  permalink about(const permalink& said) const { return where_.party.actor.empty() ? turn_.user : said; }

  /// Timers that set each other would make a trace without an end.
  trace_context trace_of_timers() const {
    const auto& cause = turn_.cause;
    return cause.what == bot_cause::kind::timer && !cause.timer.is_of_node() ? trace_context{}
                                                                             : turn_.trace_of_children();
  }

  wall_ms delayed(wall_ms time) const { return bots::with_delay(time, delay_ms_); }

  bool is_deadline_without_journal(const timer_name& timer) const {
    return timer.is<timers::program_deadline>() && !result_.journal && storage::makes_call(turn_);
  }

  const std::string& path() {
    if (path_.empty())
      path_ = path_of_turn(context_, of_);
    return path_;
  }

  timer_origin origin_of(const bot_timer& timer, const std::optional<bots::recurrence>& repeat) {
    timer_origin out{delayed(turn_.now), extend_path(path(), "timer " + timer.name.stored()), repeat, false,
                     trace_of_timers()};
    if (!repeat || form() == journal_form::text)
      return out;
    // A restore can repeat this turn later. The runs of an interval then move with it, and those of a cron rule do not.
    if (repeat->every_ms > 0)
      out.period = 0;
    else
      out.id = extend_path(out.id, "first run at " + to_string(timer.due));
    return out;
  }

  void complete(const bots::actor_mail& mail, mail_head& head, mail_content& content) {
    const auto name = mail.cancels     ? std::string{"cancel"}
                      : mail.answers() ? std::string{"answer"}
                                       : mail.bot + "/" + mail.actor + "\n" + mail.type;
    // All turns that continue a group have the same path, but its calls to one actor differ in their numbers.
    const bool is_later_member = result_.journal && result_.journal->continues && mail.kind == bots::mail_kind::call;
    const auto place = is_later_member ? "member " + std::to_string(mail.call / bots::call_member_step)
                                       : std::to_string(sent_[name]++);
    content.id = extend_path(path(), name + "\n" + place);
    content.trace = turn_.trace_of_children();
    content.is_failure = turn_.span && of_.is_given_up() && is_call_of_client(mail.call);
    content.due = mail.due;
    content.cancels = mail.cancels;
    if (mail.cancels) { // no erasure may empty it, because it would then look like an answer
      content.body.clear();
      head.about = {};
      return;
    }
    if (auto tracestate = mail.answers() ? "" : find_tracestate(queue_, of_); !tracestate.empty())
      content.headers.emplace(tracestate_header, std::move(tracestate));
    content.personal = mail.personal;
    if (mail.personal)
      content.reply_to = mail.reply_to;
    else
      content.person = std::exchange(head.about, {});
    const auto& waiting = where_.party.work.suspended;
    const auto* came = std::get_if<bots::actor_mail>(&inputs_.content.what);
    const auto& origin = inputs_.journal.origin;
    const bool was_cancelled =
        turn_.marks.resumes && ((came != nullptr && came->cancels) || (origin && origin->was_cancelled));
    content.follows_retry = (turn_.cause.letter != 0 && !turn_.marks.keeps_caller) ||
                            (waiting && waiting->calls && waiting->retried) || was_cancelled;
  }

  std::optional<std::string> find_cycle(const bots::actor_mail& call) {
    return bots::find_cycle({context_.standing.row.name, self()}, call, result_,
                            [&](const bots::actor_address& who) { return waits_for(context_, queue_, who); });
  }

  void bounce(const bots::actor_mail& call, const std::string& sentence, bot_mail& out, mail_content& content) {
    content.bounced = {call.bot, call.actor, sentence};
    out.bot = context_.standing.id;
    out.actor = self();
    out.head.what = mail_head::kind::refusal;
    context_.orders.emplace_back(tell_of_bot{"deadlock", self(), sentence});
  }

  std::string self() const { return name_as_actor(where_.party.actor, turn_.user); }

  journal_form form() const {
    return context_.reads.level() >= storage::level_of_continued_steps ? journal_form::binary : journal_form::text;
  }

  /// Of the steps that the result starts.
  step_company company_of_steps() const {
    const auto& update = *result_.journal;
    if (form() == journal_form::text || update.steps.size() != 1 || update.continues)
      return step_company::other_steps;
    const bool calls = std::ranges::count(result_.mail, bots::mail_kind::call, &bots::actor_mail::kind) > 0;
    const bool is_alone =
        update.deadline == bots::no_deadline && update.signals.empty() && update.callees.empty() && !calls;
    return is_alone ? step_company::nothing : step_company::no_steps;
  }

  bool can_keep_wait() const {
    if (!of_.repeatable_step || !result_.journal || company_of_steps() != step_company::nothing)
      return false;
    auto next = result_.journal->steps.front();
    next.name = of_.repeatable_step->name;
    return next == *of_.repeatable_step;
  }

  bots::turn_request request_to_record(std::vector<bots::table_row>& read) const {
    return bots::request_to_record(context_.reads.request_for(order_for(where_, of_)), result_, read);
  }

  /// The outcome of a continued step is nowhere else in the log. Apply deletes this entry with the journal.
  void add_outcome_for_replay() {
    std::vector<bots::table_row> read;
    add_step_rows({.request = request_to_record(read)}, read,
                  {invocation_id(), inputs_.journal.length(), form(), inputs_.journal.about}, turn_.rows);
  }

  std::optional<std::string> add_step() {
    const auto& update = *result_.journal;
    bots::journal_step step{{}, update.awaits, update.fingerprint};
    auto request = request_to_record(step.rows);
    step.request = bots::to_line(request); // the limit applies to what a program receives
    const journal none;
    const auto& before = turn_.marks.resumes ? inputs_.journal : none;
    const auto size_bytes = before.size_bytes + bots::size_of(step);
    if (auto excess = bots::validate_journal_size(size_bytes, result_.journal->resumable))
      return excess;
    const auto* came = std::get_if<bots::actor_mail>(&inputs_.content.what);
    const auto sender = about(came != nullptr && came->personal ? came->about : permalink{});
    // The answers within a group leave its path as it is, so their number and order change no idempotency key.
    const bool continues = result_.journal->continues;
    auto& after = journal_after_ = {.steps = {{{}, step.awaits, {}}},
                                    .path = continues ? before.path : path(),
                                    .last_number = continues ? before.last_number : turn_.number,
                                    .about = before.about.is_zero() ? sender : before.about,
                                    .origin = before.origin,
                                    .size_bytes = size_bytes,
                                    .delay_ms = delay_ms_,
                                    .skipped = before.length(),
                                    .wait = continues ? before.wait : before.length() + 1,
                                    .form = form()};
    add_origin(came);
    const auto signal_about = is_tell_or_call(turn_.cause) && sender != after.about ? sender : permalink{};
    journal_entry entry{.request = std::move(request),
                        .path = after.path,
                        .wait_turn = after.last_number,
                        .awaits = update.awaits,
                        .fingerprint = update.fingerprint,
                        .has_state = update.keeps_state,
                        .rows_read = static_cast<std::uint32_t>(step.rows.size())};
    if (came != nullptr && has_origin_in_entry(*came))
      entry.told_at = inputs_.sent_at;
    if (company_of_steps() != step_company::other_steps)
      entry.step_name = clean(update.steps.front().name, step_name_bytes_shown);
    add_step_rows(std::move(entry), step.rows,
                  {invocation_id(), after.skipped, form(), after.about, delay_ms_, signal_about}, turn_.rows);
    if (!turn_.marks.keeps_wait)
      add_timers_of_wait();
    turn_.marks.journal = journal_change::suspends;
    turn_.marks.shields = update.shielded && has_outcomes() && !SIGNET_BUG("UNDO_CANCELLED");
    deliver_kept_cancellation();
    return std::nullopt;
  }

  std::optional<std::string> return_to_wait() {
    auto wait = find_interrupted_wait(invocation_id(), queue_.rows_of(turn_.user));
    if (!wait)
      return "it refuses a signal that it failed on before the upgrade, so it cannot wait again; end the handler "
             "instead";
    turn_.timers.push_back(std::move(*wait));
    deliver_kept_cancellation();
    return std::nullopt;
  }

  /// One that has arrived during a shielded wait, or while the invocation was a dead letter.
  void deliver_kept_cancellation() {
    const bool was_deferred = turn_.marks.resumes && inputs_.invocation->has_deferred_cancellation;
    const bool has_reached_letter =
        turn_.cause.letter != 0 && turn_.marks.manner != retry_manner::cancels &&
        find_row(storage::cancellation_key_of_letter(turn_.cause.letter), queue_.rows_of(turn_.user));
    if ((was_deferred && !turn_.marks.shields) || has_reached_letter)
      turn_.timers.push_back(cancellation_timer(invocation_id()));
  }

  /// Nobody waits for an answer to a tell, so its origin need not outlast an erasure.
  bool has_origin_in_entry(const bots::actor_mail& came) const {
    return came.kind == bots::mail_kind::tell && form() == journal_form::binary;
  }

  /// `came`: null if the cause is no mail.
  void add_origin(const bots::actor_mail* came) {
    auto& origin = journal_after_.origin;
    const bool is_new = came != nullptr && !came->answers();
    if (is_new)
      origin = {{came->kind, came->bot, came->actor, came->call}, inputs_.sent_at};
    if (!origin)
      return;
    const bool is_cancelled = came != nullptr && came->cancels; // no second cancellation interrupts the compensation
    const bool is_answered = origin->mail.kind == bots::mail_kind::call && has_outcomes() && answers(origin->mail);
    origin->was_cancelled = origin->was_cancelled || is_cancelled;
    origin->was_answered = origin->was_answered || is_answered;
    if ((is_new && !has_origin_in_entry(*came)) || is_cancelled || is_answered)
      turn_.rows.push_back(origin_row(invocation_id(), *origin, form()));
  }

  void add_timers_of_wait() {
    const auto began = static_cast<std::uint32_t>(journal_after_.wait);
    if (auto wait = wait_of_result(result_, began)) {
      wait->deadline = delayed(wait->deadline);
      turn_.timers.push_back(encode_wait(*wait));
    } else if (const auto deadline = result_.journal->deadline; value(deadline) != 0) {
      turn_.timers.push_back(
          {timers::question_timeout{}, delayed(deadline), to_bytes(as_bytes(std::to_string(turn_.number)))});
    }
    for (const auto& wanted : result_.journal->steps) {
      const stored_attempt first{.progress = {wanted}, .company = company_of_steps()};
      turn_.timers.push_back(attempt_timer({invocation_id(), began, wanted.index}, first, context_.now.wall));
      turn_.rows.push_back(
          step_note_row(turn_.timers.back().name, journal_after_.about, {clean(wanted.name, step_name_bytes_shown)}));
    }
  }

  scheduler_context& context_;
  conversation_queue& queue_;
  const loaded_conversation& where_;
  const turn_in_progress& of_;
  const turn_inputs& inputs_;
  const bots::turn_result& result_;
  bot_turn& turn_;
  std::uint64_t delay_ms_;
  std::string path_;
  journal journal_after_;                   // its only step has no request
  std::map<std::string, std::size_t> sent_; // by address and type
};

} // namespace

bot_party read_party(const storage::read_txn& txn, const permalink& bot, const permalink& user) {
  using namespace storage;
  bot_party out{find_actor_name(txn, bot, user),
                txn.get(table::bots::ref, user.view()).has_value(),
                {},
                !read_mailbox(txn, bot, user, {.answers = true}, 1).empty(),
                read_open_work(txn, bot, user)};
  out.status = read_invocation_status(txn, {bot, user});
  if (!out.work.suspended || !out.work.suspended->calls)
    return out;
  const auto timer = out.deadline();
  const auto due = get<table::bot_timer_names>(txn, {bot, user, timer.stored()});
  if (!due)
    return out;
  const auto payload = get<table::bot_timers>(txn, {bot, due->due, user, timer.stored()}).value_or(raw_value{}).raw;
  // A program may give any timer of its own the name of timers::program_deadline.
  if (timer.is<timers::wait_deadline>() || bots::names_callee(as_text(payload)))
    out.awaited = decode_wait(due->due, payload);
  return out;
}

bots::actor_mail sent_mail(const storage::read_txn& txn, const permalink& bot, const bot_mail& mail) {
  auto content = decode_mail(mail.content);
  auto out = mail_for_program(txn, bot, mail.bot, mail.actor, mail.head, content);
  if (content.bounced)
    out.kind = bots::mail_kind::call;
  return out;
}

bots::actor_mail arrived_mail(const storage::read_txn& txn, const storage::mail_key& key, const storage::mail_row& mail,
                              mail_content content) {
  const auto from = name_as_actor(storage::find_actor_name(txn, mail.from_bot, mail.from), mail.from);
  auto out = mail_for_program(txn, key.bot, mail.from_bot, from, mail.head, content);
  out.id = content.id.empty() ? to_string(key.place.index) + "." + std::to_string(key.place.item) : content.id;
  if (content.bounced) {
    out.deadline = {};
    out.type = "text";
    out.body = to_bytes(as_bytes(content.bounced->sentence));
  }
  if (out.cancels && out.answers())
    out.body = bots::cancellation().body;
  return without_erased_person(txn, std::move(out));
}

bots::actor_mail without_erased_person(const storage::read_txn& txn, bots::actor_mail mail) {
  if (!mail.personal && storage::is_erased(txn, mail.about))
    mail.about = {};
  return mail;
}

std::uint64_t number_in(bytes_view payload) {
  std::uint64_t out = 0;
  const auto text = as_text(payload);
  std::from_chars(text.data(), text.data() + text.size(), out);
  return out;
}

bots::table_row seen_row(bot_row_change row) {
  return {std::move(row.key), row.about, {row.value.json, std::move(row.value.data)}};
}

bool asks_person(const bots::turn_result& result) {
  return result.journal && result.journal->what == bots::journal_update::kind::suspend && !result.journal->blocks &&
         std::ranges::count(result.mail, bots::mail_kind::call, &bots::actor_mail::kind) == 0;
}

bool has_acted_outside(const bot_turn& turn) {
  return std::ranges::any_of(turn.outside, bots::is_external, &bot_outside_call::name);
}

void refuse_caller(scheduler_context& context, const bots::actor_mail& call, std::string_view sentence, bot_turn& turn,
                   bool is_failure) {
  answer_for_program(context, bots::refusal_of(call, sentence), is_failure, turn);
}

std::optional<std::string> read_rows(const row_scan& rows, const bots::rows_wanted& wanted,
                                     std::vector<bots::row_range>& into) {
  bots::range_reader range{wanted, into};
  rows(wanted.from, [&](bot_row_change row) {
    return is_key_of_node(row.key) ? row.key < wanted.before : range.take(seen_row(std::move(row)));
  });
  return range.finish(into);
}

std::optional<result_refusal> take_result(scheduler_context& context, conversation_queue& queue,
                                          const turn_in_progress& of, const bots::turn_result& result, bot_turn& turn) {
  turn.messages = static_cast<std::uint32_t>(result.messages.size());
  for (std::uint32_t i = 0; i < turn.messages; ++i)
    if (const auto& people = result.messages[i].audience; !people.empty())
      turn.audiences.push_back({i, people});
  for (const auto& range : of.rows)
    turn.reads.push_back({range.from, range.before, static_cast<std::uint32_t>(range.rows.size())});
  result_writer writer{context, queue, of, result, turn};
  if (auto wrong = writer.add_mail())
    return result_refusal{*wrong};
  if (auto wrong = writer.add_timers())
    return result_refusal{*wrong};
  spare_impersonal_calls(context, queue, *of.inputs, turn);
  note_cancellation(context, queue, of.inputs->content.what, turn);
  if (of.is_given_up()) {
    turn.pause = result.rule.pause.value_or(turn.pause) && !(turn.span && turn.span->is_killed);
    settle_failure(context, *queue.find(turn.user), *of.inputs, result.rule, turn);
  } else {
    if (auto wrong =
            bots::validate_journal_update(of.inputs->content.what, turn.marks.resumes, turn.cause.letter != 0, result))
      return result_refusal{*wrong};
    if (result.state)
      turn.state = bot_memory{result.state->json, result.state->data};
    turn.seals = result.seals;
    writer.add_rows();
    if (auto excess = writer.add_journal())
      return result_refusal{*excess, true};
    count_spent_answer(context, *queue.find(turn.user), of.checkpoints, turn);
    if (turn.span && !turn.marks.keeps_wait)
      turn.span->wait = storage::returns_to_wait(turn) ? invocation_state::waiting : wait_after(result);
  }
  if (auto excess = turn.has_more() ? validate_turn_size(turn, result.messages) : std::nullopt)
    return result_refusal{*excess, true};
  if (!of.is_given_up())
    settle_ending(context, *queue.find(turn.user), of, result, turn);
  writer.cache_handler();
  return std::nullopt;
}

} // namespace signet
