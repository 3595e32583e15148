#include "tests/simulation/bots.hpp"

#include "signet/turn_json.hpp"
#include "tests/simulation/bank.hpp"
#include "tests/simulation/bank_program.hpp"
#include "tests/simulation/cast.hpp"

namespace signet::simulation {

using namespace storage;

namespace {

constexpr micros believe_again_every = 50 * ms;

bot_rules quick_rules() {
  using std::chrono::milliseconds;
  bot_rules out;
  out.retry = {milliseconds{10}, milliseconds{200}, milliseconds{5}};
  out.in_doubt = {milliseconds{20}, milliseconds{200}, milliseconds{10}};
  out.host_start = {milliseconds{10}, milliseconds{200}, milliseconds{5}};
  out.wary_rest_ms = out.ward_rest_ms = 20;
  return out;
}

} // namespace

bot_seat::bot_seat(world& in, std::size_t node, std::uint64_t life, bank* runs)
    : world_{in}, node_{node}, bank_{runs}, who_{runs != nullptr ? bank::identity() : cast::get().who(cast::bot)},
      how_{in.seed(), runs != nullptr ? 64U : 63U, node * 1'000 + life},
      reads_{in.store(node), who_.id(), who_.device()}, core_{who_.id(), the_cluster, who_.sign,
                                                              reads_,    how_,        quick_rules()} {}

void bot_seat::turned(const shown& now, bool leads_surely) {
  const bool moved = std::exchange(applied_, now.applied) != now.applied;
  if (term_ == 0) {
    if (!moved || !find_bot(world_.store(node_).read(), who_.id()))
      return;
    tick();
  }
  leads_ = leads_surely;
  term_ = value(now.term);
  tell_who_leads();
  if (moved && bank_ != nullptr && (leads_ || believes_))
    look_for_orders();
  if (moved && (leads_ || believes_))
    feed(bot_woken{});
}

void bot_seat::look_for_orders() {
  const auto seen = [&] {
    const auto txn = world_.store(node_).read();
    const auto row = find_bot(txn, who_.id()).value_or(bot_row{});
    return std::array{value(row.release), row.dead_letters, row.letters, txn.count(table::letter_retries::ref)};
  }();
  if (std::exchange(orders_seen_, seen) != seen)
    feed(bot_changed{});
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
  believes_ = !world_.quiet() && how_.percent(believes_ ? 70 : 5);
  tell_who_leads();
  if (said_ && !world_.quiet() && how_.percent(5))
    world_.ask(how_.below(world_.nodes()), {*said_}, [](std::size_t, const result<entry_result>&) {});
}

void bot_seat::feed(bot_event event) {
  events_.push_back(std::move(event));
  if (std::exchange(feeding_, true))
    return;
  for (; !events_.empty(); events_.pop_front())
    for (const auto& order : core_.step(std::move(events_.front()), world_.clock(node_)))
      std::visit([this](const auto& what) { carry_out(what); }, order);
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
  world_.ask(node_, {*order.entry},
             [me = weak_from_this(), number = order.number](std::size_t, const result<entry_result>& said) {
               if (auto self = me.lock())
                 self->feed(bot_answered{number, said});
             });
}

void bot_seat::carry_out(const start_bot_host& order) {
  hosts_[order.host] = order.release;
  feed_later(how_.between(500, 5'000), bot_host_ready{order.host});
}

void bot_seat::carry_out(const run_bot_turn& order) {
  if (!hosts_.contains(order.host))
    return;
  const auto after = how_.between(50, 2'000);
  if (!world_.quiet() && order.attempt == 1 && !order.given_up && how_.percent(2)) {
    hosts_.erase(order.host);
    return feed_later(after, bot_host_ended{order.host, "it died"});
  }
  const auto asked = reads_.request_for(order);
  auto did = bank_ != nullptr ? run_bank(asked, hosts_.at(order.host)) : run(asked);
  did.id = order.id;
  feed_later(after, bot_turn_ended{order.host, std::move(did)});
}

void bot_seat::carry_out(const fetch_for_bot& order) {
  const auto answer = bank_->pay(order.wanted);
  feed_later(how_.between(1, 80) * ms,
             answer ? bot_fetched{order.id, bot_fetched::kind::answered, bots::to_answer(*answer)}
                    : bot_fetched{order.id, bot_fetched::kind::away, "the service is away"});
}

bots::turn_result bot_seat::run_bank(const bots::turn_request& asked, log_index release) {
  return bots::run_turn(bank_release(reads_.program_of(release).value().version), asked,
                        [&](auto, const auto& key, const auto& call) {
                          return bank_->is_printer_away() ? throw bots::error{"the printer is away"} : call(key);
                        });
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
