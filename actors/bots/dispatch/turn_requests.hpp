#pragma once
// The requests that the node makes for turns: to HTTP services, to the file service and to queries. A turn waits here
// for all of its requests or for the first response, and then runs again.

#include "actors/bots/scheduler/conversation_queue.hpp"

namespace signet {

class turn_requests {
public:
  turn_requests(scheduler_context& context, conversation_queue& queue) : context_{context}, queue_{queue} {}

  /// Takes `what` and `result`, unless it returns why the attempt has failed.
  std::optional<std::string> send(turn_in_progress& what, bots::turn_result& result);
  void on(bot_fetched&& event);
  void forget();
  bool is_idle() const { return turns_.empty(); }

private:
  struct waiting_turn {
    turn_in_progress what;
    bots::failure_rule rule;
    bool needs_all = true;
    std::size_t open = 0;
    struct failure {
      std::string text, outage;
      bool is_final = false; ///< another attempt could only repeat the request
    };
    std::optional<failure> failed{};
    std::uint64_t retry_after_ms = 0;
  };
  struct request {
    std::uint64_t turn = 0;
    std::string name, url;
  };

  /// Whether the response is now among the outside calls of the turn. Otherwise the failure is noted.
  static bool record(waiting_turn& to, const request& asked, bot_fetched event);
  void checkpoint_response(turn_in_progress& what);
  void fail(waiting_turn turn);

  scheduler_context& context_;
  conversation_queue& queue_;
  std::map<std::uint64_t, waiting_turn> turns_;
  std::map<std::uint64_t, request> requests_;
};

} // namespace signet
