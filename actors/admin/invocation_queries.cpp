#include "actors/admin/invocation_queries.hpp"

#include "actors/bots/scheduler/actor_turns.hpp"
#include "signet/turn_json.hpp"
#include "storage/views/actors.hpp"
#include "storage/views/bot_removal.hpp"

#include <algorithm>

namespace signet {
namespace {

/// Calls `visit` with the actor of each row that this bot has in the table.
template <class Table>
void each_actor_in(const storage::read_txn& txn, const permalink& bot, permalink Table::key::*actor,
                   const std::function<void(const permalink&)>& visit) {
  storage::scan<Table>(txn, bot.view(), [&, rows = txn.rows_so_far()](const auto& key, const auto&) {
    if (key.bot == bot)
      visit(key.*actor);
    txn.forget_rows(rows);
    return key.bot == bot;
  });
}

} // namespace

journal stored_journal(const storage::read_txn& txn, const permalink& bot, const permalink& user,
                       const storage::invocation_row& invocation) {
  const journal_owner owner{bot, user, storage::find_actor_name(txn, bot, user)};
  return load_journal(owner, invocation, [&](const std::string& from, const auto& visit) {
    storage::scan_actor_rows(txn, {bot, user, from}, visit);
  });
}

void show_pins(const storage::read_txn& txn, const permalink& bot, std::vector<admin::bots::release_entry>& releases) {
  constexpr std::size_t names_max = 10;
  auto pins = storage::read_pins(txn, bot);
  for (auto& release : releases) {
    const auto& users = pins[log_index{release.release}];
    release.pinned = users.size();
    for (const auto& user : std::span{users}.first(std::min(users.size(), names_max)))
      release.pinned_actors.push_back(name_as_actor(storage::find_actor_name(txn, bot, user), user));
  }
}

std::set<permalink> find_movable(const storage::read_txn& txn, const permalink& bot, const permalink& user,
                                 log_index from, log_index target) {
  std::set<permalink> out;
  for (const auto& [release, users] : storage::read_pins(txn, bot))
    if (release != target && (value(from) == 0 || release == from))
      std::ranges::copy_if(users, std::inserter(out, out.end()),
                           [&](const permalink& each) { return user.is_zero() || each == user; });
  return out;
}

void show_invocation(const storage::read_txn& txn, const permalink& bot, const permalink& user,
                     admin::bots::conversation_state& conversation) {
  const auto [suspended, begun, parked] = storage::read_open_work(txn, bot, user);
  if (!suspended && !begun)
    return;
  auto& out = conversation.invocation.emplace();
  out.steps = suspended ? suspended->steps : 0;
  if (begun || suspended->pinned)
    out.pinned_to = value(begun ? begun->release : suspended->release);
  if (!suspended)
    return;
  if (const auto steps = stored_journal(txn, bot, user, *suspended).steps; !steps.empty())
    out.waits_for = steps.back().awaits;
}

void show_progress_of_letter(const storage::read_txn& txn, const permalink& bot,
                             const storage::dead_letter_found& found, admin::bots::dead_letter& letter) {
  constexpr std::size_t awaits_shown_max = 20;
  const auto invocation =
      storage::find_invocation_of_letter(txn, bot, found.row.user, found.number).value_or(storage::invocation_row{});
  letter.steps = invocation.steps;
  if (invocation.steps == 0)
    return;
  const auto steps = stored_journal(txn, bot, found.row.user, invocation).steps;
  for (const auto& step : std::span{steps}.last(std::min(steps.size(), awaits_shown_max)))
    letter.awaited.push_back(step.awaits);
}

std::vector<std::string> find_missing_kinds(const storage::read_txn& txn, const permalink& bot) {
  const auto running = storage::find_release(txn, bot);
  const auto current = running ? bots::read_manifest(running->manifest).actors : std::vector<std::string>{};
  std::multimap<log_index, std::string> dropped;
  for (const auto& release : storage::read_releases(txn, bot))
    for (const auto& kind : bots::read_manifest(release.row.manifest).actors)
      if (std::ranges::count(current, kind) == 0)
        dropped.emplace(release.index, kind);
  if (dropped.empty()) // the usual case reads no pending work
    return {};
  std::set<std::string> missing;
  const auto pins = storage::read_pins(txn, bot);
  for (const auto& [release, kind] : dropped)
    if (pins.contains(release))
      missing.insert(kind);
  const auto note_kind = [&](const permalink& actor) {
    const std::string kind{kind_of(storage::find_actor_name(txn, bot, actor))};
    if (!kind.empty() && std::ranges::count(current, kind) == 0)
      missing.insert(kind);
  };
  each_actor_in<storage::table::mailboxes>(txn, bot, &storage::mailbox_key::actor, note_kind);
  each_actor_in<storage::table::bot_timer_names>(txn, bot, &storage::bot_timer_name_key::user, note_kind);
  return {missing.begin(), missing.end()};
}

std::uint64_t find_turn_to_abort(const storage::read_txn& txn, const permalink& bot, const permalink& user) {
  const auto conversation = storage::read_conversation(txn, bot, user);
  if (conversation.attempts == 0)
    return 0;
  const auto suspended = storage::read_open_work(txn, bot, user).suspended;
  const bool can_be_told =
      suspended && suspended->steps > 0 &&
      !storage::get<storage::table::bot_timer_names>(txn, {bot, user, timer_name{timers::cancellation{}}.stored()});
  return can_be_told ? 0 : conversation.turn + 1;
}

status explain_cancellation(const storage::read_txn& txn, const permalink& bot, const permalink& user, ec code) {
  const auto suspended = storage::read_open_work(txn, bot, user).suspended;
  if (code == ec::not_found)
    return fail(code, suspended && suspended->steps == 0
                          ? "the suspended handler has no journal, so it cannot be cancelled; it ends at its deadline"
                          : "no invocation is suspended there and no turn is failing, so nothing was cancelled");
  if (suspended && suspended->steps > 0 && suspended->calls && stored_journal(txn, bot, user, *suspended).steps.empty())
    return fail(ec::not_found, "the journal of the suspended handler was erased, so it cannot compensate; it becomes a "
                               "dead letter as soon as its actor runs");
  if (code != ec::already_exists)
    return code == ec::ok ? status{} : fail(code, "nothing was cancelled");
  const auto name = timer_name{timers::cancellation{}}.stored();
  const auto pending = storage::get<storage::table::bot_timer_names>(txn, {bot, user, name});
  const auto timer =
      pending ? storage::get<storage::table::bot_timers>(txn, {bot, pending->due, user, name}) : std::nullopt;
  if (timer && suspended && number_in(timer->raw) != suspended->id)
    return fail(code, "the cancellation of an earlier invocation is still pending; repeat the command once the actor "
                      "has handled it");
  return {};
}

admin::bots::stored_counts show_holdings(const storage::read_txn& txn, const permalink& bot) {
  const auto all = storage::count_holdings(txn, bot);
  return {.messages = all.messages,
          .mail = all.mail,
          .timers = all.timers,
          .invocations = all.invocations,
          .dead_letters = all.dead_letters,
          .states = all.states,
          .rows = all.rows,
          .settings = all.settings,
          .releases = all.releases};
}

} // namespace signet
