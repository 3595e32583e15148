// Steps, signals and cached handlers in the test environment.
#include "node.hpp"

#include <algorithm>

namespace signet::testing {
namespace {

/// Shorter journals are always replayed, so that a test notices a handler that is not deterministic.
constexpr std::size_t cached_journal_min = 32;

void schedule_attempt(invocation& of, waiting attempt) {
  const auto later = std::ranges::upper_bound(of.attempts, attempt.at_ms, {}, &waiting::at_ms);
  of.attempts.insert(later, std::move(attempt));
}

} // namespace

bool is_tell_or_call(const waiting& cause) {
  const auto* mail = std::get_if<bots::actor_mail>(&cause.what);
  return mail != nullptr && !mail->answers();
}

const waiting& next_in_wait(const conversation& where, std::uint64_t now_ms) {
  if (!where.answers.empty())
    return where.answers.front();
  const auto* next = &where.deadline.value();
  const auto consider = [&](const waiting& other) { next = other.at_ms <= next->at_ms ? &other : next; };
  if (where.suspended && where.suspended->steps && !where.suspended->attempts.empty())
    consider(where.suspended->attempts.front());
  const auto signals = bots::signals_in(as_text(std::get<bots::timer_fired>(where.deadline->what).payload));
  const auto is_signal = [&](const waiting& each) {
    return is_tell_or_call(each) && bots::is_signal(std::get<bots::actor_mail>(each.what), signals, wall_ms{now_ms});
  };
  if (!signals.empty())
    for (const auto* queue : {&where.delayed_tells, &where.messages})
      if (const auto found = std::ranges::find_if(*queue, is_signal); found != queue->end())
        consider(*found);
  return *next;
}

void node::take_signal(conversation& where, const waiting& signal) {
  const auto& mail = std::get<bots::actor_mail>(signal.what);
  for (auto* queue : {&where.delayed_tells, &where.messages})
    std::erase_if(*queue, [&](const waiting& each) { return each.order == signal.order; });
  where.answers.push_back(
      {now_ms_, signal.order, bots::as_signal(mail, where.suspended->last_number), 0, signal.depth});
  if (mail.personal)
    where.suspended->signalled_by.push_back(mail.about);
  if (mail.kind == bots::mail_kind::call)
    post(*find_bot(where.bot), where, bots::receipt_of_signal(mail), signal.depth + 1);
  list(where);
}

void node::start_steps(invocation& of, const bots::journal_update& update) {
  if (!update.continues) {
    of.attempts.clear();
    of.wait = of.steps->size();
  }
  for (const auto& wanted : update.steps)
    schedule_attempt(of, {.at_ms = now_ms_, .order = ++last_order_, .what = {}, .step = bots::step_progress{wanted}});
  if (update.resumable && of.cache_key == 0 && of.steps->size() >= cached_journal_min)
    of.cache_key = 2 * ++last_order_; // the next number is the key for its steps
}

void node::run_step(conversation& where) {
  auto& suspended = where.suspended.value();
  auto& attempts = suspended.attempts;
  const auto due = std::ranges::upper_bound(attempts, now_ms_, {}, &waiting::at_ms) - attempts.begin();
  const auto chosen = attempts.begin() + fate_.choose(static_cast<std::uint32_t>(due), 30);
  auto attempt = *chosen;
  attempts.erase(chosen);
  bots::turn_request request;
  request.contract = bots::contract_of_journals;
  request.actor = where.actor;
  request.config = find_bot(where.bot)->config;
  request.config.emplace(bots::error_messages_setting, "true");
  request.config.emplace(bots::files_setting, attachments.directory());
  request.step = attempt.step->wanted.index;
  if (fate_.choose(2, 15) != 0) {
    fate_.tell("the node crashes after a step of " + name_of(where.user) + " has run, before its result is durable");
    run_program(*suspended.release.program, request, &suspended, false);
  }
  const auto result = run_program(*suspended.release.program, request, &suspended, false);
  attempt.order = ++last_order_;
  if (auto outcome = bots::count_attempt(*attempt.step, result, false, wall_ms{now_ms_})) {
    outcome->call = suspended.last_number;
    outcome->id = std::to_string(attempt.order);
    where.answers.push_back(
        {.at_ms = now_ms_, .order = attempt.order, .what = std::move(*outcome), .follows_retry = true});
  } else {
    attempt.at_ms = now_ms_ + wait_ms(attempt.step->failures);
    const auto& name = result.rule.outage;
    where.step_error = (name.empty() ? "a step" : "the step \"" + name + "\"") + " is failing: " + result.error.value();
    schedule_attempt(suspended, std::move(attempt));
  }
  list(where);
}

bots::turn_result node::run_program(const bots::program& program, bots::turn_request request, const invocation* resumed,
                                    bool may_fail) {
  const auto run_from = [&](std::size_t from) {
    if (resumed != nullptr) {
      const auto steps =
          std::span{*resumed->steps}.first(request.step ? resumed->wait : resumed->steps->size()).subspan(from);
      request.journal.assign(steps.begin(), steps.end());
    }
    if (request.cache)
      request.cache->from = static_cast<std::uint32_t>(from);
    return handlers_.run(program, request, [=, this](std::string_view name, const std::string& key, const auto& call) {
      return call_outside(name, key, call, may_fail);
    });
  };
  if (resumed == nullptr || resumed->cache_key == 0 || request.given_up)
    return run_from(0);
  request.cache = {resumed->cache_key + (request.step ? 1 : 0)};
  const auto length = resumed->steps->size();
  const auto before = std::exchange(cached_[request.cache->key], {&program, resumed->steps, request.config,
                                                                  request.step ? resumed->wait : length + 1});
  const bool is_usable = before.program == &program && before.steps.lock() == resumed->steps &&
                         before.config == request.config && (request.step || before.seen == length);
  auto result = run_from(is_usable ? before.seen : 0);
  return result.needs_journal ? run_from(0) : result;
}

} // namespace signet::testing
