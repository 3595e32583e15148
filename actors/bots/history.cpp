#include "actors/bots/history.hpp"

#include "actors/bots/scheduler/actor_turns.hpp"
#include "actors/bots/hosting/bot_settings.hpp"
#include "actors/bots/scheduler/cancellations.hpp"
#include "actors/bots/records/delayed_tells.hpp"
#include "actors/bots/scheduler/recurring_timers.hpp"
#include "actors/bots/stored_bot.hpp"
#include "invocation_rules.hpp"
#include "messages/entries/actor_request.hpp"
#include "messages/entries/subjects.hpp"
#include "messages/envelope/batch.hpp"
#include "messages/envelope/labels.hpp"
#include "messages/util/json_input.hpp"
#include "storage/views/pruned.hpp"
#include "storage/retention/erasure.hpp"
#include "storage/retention/redaction_plan.hpp"
#include "storage/log/event_log.hpp"
#include "messages/entries/entry_reader.hpp"
#include "storage/views/actors.hpp"
#include "storage/views/checkpoint_rows.hpp"
#include "storage/views/level.hpp"
#include "storage/views/read.hpp"

#include <map>

#include <nlohmann/json.hpp>

namespace signet {
namespace {

/// What a turn needs of the ones before it: kept while walking along the log.
class conversation_walk {
public:
  conversation_walk(const storage::environment& store, const permalink& bot, const permalink& user,
                    const std::function<bool(const past_turn&)>& visit)
    : store_{store}, stored_{store, bot, {}}, bot_{bot}, user_{user}, visit_{visit}, front_{storage::read_pruning(store.read()).front} {}

  /// False: the visitor has had enough.
  bool take(log_index index, const entry_content& entry) {
    if (const auto* started = std::get_if<started_content>(&entry.what); started && started->bot == bot_) {
      epoch_ = value(index);
      has_journals_ = level_ >= storage::level_of_journals;
    }
    if (const auto* raised = std::get_if<level_content>(&entry.what))
      level_ = std::max(level_, raised->level);
    if (const auto* order = std::get_if<bot_order_given>(&entry.what); order && order->bot == bot_ && order->what == bot_order_given::kind::remove)
      return forget_removed();
    if (const auto* order = std::get_if<bot_order_given>(&entry.what); order && order->bot == bot_)
      settings_.take(order->settings);
    if (const auto* deployed = std::get_if<bot_deployment>(&entry.what); deployed && deployed->bot == bot_)
      if (auto says = parse_json(deployed->manifest); says.is_object() && says["wants_signatures"] == true)
        with_signatures_.insert(index);
    const auto* committed = std::get_if<committed_content>(&entry.what);
    if (committed)
      note_failed_callees(*committed);
    if (committed && committed->bot == bot_ && committed->is_of_operator())
      return take_order(index, entry, committed->turns.front());
    if (!committed || committed->bot != bot_ || committed->epoch != epoch_)
      return true;
    std::uint32_t first_message = 0;
    auto first_part = committed->turns.size();
    for (const auto& turn : committed->turns) {
      const bool gone = entry.left && entry.left->items.contains(static_cast<std::uint16_t>(&turn - committed->turns.data()));
      const bool counts = turn.user == user_ && turn.number > last_edit_;
      if (counts)
        take_checkpoints(turn);
      if (counts && turn.is_final() &&
          !take({index, turn, first_message, gone, entry.left ? entry.left->items : gone_items{}, first_part, settings_.for_turns(),
                 entry.left && entry.left->leaves.contains(static_cast<std::uint16_t>(first_message)), has_journals_, level_ >= storage::level_of_outcomes}))
        return false;
      first_part += turn.mail.size() + turn.rows.size();
      first_message += turn.messages;
    }
    return true;
  }
  void end() {
    if (newest_)
      (void)count(*newest_);
  }
  std::uint64_t without_handler() const { return without_handler_; }

private:
  using gone_items = std::map<std::uint16_t, log_index>;
  using set_aside = std::pair<bot_cause, storage::invocation_row>;
  struct found_turn {
    log_index index{};
    bot_turn turn;
    std::uint32_t first_message = 0;
    bool gone = false;
    gone_items items;
    std::size_t first_part = 0;  ///< item of its first mail or row
    bots::text_map config;
    bool lacks_messages = false, has_journals = false, has_outcomes = false, has_checkpoints = false;
    bool lacks(std::size_t part) const { return items.contains(static_cast<std::uint16_t>(first_part + part)); }
  };

