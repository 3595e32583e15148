#pragma once
// What the log says of bots, for tests: a deployment, a cause, a turn.

#include "messages/entries/entries.hpp"
#include "messages/envelope/identity.hpp"
#include "messages/envelope/keys.hpp"

namespace signet::testing {

/// Of a program that is built into the node.
inline bot_deployment deployment_of(const identity_version& bot, std::string name, std::string manifest = "{}") {
  bot_deployment out;
  out.bot = bot.permalink();
  out.name = std::move(name);
  out.identity = to_bytes(bot.serialised());
  out.manifest = std::move(manifest);
  return out;
}
/// `by` vouches for the program. `step` 0: as in an older log.
inline bot_deployment vouched_for(bot_deployment what, const digest& program, const cluster_id& cluster, const signing_key& by,
                                  std::uint64_t step = 0) {
  what.program = program;
  what.step = step;
  what.signer = by.public_half();
  what.signature = by.sign(label::deployment, deployment_content(cluster, what));
  return what;
}

inline bot_order_given back_to(log_index release, const bot_deployment& of, const cluster_id& cluster, const signing_key& by,
                               std::uint64_t step) {
  return {of.bot, bot_order_given::kind::release, value(release), {}, step, by.public_half(),
          by.sign(label::deployment, rollback_content(cluster, of.name, step, release))};
}

inline bot_cause message_at(inbox_position position) {
  bot_cause out;
  out.position = position;
  return out;
}
inline bot_cause timer_at(std::string name, wall_ms due) {
  bot_cause out;
  out.what = bot_cause::kind::timer;
  out.timer = std::move(name);
  out.due = due;
  return out;
}

/// It is done, and has sent `messages`.
inline bot_turn turn_of(const permalink& user, std::uint64_t number, bot_cause cause, std::uint32_t messages = 0) {
  bot_turn out;
  out.user = user;
  out.number = number;
  out.cause = std::move(cause);
  out.seed.raw.fill(7);
  out.messages = messages;
  return out;
}
/// The same run of the handler, but it failed.
inline bot_turn failed(bot_turn turn, std::string error = "it threw") {
  turn.what = bot_turn::outcome::failed;
  turn.error = std::move(error);
  return turn;
}
/// The same, and it will not be tried again.
inline bot_turn set_aside(bot_turn turn, bool pause = false) {
  turn.what = bot_turn::outcome::set_aside;
  turn.error = "it threw";
  turn.trace = "handler.cpp:7\nbot.cpp:12";
  turn.pause = pause;
  return turn;
}

} // namespace signet::testing
