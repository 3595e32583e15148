#include "actors/bots/bot_core.hpp"

#include "actors/bots/turn_judge.hpp"
#include "storage/views/bots.hpp"

#include <algorithm>

namespace signet {
namespace {

using kind = bot_cause::kind;
constexpr std::size_t read_at_once = 256;
constexpr std::size_t turns_ahead = 16;     ///< for each turn that the program runs at once, so that it never waits for us
constexpr std::size_t turns_ahead_max = 64;
constexpr std::uint64_t starved_times_max = 20;  ///< the time a turn may take, on a machine that has none for bots; the brake needs ten
constexpr std::uint64_t told_late_ms = 200;      ///< that a process was held, at most
constexpr std::uint64_t look_for_seals_every_ms = 500;
/// The wall clock may run ahead of the one that wakes us: this machine slept, or a jump was followed.
constexpr std::uint64_t look_at_clock_every_ms = 30'000;
/// How the error of a handler begins that has used up the memory of its process, which ends by itself then: bots/sdk/program/serve.cpp.
constexpr std::string_view out_of_memory = "std::bad_alloc";

bool may_pass(ec code) {
  return code == ec::unknown_outcome || code == ec::overloaded || code == ec::disk_full || code == ec::not_leader;
}

message_draft draft_of(const bots::outgoing& message, const cluster_id& cluster, const permalink& author, wall_ms now) {
  message_draft draft;
  draft.cluster = cluster;
  draft.author = author;
  draft.recipient = message.to;
  draft.time = now;
  draft.type = message.type;
  draft.content_type = message.content_type;
  draft.body = message.body;
  draft.thread = message.thread;
  draft.reply_to = message.reply_to;
  return draft;
}

/// A timer that stands; not a dead letter that was one.
bool is_timer(const bot_cause& cause) { return cause.what == kind::timer && cause.letter == 0; }

/// The timer of this cause is another one after that turn, or none.
bool changes_timer(const bot_turn& turn, const bot_cause& cause) {
  return is_timer(cause) &&
         std::any_of(turn.timers.begin(), turn.timers.end(), [&](const auto& timer) { return timer.name == cause.timer; });
}

std::uint64_t in_ms(std::chrono::milliseconds delay) { return static_cast<std::uint64_t>(delay.count()); }

} // namespace

bot_core::bot_core(permalink who, cluster_id cluster, const signing_key& key, bot_reads& reads, random_source& random,
                   bot_rules rules)
  : who_{who}, cluster_{cluster}, key_{key}, reads_{reads}, random_{random}, rules_{rules} {}

std::vector<bot_order> bot_core::step(bot_event event, moment now) {
  now_ = now;
  std::visit([this](auto&& what) { on(std::move(what)); }, std::move(event));
  if (phase_ == phase::working) {
    keep_hosts();
    gather();
    begin_turns(main_, ready_, std::min(turns_ahead_max, standing_.program.parallel * turns_ahead));
    begin_turns(ward_, ward_ready_, 1);
    write_what_has_ended();
  }
  wake_when_needed();
  return std::exchange(orders_, {});
}

bot_picture bot_core::picture() const {
  static constexpr std::string_view names[] = {"resting", "claiming", "working", "displaced"};
  auto out = counts_;
  out.phase = names[static_cast<std::size_t>(phase_)];
  out.epoch = epoch_;
  out.term = term_;
  out.release = standing_.row.release;
  out.conversations = conversations_.size();
  for (const auto& [id, each] : hosts_)
    out.running += each.turns.size();
  out.unwritten = ended_.size();
  out.backing_off = later_.size();
  const auto main = hosts_.find(main_);
  out.host = main == hosts_.end() ? "none" : main->second.ready ? "ready" : "starting";
  return out;
}

// ---- where it runs, and under which epoch ----------------------------------------------------------------------------

void bot_core::on(bot_leads&& event) {
  const auto term = event.surely ? event.term : 0;
  if (term == term_)
    return;
  // Also when one term follows the other: somebody else may have led in between.
  forget_work();
  in_flight_.reset();
  answered_ = true;
  try_at_ = never;
  epoch_ = doubts_ = displaced_ = 0;
  phase_ = phase::resting;
  term_ = term;
  if (term_ != 0)
    return claim();
  for (const auto& [id, each] : hosts_)
    orders_.push_back(stop_bot_host{id});
  hosts_.clear();
  main_ = ward_ = 0;
}

void bot_core::claim() {
  phase_ = phase::claiming;
  propose(bot_started_entry(who_));
}

void bot_core::begin_working() {
  phase_ = phase::working;
  standing_ = reads_.bot();
  seen_ = reads_.inbox_end();  // before the users are looked up: who writes from now on is found by this
  discovered_ = moved_ = permalink{};
  arrived_ = timers_due_ = retries_asked_ = true;
  seals_at_ = now_.steady;
}

/// Everything that the log can tell again.
void bot_core::forget_work() {
  conversations_.clear();
  ready_.clear();
  ward_ready_.clear();
  later_.clear();
  ended_.clear();
  ended_bytes_ = 0;
  proposed_ = 0;
  timers_read_.reset();
  next_timer_ = {};
  seals_read_.reset();
  seals_at_ = never;
}

/// What we know does not hold: apply has refused an entry as a whole, because of a newer epoch, or of something that the
/// operator has said meanwhile. A new epoch makes a clean start, after a while.
void bot_core::displace(const std::string& why) {
  forget_work();
  counts_.last_failure = counts_.last_cause = why;
  phase_ = phase::displaced;
  try_at_ = now_.steady + in_ms(supervision::backoff_delay(rules_.in_doubt, ++displaced_, random_));
}

// ---- proposals and their answers -------------------------------------------------------------------------------------

void bot_core::propose(bytes entry) {
  in_flight_ = share(std::move(entry));
  answered_ = false;
  try_at_ = never;
  orders_.push_back(propose_for_bot{++number_, in_flight_});
}

void bot_core::on(bot_answered&& event) {
  if (!in_flight_ || answered_ || event.number != number_)
    return;
  answered_ = true;
  if (!event.answer) {
    if (may_pass(event.answer.error().code)) {  // the identical bytes again, after a while
      ++counts_.in_doubt;
      try_at_ = now_.steady + in_ms(supervision::backoff_delay(rules_.in_doubt, ++doubts_, random_));
      return;
    }
    in_flight_.reset();
    return displace("a proposal was refused: " + render(event.answer.error()));
  }
  in_flight_.reset();
  doubts_ = 0;
  if (event.answer->code != ec::ok)
    return refused(*event.answer);
  if (phase_ == phase::claiming) {
    epoch_ = event.answer->epoch;
    return begin_working();
  }
  written();
}

void bot_core::write_what_has_ended() {
  if (in_flight_ || ended_.empty())
    return;
  std::vector<bot_turn> turns;
  std::vector<message_draft> drafts;
  std::vector<std::pair<permalink, lane_tail>> tails;
  std::size_t size = 0;
  for (const auto& each : ended_) {
    if (!turns.empty() && (size + each.size_bytes > bot_entry_bytes_full || turns.size() == bot_turns_max ||
                           drafts.size() + each.messages.size() > batch_messages_max))
      break;
    size += each.size_bytes;
    turns.push_back(each.turn);
    for (const auto& message : each.messages) {
      drafts.push_back(draft_of(message, cluster_, who_, now_.wall));
      if (std::none_of(tails.begin(), tails.end(), [&](const auto& tail) { return tail.first == message.to; }))
        tails.emplace_back(message.to, reads_.lane(message.to));
    }
  }
  proposed_ = turns.size();
  if (drafts.empty())
    return propose(bot_committed_entry(who_, epoch_, turns, {}));
  auto batch = make_batch(key_, drafts, tails);
  if (!batch)  // each turn was judged when it ended
    throw std::logic_error("the batch of a bot cannot be made: " + render(batch.error()));
  propose(bot_committed_entry(who_, epoch_, turns, batch->serialised));
}

void bot_core::written() {
  displaced_ = 0;
  std::vector<permalink> users;
  for (; proposed_ > 0; --proposed_, ended_.pop_front()) {
    const auto& turn = ended_.front().turn;
    ended_bytes_ -= ended_.front().size_bytes;
    counts_.messages += ended_.front().messages.size();
    counts_.turns += turn.what == bot_turn::outcome::done;
    counts_.dead_letters += turn.what == bot_turn::outcome::set_aside;
    for (const auto& timer : turn.timers) {
      if (value(timer.due) == 0)
        continue;
      if (timers_read_ && timer.due <= timers_read_->at)
        timers_read_.reset();
      if (timer.due <= now_.wall)
        timers_due_ = true;
      else if (value(next_timer_) == 0 || timer.due < next_timer_)
        next_timer_ = timer.due;
    }
    if (turn.cause.letter != 0) {  // its conversation may go on: what else it had to do is read again
      retries_asked_ = timers_due_ = true;
      timers_read_.reset();
      seals_read_.reset();
      seals_at_ = now_.steady;
    }
    if (!turn.seals.empty())
      seals_at_ = std::min(seals_at_, now_.steady + look_for_seals_every_ms);
    const auto found = conversations_.find(turn.user);
    if (found == conversations_.end())
      continue;
    auto& conversation = found->second;
    --conversation.unwritten;
    conversation.moved = true;
    if (turn.what == bot_turn::outcome::failed) {
      conversation.not_before = now_.steady + in_ms(supervision::backoff_delay(rules_.retry, turn.attempt, random_));
      later_.emplace(conversation.not_before, turn.user);
    }
    users.push_back(turn.user);
  }
  for (const auto& user : users)
    let_go(user);
}

void bot_core::refused(const entry_result& answer) {
  if (phase_ == phase::working && answer.code != ec::taken_over && answer.code != ec::version_conflict) {
    // Apply names the first message that it refuses by the code; the others did not count for that reason alone.
    const auto bad = std::find_if(answer.outcomes.begin(), answer.outcomes.end(), [](const outcome& each) {
      return each.code == outcome_code::not_for_here || each.code == outcome_code::too_large;
    });
    auto leaf = static_cast<std::size_t>(bad - answer.outcomes.begin());
    if (bad != answer.outcomes.end())
      for (std::size_t at = 0; at < proposed_; ++at) {
        if (leaf < ended_[at].messages.size())
          return take_back(at, "a message was refused: " + std::string{name(bad->code)});
        leaf -= ended_[at].messages.size();
      }
  }
  displace("an entry was refused: " + std::string{name(answer.code)});
}

/// This turn cannot count, so it has failed, and what its conversation did after it was in vain. The others stand.
void bot_core::take_back(std::size_t at, const std::string& why) {
  auto turn = ended_[at].turn;
  const auto user = turn.user;
  std::size_t place = 0;
  std::erase_if(ended_, [&](const ended_turn& each) {
    const bool gone = place++ >= at && each.turn.user == user;
    ended_bytes_ -= gone ? each.size_bytes : 0;
    return gone;
  });
  proposed_ = 0;

  conversation anew;
  anew.ahead = reads_.conversation(user);
  for (const auto& each : ended_)
    if (each.turn.user == user) {
      storage::move_on(anew.ahead, each.turn);
      if (each.turn.state)
        anew.memory = each.turn.state;
      anew.told = std::max(anew.told, each.turn.cause.change);
      ++anew.unwritten;
    }
  anew.read = anew.ahead.handled;
  conversations_[user] = std::move(anew);
  timers_read_.reset();  // what else it had to do is read again
  timers_due_ = retries_asked_ = true;
  seals_read_.reset();
  seals_at_ = now_.steady;
  turn.messages = 0;
  turn.seals.clear();
  turn.timers.clear();
  turn.state.reset();
  fail_turn(std::move(turn), why, {});
}

// ---- conversations ---------------------------------------------------------------------------------------------------

void bot_core::on(bot_woken&&) { arrived_ = true; }

/// Rare, and the operator waits: everything that is not at work is looked at again. What is at work ends and counts; for what
/// comes after it in its conversation the order holds.
void bot_core::on(bot_changed&&) {
  if (phase_ != phase::working)
    return;
  const auto release = standing_.row.release;
  standing_ = reads_.bot();
  std::vector<permalink> suspects;
  if (standing_.row.release != release) {  // how the one before has failed says nothing of this one
    start_host_at_ = start_ward_at_ = wary_until_ = {};
    host_failures_ = longest_turn_ms_ = longest_cpu_ms_ = 0;
    counts_.last_failure.clear();
    counts_.last_cause.clear();
  } else {
    for (const auto& [user, each] : conversations_)
      if (each.suspect)
        suspects.push_back(user);
  }
  retries_asked_ = true;
  discovered_ = moved_ = permalink{};
  std::erase_if(conversations_, [](const auto& each) { return each.second.running == 0 && each.second.unwritten == 0; });
  for (auto& [user, each] : conversations_)
    each.ahead = reads_.conversation(user);
  for (const auto& each : ended_)
    if (const auto found = conversations_.find(each.turn.user); found != conversations_.end())
      storage::move_on(found->second.ahead, each.turn);
  timers_read_.reset();
  timers_due_ = true;
  seals_read_.reset();
  seals_at_ = now_.steady;
  for (const auto& user : suspects) {
    find_or_add(user).suspect = true;
    let_go(user);
  }
}

void bot_core::on(bot_presence&& event) {
  if (phase_ != phase::working || !standing_.program.wants_presence || !reads_.presence(event.user))
    return;
  find_or_add(event.user).moved = true;
  let_go(event.user);
}

/// The next coming or going that the bot has not been told: one at a time, so they stay in order. After a long pause nobody wants to
/// greet a user for each time that he was here; then the bot hears where he is now.
void bot_core::add_presence(const permalink& user, conversation& to) {
  const auto is_presence = [](const bot_cause& each) { return each.letter == 0 && each.change != 0; };
  if (std::any_of(to.tasks.begin(), to.tasks.end(), is_presence) || (to.ahead.attempts > 0 && is_presence(to.ahead.cause)))
    return;
  to.moved = false;
  const auto row = reads_.presence(user);
  const auto told = std::max(to.told, row ? row->told : 0);
  if (!row || row->newest <= told)
    return;
  const auto behind = row->newest - told;
  bot_cause cause;
  cause.change = behind <= rules_.changes_told ? told + 1 : row->newest - (behind + 1) % 2;
  cause.what = row->online_after(cause.change) ? kind::online : kind::offline;
  to.tasks.push_back(std::move(cause));
}

bot_core::conversation& bot_core::find_or_add(const permalink& user) {
  const auto [at, is_new] = conversations_.try_emplace(user);
  auto& conversation = at->second;
  if (!is_new)
    return conversation;
  conversation.ahead = reads_.conversation(user);
  conversation.read = conversation.ahead.handled;
  if (conversation.ahead.attempts > 0) {
    // A former epoch has failed here, perhaps because its whole process did. What it waited, we wait again.
    conversation.suspect = true;
    conversation.not_before = now_.steady + in_ms(supervision::backoff_delay(rules_.retry, conversation.ahead.attempts, random_));
    later_.emplace(conversation.not_before, user);
  }
  return conversation;
}

void bot_core::add_task(const permalink& user, bot_cause cause) {
  auto& conversation = find_or_add(user);
  auto& tasks = conversation.tasks;
  const bool known = is_timer(cause) ? conversation.timers.contains(cause.timer)
                                     : std::find(tasks.begin(), tasks.end(), cause) != tasks.end();
  // Dealt with, and not durable: the store still names it.
  const bool done = conversation.unwritten > 0 && std::any_of(ended_.begin(), ended_.end(), [&](const ended_turn& each) {
    return each.turn.user == user && each.turn.what != bot_turn::outcome::failed &&
           (each.turn.cause == cause || changes_timer(each.turn, cause));
  });
  if (!known && !done) {
    if (is_timer(cause))
      conversation.timers.insert(cause.timer);
    if (cause.letter != 0 && conversation.running == 0)
      tasks.push_front(std::move(cause));  // the operator waits for it
    else
      tasks.push_back(std::move(cause));
  }
  let_go(user);
}

bool bot_core::may_run(const conversation& what) const {
  if (what.running != 0 || what.tasks.empty() || what.not_before > now_.steady || standing_.row.paused)
    return false;
  return what.ahead.status == storage::conversation_status::running ||
         (what.ahead.status == storage::conversation_status::stopped && what.tasks.front().letter != 0);
}

void bot_core::list(const permalink& user, conversation& what) {
  if (what.more && what.tasks.size() < rules_.tasks_read / 2 && what.ahead.status == storage::conversation_status::running) {
    const auto found = reads_.queue(user, what.read, rules_.tasks_read);
    what.more = found.size() == rules_.tasks_read;
    for (const auto position : found) {
      bot_cause cause;
      cause.position = what.read = position;
      what.tasks.push_back(std::move(cause));
    }
  }
  if (what.moved && standing_.program.wants_presence)
    add_presence(user, what);
  if (what.ahead.attempts > 0 && what.running == 0 && (what.tasks.empty() || what.tasks.front() != what.ahead.cause)) {
    std::erase(what.tasks, what.ahead.cause);  // what is being tried comes first, wherever it was found
    what.tasks.push_front(what.ahead.cause);
    if (is_timer(what.ahead.cause))
      what.timers.insert(what.ahead.cause.timer);
  }
  if (what.listed || !may_run(what))
    return;
  what.listed = true;
  if (!what.suspect)
    return ready_.push_back(user);
  // Who may be innocent does not wait for the next attempts of those who have failed already.
  const auto has_failed = [this](const permalink& other) {
    const auto found = conversations_.find(other);
    return found != conversations_.end() && found->second.ahead.attempts > 0;
  };
  ward_ready_.insert(what.ahead.attempts > 0 ? ward_ready_.end() : std::find_if(ward_ready_.begin(), ward_ready_.end(), has_failed), user);
}

/// Goes on with it, or forgets it if the store knows as much.
void bot_core::let_go(const permalink& user) {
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
                             (status == conversation_status::stopped && conversation.tasks.front().letter == 0);
  if (nothing_to_do && !conversation.listed && conversation.running == 0 && conversation.unwritten == 0)
    conversations_.erase(found);
}

void bot_core::gather() {
  for (; !later_.empty() && later_.begin()->first <= now_.steady; later_.erase(later_.begin()))
    if (auto found = conversations_.find(later_.begin()->second); found != conversations_.end())
      list(found->first, found->second);

  while (discovered_ && conversations_.size() < rules_.conversations_max && ready_.size() < read_at_once) {
    const auto users = reads_.users_waiting(*discovered_, read_at_once);
    const auto last = users.size() == read_at_once ? std::optional{users.back()} : std::nullopt;
    discovered_ = last;
    for (const auto& user : users) {
      find_or_add(user).more = true;
      let_go(user);
    }
  }
  while (arrived_ && conversations_.size() < rules_.conversations_max && ready_.size() < read_at_once) {
    const auto before = seen_;
    for (const auto& user : reads_.arrivals(seen_, read_at_once)) {
      find_or_add(user).more = true;
      let_go(user);
    }
    arrived_ = seen_ != before;
  }
  while (moved_ && standing_.program.wants_presence && conversations_.size() < rules_.conversations_max && ready_.size() < read_at_once) {
    const auto users = reads_.users_moved(*moved_, read_at_once);
    moved_ = users.size() == read_at_once ? std::optional{users.back()} : std::nullopt;
    for (const auto& user : users) {
      find_or_add(user).moved = true;
      let_go(user);
    }
  }
  if (value(next_timer_) != 0 && next_timer_ <= now_.wall)
    timers_due_ = true;
  while (timers_due_ && conversations_.size() < rules_.conversations_max && ready_.size() < read_at_once) {
    const auto due = reads_.timers(timers_read_, now_.wall, read_at_once);
    for (const auto& each : due) {
      bot_cause cause;
      cause.what = kind::timer;
      cause.timer = each.name;
      cause.due = each.at;
      add_task(each.user, std::move(cause));
    }
    if (!due.empty())
      timers_read_ = due.back();
    timers_due_ = due.size() == read_at_once;
    if (!timers_due_)
      next_timer_ = reads_.next_timer(now_.wall).value_or(wall_ms{});
  }
  while (seals_at_ <= now_.steady && conversations_.size() < rules_.conversations_max && ready_.size() < read_at_once) {
    const auto sealed = reads_.seals(seals_read_, read_at_once);
    for (const auto& each : sealed) {
      bot_cause cause;
      cause.what = kind::sealed;
      cause.seal = each.seal;
      add_task(each.user, std::move(cause));
    }
    if (!sealed.empty())
      seals_read_ = sealed.back();
    if (sealed.size() < read_at_once)
      seals_at_ = reads_.waits_for_seals() ? now_.steady + look_for_seals_every_ms : never;
  }
  if (std::exchange(retries_asked_, false))
    for (const auto& each : reads_.retries(read_at_once))
      add_task(each.user, each.cause);
}

// ---- turns -----------------------------------------------------------------------------------------------------------

void bot_core::begin_turns(std::uint64_t host, std::deque<permalink>& ready, std::size_t at_once) {
  const auto here = hosts_.find(host);
  if (here == hosts_.end() || !here->second.ready)
    return;
  for (auto left = ready.size(); left > 0 && here->second.turns.size() < at_once && ended_.size() < rules_.unwritten_max &&
                                 ended_bytes_ < rules_.unwritten_bytes_max;
       --left) {
    const auto user = ready.front();
    ready.pop_front();
    const auto found = conversations_.find(user);
    if (found == conversations_.end())
      continue;
    found->second.listed = false;
    if (found->second.suspect != (&ready == &ward_ready_))
      list(user, found->second);
    else if (may_run(found->second) && !is_at_work(user))
      begin_turn(host, user, found->second);
  }
}

/// In a turn that no longer counts: its result is dropped, and then the conversation goes on.
bool bot_core::is_at_work(const permalink& user) const {
  return std::any_of(hosts_.begin(), hosts_.end(), [&](const auto& each) {
    return std::any_of(each.second.turns.begin(), each.second.turns.end(),
                       [&](const auto& turn) { return turn.second.user == user; });
  });
}

/// Not of who may call others over the network: he mostly waits, and to begin anew would mean to call twice.
bool bot_core::is_wary(std::uint64_t host) const {
  return host == main_ && now_.steady < wary_until_ && !standing_.program.network;
}
/// Turns that are as long as others before them are none of those that never end.
std::uint64_t bot_core::time_of_a_turn(std::uint64_t host) const {
  const std::uint64_t all = standing_.program.turn_timeout_ms;
  return is_wary(host) ? std::clamp(longest_turn_ms_ * 4, all / rules_.wary_part, all) : all;
}

void bot_core::begin_turn(std::uint64_t host, const permalink& user, conversation& what) {
  auto& here = hosts_[host];
  const auto each = time_of_a_turn(host);
  const auto time = each * (1 + here.turns.size() / standing_.program.parallel);
  auto deadline = now_.steady + time + (host == ward_ ? told_late_ms : 0);
  for (const auto& [id, before] : here.turns)  // they may have been given more time: the first one in the queue is judged first
    deadline = std::max(deadline, before.deadline + 1);
  turn_at_work work{user, {}, now_.steady, deadline, std::max(deadline, now_.steady + time * starved_times_max),
                    !is_wary(host)};
  auto& turn = work.begun;
  turn.user = user;
  turn.number = what.ahead.turn + 1;
  turn.attempt = what.ahead.attempts + 1;
  turn.cause = what.tasks.front();
  turn.release = here.release;
  turn.now = now_.wall;
  random_.fill(turn.seed.raw);
  turn.outside = turn.cause.letter != 0 && what.ahead.attempts == 0 ? reads_.outside_of(turn.cause.letter) : what.ahead.outside;
  what.running = ++last_turn_;
  orders_.push_back(run_bot_turn{host, last_turn_, user, turn.number, turn.attempt, turn.cause, turn.now, turn.seed, turn.outside,
                                 what.memory, is_wary(host) ? std::max(longest_cpu_ms_ * 4, rules_.wary_cpu_ms) : 0});
  here.turns.emplace(last_turn_, std::move(work));
}

void bot_core::on(bot_turn_ended&& event) {
  const auto host = hosts_.find(event.host);
  if (host == hosts_.end())
    return;
  const auto work = host->second.turns.find(event.result.id);
  if (work == host->second.turns.end())
    return;
  auto turn = std::move(work->second.begun);
  const bool gorged = event.result.error && event.result.error->starts_with(out_of_memory);
  const auto passed = value(now_.steady) - value(std::max(work->second.since, host->second.idle_since));  // it may have waited for others
  const auto took = passed - std::min(passed, work->second.starved_ms);
  host->second.turns.erase(work);
  host->second.idle_since = now_.steady;
  host_failures_ = 0;
  const auto found = conversations_.find(turn.user);
  if (found == conversations_.end())
    return;
  if (found->second.running != event.result.id)
    return list(turn.user, found->second);
  found->second.running = 0;
  found->second.suspect = found->second.suspect || gorged;
  if (gorged)
    wary_until_ = now_.steady + rules_.wary_ms;

  auto& result = event.result;
  if (!result.error)
    result.error = judge_result(result);
  if (!result.error || outside_fits(result))
    turn.outside = outside_of(result);
  if (result.error) {
    fail_turn(std::move(turn), std::move(*result.error), std::move(result.trace));
    counts_.last_cause = "a handler failed";
    return;
  }
  turn.messages = static_cast<std::uint32_t>(result.messages.size());
  for (auto& timer : result.timers)
    turn.timers.push_back({std::move(timer.name), timer.due.value_or(wall_ms{}), std::move(timer.payload)});
  if (result.state)
    turn.state = bot_memory{result.state->json, std::move(result.state->data)};
  turn.seals = std::move(result.seals);
  found->second.suspect = false;
  longest_turn_ms_ = std::max(longest_turn_ms_, took);
  longest_cpu_ms_ = std::max(longest_cpu_ms_, event.cpu_ms);
  end_turn(std::move(turn), std::move(result.messages));
}

void bot_core::end_turn(bot_turn turn, std::vector<bots::outgoing> messages) {
  auto& conversation = conversations_.at(turn.user);
  if (turn.what != bot_turn::outcome::failed && !conversation.tasks.empty() && conversation.tasks.front() == turn.cause) {
    conversation.tasks.pop_front();
    if (is_timer(turn.cause))
      conversation.timers.erase(turn.cause.timer);
  }
  const bool stood = conversation.ahead.letter != 0;
  storage::move_on(conversation.ahead, turn);
  conversation.gave_way = false;
  if (turn.what != bot_turn::outcome::failed)
    conversation.told = std::max(conversation.told, turn.cause.change);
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
  ended_.push_back({std::move(turn), std::move(messages), size});
  ended_bytes_ += size;
  list(user, conversation);
}

/// One more failed attempt; after the last one a dead letter.
void bot_core::fail_turn(bot_turn turn, std::string error, std::string trace) {
  ++counts_.failures;
  turn.error = clean(error, bot_error_bytes_max);
  counts_.last_failure = counts_.last_cause = turn.error;
  if (turn.attempt < standing_.program.attempts_max) {
    turn.what = bot_turn::outcome::failed;
    conversations_.at(turn.user).not_before = never;  // until it is durable
  } else {
    turn.what = bot_turn::outcome::set_aside;
    turn.trace = clean(trace, bot_trace_bytes_max);
    turn.pause = standing_.program.pause_on_dead_letter;
    conversations_.at(turn.user).not_before = {};
  }
  end_turn(std::move(turn), {});
}

// ---- hosts -----------------------------------------------------------------------------------------------------------

void bot_core::on(bot_host_ready&& event) {
  if (auto found = hosts_.find(event.host); found != hosts_.end()) {
    found->second.ready = true;
    found->second.idle_since = now_.steady;
  }
}

void bot_core::on(bot_host_ended&& event) {
  if (hosts_.contains(event.host))
    lose_host(event.host, event.why, event.has_begun ? fault::unknown : fault::of_the_program);
}

void bot_core::on(bot_host_starved&& event) {
  if (const auto found = hosts_.find(event.host); found != hosts_.end())
    for (auto& [id, turn] : found->second.turns) {
      turn.starved_ms += event.ms;
      turn.deadline = std::min(turn.deadline + event.ms, turn.deadline_max);
    }
}

void bot_core::on(bot_host_overdrawn&& event) {
  const auto found = hosts_.find(event.host);
  if (found != hosts_.end() && !found->second.turns.empty() && !found->second.turns.begin()->second.in_full)
    found->second.turns.begin()->second.deadline = now_.steady;
}

std::uint64_t bot_core::start_host(bool suspects) {
  hosts_[++last_host_].release = standing_.row.release;
  orders_.push_back(start_bot_host{last_host_, standing_.row.release, suspects});
  return last_host_;
}

/// With the brake on a turn may take ten times as long. Who waits there and has not failed yet shall not wait for all of that, but every
/// attempt comes to its end the second time.
void bot_core::make_way_in_ward() {
  if (ward_ == 0 || ward_ready_.empty() || hosts_.at(ward_).turns.empty() || standing_.program.network)
    return;
  const auto& turn = hosts_.at(ward_).turns.begin()->second;
  const auto at_work = conversations_.find(turn.user), waits = conversations_.find(ward_ready_.front());
  if (now_.steady < turn.since + standing_.program.turn_timeout_ms + told_late_ms || at_work == conversations_.end() ||
      at_work->second.gave_way || waits == conversations_.end() || waits->second.ahead.attempts > 0)
    return;
  at_work->second.gave_way = true;
  orders_.push_back(stop_bot_host{ward_});
  lose_host(ward_, {}, fault::none);
}

void bot_core::keep_hosts() {
  // A turn that takes too long takes its process with it.
  for (auto next = hosts_.begin(); next != hosts_.end();) {
    const auto host = next++;
    if (std::any_of(host->second.turns.begin(), host->second.turns.end(),
                    [&](const auto& turn) { return turn.second.deadline <= now_.steady; })) {
      orders_.push_back(stop_bot_host{host->first});
      lose_host(host->first, "it took longer than " + std::to_string(standing_.program.turn_timeout_ms) + " ms", fault::overdue);
    }
  }
  make_way_in_ward();
  // A new release gets new hosts; the old ones finish what they have begun.
  const auto outdated = [&](std::uint64_t id) { return id != 0 && hosts_.at(id).release != standing_.row.release; };
  if (outdated(main_))
    main_ = 0;
  if (outdated(ward_) || (ward_ != 0 && ward_ready_.empty() && hosts_.at(ward_).turns.empty() && hosts_.at(ward_).ready &&
                          hosts_.at(ward_).idle_since + rules_.ward_idle_ms <= now_.steady))
    ward_ = 0;
  std::erase_if(hosts_, [&](const auto& each) {
    const bool over = each.first != main_ && each.first != ward_ && each.second.turns.empty();
    if (over)
      orders_.push_back(stop_bot_host{each.first});
    return over;
  });
  if (start_host_at_ > now_.steady)
    return;
  if (main_ == 0)
    main_ = start_host(false);
  if (ward_ == 0 && !ward_ready_.empty() && start_ward_at_ <= now_.steady)
    ward_ = start_host(true);
}

/// Whoever was at work there begins anew. At fault is who was overdue, or who was alone; else all of them are suspects. A program
/// that does not even start has no turn to blame: it would make a dead letter of everybody's message.
void bot_core::lose_host(std::uint64_t id, const std::string& why, fault whose) {
  const auto turns = std::move(hosts_.at(id).turns);
  hosts_.erase(id);
  if (main_ == id)
    main_ = 0;
  if (ward_ == id) {
    ward_ = 0;
    start_ward_at_ = now_.steady + rules_.ward_rest_ms;
  }
  ++counts_.hosts_lost;
  if (turns.empty() || whose == fault::of_the_program) {
    counts_.last_failure = counts_.last_cause = why;
    start_host_at_ = now_.steady + in_ms(supervision::backoff_delay(rules_.host_start, ++host_failures_, random_));
  } else {
    if (now_.steady < wary_until_)
      start_host_at_ = now_.steady + rules_.wary_rest_ms;
    wary_until_ = now_.steady + rules_.wary_ms;
  }
  for (const auto& [turn_id, turn] : turns) {
    const auto found = conversations_.find(turn.user);
    if (found == conversations_.end())
      continue;
    if (found->second.running != turn_id) {
      list(turn.user, found->second);
      continue;
    }
    found->second.running = 0;
    const bool at_fault = whose == fault::overdue ? turn.deadline <= now_.steady : whose == fault::unknown && turns.size() == 1;
    found->second.suspect = found->second.suspect || whose == fault::unknown || at_fault;
    if (at_fault && (whose != fault::overdue || turn.in_full))
      fail_turn(turn.begun, why, {});
    else
      list(turn.user, found->second);
  }
}

// ---- time ------------------------------------------------------------------------------------------------------------

void bot_core::on(bot_tick&&) {
  wake_at_ = never;
  if (try_at_ > now_.steady)
    return;
  try_at_ = never;
  if (in_flight_) {  // in doubt: the identical bytes
    answered_ = false;
    orders_.push_back(propose_for_bot{++number_, in_flight_});
  } else if (phase_ == phase::displaced) {
    claim();
  }
}

void bot_core::wake_when_needed() {
  auto at = try_at_;
  if (phase_ == phase::working) {
    if (!later_.empty())
      at = std::min(at, later_.begin()->first);
    for (const auto& [id, host] : hosts_)
      for (const auto& [turn_id, turn] : host.turns)
        at = std::min(at, turn.deadline);
    if (main_ == 0)
      at = std::min(at, start_host_at_);
    if (ward_ == 0 && !ward_ready_.empty())
      at = std::min(at, std::max(start_host_at_, start_ward_at_));
    if (ward_ != 0 && hosts_.at(ward_).ready && hosts_.at(ward_).turns.empty())
      at = std::min(at, hosts_.at(ward_).idle_since + rules_.ward_idle_ms);
    if (seals_at_ != never)
      at = std::min(at, seals_at_ > now_.steady ? seals_at_ : now_.steady + look_for_seals_every_ms);
    if (value(next_timer_) != 0)
      at = std::min(at, now_.steady + (next_timer_ > now_.wall ? std::min(value(next_timer_) - value(now_.wall), look_at_clock_every_ms) : 0));
  }
  if (at >= wake_at_)  // woken too early, we look again; an order for each change would leave thousands of them waiting
    return;
  wake_at_ = at;
  orders_.push_back(wake_bot_at{at});
}

} // namespace signet
