#pragma once
// A follower's side of placement: it runs hosts of one bot for the leader's runner. It decides nothing and writes
// nothing. Its hosts belong to one session, and end with it.

#include "actors/bots/hosting/bot_log.hpp"
#include "actors/bots/hosting/host_factory.hpp"

#include <map>

namespace signet {

/// For the runner's thread.
class bot_executor {
public:
  /// Runs a task on the runner's thread. It is called from any thread.
  using poster = std::function<void(std::function<void()>)>;
  /// `services`, `factory` and `log` outlive it.
  bot_executor(const bot_services& services, const std::string& bot, host_factory& factory, bot_log& log, poster post);

  /// The newest term that this node knows. A leader of an earlier one is not served.
  void follow(std::uint64_t term);
  /// May throw storage_failure.
  void receive(const std::string& node, const executor_frame& frame);
  /// Once in each executor_tick.
  void tick();
  /// Asks the leader to send no more turns. True: the leader has stopped all hosts here.
  bool drain();
  /// Gives a line to the leader, which copies it to every log. False: there is no session.
  bool forward_line(const std::string& line);
  /// As the leader has sent it; empty: there is no session.
  const std::string& leader_status() const { return leader_status_; }

private:
  struct open_run {
    bots::turn_request request; ///< a result leaves out what follows from it
    std::uint64_t since_ms = 0; ///< by awake_ms()
  };
  struct host {
    local_host process;
    std::map<std::uint64_t, open_run> runs{};
  };

  void open(const std::string& node, const executor_frame& frame);
  void close();
  void take(const executor_message& message);
  void start(const executor_message& order);
  void run(host& where, const executor_message& order);
  void copy_log_line(const executor_message& message);
  host_listener listener(std::uint64_t id);
  void send_result(std::uint64_t id, const bots::turn_result& result, std::chrono::milliseconds cpu);
  void send_from_host(const executor_message& message);
  void send_alive();
  std::uint64_t awake_ms();

  const bot_services& services_;
  host_factory& factory_;
  bot_log& log_;
  const poster post_;
  const std::uint64_t variables_;
  std::uint64_t term_ = 0;
  bool drains_ = false;
  std::optional<executor_session> session_;
  std::string leader_status_;
  std::uint64_t log_id_ = 0, newest_line_ = 0; // of the leader's log
  std::uint64_t lines_dropped_ = 0;
  steady_ms ticked_at_{}, looked_at_{};
  std::uint64_t awake_ms_ = 0;
  std::map<std::uint64_t, host> hosts_; // last: their threads call post_
};

} // namespace signet
