#include "actors/admin/bucket_objects.hpp"

#include "actors/replica/propose_and_wait.hpp"
#include "messages/envelope/canonical.hpp"
#include "storage/views/erased.hpp"
#include "storage/views/file_bucket.hpp"
#include "storage/views/files.hpp"

namespace signet {
namespace {

/// The files whose objects the cluster has not given up yet.
struct unreleased_files {
  storage::file_set stored, damaged;
};

unreleased_files find_unreleased(const storage::read_txn& txn) {
  unreleased_files out;
  storage::scan<storage::table::file_objects>(txn, {}, [&](const auto& key, const storage::file_object_row& row) {
    if (!storage::is_garbage(txn, {key, row}))
      (row.is == storage::file_object_row::state::stored ? out.stored : out.damaged)
          .add(storage::find_file(txn, key.file).value().name);
    return true;
  });
  return out;
}

/// The census counts a file with a stored object as `in_bucket` only if no node has a copy.
status check_confirmed_loss(const storage::file_set& files, const storage::file_census& census,
                            const std::string& location, const std::string& token) {
  if (!census.silent.empty())
    return fail(ec::unavailable,
                "node " + *census.silent.begin() +
                    " does not answer and may have copies. Start it, or remove it: signet cluster remove");
  if (census.in_bucket != files.count)
    return fail(ec::configuration,
                "files are still being copied to a majority of the voters; wait, and repeat this command");
  if (token != files.token())
    return fail(ec::configuration,
                "abandoning " + location + " would lose " + files.text() +
                    " of which no node has a copy. Wait if the bucket can still be read, or restore them from a backup "
                    "(docs/operate/files.md). To record them as lost, add: --accept-file-loss " +
                    files.token());
  return {};
}

status propose_applied(const running_node& at, bytes entry) {
  const auto replica = caf::actor_cast<replica_actor>(at.child("replica"));
  if (!replica)
    return fail(ec::unavailable, "the node is not ready; repeat this command");
  return propose_and_wait(at.system, replica, std::move(entry), true).and_then([](const auto& applied) {
    return applied.code == ec::ok ? status{}
                                  : fail(applied.code, "the files have changed meanwhile; repeat this command");
  });
}

/// Recording the loss gives up the object only if that is marked as damaged.
status record_as_lost(const running_node& at, const file_name& name) {
  const auto file = storage::find_file(at.store.read(), name.id());
  const auto object = file ? storage::find_file_object(at.store.read(), *file) : std::nullopt;
  if (!object)
    return {};
  return propose_applied(
             at, file_bucket_entry(
                     {.what = file_bucket_change::kind::damaged, .file = name.id(), .object = object->key.begun}))
      .and_then([&] {
        return propose_applied(at, file_changed_entry({file_change::kind::lost, name}));
      });
}

status give_up_files(const running_node& at, const unreleased_files& files, const storage::file_census& census,
                     const std::string& location, const std::string& token) {
  if (files.damaged.count > 0)
    return fail(ec::configuration, "the bucket has no good object for " + files.damaged.text() +
                                       "; run signet cluster files, follow its advice, and repeat this command");
  if (files.stored.count == 0)
    return {};
  if (auto confirmed = check_confirmed_loss(files.stored, census, location, token); !confirmed)
    return confirmed;
  for (const auto& each : files.stored.named)
    if (auto recorded = record_as_lost(at, each); !recorded)
      return recorded;
  if (const auto recorded = files.stored.named.size(); recorded < files.stored.count)
    return fail(ec::configuration,
                std::to_string(recorded) + " files were recorded as lost, and more are left; repeat this command");
  return {};
}

} // namespace

result<admin::files::census_answer> abandon_bucket(const running_node& at, const storage::file_census& census,
                                                   const std::string& token) {
  const auto bucket = storage::read_file_bucket(at.store.read());
  if (bucket.location.empty())
    return fail(ec::configuration, "this cluster has no bucket for files");
  if (bucket.is_in_use)
    return fail(ec::configuration,
                "files are still kept in " + bucket.location + "; first run: signet cluster files --move-to local");
  const auto files = find_unreleased(at.store.read());
  auto done = give_up_files(at, files, census, bucket.location, token);
  const auto objects = at.store.read().count(storage::table::file_objects::ref);
  while (done && storage::read_file_bucket(at.store.read()).location == bucket.location)
    done = propose_applied(
        at, file_bucket_entry({.what = file_bucket_change::kind::location_abandoned, .setting = bucket.changed}));
  return done.transform([&] {
    return admin::files::census_answer{
        .done = true, .left = admin::files::abandoned_location{bucket.location, objects, files.stored.count}};
  });
}

admin::files::file_cursor find_undeleted(const running_node& at, const admin::files::file_cursor& from) {
  admin::files::file_cursor out;
  const auto txn = at.store.read();
  const auto first = digest::parse(from.file).value_or(digest{});
  storage::scan<storage::table::file_objects>(txn, first.view(), [&](const storage::file_object_key& key, const auto&) {
    // The file sweep drops what an erased person has uploaded and never sent.
    const auto file = storage::find_file(txn, key.file);
    if (storage::is_file_deleted(txn, key) || (value(file->until) != 0 && storage::is_erased(txn, file->name.owner)))
      out.file = key.file.hex();
    return out.file.empty();
  });
  return out;
}

} // namespace signet
