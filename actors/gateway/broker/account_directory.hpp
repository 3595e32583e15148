#pragma once
// The accounts of a running gateway. It follows their files, so commands change accounts without a restart.

#include "actors/gateway/broker/account.hpp"

namespace signet::gateway {

/// Thread-safe.
class account_directory {
public:
  struct handlers {
    std::function<void(const account_handle_ptr&)> on_added;
    std::function<void(const account_config&)> on_removed;
  };
  account_directory(services& shared, handlers tell)
      : shared_{shared}, tell_{std::move(tell)}, count_{shared.counts.accounts} {}

  /// It looks at the account's file first, so that a change takes effect with the next login. Null: no such account.
  account_handle_ptr find(const std::string& name);
  /// Follows the changes of all files, and erases the stored state of accounts that were removed.
  void scan();
  std::vector<account_handle_ptr> list();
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
  void forget(entry& removed);
  void erase_removed();

  services& shared_;
  const handlers tell_;
  std::mutex mutex_;
  std::map<std::string, entry> entries_;
  std::filesystem::file_time_type scanned_version_{};
  std::map<account_id, removal> removed_;
  bool has_swept_ = false; // the rows of accounts that were removed before this process started
  std::size_t active_ = 0;
  gauge_share count_;
};

} // namespace signet::gateway
