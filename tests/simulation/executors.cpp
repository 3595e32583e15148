#include "tests/simulation/executors.hpp"

namespace signet::simulation {

namespace {

constexpr micros blocked_retry = 10 * ms;
constexpr micros quick_turn_max = 2 * ms, slow_turn_max = 150 * ms;

} // namespace

executors::executors(world& in, std::size_t node, chance& how, bool loses_frames, std::function<void(bot_event)> tell)
    : world_{in}, node_{node}, how_{how}, loses_frames_{loses_frames}, tell_{std::move(tell)},
      silence_max_{(how.percent(75) ? how.between(0, 200) : 2'000) * ms}, peers_(in.nodes()) {}

// ---- hosts
// -----------------------------------------------------------------------------------------------------------

void executors::start(const start_bot_host& order, program runs) {
  const auto node = order.node.empty() ? node_ : std::stoul(order.node.substr(1));
  const auto where = hosts_[order.host] = std::make_shared<host>(
      host{order.host, node, world_.life(node), world_.connection(node_, node), std::move(runs)});
  to_host(where, [=, this] {
    in_host(where, how_.between(500, 5'000),
            [=, this] { to_runner(*where, [=, this] { tell_(bot_host_ready{where->id}); }); });
  });
}

bool executors::stop(std::uint64_t id) {
  const auto stopped = hosts_.extract(id);
  if (!stopped)
    return false;
  const auto where = stopped.mapped();
  if (where->node == node_)
    where->is_alive = false;
  else // it finishes the turns that it has before the order takes effect
    to_host(where, [=, this] { in_host(where, slow_turn_max, [where] { where->is_alive = false; }); });
  return where->node == node_;
}

void executors::run(const run_bot_turn& order, bots::turn_request request) {
  const auto found = hosts_.find(order.host);
  if (found == hosts_.end())
    return;
  const auto where = found->second;
  if (auto stale = overtaken_.extract(order.user))
    world_.on_node(node_, world_.now(), [me = weak_from_this(), result = std::move(stale.mapped())] {
      if (const auto self = me.lock()) {
        self->world_.count(happening::stale_result_in_later_turn);
        self->tell_(result);
      }
    });
  request.id = order.id;
  const bool dies = !world_.quiet() && order.attempt == 1 && !order.given_up && how_.percent(2);
  if (!is_frame_lost(*where))
    to_host(where, [=, this, request = std::move(request)] { execute(where, request, dies); });
}

void executors::run_step(const run_bot_step& order) {
  const auto found = hosts_.find(order.host);
  if (found == hosts_.end() || order.request.stop)
    return;
  to_host(found->second, [=, this, where = found->second] {
    auto request = order.request;
    if (!world_.quiet() && how_.percent(5))
      request.then.reset();
    const bool is_slow = !world_.quiet() && how_.percent(15);
    in_host(where, how_.between(50, is_slow ? slow_turn_max : quick_turn_max),
            [=, this, step = where->runs.prepare_step(std::move(request))] { finish_step(where, step); });
  });
}

void executors::finish_step(const host_ptr& where, const bots::handler_store::prepared_step& step) {
  std::vector<bot_turn_ended> results;
  step({}, [&](const bots::turn_result& result, const auto&) { results.push_back({where->id, result}); });
  const auto answer_or_die = [=, this](const bot_turn_ended& ended) {
    if (!world_.quiet() && how_.percent(2))
      kill(where);
    else
      to_runner(*where, [=, this] { tell_(ended); });
  };
  answer_or_die(results.at(0));
  if (results.size() == 1)
    return;
  world_.count(happening::turn_continued);
  const bool is_late = !world_.quiet() && how_.percent(5);
  in_host(where, how_.between(50, is_late ? slow_turn_max : quick_turn_max),
          [=, turn = results.at(1)] { answer_or_die(turn); });
}

void executors::kill(const host_ptr& where) {
  where->is_alive = false;
  to_runner(*where, [=, this] {
    hosts_.erase(where->id);
    tell_(bot_host_ended{where->id, "it died"});
  });
}

void executors::execute(const host_ptr& where, const bots::turn_request& request, bool dies) {
  where->turns.insert(request.id);
  const bool is_slow = where->node != node_ && !world_.quiet() && how_.percent(5);
  in_host(where, how_.between(50, is_slow ? slow_turn_max : quick_turn_max), [=, this] {
    where->turns.erase(request.id);
    if (dies)
      return kill(where);
    bot_turn_ended ended{where->id, where->runs.run_turn(request)};
    ended.result.id = request.id;
    world_.count(where->node == node_ ? happening::turn_on_leader : happening::turn_on_other_node);
    if (world_.traced())
      world_.say(node_name(where->node) + " runs turn " + std::to_string(request.number) + " of " +
                 (request.actor.empty() ? request.user.hex().substr(0, 8) : request.actor) + " for " +
                 node_name(node_) + (ended.result.error ? ": " + *ended.result.error : ""));
    if (ended.result.begin && ended.result.outside.size() > request.outside.size() && how_.percent(75))
      return ask_for_checkpoint(where, request, ended);
    if (!is_frame_lost(*where))
      to_runner(*where, [=, this, actor = request.user] { receive_result(*where, actor, ended); });
  });
}

/// A handler cannot block in virtual time. It ends after each effect, and the host runs it again under the same id,
/// which the runner cannot tell from a handler that has waited.
void executors::ask_for_checkpoint(const host_ptr& where, bots::turn_request request,
                                   const bot_turn_ended& if_declined) {
  request.outside = if_declined.result.outside;
  const bot_checkpoint_asked asked{where->id, request.id, {request.outside.back()}};
  where->turns.insert(asked.id);
  where->at_checkpoint.try_emplace(asked.id, std::move(request), if_declined);
  to_runner(*where, [=, this] { tell_(asked); });
}

void executors::answer_checkpoint(const answer_bot_checkpoint& order) {
  const auto found = hosts_.find(order.host);
  if (found == hosts_.end())
    return;
  to_host(found->second, [=, this, where = found->second] {
    const auto waiting = where->at_checkpoint.extract(order.id);
    if (!waiting)
      throw finding("a runner answers a checkpoint twice");
    const auto& request = waiting.mapped().first;
    if (order.is_durable)
      return execute(where, request, !world_.quiet() && request.attempt == 1 && !request.given_up && how_.percent(2));
    where->turns.erase(order.id);
    to_runner(*where, [=, this, actor = request.user, ended = waiting.mapped().second] {
      receive_result(*where, actor, ended);
    });
  });
}

void executors::receive_result(const host& from, const permalink& actor, bot_turn_ended result) {
  const bool is_stale = from.node != node_ && !hosts_.contains(from.id);
  world_.count(happening::stale_result, is_stale);
  if (is_stale && how_.percent(50))
    overtaken_.emplace(actor, std::move(result));
  else
    tell_(std::move(result));
}

void executors::check(const check_bot_host& order) {
  const auto found = hosts_.find(order.host);
  if (found == hosts_.end())
    return;
  world_.count(happening::executor_checked);
  to_host(found->second, [=, this, where = found->second] {
    const auto held_ms = where->turns.contains(order.id) ? std::optional<std::uint64_t>{1} : std::nullopt;
    to_runner(*where, [=, this] { tell_(bot_host_checked{order.host, order.id, held_ms}); });
  });
}

// ---- failure detection
// -----------------------------------------------------------------------------------------------

void executors::watch_nodes() {
  std::vector<std::string> available;
  for (std::size_t node = 0; node < peers_.size(); ++node) {
    if (node == node_)
      continue;
    auto& each = peers_[node];
    if (world_.is_heard(node, node_))
      each.heard_at = world_.now();
    const bool is_silent = world_.now() > each.heard_at + silence_max_;
    const bool is_suspected_wrongly = !world_.quiet() && how_.percent(3);
    lose_hosts(node, is_silent || is_suspected_wrongly);
    each.is_drained = !world_.quiet() && how_.percent(each.is_drained ? 70 : 2);
    if (!is_silent && !each.is_drained && world_.may_execute(node))
      available.push_back(node_name(node));
  }
  if (std::exchange(listed_, available) != available) {
    world_.count(happening::placement_changed, !hosts_.empty());
    tell_(bot_nodes{node_name(node_), std::move(available)});
  }
}

void executors::lose_hosts(std::size_t node, bool is_silent) {
  std::vector<std::uint64_t> lost;
  for (const auto& [id, each] : hosts_)
    if (each->node == node &&
        (is_silent || each->life != world_.life(node) || each->connection != world_.connection(node_, node)))
      lost.push_back(id);
  for (const auto id : lost) {
    world_.count(happening::executor_lost);
    tell_(bot_host_lost{id, "its node is not heard"});
    stop(id);
  }
}

// ---- transport
// -------------------------------------------------------------------------------------------------------

void executors::in_host(const host_ptr& where, micros after, std::function<void()> what) {
  world_.on_node(where->node, world_.now() + after, [me = weak_from_this(), where, what = std::move(what)] {
    if (const auto self = me.lock(); self && where->is_alive && where->life == self->world_.life(where->node))
      what();
  });
}

void executors::to_host(const host_ptr& where, std::function<void()> what) {
  send(node_, where->node, [=, this, what = std::move(what)] {
    if (where->is_alive && where->life == world_.life(where->node))
      what();
  });
}

void executors::to_runner(const host& from, std::function<void()> what) { send(from.node, node_, std::move(what)); }

void executors::send(std::size_t from, std::size_t to, std::function<void()> what) {
  auto& blocked = stream_between(from, to).blocked;
  blocked.push_back([me = weak_from_this(), what = std::move(what)] {
    if (const auto self = me.lock())
      what();
  });
  if (blocked.size() == 1)
    flush(from, to);
}

void executors::flush(std::size_t from, std::size_t to) {
  auto& way = stream_between(from, to);
  for (; !way.blocked.empty(); way.blocked.pop_front()) {
    const auto arrival = from == to ? world_.now() : world_.arrival_of_frame(from, to, how_);
    if (!arrival)
      return world_.at(world_.now() + blocked_retry, [=, me = weak_from_this()] {
        if (const auto self = me.lock())
          self->flush(from, to);
      });
    way.last_arrival = std::max(way.last_arrival, *arrival);
    world_.on_node(to, way.last_arrival, std::move(way.blocked.front()));
  }
}

executors::stream& executors::stream_between(std::size_t from, std::size_t to) {
  return from == node_ ? peers_[to].to_it : peers_[from].from_it;
}

bool executors::is_frame_lost(const host& of) {
  const bool is_lost = loses_frames_ && of.node != node_ && !world_.quiet() && how_.permille(3);
  world_.count(happening::executor_frame_lost, is_lost);
  return is_lost;
}

} // namespace signet::simulation
