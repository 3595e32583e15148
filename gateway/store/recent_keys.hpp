#pragma once
// The deduplication keys of accepted messages that are on their way into the store. A client need not wait for that
// commit, because a crash leaves the key in the tag of its waiting message (deduplication.hpp).

#include "gateway/accounts/settings.hpp"

#include <mutex>
#include <utility>

namespace signet::gateway {

struct accepted_key {
  digest fingerprint;
  signet::link link;
  bool is_private = false;
  std::string reply{};     ///< as JSON, which says so if it was deleted; only find_key() sets it
  bool is_damaged = false; ///< the message was accepted, and nothing else is known
};

/// Thread-safe.
class recent_keys {
public:
  void add(const account_id& account, const std::string& name, const accepted_key& what) {
    const std::lock_guard lock{mutex_};
    keys_[{account, name}] = what;
  }

  std::optional<accepted_key> find(const account_id& account, const std::string& name) const {
    const std::lock_guard lock{mutex_};
    const auto found = keys_.find({account, name});
    return found == keys_.end() ? std::nullopt : std::optional{found->second};
  }

  /// These two are for the store's thread. The keys that it has written are dropped when their transaction is visible.
  void note_written(const account_id& account, const std::string& name) { written_.emplace_back(account, name); }
  void note_visible() {
    const std::lock_guard lock{mutex_};
    for (const auto& each : std::exchange(written_, {}))
      keys_.erase(each);
  }

private:
  using key_name = std::pair<account_id, std::string>;

  mutable std::mutex mutex_;
  std::map<key_name, accepted_key> keys_;
  std::vector<key_name> written_;
};

} // namespace signet::gateway
