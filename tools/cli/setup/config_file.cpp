#include "tools/cli/setup/config_file.hpp"

#include "messages/envelope/secret_file.hpp"
#include "messages/util/sync_directory.hpp"
#include "tools/cli/client_library.hpp"

#include <cstring>
#include <grp.h>
#include <nlohmann/json.hpp>
#include <sstream>
#include <sys/stat.h>
#include <unistd.h>

namespace signet::cli {
namespace {

namespace fs = std::filesystem;

/// Without its comment, blanks and quotes.
std::string bare_line(std::string line) {
  line.erase(std::min(line.find('#'), line.size()));
  std::erase_if(line, [](char c) { return std::strchr(" \t\"'", c) != nullptr; });
  return line;
}

status check_call(int outcome, const fs::path& file) {
  return outcome == 0 ? status{}
                      : fail_explained(ec::io, "cannot write " + file.string() + ": " + std::strerror(errno));
}

fs::path with_parent_directory(const fs::path& file) {
  std::error_code reported_by_the_write;
  auto out = fs::weakly_canonical(fs::absolute(file), reported_by_the_write);
  fs::create_directories(out.parent_path(), reported_by_the_write);
  return out.empty() ? fs::absolute(file) : out;
}

} // namespace

std::string quoted_setting(const std::string& text) {
  return nlohmann::json(text).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

std::string with_setting(const std::string& config, const std::string& section, const std::string& key,
                         const std::string& content) {
  const auto heading = "[" + section + "]", assignment = key + " = " + quoted_setting(content) + "\n";
  std::string out;
  std::optional<std::size_t> place;
  bool is_inside = false;
  std::istringstream lines{config};
  for (std::string line; std::getline(lines, line);) {
    const auto bare = bare_line(line);
    if (bare.starts_with('['))
      is_inside = bare == heading;
    const bool is_replaced = is_inside && bare.starts_with(key + "=");
    if (!is_replaced)
      out.append(line).append("\n");
    if (is_replaced || bare == heading)
      place = out.size();
  }
  return place ? out.insert(*place, assignment) : out + "\n" + heading + "\n" + assignment;
}

result<std::string> with_link_key(const std::string& config, const std::string& node, const public_key& key) {
  auto out = with_setting(config, "nodes." + node, "link_key", key.hex());
  const auto settings = parse_settings(out, "cluster.conf", node, signet_environment());
  if (!settings || settings->own()->link_key != key)
    return fail(ec::configuration, "cannot set the link_key of node " + node + ". It needs a section [nodes." + node +
                                       "], a data directory of its own, and no variable that overrides the key" +
                                       (settings ? "" : ": " + settings.error().context));
  return out;
}

std::string cluster_of_config(const fs::path& file) {
  std::istringstream lines{read_settings_text(file).value_or("")};
  for (std::string line; std::getline(lines, line);)
    if (const auto bare = bare_line(line); bare.starts_with("id=") || bare.starts_with("cluster.id="))
      return bare.substr(bare.find('=') + 1);
  return {};
}

status check_config_replaceable(const fs::path& file, const std::string& cluster) {
  std::error_code ignored;
  if (const auto text = read_settings_text(file); !text && fs::is_regular_file(file, ignored))
    return std::unexpected(text.error());
  if (const auto present = cluster_of_config(file); !present.empty() && present != cluster)
    return fail(ec::configuration, file.string() + " describes the cluster " + present +
                                       ", and was not changed; move it away, or give another --config");
  return {};
}

status write_config(const fs::path& file, const std::string& text) {
  if (read_settings_text(file) == text)
    return {};
  const auto place = with_parent_directory(file);
  struct stat before {};
  const bool exists = ::stat(place.c_str(), &before) == 0;
  if (std::error_code failed;
      exists && cluster_of_config(place).empty() &&
      !fs::copy_file(place, place.string() + ".orig", fs::copy_options::skip_existing, failed) && failed)
    return fail_explained(ec::io, "cannot write " + place.string() + ".orig: " + failed.message());
  // Containers that share the file can have the same process id.
  const auto fresh = place.string() + "." + random_id<cluster_id>(system_random()).hex();
  return write_secret_file(fresh, as_bytes(text))
      .and_then([&] {
        return check_call(exists && ::geteuid() == 0 ? ::chown(fresh.c_str(), before.st_uid, before.st_gid) : 0, place);
      })
      .and_then([&] { return check_call(::chmod(fresh.c_str(), exists ? before.st_mode & 0777U : 0644), place); })
      .and_then([&] { return check_call(::rename(fresh.c_str(), place.c_str()), place); })
      .and_then([&] { return sync_directory(place.parent_path()); });
}

status write_node_secret(const fs::path& file, bytes_view content) {
  if (const auto present = read_file(file, content.size()); present && std::ranges::equal(*present, content))
    return {};
  if (std::error_code ignored; fs::exists(file, ignored))
    return fail(ec::already_exists, file.string());
  return write_secret_file(with_parent_directory(file), content).and_then([&] { return share_with_service(file); });
}

status write_credentials(const fs::path& file, const storage::s3::access& from, const std::string& profile) {
  if (std::error_code ignored; fs::exists(file, ignored))
    return {};
  return from.current_credentials().and_then([&](const storage::s3::credentials& found) -> status {
    if (!found.session_token.empty())
      return fail(ec::configuration, "these S3 credentials expire, so a node cannot keep them; write " + file.string() +
                                         " with a credential_process (docs/reference/s3.md)");
    print_warning("storing the S3 credentials of this command in " + file.string());
    const auto heading = "[" + (profile.empty() ? "default" : profile) + "]";
    return write_node_secret(file, as_bytes(heading + "\naws_access_key_id = " + found.key_id +
                                            "\naws_secret_access_key = " + found.secret + "\n"));
  });
}

status copy_authority(const fs::path& file, const storage::s3::access& from) {
  constexpr std::size_t bundle_bytes_max = 4 << 20;
  if (from.ca_file.empty())
    return {};
  const auto bundle = read_file(from.ca_file, bundle_bytes_max);
  if (!bundle)
    return fail(ec::configuration, "cannot read the certificates in " + from.ca_file + "; correct AWS_CA_BUNDLE");
  const auto written = write_node_secret(file, *bundle);
  if (!written && written.error().code == ec::already_exists)
    return fail(ec::configuration,
                file.string() + " differs from " + from.ca_file + "; move it away, or name it in AWS_CA_BUNDLE");
  return written;
}

status share_with_service(const fs::path& file) {
  const auto* group = ::geteuid() == 0 ? ::getgrnam("signet") : nullptr;
  return check_call(
      group != nullptr && (::chown(file.c_str(), 0, group->gr_gid) != 0 || ::chmod(file.c_str(), 0640) != 0) ? -1 : 0,
      file);
}

status hand_over_data(const fs::path& data) {
  struct stat own {
  }, parent{};
  if (::geteuid() != 0 || ::lstat(data.c_str(), &own) != 0 || !S_ISDIR(own.st_mode) ||
      ::stat((data / "..").c_str(), &parent) != 0)
    return {};
  const auto& owner = own.st_uid != 0 ? own : parent;
  if (owner.st_uid == 0)
    return {};
  for (const auto& each : fs::recursive_directory_iterator{data})
    if (auto changed = check_call(::lchown(each.path().c_str(), owner.st_uid, owner.st_gid), each.path()); !changed)
      return changed;
  return check_call(::lchown(data.c_str(), owner.st_uid, owner.st_gid), data);
}

} // namespace signet::cli
