#include "tests/simulation/workload.hpp"

#include "actors/admin/letter_orders.hpp"
#include "actors/bots/queries/query_rules.hpp"
#include "invocation_rules.hpp"
#include "signet/turn_json.hpp"
#include "storage/views/actors.hpp"
#include "storage/views/invocations.hpp"
#include "storage/views/letters.hpp"
#include "storage/views/pending_erasures.hpp"
#include "tests/simulation/bank.hpp"
#include "tests/simulation/jobs.hpp"
#include "tests/simulation/sagas.hpp"
#include "tests/simulation/shop.hpp"
#include "tests/support/bot_turns.hpp"

#include <format>

namespace signet::simulation {

using namespace storage;

namespace {

constexpr std::uint64_t workload_operator = 900;
constexpr std::uint32_t turn_timeout_ms = 1'000; ///< a lost frame is noticed only after this time

} // namespace

std::unique_ptr<workload> workload::for_seed(world& in) {
  if (in.seed() % 4 == 2)
    return std::make_unique<sagas>(in);
  switch (in.seed() % 3) {
    case 0: return std::make_unique<bank>(in);
    case 1: return std::make_unique<shop>(in);
    default: return std::make_unique<jobs>(in);
  }
}

workload::workload(world& in, std::string name) : workload{in, std::move(name), {}} {}

workload::workload(world& in, std::string name, const operator_habits& habits)
    : world_{in}, how_{in.seed(), 71}, name_{std::move(name)}, habits_{habits} {
  world_.at(world_.now(), [this] { tick(); });
}

const character& workload::identity() { return cast::get().of_workload(0); }

void workload::tick() {
  world_.at(world_.now() + how_.between(20, 120) * ms, [this] { tick(); });
  const auto leader = world_.find_leader();
  if (!leader)
    return;
  const auto txn = world_.store(*leader).read();
  const auto earlier_level = std::exchange(level_, find_level(txn));
  if (earlier_level < level_newest && level_ == level_newest)
    world_.count(happening::suspended_at_level_rise, txn.count(table::invocations::ref));
  finish_erasure(*leader, txn);
  if (level_ >= habits_.level_min)
    act(world_.store(*leader));
}

/// As the reaper does. A run is too short for the deadline of an erasure, so some runs pretend that it has passed.
void workload::finish_erasure(std::size_t leader, const read_txn& txn) {
  const bool is_deadline_short = chance{world_.seed(), 73}.percent(30);
  for (const auto& [who, deadline] : read_pending_erasures(txn)) {
    const auto now = is_deadline_short && how_.percent(50) ? deadline : world_.true_time();
    if (is_erasure_due(txn, who, now))
      world_.ask(leader,
                 {retention_entry({.what = retention_command::kind::person, .who = who, .until = now}), true, true},
                 [](std::size_t, const result<entry_result>&) {});
  }
}

void workload::act(const environment& store) {
  const auto txn = store.read();
  const auto what = how_.below(100);
  const auto user = how_.below(users);
  if (is_deployed_ && !world_.quiet() && what < 55) {
    if (!is_operating_ && what < 30)
      move_invocations(txn);
    return send(user);
  }
  if (is_operating_)
    return;
  if (is_deployed_ && (world_.quiet() || what < 70))
    return tend_letters(store);
  if (world_.quiet())
    return;
  if (!is_deployed_ || what < 82) {
    // With retention, the journal of a dead letter is deleted after two seconds, as the operator has asked.
    const bool is_broken = !world_.lets_go() && how_.percent(habits_.broken_percent);
    deploy(std::string{how_.percent(50) ? "1" : "2"} + (is_broken ? " broken" : ""));
  } else if (what < 92) {
    cancel_invocation(txn);
  } else if (const auto releases = read_releases(txn, identity().id()); what < 97 && !releases.empty()) {
    operate(bot_ordered_entry(
        {identity().id(), bot_order_given::kind::release, value(releases[how_.below(releases.size())].index), {}}));
  } else {
    erase_user();
  }
}

void workload::erase_user() {
  if (auto& last = users_[erasable_user]; last.is_known && !last.is_sending && !std::exchange(last.is_erased, true))
    operate(retention_entry(
        {.what = retention_command::kind::person, .node = "n0", .who = cast::get().of_workload(users).id()}));
}

void workload::send(std::size_t user) {
  auto& state = users_[user];
  const auto& who = cast::get().of_workload(1 + user);
  if (state.is_erased || std::exchange(state.is_sending, true))
    return;
  if (!state.is_known)
    return world_.insist({who.identity_entry, false, true}, workload_operator + 1 + user,
                         [&state](std::size_t, const entry_result&) {
                           state.is_known = true;
                           state.is_sending = false;
                         });
  message_draft draft;
  draft.cluster = the_cluster;
  draft.author = who.id();
  draft.recipient = identity().id();
  draft.time = wall_ms{1};
  std::vector<built_message> messages;
  for (const auto& text : next_messages(user)) {
    if (world_.traced())
      world_.say("user " + std::to_string(user) + " writes to " + name_ + ": " + text);
    draft.body = to_bytes(as_bytes(text));
    messages.push_back(make_message(draft, state.tail).value());
  }
  world_.insist({batch_entry(make_batch(who.sign, messages).value().serialised), false, true},
                workload_operator + 1 + user, [this, &state, user](std::size_t, const entry_result& said) {
                  for (const auto& each : said.outcomes)
                    if (!each.good())
                      throw finding("a message to a bot was refused: " + std::string{name(each.code)});
                  state.is_sending = false;
                  if (chance how{world_.seed(), 74, world_.now()};
                      user == erasable_user && how.percent(habits_.early_erasure_percent))
                    world_.at(world_.now() + how.below(150) * ms, [this] { is_operating_ ? void() : erase_user(); });
                });
}

void workload::tend_letters(const environment& store) {
  const auto letters = read_dead_letters(store.read(), identity().id(), 0, SIZE_MAX);
  if (letters.empty())
    return;
  const auto& letter = letters[how_.below(letters.size())];
  if (!get<table::letter_retries>(store.read(), {identity().id(), letter.number}))
    tend_letter(store, letter);
}

/// Only the repaired release of its own version can resume a letter. While there are faults, the operator also tries
/// others.
void workload::tend_letter(const environment& store, const dead_letter_found& letter) {
  const auto txn = store.read();
  const bot_order_given retry{
      identity().id(),
      bot_order_given::kind::retry,
      letter.number,
      {},
      static_cast<std::uint64_t>(find_level(txn) >= level_of_outcomes ? retry_mode::forced : retry_mode::plain)};
  const auto drop = plan_drop(txn, identity().id(), letter.number);
  if (letter.row.cause.timer.is<timers::step_attempt>()) {
    const auto advice = find_retry_error(store, identity().id(), letter);
    return !advice || advice->contains("drop") ? give_orders({advice ? drop : retry}) : void();
  }
  const auto& error = letter.row.error;
  const auto terms = find_letter_terms(txn, identity().id(), letter.number).value_or(letter_terms_row{}).terms;
  if (terms.what == letter_kind::report && is_erased(erasable_user) && error.find("eras") != std::string::npos)
    return give_orders({drop});
  const auto actor = find_actor_name(txn, identity().id(), letter.row.user);
  const bool is_expected = error == "a bug" || error == bots::late_answer_error || error.starts_with(overdue_error) ||
                           error.starts_with("this version of the bot cannot resume") ||
                           (bots::is_rejection(error) && is_erased(erasable_user) && is_personal(actor));
  if (!is_expected)
    throw finding(name_ + " has a dead letter in " + (actor.empty() ? "a conversation" : actor) + ": " + error);
  if (error.starts_with("this version") && letter.row.attempts <= 2)
    throw finding("an invocation has not continued on its own release: " + error);
  if (bots::is_rejection(error))
    return give_orders({drop});
  if (txn.count(table::letter_retries::ref) > 0)
    return;
  const auto begun_on = find_invocation_of_letter(txn, identity().id(), letter.row.user, letter.number)
                            .value_or(invocation_row{})
                            .release;
  const auto fitting = find_version(txn, begun_on).substr(0, 1);
  if (find_version(txn, {}) != fitting && (world_.quiet() || ++repairs_ % 2 == 0))
    return deploy(fitting);
  world_.count(happening::letter_retried);
  give_orders({retry});
}

void workload::give_orders(std::vector<bot_order_given> orders) {
  if (orders.empty())
    return;
  auto first = bot_ordered_entry(orders.front());
  orders.erase(orders.begin());
  operate(std::move(first), [this, orders](const entry_result&) { give_orders(orders); });
}

void workload::cancel_invocation(const read_txn& txn) {
  std::vector<permalink> suspended;
  scan<table::invocations>(txn, {}, [&](const invocation_key& key, const invocation_row&) {
    if (key.letter == 0 && may_cancel(find_actor_name(txn, key.bot, key.user)))
      suspended.push_back(key.user);
    return true;
  });
  if (suspended.empty())
    return;
  const auto& actor = suspended[how_.below(suspended.size())];
  cancelled_.insert(actor);
  if (world_.traced())
    world_.say("the operator cancels the invocation of " + find_actor_name(txn, identity().id(), actor));
  operate(bot_ordered_entry({identity().id(), bot_order_given::kind::cancel, 0, actor}),
          [this](const entry_result& said) { world_.count(happening::cancelled_by_operator, said.code == ec::ok); });
}

/// Only to a release that can resume the journal: the same one, or its repair. The order bypasses the node's check.
void workload::move_invocations(const read_txn& txn) {
  const auto bot = identity().id();
  const auto pins = read_pins(txn, bot);
  if (pins.empty())
    return;
  const auto& [from, actors] = *std::next(pins.begin(), static_cast<std::ptrdiff_t>(how_.below(pins.size())));
  std::vector<log_index> targets;
  for (const auto& each : read_releases(txn, bot))
    if (each.index != from && find_version(txn, from).starts_with(find_version(txn, each.index)))
      targets.push_back(each.index);
  if (targets.empty())
    return;
  const auto to = targets[how_.below(targets.size())];
  const auto actor = how_.percent(50) ? actors[how_.below(actors.size())] : permalink{};
  if (world_.traced())
    world_.say("the operator moves invocations from release " + to_string(from) + " to " + to_string(to));
  operate(bot_ordered_entry({bot, bot_order_given::kind::move, value(to), actor, value(from)}),
          [this](const entry_result& said) { world_.count(happening::invocations_moved, said.code == ec::ok); });
}

void workload::deploy(std::string_view version) {
  auto manifest = program(version).manifest();
  manifest.version = version;
  manifest.turn_timeout_ms = turn_timeout_ms;
  operate(bot_deployed_entry(testing::deployment_of(identity().version, name_, bots::to_text(manifest))),
          [this](const entry_result&) { is_deployed_ = true; });
}

void workload::operate(bytes entry, std::function<void(const entry_result&)> then) {
  is_operating_ = true;
  world_.insist({std::move(entry), false, true}, workload_operator,
                [this, then = std::move(then)](std::size_t, const entry_result& said) {
                  is_operating_ = false;
                  if (then)
                    then(said);
                });
}

bots::handler_store::prepared_step workload::prepare_step(std::string_view version, bots::turn_request request,
                                                          bots::handler_store& handlers) {
  return handlers.prepare_step(program(version), std::move(request), {});
}

std::optional<bots::http_response> workload::serve(const bots::http_wanted& wanted) {
  if (!world_.quiet() && how_.percent(15))
    return std::nullopt;
  const auto& body = wanted.request.body;
  if (served_.try_emplace(body, wanted.key).first->second != wanted.key)
    throw finding("the request " + body + " was sent under two idempotency keys");
  if (std::ranges::count_if(served_, [&](const auto& each) { return each.second == wanted.key; }) > 1)
    throw finding("two requests were sent under one idempotency key");
  return !world_.quiet() && how_.percent(15) ? std::nullopt : std::optional{bots::http_response{.body = body}};
}

query_outcome workload::query(const read_txn& txn, const bot_query& asked) const {
  const auto request = make_query_request(txn, asked, {}).value();
  auto outcome = outcome_of_query(bots::run_turn(program("1"), request), request.state).value();
  if (outcome.how != query_outcome::kind::answered)
    throw finding("the query " + asked.name + " of " + asked.actor + " has no answer: " + outcome.text);
  return outcome;
}

std::vector<std::string> workload::read_keys(const read_txn& txn, const std::string& table) {
  std::vector<std::string> out;
  scan<table::actor_rows>(txn, {}, [&](const actor_row_key& row, const actor_row&) {
    if (row.key.starts_with(table + "/"))
      out.push_back(row.key.substr(table.size() + 1));
    return true;
  });
  return out;
}

std::vector<std::string> workload::read_replies(const read_txn& txn, std::size_t user) {
  std::vector<std::string> out;
  const auto who = cast::get().of_workload(1 + user).id();
  for (const auto& slice : read_inbox(txn, who, inbox_position{1}, SIZE_MAX, SIZE_MAX)) {
    const auto loaded = load_batch(txn, slice.index);
    for (const auto leaf : slice.leaves)
      out.emplace_back(as_text(read_object(loaded.batch.message(leaf).body).value().body));
  }
  return out;
}

std::string workload::find_version(const read_txn& txn, log_index release) {
  return bots::read_manifest(find_release(txn, identity().id(), release).value().manifest).version;
}

std::optional<std::string> workload::find_unfinished(const read_txn& txn) const {
  if (!read_users_waiting(txn, identity().id(), {}, 1).empty())
    return name_ + " has not read all messages";
  if (!read_pending_erasures(txn).empty())
    return "an erasure has not finished";
  std::optional<std::string> mail;
  scan<table::mail>(txn, identity().id().view(), [&](const mail_key& key, const mail_row& row) {
    if (key.bot == identity().id())
      mail = std::format("{} has unread mail of kind {} from entry {} for {} ({})", name_,
                         std::to_underlying(row.head.what), value(key.place.index),
                         find_actor_name(txn, key.bot, row.to), row.to.hex().substr(0, 8));
    return false;
  });
  if (mail)
    return mail;
  for (const auto where : {table::dead_letters::ref, table::invocations::ref, table::begun_turns::ref,
                           table::bot_timers::ref, table::bot_timer_names::ref})
    if (txn.last_with_prefix(where, identity().id().view()))
      return name_ + " has rows in the table " + std::string{where.name};
  return std::nullopt;
}

void workload::check(const read_txn& txn) {
  check_outcome(txn);
  scan<table::actor_rows>(txn, {}, [&](const actor_row_key& row, const actor_row&) {
    if (is_key_of_node(row.key))
      throw finding("the node has left the row " + row.key + " in " + find_actor_name(txn, row.bot, row.actor));
    return true;
  });
}

} // namespace signet::simulation
