#include "storage/backup/backup_catalog.hpp"

#include "storage/backup/backup_target.hpp"
#include "storage/backup/bucket_reader.hpp"
#include "storage/backup/old_backups.hpp"

#include <format>
#include <sys/stat.h>

namespace signet::storage {
namespace {

/// A damaged file is listed too, so that nobody takes the one before it for the newest.
listed_backup describe_backup_file(const std::string& file) {
  if (const auto backup = backup_reader::open(file))
    return {file, backup->manifest().time, backup->manifest().files_missing == 0, backup->manifest().cluster};
  struct stat about {};
  (void)::stat(file.c_str(), &about);
  return {file, wall_ms{static_cast<std::uint64_t>(about.st_mtime) * 1'000}};
}

listed_backup describe_entry(const bucket_source& source, const bucket_entry& entry) {
  return {source.bucket->where().url_of(entry.name), start_of(entry.run), entry.is_complete};
}

} // namespace

result<std::vector<listed_backup>> list_backups(const std::string& location) {
  if (!is_backup_target(location))
    return std::vector{describe_backup_file(location)};
  std::vector<listed_backup> out;
  if (s3::is_location(location)) {
    const auto source = bucket_source::open(location, s3::process_variables());
    return source.and_then([](const bucket_source& in) { return in.entries(bucket_series::backups); })
        .transform([&](const std::vector<bucket_entry>& entries) {
          for (const auto& each : entries)
            out.push_back(describe_entry(*source, each));
          return out;
        });
  }
  const auto directory = backup_target::open(location);
  return directory.and_then([](const backup_target& in) { return in.list("", ".backup"); })
      .transform([&](const std::vector<std::string>& names) {
        for (const auto& name : names)
          if (auto backup = describe_backup_file(directory->url_of(name));
              backup.cluster || is_timestamped_backup(name))
            out.push_back(std::move(backup));
        std::ranges::stable_sort(out, {}, &listed_backup::time);
        return out;
      });
}

std::string location_of(const listed_backup& backup) {
  const auto& url = backup.url;
  return s3::is_location(url) ? url.substr(0, url.rfind('/', url.rfind('/') - 1) + 1)
                              : std::filesystem::absolute(url).parent_path().string();
}

result<listed_backup> choose_backup(const std::string& location) {
  if (!is_backup_target(location))
    return describe_backup_file(location);
  if (s3::is_location(location))
    return bucket_source::open(location, s3::process_variables()).and_then([](const bucket_source& source) {
      return source.choose_backup().transform([&](const bucket_entry& entry) { return describe_entry(source, entry); });
    });
  return list_backups(location).and_then([&](const std::vector<listed_backup>& all) -> result<listed_backup> {
    const auto newest = std::find_if(all.rbegin(), all.rend(), std::mem_fn(&listed_backup::is_complete));
    const auto is_of_other = [&](const listed_backup& each) {
      return each.cluster && newest->cluster && each.cluster != newest->cluster;
    };
    if (newest != all.rend() && std::ranges::none_of(all, is_of_other))
      return *newest;
    return fail(ec::configuration,
                "the directory " + location +
                    (newest == all.rend() ? " has no complete backup" : " has backups of several clusters") +
                    ". Give one backup file; signet backups lists them (docs/operate/backup.md)");
  });
}

result<listed_backup> choose_backup_before(const std::string& location, wall_ms time) {
  const auto newest = choose_backup(location);
  if (!newest || newest->time <= time || newest->url == location)
    return newest;
  return list_backups(location).and_then([&](const std::vector<listed_backup>& all) -> result<listed_backup> {
    for (auto each = all.rbegin(); each != all.rend(); ++each)
      if (each->is_complete && each->time <= time)
        return *each;
    const auto oldest = std::ranges::find_if(all, &listed_backup::is_complete);
    const std::chrono::sys_time<std::chrono::milliseconds> earliest{
        std::chrono::milliseconds{value(oldest == all.end() ? newest->time : oldest->time)}};
    return fail_explained(
        ec::not_found, std::format("{} has no complete backup from before that time; the earliest is --until {:%FT%T}Z",
                                   location, earliest));
  });
}

result<backup_reader> open_backup(const listed_backup& backup, const operator_key* with) {
  if (s3::is_location(backup.url)) {
    if (with == nullptr)
      return fail(ec::configuration, "backups in a bucket are encrypted; give --passphrase-file FILE");
    return bucket_source::open(backup.url, s3::process_variables()).and_then([&](const bucket_source& source) {
      return source.read(source.named.value(), *with);
    });
  }
  auto out = backup_reader::open(backup.url);
  if (out && out->locked() && with != nullptr)
    if (const auto unlocked = out->unlock(*with); !unlocked)
      return std::unexpected(unlocked.error());
  return out;
}

result<std::optional<listed_backup>> find_backup(const std::string& location, const cluster_id& cluster,
                                                 const backup_scope& wanted, const operator_key* with, wall_ms since) {
  const auto all = list_backups(location);
  if (!all)
    return std::unexpected(all.error());
  for (auto each = all->rbegin(); each != all->rend() && each->time >= since; ++each) {
    const auto backup = each->is_complete ? open_backup(*each, with) : fail(ec::not_found);
    if (!backup && backup.error().code == ec::io && s3::is_location(location))
      return std::unexpected(backup.error());
    if (backup && (with != nullptr || !backup->locked()) && backup->manifest().cluster == cluster &&
        backup->manifest().scope().covers(wanted))
      return *each;
  }
  return std::nullopt;
}

status read_back(const backup_reader& backup) {
  for (std::size_t part = 0; part < backup.manifest().parts.size(); ++part)
    if (const auto read = backup.read(part); !read)
      return std::unexpected(read.error());
  return {};
}

} // namespace signet::storage