  /// The drop of such a letter refuses the call, and its record names only the number of that call.
  void note_failed_callees(const committed_content& entry) {
    for (const auto& turn : entry.turns)
      if (turn.letter && turn.letter->call.bot == bot_ && turn.letter->call.actor == user_)
        failed_callees_[turn.letter->call.number] = turn.user;
  }

  /// Apply has redacted an operator's turn at once if it has refused it.
  bool take_order(log_index index, const entry_content& entry, const bot_turn& turn) {
    const auto items = entry.left ? entry.left->items : gone_items{};
    if (turn.user != user_ || (items.contains(0) && items.at(0) == index))
      return true;
    const found_turn found{.index = index, .turn = turn, .gone = items.contains(0), .items = items, .first_part = 1, .config = {}};
    if (std::get<timers::operator_order>(turn.cause.timer.purpose()).is_call) {
      remember_effects(found);
      return true;
    }
    last_edit_ = turn.number;
    return take(found);
  }

  /// A later deployment of a removed bot begins without state.
  bool forget_removed() {
    const bool more = !newest_ || count(*std::exchange(newest_, std::nullopt));
    memory_ = {};
    rows_.clear();
    settings_ = {};
    work_ = {};
    checkpoints_.clear();
    return more;
  }

  /// Of several entries for one turn the last one counted: an entry that apply has refused was made anew, and one that came
  /// twice says the same. So a turn counts when the next one is there.
  bool take(found_turn found) {
    const auto number = newest_ ? newest_->turn.number : counted_;
    const bool may_follow_pruned = (newest_ ? newest_->index : log_index{}) < front_;
    if ((found.turn.number > number + 1 && !may_follow_pruned) || found.turn.number < number)
      return true;
    if (newest_ && found.lacks_messages && found.turn == newest_->turn)  // of an entry that came twice, the log keeps them once
      return true;
    const bool more = found.turn.number == number || !newest_ || count(*newest_);
    newest_ = std::move(found);
    return more;
  }

  /// A later row of the same key replaces one that apply has refused.
  void take_checkpoints(const bot_turn& turn) {
    for (const auto& row : turn.rows)
      if (is_checkpoint_key(row.key) && !is_delay_key(row.key) && turn.number > counted_)
        checkpoints_.insert_or_assign(row.key, std::pair{turn.number, row});
  }

  /// Gives the turn the results that its checkpoints hold. False: some are gone.
  bool add_results(found_turn& found, bool follows_pruned) {
    auto& turn = found.turn;
    const auto prefix = checkpoint_prefix(storage::checkpoint_owner(work_, turn.number, retried_by(turn)));
    std::vector<bot_outside_call> results;
    std::map<std::uint64_t, std::uint32_t> rows_by_turn;
    bool whole = true;
    for (auto next = checkpoints_.lower_bound(prefix); next != checkpoints_.end() && next->first.starts_with(prefix);) {
      const auto& [number, row] = next->second;
      if (number > turn.number)
        break;
      const auto checkpoint = storage::decode_checkpoint(row);
      whole = whole && checkpoint && checkpoint->sequence == rows_by_turn[number]++ && !storage::is_erased(store_.read(), row.about);
      if (whole && !checkpoint->is_given_up)
        merge_results(results, checkpoint->results);
      next = turn.what == bot_turn::outcome::done ? checkpoints_.erase(next) : std::next(next);
    }
    merge_results(results, std::move(turn.outside));
    turn.outside = std::move(results);
    found.has_checkpoints = turn.marks.begun && rows_by_turn.contains(turn.number);
    return whole && (!rows_by_turn.empty() || !turn.marks.begun || !follows_pruned);
  }

