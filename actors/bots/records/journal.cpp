#include "actors/bots/records/journal.hpp"

#include "actor_json.hpp"
#include "actors/bots/records/mail_content.hpp"
#include "invocation_rules.hpp"
#include "messages/envelope/labels.hpp"
#include "signet/turn_json.hpp"

#include <cassert>

namespace signet {
namespace {

using storage::append_field, storage::text_field;

constexpr std::size_t place_digits = 4;
constexpr char delay_suffix = 'w'; ///< every other key of the node ends in a hexadecimal digit
static_assert(bots::row_bytes_max + bots::key_bytes_max + 64 < actor_content_bytes_max);

enum class origin_form : std::uint8_t { plain, recurring, traced };

std::string place_text(std::size_t number) {
  bytes raw;
  append_u16(raw, static_cast<std::uint16_t>(number));
  return to_hex(raw);
}

/// The rows of one step, while they are read.
struct stored_step {
  bytes main{};
  std::vector<bots::table_row> rows{};
  permalink about{};
  std::uint64_t delay_ms = 0;
  std::size_t parts = 0;
  bool lacks_part = false;
};

bots::table_row decode_read_row(bytes_view raw) {
  storage::reader in{raw};
  bots::table_row out{text_field(in), in.as<permalink>(), {in.flag(), {}}};
  out.value.data = to_bytes(in.rest());
  return out;
}

bool add_step(stored_step stored, journal& to) {
  storage::reader in{stored.main};
  to.path = text_field(in);
  if (const auto number = in.u64(); std::exchange(to.last_number, number) != number)
    to.wait = to.length() + 1;
  auto& step = to.steps.emplace_back();
  step.awaits = text_field(in);
  step.fingerprint = text_field(in);
  step.has_state = in.flag();
  step.lacks_rows = in.u32() != stored.rows.size();
  step.request = as_text(in.rest());
  step.rows = std::move(stored.rows);
  to.about = stored.about;
  to.delay_ms = stored.delay_ms;
  to.size_bytes += bots::size_of(step);
  return in.good() && !stored.lacks_part;
}

void add_part_rows(bytes_view raw, const permalink& about, const std::string& prefix, std::size_t& number,
                   std::vector<bot_row_change>& into) {
  while (!raw.empty()) {
    const auto part = raw.first(std::min(bots::row_bytes_max, raw.size()));
    into.push_back({prefix + 'm' + place_text(number++), about, {false, to_bytes(part)}});
    raw = raw.subspan(part.size());
  }
}

/// Where the mail is in the JSON text of a request.
std::pair<std::size_t, std::size_t> find_mail_in(const std::string& request) {
  const auto mail = bots::mail_to_json(std::get<bots::actor_mail>(bots::read_request(request).cause)).dump();
  const auto at = request.rfind(mail);
  assert(at != std::string::npos);
  return {at, mail.size()};
}

} // namespace

journal load_journal(const storage::invocation_row& invocation, const row_scan& rows, std::size_t first) {
  journal out{.skipped = first};
  std::vector<stored_step> stored;
  const auto prefix = journal_prefix(invocation.id);
  std::string step;
  const auto end = prefix + place_text(invocation.steps);
  rows(first == 0 ? prefix : prefix + place_text(first), [&](bot_row_change row) {
    if (row.key >= end)
      return false;
    if (row.key == prefix) {
      storage::reader in{row.value.data};
      out.origin = {{.kind = static_cast<bots::mail_kind>(in.u8()),
                     .bot = text_field(in),
                     .actor = text_field(in),
                     .call = in.u64()},
                    read_place(in),
                    in.flag()};
      return true;
    }
    if (const auto of = row.key.substr(prefix.size(), place_digits); std::exchange(step, of) != of)
      stored.emplace_back();
    if (row.key[prefix.size() + place_digits] == 'r') {
      stored.back().rows.push_back(decode_read_row(row.value.data));
    } else if (is_delay_key(row.key)) {
      stored.back().delay_ms = storage::reader{row.value.data}.u64();
    } else {
      append(stored.back().main, row.value.data);
      stored.back().about = row.about;
      stored.back().lacks_part |= !row.key.ends_with(place_text(stored.back().parts++));
    }
    return true;
  });
  out.steps.reserve(stored.size());
  if (first + stored.size() != invocation.steps ||
      !std::ranges::all_of(stored, [&](stored_step& each) { return add_step(std::move(each), out); }))
    out.steps.clear();
  return out;
}

bool has_journal(std::uint64_t invocation, const row_scan& rows) {
  const auto prefix = journal_prefix(invocation);
  bool out = false;
  rows(prefix, [&](const bot_row_change& row) {
    out = row.key.starts_with(prefix);
    return false;
  });
  return out;
}

void add_step_rows(const bots::journal_step& step, const step_place& place, std::vector<bot_row_change>& into) {
  const auto prefix = journal_prefix(place.invocation) + place_text(place.step);
  bytes main;
  append_field(main, as_bytes(place.path));
  append_u64(main, place.turn);
  append_field(main, as_bytes(step.awaits));
  append_field(main, as_bytes(step.fingerprint));
  main.push_back(step.has_state ? 1 : 0);
  append_u32(main, static_cast<std::uint32_t>(step.rows.size()));
  append(main, as_bytes(step.request));
  bytes_view rest = main;
  std::size_t parts = 0;
  if (!place.signal_about.is_zero()) {
    const auto [at, size] = find_mail_in(step.request);
    const auto before = main.size() - step.request.size() + at;
    add_part_rows(rest.first(before), place.about, prefix, parts, into);
    add_part_rows(rest.subspan(before, size), place.signal_about, prefix, parts, into);
    rest = rest.subspan(before + size);
  }
  add_part_rows(rest, place.about, prefix, parts, into);
  if (place.delay_ms > 0)
    into.push_back(delay_row(prefix, place.about, place.delay_ms));
  for (std::size_t number = 0; const auto& row : step.rows) {
    bytes raw;
    append_field(raw, as_bytes(row.key));
    append(raw, row.about.view());
    raw.push_back(row.value.json ? 1 : 0);
    append(raw, row.value.data);
    into.push_back({prefix + 'r' + place_text(number++), row.about, {false, std::move(raw)}});
  }
}

bot_row_change origin_row(std::uint64_t invocation, const invocation_origin& origin) {
  bytes raw{static_cast<std::uint8_t>(origin.mail.kind)};
  append_field(raw, as_bytes(origin.mail.bot));
  append_field(raw, as_bytes(origin.mail.actor));
  append_u64(raw, origin.mail.call);
  append_place(raw, origin.place);
  raw.push_back(origin.was_cancelled ? 1 : 0);
  return {journal_prefix(invocation), {}, {false, std::move(raw)}};
}

bot_row_change delay_row(const std::string& prefix, const permalink& about, std::uint64_t delay_ms) {
  bytes raw;
  append_u64(raw, delay_ms);
  return {prefix + delay_suffix, about, {false, std::move(raw)}};
}

bool is_delay_key(std::string_view key) { return is_key_of_node(key) && key.ends_with(delay_suffix); }

std::uint64_t find_delay(const bot_turn& turn) {
  for (const auto& row : turn.rows)
    if (is_delay_key(row.key))
      return storage::reader{row.value.data}.u64();
  return 0;
}

std::optional<bytes> find_row(const std::string& key, const row_scan& rows) {
  std::optional<bytes> out;
  rows(key, [&](bot_row_change row) {
    if (row.key == key)
      out = std::move(row.value.data);
    return false;
  });
  return out;
}

void append_place(bytes& to, const mail_place& place) {
  append_u64(to, value(place.index));
  append_u16(to, place.item);
}

mail_place read_place(storage::reader& in) { return {in.as<log_index>(), in.u16()}; }

void append_trace(bytes& to, const trace_context& trace) {
  bytes raw;
  append(raw, trace);
  append_field(to, raw);
}

trace_context read_trace(storage::reader& in) {
  auto raw = in.raw(in.u16());
  return take_trace_context(raw).value_or(trace_context{});
}

bytes encode_origin(const timer_origin& origin) {
  bytes raw;
  append_u64(raw, value(origin.set_at));
  append_field(raw, as_bytes(origin.id));
  using enum origin_form;
  const auto form = origin.repeat ? recurring : origin.trace.origin.is_zero() ? plain : traced;
  raw.push_back(static_cast<std::uint8_t>(form));
  if (form == traced)
    append_trace(raw, origin.trace);
  if (origin.repeat) {
    append_u64(raw, origin.repeat->every_ms);
    append_field(raw, as_bytes(origin.repeat->cron));
    append_field(raw, as_bytes(origin.repeat->zone));
    raw.push_back(origin.is_next_run ? 1 : 0);
  }
  return raw;
}

timer_origin read_origin(storage::reader& in) {
  timer_origin out{in.as<wall_ms>(), text_field(in)};
  const auto form = static_cast<origin_form>(in.u8());
  if (form == origin_form::traced)
    out.trace = read_trace(in);
  if (form == origin_form::recurring) {
    out.repeat = {in.u64(), text_field(in), text_field(in)};
    out.is_next_run = in.flag();
  }
  return out;
}

bot_row_change timer_origin_row(const bot_timer& timer, const timer_origin& origin) {
  return {timer_origin_key(timer.name, timer.due), {}, {false, encode_origin(origin)}};
}

std::optional<timer_origin> find_timer_origin(std::string_view name, wall_ms due, const row_scan& rows) {
  const auto raw = find_row(timer_origin_key(name, due), rows);
  if (!raw)
    return std::nullopt;
  storage::reader in{*raw};
  return read_origin(in);
}

std::string find_timer_id(std::string_view name, wall_ms due, const row_scan& rows) {
  const auto origin = find_timer_origin(name, due, rows).value_or(timer_origin{});
  return origin.is_next_run ? extend_path(origin.id, "run at " + to_string(due)) : origin.id;
}

std::string extend_path(std::string_view path, std::string_view what) {
  constexpr std::array<std::uint8_t, 1>
      separator{}; // the names of actors, which have the same label, hold no zero byte
  return to_hex(hash(label::actor, {as_bytes(path), separator, as_bytes(what)}).view().first(path_id_bytes));
}

std::string path_of(const permalink& bot, const bot_turn& turn, const bots::turn_cause& cause,
                    std::string_view timer_id) {
  std::string origin;
  if (const auto* message = std::get_if<bots::message_arrived>(&cause))
    origin = "message " + message->link.hex();
  else if (const auto* mail = std::get_if<bots::actor_mail>(&cause))
    origin = "id " + mail->id;
  else if (const auto* timer = std::get_if<bots::timer_fired>(&cause))
    origin = timer_id.empty() ? "timer " + to_string(timer->due) + " " + timer->name : "id " + std::string{timer_id};
  else if (const auto* sealed = std::get_if<bots::message_sealed>(&cause))
    origin = "seal " + sealed->message.hex();
  else
    origin = "turn " + std::to_string(turn.number);
  return extend_path(std::string{as_text(bot.view())}.append(as_text(turn.user.view())), origin);
}

void name_resumption(const journal& of, bots::turn_cause& cause, std::string& timer_id) {
  if (auto* mail = std::get_if<bots::actor_mail>(&cause))
    mail->id = extend_path(of.path, "resumed");
  if (auto* timer = std::get_if<bots::timer_fired>(&cause)) {
    timer_id = extend_path(of.path, "resumed");
    timer->due = bots::without_delay(timer->due, of.delay_ms);
  }
}

} // namespace signet
