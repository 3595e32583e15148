#include "storage/repair/log_repair.hpp"

#include "storage/lmdb/map_fault.hpp"
#include "storage/log/event_log.hpp"
#include "storage/retention/erasure.hpp"
#include "storage/views/pruned.hpp"

#include <algorithm>
#include <map>
#include <set>

namespace signet::storage {

std::optional<log_index> find_damaged_record(const std::string& failure) {
  constexpr std::string_view begins = "table log, key ";
  constexpr std::size_t key_bytes = 10;
  if (!failure.starts_with(begins) || failure.size() < begins.size() + 2 * key_bytes)
    return std::nullopt;
  const auto key = from_hex(std::string_view{failure}.substr(begins.size(), 2 * key_bytes));
  return key && read_u64(key->data() + 2) != 0 ? std::optional{log_index{read_u64(key->data() + 2)}} : std::nullopt;
}

std::optional<bytes> read_record(const read_txn& txn, log_index index) {
  const auto found = event_log::find(txn, index);
  if (!found)
    return std::nullopt;
  bytes out;
  found->encode(out);
  return out;
}

namespace {

using given_records = std::map<log_index, bytes>;

/// Throws for the next damaged record that it meets.
status put_back(environment& store, const std::set<log_index>& which, given_records& given,
                const record_source& fetch) {
  auto txn = store.write();
  txn.repair_in_place();
  // From the end: then the record that names the next one to be put back is sound.
  for (auto at = which.rbegin(); at != which.rend(); ++at) {
    const auto behind = event_log::find(txn, next(*at));
    if (!behind)
      return fail(ec::not_found, "no record contains the hash of log record " + to_string(*at));
    const auto named = behind->previous;
    if (!given.contains(*at)) {
      auto fetched = fetch(*at, read_retention(txn).newest);
      if (!fetched)
        return std::unexpected(fetched.error());
      given.emplace(*at, std::move(*fetched));
    }
    const auto record = log_record::decode(given.at(*at));
    if (!record || record_hash(*at, *record) != named)
      return fail(ec::bad_signature,
                  "another node's copy of log record " + to_string(*at) + " does not match the local hash chain");
    put<table::log>(txn, {*at}, *record);
  }
  // Damage to the page may also have hidden the neighbours.
  constexpr std::uint64_t near = 64, read_at_start = 1'024;
  const auto last = value(event_log::find_head(txn).index);
  const auto check = [&](std::uint64_t first, std::uint64_t end) {
    for (auto at = std::max<std::uint64_t>(first, 1); at <= std::min(end, last); ++at)
      if (!event_log::find_linked(txn, log_index{at}) && !is_pruned(txn, log_index{at}))
        throw storage_failure(ec::corrupt, "log record " + std::to_string(at) + " is missing");
  };
  for (const auto index : which)
    check(value(index) > near ? value(index) - near : 1, value(index) + near);
  check(last > read_at_start ? last - read_at_start : 1, last);
  txn.commit();
  return {};
}

} // namespace

result<std::vector<log_index>> repair_records(const replica_options& options, const std::vector<log_index>& which,
                                              const record_source& fetch) {
  constexpr std::size_t records_max = 1'000; // beyond it a new store is quicker
  const repairing_store throughout; // a write to a damaged page can corrupt memory, which may show at any free()
  auto env = environment::open(environment_options_of(options), all_tables());
  if (!env)
    return std::unexpected(env.error());
  std::set<log_index> todo{which.begin(), which.end()};
  given_records given;
  for (;;) {
    try {
      if (auto done = put_back(**env, todo, given, fetch); !done)
        return std::unexpected(done.error());
      return std::vector<log_index>{todo.begin(), todo.end()};
    } catch (const storage_failure& why) {
      const auto another = find_damaged_record(why.why().context);
      if (!another || todo.size() >= records_max || !todo.insert(*another).second)
        return std::unexpected(why.why());
    }
  }
}

} // namespace signet::storage
