#include "actors/bots/conversation_queue.hpp"

#include "actors/bots/recurring_timers.hpp"
#include "actors/bots/turn_judge.hpp"
#include "storage/views/bots.hpp"

#include <algorithm>

namespace signet {
namespace {

using kind = bot_cause::kind;

/// Then apply has set a timer that ends the wait.
bool suspends_for_erased_person(bot_reads& reads, const bot_turn& turn) {
  return turn.marks.journal == journal_change::suspends && std::ranges::any_of(turn.rows, [&](const auto& row) {
           return is_key_of_node(row.key) && !row.about.is_zero() && row.about != turn.user &&
                  reads.is_erased(row.about);
         });
}

} // namespace

void conversation_queue::begin() {
  seen_ = scene_.reads.inbox_end(); // before the users are looked up: who writes from now on is found by this
  discovered_ = moved_ = permalink{};
  mail_seen_ = {};
  arrived_ = mail_arrived_ = timers_due_ = retries_asked_ = true;
  seals_at_ = scene_.now.steady;
}

/// Everything that the log can tell again.
void conversation_queue::forget() {
  conversations_.clear();
  kinds_.clear();
  unloaded_.clear();
  has_unlisted_unloaded_ = false;
  ready_.clear();
  ward_ready_.clear();
  unfinished_.clear();
  ward_unfinished_.clear();
  awaiting_commit_.clear();
  later_.clear();
  rows_ahead_.clear();
  ended_.clear();
  ended_bytes_ = 0;
  timers_read_.reset();
  next_timer_ = {};
  seals_read_.reset();
  seals_at_ = never;
}

void conversation_queue::written(std::size_t count) {
  std::vector<permalink> users;
  for (; count > 0; --count, ended_.pop_front()) {
    const auto& turn = ended_.front().turn;
    rows_ahead_.remove(turn);
    ended_bytes_ -= ended_.front().size_bytes;
    scene_.counts.messages += ended_.front().messages.size();
    for (const auto& mail : turn.mail)
      scene_.counts.calls += !mail.head.answers();
    scene_.counts.turns += turn.what == bot_turn::outcome::done;
    scene_.counts.dead_letters += turn.what == bot_turn::outcome::set_aside;
    for (const auto& timer : turn.timers) {
      if (value(timer.due) == 0)
        continue;
      if (timers_read_ && timer.due <= timers_read_->at)
        timers_read_ = {{}, {}, timer.due};
      if (timer.due <= scene_.now.wall)
        timers_due_ = true;
      else if (value(next_timer_) == 0 || timer.due < next_timer_)
        next_timer_ = timer.due;
    }
    if (turn.cause.letter != 0 &&
        !turn.is_begin_record()) { // its conversation may go on: what else it had to do is read again
      retries_asked_ = timers_due_ = true;
      timers_read_.reset();
      seals_read_.reset();
      seals_at_ = scene_.now.steady;
    }
    if (suspends_for_erased_person(scene_.reads, turn)) {
      timers_due_ = true;
      timers_read_.reset();
    }
    mail_arrived_ = mail_arrived_ || !turn.mail.empty();
    if (!turn.seals.empty())
      seals_at_ = std::min(seals_at_, scene_.now.steady + look_for_seals_every_ms);
    const auto found = conversations_.find(turn.user);
    if (found == conversations_.end())
      continue;
    auto& conversation = found->second;
    --conversation.unwritten;
    conversation.moved = true;
    if (conversation.unwritten == 0)
      if (auto waiting = awaiting_commit_.extract(turn.user))
        unfinished(conversation.suspect).push_back(std::move(waiting.mapped()));
    if (turn.what == bot_turn::outcome::failed && !turn.is_begin_record()) {
      conversation.not_before =
          std::max(scene_.after(scene_.rules.retry, turn.attempt), std::exchange(conversation.retry_at, {}));
      if (is_aborted(turn.user, conversation))
        conversation.not_before = scene_.now.steady;
      later_.emplace(conversation.not_before, turn.user);
    }
    users.push_back(turn.user);
  }
  for (const auto& user : users)
    let_go(user);
}

/// Drops the turns of this user from the place `from` in ended(), and reads the conversation again. No proposal may be
/// open.
conversation_queue::conversation& conversation_queue::reload(const permalink& user, std::size_t from) {
  rows_ahead_.remove_all_of(user);
  std::size_t place = 0;
  std::erase_if(ended_, [&](const ended_turn& each) {
    const bool gone = place++ >= from && each.turn.user == user;
    ended_bytes_ -= gone ? each.size_bytes : 0;
    return gone;
  });

  conversation fresh;
  fresh.ahead = scene_.reads.conversation(user);
  fresh.party = scene_.reads.party(scene_.standing.id, user);
  for (const auto& each : ended_)
    if (each.turn.user == user) {
      rows_ahead_.add(each.turn);
      storage::move_on(fresh.ahead, each.turn);
      follow_calls(fresh, each.turn);
      if (each.turn.state)
        fresh.memory = each.turn.state;
      fresh.told = std::max(fresh.told, each.turn.cause.change);
      ++fresh.unwritten;
    }
  fresh.read = fresh.ahead.handled;
  if (const auto known = conversations_.find(user); known != conversations_.end())
    unload(known);
  ++state_of(kind_of(fresh.party.actor)).loaded;
  awaiting_commit_.erase(user);
  timers_read_.reset(); // what else it had to do is read again
  timers_due_ = retries_asked_ = true;
  seals_read_.reset();
  seals_at_ = scene_.now.steady;
  return conversations_[user] = std::move(fresh);
}

/// This turn cannot count, so it has failed, and what its conversation did after it was in vain. The others stand.
void conversation_queue::take_back(std::size_t at, const std::string& why) {
  auto turn = ended_[at].turn;
  auto checkpoints = ended_[at].checkpoints;
  if (checkpoints)
    turn.outside = ended_[at].results;
  std::erase_if(turn.rows, [](const bot_row_change& row) { return is_checkpoint_key(row.key); });
  reload(turn.user, at);
  turn.messages = 0;
  turn.audiences.clear();
  if (turn.what == bot_turn::outcome::set_aside) // the rest of its last word stands
    return end_turn(std::move(turn), {}, std::move(checkpoints));
  turn.seals.clear();
  turn.timers.clear();
  turn.state.reset();
  turn.mail.clear();
  turn.rows.clear();
  turn.reads.clear();
  turn.marks.journal = journal_change::unchanged;
  fail_turn({.turn = std::move(turn), .checkpoints = std::move(checkpoints)}, why);
}

bool conversation_queue::drop_turns_of_erased() {
  std::set<permalink> erased;
  for (const auto& each : ended_)
    if (const auto* known = find(each.turn.user);
        known != nullptr && !known->is_erased && scene_.reads.is_erased(each.turn.user))
      erased.insert(each.turn.user);
  for (const auto& user : erased) {
    reload(user, 0).is_erased = true;
    let_go(user);
  }
  return !erased.empty();
}

/// Rare, and the operator waits: everything that is not at work is looked at again. What is at work ends and counts;
/// for what comes after it in its conversation the order holds.
void conversation_queue::look_again(bool same_release) {
  std::vector<permalink> suspects;
  for (const auto& [user, each] : conversations_)
    if (each.suspect && same_release)
      suspects.push_back(user);
  retries_asked_ = mail_arrived_ = true;
  mail_seen_ = {};
  discovered_ = moved_ = permalink{};
  for (auto next = conversations_.begin(); next != conversations_.end();)
    if (const auto at = next++; at->second.running == 0 && at->second.unwritten == 0)
      unload(at);
  for (auto& [user, each] : conversations_)
    each.ahead = scene_.reads.conversation(user);
  for (const auto& each : ended_)
    if (const auto found = conversations_.find(each.turn.user); found != conversations_.end())
      storage::move_on(found->second.ahead, each.turn);
  for (auto& [user, each] : conversations_)
    follow_orders(user, each);
  timers_read_.reset();
  timers_due_ = true;
  seals_read_.reset();
  seals_at_ = scene_.now.steady;
  for (const auto& user : suspects) {
    find_or_add(user).suspect = true;
    let_go(user);
  }
}

void conversation_queue::came_or_went(const permalink& user) {
  if (!scene_.standing.program.wants_presence || !scene_.reads.presence(user))
    return;
  find_or_add(user).moved = true;
  let_go(user);
}

/// The next coming or going that the bot has not been told: one at a time, so they stay in order. After a long pause
/// nobody wants to greet a user for each time that he was here; then the bot hears where he is now.
void conversation_queue::add_presence(const permalink& user, conversation& to) {
  const auto is_presence = [](const bot_cause& each) { return each.letter == 0 && each.change != 0; };
  if ((to.has_other_tasks_than_timers() && std::ranges::any_of(to.tasks, is_presence)) ||
      (to.is_bound() && is_presence(to.ahead.cause)))
    return;
  to.moved = false;
  const auto row = scene_.reads.presence(user);
  const auto told = std::max(to.told, row ? row->told : 0);
  if (!row || row->newest <= told)
    return;
  const auto behind = row->newest - told;
  bot_cause cause;
  cause.change = behind <= scene_.rules.changes_told ? told + 1 : row->newest - (behind + 1) % 2;
  cause.what = row->online_after(cause.change) ? kind::online : kind::offline;
  to.tasks.push_back(std::move(cause));
}

conversation_queue::conversation& conversation_queue::find_or_add(const permalink& user) {
  const auto [at, is_new] = conversations_.try_emplace(user);
  auto& conversation = at->second;
  if (!is_new)
    return conversation;
  conversation.ahead = scene_.reads.conversation(user);
  conversation.read = conversation.ahead.handled;
  conversation.party = scene_.reads.party(scene_.standing.id, user);
  ++state_of(kind_of(conversation.party.actor)).loaded;
  conversation.has_unread_tasks = unloaded_.erase(user) > 0 || (has_unlisted_unloaded_ && conversation.party.calling);
  if (conversation.ahead.attempts > 0) {
    // A former epoch has failed here, perhaps because its whole process did. What it waited, we wait again.
    // Only an outage leads beyond the attempts of a program.
    conversation.suspect = conversation.ahead.attempts < scene_.standing.program.attempts_max;
    conversation.excused = conversation.suspect ? 0 : conversation.ahead.attempts;
    conversation.not_before = is_aborted(user, conversation)
                                  ? scene_.now.steady
                                  : scene_.after(scene_.rules.retry, conversation.ahead.attempts);
    later_.emplace(conversation.not_before, user);
  }
  return conversation;
}

void conversation_queue::add_task(const permalink& user, bot_cause cause) {
  insert_task(user, find_or_add(user), std::move(cause));
  let_go(user);
}

bool conversation_queue::may_run(const conversation& what) const {
  if (what.running != 0 || what.tasks.empty() || what.not_before > scene_.now.steady || scene_.standing.row.paused)
    return false;
  const bool waits = what.party.calling && what.ahead.attempts == 0 && !ends_call(what, what.tasks.front());
  return takes_answers(what)
             ? !waits
             : what.ahead.status == storage::conversation_status::stopped && what.tasks.front().letter != 0;
}

void conversation_queue::list(const permalink& user, conversation& what) {
  if (what.more && what.tasks.size() < scene_.rules.tasks_read / 2 &&
      what.ahead.status == storage::conversation_status::running)
    read_inputs(user, what);
  if (what.has_unread_tasks && !what.party.calling)
    read_tasks_again(user, what);
  add_answers(user, what);
  if (what.moved && scene_.standing.program.wants_presence)
    add_presence(user, what);
  if (what.is_bound() && what.running == 0 && (what.tasks.empty() || what.tasks.front() != what.ahead.cause)) {
    std::erase(what.tasks, what.ahead.cause); // what is being tried comes first, wherever it was found
    what.tasks.push_front(what.ahead.cause);
    if (is_timer(what.ahead.cause))
      what.timers.emplace(what.ahead.cause.timer, what.ahead.cause.due);
  }
  if (what.listed || !may_run(what))
    return;
  what.listed = true;
  if (!what.suspect)
    return ready_.push(user, kind_of(what.party.actor));
  // Who may be innocent does not wait for the next attempts of those who have failed already.
  const auto has_failed = [this](const permalink& other) {
    const auto found = conversations_.find(other);
    return found != conversations_.end() && found->second.ahead.attempts > 0;
  };
  ward_ready_.insert(what.ahead.attempts > 0 ? ward_ready_.end()
                                             : std::find_if(ward_ready_.begin(), ward_ready_.end(), has_failed),
                     user);
}

/// Goes on with it, or forgets it if the store knows as much.
void conversation_queue::let_go(const permalink& user) {
  const auto found = conversations_.find(user);
  if (found == conversations_.end())
    return;
  auto& conversation = found->second;
  if (conversation.unwritten == 0)
    conversation.memory.reset();
  list(user, conversation);
  using storage::conversation_status;
  const auto status = conversation.ahead.status;
  const bool nothing_to_do = conversation.tasks.empty() || status == conversation_status::paused ||
                             (!takes_answers(conversation) && conversation.tasks.front().letter == 0);
  if (conversation.listed || conversation.running != 0 || conversation.unwritten != 0)
    return;
  const bool is_blocked = conversation.party.calling && !conversation.is_bound() &&
                          (nothing_to_do || !ends_call(conversation, conversation.tasks.front()));
  if (is_blocked && conversation.timers.size() > scene_.rules.tasks_read) // too many to read again after each call
    return stop_counting(conversation);
  if (is_blocked)
    note_unread_tasks(user, conversation);
  if (nothing_to_do || is_blocked)
    unload(found);
}

void conversation_queue::end_turn(bot_turn turn, std::vector<bots::outgoing> messages,
                                  std::optional<turn_checkpoints> checkpoints) {
  auto& conversation = conversations_.at(turn.user);
  auto results = turn.outside;
  if (auto final_checkpoints = checkpoints)
    final_checkpoints->move_results_to_rows(turn);
  if (scene_.has_journals && turn.what != bot_turn::outcome::failed)
    set_next_run(scene_, *this, turn, checkpoints && checkpoints->has_fixed_time() ? scene_.now.wall : turn.now);
  if (const auto task = std::ranges::find(conversation.tasks, turn.cause);
      turn.what != bot_turn::outcome::failed && task != conversation.tasks.end()) {
    conversation.tasks.erase(task);
    if (is_timer(turn.cause))
      conversation.timers.erase(turn.cause.timer);
  }
  const bool stood = conversation.ahead.letter != 0;
  storage::move_on(conversation.ahead, turn);
  conversation.gave_way = false;
  follow_calls(conversation, turn);
  if (turn.what != bot_turn::outcome::failed) {
    conversation.told = std::max(conversation.told, turn.cause.change);
    conversation.read = std::max(conversation.read, conversation.ahead.handled);
    conversation.excused = 0;
    conversation.outage.clear();
  }
  conversation.more = conversation.more || (stood && conversation.ahead.letter == 0);
  std::size_t replaced = 0;
  for (const auto& timer : turn.timers)
    replaced += conversation.timers.erase(timer.name);
  if (replaced > 0)
    std::erase_if(conversation.tasks, [&](const bot_cause& each) { return changes_timer(turn, each); });
  if (turn.state)
    conversation.memory = turn.state;
  ++conversation.unwritten;
  const auto user = turn.user;
  const auto size = size_of(turn, messages);
  ended_.push_back({std::move(turn), std::move(messages), size, std::move(checkpoints), std::move(results)});
  ended_bytes_ += size;
  rows_ahead_.add(ended_.back().turn);
  if (!ended_.back().turn.is_begin_record())
    watch_for_rest(conversation, ended_.back());
  list(user, conversation);
}

conversation_queue::conversation* conversation_queue::find(const permalink& user) {
  const auto found = conversations_.find(user);
  return found == conversations_.end() ? nullptr : &found->second;
}

void conversation_queue::show(bot_picture& out) const {
  out.conversations = conversations_.size();
  out.unwritten = ended_.size();
  out.backing_off = later_.size();
  show_troubles(out);
}

} // namespace signet
