#include "storage/views/quota.hpp"

#include "storage/views/read.hpp"
#include "storage/views/runs.hpp"

namespace signet::storage {

quotas quotas_in_force(const quotas& own, const quotas& everybody) {
  quotas out;
  for (const auto& [name, field] : quota_fields)
    out.*field = own.*field != 0 ? own.*field : everybody.*field != 0 ? everybody.*field : built_in_quotas.*field;
  return out;
}

traffic sent_today(const person_row& person, wall_ms now) { return person.day == value(now) / day_ms ? person.today : traffic{}; }

allowance::allowance(const read_txn& txn, const permalink& author, wall_ms now) : txn_{txn}, everybody_{read_roster_rules(txn).limits} {
  const auto person = read_person(txn, author);
  limits_ = quotas_in_force(person.limits, everybody_);
  today_ = sent_today(person, now);
  banned_ = person.banned;
}

std::string_view allowance::used_up() const {
  return today_.messages >= limits_.messages_per_day ? "messages_per_day" : today_.size_bytes >= limits_.bytes_per_day ? "bytes_per_day" : "";
}

void allowance::spend(std::size_t body_bytes) {
  ++today_.messages;
  today_.size_bytes += body_bytes;
}

bool allowance::is_full(const permalink& recipient) const {
  const auto person = read_person(txn_, recipient);
  return person.waiting_bytes >= quotas_in_force(person.limits, everybody_).inbox_bytes;
}

void count_sent(write_txn& txn, const permalink& author, wall_ms now, traffic what) {
  auto person = read_person(txn, author);
  person.today = sent_today(person, now);
  person.day = static_cast<std::uint32_t>(value(now) / day_ms);
  for (auto* sum : {&person.today, &person.sent}) {
    sum->messages += what.messages;
    sum->size_bytes += what.size_bytes;
  }
  put<table::people>(txn, {author}, person);
}

void count_received(write_txn& txn, const permalink& recipient, inbox_position head, std::uint64_t size_bytes, bool waits) {
  auto person = read_person(txn, recipient);
  if (person.waiting_bytes == 0)
    person.read = head;  // what had come before the counting began is never taken off
  person.received_bytes += size_bytes;
  person.waiting_bytes += waits ? size_bytes : 0;
  put<table::people>(txn, {recipient}, person);
}

void count_read(write_txn& txn, const permalink& reader, inbox_position position) {
  auto person = read_person(txn, reader);
  if (person.waiting_bytes == 0 || position <= person.read)
    return;
  if (position == read_inbox_head(txn, reader))
    person.waiting_bytes = 0;
  else
    scan_inbox(txn, reader, next(person.read), [&](const inbox_run& run) {
      const bool passed = last_of(run) <= position;
      person.waiting_bytes -= passed ? run.size_bytes : 0;
      return passed;
    });
  person.read = position;
  put<table::people>(txn, {reader}, person);
}

void count_folded(write_txn& txn, const permalink& reader, inbox_position first, inbox_position last) {
  auto person = read_person(txn, reader);
  if (person.waiting_bytes == 0 || last <= person.read)
    return;
  scan_inbox(txn, reader, std::max(first, next(person.read)), [&](const inbox_run& run) {
    person.waiting_bytes -= run.size_bytes;
    return last_of(run) < last;
  });
  put<table::people>(txn, {reader}, person);
}

} // namespace signet::storage
