#include "actors/bots/records/journal.hpp"

#include "actors/bots/records/mail_content.hpp"
#include "invocation_rules.hpp"
#include "messages/envelope/labels.hpp"

namespace signet {
namespace {

using storage::append_field, storage::text_field;

constexpr std::size_t place_digits = 4;
constexpr char delay_suffix = 'w'; ///< every other key of the node ends in a hexadecimal digit
static_assert(bots::row_bytes_max + bots::key_bytes_max + 64 < actor_content_bytes_max);

constexpr std::uint8_t cancelled_origin_bit = 1, answered_origin_bit = 2;

enum class origin_form : std::uint8_t { plain, recurring, traced, with_period };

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

invocation_origin decode_origin_row(bytes_view raw) {
  storage::reader in{raw};
  invocation_origin out{read_sender(in), read_place(in)};
  const auto bits = in.u8();
  out.was_cancelled = (bits & cancelled_origin_bit) != 0;
  out.was_answered = (bits & answered_origin_bit) != 0;
  return out;
}

std::string path_from(const permalink& bot, const permalink& user, std::string_view origin) {
  return extend_path(std::string{as_text(bot.view())}.append(as_text(user.view())), origin);
}

/// What path_of returns for mail. Empty: the entry has no mail, or has it as text.
std::string usual_path(const journal_entry& entry, const permalink& bot, const permalink& user) {
  const auto* request = std::get_if<bots::turn_request>(&entry.request);
  const auto* mail = request != nullptr ? std::get_if<bots::actor_mail>(&request->cause) : nullptr;
  return mail != nullptr ? path_from(bot, user, "id " + mail->id) : "";
}

bool add_step(stored_step stored, const journal_owner& owner, journal& to) {
  auto entry = stored.lacks_part ? std::nullopt : decode_journal_entry(stored.main);
  if (!entry)
    return false;
  if (value(entry->told_at.index) != 0 && !to.origin) {
    const auto& tell = std::get<bots::actor_mail>(std::get<bots::turn_request>(entry->request).cause);
    to.origin = {{tell.kind, tell.bot, tell.actor, tell.call}, entry->told_at};
  }
  to.path = entry->path.empty() ? usual_path(*entry, owner.bot, owner.user) : std::move(entry->path);
  if (std::exchange(to.last_number, entry->wait_turn) != entry->wait_turn)
    to.wait = to.length() + 1;
  to.form = std::holds_alternative<std::string>(entry->request) ? journal_form::text : journal_form::binary;
  const bool lacks_rows = entry->rows_read != stored.rows.size();
  to.steps.push_back({take_request_text(*entry, owner), std::move(entry->awaits), std::move(entry->fingerprint),
                      entry->has_state, lacks_rows, std::move(stored.rows)});
  to.about = stored.about;
  to.delay_ms = stored.delay_ms;
  to.size_bytes += bots::size_of(to.steps.back());
  return true;
}

void add_part_rows(bytes_view raw, const permalink& about, const std::string& prefix, std::size_t& number,
                   std::vector<bot_row_change>& into) {
  while (!raw.empty()) {
    const auto part = raw.first(std::min(bots::row_bytes_max, raw.size()));
    into.push_back({prefix + 'm' + place_text(number++), about, {false, to_bytes(part)}});
    raw = raw.subspan(part.size());
  }
}

bool has_row_under(const std::string& prefix, const row_scan& rows) {
  bool out = false;
  rows(prefix, [&](const bot_row_change& row) {
    out = row.key.starts_with(prefix);
    return false;
  });
  return out;
}

} // namespace

journal load_journal(const journal_owner& owner, const storage::invocation_row& invocation, const row_scan& rows,
                     std::size_t first) {
  journal out{.skipped = first};
  std::vector<stored_step> stored;
  const auto prefix = journal_prefix(invocation.id);
  std::string step;
  const auto end = prefix + place_text(invocation.steps);
  rows(first == 0 ? prefix : prefix + place_text(first), [&](bot_row_change row) {
    if (row.key >= end)
      return false;
    if (row.key == prefix) {
      out.origin = decode_origin_row(row.value.data);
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
      if (stored.back().parts == 0) // a later part may hold the signal of another person
        stored.back().about = row.about;
      stored.back().lacks_part |= !row.key.ends_with(place_text(stored.back().parts++));
    }
    return true;
  });
  out.steps.reserve(stored.size());
  if (first + stored.size() != invocation.steps ||
      !std::ranges::all_of(stored, [&](stored_step& each) { return add_step(std::move(each), owner, out); }))
    out.steps.clear();
  return out;
}

std::optional<invocation_origin> find_stored_origin(std::uint64_t invocation, const row_scan& rows) {
  const auto raw = find_row(journal_prefix(invocation), rows);
  return raw ? std::optional{decode_origin_row(*raw)} : std::nullopt;
}

bool has_journal(std::uint64_t invocation, const row_scan& rows) {
  return has_row_under(journal_prefix(invocation), rows);
}

bool has_journal_entry(std::uint64_t invocation, std::size_t position, const row_scan& rows) {
  return has_row_under(journal_prefix(invocation) + place_text(position), rows);
}

std::optional<journal_entry> find_journal_entry(std::uint64_t invocation, std::size_t position, const row_scan& rows) {
  const auto prefix = journal_prefix(invocation) + place_text(position) + 'm';
  bytes raw;
  rows(prefix, [&](const bot_row_change& row) {
    const bool is_part = row.key.starts_with(prefix);
    if (is_part)
      append(raw, row.value.data);
    return is_part;
  });
  return decode_journal_entry(raw);
}

std::optional<journal_entry> journal_entry_in(const bot_turn& turn, std::uint64_t invocation) {
  bytes raw;
  for (const auto& row : turn.rows)
    if (is_journal_step(row.key, invocation))
      append(raw, row.value.data);
  return decode_journal_entry(raw);
}

void add_step_rows(journal_entry entry, std::span<const bots::table_row> read, const step_place& place,
                   std::vector<bot_row_change>& into) {
  const auto prefix = journal_prefix(place.invocation) + place_text(place.step);
  const auto& request = std::get<bots::turn_request>(entry.request);
  if (place.form == journal_form::binary && entry.path == usual_path(entry, request.bot, request.user))
    entry.path.clear();
  auto [before, cause, after] = encode(entry, place.form);
  std::size_t parts = 0;
  if (place.signal_about.is_zero()) {
    append(before, cause);
    append(before, after);
    add_part_rows(before, place.about, prefix, parts, into);
  } else {
    add_part_rows(before, place.about, prefix, parts, into);
    add_part_rows(cause, place.signal_about, prefix, parts, into);
    add_part_rows(after, place.about, prefix, parts, into);
  }
  if (place.delay_ms > 0)
    into.push_back(delay_row(prefix, place.about, place.delay_ms));
  for (std::size_t number = 0; const auto& row : read) {
    bytes raw;
    append_field(raw, as_bytes(row.key));
    append(raw, row.about.view());
    raw.push_back(row.value.json ? 1 : 0);
    append(raw, row.value.data);
    into.push_back({prefix + 'r' + place_text(number++), row.about, {false, std::move(raw)}});
  }
}

bot_row_change origin_row(std::uint64_t invocation, const invocation_origin& origin, journal_form form) {
  auto raw = encode_sender(origin.mail, form);
  append_place(raw, origin.place);
  raw.push_back((origin.was_cancelled ? cancelled_origin_bit : 0) | (origin.was_answered ? answered_origin_bit : 0));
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

std::string spent_answers_key(const storage::invocation_row& asking) {
  return journal_prefix(asking.id) + 'x' + place_text(asking.steps);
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
  const auto form = origin.period                   ? with_period
                    : origin.repeat                 ? recurring
                    : origin.trace.origin.is_zero() ? plain
                                                    : traced;
  raw.push_back(static_cast<std::uint8_t>(form));
  if (form == traced)
    append_trace(raw, origin.trace);
  if (origin.repeat) {
    append_u64(raw, origin.repeat->every_ms);
    append_field(raw, as_bytes(origin.repeat->cron));
    append_field(raw, as_bytes(origin.repeat->zone));
    raw.push_back(origin.is_next_run ? 1 : 0);
  }
  if (origin.period)
    append_u64(raw, *origin.period);
  return raw;
}

timer_origin read_origin(storage::reader& in) {
  timer_origin out{in.as<wall_ms>(), text_field(in)};
  const auto form = static_cast<origin_form>(in.u8());
  if (form == origin_form::traced)
    out.trace = read_trace(in);
  if (form == origin_form::recurring || form == origin_form::with_period) {
    out.repeat = {in.u64(), text_field(in), text_field(in)};
    out.is_next_run = in.flag();
  }
  if (form == origin_form::with_period)
    out.period = in.u64();
  return out;
}

bot_row_change timer_origin_row(const bot_timer& timer, const timer_origin& origin) {
  return {timer.name.origin_key(timer.due), {}, {false, encode_origin(origin)}};
}

std::optional<timer_origin> find_timer_origin(const timer_name& name, wall_ms due, const row_scan& rows) {
  const auto raw = find_row(name.origin_key(due), rows);
  if (!raw)
    return std::nullopt;
  storage::reader in{*raw};
  return read_origin(in);
}

std::string find_timer_id(const timer_name& name, wall_ms due, const row_scan& rows) {
  const auto origin = find_timer_origin(name, due, rows).value_or(timer_origin{});
  if (!origin.is_next_run)
    return origin.id;
  return extend_path(origin.id,
                     origin.period ? "period " + std::to_string(*origin.period) : "run at " + to_string(due));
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
  return path_from(bot, turn.user, origin);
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
