#include "actors/tracing/traced_turns.hpp"

#include "actors/bots/records/mail_content.hpp"
#include "actors/bots/scheduler/actor_turns.hpp"
#include "actors/tracing/failures.hpp"
#include "invocation_rules.hpp"
#include "messages/util/actor_keys.hpp"
#include "storage/retention/redaction_plan.hpp"
#include "storage/views/actors.hpp"
#include "storage/views/checkpoint_rows.hpp"
#include "storage/views/erased.hpp"
#include "storage/views/read.hpp"

namespace signet {
namespace {

using admin::invocations::trace_row;

constexpr std::string_view deleted_note = " (contents deleted by retention or erasure)";
constexpr std::size_t traced_turns_max = 25'000;

row_scan rows_in(const bot_turn& turn) {
  return [&turn](const std::string& key, const auto& visit) {
    if (const auto found = std::ranges::find(turn.rows, key, &bot_row_change::key); found != turn.rows.end())
      visit(*found);
  };
}

/// Nothing: the step gets another attempt.
std::optional<bots::actor_mail> outcome_of_step(const bot_turn& turn) {
  const auto timer = std::ranges::find_if(turn.timers, &timer_name::is<timers::step_outcome>, &bot_timer::name);
  return timer == turn.timers.end() ? std::nullopt : std::optional{find_step_outcome(timer->name, rows_in(turn))};
}

std::string label_of_mail(const bot_mail& mail) {
  constexpr std::array kinds{"tell", "call", "answer", "refusal"};
  const auto content = decode_mail(mail.content);
  if (content.cancels)
    return "cancellation";
  if (!content.callback.empty() && mail.head.answers())
    return "callback";
  const std::string kind = kinds.at(static_cast<std::size_t>(mail.head.what));
  return kind + (content.type.empty() ? std::string{deleted_note} : mail.head.answers() ? "" : " " + content.type);
}

std::string outcome_of_turn(const bot_turn& turn) {
  const auto& span = turn.span.value();
  if (turn.is_checkpoint())
    return "running";
  if (turn.what == bot_turn::outcome::failed)
    return "failed";
  if (turn.what == bot_turn::outcome::set_aside)
    return "dead letter";
  return turn.marks.journal == journal_change::suspends || span.wait != invocation_state::none ? "suspended" : "done";
}

class turn_collector {
public:
  turn_collector(const storage::read_txn& txn, const trace_filter& filter) : txn_{txn}, filter_{filter} {}

  bool is_full() const { return turns_.size() >= traced_turns_max; }

  void add(const storage::past_record& record) {
    const auto* committed = std::get_if<committed_content>(&record.entry.what);
    if (committed == nullptr)
      return;
    const auto batch = batch_of(record.entry);
    auto item = committed->turns.size();
    std::uint32_t leaf = 0;
    for (std::uint16_t position = 0; const auto& turn : committed->turns) {
      if (turn.span && filter_.matches(*turn.span)) {
        const auto number =
            turn.continues_step() ? add_continued_step(committed->bot, turn) : add_turn(committed->bot, turn);
        if (record.entry.left && record.entry.left->items.contains(position))
          turns_[number].row.label += deleted_note;
        add_mail(number, turn, {record.index, static_cast<std::uint16_t>(item)});
        if (batch)
          add_replies(turns_[number], *batch, leaf, turn.messages);
      }
      item += turn.mail.size() + turn.rows.size();
      leaf += turn.messages;
      ++position;
    }
  }

  /// `is_whole`: every record of the trace was added.
  std::vector<traced_turn> finish(bool is_whole) {
    for (auto& [place, sent] : mail_) {
      if (sent.is_taken || place.answers || place.index != newest_record_.at(sent.sender) || !is_whole)
        continue;
      const bool waits = storage::get<storage::table::mail>(txn_, {sent.bot, place}).has_value();
      sent.row.kind = waits ? "mail" : "gap";
      sent.row.outcome = waits ? "in the mailbox" : "removed by retention or erasure";
      turns_[sent.sender].results.push_back(sent.row);
    }
    return std::move(turns_);
  }

private:
  struct traced_mail {
    std::size_t sender;
    permalink bot;
    trace_row row;
    bool is_taken = false;
  };

