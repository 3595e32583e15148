#include "gateway/replication/mirror_index.hpp"

#include "messages/envelope/labels.hpp"

#include <ranges>

namespace signet::gateway {
namespace {

constexpr std::size_t mirrored_bytes_max = 512 << 10;

std::string identity_prefix(const std::string& name) { return "identities/" + name + "/"; }

} // namespace

std::uint64_t mirror_index::index_of(const std::string& path) const {
  const auto found = files.find(path);
  return found == files.end() ? 0 : found->second.index;
}

std::string hash_of_file(bytes_view content) { return hash(label::state, content).hex().substr(0, 32); }

std::string account_path(const std::string& name) { return "accounts/" + name + ".json"; }

std::string account_of_path(const std::string& path) {
  const auto parts = path | std::views::split('/') | std::ranges::to<std::vector<std::string>>();
  std::string out;
  if (parts.size() == 2 && parts[0] == "accounts" && path.ends_with(".json"))
    out = parts[1].substr(0, parts[1].rfind('.'));
  else if (parts.size() == 2 && parts[0] == "removed")
    out = parts[1].substr(parts[1].find('-') + 1);
  else if ((parts.size() == 3 || (parts.size() == 4 && parts[2] == "reading")) && parts[0] == "identities")
    out = parts.back().empty() || parts.back().starts_with('.') ? "" : parts[1];
  return is_account_name(out) ? out : std::string{};
}

result<home_comparison> home_comparison::begin(const gateway_home& home, const mirror_index& index) {
  return home.read_removals().transform([&](const std::map<account_id, std::string>& removals) {
    home_comparison out{home, index};
    for (const auto& [id, name] : removals)
      out.removals_.emplace(name, "removed/" + id.hex() + "-" + name);
    return out;
  });
}

result<std::set<std::string>> home_comparison::account_names() const {
  return home_.account_names().transform([&](const std::vector<std::string>& names) {
    std::set<std::string> out{names.begin(), names.end()};
    out.insert_range(removals_ | std::views::keys);
    out.insert_range(index_.files | std::views::keys | std::views::transform(account_of_path));
    out.erase("");
    return out;
  });
}

/// An account whose file is invalid keeps the one in the cluster.
result<std::map<std::string, bytes>> home_comparison::read_files(const std::string& name,
                                                                 const account_config* saved) const {
  std::map<std::string, bytes> out;
  const auto identity = home_.directory() / identity_prefix(name);
  auto files = list_directory(identity);
  const auto keys = list_directory(identity / "reading");
  if (!files || !keys)
    return std::unexpected(files ? keys.error() : files.error());
  files->append_range(*keys);
  if (saved != nullptr)
    out[account_path(name)] = to_bytes(as_bytes(account_file_text(saved->settings)));
  else if (home_.load(name))
    files->push_back(home_.account_file(name));
  for (auto [each, end] = removals_.equal_range(name); each != end; ++each)
    out[each->second] = {};
  for (const auto& each : *files) {
    const auto path = each.lexically_relative(home_.directory()).string();
    if (std::error_code absent; account_of_path(path).empty() || each.filename().string().contains(".new-") ||
                                !std::filesystem::is_regular_file(each, absent))
      continue;
    auto content = read_file(each, mirrored_bytes_max);
    if (!content)
      return std::unexpected(content.error());
    out[path] = std::move(*content);
  }
  return out;
}

/// An encryption key is deleted some time after a note of its end.
bool home_comparison::is_deleted_on_purpose(const std::string& name, const std::string& path) const {
  std::error_code absent;
  const auto account = home_.load(name);
  if (removals_.contains(name) && !account && account.error().code == ec::not_found)
    return path == account_path(name) || !std::filesystem::exists(home_.directory() / identity_prefix(name), absent);
  return path.ends_with(".ended") || index_.files.contains(path + ".ended");
}

result<file_changes> home_comparison::find_changes(const std::string& name, const account_config* saved) {
  auto files = read_files(name, saved);
  if (!files)
    return std::unexpected(files.error());
  const auto prefix = identity_prefix(name);
  const auto first = index_.files.find(prefix + "v1");
  const auto in_cluster = [&](const std::string& path) { return index_.files.find(path); };
  if (first == index_.files.end() && !files->contains(account_path(name)) && !removals_.contains(name))
    return {}; // it is being added

  file_changes out;
  std::vector<std::string> known{account_path(name)};
  for (auto each = index_.files.lower_bound(prefix); each != index_.files.end() && each->first.starts_with(prefix);
       ++each)
    known.push_back(each->first);
  for (const auto& path : known) {
    if (files->contains(path) || !index_.files.contains(path))
      continue;
    if (is_deleted_on_purpose(name, path))
      out.push_back({path, permalink::parse(in_cluster(path)->second.owner).value_or(permalink{})});
    else if (std::error_code absent; !std::filesystem::exists(home_.directory() / path, absent))
      missing.push_back(path);
  }

  std::erase_if(*files, [&](const auto& each) {
    return index_.files.contains(each.first) && in_cluster(each.first)->second.hash == hash_of_file(each.second);
  });
  const auto identity = files->empty() ? fail(ec::not_found) : home_.identities(name).load(name);
  if (!identity)
    return identity.error().code == ec::not_found ? result<file_changes>{out} : std::unexpected(identity.error());
  if (first != index_.files.end() && first->second.owner != identity->who().hex())
    return fail(ec::already_exists, "the cluster has another identity under the name " + name);
  for (auto& [path, content] : *files)
    out.push_back({path, identity->who(), std::move(content)});
  return out;
}

} // namespace signet::gateway
