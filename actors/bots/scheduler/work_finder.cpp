#include "actors/bots/scheduler/work_finder.hpp"

#include <algorithm>

namespace signet {
namespace {

constexpr std::size_t read_at_once = 256;
constexpr std::uint64_t look_for_seals_every_ms = 500;
/// The wall clock may run ahead of the one that wakes us: this machine slept, or a jump was followed.
constexpr std::uint64_t look_at_clock_every_ms = 30'000;
/// Reads of one search in one step. A longer search continues in the next step, so turns do not wait for it.
constexpr int reads_in_step_max = 4;

bool is_before(const bot_reads::due& a, const bot_reads::due& b) {
  return std::tie(a.at, a.user, a.name) < std::tie(b.at, b.user, b.name);
}

/// Then apply has set a timer that ends the wait.
bool suspends_for_erased_person(bot_reads& reads, const bot_turn& turn) {
  return turn.marks.journal == journal_change::suspends && std::ranges::any_of(turn.rows, [&](const auto& row) {
           return is_key_of_node(row.key) && !row.about.is_zero() && row.about != turn.user &&
                  reads.is_erased(row.about);
         });
}

/// Then apply may have set a cancellation: see storage::cancel_for_erasure.
bool is_cancelled_for_erasure(bot_reads& reads, const bot_turn& turn) {
  const auto wait = turn.span ? turn.span->wait : invocation_state::none;
  const bool may_be_idle = wait == invocation_state::sleeping || wait == invocation_state::waiting ||
                           (turn.marks.resumes && turn.marks.journal == journal_change::ends);
  return (may_be_idle || turn.cause.timer.is<timers::cancellation>()) && reads.is_cancelled_by_erasure(turn.user);
}

} // namespace

void work_finder::start() {
  messages_seen_ = context_.reads.inbox_end(); // before the users are listed, so that no message is missed in between
  has_messages_ = true;
  search_all();
}

void work_finder::clear() {
  kinds_.clear();
  unloaded_.clear();
  has_unlisted_unloaded_ = false;
  next_timer_ = {};
}

void work_finder::search_all() {
  users_after_ = presence_after_ = permalink{};
  mail_seen_ = {};
  has_mail_ = true;
  search_tasks();
}

void work_finder::search_tasks() {
  timers_read_.reset();
  has_timers_ = true;
  retries_from_ = 0;
  search_seals();
}

void work_finder::search_seals() {
  seals_read_.reset();
  seals_at_ = std::min(seals_at_, context_.now.steady);
}

void work_finder::follow(const bot_turn& turn) {
  for (const auto& timer : turn.timers) {
    if (value(timer.due) == 0 || (timer.name.is_of_step() && timer.due <= context_.now.wall)) // due_steps has it
      continue;
    if (timers_read_ && timer.due <= timers_read_->at)
      timers_read_ = {{}, {}, timer.due};
    if (timer.due <= context_.now.wall)
      has_timers_ = true;
    else if (value(next_timer_) == 0 || timer.due < next_timer_)
      next_timer_ = timer.due;
  }
  const bool has_outlived_kill = turn.cause.timer.is<timers::cancellation>() &&
                                 context_.reads.party(context_.standing.id, turn.user).status.killed != 0;
  if (has_outlived_kill || suspends_for_erased_person(context_.reads, turn) ||
      is_cancelled_for_erasure(context_.reads, turn)) {
    has_timers_ = true;
    timers_read_.reset();
  }
  has_mail_ = has_mail_ || std::ranges::contains(turn.mail, mail_route::mailbox, &bot_mail::route);
  if (!turn.seals.empty())
    seals_at_ = std::min(seals_at_, context_.now.steady + look_for_seals_every_ms);
}

work_finder::kind_state& work_finder::state_of(std::string_view kind) {
  const auto found = kinds_.find(kind);
  return (found != kinds_.end() ? found : kinds_.emplace(kind, kind_state{}).first)->second;
}

bool work_finder::has_capacity(std::string_view kind) const {
  const auto found = kinds_.find(kind);
  return (found == kinds_.end() || found->second.loaded < context_.rules.conversations_max) &&
         ready_.size_of(kind) < read_at_once;
}

/// Then the kind of a recipient does not matter, which saves reading its name.
bool work_finder::admits_all_mail() const {
  return std::ranges::all_of(kinds_,
                             [this](const auto& each) { return !each.second.mail_after && has_capacity(each.first); });
}

bool work_finder::has_unread_timers(std::string_view kind) const {
  const auto found = kinds_.find(kind);
  return has_timers_ || (found != kinds_.end() && found->second.timers_after);
}

std::string work_finder::kind_of_user(const permalink& user) {
  const auto* known = loaded_.find(user);
  return std::string{known != nullptr ? kind_of(known->party.actor) : kind_of(context_.reads.actor_named(user))};
}

void work_finder::add_mail(const permalink& user, const mail_place& place) {
  auto& to = loaded_.find_or_load(user);
  (place.answers ? to.party.answered : to.cursors.may_have_inputs) = true;
  loaded_.update(user);
}

void work_finder::add_timer(const bot_reads::due& timer) {
  loaded_.add_task(timer.user, {.what = bot_cause::kind::timer, .timer = timer.name, .due = timer.at, .seal = {}});
}

void work_finder::find_mail() {
  for (int reads = 0; has_mail_ && reads < reads_in_step_max; ++reads) {
    auto before = mail_seen_;
    const auto arrived = context_.reads.mail_arrivals(mail_seen_, read_at_once);
    has_mail_ = arrived.size() == read_at_once;
    for (const auto& [user, place] : arrived) {
      const auto after = std::exchange(before, place);
      if (loaded_.find(user) == nullptr && !admits_all_mail()) {
        const auto kind = kind_of_user(user);
        auto& state = state_of(kind);
        // An answer finishes work that has begun, so it does not queue behind the backlog.
        if (place.answers ? state.loaded >= context_.rules.conversations_max
                          : state.mail_after || !has_capacity(kind)) {
          state.mail_after = std::min(state.mail_after.value_or(after), after);
          continue;
        }
      }
      add_mail(user, place);
    }
  }
}

void work_finder::read_mail_backlog(const std::string& kind, kind_state& of) {
  for (int reads = 0; of.mail_after && reads < reads_in_step_max; ++reads) {
    auto read = *of.mail_after;
    const auto arrived = context_.reads.mail_arrivals(read, read_at_once);
    for (const auto& [user, place] : arrived) {
      if (kind_of_user(user) == kind) {
        if (!has_capacity(kind))
          return;
        add_mail(user, place);
      }
      of.mail_after = place;
    }
    if (arrived.size() < read_at_once)
      of.mail_after.reset();
  }
}

void work_finder::find_timers() {
  if (value(next_timer_) != 0 && next_timer_ <= context_.now.wall)
    has_timers_ = true;
  for (int reads = 0; has_timers_ && reads < reads_in_step_max; ++reads) {
    const auto due = context_.reads.timers(timers_read_, context_.now.wall, read_at_once);
    for (const auto& timer : due) {
      const auto after = std::exchange(timers_read_, timer).value_or(bot_reads::due{});
      const auto kind = kind_of_user(timer.user);
      // Behind a backlog it waits also if its actor is in memory, because the backlog may hold an earlier one of it.
      if (auto& state = state_of(kind); !state.timers_after && has_capacity(kind))
        add_timer(timer);
      else if (!state.timers_after || is_before(after, *state.timers_after))
        state.timers_after = after;
    }
    has_timers_ = due.size() == read_at_once;
    if (!has_timers_)
      next_timer_ = context_.reads.next_timer(context_.now.wall).value_or(wall_ms{});
  }
}

void work_finder::read_timer_backlog(const std::string& kind, kind_state& of) {
  for (int reads = 0; of.timers_after && reads < reads_in_step_max; ++reads) {
    const auto due = context_.reads.timers(of.timers_after, context_.now.wall, read_at_once);
    for (const auto& timer : due) {
      if (kind_of_user(timer.user) == kind) {
        if (!has_capacity(kind))
          return;
        add_timer(timer);
      }
      of.timers_after = timer;
    }
    if (due.size() < read_at_once)
      of.timers_after.reset();
  }
}

void work_finder::find_users() {
  while (users_after_ && has_capacity({})) {
    const auto users = context_.reads.users_waiting(*users_after_, read_at_once);
    users_after_ = users.size() == read_at_once ? std::optional{users.back()} : std::nullopt;
    for (const auto& user : users) {
      loaded_.find_or_load(user).cursors.may_have_inputs = true;
      loaded_.update(user);
    }
  }
  while (has_messages_ && has_capacity({})) {
    const auto before = messages_seen_;
    for (const auto& user : context_.reads.arrivals(messages_seen_, read_at_once)) {
      loaded_.find_or_load(user).cursors.may_have_inputs = true;
      loaded_.update(user);
    }
    has_messages_ = messages_seen_ != before;
  }
  while (presence_after_ && context_.standing.program.wants_presence && has_capacity({})) {
    const auto users = context_.reads.users_moved(*presence_after_, read_at_once);
    presence_after_ = users.size() == read_at_once ? std::optional{users.back()} : std::nullopt;
    for (const auto& user : users) {
      loaded_.find_or_load(user).cursors.may_have_presence = true;
      loaded_.update(user);
    }
  }
}

void work_finder::find_seals() {
  while (seals_at_ <= context_.now.steady && has_capacity({})) {
    const auto sealed = context_.reads.seals(seals_read_, read_at_once);
    for (const auto& each : sealed)
      loaded_.add_task(each.user, {.what = bot_cause::kind::sealed, .timer = {}, .seal = each.seal});
    if (!sealed.empty())
      seals_read_ = sealed.back();
    if (sealed.size() < read_at_once)
      seals_at_ = context_.reads.waits_for_seals() ? context_.now.steady + look_for_seals_every_ms : never;
  }
}

void work_finder::step() {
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
  find_retries();
}

bool work_finder::wants_retries() const { return retries_from_ && ready_.size() < read_at_once; }

void work_finder::find_retries() {
  if (!wants_retries())
    return;
  const auto found = context_.reads.retries(*retries_from_, read_at_once);
  retries_from_ = found.size() == read_at_once ? std::optional{found.back().cause.letter + 1} : std::nullopt;
  for (const auto& each : found)
    loaded_.add_task(each.user, each.cause);
}

/// Only when there is room for many, because each read of a backlog fetches many rows.
bool work_finder::wants_backlog(std::string_view kind, const kind_state& state) const {
  const auto most = context_.rules.conversations_max;
  return ready_.size_of(kind) < read_at_once / 2 && state.loaded + std::min(read_at_once, most) / 2 < most;
}

steady_ms work_finder::next_step() const {
  const auto is_starving = [&](const auto& each) {
    const auto& [kind, state] = each;
    return (state.mail_after || state.timers_after) && ready_.size_of(kind) == 0 && wants_backlog(kind, state);
  };
  if (has_mail_ || has_timers_ || wants_retries() || std::ranges::any_of(kinds_, is_starving))
    return context_.now.steady;
  auto at = never;
  if (seals_at_ != never)
    at = std::min(at, seals_at_ > context_.now.steady ? seals_at_ : context_.now.steady + look_for_seals_every_ms);
  if (value(next_timer_) != 0)
    at = std::min(at, context_.now.steady +
                          (next_timer_ > context_.now.wall
                               ? std::min(value(next_timer_) - value(context_.now.wall), look_at_clock_every_ms)
                               : 0));
  return at;
}

void work_finder::admit(const permalink& user, loaded_conversation& what) {
  ++state_of(kind_of(what.party.actor)).loaded;
  what.admission = {.has_unread_tasks = unloaded_.erase(user) > 0 || (has_unlisted_unloaded_ && what.party.awaited)};
}

void work_finder::stop_counting(loaded_conversation& what) {
  if (!std::exchange(what.admission.is_counted, false))
    return;
  auto& kind = state_of(kind_of(what.party.actor));
  assert(kind.loaded > 0);
  --kind.loaded;
}

/// Messages, mail and presence are read whenever a conversation is loaded. Its other tasks are found only once.
void work_finder::note_unread_tasks(const permalink& user, const loaded_conversation& what) {
  const auto is_found_once = [](const bot_cause& each) {
    return each.letter != 0 || each.what == bot_cause::kind::timer || each.what == bot_cause::kind::sealed;
  };
  if (!what.admission.has_unread_tasks && std::ranges::none_of(what.tasks, is_found_once))
    return;
  if (unloaded_.size() < context_.rules.conversations_max)
    unloaded_.insert(user);
  else
    has_unlisted_unloaded_ = true;
}

bool work_finder::recover_unread_tasks(loaded_conversation& what) {
  if (what.party.awaited || !std::exchange(what.admission.has_unread_tasks, false))
    return false;
  retries_from_ = 0;
  search_seals();
  return true;
}

} // namespace signet
