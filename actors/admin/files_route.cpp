#include "actors/admin/files_route.hpp"

#include "actors/admin/bucket_objects.hpp"
#include "actors/clock/node_clock.hpp"
#include "actors/files/files.hpp"
#include "actors/files/service.hpp"
#include "actors/listeners/client_listeners.hpp"
#include "actors/replica/propose_and_wait.hpp"
#include "messages/admin/dispatcher.hpp"
#include "messages/admin/files.hpp"
#include "messages/envelope/canonical.hpp"
#include "storage/backup/bucket_claim.hpp"
#include "storage/file_bucket/prefix_owner.hpp"
#include "storage/metadata/rows.hpp"
#include "storage/setup/bucket_variables.hpp"
#include "storage/views/file_bucket.hpp"
#include "storage/views/files.hpp"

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
  admin::files::census_result out{.files = census.where([](const auto&) { return true; }).count + census.in_bucket,
                                  .without_majority = describe_files(census.without_majority(members)),
                                  .without_copy = describe_files(without_copy(census)),
                                  .in_bucket = census.in_bucket,
                                  .bucket_problem = census.in_bucket == 0 ? "" : census.bucket_problem};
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
  if (!replica)
    return fail(ec::internal, "the replica is not running; check the node's log");
  for (const auto& each : lost.named)
    if (const auto applied =
            propose_and_wait(at.system, replica, file_changed_entry({file_change::kind::lost, each}), true);
        !applied)
      return std::unexpected(applied.error());
  const admin::files::recorded_loss loss{.recorded = lost.named.size(), .remaining = lost.count - lost.named.size()};
  return admin::files::census_answer{.done = true, .loss = loss};
}

admin::files::repair_answer repair_files(const running_node& at, const admin::files::repair_request& request) {
  for (const auto& each : request.files)
    at.files.post([id = digest::parse(each).value_or(digest{})](file_service& service, bot_file_access&) {
      if (const auto row = storage::find_file(service.ports().disk.read(), id))
        service.repair(*row, "a backup could not read it");
    });
  return {.can_fetch = at.peers != nullptr || at.store.read().count(storage::table::file_objects::ref) > 0};
}

/// Uploads would be refused from the moment of the move on, so the prefix is tried first. Returns its URL.
result<std::string> acquire_for_files(const running_node& at, const std::string& location) {
  auto bucket = storage::s3::client::open(location, bucket_variables(at.settings.s3),
                                          {.attempts = 1, .stall_timeout = std::chrono::seconds{2}});
  if (!bucket)
    return std::unexpected(bucket.error());
  const auto url = bucket->where().url_of();
  const auto known = storage::read_file_bucket(at.store.read());
  if (url.size() > file_bucket_change::location_bytes_max || !is_clean_text(as_bytes(url), url.size()))
    return fail(ec::configuration, "cannot keep files at this location: it is too long, or is not plain text");
  if (url != known.location && at.store.read().count(storage::table::file_objects::ref) > 0)
    return fail(ec::configuration,
                known.location +
                    " still holds files. Use --move-to local first, and wait until its objects are deleted. "
                    "If it is lost, locked or not this cluster's, or keeps objects after a takeover, then run: signet "
                    "cluster files --abandon-bucket");
  const storage::ownership_request asked{url == known.location ? known.epoch : 0, true, storage::head_marking::always};
  return storage::claimant_of(at.store, at.settings.data)
      .and_then([&](const storage::s3::claimant& who) { return storage::confirm_ownership(*bucket, who, asked); })
      .transform([&](std::uint64_t) { return std::string{url}; })
      .transform_error([](const error& why) {
        return error{why.code == ec::io ? ec::unavailable : ec::configuration, why.context};
      });
}

result<admin::files::file_location> move_files(const running_node& at, const admin::files::file_location& request) {
  const auto replica = caf::actor_cast<replica_actor>(at.child("replica"));
  if (!replica)
    return fail(ec::internal, "the replica is not running; check the node's log");
  const auto url = request.location == "local" ? std::string{} : acquire_for_files(at, request.location);
  const auto applied = url.and_then([&](const std::string& to) {
    return propose_and_wait(at.system, replica,
                            file_bucket_entry({.what = file_bucket_change::kind::moved, .location = to}), true);
  });
  if (!applied || applied->code != ec::ok)
    return applied ? fail(applied->code, "another bucket still holds files") : std::unexpected(applied.error());
  return admin::files::file_location{url->empty() ? "local" : *url};
}

enum class census_purpose : std::uint8_t { report, accept_loss, abandon };

result<admin::files::census_answer> take_census(const running_node& at, census_purpose purpose,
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
  if (purpose == census_purpose::abandon)
    return abandon_bucket(at, *found.census, request.token);
  return purpose == census_purpose::accept_loss ? accept_loss(at, *found.census, request.token)
                                                : describe_census(*found.census, members->members);
}

} // namespace

result<std::string> handle_files(const running_node& at, const std::string& body) {
  return admin::dispatcher{body}
      .on(admin::files::census, take_census, at, census_purpose::report)
      .on(admin::files::accept_loss, take_census, at, census_purpose::accept_loss)
      .on(admin::files::abandon, take_census, at, census_purpose::abandon)
      .on(admin::files::next_undeleted, find_undeleted, at)
      .on(admin::files::repair, repair_files, at)
      .on(admin::files::move, move_files, at)
      .answer();
}

} // namespace signet