  std::string name_of_bot(const permalink& bot) const {
    return storage::find_bot(txn_, bot).value_or(storage::bot_row{}).name;
  }

  /// Shows the step and its turn apart, and returns the number of the turn.
  std::size_t add_continued_step(const permalink& bot, const bot_turn& continued) {
    auto [step, turn] = split_for_traces(continued);
    step.attempt = 0; // the two share the number of one turn
    add_turn(bot, step);
    if (const auto entry = journal_entry_in(turn, turn.cause.timer.step().invocation); turn.marks.keeps_wait)
      steps_[{bot, turn.user, turn.cause.timer}] = {entry ? entry->step_name : ""};
    return add_turn(bot, turn);
  }

  /// Of several records for one attempt, the last one counts. The others are checkpoints, or apply has refused them.
  std::size_t add_turn(const permalink& bot, const bot_turn& turn) {
    const auto [known, is_new] = numbers_.try_emplace({bot, turn.user, turn.number, turn.attempt}, turns_.size());
    const auto& span = turn.span.value();
    auto& out = is_new ? turns_.emplace_back(traced_turn{bot, turn.user, span, {}}) : turns_[known->second];
    out.span = span;
    out.row = {.kind = "turn",
               .bot = name_of_bot(bot),
               .actor = readable_key(name_as_actor(storage::find_actor_name(txn_, bot, turn.user), turn.user)),
               .label = label_of_cause(turn),
               .outcome = outcome_of_turn(turn),
               .time_ms = value(span.started),
               .duration_ms = value(span.ended) - value(span.started)};
    out.is_open = out.row.outcome != "done" && turn.what != bot_turn::outcome::set_aside;
    if (turn.attempt > 1)
      out.row.label += ", attempt " + std::to_string(turn.attempt);
    if (!turn.error.empty())
      out.row.failed = describe_bot_failure(turn.error, turn.trace);
    if (const auto& other = filter_.matches(span.context) ? span.joined : span.context; !other.origin.is_zero())
      out.row.other_trace = other.origin.hex();
    add_steps(out, turn);
    add_effects(out, turn);
    return known->second;
  }

  std::string label_of_cause(const bot_turn& turn) {
    const auto& cause = turn.cause;
    if (cause.letter != 0)
      return "retry of dead letter " + std::to_string(cause.letter);
    switch (cause.what) {
      case bot_cause::kind::message: return turn.span.value().what == turn_span::role::request ? "request" : "message";
      case bot_cause::kind::timer: return label_of_timer(cause.timer);
      case bot_cause::kind::sealed: return "seal";
      case bot_cause::kind::online:
      case bot_cause::kind::offline: return "change of presence";
      case bot_cause::kind::mail: break;
    }
    const auto sent = mail_.find(cause.mail);
    if (sent == mail_.end())
      return cause.mail.answers ? "answer" : turn.marks.resumes ? "signal" : "mail";
    sent->second.is_taken = true;
    return sent->second.row.label + (cause.mail.answers ? " from " + turns_[sent->second.sender].row.actor : "");
  }

  void add_steps(traced_turn& to, const bot_turn& turn) {
    for (const auto& timer : turn.timers)
      if (timer.name.is<timers::step_attempt>())
        steps_[{to.bot, turn.user, timer.name}] = find_step_note(timer.name, rows_in(turn));
    if (to.span.what != turn_span::role::step)
      return;
    const auto& note = steps_[{to.bot, turn.user, turn.cause.timer}];
    const auto outcome = outcome_of_step(turn);
    to.row.kind = "step";
    to.row.label = note.name.empty() ? "step" : "step " + note.name;
    to.row.outcome = has_step_failed(turn) ? "failed" : "done";
    if (!outcome)
      to.row.failed = describe_bot_failure(note.error, note.trace);
    else if (outcome->type == bots::step_failed_type || outcome->type == bots::step_late_type)
      to.row.failed = describe_bot_failure(std::string{signet::as_text(outcome->body)}, {});
  }

