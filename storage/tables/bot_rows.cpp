#include "storage/tables/bot_rows.hpp"

#include "storage/tables/row_reader.hpp"

namespace signet::storage {
namespace {

/// kind u8 ‖ position, due, change, or index of what is sealed, u64 ‖ letter u64 ‖ timer name, its length u16 before it; sealed:
/// ‖ asked u64 ‖ leaf u32
void append_cause(bytes& out, const bot_cause& cause) {
  const bool sealed = cause.what == bot_cause::kind::sealed;
  out.push_back(static_cast<std::uint8_t>(cause.what));
  append_u64(out, cause.what == bot_cause::kind::timer     ? value(cause.due)
                  : cause.what == bot_cause::kind::message ? value(cause.position)
                  : sealed                                 ? value(cause.seal.index)
                                                           : cause.change);
  append_u64(out, cause.letter);
  append_field(out, as_bytes(cause.timer));
  if (sealed) {
    append_u64(out, value(cause.seal.asked));
    append_u32(out, cause.seal.leaf);
  }
}
bot_cause cause_field(reader& in) {
  bot_cause out;
  out.what = static_cast<bot_cause::kind>(in.u8());
  const auto number = in.u64();
  if (out.what == bot_cause::kind::timer)
    out.due = wall_ms{number};
  else if (out.what == bot_cause::kind::sealed)
    out.seal.index = log_index{number};
  else if (out.what == bot_cause::kind::message)
    out.position = inbox_position{number};
  else
    out.change = number;
  out.letter = in.u64();
  out.timer = text_field(in);
  if (out.what == bot_cause::kind::sealed) {
    out.seal.asked = in.as<log_index>();
    out.seal.leaf = in.u32();
  }
  return out;
}
bool is_cause(const bot_cause& cause) { return cause.what <= bot_cause::kind::sealed; }

void append_long_field(bytes& out, bytes_view field) {
  append_u32(out, static_cast<std::uint32_t>(field.size()));
  append(out, field);
}

/// count u32 ‖ count × { name, its length u16 before it ‖ answer, its length u32 before it }
void append_outside(bytes& out, const std::vector<bot_outside_call>& calls) {
  append_u32(out, static_cast<std::uint32_t>(calls.size()));
  for (const auto& each : calls) {
    append_field(out, as_bytes(each.name));
    append_long_field(out, each.answer);
  }
}
std::vector<bot_outside_call> outside_field(reader& in) {
  std::vector<bot_outside_call> out;
  for (auto left = in.u32(); left > 0 && in.good(); --left) {
    auto name = text_field(in);
    out.push_back({std::move(name), to_bytes(in.raw(in.u32()))});
  }
  return out;
}

bool is_timer_name(std::string_view name) { return !name.empty() && name.size() <= bot_timer_name_bytes_max; }

} // namespace

// ---- keys ------------------------------------------------------------------------------------------------------------

void bot_number_key::encode(key_bytes& out) const {
  out.raw(bot.view());
  out.u64(number);
}
std::optional<bot_number_key> bot_number_key::decode(bytes_view raw) {
  reader in{raw};
  bot_number_key out{in.as<permalink>(), in.u64()};
  return whole(in, std::move(out));
}

void bot_user_key::encode(key_bytes& out) const {
  out.raw(bot.view());
  out.raw(user.view());
}
std::optional<bot_user_key> bot_user_key::decode(bytes_view raw) {
  reader in{raw};
  bot_user_key out{in.as<permalink>(), in.as<permalink>()};
  return whole(in, std::move(out));
}

void bot_queue_key::encode(key_bytes& out) const {
  out.raw(bot.view());
  out.raw(user.view());
  out.u64(value(last));
}
std::optional<bot_queue_key> bot_queue_key::decode(bytes_view raw) {
  reader in{raw};
  bot_queue_key out{in.as<permalink>(), in.as<permalink>(), in.as<inbox_position>()};
  return whole(in, std::move(out));
}

void bot_timer_key::encode(key_bytes& out) const {
  out.raw(bot.view());
  out.u64(value(due));
  out.raw(user.view());
  out.raw(as_bytes(name));
}
std::optional<bot_timer_key> bot_timer_key::decode(bytes_view raw) {
  reader in{raw};
  bot_timer_key out{in.as<permalink>(), in.as<wall_ms>(), in.as<permalink>(), in.text()};
  return is_timer_name(out.name) ? whole(in, std::move(out)) : std::nullopt;
}

void bot_timer_name_key::encode(key_bytes& out) const {
  out.raw(bot.view());
  out.raw(user.view());
  out.raw(as_bytes(name));
}
std::optional<bot_timer_name_key> bot_timer_name_key::decode(bytes_view raw) {
  reader in{raw};
  bot_timer_name_key out{in.as<permalink>(), in.as<permalink>(), in.text()};
  return is_timer_name(out.name) ? whole(in, std::move(out)) : std::nullopt;
}

void program_part_key::encode(key_bytes& out) const {
  out.raw(program.view());
  out.u32(part);
}
std::optional<program_part_key> program_part_key::decode(bytes_view raw) {
  reader in{raw};
  program_part_key out{in.as<digest>(), in.u32()};
  return whole(in, std::move(out));
}

// ---- values ----------------------------------------------------------------------------------------------------------

void bot_row::encode(bytes& out) const {
  append_u64(out, epoch);
  append_u64(out, value(release));
  append_u64(out, turns);
  append_u64(out, failures);
  append_u64(out, letters);
  append_u64(out, dead_letters);
  out.push_back(paused);
  append(out, as_bytes(name));
}
std::optional<bot_row> bot_row::decode(bytes_view raw) {
  reader in{raw};
  bot_row out;
  out.epoch = in.u64();
  out.release = in.as<log_index>();
  out.turns = in.u64();
  out.failures = in.u64();
  out.letters = in.u64();
  out.dead_letters = in.u64();
  out.paused = in.flag();
  out.name = in.text();
  return whole(in, std::move(out));
}

void charter_row::encode(bytes& out) const {
  append_u16(out, rules);
  append(out, owner.view());
  append_u64(out, steps);
  append_u64(out, resting_letters);
  append_u64(out, letters_dropped);
}
std::optional<charter_row> charter_row::decode(bytes_view raw) {
  reader in{raw};
  charter_row out{in.u16(), in.as<permalink>(), in.u64(), in.u64(), in.u64()};
  return whole(in, std::move(out));
}

void release_row::encode(bytes& out) const {
  append(out, program.view());
  append_u64(out, value(time));
  append(out, signer.view());
  append(out, as_bytes(manifest));
}
std::optional<release_row> release_row::decode(bytes_view raw) {
  reader in{raw};
  release_row out{in.as<digest>(), in.as<wall_ms>(), in.as<public_key>(), in.text()};
  return whole(in, std::move(out));
}

void presence_watch_row::encode(bytes& out) const { append_u64(out, value(since)); }
std::optional<presence_watch_row> presence_watch_row::decode(bytes_view raw) {
  reader in{raw};
  presence_watch_row out{in.as<log_index>()};
  return whole(in, std::move(out));
}

void presence_row::encode(bytes& out) const {
  append_u64(out, value(since));
  append_u64(out, told);
  append_u64(out, newest);
  out.push_back(online);
}
std::optional<presence_row> presence_row::decode(bytes_view raw) {
  reader in{raw};
  presence_row out{in.as<log_index>(), in.u64(), in.u64(), in.flag()};
  return whole(in, std::move(out));
}

void program_row::encode(bytes& out) const {
  append_u64(out, size_bytes);
  append_u32(out, parts);
}
std::optional<program_row> program_row::decode(bytes_view raw) {
  reader in{raw};
  program_row out{in.u64(), in.u32()};
  return whole(in, std::move(out));
}

std::string_view name(conversation_status status) {
  switch (status) {
    case conversation_status::running: return "running";
    case conversation_status::paused: return "paused";
    case conversation_status::stopped: return "stopped";
  }
  return "unknown";
}

void conversation_row::encode(bytes& out) const {
  append_u64(out, turn);
  append_u64(out, value(handled));
  append_u32(out, attempts);
  out.push_back(static_cast<std::uint8_t>(status));
  append_u64(out, letter);
  append_cause(out, cause);
  append_outside(out, outside);
}
std::optional<conversation_row> conversation_row::decode(bytes_view raw) {
  reader in{raw};
  conversation_row out;
  out.turn = in.u64();
  out.handled = in.as<inbox_position>();
  out.attempts = in.u32();
  out.status = static_cast<conversation_status>(in.u8());
  out.letter = in.u64();
  out.cause = cause_field(in);
  out.outside = outside_field(in);
  if (out.status > conversation_status::stopped || !is_cause(out.cause))
    return std::nullopt;
  return whole(in, std::move(out));
}

void bot_state_row::encode(bytes& out) const {
  out.push_back(state.json);
  append(out, state.data);
}
std::optional<bot_state_row> bot_state_row::decode(bytes_view raw) {
  reader in{raw};
  bot_state_row out;
  out.state.json = in.flag();
  out.state.data = to_bytes(in.rest());
  return whole(in, std::move(out));
}

void bot_queue_row::encode(bytes& out) const {
  append_u64(out, value(index));
  append_u64(out, value(first));
  leaves.encode(out);
}
std::optional<bot_queue_row> bot_queue_row::decode(bytes_view raw) {
  reader in{raw};
  bot_queue_row out;
  out.index = in.as<log_index>();
  out.first = in.as<inbox_position>();
  auto leaves = leaf_list::decode(in.rest());
  if (!leaves)
    return std::nullopt;
  out.leaves = std::move(*leaves);
  return whole(in, std::move(out));
}

void due_row::encode(bytes& out) const { append_u64(out, value(due)); }
std::optional<due_row> due_row::decode(bytes_view raw) {
  reader in{raw};
  due_row out{in.as<wall_ms>()};
  return whole(in, std::move(out));
}

void dead_letter_row::encode(bytes& out) const {
  append(out, user.view());
  append_u64(out, value(index));
  append_u64(out, value(time));
  append_u32(out, attempts);
  append_cause(out, cause);
  append_field(out, payload);
  append_field(out, as_bytes(error));
  append_field(out, as_bytes(trace));
  append_outside(out, outside);
}
std::optional<dead_letter_row> dead_letter_row::decode(bytes_view raw) {
  reader in{raw};
  dead_letter_row out;
  out.user = in.as<permalink>();
  out.index = in.as<log_index>();
  out.time = in.as<wall_ms>();
  out.attempts = in.u32();
  out.cause = cause_field(in);
  out.payload = bytes_field(in);
  out.error = text_field(in);
  out.trace = text_field(in);
  out.outside = outside_field(in);
  return is_cause(out.cause) ? whole(in, std::move(out)) : std::nullopt;
}

} // namespace signet::storage
