#include "tests/simulation/jobs_program.hpp"

#include "tests/simulation/bank.capnp.h"
#include "tests/simulation/outside_service.hpp"

#include <random>
#include <sstream>

namespace signet::simulation {
namespace {

using namespace std::chrono_literals;
using bots::call_failed, bots::context, bots::dialogue, bots::milliseconds, bots::time_point;

constexpr std::int64_t shared_workers = 3;
constexpr milliseconds tick_interval = 1s;

bool is_given_up_step(const call_failed& failure) { return std::string_view{failure.what()}.starts_with("The step"); }

/// Also the mail of workers: "work ID SHORT PAUSE" sleeps for SHORT, and PAUSE tells the calls of one job apart.
struct job {
  explicit job(std::string_view text) {
    std::istringstream{std::string{text}} >> verb >> id >> short_ms >> pause_ms >> long_ms;
  }
  bool is_personal() const { return long_ms != job_hour_ms; }
  std::int64_t shared_worker(std::int64_t which) const { return (id + which) % shared_workers; }
  std::int64_t own_worker() const { return shared_workers + id; }

  bots::parcel mail(const std::string& what, std::int64_t first = 0, std::int64_t second = 0) const {
    bots::parcel out{what + " " + std::to_string(id) + " " + std::to_string(first) + " " + std::to_string(second) +
                     " " + std::to_string(long_ms)};
    out.personal = is_personal();
    return out;
  }
  std::string result_of(std::int64_t call) const { return std::to_string(id) + "/" + std::to_string(call); }

  void note(context& c, const std::string& what) const {
    c.table<Ledger>("notes").put(what + " " + std::to_string(id) + " #" + std::to_string(c.random()())).setAmount(1);
  }
  void expect(context& c, bool holds, const std::string& otherwise) const {
    if (!holds)
      note(c, "wrong: " + otherwise + " in job");
  }
  void note_failure(context& c, const call_failed& failure, time_point deadline, const std::string& timed_out) const {
    if (is_given_up_step(failure))
      return note(c, "step given up");
    expect(c, !failure.late || c.now() >= deadline, "a timeout was early");
    note(c, failure.late ? timed_out : failure.cancelled ? "interrupted" : "refused");
  }

