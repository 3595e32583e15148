// Of conversation_queue: finds work in the store, and decides which conversations are in memory.
//
// Each kind of actors has its own limits, and the conversations with people are one more kind. The search for mail and
// timers never stops at a kind that is full. It notes where the backlog of that kind begins and continues, so the work
// of other kinds is found at once. The backlog is read again when there is room for it.
//
// A conversation that waits for an answer or sleeps does not count, whatever is queued behind it. So those that fill
// the limit never wait for one that is not admitted.
#include "actors/bots/conversation_queue.hpp"

#include <algorithm>

namespace signet {
namespace {

/// The wall clock may run ahead of the one that wakes us: this machine slept, or a jump was followed.
constexpr std::uint64_t look_at_clock_every_ms = 30'000;
/// Reads of one search in one step. A longer search continues in the next step, so turns do not wait for it.
constexpr int reads_in_step_max = 4;

bool is_before(const bot_reads::due& a, const bot_reads::due& b) {
  return std::tie(a.at, a.user, a.name) < std::tie(b.at, b.user, b.name);
}

} // namespace

conversation_queue::kind_state& conversation_queue::state_of(std::string_view kind) {
  const auto found = kinds_.find(kind);
  return (found != kinds_.end() ? found : kinds_.emplace(kind, kind_state{}).first)->second;
}

bool conversation_queue::has_room(std::string_view kind) const {
  const auto found = kinds_.find(kind);
  return (found == kinds_.end() || found->second.loaded < scene_.rules.conversations_max) &&
         ready_.size_of(kind) < read_at_once;
}

/// Then the kind of a recipient does not matter, which saves reading its name.
bool conversation_queue::admits_all_mail() const {
  return std::ranges::all_of(kinds_,
                             [this](const auto& each) { return !each.second.mail_after && has_room(each.first); });
}

bool conversation_queue::has_unread_timers(std::string_view kind) const {
  const auto found = kinds_.find(kind);
  return timers_due_ || (found != kinds_.end() && found->second.timers_after);
}

std::string conversation_queue::kind_of_user(const permalink& user) {
  const auto* known = find(user);
  return std::string{known != nullptr ? kind_of(known->party.actor) : kind_of(scene_.reads.actor_named(user))};
}

void conversation_queue::add_mail(const permalink& user, const mail_place& place) {
  auto& to = find_or_add(user);
  (place.answers ? to.party.answered : to.more) = true;
  let_go(user);
}

void conversation_queue::add_timer(const bot_reads::due& timer) {
  add_task(timer.user, {.what = bot_cause::kind::timer, .timer = timer.name, .due = timer.at, .seal = {}});
}

void conversation_queue::find_mail() {
  for (int reads = 0; mail_arrived_ && reads < reads_in_step_max; ++reads) {
    auto before = mail_seen_;
    const auto arrived = scene_.reads.mail_arrivals(mail_seen_, read_at_once);
    mail_arrived_ = arrived.size() == read_at_once;
    for (const auto& [user, place] : arrived) {
      const auto after = std::exchange(before, place);
      if (!conversations_.contains(user) && !admits_all_mail()) {
        const auto kind = kind_of_user(user);
        auto& state = state_of(kind);
        // An answer finishes work that has begun, so it does not queue behind the backlog.
        if (place.answers ? state.loaded >= scene_.rules.conversations_max : state.mail_after || !has_room(kind)) {
          state.mail_after = std::min(state.mail_after.value_or(after), after);
          continue;
        }
      }
      add_mail(user, place);
    }
  }
}

void conversation_queue::read_mail_backlog(const std::string& kind, kind_state& of) {
  for (int reads = 0; of.mail_after && reads < reads_in_step_max; ++reads) {
    auto read = *of.mail_after;
    const auto arrived = scene_.reads.mail_arrivals(read, read_at_once);
    for (const auto& [user, place] : arrived) {
      if (kind_of_user(user) == kind) {
        if (!has_room(kind))
          return;
        add_mail(user, place);
      }
      of.mail_after = place;
    }
    if (arrived.size() < read_at_once)
      of.mail_after.reset();
  }
}

void conversation_queue::find_timers() {
  if (value(next_timer_) != 0 && next_timer_ <= scene_.now.wall)
    timers_due_ = true;
  for (int reads = 0; timers_due_ && reads < reads_in_step_max; ++reads) {
    const auto due = scene_.reads.timers(timers_read_, scene_.now.wall, read_at_once);
    for (const auto& timer : due) {
      const auto after = std::exchange(timers_read_, timer).value_or(bot_reads::due{});
      const auto kind = kind_of_user(timer.user);
      // Behind a backlog it waits also if its actor is in memory, because the backlog may hold an earlier one of it.
      if (auto& state = state_of(kind); !state.timers_after && has_room(kind))
        add_timer(timer);
      else if (!state.timers_after || is_before(after, *state.timers_after))
        state.timers_after = after;
    }
    timers_due_ = due.size() == read_at_once;
    if (!timers_due_)
      next_timer_ = scene_.reads.next_timer(scene_.now.wall).value_or(wall_ms{});
  }
}

void conversation_queue::read_timer_backlog(const std::string& kind, kind_state& of) {
  for (int reads = 0; of.timers_after && reads < reads_in_step_max; ++reads) {
    const auto due = scene_.reads.timers(of.timers_after, scene_.now.wall, read_at_once);
    for (const auto& timer : due) {
      if (kind_of_user(timer.user) == kind) {
        if (!has_room(kind))
          return;
        add_timer(timer);
      }
      of.timers_after = timer;
    }
    if (due.size() < read_at_once)
      of.timers_after.reset();
  }
}

void conversation_queue::find_users() {
  while (discovered_ && has_room({})) {
    const auto users = scene_.reads.users_waiting(*discovered_, read_at_once);
    discovered_ = users.size() == read_at_once ? std::optional{users.back()} : std::nullopt;
    for (const auto& user : users) {
      find_or_add(user).more = true;
      let_go(user);
    }
  }
  while (arrived_ && has_room({})) {
    const auto before = seen_;
    for (const auto& user : scene_.reads.arrivals(seen_, read_at_once)) {
      find_or_add(user).more = true;
      let_go(user);
    }
    arrived_ = seen_ != before;
  }
  while (moved_ && scene_.standing.program.wants_presence && has_room({})) {
    const auto users = scene_.reads.users_moved(*moved_, read_at_once);
    moved_ = users.size() == read_at_once ? std::optional{users.back()} : std::nullopt;
    for (const auto& user : users) {
      find_or_add(user).moved = true;
      let_go(user);
    }
  }
}

void conversation_queue::find_seals() {
  while (seals_at_ <= scene_.now.steady && has_room({})) {
    const auto sealed = scene_.reads.seals(seals_read_, read_at_once);
    for (const auto& each : sealed)
      add_task(each.user, {.what = bot_cause::kind::sealed, .timer = {}, .seal = each.seal});
    if (!sealed.empty())
      seals_read_ = sealed.back();
    if (sealed.size() < read_at_once)
      seals_at_ = scene_.reads.waits_for_seals() ? scene_.now.steady + look_for_seals_every_ms : never;
  }
}

void conversation_queue::step() {
  for (; !later_.empty() && later_.begin()->first <= scene_.now.steady; later_.erase(later_.begin()))
    if (auto found = conversations_.find(later_.begin()->second); found != conversations_.end())
      list(found->first, found->second);

  for (auto& [kind, state] : kinds_) {
    if ((!state.mail_after && !state.timers_after) || !wants_backlog(kind, state))
      continue;
    if (std::exchange(state.mail_first, !state.mail_first))
      read_mail_backlog(kind, state);
    read_timer_backlog(kind, state);
    read_mail_backlog(kind, state);
  }
  find_mail();
  find_timers();
  find_users();
  find_seals();
  if (std::exchange(retries_asked_, false))
    for (const auto& each : scene_.reads.retries(read_at_once))
      add_task(each.user, each.cause);
}

/// Only when there is room for many, because each read of a backlog fetches many rows.
bool conversation_queue::wants_backlog(std::string_view kind, const kind_state& state) const {
  const auto most = scene_.rules.conversations_max;
  return ready_.size_of(kind) < read_at_once / 2 && state.loaded + std::min(read_at_once, most) / 2 < most;
}

steady_ms conversation_queue::next_step() const {
  const auto is_starving = [&](const auto& each) {
    const auto& [kind, state] = each;
    return (state.mail_after || state.timers_after) && ready_.size_of(kind) == 0 && wants_backlog(kind, state);
  };
  if (mail_arrived_ || timers_due_ || retries_asked_ || std::ranges::any_of(kinds_, is_starving))
    return scene_.now.steady;
  auto at = later_.empty() ? never : later_.begin()->first;
  if (seals_at_ != never)
    at = std::min(at, seals_at_ > scene_.now.steady ? seals_at_ : scene_.now.steady + look_for_seals_every_ms);
  if (value(next_timer_) != 0)
    at = std::min(at, scene_.now.steady +
                          (next_timer_ > scene_.now.wall
                               ? std::min(value(next_timer_) - value(scene_.now.wall), look_at_clock_every_ms)
                               : 0));
  return at;
}

void conversation_queue::stop_counting(conversation& what) {
  if (std::exchange(what.is_counted, false))
    --state_of(kind_of(what.party.actor)).loaded;
}

void conversation_queue::unload(conversation_map::iterator at) {
  stop_counting(at->second);
  conversations_.erase(at);
}

/// Messages, mail and presence are read whenever a conversation is loaded. Its other tasks are found only once.
void conversation_queue::note_unread_tasks(const permalink& user, const conversation& what) {
  const auto is_found_once = [](const bot_cause& each) {
    return each.letter != 0 || each.what == bot_cause::kind::timer || each.what == bot_cause::kind::sealed;
  };
  if (!what.has_unread_tasks && std::ranges::none_of(what.tasks, is_found_once))
    return;
  if (unloaded_.size() < scene_.rules.conversations_max)
    unloaded_.insert(user);
  else
    has_unlisted_unloaded_ = true;
}

void conversation_queue::read_tasks_again(const permalink& user, conversation& to) {
  to.has_unread_tasks = false;
  read_timers(user, to);
  retries_asked_ = true;
  seals_read_.reset();
  seals_at_ = std::min(seals_at_, scene_.now.steady);
}

} // namespace signet
