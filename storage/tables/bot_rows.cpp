#include "storage/tables/bot_rows.hpp"

#include "messages/entries/actor_request.hpp"
#include "storage/tables/row_codec.hpp"

namespace signet::storage {
namespace {

/// kind u8 ‖ position, due, change, or index of what is sealed, u64 ‖ letter u64 ‖ timer name, its length u16 before
/// it; sealed: ‖ asked u64 ‖ leaf u32; mail: ‖ index u64 ‖ item u16 ‖ answers u8
void append_cause(bytes& out, const bot_cause& cause) {
  const bool sealed = cause.what == bot_cause::kind::sealed;
  out.push_back(static_cast<std::uint8_t>(cause.what));
  append_u64(out, cause.what == bot_cause::kind::timer     ? value(cause.due)
                  : cause.what == bot_cause::kind::message ? value(cause.position)
                  : sealed                                 ? value(cause.seal.index)
                                                           : cause.change);
  append_u64(out, cause.letter);
  append_field(out, as_bytes(cause.timer.stored()));
  if (sealed) {
    append_u64(out, value(cause.seal.asked));
    append_u32(out, cause.seal.leaf);
  }
  if (cause.what == bot_cause::kind::mail)
    codec::write(out, cause.mail, false);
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
  if (out.what == bot_cause::kind::mail)
    codec::read(in, out.mail, false);
  in.insist(out.what <= bot_cause::kind::mail);
  return out;
}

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

bool is_timer_name(std::string_view name) { return timer_name{std::string{name}}.is_valid(); }

} // namespace

template <>
struct own_field<bot_cause> {
  static void write(bytes& out, const bot_cause& what) { append_cause(out, what); }
  static void read(reader& in, bot_cause& what) { what = cause_field(in); }
};
template <>
struct own_field<std::vector<bot_outside_call>> {
  static void write(bytes& out, const std::vector<bot_outside_call>& what) { append_outside(out, what); }
  static void read(reader& in, std::vector<bot_outside_call>& what) { what = outside_field(in); }
};
static_assert(sizeof(conversation_status) == 1);

// ---- keys -----------------------------------------------------------------------------------------------------------

SIGNET_KEY(bot_number_key)
SIGNET_KEY(bot_user_key)
SIGNET_KEY(bot_queue_key)
SIGNET_KEY(bot_timer_key, is_timer_name(row.name))
SIGNET_KEY(bot_timer_name_key, is_timer_name(row.name))
SIGNET_KEY(program_part_key)

// ---- values ---------------------------------------------------------------------------------------------------------

SIGNET_VALUE(bot_row)
SIGNET_VALUE(charter_row)
SIGNET_VALUE(release_row)
SIGNET_VALUE(presence_watch_row)
SIGNET_VALUE(presence_row)
SIGNET_VALUE(program_row)

std::string_view name(conversation_status status) {
  switch (status) {
    case conversation_status::running: return "running";
    case conversation_status::paused: return "paused";
    case conversation_status::stopped: return "stopped";
  }
  return "unknown";
}

SIGNET_VALUE(conversation_row, row.status <= conversation_status::stopped)
SIGNET_VALUE(bot_state_row)
SIGNET_VALUE(bot_queue_row)
SIGNET_VALUE(due_row)
SIGNET_VALUE(dead_letter_row)

} // namespace signet::storage
