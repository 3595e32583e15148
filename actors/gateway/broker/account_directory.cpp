#include "actors/gateway/broker/account_directory.hpp"

#include <spdlog/spdlog.h>
#include <sys/stat.h>

namespace signet::gateway {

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
      forget(removed.mapped());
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
    forget(known);
  if (!known.handle) {
    known.handle = std::make_shared<account_handle>(*config);
    removed_.erase((*config)->id);
    count_.set(++active_);
    return tell_.on_added(known.handle);
  }
  known.handle->set_config(*config);
  known.handle->post([config = *config](account& changed) { changed.reconfigure(config); });
  spdlog::info("account_changed{}", log_field("account", name));
}

void account_directory::forget(entry& removed) {
  const auto handle = std::exchange(removed.handle, nullptr);
  if (!handle)
    return;
  const auto config = handle->config();
  handle->set_config(nullptr);
  tell_.on_removed(*config);
  removed_[config->id] = {config->name, in(std::chrono::minutes{5})};
  count_.set(--active_);
  spdlog::info("account_removed{}", log_field("account", config->name));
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
  const auto found = entries_.find(which.name);
  if (found != entries_.end() && found->second.handle && found->second.handle->config()->id == which.id)
    forget(found->second);
}

void account_directory::scan() {
  follow_files();
  erase_removed();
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
  // File times are coarse, so a recent change may be followed by another one with the same time.
  std::error_code absent;
  const auto version = std::filesystem::last_write_time(shared_.access.home.accounts(), absent);
  if (version == scanned_version_)
    return;
  auto names = shared_.access.home.account_names();
  if (!names)
    return log_warning("accounts_not_listed", {}, log_field("reason", render(names.error())));
  if (version + std::chrono::seconds{2} < std::filesystem::file_time_type::clock::now())
    scanned_version_ = version;
  for (const std::lock_guard lock{mutex_}; const auto& [name, known] : entries_)
    names->push_back(name);
  for (const auto& each : std::set<std::string>{names->begin(), names->end()})
    find(each);

  const std::lock_guard lock{mutex_};
  // The state of an account whose file is invalid must stay, and its id is not known.
  if (active_ != entries_.size() || std::exchange(has_swept_, true))
    return;
  std::set<account_id> ids;
  for (const auto& [name, known] : entries_)
    ids.insert(known.handle->config()->id);
  shared_.disk->write([ids](storage::write_txn& txn) { keep_only_accounts(txn, ids); });
}

} // namespace signet::gateway
