#include "node.hpp"

#include "actor_rules.hpp"
#include "schedule.hpp"

#include <algorithm>

namespace signet::testing {
namespace {

constexpr std::uint64_t a_monday_morning_ms = 1'704'099'600'000;  // 2024-01-01 09:00 UTC
constexpr std::uint64_t wait_first_ms = 200, wait_max_ms = 60'000;
constexpr std::uint64_t sealed_after_ms = 2'000;
constexpr std::uint32_t depth_max = 20'000;  // more than the turns of a handler that fills its journal
constexpr std::uint32_t reordered_max = 8;

bool comes_before(const waiting& a, const waiting& b) { return std::pair{a.at_ms, a.order} < std::pair{b.at_ms, b.order}; }

/// Everything that may be next in this conversation, earliest first. What has failed comes before all, then what the operator
/// wants tried again. Messages keep their order, and so do timers.
std::vector<const waiting*> candidates(const conversation& where, std::uint64_t now_ms) {
  if (where.failed)
    return {&*where.failed};
  if (where.begun)
    return {&where.begun->first};
  if (where.deadline || (where.stopped_by == 0 && !where.answers.empty()))
    return {&next_in_wait(where, now_ms)};
  if (!where.letters.empty())
    return {&where.letters.front()};
  std::vector<const waiting*> out;
  if (where.stopped_by != 0)
    return out;
  for (const auto* queue : {&where.messages, &where.delayed_tells, &where.presence, &where.seals})
    if (!queue->empty())
      out.push_back(&queue->front());
  if (where.question_deadline)
    out.push_back(&*where.question_deadline);
  const auto timer = std::min_element(where.timers.begin(), where.timers.end(),
                                      [](const auto& a, const auto& b) { return comes_before(a.second, b.second); });
  if (timer != where.timers.end())
    out.push_back(&timer->second);
  std::sort(out.begin(), out.end(), [](const auto* a, const auto* b) { return comes_before(*a, *b); });
  return out;
}

bool has_handler(const turn_plan& plan) { return plan.start.what <= bots::turn_start::kind::resumes; }

/// After a retry or a cancellation the caller has had its outcome, so an answer that it does not await is no dead letter.
bool has_caller_moved_on(const waiting& cause, const turn_plan& plan) {
  return cause.letter != 0 || is_cancellation(cause) || (plan.resumed && (plan.resumed->retried || plan.resumed->was_cancelled));
}

} // namespace

permalink id_of(std::string_view kind, std::string_view name) {
  draws draw{14695981039346656037u};
  for (const auto text : {kind, name})
    for (const char c : text)
      draw.state = (draw.state ^ static_cast<std::uint8_t>(c)) * 1099511628211u;
  permalink out;
  for (auto& byte : out.raw)
    byte = static_cast<std::uint8_t>(draw());
  return out;
}

node::node(std::vector<const bots::program*> bots, std::uint64_t seed, fate ahead)
  : programs_{std::move(bots)}, seed_{seed}, fate_{std::move(ahead)}, draw_{seed}, now_ms_{a_monday_morning_ms} {
  for (const auto* program : programs_) {
    const auto& name = program->manifest().name;
    const auto id = id_of("bot ", name);
    if (!names_.emplace(id, name).second)
      throw failure{"two bots in this test environment are named " + name};
    bots_.push_back({id, name, program, {}, {}, {}, 0, 0});
  }
}

std::unique_ptr<node> node::anew(std::uint64_t seed, fate ahead) const {
  auto out = std::make_unique<node>(programs_, seed, std::move(ahead));
  for (const auto& [name, effect] : effects)
    out->effects[name] = {effect.service, effect.failures, {}, effect.away_until_ms, effect.server};
  for (std::size_t i = 0; i < bots_.size(); ++i)
    out->bots_[i].config = bots_[i].config;
  return out;
}

template <class Id>
Id node::draw_id() {
  Id out;
  for (std::size_t at = 0; at < Id::size; at += sizeof(std::uint64_t)) {
    const auto drawn = draw_();
    std::memcpy(out.raw.data() + at, &drawn, sizeof drawn);
  }
  return out;
}

// ---- people ----------------------------------------------------------------------------------------------------------

permalink node::know(std::string_view name) {
  const auto id = id_of("person ", name);
  names_.emplace(id, name);
  return id;
}

conversation& node::talk(bot_at_work& bot, const permalink& user) {
  const auto [at, is_new] = bot.conversations.try_emplace(user);
  if (is_new) {
    at->second.bot = bot.id;
    at->second.user = user;
  }
  return at->second;
}

link node::send(const permalink& from, const permalink& to, bots::outgoing message, std::uint32_t depth) {
  const auto name = draw_id<link>();
  attachments.note(message);
  if (erased_.contains(from))
    throw failure{name_of(from) + " was erased and cannot send messages"};
  if (erased_.contains(to))
    return name;
  std::erase_if(message.audience, [&](const permalink& who) { return erased_.contains(who); });
  for (const auto& who : message.audience)
    inboxes_[{who, from}].push_back({name, message.thread, message.reply_to, message.type, message.content_type, message.body});
  auto* bot = find_bot(to);
  if (!bot) {
    inboxes_[{to, from}].push_back({name, message.thread, message.reply_to, std::move(message.type),
                                    std::move(message.content_type), std::move(message.body)});
    return name;
  }
  bots::message_arrived came{name,
                             message.thread,
                             message.reply_to,
                             inbox_position{++bot->inbox_end},
                             log_index{++last_order_},
                             wall_ms{now_ms_},
                             std::move(message.type),
                             std::move(message.content_type),
                             std::move(message.body)};
  came.file = message.file;
  came.version = message.version;
  auto& where = talk(*bot, from);
  where.messages.push_back({now_ms_, last_order_, std::move(came), 0, depth});
  list(where);
  return name;
}

void node::connect(const permalink& who, int devices) {
  auto& now = devices_[who];
  const auto before = now;
  now = std::max(0, now + devices);
  if ((before > 0) == (now > 0))
    return;
  for (auto& bot : bots_) {
    const auto found = bot.conversations.find(who);
    if (!bot.program->manifest().wants_presence || found == bot.conversations.end() || found->second.turns == 0)
      continue;
    found->second.presence.push_back({now_ms_, ++last_order_, bots::presence_changed{now > 0}, 0, 0});
    list(found->second);
  }
}

// ---- time ------------------------------------------------------------------------------------------------------------

void node::list(conversation& where) {
  if (where.listed) {
    agenda_.erase(*where.listed);
    retries_.erase(*where.listed);
    where.listed.reset();
  }
  const auto next = candidates(where, now_ms_);
  if (next.empty())
    return;
  where.listed = {next.front()->at_ms, next.front()->order};
  agenda_.emplace(*where.listed, &where);
  if (const auto& step = next.front()->step; step ? step->wanted.attempts > 0 : where.failed && !where.in_outage)
    retries_.insert(*where.listed);
}

bool node::run_next(std::uint64_t until_ms) {
  if (agenda_.empty() || agenda_.begin()->first.first > until_ms)
    return false;
  now_ms_ = std::max(now_ms_, agenda_.begin()->first.first);
  std::vector<conversation*> due;
  for (auto next = agenda_.begin(); next != agenda_.end() && next->first.first <= now_ms_ && due.size() < reordered_max;
       ++next)
    due.push_back(next->second);
  const auto choice = fate_.choose(static_cast<std::uint32_t>(due.size()), 30);
  if (choice != 0)
    fate_.tell(name_of(due[choice]->user) + " is served before " + name_of(due[0]->user));
  run(*due[choice]);
  return true;
}

void node::settle() {
  for (;;)
    if (!run_next(now_ms_)) {
      if (retries_.empty())
        return;
      run_next(retries_.begin()->first);
    }
}

void node::advance(std::uint64_t by_ms) {
  settle();
  const auto end = now_ms_ + by_ms;
  while (run_next(end)) {
  }
  now_ms_ = std::max(now_ms_, end);
  settle();
}

/// The crash happens before the newest result is durable.
static std::vector<bots::outside_call> results_after_crash(const bots::turn_request& request, const bots::turn_result& result) {
  auto out = result.outside;
  if (out.size() > request.outside.size())
    out.pop_back();
  return out;
}

void node::crash() {
  std::vector<conversation*> due;
  for (const auto& [when, where] : agenda_)
    if (when.first <= now_ms_)
      due.push_back(where);
  for (auto* where : due) {
    const auto cause = *candidates(*where, now_ms_).front();
    if (cause.step || (where->deadline && is_tell_or_call(cause)))
      continue;
    const auto plan = plan_turn(*find_bot(where->bot), *where, cause);
    if (!has_handler(plan))
      continue;
    auto request = request_for(*where, cause, plan);
    const auto result = call(*where, cause, plan, request, false);
    where->outside = results_after_crash(request, result);
  }
}

// ---- turns -----------------------------------------------------------------------------------------------------------

waiting node::choose_cause(const conversation& where) {
  auto due = candidates(where, now_ms_);
  std::erase_if(due, [&](const auto* each) { return each->at_ms > now_ms_; });
  // Of messages and timers only the earlier one may be next.
  const auto is_ordered = [](const waiting* each) {
    return !std::holds_alternative<bots::presence_changed>(each->what) && !std::holds_alternative<bots::message_sealed>(each->what);
  };
  if (const auto first = std::ranges::find_if(due, is_ordered); first != due.end())
    due.erase(std::remove_if(first + 1, due.end(), is_ordered), due.end());
  return *due[fate_.choose(static_cast<std::uint32_t>(due.size()), 30)];
}

bots::turn_request node::request_for(const conversation& where, const waiting& cause, const turn_plan& plan) {
  const auto& bot = *find_bot(where.bot);
  bots::turn_request out;
  out.id = out.number = where.turns + 1;
  out.bot = where.bot;
  out.user = where.user;
  out.attempt = where.attempts + 1;
  out.now = wall_ms{now_ms_};
  out.seed = draw_id<digest>().raw;
  out.state = where.state;
  const auto* letter = cause.letter != 0 ? &bot.parts_of_letters.at(cause.letter) : nullptr;
  out.outside = letter != nullptr && where.attempts == 0 && !where.begun ? letter->outside : where.outside;
  const auto& inputs = where.inputs || letter == nullptr ? where.inputs : letter->inputs;
  if (inputs) {
    out.now = inputs->now;
    out.seed = inputs->seed;
  }
  std::erase_if(out.outside, [&](const auto& made) {  // each attempt asks again, unless the turn has acted on the answer
    return made.name.starts_with(bots::query_url) && !(inputs && std::ranges::count(inputs->answers, made) > 0);
  });
  out.cause = cause.what;
  out.contract = bots::contract_of_journals;
  out.actor = where.actor;
  out.config = bot.config;
  out.config.emplace(bots::error_messages_setting, "true");
  out.config.emplace(bots::files_setting, attachments.directory());
  out.begun = where.begun.has_value();
  out.moved = plan.release.moved;
  bots::waive_deadline(out, cause.letter != 0);
  return out;
}

void node::run(conversation& where) {
  auto& bot = *find_bot(where.bot);
  const auto cause = choose_cause(where);
  if (cause.depth > depth_max)
    throw failure{"endless loop: " + bot.name + " and " + name_of(where.user) + " keep running turns without time advancing"};
  if (cause.step)
    return run_step(where);
  if (where.deadline && is_tell_or_call(cause))
    return take_signal(where, cause);
  remove_cancelled_mail(bot, where, cause);
  const auto plan = plan_turn(bot, where, cause);
  if (!has_handler(plan)) {
    reject(bot, where, cause, plan);
    return list(where);
  }
  // One failure for each cause at most, and never the last attempt: dead letters are the test's business.
  const bool may_fail = where.attempts == 0 && plan.release.program->manifest().attempts_max > 1;
  auto request = request_for(where, cause, plan);
  if (where.is_aborted) {
    bots::turn_result aborted;
    aborted.error = bots::aborted_error;
    aborted.outside = request.outside;
    set_aside(bot, where, cause, plan, request, std::move(aborted));
    return list(where);
  }
  auto result = call(where, cause, plan, request, may_fail);

  enum : std::uint32_t { all_is_well, node_dies, two_nodes, endings };
  const auto ending = fate_.choose(endings, 15);
  if (ending == node_dies) {
    fate_.tell("the node crashes after " + name_of(request) + " has run, before it is committed");
    where.outside = results_after_crash(request, result);
    return list(where);  // the cause still waits
  }
  if (ending == two_nodes) {
    fate_.tell(name_of(request) + " also runs on a deposed leader");
    auto late = request;
    late.seed = where.inputs ? request.seed : draw_id<digest>().raw;
    late.outside = results_after_crash(request, result);
    call(where, cause, plan, late, false);
  }
  commit(bot, where, cause, plan, std::move(request), std::move(result));
  list(where);
}

void node::commit(bot_at_work& bot, conversation& where, const waiting& cause, const turn_plan& plan, bots::turn_request request,
                  bots::turn_result result) {
  const auto step_count = plan.resumed ? plan.resumed->steps->size() : 0;
  if (!result.error)
    result.error = judge(bot, result);
  if (!result.error)
    result.error = follow_journal(where, cause, plan, request, result);
  if (result.error)
    return fail(bot, where, cause, plan, request, std::move(result));
  end_cause(where, cause);
  if (cause.letter != 0) {
    std::erase_if(bot.letters, [&](const auto& letter) { return letter.number == cause.letter; });
    bot.parts_of_letters.erase(cause.letter);
    if (where.stopped_by == cause.letter)
      where.stopped_by = 0;
  }
  auto delayed = result;
  for (auto& mail : delayed.mail)
    mail.deadline = bots::with_delay(mail.deadline, now_ms_ - value(request.now));
  const auto sent = take_effect(bot, where, cause, delayed, has_caller_moved_on(cause, plan));
  for (const auto which : result.seals)
    wait_for_seal(where, which == 0 ? std::get<bots::message_arrived>(request.cause).link : sent[which - 1]);
  journal_.push_back({plan.release.program, std::move(request), std::move(result), plan.resumed ? plan.resumed->steps : nullptr, step_count});
}

std::vector<link> node::take_effect(bot_at_work& bot, conversation& where, const waiting& cause, const bots::turn_result& result,
                                    bool follows_retry) {
  if (result.state)
    where.state = *result.state;
  for (const auto& timer : result.timers)
    set_timer(where, timer, cause.depth + 1);
  std::vector<link> sent;
  for (const auto& message : result.messages)
    sent.push_back(send(bot.id, message.to, message, cause.depth + 1));
  for (const auto& row : result.rows)
    if (row.value.data.empty() || erased_.contains(row.about))
      where.rows.erase(row.key);
    else
      where.rows[row.key] = row;
  for (const auto& mail : result.mail)
    if (const auto deadlock = mail.kind == bots::mail_kind::call ? find_deadlock(bot, where, mail, result) : std::nullopt)
      bounce(where, mail, *deadlock, cause.depth + 1);
    else
      post(bot, where, mail, cause.depth + 1, follows_retry);
  return sent;
}

void node::set_timer(conversation& where, const bots::timer_change& timer, std::uint32_t depth) {
  where.timers.erase(timer.name);
  const auto due = timer.due || !timer.repeat ? timer.due : bots::next_run(*timer.repeat, wall_ms{now_ms_}, wall_ms{now_ms_});
  if (!due)
    return;
  const auto due_ms = std::max(value(*due), now_ms_);  // a timer in the past becomes due now
  where.timers.emplace(timer.name, waiting{.at_ms = due_ms,
                                           .order = ++last_order_,
                                           .what = bots::timer_fired{timer.name, *due, timer.payload},
                                           .depth = due_ms == now_ms_ ? depth : 0,
                                           .repeat = timer.repeat});
}

/// Nobody has signed it: what stands in its place names the message alone.
void node::wait_for_seal(conversation& where, const link& message) {
  where.seals.push_back({now_ms_ + sealed_after_ms, ++last_order_,
                         bots::message_sealed{message, "{\"message\":\"" + message.hex() + "\"}"}, 0, 0});
}

void node::end_cause(conversation& where, const waiting& cause) {
  ++where.turns;
  where.attempts = where.excused = 0;
  where.outside.clear();
  where.failed.reset();
  where.begun.reset();
  where.inputs.reset();
  where.is_aborted = false;
  const auto is_it = [&](const waiting& each) { return each.order == cause.order; };
  for (auto* queue : {&where.messages, &where.delayed_tells, &where.presence, &where.seals, &where.letters, &where.answers})
    std::erase_if(*queue, is_it);
  std::erase_if(where.timers, [&](const auto& each) { return is_it(each.second); });
  if (cause.repeat) {  // the turn may still change the timer
    const auto& run = std::get<bots::timer_fired>(cause.what);
    set_timer(where, {run.name, bots::next_run(*cause.repeat, run.due, wall_ms{now_ms_}), run.payload, cause.repeat}, 0);
  }
}

std::uint64_t node::wait_ms(std::uint32_t attempt) {
  const auto most = std::min(wait_max_ms, wait_first_ms << std::min(attempt - 1, 16u));
  return wait_first_ms + draw_.below(most - wait_first_ms + 1);
}

void node::fail(bot_at_work& bot, conversation& where, const waiting& cause, const turn_plan& plan, const bots::turn_request& request,
                bots::turn_result result) {
  if (!is_in_outage(result.rule.outage))
    result.rule.outage.clear();  // see world::fails
  if (is_last_attempt(result.rule, plan.release.program->manifest(), request.attempt, where.excused))
    return set_aside(bot, where, cause, plan, request, std::move(result));
  where.in_outage = result.rule.is_outage();
  where.excused += where.in_outage;
  where.attempts = request.attempt;
  where.outside = std::move(result.outside);
  auto again = cause;
  again.at_ms = now_ms_ + wait_ms(request.attempt);
  where.failed = std::move(again);
}

void node::set_aside(bot_at_work& bot, conversation& where, const waiting& cause, const turn_plan& plan, const bots::turn_request& request,
                     bots::turn_result result) {
  const auto& manifest = plan.release.program->manifest();
  auto last = request;
  last.given_up = result.error;
  last.outside = result.outside;
  last.begun = true;
  auto pause = manifest.pause_on_dead_letter && !where.is_aborted;
  const auto inputs = where.inputs;
  const auto number = add_letter(bot, where, cause, plan, std::move(result), request.attempt);
  auto& letter = bot.parts_of_letters.at(number);
  if (inputs)
    letter.inputs = inputs;
  const auto is_of_handler = [&](const bots::outside_call& made) {
    return std::ranges::count(letter.outside, made.name, &bots::outside_call::name) > 0;
  };
  std::ranges::remove_copy_if(letter.of_dead_letter_handler, std::back_inserter(last.outside), is_of_handler);
  if (manifest.last_word)
    if (const auto word = call(where, cause, plan, last, false); !word.error && !judge(bot, word)) {
      take_effect(bot, where, cause, word, has_caller_moved_on(cause, plan));
      letter.of_dead_letter_handler = word.outside;
      std::erase_if(letter.of_dead_letter_handler, is_of_handler);
      pause = word.rule.pause.value_or(pause);
    }
  if (pause && where.stopped_by == 0)
    where.stopped_by = number;
}

// ---- for failures ----------------------------------------------------------------------------------------------------

std::string node::name_of(const permalink& who) const {
  const auto found = names_.find(who);
  return found == names_.end() ? who.hex() : found->second;
}

std::string node::name_of(const bots::turn_request& request) const {
  return "turn " + std::to_string(request.number) + " of " + name_of(request.user) + " with " + name_of(request.bot);
}

std::string node::trouble_of(const permalink& user, const permalink& id) {
  auto* bot = find_bot(id);
  for (auto letter = bot->letters.rbegin(); letter != bot->letters.rend(); ++letter)
    if (const bool is_own = letter->user == name_of(user); is_own || letter->user.find('/') != std::string::npos)
      return (is_own ? bot->name : letter->user) + " has failed " + std::to_string(letter->attempts) + " times: " + letter->error +
             (letter->trace.empty() ? "" : "; " + letter->trace);
  for (const auto& [who, where] : bot->conversations)
    if (where.suspended && !where.suspended->attempts.empty() && !where.step_error.empty())
      return "in " + name_of(who) + ", " + where.step_error;
  if (const auto own = bot->conversations.find(user); own != bot->conversations.end()) {
    if (const auto& deadline = own->second.deadline) {
      const auto callees = bots::read_callees(as_text(std::get<bots::timer_fired>(deadline->what).payload), bot->name);
      return "it waits for " + (callees.empty() ? "a sleep or c.first; only advance() moves the time" : callees.front().actor);
    }
    if (own->second.failed)
      return "it waits for a service that is away";
  }
  return {};
}

} // namespace signet::testing
