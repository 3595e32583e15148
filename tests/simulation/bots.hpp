#pragma once
// BOT SEAT: the product's bot core on one node, in one of its lives. Its program is played: it answers each message
// once, fails now and then, and takes its process with it. While there are faults, a node believes at times that it
// leads, and old entries come again: whatever they say, each message is answered once. The seat of the workload runs a
// real program. Turns run in the hosts of executors.hpp.

#include "actors/bots/bot_core.hpp"
#include "actors/bots/stored_bot.hpp"
#include "tests/simulation/executors.hpp"

namespace signet::simulation {

class bot_seat : public std::enable_shared_from_this<bot_seat> {
public:
  bot_seat(world& in, std::size_t node, std::uint64_t life, workload* runs = nullptr);

  /// A turn of the node is through.
  void turned(const shown& now, bool leads_surely);

private:
  void feed(bot_event event);
  void feed_later(micros after, bot_event event);
  void tick();
  void tell_who_leads();
  void carry_out(const propose_for_bot& order);
  void carry_out(const start_bot_host& order);
  void carry_out(const stop_bot_host& order) {
    has_stopped_own_host_ = hosts_->stop(order.host) || has_stopped_own_host_;
  }
  void carry_out(const check_bot_host& order) { hosts_->check(order); }
  void carry_out(const run_bot_turn& order) { hosts_->run(order, reads_.request_for(order)); }
  void carry_out(const run_bot_step& order) { hosts_->run_step(order); }
  void carry_out(const send_bot_progress&) {}
  void carry_out(const answer_bot_checkpoint& order) { hosts_->answer_checkpoint(order); }
  void carry_out(const fetch_for_bot& order);
  void carry_out(const tell_of_bot& order) const;
  void carry_out(const wake_bot_at& order);
  bots::turn_result run(const bots::turn_request& asked);
  void pass_on_orders(log_index after);

  world& world_;
  std::size_t node_;
  workload* workload_; ///< null: this is the seat of the played bot
  const character& who_;
  chance how_;
  stored_bot reads_;
  bot_core core_;
  std::shared_ptr<executors> hosts_;
  bool has_stopped_own_host_ = false; ///< in this step of the core
  std::deque<bot_event> events_;
  bool feeding_ = false, leads_ = false, believes_ = false;
  std::uint64_t told_ = 0; ///< in which term it leads, as it was told; 0: it does not
  std::uint64_t term_ = 0, wakes_ = 0;
  log_index applied_{};
  shared_bytes said_; ///< proposed last
};

} // namespace signet::simulation
