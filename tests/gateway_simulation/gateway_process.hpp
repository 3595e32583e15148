#pragma once
// One run of the gateway: its real accounts, senders, receivers and store, without threads. Destroying it is a crash.

#include "gateway/replication/standby.hpp"
#include "gateway/service/account.hpp"
#include "tests/gateway_simulation/model_cluster.hpp"

namespace signet::gateway::simulation {

/// It commits after a seeded delay, and a crash loses what it has not committed.
class delayed_store final : public store {
public:
  explicit delayed_store(event_loop& loop) : loop_{loop} {}
  bool is_full = false;

private:
  void submit(pending_change what) override;
  void wait_until(stage reached) override;
  std::uint64_t find_free_bytes() const override { return is_full ? 0 : 1 << 30; }

  event_loop& loop_;
  std::vector<pending_change> changes_;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>();
};

class gateway_process;

class hosted_account final : public account_outputs, public std::enable_shared_from_this<hosted_account> {
public:
  hosted_account(gateway_process& in, account_config_ptr config);
  void start();
  /// Inputs arrive in the order of these calls.
  void post(account_input what);
  /// Whether the store has this payload among the refused publishes.
  bool has_set_aside(std::string_view payload) const;

private:
  void send(send_request request) override;
  void read(read_request request) override;
  void post_webhook(received_ptr message) override;
  void close_receiver() override { receiver_.reset(); }
  void show_presence(presence_request request) override {
    post_later(loop_.up_to(50ms), presence_shown{request.is_online, {}});
  }
  void commit(std::vector<row_change> changes, bool is_awaited, std::function<void()> then) override;
  std::function<void()> make_topic_waker() override {
    return [this] { post(input::topics_readable{}); };
  }
  void wake_at(deadline time) override;
  void post_later(milliseconds delay, account_input what);

  gateway_process& process_;
  event_loop& loop_;
  const account_config_ptr config_;
  deadline last_input_{};
  message_sender sender_;
  std::optional<message_receiver> receiver_;
  std::optional<account> account_;
};

class gateway_process {
public:
  /// With a name, it is replicated, and has no accounts until it has taken the lease.
  gateway_process(model_cluster& of, const node_access& to, const std::vector<account_config_ptr>& configs,
                  const std::string& name);
  ~gateway_process() { cluster.loop.kill_jobs(); }

  model_cluster& cluster;
  const node_access& access;
  const std::shared_ptr<model_link> link = std::make_shared<model_link>(cluster);
  const row_codec codec{access.home.load_key().value()};
  std::shared_ptr<cluster_replica> replica;
  bool has_failed = false; ///< to load its state
  delayed_store disk{cluster.loop};
  peer_names names{access.home.owner().directory()};
  metrics counts;
  std::atomic<bool> is_stopping{false};
  std::shared_ptr<topic_exchange> topics; ///< null until the store is open
  std::map<std::string, std::shared_ptr<hosted_account>> accounts;

private:
  void take_over(const std::string& name, const std::vector<account_config_ptr>& configs);
  void erase_unused_topics();
  void start_accounts(const std::vector<account_config_ptr>& configs);
};

/// What the simulated clients can reach.
struct surroundings {
  event_loop& loop;
  ledger& records;
  std::unique_ptr<gateway_process> gateway{}; ///< null while it is down

  std::shared_ptr<hosted_account> find(const std::string& name) const {
    return gateway && gateway->accounts.contains(name) ? gateway->accounts.at(name) : nullptr;
  }
};

} // namespace signet::gateway::simulation
