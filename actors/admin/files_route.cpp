#include "actors/admin/files_route.hpp"

#include "actors/clock/node_clock.hpp"
#include "actors/files/files.hpp"
#include "actors/files/service.hpp"
#include "actors/listeners/client_listeners.hpp"
#include "actors/replica/propose_and_wait.hpp"
#include "messages/admin/dispatcher.hpp"
#include "messages/admin/files.hpp"
#include "storage/metadata/rows.hpp"
#include "storage/views/files.hpp"
#include "storage/views/level.hpp"

namespace signet {
namespace {

admin::files::file_set describe_files(const storage::file_set& files) {
  admin::files::file_set out{.count = files.count, .token = files.token()};
  for (const auto& each : files.named)
    out.files.push_back({.file = each.id().hex(), .owner = each.owner.hex(), .size_bytes = each.size_bytes});
  return out;
}

storage::file_set without_copy(const storage::file_census& census) { return census.where(&storage::node_set::empty); }

admin::files::census_answer describe_census(const storage::file_census& census, const raft::configuration& members) {
  admin::files::census_result out{.files = census.where([](const auto&) { return true; }).count,
                                  .without_majority = describe_files(census.without_majority(members)),
                                  .without_copy = describe_files(without_copy(census))};
  for (const auto& node : census.asked)
    out.nodes.push_back(
        {.node = node,
         .answered = !census.silent.contains(node),
         .verified = census.where([&](const storage::node_set& holders) { return holders.contains(node); }).count});
  return {.done = true, .found = out};
}

result<admin::files::census_answer> accept_loss(const running_node& at, const storage::file_census& census,
                                                const std::string& token) {
  const auto lost = without_copy(census);
  if (!census.silent.empty())
    return fail(ec::unavailable,
                "node " + *census.silent.begin() +
                    " does not answer and may have copies. Start it, or remove it: signet cluster remove");
  if (lost.count == 0 || token != lost.token())
    return fail(ec::not_found,
                "this token does not match the files that currently have no copy. Run signet cluster files again");
  const auto replica = caf::actor_cast<replica_actor>(at.child("replica"));
  if (!replica || storage::find_level(at.store.read()) < storage::level_of_copies)
    return fail(ec::wrong_format,
                "recording a file loss needs a higher cluster feature level; finish the rolling upgrade first");
  for (const auto& each : lost.named)
    if (const auto applied =
            propose_and_wait(at.system, replica, file_changed_entry({file_change::kind::lost, each}), true);
        !applied)
      return tl::make_unexpected(applied.error());
  const admin::files::recorded_loss loss{.recorded = lost.named.size(), .remaining = lost.count - lost.named.size()};
  return admin::files::census_answer{.done = true, .loss = loss};
}

admin::files::repair_answer repair_files(const running_node& at, const admin::files::repair_request& request) {
  for (const auto& each : request.files)
    at.files.post([id = digest::parse(each).value_or(digest{})](file_service& service, bot_file_access&) {
      if (const auto row = storage::find_file(service.ports().disk.read(), id))
        service.repair(*row, "a backup could not read it");
    });
  return {.can_fetch = at.peers != nullptr};
}

result<admin::files::census_answer> take_census(const running_node& at, bool accepts_loss,
                                                const admin::files::census_request& request) {
  const auto members = storage::find_members(at.store.read());
  if (!members || at.listeners.joining)
    return fail(ec::configuration, "this node is not a member yet; ask a node of the cluster");
  const auto now = at.clock.steady(), since = std::min(now, steady_ms{request.since.value_or(value(now))});
  const auto found = at.files.census.ask(since, now);
  at.files.wake();
  if (!found.census)
    return admin::files::census_answer{
        .progress = admin::files::census_progress{.since = value(since), .files_done = found.files_done}};
  return accepts_loss ? accept_loss(at, *found.census, request.token)
                      : describe_census(*found.census, members->members);
}

} // namespace

result<std::string> handle_files(const running_node& at, const std::string& body) {
  return admin::dispatcher{body}
      .on(admin::files::census, take_census, at, false)
      .on(admin::files::accept_loss, take_census, at, true)
      .on(admin::files::repair, repair_files, at)
      .answer();
}

} // namespace signet
