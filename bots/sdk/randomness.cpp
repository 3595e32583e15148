#include "context_parts.hpp"
#include "step_rules.hpp"

#include <sodium.h>

#include <algorithm>
#include <cstring>

namespace signet::bots {

/// Each drawing replaces the key: 32 bytes of it are the next key, the rest is handed out.
randomness::result_type randomness::operator()() {
  if (next_ == sizeof drawn_) {
    std::array<std::uint8_t, sizeof key_ + sizeof drawn_> fresh;
    randombytes_buf_deterministic(fresh.data(), fresh.size(), key_.data());
    std::memcpy(key_.data(), fresh.data(), sizeof key_);
    std::memcpy(drawn_.data(), fresh.data() + sizeof key_, sizeof drawn_);
    next_ = 0;
  }
  const auto number = read_u64(drawn_.data() + next_);
  next_ += sizeof number;
  return number;
}

std::uint64_t randomness::below(std::uint64_t end) {
  if (end == 0)
    throw error{"a random number below 0 was asked for"};
  // Numbers below 2^64 mod end would make the first ones likelier.
  const auto unfair = (0 - end) % end;
  for (;;)
    if (const auto number = (*this)(); number >= unfair)
      return number % end;
}

namespace {

/// Names the cause for ever: also a dead letter that is tried again has the same.
void append_cause(bytes& to, const turn_request& request) {
  if (const auto* message = std::get_if<message_arrived>(&request.cause)) {
    append(to, message->link.view());
  } else if (!request.timer_id.empty()) {
    append(to, as_bytes(request.timer_id));
  } else if (const auto* timer = std::get_if<timer_fired>(&request.cause)) {
    append_u64(to, value(timer->due));
    append_u64(to, timer->name.size());
    append(to, as_bytes(timer->name));
  } else if (const auto* sealed = std::get_if<message_sealed>(&request.cause)) {
    append(to, sealed->message.view());
    append(to, as_bytes("sealed"));
  } else if (const auto* mail = std::get_if<actor_mail>(&request.cause)) {
    append(to, as_bytes(mail->id));
  } else {
    append_u64(to, request.number);
  }
}

/// Empty: the keys of this turn follow from its cause.
std::string_view key_id_of(const turn_request& request, std::string_view name) {
  std::string_view ids = request.key_id;
  if (const auto note = std::ranges::find(request.outside, key_id_note, &outside_call::name);
      ids.empty() && note != request.outside.end())
    ids = note->answer;
  const auto space = ids.find(' ');
  return space == std::string_view::npos ? ids
         : name.starts_with(step_sender) ? ids.substr(0, space)
                                         : ids.substr(space + 1);
}

} // namespace

std::string repetition_key(const turn_request& request, std::string_view name) {
  bytes what;
  append(what, request.bot.view());
  append(what, request.user.view());
  if (const auto id = key_id_of(request, name); !id.empty())
    append(what, as_bytes(id));
  else
    append_cause(what, request);
  append(what, as_bytes(name));
  std::array<std::uint8_t, 16> key;
  crypto_generichash(key.data(), key.size(), what.data(), what.size(), nullptr, 0);
  return to_hex(key);
}

digest plain_hash(std::string_view content) {
  digest out;
  crypto_generichash(out.raw.data(), digest::size, as_bytes(content).data(), content.size(), nullptr, 0);
  return out;
}

std::string short_sha256(std::string_view text) {
  digest out;
  crypto_hash_sha256(out.raw.data(), as_bytes(text).data(), text.size());
  return to_hex(out.view().first(digest::size / 2));
}

} // namespace signet::bots