  bool count(found_turn found) {
    // Stored data: turns below level 4 have no checkpoints that could have been pruned.
    const bool follows_pruned = level_ >= storage::level_of_checkpoints && std::exchange(counted_at_, found.index) < front_;
    const bool has_results = add_results(found, follows_pruned);
    if (std::exchange(counted_, found.turn.number) + 1 != found.turn.number)
      memory_gone_ = true;
    const auto& cause = found.turn.cause;
    if (cause.what == bot_cause::kind::timer && !cause.timer.is<timers::cancellation>() && !payloads_.contains({cause.timer, cause.due}))
      timers_gone_.emplace(cause.timer, cause.due);
    past_turn out;
    out.index = found.index;
    out.release = found.turn.release;
    out.attempts = found.turn.attempt;
    out.request = request_of(found);
    out.result = result_of(found.turn);
    if (const auto txn = store_.read(); found.turn.messages > 0 && !storage::is_pruned(txn, found.index))
      out.result.messages = messages_of(storage::load_batch(txn, found.index).batch, found.first_message, count_handler_messages(found.turn));
    const bool whole = has_results && add_actor_parts(found, out) && add_journal(found.turn, out.request) && is_whole(found, out);
    if (cause.timer.is_operator_call() && found.turn.marks.resumes)  // the node has answered that signal
      std::erase(out.result.mail, bots::receipt_of_signal(find_parked_tell(cause.timer, remembered_rows()).mail));
    remove_delay(found.turn, out.result);
    out.request.begun = false;  // without it, no effect runs
    without_handler_ += found.turn.seed == seed_without_handler ? 1 : 0;
    remember(found);
    return !whole || visit_(out);
  }

  /// False: something of them is gone.
  bool add_actor_parts(const found_turn& found, past_turn& out) const {
    const auto& turn = found.turn;
    const auto txn = store_.read();
    bool whole = true;
    out.request.actor = storage::find_actor_name(txn, bot_, user_);
    out.request.config = found.config;
    for (const auto& read : turn.reads) {
      auto& range = out.request.rows.emplace_back(bots::row_range{read.from, read.before});
      for (auto row = rows_.lower_bound(read.from); row != rows_.end() && row->first < read.before; ++row)
        if (!is_key_of_node(row->first) && !storage::is_erased(txn, row->second.about))
          range.rows.push_back(row->second);
      whole = whole && range.rows.size() == read.rows;
    }
    for (const auto& audience : turn.audiences)
      if (audience.message < out.result.messages.size())
        out.result.messages[audience.message].audience = audience.people;
    for (const auto& row : turn.rows)
      if (const auto mark = find_subject_mark(row); mark && mark->message && *mark->message < out.result.messages.size()) {
        auto& sent = out.result.messages[*mark->message];
        sent.to = mark->subject;
        sent.thread = sent.thread.raw == sent.to.raw ? link{} : sent.thread;
      }
    for (const auto& mail : turn.mail)
      if (auto sent = sent_mail(txn, bot_, mail); !is_marker(sent))
        out.result.mail.push_back(std::move(sent));
    for (const auto& row : turn.rows)
      if (!is_key_of_node(row.key))
        out.result.rows.push_back(seen_row(row));
    for (std::size_t part = 0; part < turn.mail.size() + turn.rows.size(); ++part)
      whole = whole && !found.lacks(part);
    if (turn.cause.what != bot_cause::kind::mail)
      return whole;
    const auto record = storage::read_past(txn, turn.cause.mail.index);
    storage::mail_row came;
    if (const auto* sent = std::get_if<committed_content>(&record.entry.what))
      each_actor_part(sent->turns, [&](std::uint16_t item, const bot_turn& from, const auto& part) {
        if constexpr (requires { part.head; })
          if (item == turn.cause.mail.item)
            came = {user_, sent->bot, from.user, part.head, part.content};
      });
    if (const auto* drop = std::get_if<bot_order_given>(&record.entry.what); drop && turn.cause.mail.item == 0 && failed_callees_.contains(drop->step))
      came = {user_, drop->bot, failed_callees_.at(drop->step), {mail_head::kind::refusal, drop->step}, to_bytes(as_bytes(dropped_call_mail))};
    const auto content = decode_mail(came.content);
    out.request.cause = arrived_mail(txn, {bot_, turn.cause.mail}, came, content);
    if (const auto& call = std::get<bots::actor_mail>(out.request.cause); turn.marks.resumes && call.kind == bots::mail_kind::call)
      std::erase(out.result.mail, bots::receipt_of_signal(call));  // the node has sent it
    return whole && !came.content.empty() && !storage::is_erased(txn, content.personal ? came.head.about : content.person);
  }

