#include "tests/simulation/bots.hpp"

#include "actors/bots/queries/query_rules.hpp"
#include "actors/fanout/news.hpp"
#include "storage/log/event_log.hpp"
#include "tests/simulation/workload.hpp"

namespace signet::simulation {

using namespace storage;

namespace {

constexpr micros believe_again_every = 50 * ms;

bot_rules quick_rules(const world& in) {
  using std::chrono::milliseconds;
  bot_rules out;
  out.retry = {milliseconds{10}, milliseconds{200}, milliseconds{5}};
  out.in_doubt = {milliseconds{20}, milliseconds{200}, milliseconds{10}};
  out.host_start = {milliseconds{10}, milliseconds{200}, milliseconds{5}};
  out.wary_rest_ms = out.extra_host_restart_ms = 20;
  out.check_ms = 300;
  out.step_stop_ms = 50;
  out.step_retry_ms = 150;
  if (chance how{in.seed(), 72}; how.percent(40)) {
    out.conversations_max = how.between(1, 3);
    out.tasks_read = how.between(2, 4);
  }
  return out;
}

} // namespace

bot_seat::bot_seat(world& in, std::size_t node, std::uint64_t life, workload* runs)
    : world_{in}, node_{node}, workload_{runs}, who_{runs != nullptr ? workload::identity()
                                                                     : cast::get().who(cast::bot)},
      how_{in.seed(), runs != nullptr ? 64U : 63U, node * 1'000 + life}, reads_{in.store(node), who_.id(),
                                                                                who_.device()},
      core_{who_.id(), the_cluster, who_.sign, reads_, how_, quick_rules(in)}, hosts_{std::make_shared<executors>(
                                                                                   in, node, how_, runs != nullptr,
                                                                                   [this](bot_event event) {
                                                                                     feed(std::move(event));
                                                                                   })} {}

void bot_seat::turned(const shown& now, bool leads_surely) {
  const auto applied_before = std::exchange(applied_, now.applied);
  const bool moved = applied_before != now.applied;
  if (term_ == 0) {
    if (!moved || !find_bot(world_.store(node_).read(), who_.id()))
      return;
    tick();
  }
  leads_ = leads_surely;
  term_ = value(now.term);
  tell_who_leads();
  if (moved && workload_ != nullptr && (leads_ || believes_))
    pass_on_orders(applied_before);
  if (moved && (leads_ || believes_))
    feed(bot_woken{});
}

/// As the fanout of a node does.
void bot_seat::pass_on_orders(log_index after) {
  bool has_changed = false;
  bot_retries_ordered retries;
  {
    const auto txn = world_.store(node_).read();
    for (auto index = next(after); index <= applied_; index = next(index)) {
      txn.forget_rows();
      const auto record = event_log::find(txn, index);
      if (!record || record->type != 1)
        continue;
      const auto found = news_of(record->payload, index, false);
      const bool is_ours = found.concerns_all_bots || std::ranges::count(found.identities, who_.id()) > 0;
      if (is_ours && found.retried_letter != 0)
        retries.letters.push_back(found.retried_letter);
      else
        has_changed = has_changed || is_ours;
    }
  }
  if (has_changed)
    feed(bot_changed{});
  if (!retries.letters.empty())
    feed(std::move(retries));
}

void bot_seat::tell_who_leads() {
  const auto leads_in = leads_ || believes_ ? term_ : 0;
  if (std::exchange(told_, leads_in) != leads_in)
    feed(bot_leads{leads_in != 0, leads_in});
}

void bot_seat::tick() {
  world_.on_node(node_, world_.now() + believe_again_every, [me = weak_from_this()] {
    if (auto self = me.lock())
      self->tick();
  });
  hosts_->watch_nodes();
  believes_ = !world_.quiet() && how_.percent(believes_ ? 70 : 5);
  tell_who_leads();
  if (said_ && !world_.quiet() && how_.percent(5))
    world_.ask(how_.below(world_.nodes()), {*said_}, [](std::size_t, const result<entry_result>&) {});
}

void bot_seat::feed(bot_event event) {
  events_.push_back(std::move(event));
  if (std::exchange(feeding_, true))
    return;
  for (; !events_.empty(); events_.pop_front()) {
    has_stopped_own_host_ = false;
    for (const auto& order : core_.step(std::move(events_.front()), world_.clock(node_)))
      std::visit([this](const auto& what) { carry_out(what); }, order);
  }
  feeding_ = false;
}

void bot_seat::feed_later(micros after, bot_event event) {
  auto held = std::make_shared<bot_event>(std::move(event));
  world_.on_node(node_, world_.now() + after, [me = weak_from_this(), held] {
    if (auto self = me.lock())
      self->feed(std::move(*held));
  });
}

void bot_seat::carry_out(const propose_for_bot& order) {
  said_ = order.entry;
  const aligned_bytes entry{*order.entry};
  const auto read = read_entry(entry.view());
  if (!read)
    throw finding("a runner proposes an entry that cannot be read: " + render(read.error()));
  const auto* committed = std::get_if<committed_content>(&read->what);
  const auto continued = committed != nullptr ? std::ranges::count_if(committed->turns, &bot_turn::continues_step) : 0;
  world_.count(happening::memory_limit_reached, core_.picture().conversations >= quick_rules(world_).conversations_max);
  world_.ask(node_, {*order.entry},
             [me = weak_from_this(), number = order.number, continued](std::size_t, const result<entry_result>& said) {
               const auto self = me.lock();
               if (!self)
                 return;
               self->world_.count(happening::continued_step, said && said->code == ec::ok ? continued : 0);
               self->feed(bot_answered{number, said});
             });
}

void bot_seat::carry_out(const start_bot_host& order) {
  const auto version = reads_.program_of(order.release).value().version;
  const auto handlers = std::make_shared<bots::handler_store>(
      [&in = world_] { return std::chrono::steady_clock::time_point{std::chrono::microseconds{in.now()}}; });
  const auto run_turn = [=, this](const bots::turn_request& request) {
    return workload_ != nullptr ? workload_->run(version, request, *handlers) : run(request);
  };
  const auto prepare_step = [=, this](bots::turn_request request) {
    return workload_->prepare_step(version, std::move(request), *handlers);
  };
  hosts_->start(order, {run_turn, prepare_step});
}

void bot_seat::carry_out(const fetch_for_bot& order) {
  if (order.wanted.request.url.starts_with(bots::query_url)) {
    world_.count(happening::query_answered);
    const auto query = query_of_request(who_.id(), order.wanted.request).value();
    return feed_later(how_.between(100, 3'000),
                      answer_of_query(order.id, workload_->query(world_.store(node_).read(), query)));
  }
  const auto answer = workload_->serve(order.wanted);
  feed_later(how_.between(1, 80) * ms,
             answer ? bot_fetched{order.id, bot_fetched::kind::answered, bots::to_answer(*answer)}
                    : bot_fetched{order.id, bot_fetched::kind::away, "the service is away"});
}

/// Every turn is quick. A pause of this node counts against its own turns, but nothing may count against other ones.
void bot_seat::carry_out(const tell_of_bot& order) const {
  if (world_.traced())
    world_.say(node_name(node_) + " reports " + std::string{order.event} + " of " + order.actor + ": " +
               order.sentence);
  if (order.sentence.starts_with(workload::overdue_error) && !has_stopped_own_host_)
    throw finding("a turn of " + order.actor + " is blamed for the delay of another node");
}

void bot_seat::carry_out(const wake_bot_at& order) {
  world_.on_node(node_, world_.when(node_, order.at), [me = weak_from_this(), wake = ++wakes_] {
    if (auto self = me.lock(); self && self->wakes_ == wake)
      self->feed(bot_tick{});
  });
}

bots::turn_result bot_seat::run(const bots::turn_request& asked) {
  bots::turn_result out;
  const auto* message = std::get_if<bots::message_arrived>(&asked.cause);
  if (message == nullptr)
    throw finding("a bot is run for what is no message");
  if (!world_.quiet() && asked.attempt < 3 && how_.percent(10)) {
    out.error = "it threw";
    return out;
  }
  bots::outgoing answer;
  answer.to = asked.user;
  answer.body = message->body;
  answer.reply_to = message->link;
  out.messages.push_back(std::move(answer));
  return out;
}

} // namespace signet::simulation
