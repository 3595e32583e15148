#include "tests/simulation/sagas_program.hpp"

#include "tests/simulation/bank.capnp.h"

#include <sstream>

namespace signet::simulation {
namespace {

using namespace std::chrono_literals;
using bots::call_failed, bots::context, bots::dialogue, bots::milliseconds;

constexpr std::int64_t wrong_approval = 0, right_approval = 1;

void note_for_trip(context& c, std::int64_t id, const std::string& what) {
  c.table<Ledger>("notes").put(std::to_string(id) + " " + what + " #" + std::to_string(c.random()())).setAmount(1);
}

bots::parcel mail_for(const trip& it, bots::parcel what) {
  what.personal = it.is_personal;
  return what;
}

std::string name_of_failure(const call_failed& failure) {
  return failure.cancelled ? "cancelled" : failure.late ? "timed out" : "refused";
}

/// The operations of one trip and their undos.
class trip_booking {
public:
  trip_booking(context& c, bool is_broken) : c_{c}, it_{trip::parse(c.text())}, is_broken_{is_broken} {}
  const trip& it() const { return it_; }

  void reach(int place) const {
    if (is_broken_ && it_.bug_in_trip == place)
      throw bots::error{"a bug"};
  }
  void reach_handler() const {
    if (is_broken_ && it_.has_bug_in_handler)
      throw bots::error{"a bug"};
  }
  bots::call_answer<> perform(int place) const {
    reach(place);
    const auto wait = is_step_of_trip(place) ? run_step(place) : c_.call("account", it_.account(place), request(place));
    const bool has_timeout = place < trip_operations && it_.operation_timeout_ms > 0;
    return has_timeout ? c_.timeout(wait, milliseconds{it_.operation_timeout_ms}) : wait;
  }
  void tell_account(int place) const { c_.tell("account", it_.account(place), request(place)); }

  /// Only a decline or the handler's own limits may end an operation.
  void check_failure(int place, const call_failed& failure) const {
    const bool is_forward = place < trip_operations;
    const bool is_allowed = failure.cancelled
                                ? is_forward
                                : place == it_.declined_at || (is_step_of_trip(place) && it_.step_attempts > 0) ||
                                      (failure.late && is_forward && it_.operation_timeout_ms > 0);
    if (!is_allowed)
      note_for_trip(c_, it_.id,
                    "wrong: its wait at place " + std::to_string(place) + " was " + name_of_failure(failure));
  }

private:
  bots::parcel request(int place) const { return mail_for(it_, std::to_string(place) + " " + it_.to_text()); }
  bots::call_answer<> run_step(int place) const {
    const auto work = [id = it_.id, place, fails = is_broken_ && it_.bug_in_callee == place](const std::string&) {
      return fails ? throw bots::error{"a bug"} : std::to_string(id) + " " + std::to_string(place);
    };
    bots::step_options options;
    if (it_.step_attempts > 0)
      options.attempts = it_.step_attempts;
    return c_.run("place" + std::to_string(place), work, options);
  }

