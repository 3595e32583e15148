#pragma once
// One run of the gateway: its real accounts, senders, receivers and store, without threads. Destroying it is a crash.

#include "gateway/service/account.hpp"
#include "tests/gateway_simulation/model_cluster.hpp"

namespace signet::gateway::simulation {

/// It commits after a seeded delay, and a crash loses what it has not committed.
class delayed_store final : public store {
public:
  explicit delayed_store(event_loop& loop) : loop_{loop} {}
  void flush() override;
  bool is_full = false;

private:
  void submit(change what, std::function<void()> on_durable) override;
  std::uint64_t find_free_bytes() const override { return is_full ? 0 : 1 << 30; }

  event_loop& loop_;
  std::vector<change> changes_;
  std::vector<std::function<void()>> waiters_;
  std::uint64_t commits_ = 0;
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
  void commit(std::vector<row_change> changes) override;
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
  gateway_process(model_cluster& of, const node_access& to, const std::vector<account_config_ptr>& configs);
  ~gateway_process() { cluster.loop.kill_jobs(); }

  model_cluster& cluster;
  const node_access& access;
  delayed_store disk{cluster.loop};
  peer_names names{access.home.owner().directory()};
  metrics counts;
  std::atomic<bool> is_stopping{false};
  std::map<std::string, std::shared_ptr<hosted_account>> accounts;
};

/// What the simulated clients can reach.
struct surroundings {
  event_loop& loop;
  ledger& records;
  std::unique_ptr<gateway_process> gateway{}; ///< null while it is down

  std::shared_ptr<hosted_account> find(const std::string& name) const {
    return gateway ? gateway->accounts.at(name) : nullptr;
  }
};

} // namespace signet::gateway::simulation
