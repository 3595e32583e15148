#include "actors/bots/records/journal_codec.hpp"

#include "actor_json.hpp"
#include "actors/bots/records/sparse_fields.hpp"
#include "signet/turn_json.hpp"

#include <cassert>

namespace signet {

// The order of each list is the stored format, and new fields go at its end. A structured binding names every field, so
// a struct cannot grow without a decision here.
namespace sparse {

template <>
struct fields<bots::version_mark> {
  static auto of(auto& what) {
    auto& [object, number, link, previous] = what;
    return std::tie(object, number, link, previous);
  }
};
template <>
struct fields<bots::state_value> {
  static auto of(auto& what) {
    auto& [json, data] = what;
    return std::tie(json, data);
  }
};
template <>
struct fields<bots::outside_call> {
  static auto of(auto& what) {
    auto& [name, answer] = what;
    return std::tie(name, answer);
  }
};
template <>
struct fields<bots::row_range> {
  static auto of(auto& what) { return std::tie(what.from, what.before); } // the journal has rows of its own for these
};
template <>
struct fields<bots::message_arrived> {
  static auto of(auto& what) {
    auto& [link, thread, reply_to, position, index, time, type, content_type, body, proof, file, version] = what;
    return std::tie(link, position, index, time, type, body, content_type, thread, reply_to, proof, file, version);
  }
};
template <>
struct fields<bots::timer_fired> {
  static auto of(auto& what) {
    auto& [name, due, payload] = what;
    return std::tie(name, due, payload);
  }
};
template <>
struct fields<bots::presence_changed> {
  static auto of(auto& what) {
    auto& [online] = what;
    return std::tie(online);
  }
};
template <>
struct fields<bots::message_sealed> {
  static auto of(auto& what) {
    auto& [message, seal] = what;
    return std::tie(message, seal);
  }
};
template <>
struct fields<bots::signal_source> {
  static auto of(auto& what) {
    auto& [bot, actor, call] = what;
    return std::tie(actor, call, bot);
  }
};
template <>
struct fields<bots::actor_mail> {
  static auto of(auto& what) {
    auto& [kind, bot, actor, call, deadline, about, type, body, id, personal, due, cancels, reply_to, headers, from] =
        what;
    return std::tie(kind, actor, call, type, body, id, bot, deadline, about, personal, due, cancels, reply_to, headers,
                    from);
  }
};
template <>
struct fields<bots::turn_request> {
  /// The cause is stored apart. bots::request_to_record has cleared all other fields.
  static auto of(auto& what) {
    return std::tie(what.number, what.now, what.seed, what.state, what.outside, what.rows, what.timer_id, what.attempt,
                    what.again);
  }
};
template <>
struct fields<mail_place> {
  static auto of(auto& what) {
    auto& [index, item, answers] = what;
    return std::tie(index, item, answers);
  }
};
template <>
struct fields<journal_entry> {
  static auto of(auto& what) {
    auto& [request, path, wait_turn, awaits, fingerprint, has_state, rows_read, step_name, told_at] = what;
    return std::tie(path, wait_turn, awaits, fingerprint, step_name, told_at, has_state, rows_read);
  }
};

} // namespace sparse

namespace {

/// The text form begins with the upper byte of the length of a path, which is 0.
constexpr std::uint8_t binary_form_mark = 1;
/// The text form of a sender begins with the kind of its mail.
constexpr std::uint8_t binary_sender_mark = 0x80;
/// Stands for the conversation with the person whom the mail is about. No actor has an empty key.
constexpr std::string_view sender_is_person = "user/";

encoded_journal_entry encode_as_binary(const journal_entry& entry) {
  const auto& request = std::get<bots::turn_request>(entry.request);
  encoded_journal_entry out{{binary_form_mark}, {}, {}};
  sparse::write(out.before, entry);
  sparse::write(out.before, request);
  auto cause = request.cause;
  if (auto* mail = std::get_if<bots::actor_mail>(&cause); mail != nullptr && mail->actor == actor_of_user(mail->about))
    mail->actor = sender_is_person;
  sparse::write(out.cause, cause);
  return out;
}

void decode_binary(storage::reader& in, journal_entry& entry) {
  auto& request = entry.request.emplace<bots::turn_request>();
  in.insist(in.u8() == binary_form_mark);
  sparse::read(in, entry);
  sparse::read(in, request);
  sparse::read(in, request.cause);
  if (auto* mail = std::get_if<bots::actor_mail>(&request.cause); mail != nullptr && mail->actor == sender_is_person)
    mail->actor = actor_of_user(mail->about);
}

encoded_journal_entry encode_as_text(const journal_entry& entry) {
  const auto& request = std::get<bots::turn_request>(entry.request);
  const auto text = bots::to_line(request);
  const auto* mail = std::get_if<bots::actor_mail>(&request.cause);
  const auto cause = mail != nullptr ? bots::mail_to_json(*mail).dump() : std::string{};
  const auto at = text.rfind(cause);
  assert(at != std::string::npos);
  encoded_journal_entry out{{}, to_bytes(as_bytes(cause)), to_bytes(as_bytes(text).subspan(at + cause.size()))};
  storage::append_field(out.before, as_bytes(entry.path));
  append_u64(out.before, entry.wait_turn);
  storage::append_field(out.before, as_bytes(entry.awaits));
  storage::append_field(out.before, as_bytes(entry.fingerprint));
  out.before.push_back(entry.has_state ? 1 : 0);
  append_u32(out.before, entry.rows_read);
  append(out.before, as_bytes(text).first(at));
  return out;
}

void decode_text(storage::reader& in, journal_entry& entry) {
  entry.path = storage::text_field(in);
  entry.wait_turn = in.u64();
  entry.awaits = storage::text_field(in);
  entry.fingerprint = storage::text_field(in);
  entry.has_state = in.flag();
  entry.rows_read = in.u32();
  entry.request = std::string{as_text(in.rest())};
}

} // namespace

encoded_journal_entry encode(const journal_entry& entry, journal_form form) {
  return form == journal_form::binary ? encode_as_binary(entry) : encode_as_text(entry);
}

std::optional<journal_entry> decode_journal_entry(bytes_view raw) {
  storage::reader in{raw};
  journal_entry out;
  if (!raw.empty() && raw.front() != 0)
    decode_binary(in, out);
  else
    decode_text(in, out);
  return storage::whole(in, std::move(out));
}

bytes encode_sender(const bots::actor_mail& mail, journal_form form) {
  if (form == journal_form::binary) {
    bytes out{binary_sender_mark};
    sparse::write(out, bots::actor_mail{mail.kind, mail.bot, mail.actor, mail.call});
    return out;
  }
  bytes out{static_cast<std::uint8_t>(mail.kind)};
  storage::append_field(out, as_bytes(mail.bot));
  storage::append_field(out, as_bytes(mail.actor));
  append_u64(out, mail.call);
  return out;
}

bots::actor_mail read_sender(storage::reader& in) {
  if (const auto first = in.u8(); first != binary_sender_mark)
    return {static_cast<bots::mail_kind>(first), storage::text_field(in), storage::text_field(in), in.u64()};
  bots::actor_mail out;
  sparse::read(in, out);
  return out;
}

std::string take_request_text(journal_entry& entry, const journal_owner& owner) {
  if (auto* text = std::get_if<std::string>(&entry.request))
    return std::move(*text);
  auto& request = std::get<bots::turn_request>(entry.request);
  request.bot = owner.bot;
  request.user = owner.user;
  request.actor = owner.actor;
  return bots::to_line(request);
}

} // namespace signet
