#include "gateway/service/account_directory.hpp"

#include "gateway/store/stored_accounts.hpp"

#include <spdlog/spdlog.h>
#include <sys/stat.h>

namespace signet::gateway {
namespace {

using directory_version = std::filesystem::file_time_type;

/// Nothing: the directory has not changed. Otherwise, what to remember once it has been read.
std::optional<directory_version> find_new_version(const std::filesystem::path& directory, directory_version known) {
  std::error_code absent;
  const auto version = std::filesystem::last_write_time(directory, absent);
  if (version == known)
    return std::nullopt;
  // File times are coarse, so a recent change may be followed by another one with the same time.
  return version + std::chrono::seconds{2} < directory_version::clock::now() ? version : directory_version{};
}

} // namespace

account_directory::account_directory(services& shared, handlers tell) : shared_{shared}, tell_{std::move(tell)} {
  for (const auto& each : read_stored_accounts(shared.disk->read()))
    missing_[each->id] = each;
}

account_handle_ptr account_directory::find(const std::string& name) {
  if (!is_account_name(name))
    return nullptr;
  const std::lock_guard lock{mutex_};
  follow_file(name);
  const auto found = entries_.find(name);
  return found == entries_.end() ? nullptr : found->second.handle;
}

void account_directory::follow_file(const std::string& name) {
  struct stat about {};
  if (::stat(shared_.access.home.account_file(name).c_str(), &about) != 0) {
    if (auto removed = errno == ENOENT ? entries_.extract(name) : decltype(entries_)::node_type{})
      stop_serving(removed.mapped());
    return;
  }
  auto& known = entries_[name];
  const std::array<std::int64_t, 3> version{static_cast<std::int64_t>(about.st_ino), about.st_ctim.tv_sec,
                                            about.st_ctim.tv_nsec};
  if (known.file_version == version)
    return;
  const auto config = shared_.access.home.load(name);
  if (!config)
    return log_warning("account_file_invalid", log_field("account", name),
                       log_field("reason", render(config.error())) +
                           log_field("next", known.handle ? "correct the file; earlier settings stay in effect"
                                                          : "correct the file; until then, the account cannot log in"));
  known.file_version = version;
  if (known.handle && known.handle->config()->id != (*config)->id)
    stop_serving(known);
  shared_.topics.configure(*config);
  if (!known.handle) {
    auto& lifetime = lifetimes_.try_emplace((*config)->id, std::make_shared<account_lifetime>()).first->second;
    known.handle = std::make_shared<account_handle>(*config, lifetime);
    removed_.erase((*config)->id);
    missing_.erase((*config)->id);
    ++shared_.counts.accounts;
    shared_.disk->write([config = *config](storage::write_txn& txn) { put_account(txn, *config); });
    return tell_.on_added(known.handle);
  }
  known.handle->post(input::settings_changed{*config});
  known.handle->set_config(*config);
  spdlog::info("account_changed{}", log_field("account", name));
}

void account_directory::stop_serving(entry& known) {
  const auto handle = std::exchange(known.handle, nullptr);
  if (!handle)
    return;
  const auto config = handle->config();
  handle->set_config(nullptr);
  shared_.topics.stop_serving(config->id);
  tell_.on_removed(*handle, *config);
  missing_[config->id] = config;
  --shared_.counts.accounts;
}

void account_directory::mark_removed(const account_id& id, const std::string& name) {
  const auto found = entries_.find(name);
  if (found != entries_.end() && found->second.handle && found->second.handle->config()->id == id)
    stop_serving(found->second);
  shared_.topics.remove(id);
  if (missing_.erase(id) > 0)
    spdlog::info("account_removed{}", log_field("account", name));
  removed_[id] = {name, in(std::chrono::minutes{5})};
}

std::vector<account_config_ptr> account_directory::list_with_missing() {
  std::vector<account_config_ptr> out;
  for (const auto& each : list())
    if (auto config = each->config())
      out.push_back(std::move(config));
  for (const std::lock_guard lock{mutex_}; const auto& [id, config] : missing_)
    out.push_back(config);
  return out;
}

std::vector<account_handle_ptr> account_directory::list() {
  const std::lock_guard lock{mutex_};
  std::vector<account_handle_ptr> out;
  for (const auto& [name, known] : entries_)
    if (known.handle)
      out.push_back(known.handle);
  return out;
}

void account_directory::retire(const account_config& which) {
  const std::lock_guard lock{mutex_};
  mark_removed(which.id, which.name);
}

void account_directory::scan() {
  follow_files();
  follow_removals();
  erase_removed();
  const std::lock_guard lock{mutex_};
  const auto count = std::ssize(missing_);
  if (shared_.counts.accounts_missing.exchange(count) < count)
    log_warning("account_file_missing", log_field("account", missing_.begin()->second->name),
                " accounts=" + std::to_string(count) +
                    log_field("next", "their data is kept; restore the files, or run: signet gateway remove NAME"));
}

void account_directory::follow_removals() {
  const auto version = find_new_version(shared_.access.home.removals(), removals_version_);
  if (!version)
    return;
  const auto removals = shared_.access.home.read_removals();
  if (!removals)
    return log_warning("accounts_not_listed", {}, log_field("reason", render(removals.error())));
  removals_version_ = *version;
  for (const std::lock_guard lock{mutex_}; const auto& [id, name] : *removals)
    if (missing_.contains(id) || has_account(shared_.disk->read(), id))
      mark_removed(id, name);
}

void account_directory::erase_removed() {
  const std::lock_guard lock{mutex_};
  for (const auto& each : removed_)
    if (has_account(shared_.disk->read(), each.first))
      shared_.disk->write(
          [id = each.first](storage::write_txn& txn) { erase_account(txn, id); },
          [name = each.second.name] { spdlog::info("account_data_deleted{}", log_field("account", name)); });
  std::erase_if(removed_, [](const auto& each) { return in({}) > each.second.until; });
}

void account_directory::follow_files() {
  const auto version = find_new_version(shared_.access.home.accounts(), scanned_version_);
  if (!version)
    return;
  auto names = shared_.access.home.account_names();
  if (!names)
    return log_warning("accounts_not_listed", {}, log_field("reason", render(names.error())));
  scanned_version_ = *version;
  for (const std::lock_guard lock{mutex_}; const auto& [name, known] : entries_)
    names->push_back(name);
  for (const auto& each : std::set<std::string>{names->begin(), names->end()})
    find(each);
}

} // namespace signet::gateway
