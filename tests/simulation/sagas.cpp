#include "tests/simulation/sagas.hpp"

#include "actors/admin/letter_orders.hpp"
#include "invocation_rules.hpp"
#include "storage/views/actors.hpp"
#include "storage/views/letters.hpp"

#include <sstream>

namespace signet::simulation {

using namespace storage;

namespace {

std::string actor_of_trip(const std::string& kind, std::int64_t id) {
  return kind + "/" + bots::typed_key{id}.encoded();
}

/// Nothing: the actor is an account or a conversation.
std::optional<std::int64_t> find_trip_of(const std::string& actor) {
  if (actor.empty() || actor.starts_with("account/"))
    return std::nullopt;
  return bots::typed_key::decode(actor.substr(actor.find('/') + 1)).number();
}

void require_of_trip(const trip& it, bool holds, const std::string& otherwise) {
  if (!holds)
    throw finding("trip " + std::to_string(it.id) + " " + otherwise + " (" + it.to_text() + ")");
}

} // namespace

bots::turn_result sagas::run(std::string_view version, bots::turn_request request, bots::handler_store& handlers) {
  return handlers.run(program(version), request, {});
}

bots::handler_store::prepared_step sagas::prepare_step(std::string_view version, bots::turn_request request,
                                                       bots::handler_store& handlers) {
  return handlers.prepare_step(
      program(version), std::move(request),
      [this](std::string_view, const std::string& key, const auto& work) { return call_service(work(key), key); });
}

/// A request from a deposed leader can arrive at any time, so an undo also cancels an operation that comes after it.
std::string sagas::call_service(const std::string& body, const std::string& key) {
  std::int64_t id = 0;
  int place = 0;
  std::istringstream{body} >> id >> place;
  auto& ordered = trips_.at(id);
  const auto& it = ordered.it;
  if (world_.traced())
    world_.say("the service receives place " + std::to_string(place) + " of trip " + std::to_string(id));
  if (place == it.declined_at && !(it.ends == trip::on_failure::no_handler && ordered.is_repaired))
    throw bots::call_failed{"The card is declined.", false};
  const bool fails = (place == it.outage_at && !ordered.is_repaired) || (!world_.quiet() && how_.percent(5));
  if (fails && how_.percent(50))
    throw bots::error{"the service is away"};
  const auto [known, is_new] = ordered.keys.try_emplace(place, key);
  if (is_new ? !keys_.insert(key).second : known->second != key)
    violation_ = "the step " + body + (is_new ? " has the idempotency key of another" : " has two idempotency keys");
  return fails ? throw bots::error{"the response is lost"} : "done";
}

std::vector<std::string> sagas::next_messages(std::size_t user) {
  std::vector<std::string> out;
  for (auto& [id, each] : trips_)
    if (each.user == user && id + 20 > std::ssize(trips_) && each.it.ends != trip::on_failure::no_handler &&
        how_.percent(15) && !std::exchange(each.is_cancelled_by_user, true))
      out.push_back("cancel " + each.it.to_text());
  for (auto left = how_.between(2, 6); left > 0; --left) {
    const auto it = draw_trip(user);
    trips_.emplace(it.id, ordered_trip{it, user});
    out.push_back(it.to_text());
  }
  return out;
}

trip sagas::draw_trip(std::size_t user) {
  const auto between = [&](int first, int last) { return first + static_cast<int>(how_.below(last - first + 1)); };
  const auto place_or_nowhere = [&](std::uint64_t percent, int last) {
    return how_.percent(percent) ? between(0, last) : nowhere;
  };
  trip out{.id = std::ssize(trips_) + 1,
           .begins = static_cast<trip::start>(how_.below(3)),
           .ends = static_cast<trip::on_failure>(how_.below(3)),
           .needs_approval = how_.percent(25),
           .is_personal = how_.percent(80),
           .caller_timeout_ms = how_.percent(50) ? between(20, 500) : 0,
           .operation_timeout_ms = how_.percent(40) ? between(10, 200) : 0,
           .step_attempts = how_.percent(30) ? 2 : 0,
           .declined_at = place_or_nowhere(35, trip_operations - 1),
           .outage_at = place_or_nowhere(40, end_of_trip - 1),
           .bug_in_trip = place_or_nowhere(50, end_of_trip),
           .bug_in_callee = place_or_nowhere(50, end_of_trip),
           .has_bug_in_handler = how_.percent(30)};
  // Such a trip stays half done after a cancellation or a refused call, or if a caller can act on its failure.
  if (user != erasable_user && out.begins != trip::start::called && how_.percent(25)) {
    out.ends = trip::on_failure::no_handler;
    out.caller_timeout_ms = out.operation_timeout_ms = 0;
    out.declined_at = is_step_of_trip(out.declined_at) ? out.declined_at : nowhere;
  }
  return out;
}

bool sagas::may_cancel(const std::string& actor) const {
  return trips_.at(find_trip_of(actor).value()).it.ends != trip::on_failure::no_handler;
}

void sagas::tend_letter(const environment& store, const dead_letter_found& letter) {
  const auto bot = identity().id();
  const auto actor = find_actor_name(store.read(), bot, letter.row.user);
  const auto kind = find_letter_terms(store.read(), bot, letter.number).value().terms.what;
  const auto id = find_trip_of(actor);
  if (id)
    trips_.at(*id).is_repaired = true;
  const auto decide = [&](happening what, std::vector<bot_order_given> orders) {
    if (world_.traced())
      world_.say("the operator handles dead letter " + std::to_string(letter.number) + " of " + actor + " (" +
                 std::string{name(what)} + "): " + letter.row.error);
    world_.count(what);
    give_orders(std::move(orders));
  };
  if (const auto reason = find_retry_error(store, bot, letter)) {
    note_report(actor, kind, *reason);
    return decide(happening::letter_dropped, {plan_drop(store.read(), bot, letter.number)});
  }
  const auto version = find_version(store.read(), {});
  const bool is_broken = version.ends_with("broken");
  if (is_broken && (how_.percent(world_.quiet() ? 60 : 15)))
    return deploy(version.substr(0, 1));
  const auto replay = [&](log_index release, bots::turn_request request) -> result<bots::turn_result> {
    request.bot = bot;
    return bots::handler_store{}.run(program(find_version(store.read(), release)), request, {});
  };
  const release_check check{store, bot, find_bot(store.read(), bot).value().release, replay};
  auto orders = plan_retry(check, letter, {});
  const bool has_moved_on = !orders && orders.error().code == ec::not_authorized;
  if (has_moved_on)
    orders = plan_retry(check, letter, {.cancels = true});
  if (orders && has_moved_on)
    trips_.at(id.value()).is_cancelled_at_letter = true;
  if (orders)
    return decide(has_moved_on                    ? happening::letter_cancelled
                  : kind == letter_kind::step     ? happening::step_retried
                  : kind == letter_kind::uncaught ? happening::uncaught_failure_retried
                                                  : happening::letter_retried,
                  std::move(*orders));
  if (has_moved_on && orders.error().code == ec::configuration)
    return decide(happening::letter_dropped, {plan_drop(store.read(), bot, letter.number)});
  if (!is_broken)
    throw finding("the dead letter of " + actor + " cannot be retried after the fix: " + render(orders.error()));
}

/// For a letter that cannot be retried.
void sagas::note_report(const std::string& actor, letter_kind kind, const std::string& reason) {
  const bool is_late = reason == bots::late_answer_error, is_deleted = bots::is_rejection(reason) && !is_late;
  if (is_deleted ? !is_erased(erasable_user) && !world_.lets_go()
                 : !is_late && kind != letter_kind::report && kind != letter_kind::step)
    throw finding("the dead letter of " + actor + " cannot be retried: " + reason);
  const auto id = find_trip_of(actor);
  if (!id) {
    if (is_deleted)
      accounts_with_deleted_mail_.insert(actor);
    return;
  }
  auto& ordered = trips_.at(*id);
  ordered.is_reported_deleted = ordered.is_reported_deleted || is_deleted;
  ordered.is_reported_late = ordered.is_reported_late || (is_late && actor.starts_with("agent/"));
  ordered.is_reported = ordered.is_reported || (kind == letter_kind::report && actor.starts_with("trip/"));
}

void sagas::check_outcome(const read_txn& txn) {
  if (violation_)
    throw finding(*violation_);
  for (const auto& key : read_keys(txn, "notes")) {
    auto& ordered = trips_.at(std::stoll(key));
    const auto begin = key.find(' ') + 1;
    const auto note = key.substr(begin, key.rfind(" #") - begin);
    require_of_trip(ordered.it, !note.starts_with("wrong"), "is " + note);
    require_of_trip(ordered.it, !ordered.notes.contains(note), "has noted \"" + note + "\" twice");
    ordered.notes.insert(note);
  }
  std::array<std::string, users> refusals;
  for (std::size_t user = 0; user < users; ++user)
    for (const auto& each : is_handled_surely(user) ? read_replies(txn, user) : std::vector<std::string>{})
      refusals[user] += each;
  for (const auto& [id, ordered] : trips_) {
    world_.count(happening::saga_deleted, ordered.is_reported_deleted);
    if (ordered.is_reported_deleted)
      continue;
    check_books(ordered);
    check_caller(ordered);
    if (is_handled_surely(ordered.user))
      check_ending(ordered, refusals[ordered.user]);
  }
}

void sagas::check_books(const ordered_trip& ordered) {
  const auto has_run = [&](int place) {
    return ordered.keys.contains(place) || ordered.notes.contains("place " + std::to_string(place));
  };
  const bool is_booked = ordered.notes.contains("booked");
  const auto& it = ordered.it;
  const bool may_lose_tells = it.ends == trip::on_failure::tells && !is_booked && !is_handled_surely(ordered.user);
  for (int operation = 0; operation < trip_operations; ++operation) {
    const bool is_undo_listed = may_lose_tells && !is_step_of_trip(operation) &&
                                accounts_with_deleted_mail_.contains(actor_of_trip("account", it.account(operation)));
    require_of_trip(it, (has_run(operation) && !has_run(undo_of(operation))) == is_booked || is_undo_listed,
                    (is_booked ? "is booked without operation " : "is not booked, but has left operation ") +
                        std::to_string(operation));
  }
  world_.count(happening::saga_booked, is_booked);
  world_.count(happening::saga_compensated, has_run(undo_of(0)));
  world_.count(happening::saga_compensated_for_erasure,
               is_erased(ordered.user) && ordered.notes.contains("cancelled") && !was_cancel_requested(ordered));
  world_.count(happening::signal_refused, is_booked && ordered.notes.contains("invalid approval refused"));
}

bool sagas::was_cancel_requested(const ordered_trip& ordered) const {
  const auto by_operator = [&](const std::string& kind) {
    return is_cancelled_by_operator(id_of_actor(actor_of_trip(kind, ordered.it.id)));
  };
  return ordered.is_cancelled_by_user || by_operator("trip") || by_operator("agent") ||
         ordered.notes.contains("agent timed out");
}

void sagas::check_ending(const ordered_trip& ordered, const std::string& refusals) {
  const auto& it = ordered.it;
  const auto has = [&](const std::string& note) { return ordered.notes.contains(note); };
  const bool is_cancelled = was_cancel_requested(ordered) && (has("cancelled") || !has("begun"));
  const bool is_heard = it.begins == trip::start::told ? refusals.find(it.refusal_sentence()) != std::string::npos
                                                       : has("agent refused") || has("agent timed out") ||
                                                             (has("agent cancelled") && was_cancel_requested(ordered));
  require_of_trip(it, !has("cancelled") || is_cancelled, "was cancelled although nobody asked for that");
  require_of_trip(it, has("booked") || is_heard || is_cancelled || ordered.is_reported,
                  "has no result, nobody has heard a refusal, and no dead letter has listed it");
  world_.count(happening::saga_reported, ordered.is_reported);
}

void sagas::check_caller(const ordered_trip& ordered) const {
  const auto& it = ordered.it;
  const auto has = [&](const std::string& note) { return ordered.notes.contains(note); };
  require_of_trip(it, !ordered.is_cancelled_at_letter || has("cancelled"),
                  "has continued although the operator has cancelled its dead letter");
  if (it.begins != trip::start::called)
    return;
  require_of_trip(it, !has("agent answered") || has("booked"), "is not booked, but its caller has had an answer");
  require_of_trip(it, !has("agent refused") || !has("booked"), "is booked, but its caller has had a refusal");
  require_of_trip(it, !has("booked") || has("agent answered") || ordered.is_reported_late,
                  "was booked after its caller gave up, and no dead letter has listed that");
}

} // namespace signet::simulation
