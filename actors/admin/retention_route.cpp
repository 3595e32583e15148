#include "actors/admin/retention_route.hpp"

#include "actors/clock/node_clock.hpp"
#include "actors/replica/propose_and_wait.hpp"
#include "messages/admin/dispatcher.hpp"
#include "messages/util/typed_values.hpp"
#include "storage/lmdb/store_files.hpp"
#include "storage/retention/erasure.hpp"
#include "storage/retention/redaction_plan.hpp"
#include "storage/retention/steps.hpp"
#include "storage/views/pending_erasures.hpp"
#include "storage/views/pruned.hpp"
#include "storage/views/runs.hpp"

#include <spdlog/fmt/fmt.h>

namespace signet {
namespace {

log_index first_younger_than(const storage::read_txn& txn, std::uint32_t ttl_s, wall_ms now) {
  std::uint64_t first = 1, end = value(storage::read_applied(txn).index) + 1;
  while (first < end) {
    const auto middle = (first + end) / 2;
    wall_ms time{};
    for (auto at = middle; at > 0 && value(time) == 0;
         at = value(storage::previous_kept(txn, log_index{at}))) // only commands have one
      time = storage::read_past(txn, log_index{at}).entry.time;
    if (value(time) + std::uint64_t{ttl_s} * 1'000 <= value(now))
      first = middle + 1;
    else
      end = middle;
  }
  return log_index{first};
}

std::string unread_deletion_warning(const storage::read_txn& txn, std::uint32_t ttl_s, wall_ms now) {
  const auto young = first_younger_than(txn, ttl_s, now), unscanned = next(storage::read_retention(txn).unread);
  std::uint64_t waiting = 0, over = 0, people = 0;
  txn.scan(storage::table::identities::ref, {}, [&](const storage::row& found) {
    const auto who = permalink::from(found.key).value();
    const auto cleared = storage::get<storage::table::cleared>(txn, {who}).value_or(storage::cursor_row{}).position;
    const auto done =
        value(std::max({storage::read_by_all(txn, who), cleared, storage::inbox_head_before(txn, who, unscanned)}));
    if (const auto end = value(storage::read_inbox_head(txn, who)); end > done && !storage::find_bot(txn, who)) {
      ++people;
      waiting += end - done;
      over += std::max(value(storage::inbox_head_before(txn, who, young)), done) - done;
    }
    return true;
  });
  return fmt::format("messages will be deleted unread after {}: {} at once, of {} that wait in {} {} of people, and "
                     "likewise what waits for a bot"
                     "; older dead letters lose their journals and cannot be resumed",
                     span_text(ttl_s), over, waiting, people, people == 1 ? "inbox" : "inboxes");
}

/// Of what changes.
std::vector<std::string> warnings_about(const running_node& at, const retention_ttls& before,
                                        const retention_ttls& wanted) {
  std::vector<std::string> out;
  if (wanted.unread != 0 && (before.unread == 0 || wanted.unread < before.unread))
    out.push_back(unread_deletion_warning(at.store.read(), wanted.unread, at.clock.wall()));
  const auto outlives = [&](auto longer, auto shorter, const char* what) {
    if (wanted.*shorter != 0 && wanted.*longer > wanted.*shorter &&
        (wanted.*longer != before.*longer || wanted.*shorter != before.*shorter))
      out.push_back(fmt::format("{}: {} against {}", what, span_text(wanted.*longer), span_text(wanted.*shorter)));
  };
  outlives(&retention_ttls::read, &retention_ttls::unread, "read messages would be kept longer than unread ones");
  outlives(&retention_ttls::backups, &retention_ttls::read,
           "backups would keep read messages longer than the nodes do");
  return out;
}

result<admin::retention::change> propose_retention_change(const running_node& at, const retention_command& what) {
  const auto replica = caf::actor_cast<replica_actor>(at.child("replica"));
  const auto answer = replica ? propose_and_wait(at.system, replica, retention_entry(what), true)
                              : fail(ec::internal, "the replica is not running; check the node's log");
  if (!answer)
    return std::unexpected(answer.error());
  if (answer->code == ec::not_authorized)
    return fail(ec::configuration, "that is a bot; stop it with: signet bot pause NAME");
  if (answer->code == ec::unknown_identity)
    return fail(answer->code, "it is not published here, so nothing was erased; signet member list shows the members");
  if (answer->code != ec::ok)
    return fail(answer->code, "nothing was erased; signet member list shows the members");
  auto now = retention_status(at); // first, so that an erasure that it does not list as pending has its index
  const auto erased = storage::get<storage::table::erased>(at.store.read(), {what.who});
  return admin::retention::change{.now = std::move(now), .index = value(erased ? erased->index : answer->index)};
}

/// The places where this node still holds deleted content.
std::vector<admin::advice> leftovers(const running_node& at, const storage::read_txn& txn) {
  std::vector<admin::advice> out;
  // Stored data: a store of 0.1.0 that has not been compacted.
  if (!txn.has_row_keys())
    out.push_back({.what = "an older release created the store of " + at.settings.name +
                           ": deleted contents can still be read in its free pages",
                   .next = "on each such node: signet compact --data DIR"});
  std::error_code ignored;
  for (const auto& each : std::filesystem::directory_iterator{at.settings.data, ignored})
    if (const auto name = each.path().filename().string(); name.starts_with("set-aside-"))
      out.push_back({.what = name + " in the data directory still contains deleted contents",
                     .next = "delete it when you do not need it, and the target of its data.mdb if that is a link"});
  if (storage::has_replaced_file(at.settings.data))
    out.push_back({.what = "the data file from before a compaction is not overwritten yet",
                   .next = "wait; if this persists, stop the backup or other process that still reads it"});
  return out;
}

result<admin::retention::change> set_rules(const running_node& at, const admin::retention::set_request& request) {
  const auto before = storage::read_retention(at.store.read()).rules;
  auto wanted = before;
  for (std::size_t i = 0; i < ttl_fields.size(); ++i)
    if (const auto field = ttl_fields[i].second; const auto seconds = request.seconds[i])
      wanted.*field = field == &retention_ttls::events && *seconds == 0 ? ttl_forever : *seconds;
  if (const auto doubts = warnings_about(at, before, wanted); !doubts.empty() && !request.yes)
    return admin::retention::change{.doubts = {doubts}};
  return propose_retention_change(at,
                                  {.what = retention_command::kind::rules, .node = at.settings.name, .rules = wanted});
}

result<admin::retention::change> erase_member(const running_node& at, const admin::retention::erase_request& request) {
  const auto who = permalink::parse(request.who);
  if (!who)
    return fail(ec::configuration, "specify the person by permalink");
  if (const auto erased = storage::get<storage::table::erased>(at.store.read(), {*who}))
    return admin::retention::change{.now = retention_status(at), .index = value(erased->index)};
  return propose_retention_change(at, {.what = retention_command::kind::person, .node = at.settings.name, .who = *who});
}

} // namespace

admin::retention::state retention_status(const running_node& at) {
  const auto sure = at.clock.sure(), now = at.clock.wall();
  const auto txn = at.store.read();
  const auto stored = storage::read_retention(txn);
  const bool waits = now > sure && !near(signed_ms(now), signed_ms(sure)) && storage::is_step_due(txn, now);
  admin::retention::state out{.sure_ms = value(sure),
                              .waits_for_clock_s = waits ? (value(now) - value(sure)) / 1'000 : 0,
                              .erased_up_to = value(stored.people.done),
                              .records_to_search = value(stored.people.at),
                              .folded_up_to = value(storage::read_pruning(txn).front)};
  if (value(stored.newest) != 0)
    out.leftovers = leftovers(at, txn);
  for (const auto& [who, deadline] : storage::read_pending_erasures(txn))
    out.pending_erasures.push_back({.who = who.hex(),
                                    .invocations = storage::find_personal_invocations(txn, who).size(),
                                    .seconds_left = (value(std::max(deadline, now)) - value(now) + 999) / 1'000});
  for (const auto& [name, field] : ttl_fields)
    out.lives_s[std::string(name)] = stored.rules.*field == ttl_forever ? 0 : stored.rules.*field;
  return out;
}

result<std::string> handle_retention(const running_node& at, const std::string& body) {
  return admin::dispatcher{body}
      .on(admin::retention::show, retention_status, at)
      .on(admin::retention::set, set_rules, at)
      .on(admin::retention::erase, erase_member, at)
      .answer();
}

} // namespace signet
