#include "actor_json.hpp"
#include "journal_json.hpp"
#include "signet/turn_json.hpp"

#include "json_fields.hpp"

#include <algorithm>
#include <set>

namespace signet::bots {
namespace {

/// A timer further off is a mistake in a unit; it also keeps sums of times from running over.
constexpr std::uint64_t after_ms_max = 100ull * 366 * 24 * 3600 * 1000;

/// What a message to the user names if the program does not say: the message that came, and its thread.
struct answered {
  link message, thread;
};
answered answered_by(const outgoing& message, const turn_request& of) {
  const auto* cause = std::get_if<message_arrived>(&of.cause);
  return cause && message.to == of.user ? answered{cause->link, cause->thread} : answered{};
}

void write_attachments(json& into, const auto& message) {
  if (!message.file.is_zero())
    into["file"] = message.file.hex();
  if (const version_mark& version = message.version; version.number != 0)
    into["version"] = {{"object", version.object.hex()}, {"number", version.number}, {"link", version.link.hex()}, {"previous", version.previous.hex()}};
}

void read_attachments(json_fields& from, auto& message) {
  message.file = from.find_id<digest>("file").value_or(digest{});
  if (const auto* said = from.find("version")) {
    json_fields version{*said, "version"};
    message.version = {version.find_id<permalink>("object").value_or(permalink{}), static_cast<std::uint32_t>(version.get_number("number", 1, UINT32_MAX)),
                       version.find_id<link>("link").value_or(link{}), version.find_id<link>("previous").value_or(link{})};
  }
}

json outside_to_json(const std::vector<outside_call>& calls) {
  auto list = json::array();
  for (const auto& call : calls) {
    json one{{"name", call.name}};
    write_body(one, as_bytes(call.answer), "answer");
    list.push_back(std::move(one));
  }
  return list;
}

std::vector<outside_call> outside_from_json(const json& list) {
  if (!list.is_array())
    throw std::invalid_argument{"outside is no list"};
  std::vector<outside_call> calls;
  for (const auto& item : list) {
    json_fields fields{item, "outside"};
    outside_call call;
    call.name = fields.get_text("name");
    call.answer = as_text(fields.body("answer"));
    fields.end();
    calls.push_back(std::move(call));
  }
  return calls;
}

json cause_to_json(const message_arrived& message) {
  json out{{"link", message.link.hex()}, {"position", value(message.position)}, {"index", value(message.index)},
           {"time_ms", value(message.time)}, {"type", message.type}};
  if (!message.content_type.empty())
    out["content_type"] = message.content_type;
  if (!message.thread.is_zero())
    out["thread"] = message.thread.hex();
  if (!message.reply_to.is_zero())
    out["reply_to"] = message.reply_to.hex();
  write_attachments(out, message);
  if (!message.signed_by_author.empty())
    out["signed"] = message.signed_by_author;
  write_body(out, message.body);
  return out;
}
json cause_to_json(const timer_fired& timer) {
  json out{{"name", timer.name}, {"due_ms", value(timer.due)}};
  write_body(out, timer.payload);
  return out;
}
json cause_to_json(const presence_changed& presence) { return {{"online", presence.online}}; }
json cause_to_json(const message_sealed& sealed) {
  return {{"message", sealed.message.hex()}, {"seal", json::parse(sealed.seal)}};
}

json cause_to_json(const actor_mail& mail) { return mail_to_json(mail); }

const char* name_of(const turn_cause& cause) {
  constexpr const char* names[] = {"message", "timer", "presence", "sealed", "mail"};
  return names[cause.index()];
}

message_arrived message_from_json(const json& value) {
  json_fields fields{value, "message"};
  message_arrived message;
  message.link = fields.get_id<link>("link");
  message.position = inbox_position{fields.get_number("position")};
  message.index = log_index{fields.get_number("index")};
  message.time = wall_ms{fields.get_number("time_ms")};
  message.type = fields.get_text("type");
  read_attachments(fields, message);
  if (const auto* proof = fields.find_text("signed"))
    message.signed_by_author = *proof;
  if (const auto* content_type = fields.find_text("content_type"))
    message.content_type = *content_type;
  message.thread = fields.find_id<link>("thread").value_or(link{});
  message.reply_to = fields.find_id<link>("reply_to").value_or(link{});
  message.body = fields.body();
  return message;
}
timer_fired timer_from_json(const json& value) {
  json_fields fields{value, "timer"};
  timer_fired timer;
  timer.name = fields.get_text("name");
  timer.due = wall_ms{fields.get_number("due_ms")};
  timer.payload = fields.body();
  return timer;
}

message_sealed sealed_from_json(const json& value) {
  json_fields fields{value, "sealed"};
  message_sealed sealed;
  sealed.message = fields.get_id<link>("message");
  sealed.seal = fields.get("seal").dump();
  return sealed;
}

turn_cause cause_from_json(json_fields& request) {
  if (const auto* mail = request.find("mail"))
    return mail_from_json(*mail);
  const auto* message = request.find("message");
  const auto* timer = request.find("timer");
  const auto* presence = request.find("presence");
  const auto* sealed = request.find("sealed");
  if ((message != nullptr) + (timer != nullptr) + (presence != nullptr) + (sealed != nullptr) != 1)
    throw std::invalid_argument{"a request has one of \"message\", \"timer\", \"sealed\" and \"presence\""};
  if (message)
    return message_from_json(*message);
  if (timer)
    return timer_from_json(*timer);
  if (sealed)
    return sealed_from_json(*sealed);
  return presence_changed{json_fields{*presence, "presence"}.find_bool("online").value_or(false)};
}

json to_json(const outgoing& message, const turn_request& of) {
  json out = json::object();
  for (const auto& who : message.audience)
    out["audience"].push_back(who.hex());
  write_attachments(out, message);
  if (message.to != of.user)
    out["to"] = message.to.hex();
  if (message.type != "text")
    out["type"] = message.type;
  if (!message.content_type.empty())
    out["content_type"] = message.content_type;
  const auto usual = answered_by(message, of);
  if (message.thread != usual.thread)
    out["thread"] = message.thread.is_zero() ? "" : message.thread.hex();
  if (message.reply_to != usual.message)
    out["reply_to"] = message.reply_to.is_zero() ? "" : message.reply_to.hex();
  write_body(out, message.body);
  return out;
}

outgoing outgoing_from_json(const json& value, const turn_request& of) {
  json_fields fields{value, "send"};
  outgoing message;
  message.to = fields.find_id<permalink>("to").value_or(of.user);
  read_attachments(fields, message);
  std::set<permalink> audience;
  const auto* listed = fields.find("audience");
  each(listed, "audience", [&](const json& item) {
    const auto who = item.is_string() ? permalink::parse(item.get_ref<const std::string&>()) : std::nullopt;
    if (!who)
      fields.refuse("audience", "holds something that is no permalink");
    audience.insert(*who);
  });
  if (listed)
    message.to = to_many;
  message.audience.assign(audience.begin(), audience.end());
  if (message.to.is_zero())
    fields.refuse("to", "names nobody");
  if (const auto* type = fields.find_text("type"))
    message.type = *type;
  if (const auto* content_type = fields.find_text("content_type"))
    message.content_type = *content_type;
  const auto usual = answered_by(message, of);
  message.thread = fields.find_id<link>("thread").value_or(usual.thread);
  message.reply_to = fields.find_id<link>("reply_to").value_or(usual.message);
  message.body = fields.body();
  fields.end();
  return message;
}

json to_json(const timer_change& timer) {
  json out{{"name", timer.name}};
  if (timer.due)
    out["due_ms"] = value(*timer.due);
  if (timer.repeat)
    write_recurrence(out, *timer.repeat);
  write_body(out, timer.payload);
  return out;
}

timer_change timer_change_from_json(const json& value, wall_ms now) {
  json_fields fields{value, "timers"};
  timer_change timer;
  timer.name = fields.get_text("name");
  const auto* delay = fields.find("after_ms");
  const auto overdue_ms = delay && delay->is_number_integer() && *delay < 0 ? 0 - delay->get<std::uint64_t>() : 0;
  const auto after = overdue_ms > 0 ? std::optional<std::uint64_t>{0} : fields.find_number("after_ms", 0, after_ms_max);
  const auto due = fields.find_number("due_ms");
  timer.payload = fields.body();
  timer.repeat = read_recurrence(fields);
  fields.end();
  if (timer.repeat && (after || due))
    fields.refuse("name", "has a schedule and a time: the node computes the times of a recurring timer");
  if (after && due)
    fields.refuse("after_ms", "stands beside \"due_ms\": one of them says when");
  if (!after && !due && !timer.repeat && !timer.payload.empty())
    fields.refuse("name", "has a payload and no time: a timer that is taken away carries nothing");
  if (after)
    timer.due = wall_ms{signet::value(now) + *after - std::min(overdue_ms, signet::value(now))};
  if (due)
    timer.due = wall_ms{*due};
  if (timer.due)
    timer.due = std::max(*timer.due, wall_ms{1});  // in the log, 0 cancels a timer
  return timer;
}

std::uint32_t seal_from_json(const json& value, const turn_request& of) {
  const auto* number = value.get_ptr<const json::number_unsigned_t*>();
  if (!number || *number > turn_messages_max)
    throw std::invalid_argument{"seal: holds something that is no number of a message"};
  if (*number == 0 && !std::holds_alternative<message_arrived>(of.cause))
    throw std::invalid_argument{"seal: 0 is the message that came, and none did"};
  return static_cast<std::uint32_t>(*number);
}

/// Of at most `bytes_max`, cut between characters; other control characters than `allowed` become spaces.
std::string tidy(std::string_view text, std::size_t bytes_max, char allowed) {
  auto size = std::min(text.size(), bytes_max);
  while (size < text.size() && size > 0 && (static_cast<unsigned char>(text[size]) & 0xC0) == 0x80)
    --size;
  std::string out{text.substr(0, size)};
  for (auto& c : out)
    if ((static_cast<unsigned char>(c) < 0x20 && c != allowed) || c == 0x7F)
      c = ' ';
  return out;
}

std::string printable(std::string_view text) { return is_utf8(text) ? std::string{text} : "(not UTF-8)"; }

/// Stops at the first "id" of the outermost object: what stands behind it is not looked at.
struct id_finder : nlohmann::json_sax<json> {
  std::optional<std::uint64_t> id;
  int depth = 0;
  bool here = false;

