#include "storage/backup/backup_target.hpp"

#include "messages/envelope/secret_file.hpp"
#include "messages/util/descriptor.hpp"
#include "messages/util/sync_directory.hpp"

#include <cstring>
#include <fcntl.h>
#include <fstream>
#include <sys/stat.h>
#include <unistd.h>

namespace signet::storage {

bool is_backup_target(const std::string& location) {
  std::error_code ignored;
  return s3::is_location(location) || std::filesystem::is_directory(location, ignored);
}

result<backup_target> backup_target::open(const std::string& location, s3::client_options options) {
  if (!is_backup_target(location))
    return fail(ec::configuration, location + " is not a directory; create it, or give s3://BUCKET/PREFIX");
  backup_target out;
  if (!s3::is_location(location)) {
    out.directory_ = location;
    return out;
  }
  return s3::client::open(location, s3::process_variables(), std::move(options)).transform([&](s3::client opened) {
    out.bucket_ = std::make_shared<s3::client>(std::move(opened));
    return out;
  });
}

std::string backup_target::url_of(const std::string& name) const {
  return bucket_ ? bucket_->where().url_of(name) : (directory_ / name).string();
}

result<std::vector<std::string>> backup_target::list(const std::string& prefix, std::string_view suffix) const {
  std::vector<std::string> out;
  if (bucket_) {
    const auto listed = bucket_->list(prefix);
    if (!listed)
      return std::unexpected(listed.error());
    std::ranges::transform(*listed, std::back_inserter(out), &s3::listed_object::name);
  } else {
    const auto inner = std::filesystem::path{prefix}.parent_path();
    std::error_code failed;
    for (std::filesystem::directory_iterator each{directory_ / inner, failed}, end; !failed && each != end;
         each.increment(failed))
      out.push_back(inner / each->path().filename());
    if (failed && failed != std::errc::no_such_file_or_directory && failed != std::errc::not_a_directory)
      return fail_explained(ec::io, "cannot list " + url_of(inner) + ": " + failed.message());
  }
  std::erase_if(out, [&](const std::string& name) { return !name.starts_with(prefix) || !name.ends_with(suffix); });
  std::ranges::sort(out);
  return out;
}

result<bytes> backup_target::get(const std::string& name) const {
  constexpr std::size_t object_bytes_max = 1 << 30;
  if (bucket_)
    return bucket_->get(name, object_bytes_max);
  std::error_code failed;
  const auto size = std::filesystem::file_size(directory_ / name, failed);
  if (!failed && size > object_bytes_max)
    return fail(ec::too_large, "cannot read " + url_of(name) + ": it is larger than expected");
  std::string text(failed ? 0 : size, '\0');
  if (failed || !std::ifstream{directory_ / name}.read(text.data(), std::ssize(text)))
    return fail_explained(errno == ENOENT ? ec::not_found : ec::io,
                          "cannot read " + url_of(name) + ": " + std::strerror(errno));
  return to_bytes(as_bytes(text));
}

status backup_target::put(const std::string& name, bytes_view content) const {
  if (bucket_)
    return bucket_->put(name, content);
  const auto file = std::filesystem::absolute(directory_ / name);
  if (::mkdir(file.parent_path().c_str(), 0700) != 0 && errno != EEXIST)
    return fail_explained(ec::io, "cannot create " + file.parent_path().string() + ": " + std::strerror(errno));
  return sync_directory(directory_)
      .and_then([&] { return write_secret_file(file, content); })
      .and_then([&]() -> status {
        // Nobody reads it soon, so it must not displace the store from the page cache.
        if (const descriptor written{::open(file.c_str(), O_RDONLY | O_CLOEXEC)})
          ::posix_fadvise(written.get(), 0, 0, POSIX_FADV_DONTNEED);
        // The service that owns the directory must be able to replace what root has written.
        struct stat owner {};
        if (::geteuid() == 0 && ::stat(directory_.c_str(), &owner) == 0 && owner.st_uid != 0)
          for (const auto& each : {file, file.parent_path()})
            if (::lchown(each.c_str(), owner.st_uid, owner.st_gid) != 0)
              return fail_explained(ec::io,
                                    "cannot change the owner of " + each.string() + ": " + std::strerror(errno));
        return {};
      });
}

status backup_target::remove(const std::string& name) const {
  if (bucket_)
    return bucket_->purge(name) ? status{} : bucket_->remove(name);
  std::error_code failed;
  std::filesystem::remove(directory_ / name, failed);
  return failed ? fail_explained(ec::io, "cannot delete " + url_of(name) + ": " + failed.message()) : status{};
}

} // namespace signet::storage
