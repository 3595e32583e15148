#pragma once
// The leader's side of placement: a session with the runner of the same bot on each other node. It carries out the
// orders of bot_core for hosts there, and turns what comes back into events. It also copies the status and the log of
// the bot to those nodes, so that any of them can show both.

#include "actors/bots/hosting/bot_log.hpp"
#include "actors/bots/hosting/bot_services.hpp"

#include <map>
#include <set>

namespace signet {

/// For the runner's thread. It never calls back into the core: the runner fetches events with take_events().
class remote_hosts {
public:
  /// `services` and `log` outlive it. `said` is given each line that a host on another node logs.
  using line_sink = std::function<void(const std::string& node, std::string line)>;
  remote_hosts(const bot_services& services, std::string bot, const bot_log& log, line_sink said);

  /// Ends all sessions. `term` is 0 if this node does not lead.
  void lead(std::uint64_t term);
  struct cluster_view {
    std::vector<std::string> members; ///< without this node
    bool is_trusted = false;          ///< the program runs within the node
  };
  /// Once in each executor_tick, while this node leads.
  void tick(const cluster_view& cluster, const std::string& status);
  void receive(const std::string& node, const executor_frame& frame);
  std::vector<bot_event> take_events() { return std::exchange(events_, {}); }

  void start(const start_bot_host& order);
  /// These do nothing for a host that is not here.
  void stop(std::uint64_t host);
  void run(std::uint64_t host, bots::turn_request request, std::uint64_t cpu_ms_max);
  void answer_checkpoint(const answer_bot_checkpoint& order);
  void check(const check_bot_host& order);

  /// For each other member, why it takes no turns; empty: it does.
  std::map<std::string, std::string> reasons() const;

private:
  struct peer {
    std::optional<executor_session> session;
    bool is_heard = false, drains = false, has_other_variables = false;
    std::string failure = "it has not answered yet";
    std::string status_sent;
    std::uint64_t lines_sent = 0;
  };
  struct open_run {
    bots::turn_request request; ///< a result leaves out what follows from it
    steady_ms since{};
  };
  struct host {
    std::string node;
    std::map<std::uint64_t, open_run> runs{};
  };

  void tick(const std::string& node, peer& with, const std::string& status);
  void take(const std::string& node, peer& from, executor_message message);
  void take_result(host& from, const executor_message& message);
  void send(std::string node, const executor_message& message);
  void close_if_failed(const std::string& node, peer& with);
  void close(const std::string& node, peer& with, const std::string& why);
  std::string reason(const peer& of) const;
  void announce_nodes();
  std::uint64_t draw() const;

  const bot_services& services_;
  const std::string bot_;
  const bot_log& log_;
  const line_sink said_;
  const std::uint64_t variables_;
  std::uint64_t term_ = 0;
  std::uint64_t log_id_ = 0, lines_before_term_ = 0; // the others have those lines from earlier leaders
  cluster_view cluster_;
  std::map<std::string, peer> peers_;
  std::map<std::uint64_t, host> hosts_;
  std::vector<std::string> announced_;
  std::vector<bot_event> events_;
};

} // namespace signet