  static void add_effects(traced_turn& to, const bot_turn& turn) {
    for (const auto& row : turn.rows)
      for (const auto checkpoint = storage::decode_checkpoint(row).value_or(storage::checkpoint_row{});
           const auto& each : checkpoint.results)
        if (bots::is_external(each.name))
          to.results.push_back(
              {.kind = "effect", .label = "effect " + each.name, .outcome = "done", .time_ms = value(to.span.ended)});
  }

  void add_mail(std::size_t sender, const bot_turn& turn, mail_place place) {
    newest_record_[sender] = place.index;
    if (!filter_.matches(turn.trace_of_children()))
      return;
    for (const auto& mail : turn.mail) {
      place.answers = mail.head.answers();
      const trace_row row{.bot = name_of_bot(mail.bot),
                          .actor = readable_key(mail.actor),
                          .label = label_of_mail(mail),
                          .time_ms = value(turn.span.value().ended)};
      // Only answers and the markers of cancellations lack a trace, unless their contents are gone.
      const bool is_untraced = !mail.content.empty() && decode_mail(mail.content).trace.origin.is_zero();
      mail_.insert({place, {sender, mail.bot, row, is_untraced}});
      ++place.item;
    }
  }

  static void add_replies(traced_turn& to, const stored_batch& batch, std::uint32_t first, std::uint32_t count) {
    std::erase_if(to.results, [](const trace_row& each) { return each.kind == "reply"; });
    for (auto leaf = first; leaf < first + count && leaf < batch.size(); ++leaf) {
      const auto message = batch.message(leaf);
      const auto object =
          batch.is_gone(leaf) ? std::nullopt : std::optional{read_object(message.body).value_or(message_object{})};
      to.results.push_back(
          {.kind = "reply",
           .actor = message.header.recipient == to_many ? "many recipients" : actor_of_user(message.header.recipient),
           .label = "reply" + (object ? " " + std::string{object->type} : std::string{deleted_note}),
           .outcome = "sent",
           .time_ms = value(to.span.ended)});
    }
  }

  const storage::read_txn& txn_;
  const trace_filter& filter_;
  std::vector<traced_turn> turns_;
  std::map<std::tuple<permalink, permalink, std::uint64_t, std::uint32_t>, std::size_t> numbers_;
  std::map<std::size_t, log_index> newest_record_;
  std::map<mail_place, traced_mail> mail_;
  std::map<std::tuple<permalink, permalink, timer_name>, step_note> steps_;
};

} // namespace

std::pair<bot_turn, bot_turn> split_for_traces(const bot_turn& continued) {
  std::pair out{without_continuation(continued), continued};
  auto& span = out.second.span.value();
  span.started = std::min(out.first.span.value().ended, span.ended);
  if (continued.marks.keeps_wait)
    span.wait = invocation_state::running;
  return out;
}

std::string label_of_timer(const timer_name& timer) {
  if (timer.is<timers::cancellation>())
    return "cancellation";
  if (timer.is_of_step())
    return "result of a step";
  if (timer.is<timers::delayed_tell>())
    return timer.is_operator_call() ? "call of an operator" : "delayed tell";
  return timer.is_of_node() ? "end of a sleep or timeout" : "timer " + timer.stored();
}

bool has_step_failed(const bot_turn& turn) {
  const auto outcome = outcome_of_step(turn);
  return !outcome || outcome->kind == bots::mail_kind::refusal;
}

traced_turns read_traced_turns(const storage::read_txn& txn, const trace_filter& filter,
                               const admin::invocations::trace_search& found) {
  const auto end = value(storage::read_applied(txn).index);
  const std::set<std::uint64_t> records{found.records.begin(), found.records.end()};
  turn_collector collector{txn, filter};
  for (const auto index : records)
    if (index != 0 && index <= end && !collector.is_full())
      collector.add(storage::read_past(txn, log_index{index}));
  const bool is_truncated = found.is_truncated || collector.is_full();
  return {collector.finish(!is_truncated), is_truncated};
}

} // namespace signet