  /// Of the dead letter that this turn tries again.
  std::optional<storage::invocation_row> retried_by(const bot_turn& turn) const {
    auto cause = turn.cause;
    const auto found = std::exchange(cause.letter, 0) == 0 ? letters_.end() : std::ranges::find(letters_, cause, &set_aside::first);
    return found == letters_.end() ? std::nullopt : std::optional{found->second};
  }

  row_scan remembered_rows() const {
    return [this](const std::string& from, const auto& visit) {
      const auto txn = store_.read();
      for (auto next = rows_.lower_bound(from); next != rows_.end(); ++next)
        if (const auto& row = next->second; !storage::is_erased(txn, row.about) && !visit({row.key, row.about, {row.value.json, row.value.data}}))
          return;
    };
  }

  /// False: a step is gone.
  bool add_journal(const bot_turn& turn, bots::turn_request& to) const {
    const auto txn = store_.read();
    const auto rows = remembered_rows();
    if (turn.cause.timer.is<timers::delayed_tell>()) {
      const auto& mail = to.cause.emplace<bots::actor_mail>(find_parked_tell(turn.cause.timer, rows).mail);
      if (mail.type.empty() || storage::is_erased(txn, mail.about))
        return false;
    } else if (turn.continues_step()) {
      auto recorded = find_continued_request(turn);
      if (!recorded)
        return false;
      to.cause = std::move(recorded->cause);
      to.seed = recorded->seed;
    } else if (turn.cause.timer.is<timers::step_outcome>()) {
      if (to.cause.emplace<bots::actor_mail>(find_step_outcome(turn.cause.timer, rows)).type.empty())
        return false;
    } else {
      to.timer_id = find_timer_id(turn.cause.timer, turn.cause.due, rows);
    }
    bots::waive_deadline(to, turn.cause.letter != 0);
    if (!turn.marks.resumes)
      return true;
    const auto retried = retried_by(turn);
    auto resumed = load_journal({bot_, user_, to.actor}, (retried && retried->steps > 0 ? retried : work_.suspended).value_or(storage::invocation_row{}), rows);
    if (turn.marks.manner == retry_manner::cancels)
      to.cause = bots::cancellation();
    else if (is_tell_or_call(turn.cause))
      to.cause = bots::as_signal(std::get<bots::actor_mail>(to.cause), resumed.last_number);
    else if (turn.cause.timer.is<timers::step_outcome>())
      std::get<bots::actor_mail>(to.cause).call = resumed.last_number;
    name_resumption(resumed, to.cause, to.timer_id);
    to.journal = std::move(resumed.steps);
    return !to.journal.empty() && std::ranges::none_of(to.journal, &bots::journal_step::lacks_rows);
  }

  /// A turn of which anything is gone could not be run again to the same end. Nor is a replay lent files.
  bool is_whole(const found_turn& found, const past_turn& read) const {
    const auto* came = std::get_if<bots::message_arrived>(&read.request.cause);
    const bool seal_gone = found.turn.cause.what == bot_cause::kind::sealed && found.turn.cause.seal.index <= front_;  // it has another tree head now
    const bool had_handler = found.turn.seed != seed_without_handler;
    return had_handler && !found.gone && !seal_gone && !bots::is_rejection(found.turn.error) && !memory_gone_ && !(came && (came->type == gone_type || came->type == file_type)) &&
           read.result.messages.size() == count_handler_messages(found.turn) &&
           !timers_gone_.contains({found.turn.cause.timer, found.turn.cause.due});
  }

