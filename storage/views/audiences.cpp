#include "storage/views/audiences.hpp"
#include "storage/views/erased.hpp"

namespace signet::storage {

audiences audiences_of(const entry_content& entry) {
  audiences out;
  if (const auto* bot = std::get_if<committed_content>(&entry.what))
    for (std::uint32_t first = 0; const auto& turn : bot->turns) {
      for (const auto& each : turn.audiences)
        out.emplace(first + each.message, each.people);
      first += turn.messages;
    }
  return out;
}

std::map<permalink, std::set<std::uint16_t>> share_out(write_txn& txn, log_index index, const audiences& all,
                                                       const leaf_list& accepted) {
  std::map<permalink, std::set<std::uint16_t>> out;
  for (std::size_t i = 0; i < accepted.size(); ++i) {
    const auto leaf = accepted.at(i);
    holders_row held;
    for (const auto& who : all.at(leaf))
      if (txn.get(table::identities::ref, who.view()) && !txn.get(table::bots::ref, who.view()) &&
          !is_erased(txn, who)) {
        out[who].insert(leaf);
        ++held.inboxes;
      }
    if (held.inboxes > 0)
      put<table::holders>(txn, {index, leaf}, held);
  }
  return out;
}

bool is_held_by_many(const read_txn& txn, log_index index, std::uint32_t leaf) {
  return get<table::holders>(txn, {index, static_cast<std::uint16_t>(leaf)}).has_value();
}

bool release_holder(write_txn& txn, log_index index, std::uint16_t leaf) {
  const auto held = get<table::holders>(txn, {index, leaf}).value_or(holders_row{}).inboxes;
  if (held > 1)
    put<table::holders>(txn, {index, leaf}, {held - 1});
  else if (held == 1)
    erase<table::holders>(txn, {index, leaf});
  return held <= 1;
}

} // namespace signet::storage
