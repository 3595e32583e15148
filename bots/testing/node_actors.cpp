// Keyed actors in the test environment: addresses, mail and call cycles.
#include "actor_rules.hpp"
#include "node.hpp"
#include "schedule.hpp"

#include <algorithm>

namespace signet::testing {
namespace {

std::string name_as_actor(const conversation& where) {
  return where.actor.empty() ? "user/" + where.user.hex() : where.actor;
}

std::vector<bots::actor_address> unanswered_callees(const conversation& of, const std::string& bot) {
  if (!of.deadline)
    return {};
  auto callees = bots::read_callees(as_text(std::get<bots::timer_fired>(of.deadline->what).payload), bot);
  for (const auto& each : of.answers)
    if (const auto& answer = std::get<bots::actor_mail>(each.what); !answer.cancels)
      std::erase(callees, bots::actor_address{answer.bot.empty() ? bot : answer.bot, answer.actor});
  return callees;
}

} // namespace

bot_at_work* node::find_bot(std::string_view name) {
  const auto found = std::ranges::find(bots_, name, &bot_at_work::name);
  return found == bots_.end() ? nullptr : &*found;
}

conversation& node::actor(bot_at_work& bot, const std::string& name) {
  if (const auto user = name.starts_with("user/") ? permalink::parse(name.substr(name.find('/') + 1)) : std::nullopt)
    return talk(bot, *user);
  auto& out = talk(bot, id_of("actor ", name));
  names_[out.user] = out.actor = name;
  return out;
}

std::optional<std::string> node::judge(bot_at_work& bot, const bots::turn_result& result) {
  if (std::ranges::any_of(result.messages,
                          [&](const auto& message) { return message.audience.empty() && !is_known(message.to); }))
    return "a message was refused: not_for_here";
  for (const auto& mail : result.mail) {
    const auto* to = mail.bot.empty() ? &bot : find_bot(mail.bot);
    if (auto wrong = validate_mail_address(mail, to ? &to->program->manifest().actors : nullptr))
      return wrong;
  }
  try {
    for (const auto& timer : result.timers)
      if (timer.repeat)
        bots::next_run(*timer.repeat, wall_ms{now_ms_}, wall_ms{now_ms_});
  } catch (const std::invalid_argument& why) {
    return why.what();
  }
  return attachments.judge(result.messages);
}

std::optional<std::string> node::find_deadlock(const bot_at_work& bot, const conversation& where,
                                               const bots::actor_mail& call, const bots::turn_result& result) {
  return find_cycle({bot.name, name_as_actor(where)}, call, result, [&](const bots::actor_address& who) {
    return unanswered_callees(actor(*find_bot(who.bot), who.actor), who.bot);
  });
}

void node::bounce(conversation& caller, const bots::actor_mail& call, const std::string& sentence,
                  std::uint32_t depth) {
  auto refusal = bots::refusal_of(call, sentence);
  refusal.id = std::to_string(++last_order_);
  caller.answers.push_back({now_ms_, last_order_, std::move(refusal), 0, depth});
}

void node::post(bot_at_work& from, const conversation& sender, bots::actor_mail mail, std::uint32_t depth,
                bool follows_retry) {
  auto& to = actor(mail.bot.empty() ? from : *find_bot(mail.bot), mail.actor);
  mail.bot = to.bot == from.id ? "" : from.name;
  mail.actor = name_as_actor(sender);
  mail.id = std::to_string(++last_order_);
  if (erased_.contains(mail.about))
    erase_person_of(mail);
  if (mail.cancels)
    mail.body = bots::cancellation().body;
  if (const auto due_ms = value(std::exchange(mail.due, {})); due_ms > now_ms_) {
    const auto later = std::ranges::upper_bound(to.delayed_tells, due_ms, {}, &waiting::at_ms);
    to.delayed_tells.insert(later, {due_ms, last_order_, std::move(mail)});
  } else {
    auto& box = mail.answers() ? to.answers : to.messages;
    box.push_back({now_ms_, last_order_, std::move(mail), 0, depth, false, follows_retry});
  }
  list(to);
}

} // namespace signet::testing
