#pragma once
// Learns what the gateway must know of the cluster even while no account is active: whether it has a quorum or was
// restored, who its members are, who was erased, and which keys it announces. The gateway has no identity of its own,
// so one thread stays logged in as any of the accounts. A second gateway on a copy of the home uses the same account
// and client id, so each ends the other's session.

#include "gateway/erasure_check.hpp"
#include "gateway/key_check.hpp"

namespace signet::gateway {

class cluster_watch {
public:
  cluster_watch(services& shared, account_directory& accounts);
  ~cluster_watch() { stop(); }

  void start();
  void stop();
  /// unavailable: says why. It succeeds if no account can log in, because nothing is known then. Any thread may call
  /// it, and after the start it waits up to 5 s for the first result.
  status check_quorum();

private:
  struct cluster_news {
    std::string members{};
    std::uint64_t restored_ms = 0;
    SIGNET_JSON_FIELDS(members, restored_ms)
  };

  void run();
  /// Returns the pause before the next step.
  std::chrono::milliseconds step();
  status log_in_and_poll();
  status poll(client_core::client& node);
  status probe(client_core::client& node);
  void take_news(const cluster_news& news);
  void check_accounts();
  void note_refusal(const error& why);
  void note_takeover();
  void begin_poll();
  void publish(status result);

  services& shared_;
  account_directory& accounts_;
  node_access access_;
  erasure_check erasures_;
  key_check keys_{access_};
  account_handle_ptr account_;
  std::unique_ptr<account_connection> connection_;
  std::uint64_t subscribed_generation_ = 0;
  std::string members_; // a digest
  bool has_new_members_ = false;
  std::uint64_t restored_ms_ = 0;
  std::size_t account_number_ = 0;
  std::size_t refusals_ = 0; // of logins in a row
  deadline next_erasure_check_{}, next_sweep_{}, next_probe_{};

  std::mutex mutex_;
  std::optional<status> quorum_;
  std::optional<deadline> polling_since_;
  fiber_pool thread_{1, 1};
};

} // namespace signet::gateway
