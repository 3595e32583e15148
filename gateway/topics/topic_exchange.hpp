#pragma once
// Passes publishes from one account to the others (docs/decisions/0056-topics-across-accounts.md).
//
// A message is stored in the commit of its publisher, if it is retained or a persistent session may need it.
// Subscribers get it once that commit is durable, and all in the same order. Its row is erased when no queue refers to
// it any longer. While an account with persistent sessions has no actor, nobody knows what it needs, so everything is
// kept for it.

#include "gateway/topics/filter_tree.hpp"
#include "gateway/topics/topic_log.hpp"
#include "messages/seams.hpp"

#include <deque>
#include <mutex>

namespace signet::gateway {

/// A client is not read while the exchange holds its `credit`, so it cannot publish faster than the accounts take that.
struct topic_publish {
  local_message_ptr message;
  std::shared_ptr<void> credit{};
};

/// Thread-safe.
class topic_exchange {
public:
  topic_exchange(store& disk, const clock_source& clock, metrics& counts);

  /// For an account that is served, before its actor starts and after each change of its settings.
  void configure(const account_config_ptr& account);
  /// Its messages, and those that its sessions have queued, are kept.
  void stop_serving(const account_id& account);
  /// Nobody gets its messages from now on.
  void remove(const account_id& account);
  /// Call it about once a second, after all accounts are configured.
  void erase_unused();

  /// Its arguments are further rows of the account's commit, and what to call once that is durable. It returns false if
  /// it will not call that, because nothing must be awaited.
  using committer = std::function<bool(std::vector<row_change>, std::function<void()>)>;
  void publish(const account_id& from, std::vector<topic_publish> messages, const committer& commit);
  bool needs_row(const local_message& message);
  /// quota: the account retains too much.
  status check_retained(const account_id& from, const local_message& message);
  std::vector<local_message_ptr> find_retained(std::string_view filter);
  /// Null: it has been erased.
  local_message_ptr find(std::uint64_t position);

  /// `subscription` may be shared. It stays durable until it ends.
  void subscribe(const account_id& account, const std::string& subscription, bool is_durable);
  void unsubscribe(const account_id& account, const std::string& subscription);
  void unsubscribe_all(const account_id& account);
  /// The account gets the stored messages after this position, and all new ones. `wake` is called when the first of
  /// them waits, and must not call the exchange.
  void attach(const account_id& account, std::optional<std::uint64_t> after, std::function<void()> wake);
  /// Call it before the account's queues are destroyed.
  void detach(const account_id& account, bool has_position);

  struct taken {
    std::vector<topic_publish> messages;
    std::uint64_t position = 0; ///< the account has now had everything up to here
  };
  taken take(const account_id& account);

private:
  struct member {
    topic_source_ptr source;
    bool is_served = false;
    std::map<std::string, bool> subscriptions{}; // whether each is durable
    std::function<void()> wake{};                // null while it has no actor
    std::vector<topic_publish> waiting{};
    std::uint64_t last_given = 0; // the number of a message, so that several filters give it once
  };
  using subscription_key = std::pair<member*, std::string>;
  struct commit_in_progress {
    std::vector<topic_publish> messages;
    bool is_durable = false;
  };

  member& find_member(const account_id& account);
  void end_subscription(member& of, const std::string& subscription);
  void end_subscriptions(member& of);
  bool must_store(const local_message& message);
  void give_durable();
  void give(const topic_publish& what);
  void write(std::vector<row_change> rows);

  store& disk_;
  const clock_source& clock_;
  metrics& counts_;
  std::mutex mutex_;
  topic_log log_;
  std::map<account_id, member> members_;
  filter_tree<std::set<subscription_key>> subscriptions_, durable_subscriptions_;
  /// For accounts without an actor: the position up to which they may need messages.
  std::map<account_id, std::uint64_t> pins_;
  std::deque<commit_in_progress> commits_;
  std::uint64_t given_position_ = 0, given_count_ = 0;
  wall_ms next_expiry_check_{};
};

} // namespace signet::gateway
