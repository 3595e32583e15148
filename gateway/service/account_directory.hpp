#pragma once
// The accounts of a running gateway. It follows their files, so commands change accounts without a restart.
//
// An account whose file is missing is not served, and keeps its data. Only a recorded removal or an erasure deletes
// that.

#include "gateway/service/account_handle.hpp"
#include "gateway/service/services.hpp"

namespace signet::gateway {

/// Thread-safe.
class account_directory {
public:
  struct handlers {
    std::function<void(const account_handle_ptr&)> on_added;
    std::function<void(const account_handle&, const account_config&)> on_removed;
  };
  account_directory(services& shared, handlers tell);

  /// It looks at the account's file first, so that a change takes effect with the next login. Null: no such account.
  account_handle_ptr find(const std::string& name);
  /// Follows the changes of all files, and erases the stored state of accounts that were removed.
  void scan();
  std::vector<account_handle_ptr> list();
  /// Also those that have data in the store and no usable file.
  std::vector<account_config_ptr> list_with_missing();
  /// Treats the account as removed, until its file changes or the gateway starts again.
  void retire(const account_config& which);

private:
  struct entry {
    std::array<std::int64_t, 3> file_version{};
    account_handle_ptr handle; ///< null: the file has never been valid, or the account is retired
  };
  struct removal {
    std::string name;
    deadline until; ///< the account's last calls may write to the store until then
  };
  void follow_file(const std::string& name);
  void follow_files();
  void follow_removals();
  void stop_serving(entry& known);
  void mark_removed(const account_id& id, const std::string& name);
  void erase_removed();

  services& shared_;
  const handlers tell_;
  std::mutex mutex_;
  std::map<std::string, entry> entries_;
  std::filesystem::file_time_type scanned_version_{}, removals_version_{};
  std::map<account_id, removal> removed_;
  std::map<account_id, account_config_ptr> missing_;
  /// An account that returns waits for the jobs of its last actor.
  std::map<account_id, std::shared_ptr<account_lifetime>> lifetimes_;
};

} // namespace signet::gateway