  bool value() { return !std::exchange(here, false); }  // an id that is no number ends the search
  bool null() override { return value(); }
  bool boolean(bool) override { return value(); }
  bool number_integer(number_integer_t) override { return value(); }
  bool number_float(number_float_t, const string_t&) override { return value(); }
  bool string(string_t&) override { return value(); }
  bool binary(binary_t&) override { return value(); }
  bool number_unsigned(number_unsigned_t number) override {
    if (here)
      id = number;
    return value();
  }
  bool start_object(std::size_t) override { return value() && ++depth > 0; }
  bool end_object() override { return --depth > 0; }
  bool start_array(std::size_t) override { return depth > 0 && value() && ++depth > 0; }
  bool end_array() override { return --depth > 0; }
  bool key(string_t& name) override {
    here = depth == 1 && name == "id";
    return true;
  }
  bool parse_error(std::size_t, const std::string&, const nlohmann::detail::exception&) override { return false; }
};

} // namespace

/// An ordered object copies all its members whenever it grows, and one is built for every request and result.
static json object_with_capacity(std::size_t members) {
  auto out = json::object();
  out.get_ref<json::object_t&>().reserve(members);
  return out;
}

static json request_to_json(const turn_request& request) {
  if (request.step || request.stop) {
    auto out = step_request_to_json(request);
    if (request.then)
      out["then"] = request_to_json(*request.then);
    return out;
  }
  auto out = object_with_capacity(16);
  out["id"] = request.id;
  out["bot"] = request.bot.hex();
  out["user"] = request.user.hex();
  out["number"] = request.number;
  out["attempt"] = request.attempt;
  out["now_ms"] = value(request.now);
  out["seed"] = to_hex(request.seed);
  out["state"] = state_to_json(request.state);
  if (!request.outside.empty())
    out["outside"] = outside_to_json(request.outside);
  out[name_of(request.cause)] = std::visit([](const auto& cause) { return cause_to_json(cause); }, request.cause);
  write_actor_fields(out, request);
  write_journal_fields(out, request);
  return out;
}

std::string to_line(const turn_request& request) { return request_to_json(request).dump(); }

static turn_request request_from_json(const json& object) {
  json_fields fields{object, "request"};
  turn_request request;
  request.id = fields.get_number("id");
  if (read_step_request(fields, request)) {
    if (const auto* then = fields.find("then"))
      request.then = std::make_shared<const turn_request>(request_from_json(*then));
    return request;
  }
  request.bot = fields.get_id<permalink>("bot");
  request.user = fields.get_id<permalink>("user");
  request.number = fields.get_number("number");
  request.attempt = static_cast<std::uint32_t>(fields.find_number("attempt", 1, UINT32_MAX).value_or(1));
  request.now = wall_ms{fields.get_number("now_ms", 0, UINT64_MAX / 2)};
  request.seed = fields.get_id<digest>("seed").raw;
  if (const auto* state = fields.find("state"))
    request.state = state_from_json(*state);
  if (const auto* outside = fields.find("outside"))
    request.outside = outside_from_json(*outside);
  request.cause = cause_from_json(fields);
  read_actor_fields(fields, request);
  read_journal_fields(fields, request);
  return request;
}

turn_request read_request(std::string_view line) { return request_from_json(parse_object(line, request_bytes_max)); }

std::string to_line(const turn_result& result, const turn_request& of) {
  auto out = object_with_capacity(8);
  out["id"] = result.id;
  if (result.error)
    out["error"] = tidy(printable(*result.error), error_bytes_max, ' ');
  if (!result.trace.empty())
    out["trace"] = tidy(printable(result.trace), trace_bytes_max, '\n');
  if (!result.outside.empty())
    out["outside"] = outside_to_json(result.outside);
  write_actor_fields(out, result);
  write_operations(out, result);
  if (result.error)
    return out.dump();
  write_journal_fields(out, result);
  if (result.state)
    out["state"] = state_to_json(*result.state);
  for (const auto& message : result.messages)
    out["send"].push_back(to_json(message, of));
  for (const auto& timer : result.timers)
    out["timers"].push_back(to_json(timer));
  if (!result.seals.empty())
    out["seal"] = result.seals;
  return out.dump();
}

std::optional<std::uint64_t> find_id(std::string_view line) {
  if (line.size() > line_bytes_max)
    return std::nullopt;
  id_finder finder;
  json::sax_parse(line, &finder, nlohmann::detail::input_format_t::json, false);
  return finder.id;
}

std::vector<outside_call> find_outside_calls(std::string_view line, const turn_request& of) {
  const auto only_outside = [is_wanted = false](int depth, json::parse_event_t event, const json& parsed) mutable {
    if (depth == 1 && event == json::parse_event_t::key)
      is_wanted = parsed == "outside";
    return depth == 0 || (is_wanted && depth <= 3);
  };
  try {
    turn_result found;
    found.outside = outside_from_json(json::parse(line, only_outside).at("outside"));
    return find_excess(found) ? of.outside : found.outside;
  } catch (const std::exception&) {
    return of.outside;
  }
}

turn_result read_result(std::string_view line, const turn_request& of) {
  const auto object = parse_object(line, line_bytes_max);
  json_fields fields{object, "result"};
  turn_result result;
  result.id = fields.get_number("id");
  if (result.id != of.id)
    fields.refuse("id", "is that of another request");
  if (const auto* trace = fields.find_text("trace"))
    result.trace = tidy(*trace, trace_bytes_max, '\n');
  if (const auto* outside = fields.find("outside"))
    result.outside = outside_from_json(*outside);
  const auto* error = fields.find_text("error");
  const auto* state = fields.find("state");
  const auto* messages = fields.find("send");
  const auto* timers = fields.find("timers");
  const auto* seals = fields.find("seal");
  read_actor_fields(fields, error != nullptr, result);
  read_journal_fields(fields, error != nullptr, result);
  fields.end();
  if (error) {
    result.error = tidy(*error, error_bytes_max, ' ');
  } else {
    if (state)
      result.state = state_from_json(*state);
    each(messages, "send", [&](const json& item) { result.messages.push_back(outgoing_from_json(item, of)); });
    each(timers, "timers", [&](const json& item) { result.timers.push_back(timer_change_from_json(item, of.now)); });
    each(seals, "seal", [&](const json& item) { result.seals.push_back(seal_from_json(item, of)); });
  }
  // The reply to a query names no actor, and the node checks it by the stricter rules for queries.
  if (const auto excess = of.query.empty() ? find_excess(result) : std::nullopt)
    throw std::invalid_argument{*excess};
  return result;
}

} // namespace signet::bots