  bots::turn_request request_of(const found_turn& found) {
    const auto& turn = found.turn;
    run_bot_turn order;
    // Stored data: turns of an epoch that was claimed below level 3 ran without journals.
    order.contract = found.has_outcomes ? bots::contract_of_outcomes : found.has_journals ? bots::contract_of_journals : bots::contract_of_actors;
    order.marks = turn.marks;
    order.has_checkpoints = found.has_checkpoints;
    order.id = turn.number;
    order.user = turn.user;
    order.number = turn.number;
    order.attempt = turn.attempt;
    order.cause = turn.cause;
    order.now = turn.now;
    order.seed = turn.seed;
    order.outside = turn.outside;
    order.memory = memory_;
    order.with_signature = with_signatures_.contains(turn.release);
    auto out = stored_.request_for(order);
    if (auto* timer = std::get_if<bots::timer_fired>(&out.cause))  // its row is gone
      timer->payload = payloads_[{turn.cause.timer, timer->due}];
    return out;
  }

  /// Its only timer is that of a callback, which the node has set again.
  static bool refuses_signal(const bot_turn& turn) {
    return turn.what == bot_turn::outcome::done && turn.marks.resumes && turn.marks.journal == journal_change::unchanged && is_tell_or_call(turn.cause);
  }

  static void remove_delay(const bot_turn& turn, bots::turn_result& from) {
    const auto delay_ms = find_delay(turn);
    for (auto& mail : from.mail)
      mail.deadline = bots::without_delay(mail.deadline, delay_ms);
    for (auto& timer : from.timers)
      if (timer.due && timer.name == bots::call_timer && turn.marks.journal == journal_change::unchanged)
        timer.due = bots::without_delay(*timer.due, delay_ms);
  }

  static bots::turn_result result_of(const bot_turn& turn) {
    bots::turn_result out;
    out.id = turn.number;
    if (turn.what == bot_turn::outcome::set_aside && turn.marks.ended == invocation_end::none)
      out.error = turn.error;
    if (turn.state)
      out.state = bots::state_value{turn.state->json, turn.state->data};
    for (const auto& timer : turn.timers)
      if (!timer.name.is_of_node() && !is_next_run(turn, timer) && !refuses_signal(turn))
        out.timers.push_back({timer.name.stored(), value(timer.due) == 0 ? std::nullopt : std::optional{timer.due},
                              renumber_callback(timer.name, timer.payload, turn.number)});
    for (const auto& call : turn.outside)
      out.outside.push_back({call.name, std::string{as_text(call.answer)}});
    out.seals = turn.seals;
    return out;
  }

  static std::vector<bots::outgoing> messages_of(const stored_batch& batch, std::uint32_t first, std::uint32_t count) {
    std::vector<bots::outgoing> out;
    for (auto leaf = first; leaf < first + count && !batch.is_gone(leaf); ++leaf) {
      const auto message = batch.message(leaf);
      const auto object = read_object(message.body);
      bots::outgoing one;
      one.to = message.header.recipient;
      one.file = message.header.file;
      one.version = mark_of(message.header.version);
      one.thread = message.header.thread;
      one.reply_to = message.header.reply_to;
      if (object) {
        one.type = object->type;
        one.content_type = object->content_type;
        one.body = to_bytes(object->body);
      }
      out.push_back(std::move(one));
    }
    return out;
  }

  void remember(const found_turn& found) {
    const auto& turn = found.turn;
    const auto kept = storage::follow_turn(work_, turn, retried_by(turn));
    if (turn.what == bot_turn::outcome::set_aside && turn.cause.letter == 0)
      letters_.emplace_back(turn.cause, kept);
    remember_effects(found);
  }

  void remember_effects(const found_turn& found) {
    const auto& turn = found.turn;
    for (std::size_t i = 0; i < turn.rows.size(); ++i)
      if (found.lacks(turn.mail.size() + i) || turn.rows[i].value.data.empty() || is_checkpoint_key(turn.rows[i].key))
        rows_.erase(turn.rows[i].key);
      else
        rows_[turn.rows[i].key] = seen_row(turn.rows[i]);
    if (turn.state) {
      memory_ = *turn.state;
      memory_gone_ = found.gone;
    }
    for (const auto& timer : turn.timers)
      if (found.gone)
        timers_gone_.emplace(timer.name, timer.due);
      else
        payloads_[{timer.name, timer.due}] = timer.payload;
  }

