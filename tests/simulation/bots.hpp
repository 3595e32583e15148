#pragma once
// BOT SEAT: the product's bot core on one node, in one of its lives. Its program is played: it answers each message
// once, fails now and then, and takes its process with it. While there are faults, a node believes at times that it
// leads, and old entries come again: whatever they say, each message is answered once. The seat of the bank runs a real
// program.

#include "actors/bots/bot_core.hpp"
#include "actors/bots/stored_bot.hpp"
#include "tests/simulation/chance.hpp"
#include "tests/simulation/world.hpp"

namespace signet::simulation {

class bot_seat : public std::enable_shared_from_this<bot_seat> {
public:
  bot_seat(world& in, std::size_t node, std::uint64_t life, bank* runs = nullptr);

  /// A turn of the node is through.
  void turned(const shown& now, bool leads_surely);

private:
  void feed(bot_event event);
  void feed_later(micros after, bot_event event);
  void tick();
  void tell_who_leads();
  void carry_out(const propose_for_bot& order);
  void carry_out(const start_bot_host& order);
  void carry_out(const stop_bot_host& order) { hosts_.erase(order.host); }
  void carry_out(const run_bot_turn& order);
  void carry_out(const fetch_for_bot& order);
  void carry_out(const tell_of_bot&) {}
  void carry_out(const wake_bot_at& order);
  bots::turn_result run(const bots::turn_request& asked);
  bots::turn_result run_bank(const bots::turn_request& asked, log_index release);
  void look_for_orders();

  world& world_;
  std::size_t node_;
  bank* bank_; ///< null: this is the seat of the played bot
  const character& who_;
  chance how_;
  stored_bot reads_;
  bot_core core_;
  std::map<std::uint64_t, log_index> hosts_; ///< with their releases
  std::array<std::uint64_t, 4> orders_seen_{};
  std::deque<bot_event> events_;
  bool feeding_ = false, leads_ = false, believes_ = false;
  std::uint64_t told_ = 0; ///< in which term it leads, as it was told; 0: it does not
  std::uint64_t term_ = 0, wakes_ = 0;
  log_index applied_{};
  shared_bytes said_; ///< proposed last
};

} // namespace signet::simulation
