#include "actors/bots/records/mail_content.hpp"

#include "actors/bots/records/journal.hpp"
#include "messages/entries/letter_terms.hpp"
#include "storage/tables/row_reader.hpp"

namespace signet {
namespace {

constexpr std::uint8_t impersonal_flag = 1, retry_flag = 2, bounce_flag = 4, due_flag = 8, cancel_flag = 16,
                       link_flag = 32, trace_flag = 64, request_flag = 128;

bool has_request_fields(const mail_content& what) {
  return what.is_failure || !what.callback.empty() || !what.headers.empty();
}

void append_request_fields(bytes& out, const mail_content& what) {
  out.push_back(what.is_failure ? 1 : 0);
  storage::append_field(out, as_bytes(what.callback));
  out.push_back(static_cast<std::uint8_t>(what.headers.size()));
  for (const auto& [name, text] : what.headers) {
    storage::append_field(out, as_bytes(name));
    storage::append_field(out, as_bytes(text));
  }
}

void read_request_fields(storage::reader& in, mail_content& out) {
  out.is_failure = in.flag();
  out.callback = storage::text_field(in);
  for (auto count = in.u8(); count > 0; --count) {
    const auto name = storage::text_field(in);
    out.headers[name] = storage::text_field(in);
  }
}

} // namespace

bytes encode_mail(const mail_content& what) {
  bytes out;
  out.reserve(128 + what.type.size() + what.body.size());
  if (!what.id.empty()) {
    out.push_back(0);
    out.push_back(static_cast<std::uint8_t>(
        (what.personal ? 0 : impersonal_flag) | (what.follows_retry ? retry_flag : 0) |
        (what.bounced ? bounce_flag : 0) | (value(what.due) != 0 ? due_flag : 0) | (what.cancels ? cancel_flag : 0) |
        (what.reply_to.is_zero() ? 0 : link_flag) | (what.trace.origin.is_zero() ? 0 : trace_flag) |
        (has_request_fields(what) ? request_flag : 0)));
    append(out, from_hex(what.id).value());
    if (!what.personal)
      append(out, what.person.view());
    if (what.bounced)
      for (const auto* text : {&what.bounced->bot, &what.bounced->actor, &what.bounced->sentence})
        storage::append_field(out, as_bytes(*text));
    if (value(what.due) != 0)
      append_u64(out, value(what.due));
    if (!what.reply_to.is_zero())
      append(out, what.reply_to.view());
    if (!what.trace.origin.is_zero())
      append_trace(out, what.trace);
    if (has_request_fields(what))
      append_request_fields(out, what);
  }
  append(out, as_bytes(what.type));
  out.push_back(0);
  append(out, what.body);
  return out;
}

mail_content decode_mail(bytes_view raw) {
  mail_content out{.is_failure = as_text(raw) == dropped_call_mail};
  storage::reader in{raw};
  if (!raw.empty() && raw.front() == 0) {
    const auto flags = in.u16();
    out.id = to_hex(in.raw(path_id_bytes));
    out.personal = (flags & impersonal_flag) == 0;
    out.follows_retry = (flags & retry_flag) != 0;
    if (!out.personal)
      out.person = in.as<permalink>();
    if ((flags & bounce_flag) != 0)
      out.bounced = {storage::text_field(in), storage::text_field(in), storage::text_field(in)};
    if ((flags & due_flag) != 0)
      out.due = in.as<wall_ms>();
    out.cancels = (flags & cancel_flag) != 0;
    if ((flags & link_flag) != 0)
      out.reply_to = in.as<link>();
    if ((flags & trace_flag) != 0)
      out.trace = read_trace(in);
    if ((flags & request_flag) != 0)
      read_request_fields(in, out);
  }
  const auto plain = as_text(in.rest());
  const auto end = plain.find('\0');
  out.type = plain.substr(0, end);
  out.body = to_bytes(as_bytes(plain.substr(end + 1)));
  return out;
}

} // namespace signet
