#include "actors/bots/actor_turns.hpp"

#include "actor_rules.hpp"
#include "actors/bots/turn_judge.hpp"
#include "storage/views/actors.hpp"
#include "storage/views/read.hpp"

namespace signet {
namespace {

static_assert(static_cast<int>(mail_head::kind::refusal) == static_cast<int>(bots::mail_kind::refusal));
static_assert(bots::key_bytes_max < actor_text_bytes_max && bots::row_bytes_max <= actor_content_bytes_max &&
              bots::mail_bytes_max + bots::message_type_bytes_max < actor_content_bytes_max);

/// What is in memory is ahead of the store.
std::optional<bots::actor_address> waits_for(bot_scene& scene, conversation_queue& queue, const bots::actor_address& who) {
  const auto bot = who.bot == scene.standing.row.name ? scene.standing.id : scene.reads.bot_named(who.bot).value_or(bot_standing{}).id;
  const auto id = id_of_actor(who.actor);
  const auto* known = bot == scene.standing.id ? queue.find(id) : nullptr;
  auto party = known ? known->party : scene.reads.party(bot, id);
  if (!party.calling)
    return std::nullopt;
  if (known)
    party.answered = !scene.reads.mailbox(id, known->answer_done, 1).empty();
  for (const auto& each : queue.ended())
    for (const auto& mail : each.turn.mail)
      party.answered = party.answered || (mail.head.answers() && mail.bot == bot && mail.actor == who.actor);
  return party.answered ? std::nullopt : std::optional{bots::read_callee(*party.calling, who.bot)};
}

} // namespace

bot_party read_party(const storage::read_txn& txn, const permalink& bot, const permalink& user) {
  using namespace storage;
  bot_party out{find_actor_name(txn, bot, user), txn.get(table::bots::ref, user.view()).has_value(), {},
                !read_mailbox(txn, bot, user, {.answers = true}, 1).empty()};
  const std::string timer{bots::call_timer};
  if (const auto due = get<table::bot_timer_names>(txn, {bot, user, timer}))
    out.calling = as_text(get<table::bot_timers>(txn, {bot, due->due, user, timer}).value_or(raw_value{}).raw);
  return out;
}

bots::actor_mail sent_mail(const storage::read_txn& txn, const permalink& bot, const bot_mail& mail) {
  const auto content = as_text(mail.content);
  const auto end = content.find('\0');
  return {static_cast<bots::mail_kind>(mail.head.what),
          mail.bot == bot ? "" : storage::find_bot(txn, mail.bot).value_or(storage::bot_row{}).name,
          mail.actor,
          mail.head.call,
          mail.head.deadline,
          mail.head.about,
          std::string{content.substr(0, end)},
          to_bytes(as_bytes(content.substr(end + 1)))};
}

bots::actor_mail arrived_mail(const storage::read_txn& txn, const storage::mail_key& key, const storage::mail_row& mail) {
  const auto from = name_as_actor(storage::find_actor_name(txn, mail.from_bot, mail.from), mail.from);
  auto out = sent_mail(txn, key.bot, {mail.from_bot, from, mail.head, mail.content});
  out.id = to_string(key.place.index) + "." + std::to_string(key.place.item);
  return out;
}

bots::table_row seen_row(bot_row_change row) { return {std::move(row.key), row.about, {row.value.json, std::move(row.value.data)}}; }

std::optional<std::string> read_rows(bot_scene& scene, const conversation_queue& queue, const bots::rows_wanted& wanted, turn_so_far& into) {
  std::map<std::string_view, const bot_row_change*> newer;
  for (const auto& each : queue.ended())
    if (each.turn.user == into.turn.user)
      for (const auto& row : each.turn.rows)
        if (row.key >= wanted.from && row.key < wanted.before)
          newer[row.key] = &row;
  bots::range_reader range{wanted, into.rows};
  auto next = newer.begin();
  scene.reads.rows(into.turn.user, wanted.from, [&](bot_row_change stored) {
    for (; next != newer.end() && next->first <= stored.key; ++next)
      if (!range.take(seen_row(*next->second)))
        return false;
    return newer.contains(stored.key) || range.take(seen_row(std::move(stored)));
  });
  while (next != newer.end() && range.take(seen_row(*next->second)))
    ++next;
  return range.finish(into.rows);
}

std::optional<std::string> take_result(bot_scene& scene, conversation_queue& queue, const turn_so_far& of, const bots::turn_result& result,
                                       bot_turn& turn) {
  const auto& actor = queue.find(turn.user)->party.actor;
  const auto about = [&](const permalink& said) { return actor.empty() ? turn.user : said; };
  turn.messages = static_cast<std::uint32_t>(result.messages.size());
  for (std::uint32_t i = 0; i < turn.messages; ++i)
    if (const auto& people = result.messages[i].audience; !people.empty())
      turn.audiences.push_back({i, people});
  for (const auto& timer : result.timers)
    turn.timers.push_back({timer.name, timer.due.value_or(wall_ms{}), timer.payload});
  for (const auto& mail : result.mail) {
    const auto other = mail.bot.empty() ? std::nullopt : scene.reads.bot_named(mail.bot);
    const auto* to = mail.bot.empty() ? &scene.standing : other ? &*other : nullptr;
    if (auto wrong = bots::judge_address(mail, to ? &to->program.actors : nullptr); wrong || !to)
      return wrong;
    auto content = to_bytes(as_bytes(mail.type + '\0'));
    append(content, mail.body);
    turn.mail.push_back({to->id, mail.actor, {static_cast<mail_head::kind>(mail.kind), mail.call, mail.deadline, about(mail.about)}, std::move(content)});
  }
  for (const auto& range : of.rows)
    turn.reads.push_back({range.from, range.before, static_cast<std::uint32_t>(range.rows.size())});
  if (of.is_given_up()) {
    turn.pause = result.rule.pause.value_or(turn.pause);
  } else {
    if (result.state)
      turn.state = bot_memory{result.state->json, result.state->data};
    turn.seals = result.seals;
    for (const auto& row : result.rows)
      turn.rows.push_back({row.key, about(row.about), {row.value.json, row.value.data}});
  }
  if (!turn.has_more())
    return std::nullopt;
  if (!scene.reads.knows_actors())
    return "actors and tables need all nodes of the cluster at this release; finish the upgrade";
  if (auto excess = judge_size(turn, result.messages))
    return excess;
  return bots::find_ring({scene.standing.row.name, name_as_actor(actor, turn.user)}, result,
                         [&](const bots::actor_address& who) { return waits_for(scene, queue, who); });
}

} // namespace signet
