#include "storage/views/quota.hpp"

#include "storage/tables/deletion_tables.hpp"
#include "storage/views/letters.hpp"
#include "storage/views/level.hpp"
#include "storage/views/read.hpp"
#include "storage/views/runs.hpp"

namespace signet::storage {
namespace {

/// The log index of each run, and the bytes that it counted for when it arrived.
using counted_runs = std::vector<std::pair<log_index, std::uint64_t>>;

/// Of one log record, or of all.
std::vector<std::pair<released_key, std::uint64_t>> find_released(const read_txn& txn, const permalink& reader,
                                                                  std::optional<log_index> index) {
  std::vector<std::pair<released_key, std::uint64_t>> out;
  if (txn.count(table::released::ref) == 0)
    return out;
  scan<table::released>(txn, encode_key(released_key{reader, index.value_or(log_index{})}),
                        [&](const released_key& key, const released_row& row) {
                          const bool fits = key.recipient == reader && key.index == index.value_or(key.index);
                          if (fits)
                            out.emplace_back(key, row.size_bytes);
                          return fits;
                        });
  return out;
}

/// Takes these runs off the waiting bytes, except for what was released before, and writes the row of the reader.
void stop_counting(write_txn& txn, const permalink& reader, person_row person, const counted_runs& runs) {
  for (const auto& [index, run_bytes] : runs) {
    for (const auto& [key, released_bytes] : find_released(txn, reader, index)) {
      person.waiting_bytes += released_bytes;
      erase<table::released>(txn, key);
    }
    person.waiting_bytes -= run_bytes;
  }
  if (person.waiting_bytes == 0)
    for (const auto& [key, released_bytes] : find_released(txn, reader, std::nullopt))
      erase<table::released>(txn, key);
  put<table::people>(txn, {reader}, person);
}

} // namespace

quotas quotas_in_force(const quotas& own, const quotas& everybody, const quotas& built_in) {
  quotas out;
  for (const auto& [name, field] : quota_fields)
    out.*field = own.*field != 0 ? own.*field : everybody.*field != 0 ? everybody.*field : built_in.*field;
  return out;
}

const quotas& built_in_quotas_of(const read_txn& txn, const permalink& who) {
  if (find_level(txn) < level_of_operators)
    return built_in_quotas;
  bool is_named = false;
  const auto ending = "=" + who.hex();
  scan<table::bot_settings>(txn, {}, [&](const setting_key& key, const setting_row&) {
    is_named = key.name.starts_with(client_grant) && key.name.ends_with(ending);
    return !is_named;
  });
  return is_named ? named_client_quotas : built_in_quotas;
}

traffic sent_today(const person_row& person, wall_ms now) {
  return person.day == value(now) / day_ms ? person.today : traffic{};
}

allowance::allowance(const read_txn& txn, const permalink& author, wall_ms now)
    : txn_{txn}, author_{author}, everybody_{read_roster_rules(txn).limits} {
  const auto person = read_person(txn, author);
  today_ = sent_today(person, now);
  limits_ = quotas_in_force(person.limits, everybody_);
  banned_ = person.banned;
}

/// Whether the author is a named client matters only once the usual quotas are used up.
std::string_view allowance::used_up() const {
  const auto find_exceeded = [this]() -> std::string_view {
    return today_.messages >= limits_.messages_per_day  ? "messages_per_day"
           : today_.size_bytes >= limits_.bytes_per_day ? "bytes_per_day"
                                                        : "";
  };
  if (!find_exceeded().empty() && !std::exchange(are_limits_final_, true))
    limits_ = quotas_in_force(read_person(txn_, author_).limits, everybody_, built_in_quotas_of(txn_, author_));
  return find_exceeded();
}

void allowance::spend(std::size_t body_bytes) {
  ++today_.messages;
  today_.size_bytes += body_bytes;
}

std::string_view allowance::used_up_at(const permalink& recipient) const {
  if (has_too_many_letters(txn_, recipient, author_))
    return dead_letters_quota;
  const auto person = read_person(txn_, recipient);
  return person.waiting_bytes >= quotas_in_force(person.limits, everybody_).inbox_bytes ? "inbox_bytes" : "";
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

void count_received(write_txn& txn, const permalink& recipient, inbox_position head, std::uint64_t size_bytes,
                    bool waits) {
  auto person = read_person(txn, recipient);
  if (person.waiting_bytes == 0)
    person.read = head; // what had come before the counting began is never taken off
  person.received_bytes += size_bytes;
  person.waiting_bytes += waits ? size_bytes : 0;
  put<table::people>(txn, {recipient}, person);
}

void count_read(write_txn& txn, const permalink& reader, inbox_position position) {
  auto person = read_person(txn, reader);
  if (person.waiting_bytes == 0 || position <= person.read)
    return;
  counted_runs passed;
  if (position == read_inbox_head(txn, reader))
    person.waiting_bytes = 0;
  else
    scan_inbox(txn, reader, next(person.read), [&](const inbox_run& run) {
      if (last_of(run) <= position)
        passed.emplace_back(run.index, run.size_bytes);
      return last_of(run) <= position;
    });
  person.read = position;
  stop_counting(txn, reader, person, passed);
}

void count_deleted(write_txn& txn, const permalink& reader, log_index index,
                   const std::map<std::uint16_t, std::uint64_t>& sizes) {
  auto person = read_person(txn, reader);
  if (person.waiting_bytes == 0)
    return;
  inbox_run run;
  scan_inbox(txn, reader, next(inbox_head_before(txn, reader, index)), [&](const inbox_run& found) {
    run = found;
    return false;
  });
  if (run.index != index || last_of(run) <= person.read)
    return;
  std::uint64_t counted = run.size_bytes;
  for (const auto& [key, size_bytes] : find_released(txn, reader, index))
    counted -= size_bytes;
  for (std::size_t i = 0; i < run.leaves.size(); ++i) {
    const released_key key{reader, index, run.leaves.at(i)};
    if (!sizes.contains(key.leaf) || get<table::released>(txn, key))
      continue;
    const auto size_bytes = std::min({sizes.at(key.leaf), counted, person.waiting_bytes});
    put<table::released>(txn, key, {size_bytes});
    counted -= size_bytes;
    person.waiting_bytes -= size_bytes;
  }
  stop_counting(txn, reader, person, {});
}

void count_pruned(write_txn& txn, const permalink& reader, inbox_position first, inbox_position last) {
  const auto person = read_person(txn, reader);
  if (person.waiting_bytes == 0 || last <= person.read)
    return;
  counted_runs pruned;
  scan_inbox(txn, reader, std::max(first, next(person.read)), [&](const inbox_run& run) {
    pruned.emplace_back(run.index, run.size_bytes);
    return last_of(run) < last;
  });
  stop_counting(txn, reader, person, pruned);
}

} // namespace signet::storage
