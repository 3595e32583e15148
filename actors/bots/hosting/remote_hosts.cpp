#include "actors/bots/hosting/remote_hosts.hpp"

#include "actors/bots/hosting/host_factory.hpp"
#include "checkpoint_lines.hpp"
#include "signet/turn_json.hpp"

#include <spdlog/spdlog.h>

namespace signet {

remote_hosts::remote_hosts(const bot_services& services, std::string bot, const bot_log& log, line_sink said)
    : services_{services}, bot_{std::move(bot)}, log_{log}, said_{std::move(said)}, variables_{
                                                                                        hash_of_variables(bot_)} {}

std::uint64_t remote_hosts::draw() const {
  std::array<std::uint8_t, 8> drawn;
  services_.random->fill(drawn);
  return read_u64(drawn.data());
}

// ---- sessions
// --------------------------------------------------------------------------------------------------------

void remote_hosts::lead(std::uint64_t term) {
  if (std::exchange(term_, term) == term)
    return;
  for (auto& [node, each] : peers_)
    close(node, each, "the leadership has changed");
  peers_.clear();
  log_id_ = draw();
  lines_before_term_ = log_.newest();
}

void remote_hosts::tick(const cluster_view& cluster, const std::string& status) {
  cluster_ = cluster;
  for (auto next = peers_.begin(); next != peers_.end();) {
    const auto each = next++;
    if (std::ranges::find(cluster.members, each->first) == cluster.members.end()) {
      close(each->first, each->second, "the node or the bot was removed");
      peers_.erase(each);
    }
  }
  for (const auto& node : cluster.members)
    tick(node, peers_[node], status);
  announce_nodes();
}

void remote_hosts::tick(const std::string& node, peer& with, const std::string& status) {
  using kind = executor_message::kind;
  if (!with.session) {
    with.session.emplace(services_.send_to_peer, node, bot_, draw(), true);
    with.status_sent.clear();
    with.lines_sent = lines_before_term_;
  }
  with.session->tick();
  if (!with.is_heard) {
    with.session->open(term_);
  } else if (!with.session->is_congested()) {
    const bool is_new = std::exchange(with.status_sent, status) != status;
    with.session->send({.what = kind::status, .text = is_new ? status : ""});
    for (const auto& each : log_.after(std::exchange(with.lines_sent, log_.newest())))
      with.session->send(
          {kind::log_line, log_id_, each.number, each.time_ms, each.node.value_or("") + "\n" + each.line});
  }
  close_if_failed(node, with);
}

void remote_hosts::send(std::string node, const executor_message& message) {
  auto& to = peers_.at(node);
  to.session->send(message);
  close_if_failed(node, to);
}

void remote_hosts::close_if_failed(const std::string& node, peer& with) {
  if (with.session && !with.session->failure().empty())
    close(node, with, std::string{with.session->failure()});
}

void remote_hosts::close(const std::string& node, peer& with, const std::string& why) {
  if (with.is_heard)
    spdlog::info("bot_executor_left bot={} node={} reason=\"{}\"", bot_, node, why);
  with.session.reset();
  with.is_heard = false;
  with.failure = why;
  announce_nodes(); // first, so that the core starts no other host there
  std::erase_if(hosts_, [&](const auto& each) {
    if (each.second.node == node)
      events_.emplace_back(bot_host_lost{each.first, why});
    return each.second.node == node;
  });
}

std::string remote_hosts::reason(const peer& of) const {
  if (!of.is_heard)
    return of.failure;
  if (of.drains)
    return "it is stopping";
  if (cluster_.is_trusted)
    return "a trusted bot runs within the leader";
  return of.has_other_variables ? "its BOT_ variables for this bot differ from the leader's" : "";
}

std::map<std::string, std::string> remote_hosts::reasons() const {
  std::map<std::string, std::string> out;
  for (const auto& [node, each] : peers_)
    out.emplace(node, reason(each));
  return out;
}

void remote_hosts::announce_nodes() {
  std::vector<std::string> available;
  for (const auto& [node, each] : peers_)
    if (reason(each).empty())
      available.push_back(node);
  if (std::exchange(announced_, available) != available)
    events_.emplace_back(bot_nodes{services_.node, std::move(available)});
}

// ---- orders
// ----------------------------------------------------------------------------------------------------------

void remote_hosts::start(const start_bot_host& order) {
  const auto to = peers_.find(order.node);
  if (to == peers_.end() || !to->second.is_heard) {
    events_.emplace_back(bot_host_lost{order.host, "it does not answer"});
    return;
  }
  hosts_.try_emplace(order.host, host{order.node});
  send(order.node, {executor_message::kind::start, order.host, value(order.release), order.suspects});
}

void remote_hosts::stop(std::uint64_t id) {
  if (const auto found = hosts_.extract(id))
    send(found.mapped().node, {executor_message::kind::stop, id});
}

void remote_hosts::run(std::uint64_t id, bots::turn_request request, std::uint64_t cpu_ms_max) {
  const auto found = hosts_.find(id);
  if (found == hosts_.end())
    return;
  const executor_message message{executor_message::kind::run, id, request.id, cpu_ms_max, bots::to_line(request)};
  request.state = {};
  found->second.runs.try_emplace(message.id, open_run{std::move(request), services_.clock->steady()});
  send(found->second.node, message);
}

void remote_hosts::answer_checkpoint(const answer_bot_checkpoint& order) {
  if (const auto found = hosts_.find(order.host); found != hosts_.end())
    send(found->second.node, {executor_message::kind::checkpoint_answer, order.host, order.id, order.is_durable});
}

void remote_hosts::check(const check_bot_host& order) {
  if (const auto found = hosts_.find(order.host); found != hosts_.end())
    send(found->second.node, {executor_message::kind::check, order.host, order.id});
}

// ---- what executors say
// ----------------------------------------------------------------------------------------------

void remote_hosts::receive(const std::string& node, const executor_frame& frame) {
  const auto from = peers_.find(node);
  if (from == peers_.end() || !from->second.session || !from->second.session->owns(node, frame))
    return reset_unknown_session(services_.send_to_peer, node, frame);
  if (auto message = from->second.session->receive(frame))
    take(node, from->second, std::move(*message));
  close_if_failed(node, from->second);
}

void remote_hosts::take(const std::string& node, peer& from, executor_message message) {
  using enum executor_message::kind;
  if (message.what == said)
    return said_(node, std::move(message.text));
  if (message.what == alive) {
    if (!std::exchange(from.is_heard, true))
      spdlog::info("bot_executor_joined bot={} node={}", bot_, node);
    from.drains = message.value != 0;
    from.has_other_variables = message.id != variables_;
    return announce_nodes();
  }
  const auto id = message.host;
  const auto found = hosts_.find(id);
  if (found == hosts_.end() || found->second.node != node)
    return;
  switch (message.what) {
    case result: return take_result(found->second, message);
    case ready: events_.emplace_back(bot_host_ready{id}); break;
    case ended: events_.emplace_back(bot_host_ended{id, std::move(message.text), message.value != 0}); break;
    case lost: events_.emplace_back(bot_host_lost{id, std::move(message.text)}); break;
    case starved: events_.emplace_back(bot_host_starved{id, message.value, message.id != 0}); break;
    case overdrawn: events_.emplace_back(bot_host_overdrawn{id}); break;
    case checkpoint:
      events_.emplace_back(bot_checkpoint_asked{
          id, message.id, bots::read_checkpoint(message.text).value_or(bots::turn_result{}).outside});
      break;
    case checked:
      events_.emplace_back(
          bot_host_checked{id, message.id, message.value == 0 ? std::nullopt : std::optional{message.value - 1}});
      break;
    default: break;
  }
  if (message.what == ended || message.what == lost)
    hosts_.erase(found);
}

void remote_hosts::take_result(host& from, const executor_message& message) {
  const auto run = from.runs.extract(message.id);
  if (!run)
    return;
  const auto& [request, since] = run.mapped();
  const auto passed_ms = value(services_.clock->steady()) - value(since);
  bot_turn_ended event{
      message.host, {}, message.value >> 32, passed_ms - std::min(passed_ms, message.value & UINT32_MAX)};
  try {
    event.result = bots::read_result(message.text, request);
  } catch (const std::invalid_argument& why) {
    event.result.error = why.what();
    event.result.outside = bots::find_outside_calls(message.text, request);
  }
  event.result.id = message.id;
  events_.emplace_back(std::move(event));
}

} // namespace signet