  std::string verb;
  std::int64_t id = 0, short_ms = 0, pause_ms = 0, long_ms = 0;
};

std::int64_t ms_of(time_point time) { return time.time_since_epoch().count(); }

dialogue wait_for_first(context& c, const job it) {
  const auto pause_ends = c.now() + milliseconds{it.pause_ms};
  try {
    auto quick = c.call("worker", it.shared_worker(0), it.mail("work", it.short_ms, 0));
    auto slow = c.call("worker", it.own_worker(), it.mail("work", it.long_ms, 1));
    const auto index = co_await c.first(quick, slow, c.sleep(milliseconds{it.pause_ms}));
    it.expect(c, quick.succeeded() == (index == 0) && slow.succeeded() == (index == 1), "a loser has succeeded");
    it.expect(c, index != 0 || quick.result() == it.result_of(0), "the answer was that of another call");
    it.expect(c, index != 2 || c.now() >= pause_ends, "a sleep was short");
    it.note(c, index == 2 ? "sleep won" : "call won");
  } catch (const call_failed& failure) {
    it.note_failure(c, failure, time_point::max(), "");
  }
  it.note(c, "end");
}

dialogue wait_for_all(context& c, const job it) {
  const milliseconds limit{it.pause_ms};
  const auto began = c.now();
  try {
    auto one = c.call("worker", it.shared_worker(0), it.mail("work", it.short_ms, 0));
    auto other = c.call("worker", it.shared_worker(1), it.mail("work", it.short_ms / 2, 1));
    co_await c.timeout(c.all(one, c.sleep(20ms), other), limit);
    it.expect(c, one.result() == it.result_of(0) && other.result() == it.result_of(1), "the answers were mixed up");
    it.note(c, "joined");
  } catch (const call_failed& failure) {
    it.note_failure(c, failure, began + limit, "timed out");
  }
  it.note(c, "end");
}

dialogue cancel_after_pause(context& c, const job it) {
  const bool delays = it.verb == "later";
  const auto worker = delays ? it.shared_worker(1) : it.own_worker();
  if (delays) {
    const milliseconds after{4 * it.short_ms};
    c.tell("worker", it.shared_worker(0), it.mail("due", ms_of(c.now() + after)), after);
    c.tell("worker", worker, it.mail("cancelled"), milliseconds{it.long_ms});
  } else {
    c.tell("worker", worker, it.mail("work", it.long_ms));
  }
  try {
    co_await c.sleep(milliseconds{it.pause_ms});
  } catch (const call_failed& failure) {
    it.note_failure(c, failure, time_point::max(), "");
  }
  if (!delays)
    c.tell("worker", worker, it.mail("cancelled"));
  c.cancel("worker", worker);
  if (!delays)
    c.tell("worker", worker, it.mail("due"));
  it.note(c, "end");
}

void count_tick(context& c) {
  const job it{c.text()};
  const auto elapsed = milliseconds{static_cast<std::int64_t>(value(c.timer().due)) - it.short_ms};
  it.expect(c, elapsed > 0ms && elapsed % tick_interval == 0ms, "a timer has left its interval");
  it.expect(c, ms_of(c.now()) >= it.short_ms + elapsed.count(), "a timer was early");
  it.note(c, "tick " + std::to_string(elapsed / tick_interval) + " of");
  auto ticks = c.state<Ledger>();
  ticks.setAmount(ticks.getAmount() + 1);
  if (ticks.getAmount() == 2) {
    c.cancel("tick");
    it.note(c, "end");
  }
}

void send_requests(context& c, const job& it) {
  const auto request = [&](std::int64_t number) {
    return std::pair{
        "request " + std::to_string(number),
        bots::http_request{.url = "https://jobs.invalid/", .method = "POST", .body = it.result_of(number)}};
  };
  const auto responses = c.http_all({request(0), request(1), request(2)});
  for (std::int64_t number = 0; const auto& response : responses)
    it.expect(c, response.body == it.result_of(number++), "the responses were mixed up");
  const auto [index, response] = c.http_first({request(3), request(4)});
  it.expect(c, response.body == it.result_of(3 + static_cast<std::int64_t>(index)), "the first response is another");
  it.note(c, "fetched");
  it.note(c, "end");
}

/// The function of an effect returns the request, which the workload passes to the service.
class step_sequence {
public:
  step_sequence(context& c, std::int64_t id) : c_{c}, step_{id} {}
  void effect(const std::string& name) {
    step_.previous_result = c_.effect(name, [body = next(name)](const std::string&) { return body; });
  }
  void request(const std::string& name) {
    step_.previous_result = c_.http(name, {.url = std::string{steps_url}, .method = "POST", .body = next(name)}).body;
  }
  bots::call_answer<> run(const std::string& name) {
    return c_.run(name, [body = next(name)](const std::string&) { return body; }, {.timeout = 80ms});
  }
  void take(const bots::call_answer<>& ended) {
    step_.previous_result = ended.succeeded() ? ended.result() : "unknown";
  }
  std::string quote_last_inputs() const { return quote_inputs(step_.position, step_.inputs); }

private:
  std::string next(const std::string& name) {
    ++step_.position;
    step_.name = name;
    step_.inputs = std::to_string(ms_of(std::chrono::floor<milliseconds>(std::chrono::system_clock::now())));
    step_.inputs += "/" + c_.uuid();
    step_.inputs += "/" + std::to_string(std::random_device{}());
    step_.inputs += "/" + std::to_string(c_.random()());
    return step_.to_text();
  }

