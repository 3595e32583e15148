#include "storage/backup/bucket_cleanup.hpp"

namespace signet::storage {
namespace {

using object_list = std::vector<s3::listed_object>;

/// The run that has written this object. Empty: Signet did not write it, and leaves it alone.
std::string run_of_object(std::string_view name) {
  const auto rest = name.substr(data_directory.size());
  const auto run = rest.substr(0, rest.find('/'));
  const bool is_numbered = rest.find_first_not_of("0123456789", run.size() + 1) == rest.npos;
  return is_run_name(run) && rest.size() > run.size() + 1 && is_numbered ? std::string{run} : std::string{};
}

/// A marker that is a day old is deleted, which fences its run if that is still alive.
status check_alone(bucket_run& run) {
  constexpr std::uint64_t abandoned_after_ms = 24 * 3'600'000;
  auto& bucket = run.bucket();
  const auto markers = bucket.list(std::string{marker_directory});
  if (!markers)
    return std::unexpected(markers.error());
  for (const auto& each : *markers) {
    const auto other = each.name.substr(marker_directory.size());
    if (other == run.name() || !is_run_name(other))
      continue;
    if (value(start_of(other)) + abandoned_after_ms > value(start_of(run.name())))
      return fail(ec::locked,
                  bucket.where().url_of(each.name) +
                      " marks another backup or archive that is running, or was killed less than a day ago");
    if (auto purged = bucket.purge(each.name); !purged)
      return purged;
  }
  return run.check_not_fenced();
}

/// Includes hidden versions, which could be undeleted and therefore keep their objects until they expire.
result<object_list> list_manifests(s3::client& bucket, bucket_series series) {
  return bucket.list_versions(directory_of(series)).transform([](object_list found) {
    std::erase_if(found, [](const s3::listed_object& each) { return !parse_entry(each.name); });
    return found;
  });
}

/// Delete markers go last, so that a failure does not make an older version visible again.
status remove_versions(bucket_run& run, object_list doomed, const std::function<void(const std::string&)>& removed) {
  constexpr std::size_t deletions_per_check = 100;
  std::stable_partition(doomed.begin(), doomed.end(),
                        [](const s3::listed_object& each) { return !each.is_delete_marker; });
  for (std::size_t i = 0; i < doomed.size(); ++i) {
    const auto allowed = i % deletions_per_check == 0 ? run.check_not_fenced() : status{};
    if (auto done = allowed.and_then([&] { return run.bucket().remove(doomed[i].name, doomed[i].version); }); !done)
      return done;
    removed(doomed[i].name);
  }
  return {};
}

/// The backups that no newer one covers.
result<std::set<std::string>> find_irreplaceable(bucket_run& run) {
  const auto entries = list_entries(run.bucket(), bucket_series::backups);
  if (!entries)
    return std::unexpected(entries.error());
  std::set<std::string> out;
  replacement_check newer;
  for (auto each = entries->rbegin(); each != entries->rend() && !newer.add(whole_scope, false); ++each) {
    const auto manifest = stored_manifest::fetch(run.bucket(), each->name);
    if (!manifest && manifest.error().code != ec::corrupt)
      return std::unexpected(manifest.error());
    // An unknown scope may be whole, but covers nothing.
    if (manifest && !newer.add(manifest->scope(run.key(), whole_scope), false)) {
      out.insert(each->name);
      newer.add(manifest->scope(run.key(), {}), each->is_complete);
    }
  }
  return out;
}

status expire_manifests(bucket_run& run, wall_ms time, expired_backups& out) {
  auto expired = list_manifests(run.bucket(), bucket_series::backups);
  if (!expired)
    return std::unexpected(expired.error());
  std::erase_if(*expired, [&](const s3::listed_object& each) {
    const auto name = parse_entry(each.name)->run;
    return name == run.name() || start_of(name) >= time;
  });
  const auto needed = expired->empty() ? std::set<std::string>{} : find_irreplaceable(run);
  if (!needed)
    return std::unexpected(needed.error());
  for (const auto& name : *needed)
    if (std::erase_if(*expired, [&](const s3::listed_object& each) { return each.name == name; }) > 0)
      out.kept.push_back(name);
  return remove_versions(run, std::move(*expired), [&](const std::string& name) {
    if (std::ranges::count(out.deleted, name) == 0)
      out.deleted.push_back(name);
  });
}

/// Removes from `objects` those that a manifest needs.
status keep_unreferenced(bucket_run& run, object_list& objects) {
  auto backups = list_manifests(run.bucket(), bucket_series::backups);
  const auto archives = backups.and_then([&](auto&) { return list_manifests(run.bucket(), bucket_series::archives); });
  if (!archives)
    return std::unexpected(archives.error());
  std::set<std::string> published;
  for (const auto* series : {&std::as_const(*backups), &*archives})
    for (const auto& each : *series)
      published.insert(parse_entry(each.name)->run);
  if (!run.url().empty() && !published.contains(run.name()))
    return fail(ec::io,
                "the listing of " + run.bucket().where().url_of() + " lacks the manifest that was just written");
  std::erase_if(objects, [&](const s3::listed_object& each) {
    const auto owner = run_of_object(each.name);
    return owner.empty() || published.contains(owner);
  });
  for (auto each = backups->rbegin(); each != backups->rend() && !objects.empty(); ++each) {
    if (each->is_delete_marker)
      continue;
    const auto manifest = stored_manifest::fetch(run.bucket(), each->name, each->version);
    if (!manifest)
      return std::unexpected(manifest.error());
    const std::set<std::string_view> named{manifest->header().objects.begin(), manifest->header().objects.end()};
    std::erase_if(objects, [&](const s3::listed_object& object) { return named.contains(object.name); });
  }
  return {};
}

status abort_uploads(s3::client& bucket, const std::vector<s3::unfinished_upload>& uploads) {
  for (const auto& each : uploads)
    if (auto aborted = run_of_object(each.name).empty() ? status{} : bucket.abort_upload(each); !aborted)
      return aborted;
  return {};
}

} // namespace

status clean_bucket(bucket_run& run, wall_ms time, expired_backups& out) {
  auto& bucket = run.bucket();
  auto objects = bucket.list_versions(std::string{data_directory});
  if (!objects)
    return std::unexpected(objects.error());
  const auto uploads = bucket.list_uploads(std::string{data_directory});
  return check_alone(run)
      .and_then([&] { return expire_manifests(run, time, out); })
      .and_then([&] { return check_alone(run); }) // a run that has just begun may have read an expired manifest
      .and_then([&] { return keep_unreferenced(run, *objects); })
      .and_then([&] { return remove_versions(run, std::move(*objects), [](const std::string&) {}); })
      .and_then([&] { return uploads.and_then([&](const auto& found) { return abort_uploads(bucket, found); }); });
}

} // namespace signet::storage
