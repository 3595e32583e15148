// Operator actions in the test environment: retries, drops, moves and erasures.
#include "node.hpp"

#include <algorithm>

namespace signet::testing {
namespace {

void erase_from_cause(waiting& cause, const permalink& who) {
  if (auto* mail = std::get_if<bots::actor_mail>(&cause.what); mail != nullptr && mail->about == who)
    erase_person_of(*mail);
}

void erase_from_journal(invocation& of, const permalink& who) {
  if (of.steps == nullptr)
    return;
  auto steps = *of.steps;
  for (auto& step : steps)
    step.lacks_rows =
        std::erase_if(step.rows, [&](const bots::table_row& row) { return row.about == who; }) > 0 || step.lacks_rows;
  of.steps = of.about == who || std::ranges::count(of.signalled_by, who) > 0
                 ? nullptr
                 : std::make_shared<std::vector<bots::journal_step>>(std::move(steps));
}

} // namespace

void erase_person_of(bots::actor_mail& mail) {
  if (mail.personal) {
    mail.type.clear();
    mail.body.clear();
    mail.reply_to = {};
  } else {
    mail.about = {};
  }
}

bot_at_work& node::bot(std::string_view name) {
  for (auto& bot : bots_)
    if (name.empty() || bot.name == name)
      return bot;
  throw failure{"this test environment has no bot named " + std::string{name}};
}

bot_at_work* node::find_bot(const permalink& id) {
  const auto found = std::ranges::find(bots_, id, &bot_at_work::id);
  return found == bots_.end() ? nullptr : &*found;
}

void node::retry(bot_at_work& at, std::uint64_t letter) {
  const auto found = at.parts_of_letters.find(letter);
  if (found == at.parts_of_letters.end())
    throw failure{at.name + " has no dead letter " + std::to_string(letter)};
  if (bots::is_rejection(std::ranges::find(at.letters, letter, &dead_letter::number)->error))
    return;
  auto& where = at.conversations.at(found->second.user);
  auto& outside = found->second.outside;
  std::erase_if(outside, [](const bots::outside_call& call) { return call.name.starts_with(rejected_safe_request); });
  if (std::ranges::count(where.letters, letter, &waiting::letter) == 0)
    where.letters.push_back(
        {now_ms_, ++last_order_, found->second.cause.what, letter, 0, found->second.cause.is_deadline});
  list(where);
}

void node::drop(bot_at_work& at, std::uint64_t letter) {
  const auto parts = at.parts_of_letters.extract(letter);
  if (!parts)
    throw failure{at.name + " has no dead letter " + std::to_string(letter)};
  std::erase_if(at.letters, [&](const dead_letter& each) { return each.number == letter; });
  auto& where = at.conversations.at(parts.mapped().user);
  std::erase_if(where.letters, [&](const waiting& each) { return each.letter == letter; });
  if ((where.failed && where.failed->letter == letter) || (where.begun && where.begun->first.letter == letter)) {
    where.failed.reset();
    where.begun.reset();
    where.inputs.reset();
    where.is_aborted = false;
    where.attempts = 0;
    where.outside.clear();
  }
  if (where.stopped_by == letter)
    where.stopped_by = 0;
  list(where);
}

void node::move_invocations(bot_at_work& at) {
  const auto move = [&](pin& release) { release = release.program == at.program ? release : pin{at.program, true}; };
  for (auto& [user, where] : at.conversations) {
    if (where.suspended && where.suspended->pinned)
      move(where.suspended->release);
    if (where.begun)
      move(where.begun->second);
  }
}

void node::erase_from(conversation& where, const permalink& who) {
  std::erase_if(where.rows, [&](const auto& row) { return row.second.about == who; });
  for (auto* queue : {&where.messages, &where.delayed_tells, &where.answers, &where.letters})
    for (auto& cause : *queue)
      erase_from_cause(cause, who);
  if (where.failed)
    erase_from_cause(*where.failed, who);
  if (where.begun)
    erase_from_cause(where.begun->first, who);
  if (where.suspended)
    erase_from_journal(*where.suspended, who);
  if (where.suspended && where.suspended->steps == nullptr && where.deadline) // it cannot resume
    where.deadline->at_ms = std::min(where.deadline->at_ms, now_ms_);
}

void node::erase(const permalink& who) {
  erased_.insert(who);
  std::erase_if(inboxes_, [&](const auto& inbox) { return inbox.first.first == who; });
  for (auto& bot : bots_) {
    for (const auto& letter : std::vector{bot.letters})
      if (bot.parts_of_letters.at(letter.number).user == who)
        drop(bot, letter.number);
    for (auto& letter : bot.letters) {
      auto& parts = bot.parts_of_letters.at(letter.number);
      erase_from_cause(parts.cause, who);
      erase_from_journal(parts.stopped, who);
      letter.cause = parts.cause.what;
    }
    for (auto& [user, where] : bot.conversations) {
      if (user == who) {
        conversation forgotten;
        forgotten.bot = where.bot;
        forgotten.user = who;
        forgotten.turns = where.turns;
        forgotten.answers = std::move(where.answers);
        forgotten.listed = where.listed;
        where = std::move(forgotten);
      }
      erase_from(where, who);
      list(where);
    }
  }
}

} // namespace signet::testing