  context& c_;
  step_request step_;
};

dialogue take_steps(context& c, const job it) {
  step_sequence steps{c, it.id};
  steps.effect("decide");
  steps.request("reserve");
  steps.effect("pay");
  const milliseconds limit{it.short_ms + it.pause_ms / 4}; // the answer and the timeout are often close together
  const auto began = c.now();
  std::string outcome = "ship";
  try {
    co_await c.timeout(c.call("worker", it.own_worker(), it.mail("work", it.short_ms)), limit);
  } catch (const call_failed& failure) {
    it.note_failure(c, failure, began + limit, "timed out");
    outcome = failure.late ? "refund" : "withdraw";
  }
  steps.effect(outcome);
  steps.request("notify");
  steps.effect("archive");
  it.note(c, "steps taken");
  it.note(c, "end");
}

/// Two sequences of c.run that advance together.
dialogue await_steps(context& c, const job it) {
  std::array sides{step_sequence{c, it.id}, step_sequence{c, -it.id}};
  std::string name = "start";
  bool has_given_up = false;
  for (int round = 0; round < 4; ++round) {
    const std::vector steps{sides[0].run(name), sides[1].run(name)};
    const milliseconds limit{it.short_ms};
    const auto began = c.now();
    try {
      if (round == 1)
        co_await c.first(steps);
      else if (round == 2)
        co_await c.timeout(c.all(steps), limit);
      else
        co_await c.all(steps);
      name = "ship";
    } catch (const call_failed& failure) {
      const bool is_late = failure.late && round == 2 && c.now() >= began + limit;
      it.expect(c, failure.cancelled || is_late || is_given_up_step(failure), "a step has failed");
      has_given_up = has_given_up || is_given_up_step(failure);
      name = failure.late ? "refund" : "withdraw";
    }
    sides[0].take(steps[0]);
    sides[1].take(steps[1]);
    it.note(c, "round " + std::to_string(round));
    if (round > 1)
      sides[0].effect("confirm");
  }
  if (has_given_up)
    it.note(c, "step given up");
  it.note(c, "runs taken");
  it.note(c, "end");
}

/// Most of its steps share one timer. A sleep, a timeout or an effect interrupts that in some jobs.
dialogue await_lone_steps(context& c, const job it) {
  step_sequence steps{c, it.id};
  std::vector<std::string> given;
  if (it.verb == "chat")
    it.note(c, "begin");
  try {
    for (int number = 0; number < job_lone_steps; ++number) {
      const auto variant = number == 1 + it.pause_ms % job_lone_steps ? it.short_ms % 3 : -1;
      if (variant == 0)
        co_await c.sleep(5ms);
      if (variant == 1)
        step_sequence{c, -it.id}.effect("audit");
      const auto step = steps.run("step" + std::to_string(number));
      given.push_back(steps.quote_last_inputs());
      if (it.verb == "chat")
        c.reply(given.back() + " " + std::to_string(it.id));
      if (variant == 2)
        co_await c.timeout(step, 1h);
      else
        co_await step;
      steps.take(step);
    }
    it.note(c, "lone steps taken");
  } catch (const call_failed& failure) {
    it.note_failure(c, failure, time_point::max(), "");
  }
  for (const auto& inputs : given)
    it.note(c, inputs);
  it.note(c, "end");
}

void note_signal(context& c, Ledger::Reader signal) {
  job{"signal " + std::to_string(c.key().number())}.note(c, "signal " + std::to_string(signal.getAmount()));
}

/// Each signal follows other mail, and the last one is delayed.
void send_signals(context& c, const job& it) {
  for (int number = 0; number < job_signals; ++number) {
    auto signal = c.make<Ledger>([&](auto made) { made.setAmount(number); });
    signal.personal = it.is_personal();
    c.tell("job", it.id, it.mail("other", number));
    if (number + 1 < job_signals)
      c.tell("job", it.id, signal);
    else
      c.tell("job", it.id, signal, milliseconds{it.short_ms});
  }
}

dialogue await_signals(context& c, const job it) {
  step_sequence steps{c, it.id};
  const milliseconds limit{it.pause_ms};
  auto began = c.now();
  c.tell("worker", it.shared_worker(0), it.mail("signal", it.short_ms));
  try {
    for (std::int64_t newest = -1; newest + 1 < job_signals; began = c.now()) {
      const auto signal = co_await c.timeout(c.signal<Ledger>(), limit);
      it.expect(c, std::exchange(newest, signal.getAmount()) < signal.getAmount(), "signals were out of order");
      note_signal(c, signal);
      if (newest == 1)
        steps.effect("approve");
    }
    it.note(c, "signalled");
  } catch (const call_failed& failure) {
    it.note_failure(c, failure, began + limit, "timed out");
  }
  it.note(c, "end");
}

dialogue count_other_mail(context& c, const job it) {
  it.expect(c, c.state<Ledger>().getAmount() == it.short_ms, "mail was out of order");
  c.state<Ledger>().setAmount(it.short_ms + 1);
  it.note(c, "other " + std::to_string(it.short_ms));
  co_return;
}

dialogue ask_user(context& c, const job it) {
  const milliseconds limit{2 * it.pause_ms};
  const auto began = c.now();
  it.note(c, "begin");
  try {
    const job answer{co_await c.timeout(c.ask("What is next?"), limit)};
    answer.note(c, "begin");
    answer.note(c, "end");
    it.note(c, "answered");
  } catch (const call_failed& failure) {
    it.note_failure(c, failure, began + limit, "unanswered");
  }
  it.note(c, "end");
}

dialogue forward_job(context& c, const job it) {
  c.tell("job", it.id, it.mail(it.verb, it.short_ms, it.pause_ms));
  co_return;
}

dialogue run_without_waiting(context& c, const job it) {
  if (it.verb == "every")
    c.every("tick", tick_interval, as_text(it.mail("tick", ms_of(c.now())).body));
  else
    send_requests(c, it);
  co_return;
}

dialogue run_job(context& c) {
  const job it{c.text()};
  if (it.verb == "other")
    return count_other_mail(c, it);
  it.note(c, "begin");
  if (it.verb == "runs")
    return await_steps(c, it);
  if (it.verb == "lone")
    return await_lone_steps(c, it);
  if (it.verb == "signals")
    return await_signals(c, it);
  if (it.verb == "first")
    return wait_for_first(c, it);
  if (it.verb == "steps")
    return take_steps(c, it);
  if (it.verb == "all")
    return wait_for_all(c, it);
  return it.verb == "later" || it.verb == "cancel" ? cancel_after_pause(c, it) : run_without_waiting(c, it);
}

dialogue serve_as_worker(context& c) {
  const job it{c.text()};
  if (it.verb == "cancelled") {
    it.expect(c, it.is_personal(), "a cancelled tell has run");
  } else if (it.verb == "signal") {
    send_signals(c, it);
  } else if (it.verb == "due") {
    it.expect(c, ms_of(c.now()) >= it.short_ms, "a delayed tell was early");
    it.note(c, "told");
  } else {
    const auto call = "call " + std::to_string(it.pause_ms);
    it.note(c, call + " begins");
    try {
      co_await c.sleep(milliseconds{it.short_ms});
    } catch (const call_failed&) {
      it.note(c, "work stopped " + std::to_string(it.pause_ms));
    }
    it.note(c, call + " ends");
    c.reply(it.result_of(it.pause_ms));
  }
}

class jobs_declaration final : public bots::program {
public:
  jobs_declaration() : program{"jobs"} {
    parallel(4);
    on_text([](context& c) {
      const job it{c.text()};
      if (it.verb == "chat")
        return await_lone_steps(c, it);
      return it.verb == "ask" ? ask_user(c, it) : forward_job(c, it);
    });
    actor_kind("worker").on_text([](context& c) { return serve_as_worker(c); });
    auto& kind = actor_kind("job");
    kind.on_text([](context& c) { return run_job(c); });
    kind.on<Ledger>(note_signal);
    kind.on_timer("tick", [](context& c) { count_tick(c); });
    kind.attempts(3);
    kind.retry_for(1h);
    kind.on_dead_letter(skip);
  }
};

} // namespace

const bots::program& jobs_program() {
  static const jobs_declaration declared;
  return declared;
}

} // namespace signet::simulation
