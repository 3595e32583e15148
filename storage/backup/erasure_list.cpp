#include "storage/backup/erasure_list.hpp"

#include "messages/security_events.hpp"
#include "messages/util/json_input.hpp"
#include "storage/lmdb/row_checks.hpp"
#include "storage/retention/copies.hpp"
#include "storage/retention/erasure.hpp"
#include "storage/retention/redaction_plan.hpp"
#include "storage/retention/restores.hpp"
#include "storage/views/pending_erasures.hpp"
#include "storage/views/pruned.hpp"
#include "storage/views/read.hpp"

#include <set>
#include <tuple>

namespace signet::storage {
namespace {

constexpr std::string_view erasure_list_format = "signet-erasures-1";

/// Every record that is not pruned, behind `after` and up to `end`.
void each_kept_record(const environment& store, log_index after, log_index end,
                      const std::function<void(const read_txn&, const past_record&)>& visit) {
  constexpr int records_per_transaction = 1'000;
  for (auto index = after; index < end;) {
    const auto txn = store.read();
    for (int i = 0; i < records_per_transaction && (index = next_kept(txn, index)) <= end; ++i)
      visit(txn, read_past(txn, index));
  }
}

/// An entry may have been refused: an unsend, because the recipient acknowledged the message in between.
bool took_effect(const read_txn& txn, const retention_command& what) {
  if (what.what == retention_command::kind::person)
    return is_erased(txn, what.who) || is_being_erased(txn, what.who);
  if (what.what == retention_command::kind::inbox)
    return inbox_position{what.place} <= inbox_gone(txn, what.who);
  if (has_tombstone(txn, what.message))
    return true;
  const auto command = resolve_erasure(txn, what);
  if (command)
    return !*command;
  if (command.error() != ec::acknowledged)
    return false;
  const auto record = read_past(txn, log_index{what.place});
  return record.entry.left && std::ranges::count(record.entry.left->messages, what.message, &gone_message::link) > 0;
}

std::optional<erasure::kind> erasure_kind_of(retention_command::kind what) {
  switch (what) {
    case retention_command::kind::person: return erasure::kind::person;
    case retention_command::kind::inbox: return erasure::kind::inbox;
    case retention_command::kind::message: return erasure::kind::message;
    default: return std::nullopt;
  }
}

/// Identifies an erasure in every log that repeats it. A restore can change the place of a message.
using erasure_id = std::tuple<erasure::kind, permalink, link, std::uint64_t, wall_ms, wall_ms>;
erasure_id id_of(const erasure& what) {
  const auto position = what.what == erasure::kind::inbox ? what.place : 0;
  return {what.what, what.who, what.message, position, what.since, what.time};
}

void add_rollbacks(std::vector<rollback>& out, const read_txn& txn, const past_record& record) {
  const auto* events = std::get_if<std::vector<security_event>>(&record.entry.what);
  if (events == nullptr)
    return;
  for (const auto& [event, count] : *events) {
    const auto backup_time = backup_time_in(event.detail);
    if (event.kind != name(security_kind::restore) || !backup_time)
      continue;
    auto first = first_index_after(txn, *backup_time, record.index);
    while (read_past(txn, first).entry.time == wall_ms{})
      first = next_kept(txn, first);
    out.push_back({*backup_time, read_past(txn, first).entry.time});
  }
}

/// An emptied inbox never held the messages that were rolled back, so its erasure leaves those periods out.
std::vector<erasure> split_at(const std::vector<rollback>& rollbacks, const erasure& whole) {
  std::vector<erasure> out{whole};
  if (whole.what != erasure::kind::inbox)
    return out;
  for (const auto& each : rollbacks) {
    out.back().time = each.last_before;
    out.emplace_back(whole).since = each.first_after;
  }
  return out;
}

template <class Id>
Id id_in(const nlohmann::json& from, const char* field) {
  const auto id = Id::parse(from.at(field).get<std::string>());
  if (!id || id->is_zero())
    throw std::invalid_argument{std::string{"the field "} + field + " is not a hexadecimal identifier"};
  return *id;
}

std::uint64_t number_in(const nlohmann::json& from, const char* field) {
  if (!from.at(field).is_number_unsigned())
    throw std::invalid_argument{std::string{"the field "} + field + " is not an unsigned 64-bit integer"};
  return from.at(field).get<std::uint64_t>();
}

erasure erasure_in(const nlohmann::json& from) {
  const auto* name = std::ranges::find(erasure_names, from.at("what").get<std::string>());
  if (name == erasure_names.end())
    throw std::invalid_argument{"the field what is not person, inbox or message"};
  erasure out{static_cast<erasure::kind>(name - erasure_names.begin()), id_in<permalink>(from, "who")};
  out.time = wall_ms{number_in(from, "time_ms")};
  if (out.what != erasure::kind::person)
    out.place = number_in(from, "place");
  if (out.what == erasure::kind::message)
    out.message = id_in<link>(from, "link");
  if (out.what == erasure::kind::inbox && from.contains("since_ms"))
    out.since = wall_ms{number_in(from, "since_ms")};
  return out;
}

} // namespace

erasure_list export_erasures(const environment& store, log_index after, const erasure_list& earlier) {
  const auto applied = read_applied(store.read());
  erasure_list out{
      find_cluster(store.read()).value_or(cluster_id{}), earlier.since, applied.last_time, {}, earlier.rollbacks};
  // What a shorter TTL has allowed to be pruned does not come back when the TTL is raised.
  std::uint64_t backups_ms = 0;
  const auto end_rule = [&, may_lack_records = has_pruned(store.read())](wall_ms time) {
    if (backups_ms != 0 && may_lack_records)
      out.since = std::max(out.since, wall_ms{value(time) - std::min(value(time), backups_ms)});
  };
  std::set<permalink> people;
  // Every restored node records the list that it was given, so the log holds those erasures several times.
  std::set<erasure_id> others;
  const auto add = [&](const erasure& each) {
    if (each.what == erasure::kind::person ? people.insert(each.who).second : others.insert(id_of(each)).second)
      out.erasures.push_back(each);
  };
  std::ranges::for_each(earlier.erasures, add);
  each_kept_record(store, after, applied.index, [&](const read_txn& txn, const past_record& record) {
    if (const auto* restored = std::get_if<std::vector<erasure>>(&record.entry.what))
      std::ranges::for_each(*restored, add);
    add_rollbacks(out.rollbacks, txn, record);
    const auto* said = std::get_if<retention_command>(&record.entry.what);
    if (said && said->what == retention_command::kind::rules) {
      end_rule(record.entry.time);
      backups_ms = std::uint64_t{said->rules.backups} * 1'000;
    }
    if (const auto kind = said ? erasure_kind_of(said->what) : std::nullopt; kind && took_effect(txn, *said))
      std::ranges::for_each(split_at(out.rollbacks, {*kind, said->who, said->message, said->place, record.entry.time}),
                            add);
  });
  end_rule(out.time);
  // A person stays on the list when the record of their erasure is pruned.
  scan<table::erased>(store.read(), {}, [&](const id_key<permalink>& key, const index_row&) {
    add({erasure::kind::person, key.id, {}, 0, out.time});
    return true;
  });
  out.revoked = export_revocations(store.read());
  return out;
}

bool has_erasure(const environment& store, log_index after, log_index end) {
  if (read_retention(store.read()).newest <= after)
    return false;
  bool out = false;
  each_kept_record(store, after, end, [&](const read_txn&, const past_record& record) {
    const auto* said = std::get_if<retention_command>(&record.entry.what);
    out =
        out || (said && erasure_kind_of(said->what)) || std::holds_alternative<std::vector<erasure>>(record.entry.what);
  });
  return out;
}

erasure_list merge_erasure_lists(const cluster_id& cluster, std::vector<erasure_list> lists) {
  erasure_list out{cluster, wall_ms{UINT64_MAX}};
  std::set<erasure_id> seen;
  for (const auto& list : lists) {
    out.time = std::max(out.time, list.time);
    for (const auto& each : list.erasures)
      if (seen.insert(id_of(each.what == erasure::kind::person ? erasure{each.what, each.who} : each)).second)
        out.erasures.push_back(each);
    for (const auto& each : list.rollbacks)
      if (std::ranges::count(out.rollbacks, each) == 0)
        out.rollbacks.push_back(each);
  }
  std::ranges::sort(lists, std::greater{}, &erasure_list::time);
  for (const auto& list : lists)
    if (list.time == out.time || list.time >= out.since)
      out.since = std::min(out.since, list.since);
  std::ranges::stable_sort(lists, std::greater{}, [](const erasure_list& each) { return each.revoked.time; });
  for (const auto& list : lists)
    if (&list == &lists.front())
      out.revoked = list.revoked;
    else
      merge_older_revocations(out.revoked, list.revoked);
  return out;
}

std::optional<wall_ms> find_rollback_before_erasures(const erasure_list& list, wall_ms last_entry_time) {
  for (const auto& restore : list.rollbacks) {
    const auto is_later = [&](const erasure& each) {
      return each.what != erasure::kind::person && each.time >= restore.first_after;
    };
    if (restore.last_before < last_entry_time && last_entry_time < restore.first_after &&
        std::ranges::any_of(list.erasures, is_later))
      return restore.first_after;
  }
  return std::nullopt;
}

std::vector<erasure> find_unapplied(const environment& restored, std::vector<erasure> erasures) {
  if (erasures.empty())
    return erasures;
  const auto applied = read_applied(restored.read());
  // An earlier restore may have given a message another log index than it had when it was erased.
  std::map<link, log_index> readable;
  for (const auto& each : erasures)
    if (each.what == erasure::kind::message)
      readable[each.message] = {};
  each_kept_record(
      restored, {}, readable.empty() ? log_index{} : applied.index, [&](const read_txn&, const past_record& record) {
        const auto batch = batch_of(record.entry);
        for (std::uint16_t leaf = 0; batch && leaf < batch->size(); ++leaf)
          if (const auto found = readable.find(batch->link(leaf)); found != readable.end() && !batch->is_gone(leaf))
            found->second = record.index;
      });
  for (auto& each : erasures)
    if (each.what == erasure::kind::message && value(readable.at(each.message)) != 0)
      each.place = value(readable.at(each.message));
  // An erasure that is older than the backup may still be missing from it, if an earlier restore had an older list.
  const auto own = export_erasures(restored);
  std::set<erasure_id> recorded;
  for (const auto& each : own.erasures)
    recorded.insert(id_of(each));
  std::set<erasure_id> seen;
  const auto txn = restored.read();
  std::erase_if(erasures, [&](const erasure& each) {
    if (!seen.insert(id_of(each)).second)
      return true;
    if (each.what == erasure::kind::person)
      return is_erased(txn, each.who);
    return recorded.contains(id_of(each)) &&
           (each.what == erasure::kind::inbox || value(readable.at(each.message)) == 0);
  });
  return erasures;
}

nlohmann::json to_json(const erasure& what) {
  nlohmann::json out{{"what", erasure_names.at(static_cast<std::size_t>(what.what))},
                     {"who", what.who.hex()},
                     {"time_ms", value(what.time)}};
  if (what.what != erasure::kind::person)
    out["place"] = what.place;
  if (what.what == erasure::kind::message)
    out["link"] = what.message.hex();
  if (what.since != wall_ms{})
    out["since_ms"] = value(what.since);
  return out;
}

nlohmann::json to_json(const erasure_list& what) {
  auto erasures = nlohmann::json::array();
  for (const auto& each : what.erasures)
    erasures.push_back(to_json(each));
  nlohmann::json out{{"format", erasure_list_format},
                     {"cluster", what.cluster.hex()},
                     {"since_ms", value(what.since)},
                     {"time_ms", value(what.time)},
                     {"erasures", std::move(erasures)}};
  for (const auto& each : what.rollbacks)
    out["rollbacks"].push_back({{"since_ms", value(each.last_before)}, {"time_ms", value(each.first_after)}});
  out["checksum"] = to_hex(lmdb::check_of(erasure_list_format, {}, as_bytes(out.dump())));
  if (what.revoked.time != wall_ms{})
    out["revocations"] = to_json(what.revoked);
  return out;
}

result<erasure_list> read_erasure_list(std::string_view text) try {
  const auto said = parse_json(text);
  if (said.is_discarded())
    return fail(ec::malformed,
                check_json_limits(text) ? "it is not JSON, or is truncated" : "it is too large, or nested too deeply");
  if (text.find('\0') != std::string_view::npos) // the parser ignores everything after it
    return fail(ec::malformed, "it contains a NUL byte");
  if (said.at("format") != erasure_list_format || !said.at("erasures").is_array())
    return fail(ec::malformed, "its format is not " + std::string{erasure_list_format});
  erasure_list out{id_in<cluster_id>(said, "cluster"), wall_ms{number_in(said, "since_ms")},
                   wall_ms{number_in(said, "time_ms")}};
  for (const auto& each : said.at("erasures"))
    out.erasures.push_back(erasure_in(each));
  for (const auto& each : said.value("rollbacks", nlohmann::json::array()))
    out.rollbacks.push_back({wall_ms{number_in(each, "since_ms")}, wall_ms{number_in(each, "time_ms")}});
  if (said.contains("checksum") && said.at("checksum") != to_json(out).at("checksum"))
    return fail(ec::corrupt, "its checksum does not match, so it is damaged or was edited");
  if (!said.contains("revocations"))
    return out;
  return read_revocations(said.at("revocations")).transform([&](revocation_list revoked) {
    out.revoked = std::move(revoked);
    return std::move(out);
  });
} catch (const nlohmann::json::exception&) {
  return fail(ec::malformed, "a field is missing or has the wrong type");
} catch (const std::invalid_argument& why) {
  return fail(ec::malformed, why.what());
}

} // namespace signet::storage
