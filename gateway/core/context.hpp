#pragma once
// What the parts of an account share. An account only decides: it never blocks, reads time and randomness from here,
// and asks for everything else through account_outputs. The results come back as inputs (service/account_input.hpp).

#include "gateway/relay/presence_session.hpp"
#include "gateway/relay/receiver.hpp"
#include "gateway/relay/sender.hpp"
#include "gateway/runtime/monitoring.hpp"
#include "gateway/store/packed_row.hpp"
#include "gateway/topics/topic_exchange.hpp"

namespace signet::gateway {

using client_core::deadline;

class account_outputs {
public:
  virtual ~account_outputs() = default;
  /// Each of these is not called again before its result: send_round, read_result, presence_shown and
  /// webhook_answered.
  virtual void send(send_request request) = 0;
  virtual void read(read_request request) = 0;
  virtual void show_presence(presence_request request) = 0;
  virtual void post_webhook(received_ptr message) = 0;
  /// The next read() starts at the cursor, with a new connection.
  virtual void close_receiver() = 0;
  /// In one transaction. If it is awaited, the result is commit_finished, and `then` is called before that, even if
  /// the account has ended. It may be null. Otherwise the commit may wait for other changes.
  virtual void commit(std::vector<row_change> changes, bool is_awaited, std::function<void()> then) = 0;
  /// Returns a function that any thread may call. Its result is topics_readable.
  virtual std::function<void()> make_topic_waker() = 0;
  /// The result is timer_fired.
  virtual void wake_at(deadline time) = 0;
};

/// Of the whole gateway. All of it outlives the accounts.
struct account_environment {
  const clock_source& clock;
  random_source& random;
  const store& disk;
  topic_exchange& topics;
  peer_names& names;
  metrics& counts;
  const std::atomic<bool>& is_stopping; ///< no new work is taken
  std::int64_t idle_senders_max;        ///< accounts that keep their connection for sending between messages
  std::size_t unsettled_max = 40'000;   ///< messages of one inbox in memory
  /// Roughly the descriptors that connections may use, and how many an account needs besides those of its clients.
  std::int64_t descriptors_max = INT64_MAX;
  std::function<std::size_t()> descriptors_of_account = [] { return 0; };
};

class account_context {
public:
  account_context(const account_environment& in, account_config_ptr settings, account_outputs& to)
      : shared{in}, config{std::move(settings)}, out{to} {}

  const account_environment shared;
  account_config_ptr config;
  account_outputs& out;
  struct presence_facts {
    bool is_watched = false; ///< by a bot to which the account has sent
    bool has_sent = false;   ///< since the device_state has last looked
    bool is_opening = false; ///< messages wait, so that a bot does not get one from an account that seems offline
  } presence;

  std::string subject() const { return log_field("account", config->name); }
  /// It has 63 bits, so that a counter can start with it.
  std::uint64_t random_number() const { return read_u64(random_id<token_nonce>(shared.random).raw.data()) / 2; }

  deadline now() const { return deadline{std::chrono::milliseconds{value(shared.clock.steady())}}; }
  wall_ms wall() const { return shared.clock.wall(); }
  /// If it is not, the account is woken then, or earlier. Ask again on each advance.
  bool is_due(deadline time);
  void set_timer();
  void note_timer(deadline time) { timers_.erase(time); }

  bytes key(bytes_view rest) const { return row_key(config->id, rest); }
  /// The changes until the next commit() are made together.
  void put(storage::table_ref where, bytes key, bytes value) {
    add_change({row_change::kind::put, where, std::move(key), std::move(value)});
  }
  void erase(storage::table_ref where, bytes key) { add_change({row_change::kind::erase, where, std::move(key)}); }
  void erase_prefix(storage::table_ref where, bytes prefix) {
    add_change({row_change::kind::erase_prefix, where, std::move(prefix)});
  }
  /// An empty value erases it. See packed_row.hpp.
  void put_packed(storage::table_ref where, bytes key, std::uint64_t number, bytes_view value) {
    change_packed(changes_, where, std::move(key), number, value);
    is_awaited_ = true;
  }
  /// The other accounts get it when the next commit is durable.
  void share(topic_publish what) { to_share_.push_back(std::move(what)); }
  const std::vector<topic_publish>& to_share() const { return to_share_; }
  /// Unless they are awaited, no packet waits for them, and they do not count as a commit.
  void add_changes(std::vector<row_change> changes, bool are_awaited);
  /// Returns the number of a commit that makes all changes so far durable.
  std::uint64_t commit_everything();
  bool has_changes() const { return !changes_.empty() || is_awaited_ || !to_share_.empty(); }
  void commit();
  void finish_commit();
  /// Commits are numbered from 1, and finish in that order.
  std::uint64_t last_commit() const { return last_commit_; }
  bool is_durable(std::uint64_t commit) const { return commit <= finished_commits_; }

private:
  void add_change(row_change what) {
    changes_.push_back(std::move(what));
    is_awaited_ = true;
  }
  /// Returns whether the commit is awaited.
  bool commit_changes(std::function<void()> then);

  std::vector<row_change> changes_;
  std::vector<topic_publish> to_share_;
  bool is_awaited_ = false;
  std::uint64_t last_commit_ = 0, finished_commits_ = 0;
  deadline wanted_timer_ = deadline::max();
  std::set<deadline> timers_; // that are set
};

} // namespace signet::gateway