  const storage::environment& store_;
  stored_bot stored_;
  permalink bot_, user_;
  const std::function<bool(const past_turn&)>& visit_;
  log_index front_, counted_at_{};
  std::map<std::string, std::pair<std::uint64_t, bot_row_change>> checkpoints_;  // by key, with the number of their turn
  std::uint64_t epoch_ = 0, counted_ = 0, last_edit_ = 0, without_handler_ = 0;
  std::optional<found_turn> newest_;
  bot_memory memory_;  // never "what the views say": they are newer
  std::map<std::pair<timer_name, wall_ms>, bytes> payloads_;
  std::set<std::pair<timer_name, wall_ms>> timers_gone_;
  bool memory_gone_ = false;
  std::map<std::string, bots::table_row> rows_;
  bot_settings settings_;
  std::uint32_t level_ = level_first;
  bool has_journals_ = false;  // in this epoch
  storage::open_work work_;
  std::vector<set_aside> letters_;
  std::map<std::uint64_t, permalink> failed_callees_;  // by the number of the call
  std::set<log_index> with_signatures_;  // releases
};

} // namespace

namespace {

/// Entries up to `end`, as visit(index, entry); false: `visit` has had enough.
bool visit_log(const storage::environment& store, log_index first, log_index end,
               const std::function<bool(log_index, const entry_content&)>& visit) {
  const auto copy_of = [&](log_index at) {  // `visit` prints and runs programs: no transaction is open meanwhile
    const auto txn = store.read();
    const auto record = storage::event_log::find(txn, at);
    return aligned_bytes{record ? record->payload : bytes_view{}};
  };
  for (auto at = first; at <= end; at = storage::next_kept(store.read(), at)) {
    const auto raw = copy_of(at);
    if (const auto entry = read_entry(raw.view()); entry && !visit(at, *entry))
      return false;
  }
  return true;
}

/// Put together as apply does: parts that are not the program were forgotten, and came again.
std::shared_ptr<const bytes> find_in_log(const storage::environment& store, const digest& program, log_index end) {
  std::map<std::uint32_t, bytes> parts;
  std::shared_ptr<const bytes> out;
  visit_log(store, log_index{1}, end, [&](log_index, const entry_content& entry) {
    const auto* stored = std::get_if<program_content>(&entry.what);
    if (!stored || stored->program != program)
      return true;
    parts.emplace(stored->part, to_bytes(stored->data));
    if (parts.size() < program_parts_of(stored->size_bytes))
      return true;
    bytes whole;
    for (const auto& [part, data] : std::exchange(parts, {}))
      append(whole, data);
    if (hash(label::program, whole) == program)
      out = share(std::move(whole));
    return out == nullptr;
  });
  return out;
}

} // namespace

std::uint64_t visit_conversation(const storage::environment& store, const permalink& bot, const permalink& user,
                                 const std::function<bool(const past_turn&)>& visit) {
  if (storage::is_erased(store.read(), user))
    return 0;
  conversation_walk walk{store, bot, user, visit};
  const auto end = storage::read_applied(store.read()).index;
  if (visit_log(store, log_index{1}, end, [&](log_index at, const auto& entry) { return walk.take(at, entry); }))
    walk.end();
  return walk.without_handler();
}

std::optional<past_release> find_past_release(const storage::environment& store, log_index release) {
  std::optional<bot_deployment> what;
  visit_log(store, release, release, [&](log_index, const entry_content& entry) {
    if (const auto* deployed = std::get_if<bot_deployment>(&entry.what))
      what = *deployed;
    return true;
  });
  if (!what)
    return std::nullopt;
  if (what->program.is_zero())
    return past_release{std::move(what->manifest), nullptr};
  auto file = storage::read_program(store.read(), what->program);
  auto program = file ? share(std::move(*file)) : find_in_log(store, what->program, release);
  return program ? std::optional{past_release{std::move(what->manifest), std::move(program)}} : std::nullopt;
}

} // namespace signet
