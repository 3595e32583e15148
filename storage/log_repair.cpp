#include "storage/log_repair.hpp"

#include "storage/log/event_log.hpp"

#include <algorithm>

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

status repair_records(const replica_options& options, const std::vector<log_index>& which,
                      const std::function<result<bytes>(log_index)>& fetch) {
  auto env = environment::open({.directory = options.directory, .map_bytes = options.map_bytes, .readers_max = options.readers_max,
                                .encrypted_by = options.encrypted_by}, all_tables());
  if (!env)
    return tl::make_unexpected(env.error());
  try {
    auto txn = (*env)->write();
    // From the end: then the record that names the next one to be put back is sound.
    auto todo = which;
    std::sort(todo.begin(), todo.end(), std::greater<>());
    for (const auto index : todo) {
      const auto next_one = event_log::find(txn, next(index));
      if (!next_one)
        return fail(ec::not_found, "no record names log record " + to_string(index));
      const auto named = next_one->previous;
      const auto given = fetch(index);
      if (!given)
        return tl::make_unexpected(given.error());
      const auto record = log_record::decode(*given);
      if (!record || record_hash(index, *record) != named)
        return fail(ec::bad_signature, "what another node holds as log record " + to_string(index) + " is not what stood here");
      put<table::log>(txn, {index}, *record);
    }
    // If a length on the page was hit, too, putting the record has moved its neighbours.
    constexpr std::uint64_t near = 64;
    const auto last = event_log::find_head(txn).index;
    for (const auto index : which)
      for (auto at = value(index) > near ? value(index) - near : 1; at <= std::min(value(index) + near, value(last)); ++at)
        if (!event_log::find_linked(txn, log_index{at}))
          return fail(ec::corrupt, "log record " + std::to_string(at) + " is missing");
    txn.commit();
  } catch (const storage_failure& why) {
    return tl::make_unexpected(why.why());
  }
  return {};
}

} // namespace signet::storage
