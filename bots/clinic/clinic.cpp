// CLINIC: books appointments. Each day is an actor, so only one of several concurrent requests for a slot succeeds.
// Staff are named by their permalinks: signet bot config clinic staff=PERMALINK,PERMALINK
#include "clinic.capnp.h"

#include <signet/bot.hpp>

#include <ctime>

namespace {

using namespace clinic;
using namespace std::chrono_literals;
using signet::permalink;
using signet::bots::context;

constexpr int slots_a_day = 40;

signet::bots::time_point start_of(context& c, const std::string& day, int slot) {
  std::tm date{};
  ::strptime(day.c_str(), "%F", &date);
  const std::chrono::sys_seconds midnight{std::chrono::seconds{::timegm(&date)}};
  std::string again(32, 0);
  again.resize(std::strftime(again.data(), again.size(), "%F", &date));
  c.validate(again == day && slot < slots_a_day, "Name a day as 2027-01-04, and a slot from 0 to 39.");
  return midnight + 8h + 15min * slot;
}

/// Checked before an actor is made of it.
std::string day_of(context& c, auto request) {
  start_of(c, request.getDay(), 0);
  return request.getDay();
}

bool is_staff(context& c) { return c.config("staff", "").find(c.user().hex()) != std::string::npos; }
permalink patient_of(Visit::Reader visit) { return permalink::parse(visit.getPatient().cStr()).value(); }
std::string slot_name(context& c, int slot) { return c.key().text() + ", slot " + std::to_string(slot); }

std::string give(context& c, int slot, const permalink& patient) {
  c.table<Visit>("slots").put(slot, patient).setPatient(patient.hex());
  if (const auto day_before = start_of(c, c.key().text(), slot) - 24h; day_before > c.now())
    c.remind(std::to_string(slot), day_before);
  return "Booked: " + slot_name(c, slot);
}

/// Whether the user stood on it.
bool leave_waiting_list(context& c, int slot) {
  for (const auto& [ticket, visit] : c.table<Visit>("waiting").under(slot))
    if (patient_of(visit) == c.user()) {
      c.table<Visit>("waiting").erase(ticket);
      return true;
    }
  return false;
}

} // namespace

SIGNET_BOT(clinic) {
  const auto ask_day = [](context& c, auto request) -> dialogue {
    c.reply(co_await c.call("day", day_of(c, request), request));
  };
  on<Book>(ask_day);
  on<Cancel>(ask_day);
  on<Free>(ask_day);
  on<Agenda>(ask_day);
  on_text([](context& c) { c.ask<Book>("When would you like to come?"); });

  // A refusal ends the handler, so the old slot is given up only for a new one.
  on<Move>([](context& c, Move::Reader request) -> dialogue {
    c.validate(!request.getTo().getWait(), "A move cannot wait.");
    co_await c.call("day", day_of(c, request.getFrom()), request);
    c.reply(co_await c.call("day", day_of(c, request.getTo()), request.getTo()));
    c.tell("day", request.getFrom().getDay(), request.getFrom());
  });

  auto& day = actor_kind("day");
  day.on<Book>([](context& c, Book::Reader request) {
    const int slot = request.getSlot();
    c.validate(start_of(c, c.key().text(), slot) > c.now(), "That time is over.");
    const auto taken = c.table<Visit>("slots").find(slot);
    if (!taken)
      return c.reply(give(c, slot, c.user()));
    c.validate(patient_of(*taken) != c.user(), "That slot is yours already.");
    c.validate(request.getWait(), "That slot is taken.");
    leave_waiting_list(c, slot);
    c.validate(c.table<Visit>("waiting").under(slot).size() < 100, "Its waiting list is full.");
    auto state = c.state<Day>();
    state.setTickets(state.getTickets() + 1);
    c.table<Visit>("waiting").put({slot, state.getTickets()}, c.user()).setPatient(c.user().hex());
    c.reply("Waiting for: " + slot_name(c, slot));
  });

  day.on<Move>([](context& c, Move::Reader request) {
    const auto visit = c.table<Visit>("slots").find(request.getFrom().getSlot());
    c.validate(visit && patient_of(*visit) == c.user(), "That slot is not yours.");
  });

  day.on<Cancel>([](context& c, Cancel::Reader request) {
    const int slot = request.getSlot();
    c.reply("Cancelled: " + slot_name(c, slot));
    if (leave_waiting_list(c, slot))
      return;
    const auto visit = c.table<Visit>("slots").find(slot);
    c.validate(visit && (patient_of(*visit) == c.user() || is_staff(c)), "That slot is not yours.");
    if (patient_of(*visit) != c.user())
      c.send(patient_of(*visit), "We had to cancel: " + slot_name(c, slot));
    c.table<Visit>("slots").erase(slot);
    c.cancel(std::to_string(slot));
    for (const auto& [ticket, next] : c.table<Visit>("waiting").under(slot, 1)) {
      c.send(patient_of(next), give(c, slot, patient_of(next)));
      c.table<Visit>("waiting").erase(ticket);
    }
  });

  day.on<Free>([](context& c, Free::Reader) {
    std::string free = "Free:";
    c.table<Visit>("slots").all(); // one read in place of forty
    for (int slot = 0; slot < slots_a_day; ++slot)
      free += c.table<Visit>("slots").find(slot) ? "" : " " + std::to_string(slot);
    c.reply(free);
  });

  day.on<Agenda>([](context& c, Agenda::Reader) {
    c.validate(is_staff(c), "That is for staff.");
    auto lines = c.key().text();
    for (const auto& [slot, visit] : c.table<Visit>("slots").all())
      lines += "\n" + std::to_string(slot.number()) + " " + visit.getPatient().cStr();
    c.reply(lines);
  });

  day.on_timer([](context& c) {
    const int slot = std::stoi(c.timer().name);
    if (const auto visit = c.table<Visit>("slots").find(slot))
      c.send(patient_of(*visit), "Tomorrow: " + slot_name(c, slot));
  });
}