  context& c_;
  trip it_;
  bool is_broken_;
};

dialogue book_without_handler(context& c, const trip_booking booking) {
  for (int operation = 0; operation < trip_operations; ++operation)
    co_await booking.perform(operation);
  booking.reach(end_of_trip);
  note_for_trip(c, booking.it().id, "booked");
}

dialogue book_as_saga(context& c, const trip_booking booking) {
  const auto& it = booking.it();
  std::vector<int> undos;
  std::exception_ptr failure;
  std::optional<int> place;
  try {
    for (int operation = 0; operation < trip_operations; ++operation) {
      if (operation == trip_operations / 2 && it.needs_approval) {
        place.reset();
        c.tell("approver", it.id, mail_for(it, it.to_text()));
        const auto approval = co_await c.timeout(c.signal<Ledger>(), 500ms);
        c.validate(approval.getAmount() == right_approval, "This approval is invalid.");
      }
      undos.insert(undos.begin(), undo_of(operation)); // an operation that fails may still have taken effect
      place = operation;
      co_await booking.perform(operation);
    }
    booking.reach(end_of_trip);
    note_for_trip(c, it.id, "booked");
    co_return;
  } catch (const call_failed& why) { // C++ allows no co_await here
    booking.reach_handler();
    failure = std::current_exception();
    note_for_trip(c, it.id, name_of_failure(why));
    if (place)
      booking.check_failure(*place, why);
  } catch (const bots::input_refused&) { // the handler waits for the next signal, so none of the undos may count
    failure = std::current_exception();
  }
  const auto is_told = [&](int undo) { return it.ends == trip::on_failure::tells && !is_step_of_trip(undo); };
  for (const auto undo : undos) {
    try {
      if (!is_told(undo))
        co_await booking.perform(undo);
    } catch (const call_failed& why) {
      booking.check_failure(undo, why);
      throw;
    }
  }
  for (const auto undo : undos)
    if (is_told(undo))
      booking.tell_account(undo);
  booking.reach(end_of_trip);
  c.validate(it.ends != trip::on_failure::refuses, it.refusal_sentence());
  std::rethrow_exception(failure);
}

dialogue book_trip(context& c, bool is_broken) {
  const trip_booking booking{c, is_broken};
  const auto& it = booking.it();
  note_for_trip(c, it.id, "begun");
  if (it.begins == trip::start::answers_early)
    c.reply("accepted");
  return it.ends == trip::on_failure::no_handler ? book_without_handler(c, booking) : book_as_saga(c, booking);
}

dialogue call_trip(context& c, bool is_broken) {
  const auto it = trip::parse(c.text());
  std::string outcome = "answered";
  try {
    const auto call = c.call("trip", it.id, mail_for(it, c.text()));
    if (it.caller_timeout_ms > 0)
      co_await c.timeout(call, milliseconds{it.caller_timeout_ms});
    else
      co_await call;
  } catch (const call_failed& why) {
    outcome = name_of_failure(why);
  }
  if (is_broken && it.bug_in_callee == end_of_trip)
    throw bots::error{"a bug"};
  note_for_trip(c, it.id, "agent " + outcome);
}

dialogue approve_trip(context& c) {
  const auto it = trip::parse(c.text());
  for (const auto amount : {wrong_approval, right_approval}) {
    const auto approval = mail_for(it, c.make<Ledger>([&](auto made) { made.setAmount(amount); }));
    std::string outcome = "answered";
    try {
      co_await c.call("trip", it.id, approval);
    } catch (const call_failed& why) {
      outcome = name_of_failure(why);
    }
    note_for_trip(c, it.id, (amount == wrong_approval ? "invalid approval " : "approval ") + outcome);
  }
}

void book_in_account(context& c, bool is_broken) {
  const auto place = std::stoi(std::string{c.text()});
  const auto it = trip::parse(c.text().substr(c.text().find(' ')));
  if (is_broken && it.bug_in_callee == place)
    throw bots::error{"a bug"};
  c.validate(place != it.declined_at, "The account declines.");
  const auto undone = c.table<Ledger>("undone");
  if (place >= trip_operations)
    undone.put(it.id * end_of_trip + place).setAmount(1);
  else if (undone.find(it.id * end_of_trip + undo_of(place)))
    note_for_trip(c, it.id, "wrong: operation " + std::to_string(place) + " has run after its undo");
  note_for_trip(c, it.id, "place " + std::to_string(place));
}

void route_trip(context& c) {
  const bool cancels = c.text().starts_with("cancel ");
  const auto it = trip::parse(c.text().substr(cancels ? c.text().find(' ') : 0));
  const auto* kind = it.begins == trip::start::told ? "trip" : "agent";
  if (cancels)
    c.cancel(kind, it.id);
  else
    c.tell(kind, it.id, mail_for(it, c.text()));
}

class sagas_declaration final : public bots::program {
public:
  explicit sagas_declaration(std::string_view release) : program{"sagas"} {
    const bool is_broken = release.ends_with("broken");
    version(release);
    parallel(4);
    attempts(2);
    on_dead_letter(release.starts_with('2') ? skip : pause);
    on_text(route_trip);
    actor_kind("agent").on_text([=](context& c) { return call_trip(c, is_broken); });
    actor_kind("approver").on_text(approve_trip);
    actor_kind("account").on_text([=](context& c) { book_in_account(c, is_broken); });
    auto& trips = actor_kind("trip");
    trips.on_text([=](context& c) { return book_trip(c, is_broken); });
    trips.on<Ledger>([](context& c, Ledger::Reader) { c.refuse("This trip waits for no approval."); });
  }
};

} // namespace

std::string trip::to_text() const {
  auto out = std::to_string(id);
  for (const auto field : {static_cast<int>(begins), static_cast<int>(ends), static_cast<int>(needs_approval),
                           static_cast<int>(is_personal), caller_timeout_ms, operation_timeout_ms, step_attempts,
                           declined_at, outage_at, bug_in_trip, bug_in_callee, static_cast<int>(has_bug_in_handler)})
    out += " " + std::to_string(field);
  return out;
}

trip trip::parse(std::string_view text) {
  trip out;
  int begins = 0, ends = 0;
  std::istringstream{std::string{text}} >> out.id >> begins >> ends >> out.needs_approval >> out.is_personal >>
      out.caller_timeout_ms >> out.operation_timeout_ms >> out.step_attempts >> out.declined_at >> out.outage_at >>
      out.bug_in_trip >> out.bug_in_callee >> out.has_bug_in_handler;
  out.begins = static_cast<start>(begins);
  out.ends = static_cast<on_failure>(ends);
  return out;
}

const bots::program& sagas_release(std::string_view version) {
  static std::map<std::string, sagas_declaration, std::less<>> all;
  return all.try_emplace(std::string{version}, version).first->second;
}

} // namespace signet::simulation
