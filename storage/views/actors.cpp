#include "storage/views/actors.hpp"

#include "storage/views/bot_removal.hpp"
#include "storage/views/bots.hpp"
#include "storage/views/erased.hpp"
#include "storage/views/level.hpp"
#include "storage/views/subjects.hpp"

namespace signet::storage {
namespace {

mailbox_key box_of(const permalink& bot, const permalink& actor, const mail_place& place) {
  return {bot, actor, place.answers, place.index, place.item};
}

void write_part(write_txn& txn, const mail_key& item, const bot_turn& turn, const bot_mail& mail) {
  if (mail.bot != item.bot && is_removed_bot(txn, mail.bot)) // an answer; apply has refused other mail
    return;
  if (mail.route != mail_route::mailbox)
    return;
  const auto to = id_of_actor(mail.actor);
  const mail_place place{item.place.index, item.place.item, mail.head.answers()};
  // A cancellation travels as an answer, and may be the first mail of its actor.
  // Stored data: logs below level 3.
  if ((!place.answers || mail.actor != actor_of_user(to)) && !get<table::actors>(txn, {mail.bot, to}) &&
      (!place.answers || find_level(txn) >= level_of_journals))
    put<table::actors>(txn, {mail.bot, to}, {as_bytes(mail.actor)});
  put<table::mail>(txn, {mail.bot, place},
                   {to, item.bot, turn.user, mail.head, is_erased(txn, mail.head.about) ? bytes{} : mail.content});
  put<table::mailboxes>(txn, box_of(mail.bot, to, place), {});
}

void write_part(write_txn& txn, const mail_key& item, const bot_turn& turn, const bot_row_change& change) {
  if (const auto mark = find_subject_mark(change)) {
    if (!mark->message && !is_subject(txn, mark->subject) && !is_erased(txn, mark->subject))
      put<table::subjects>(txn, {mark->subject}, {turn.user});
    return;
  }
  const actor_row_key key{item.bot, turn.user, change.key};
  const bool stays = !change.value.data.empty() && !is_erased(txn, change.about);
  const auto before = get<table::actor_rows>(txn, key).value_or(actor_row{}).about,
             after = stays ? change.about : permalink{};
  if (before != after && !before.is_zero())
    erase<table::rows_about>(txn, {before, key});
  if (before != after && !after.is_zero())
    put<table::rows_about>(txn, {after, key}, {});
  if (stays)
    put<table::actor_rows>(txn, key, {item.place.index, after, change.value});
  else
    erase<table::actor_rows>(txn, key);
}

} // namespace

void write_actor_parts(write_txn& txn, log_index index, const permalink& bot, const bot_turn& turn, std::size_t& item) {
  const std::span alone{&turn, 1};
  each_actor_part(alone, [&](std::uint16_t, const bot_turn&, const auto& part) {
    write_part(txn, {bot, {index, static_cast<std::uint16_t>(item++)}}, turn, part);
  });
}

void take_mail(write_txn& txn, const permalink& bot, const bot_turn& turn) {
  erase<table::mailboxes>(txn, box_of(bot, turn.user, turn.cause.mail));
  if (turn.what == bot_turn::outcome::done)
    erase<table::mail>(txn, {bot, turn.cause.mail});
}

void erase_actor_row(write_txn& txn, const actor_row_key& key) {
  if (const auto about = get<table::actor_rows>(txn, key).value_or(actor_row{}).about; !about.is_zero())
    erase<table::rows_about>(txn, {about, key});
  erase<table::actor_rows>(txn, key);
}

void forget_about(write_txn& txn, const permalink& person) {
  while (const auto last = txn.last_with_prefix(table::rows_about::ref, person.view())) {
    const auto key = decode_key<table::rows_about>(*last);
    erase<table::actor_rows>(txn, key.row);
    erase<table::rows_about>(txn, key);
    if (is_key_of_node(key.row.key))
      end_wait_without_step(txn, key.row);
  }
  std::vector<std::pair<mail_key, mail_row>> emptied;
  scan<table::mail>(txn, {}, [&, rows = txn.rows_so_far()](const mail_key& key, const mail_row& mail) {
    txn.forget_rows(rows);
    if (mail.head.about == person)
      emptied.emplace_back(key, mail_row{mail.to, mail.from_bot, mail.from, mail.head, {}});
    return true;
  });
  for (const auto& [key, mail] : emptied)
    put<table::mail>(txn, key, mail);
}

bool is_in_use(const read_txn& txn, const mail_key& item, const bot_turn&, const bot_mail& mail) {
  return get<table::mail>(txn, {mail.bot, {item.place.index, item.place.item, mail.head.answers()}}).has_value();
}

bool is_in_use(const read_txn& txn, const mail_key& item, const bot_turn& turn, const bot_row_change& row) {
  return get<table::actor_rows>(txn, {item.bot, turn.user, row.key}).value_or(actor_row{}).source == item.place.index;
}

std::vector<mail_place> read_mailbox(const read_txn& txn, const permalink& bot, const permalink& actor,
                                     const mail_place& after, std::size_t max) {
  std::vector<mail_place> out;
  const auto from = box_of(bot, actor, after);
  scan<table::mailboxes>(txn, encode_key(from), [&](const mailbox_key& key, empty_value) {
    const bool is_ours = key.bot == bot && key.actor == actor && key.answers == after.answers;
    if (is_ours && key != from)
      out.push_back({key.index, key.item, key.answers});
    return is_ours && out.size() < max;
  });
  return out;
}

std::string find_actor_name(const read_txn& txn, const permalink& bot, const permalink& actor) {
  return std::string{as_text(get<table::actors>(txn, {bot, actor}).value_or(raw_value{}).raw)};
}

void scan_actor_rows(const read_txn& txn, const actor_row_key& from, const std::function<bool(bot_row_change)>& visit) {
  scan<table::actor_rows>(txn, encode_key(from), [&](actor_row_key key, actor_row found) {
    return key.bot == from.bot && key.actor == from.actor &&
           visit({std::move(key.key), found.about, std::move(found.value)});
  });
}

void write_settings(write_txn& txn, const permalink& bot, const std::vector<bot_setting>& settings) {
  for (const auto& each : settings)
    if (each.what == bot_setting::kind::none)
      erase<table::bot_settings>(txn, {bot, each.name});
    else
      put<table::bot_settings>(txn, {bot, each.name}, {each.what == bot_setting::kind::secret, each.value});
}

std::vector<bot_setting> read_settings(const read_txn& txn, const permalink& bot) {
  std::vector<bot_setting> out;
  scan<table::bot_settings>(txn, bot.view(), [&](const setting_key& key, const setting_row& found) {
    if (key.bot == bot)
      out.push_back({key.name, found.secret ? bot_setting::kind::secret : bot_setting::kind::plain, found.value});
    return key.bot == bot;
  });
  return out;
}

} // namespace signet::storage
