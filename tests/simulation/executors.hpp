#pragma once
// EXECUTORS: the hosts that one runner has started, on its own node and on others.
//
// Orders and results travel in order, with the delays of the network. They wait while a path is cut or a node is
// paused, and a few are lost. The runner is told that a host is lost when its node falls silent or its link ends. The
// host does not know that, so its results still arrive, often while another host runs a later turn of the same actor.

#include "actors/bots/scheduler/bot_ports.hpp"
#include "handler_store.hpp"
#include "tests/simulation/world.hpp"

namespace signet::simulation {

class executors : public std::enable_shared_from_this<executors> {
public:
  struct program {
    std::function<bots::turn_result(const bots::turn_request&)> run_turn;
    std::function<bots::handler_store::prepared_step(bots::turn_request)> prepare_step;
  };

  /// `tell` passes an event to the runner on `node`. Only a program with a short timeout can bear `loses_frames`.
  executors(world& in, std::size_t node, chance& how, bool loses_frames, std::function<void(bot_event)> tell);

  void start(const start_bot_host& order, program runs);
  /// Whether the host was on the runner's own node.
  bool stop(std::uint64_t id);
  void run(const run_bot_turn& order, bots::turn_request request);
  /// A step may be slow or end its process, and it ignores the request to stop. The turn that is offered with it may be
  /// ignored, be late, or end the process.
  void run_step(const run_bot_step& order);
  void check(const check_bot_host& order);
  void answer_checkpoint(const answer_bot_checkpoint& order);
  /// Failure detection, which now and then is wrong or drains a node. Call it regularly.
  void watch_nodes();

private:
  struct host {
    std::uint64_t id = 0;
    std::size_t node = 0;
    std::uint64_t life = 0, connection = 0; ///< of that node, and of the link to it
    program runs;
    bool is_alive = true;
    std::set<std::uint64_t> turns{};
    std::map<std::uint64_t, std::pair<bots::turn_request, bot_turn_ended>> at_checkpoint{};
  };
  using host_ptr = std::shared_ptr<host>;
  /// One direction between the runner and another node.
  struct stream {
    std::deque<std::function<void()>> blocked;
    micros last_arrival = 0;
  };
  struct peer {
    stream to_it, from_it;
    micros heard_at = 0;
    bool is_drained = false;
  };

  void execute(const host_ptr& where, const bots::turn_request& request, bool dies);
  void finish_step(const host_ptr& where, const bots::handler_store::prepared_step& step);
  void kill(const host_ptr& where);
  void ask_for_checkpoint(const host_ptr& where, bots::turn_request request, const bot_turn_ended& if_declined);
  void receive_result(const host& from, const permalink& actor, bot_turn_ended result);
  void lose_hosts(std::size_t node, bool is_silent);

  /// Runs `what` on the node of a host after a while, unless the host has ended by then.
  void in_host(const host_ptr& where, micros after, std::function<void()> what);
  void to_host(const host_ptr& where, std::function<void()> what);
  void to_runner(const host& from, std::function<void()> what);
  void send(std::size_t from, std::size_t to, std::function<void()> what);
  void flush(std::size_t from, std::size_t to);
  stream& stream_between(std::size_t from, std::size_t to);
  bool is_frame_lost(const host& of);

  world& world_;
  std::size_t node_;
  chance& how_;
  bool loses_frames_;
  std::function<void(bot_event)> tell_;
  micros silence_max_;                      ///< then a node counts as lost
  std::map<std::uint64_t, host_ptr> hosts_; ///< that the runner still uses
  std::vector<peer> peers_;
  std::optional<std::vector<std::string>> listed_;
  std::multimap<permalink, bot_turn_ended> overtaken_; ///< stale results that wait for the next turn of their actor
};

} // namespace signet::simulation
