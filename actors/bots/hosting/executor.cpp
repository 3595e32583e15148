#include "actors/bots/hosting/executor.hpp"

#include "signet/turn_json.hpp"

namespace signet {
namespace {

/// A tick that is later than this shows that the process was paused.
constexpr std::uint64_t tick_late_ms = 50;

} // namespace

bot_executor::bot_executor(const bot_services& services, const std::string& bot, host_factory& factory, bot_log& log,
                           poster post)
    : services_{services}, factory_{factory}, log_{log}, post_{std::move(post)}, variables_{hash_of_variables(bot)} {}

// ---- the session
// -----------------------------------------------------------------------------------------------------

void bot_executor::follow(std::uint64_t term) {
  if (term <= term_)
    return;
  term_ = term;
  close();
}

void bot_executor::receive(const std::string& node, const executor_frame& frame) {
  if (!session_ || !session_->owns(node, frame)) {
    if (frame.what == executor_frame::kind::open && frame.number >= term_)
      return open(node, frame);
    return reset_unknown_session(services_.send_to_peer, node, frame);
  }
  if (const auto message = session_->receive(frame))
    take(*message);
  if (!session_->failure().empty())
    close();
}

void bot_executor::open(const std::string& node, const executor_frame& frame) {
  close();
  term_ = frame.number;
  session_.emplace(services_.send_to_peer, node, frame.bot, frame.session, false);
  send_alive();
}

void bot_executor::close() {
  hosts_.clear();
  session_.reset();
  leader_status_.clear();
}

void bot_executor::tick() {
  awake_ms();
  ticked_at_ = looked_at_;
  if (!session_)
    return;
  session_->tick();
  if (!session_->is_congested()) {
    send_alive();
    if (const auto count = std::exchange(lines_dropped_, 0); count > 0)
      session_->send(
          {.what = executor_message::kind::said,
           .text = "(" + std::to_string(count) + " lines were dropped because the link to the leader is congested)"});
  }
  if (!session_->failure().empty())
    close();
}

bool bot_executor::drain() {
  if (!std::exchange(drains_, true) && session_)
    send_alive();
  return hosts_.empty();
}

void bot_executor::send_alive() { session_->send({executor_message::kind::alive, 0, variables_, drains_}); }

/// A clock that stands still while this process is paused, so that a pause does not count against a turn.
std::uint64_t bot_executor::awake_ms() {
  const auto now = services_.clock->steady();
  if (now <= ticked_at_ + (executor_tick.count() + tick_late_ms))
    awake_ms_ += value(now) - value(looked_at_);
  looked_at_ = now;
  return awake_ms_;
}

// ---- orders of the leader
// --------------------------------------------------------------------------------------------

void bot_executor::take(const executor_message& message) {
  using kind = executor_message::kind;
  if (message.what == kind::status && !message.text.empty())
    leader_status_ = message.text;
  else if (message.what == kind::log_line)
    copy_log_line(message);
  else if (message.what == kind::start)
    start(message);
  const auto found = hosts_.find(message.host);
  if (found == hosts_.end())
    return;
  if (message.what == kind::stop) {
    hosts_.erase(found);
  } else if (message.what == kind::run) {
    run(found->second, message);
  } else if (message.what == kind::checkpoint_answer) {
    found->second.process.answer_checkpoint(message.id, message.value != 0);
  } else if (message.what == kind::check) {
    const auto asked = found->second.runs.find(message.id);
    const auto answer = asked == found->second.runs.end() ? 0 : 1 + awake_ms() - asked->second.since_ms;
    session_->send({kind::checked, message.host, message.id, answer});
  }
}

void bot_executor::start(const executor_message& order) {
  using kind = executor_message::kind;
  auto started = factory_.start(log_index{order.id}, order.value != 0, listener(order.host));
  if (started)
    hosts_.insert_or_assign(order.host, host{std::move(*started)});
  else if (started.error().code == ec::not_found)
    session_->send({.what = kind::lost, .host = order.host, .text = "it has not received the release yet"});
  else
    session_->send({.what = kind::ended, .host = order.host, .text = started.error().context});
}

void bot_executor::run(host& where, const executor_message& order) {
  auto& open = where.runs[order.id];
  open.since_ms = awake_ms();
  try {
    open.request = bots::read_request(order.text);
  } catch (const std::invalid_argument& why) {
    bots::turn_result failed;
    failed.id = order.id;
    failed.error = std::string{"its request cannot be read: "} + why.what();
    return send_result(order.host, failed, {});
  }
  where.process.run(open.request, std::chrono::milliseconds{order.value});
  open.request.state = {};
}

/// A new session brings the lines of the leader's term again.
void bot_executor::copy_log_line(const executor_message& message) {
  if (std::exchange(log_id_, message.host) == message.host && message.id <= newest_line_)
    return;
  newest_line_ = message.id;
  const auto end = message.text.find('\n');
  log_.add({.time_ms = message.value, .line = message.text.substr(end + 1), .node = message.text.substr(0, end)});
}

// ---- what hosts say
// --------------------------------------------------------------------------------------------------

host_listener bot_executor::listener(std::uint64_t id) {
  using kind = executor_message::kind;
  const auto tell = [this](executor_message message) {
    post_([this, message = std::move(message)] { send_from_host(message); });
  };
  host_listener out;
  out.ready = [=] { tell({kind::ready, id}); };
  out.turn_ended = [this, id](bots::turn_result result, std::chrono::milliseconds cpu) {
    post_([this, id, cpu, result = std::move(result)] { send_result(id, result, cpu); });
  };
  out.ended = [=](std::string why, bool has_begun) { tell({kind::ended, id, 0, has_begun, std::move(why)}); };
  out.said = [=](std::string line) { tell({kind::said, id, 0, 0, std::move(line)}); };
  out.starved = [=](std::chrono::milliseconds time) {
    tell({kind::starved, id, 0, static_cast<std::uint64_t>(time.count())});
  };
  out.starting = [=](std::chrono::milliseconds time) {
    tell({kind::starved, id, 1, static_cast<std::uint64_t>(time.count())});
  };
  out.checkpoint = [=](const bots::turn_result& asked) {
    tell({kind::checkpoint, id, asked.id, 0, bots::to_line(asked, {})});
  };
  out.overdrawn = [=] { tell({kind::overdrawn, id}); };
  return out;
}

void bot_executor::send_result(std::uint64_t id, const bots::turn_result& result, std::chrono::milliseconds cpu) {
  const auto found = hosts_.find(id);
  if (found == hosts_.end())
    return;
  if (const auto run = found->second.runs.extract(result.id)) {
    const auto times = (static_cast<std::uint64_t>(cpu.count()) << 32) | (awake_ms() - run.mapped().since_ms);
    session_->send({executor_message::kind::result, id, result.id, times, bots::to_line(result, run.mapped().request)});
  }
}

bool bot_executor::forward_line(const std::string& line) {
  if (!session_)
    return false;
  if (session_->is_congested())
    ++lines_dropped_;
  else
    session_->send({.what = executor_message::kind::said, .text = line});
  return true;
}

void bot_executor::send_from_host(const executor_message& message) {
  if (!hosts_.contains(message.host))
    return;
  if (message.what == executor_message::kind::said)
    forward_line(message.text);
  else
    session_->send(message);
  if (message.what == executor_message::kind::ended)
    hosts_.erase(message.host);
}

} // namespace signet
