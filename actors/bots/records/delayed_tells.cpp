#include "actors/bots/records/delayed_tells.hpp"

#include "actors/bots/records/mail_content.hpp"
#include "actors/bots/records/operator_calls.hpp"
#include "invocation_rules.hpp"

namespace signet {
namespace {

constexpr std::size_t sender_digits = 24;
static_assert(sender_digits + 2 * path_id_bytes == delayed_tell_id_digits);
static_assert(bots::mail_bytes_max + bots::message_type_bytes_max + 2 * bots::key_bytes_max + 256 <
              actor_content_bytes_max);

parked_tell decode_parked(bytes_view raw) {
  storage::reader in{raw};
  parked_tell out;
  auto& mail = out.mail;
  mail.id = read_origin(in).id;
  out.place = read_place(in);
  mail.bot = storage::text_field(in);
  mail.actor = storage::text_field(in);
  mail.about = in.as<permalink>();
  mail.personal = in.flag();
  mail.reply_to = in.as<link>();
  mail.type = storage::text_field(in);
  mail.body = to_bytes(in.rest());
  return out;
}

void park(const bots::actor_mail& mail, const timer_name& name, wall_ms arrival, bot_turn& turn) {
  auto raw = encode_origin({.set_at = arrival, .id = mail.id, .trace = turn.trace_of_children()});
  append_place(raw, turn.cause.mail);
  storage::append_field(raw, as_bytes(mail.bot));
  storage::append_field(raw, as_bytes(mail.actor));
  append(raw, mail.about.view());
  raw.push_back(mail.personal ? 1 : 0);
  append(raw, mail.reply_to.view());
  storage::append_field(raw, as_bytes(mail.type));
  append(raw, mail.body);
  turn.timers.push_back({name, mail.due, {}});
  turn.rows.push_back({name.origin_key(mail.due), mail.personal ? mail.about : permalink{}, {false, std::move(raw)}});
}

} // namespace

std::string sender_id(const bots::actor_mail& mail) {
  return extend_path("sender", mail.bot + "/" + mail.actor).substr(0, sender_digits);
}

void park_tell(const bots::actor_mail& mail, wall_ms arrival, bot_turn& turn) {
  // Timers that are due together run in the order of their names, so the place keeps the tells of a sender in order.
  bytes place;
  append_place(place, turn.cause.mail);
  place.resize(path_id_bytes);
  park(mail, timer_name::of_delayed_tell(sender_id(mail) + to_hex(place)), arrival, turn);
}

void park_operator_call(bots::actor_mail mail, bot_turn& turn) {
  mail.actor = actor_of_user(operator_caller());
  park(mail, timer_name::of_operator_call(mail.id), {}, turn);
}

parked_tell find_parked_tell(const timer_name& timer, const row_scan& rows) {
  const auto raw = find_row(timer.origin_key(), rows);
  auto out = raw ? decode_parked(*raw) : parked_tell{};
  if (raw && timer.is_operator_call()) {
    out.mail.kind = bots::mail_kind::call;
    out.mail.call = number_of_operator_call(out.mail.id);
    out.mail.deadline = bots::no_deadline;
  }
  return out;
}

std::vector<timer_name> find_parked_tells(std::string_view sender, const mail_place& place, std::size_t max,
                                          const row_scan& rows) {
  std::vector<timer_name> out;
  const auto prefix = std::string{delayed_tell_rows}.append(sender);
  rows(prefix, [&](const bot_row_change& row) {
    if (!row.key.starts_with(prefix))
      return false;
    if (decode_parked(row.value.data).place < place)
      out.push_back(timer_name::of_delayed_tell(row.key.substr(delayed_tell_rows.size())));
    return out.size() < max;
  });
  return out;
}

} // namespace signet
