#include "gateway/accounts/bulk_files.hpp"

#include "gateway/accounts/gateway_home.hpp"
#include "messages/util/file_io.hpp"

#include <fcntl.h>
#include <sys/stat.h>

namespace signet::gateway {
namespace {

std::string staged_name(const new_file& file) { return file.path.string() + ".new-restore"; }

bool make_parents(const std::filesystem::path& of) {
  const auto parent = of.parent_path();
  const auto make = [&] { return ::mkdir(parent.c_str(), 0700) == 0 || errno == EEXIST; };
  return make() || (errno == ENOENT && parent.has_parent_path() && make_parents(parent) && make());
}

status stage_file(const new_file& file) {
  const descriptor staged{make_parents(file.path) ? ::open(staged_name(file).c_str(),
                                                           O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600)
                                                  : -1};
  if (!staged)
    return fail_with_errno("cannot create " + file.path.string(), errno);
  return write_exactly(staged, 0, file.content);
}

status flush_file_system(const std::filesystem::path& directory) {
  const descriptor opened{::open(directory.c_str(), O_RDONLY | O_CLOEXEC)};
  return opened && ::syncfs(opened.get()) == 0 ? status{}
                                               : fail_with_errno("cannot flush " + directory.string(), errno);
}

} // namespace

status create_files(const std::filesystem::path& root, std::span<const new_file> files) {
  if (files.empty())
    return {};
  status done;
  for (const auto& each : files)
    done = done.and_then([&] { return stage_file(each); });
  done = done.and_then([&] { return flush_file_system(root); });
  for (const auto& each : files) {
    if (done && ::link(staged_name(each).c_str(), each.path.c_str()) != 0 && errno != EEXIST)
      done = fail_with_errno("cannot create " + each.path.string(), errno);
    ::unlink(staged_name(each).c_str());
  }
  return done.and_then([&] { return flush_file_system(root); });
}

} // namespace signet::gateway
