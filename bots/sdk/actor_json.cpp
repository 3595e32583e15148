#include "actor_json.hpp"

#include "row_lines.hpp"
#include "signet/turn_json.hpp"

#include <algorithm>

namespace signet::bots {
namespace {

constexpr std::array<std::string_view, 4> mail_kinds{"tell", "call", "answer", "refusal"};

std::string text_or(json_fields& fields, const char* name, const char* usual = "") {
  const auto* found = fields.find_text(name);
  return found ? *found : usual;
}

json http_to_json(const http_wanted& wanted) {
  const auto& request = wanted.request;
  json out{{"name", wanted.name},      {"key", wanted.key},          {"url", request.url},
           {"method", request.method}, {"headers", request.headers}, {"timeout_ms", request.timeout_ms}};
  write_body(out, as_bytes(request.body));
  if (wanted.compare)
    out["compare"] = true;
  return out;
}

http_wanted http_from_json(const json& value) {
  json_fields fields{value, "http"};
  http_wanted out;
  out.name = fields.get_text("name");
  out.key = fields.get_text("key");
  out.compare = fields.find_bool("compare").value_or(false);
  out.request.url = fields.get_text("url");
  out.request.method = text_or(fields, "method", "GET");
  out.request.headers = texts_in(fields, "headers");
  out.request.body = as_text(fields.body());
  out.request.timeout_ms =
      static_cast<std::uint32_t>(fields.find_number("timeout_ms", 1, 120'000).value_or(out.request.timeout_ms));
  fields.end();
  return out;
}

/// One request, or a list of them.
void read_requests(const json& value, turn_result& into) {
  if (!value.is_array()) {
    into.http = http_from_json(value);
    return;
  }
  if (value.empty() || value.size() > turn_waits_max)
    throw std::invalid_argument{"http: does not have 1 to " + std::to_string(turn_waits_max) + " requests"};
  into.http = http_from_json(value.front());
  std::transform(value.begin() + 1, value.end(), std::back_inserter(into.more_http), http_from_json);
}

failure_rule rule_from_json(const json& value) {
  json_fields fields{value, "rule"};
  failure_rule out;
  out.outage = text_or(fields, "outage");
  out.retry_ms = fields.find_number("retry_ms").value_or(0);
  if (const auto attempts = fields.find_number("attempts", 0, UINT32_MAX))
    out.attempts = static_cast<std::uint32_t>(*attempts);
  out.pause = fields.find_bool("pause");
  fields.end();
  return out;
}

} // namespace

text_map texts_in(json_fields& fields, const char* name) {
  text_map out;
  if (const auto* object = fields.find(name)) {
    if (!object->is_object() || !std::all_of(object->begin(), object->end(), std::mem_fn(&json::is_string)))
      fields.refuse(name, "is no object of texts");
    for (const auto& item : object->items())
      out.emplace(item.key(), item.value().get<std::string>());
  }
  return out;
}

json state_to_json(const state_value& state) {
  if (state.data.empty())
    return nullptr;
  if (state.json)
    return json::parse(as_text(state.data));
  return {{"$bytes", to_base64url(state.data)}};
}

state_value state_from_json(const json& value) {
  if (value.is_null())
    return {};
  if (value.is_object() && value.size() == 1 && value.contains("$bytes")) {
    const auto& encoded = value["$bytes"];
    auto raw = encoded.is_string() ? from_base64url(encoded.get_ref<const std::string&>()) : std::nullopt;
    if (!raw)
      throw std::invalid_argument{"state: \"$bytes\" is not base64url without padding"};
    return {false, *std::move(raw)};
  }
  return {true, to_bytes(as_bytes(value.dump()))};
}

json rows_to_json(const std::vector<table_row>& rows) {
  auto out = json::array();
  for (const auto& row : rows) {
    out.push_back({{"key", row.key}, {"value", state_to_json(row.value)}});
    if (!row.about.is_zero())
      out.back()["about"] = row.about.hex();
  }
  return out;
}

std::vector<table_row> rows_from_json(const json* list) {
  std::vector<table_row> out;
  each(list, "rows", [&](const json& item) {
    json_fields fields{item, "rows"};
    auto held = state_from_json(fields.get("value"));
    const auto about = fields.find_id<permalink>("about").value_or(permalink{});
    out.push_back({fields.get_text("key"), about, std::move(held)});
    fields.end();
  });
  return out;
}

json mail_to_json(const actor_mail& mail) {
  json out{{"kind", mail_kinds.at(static_cast<std::size_t>(mail.kind))}, {"actor", mail.actor}, {"type", mail.type}};
  if (!mail.bot.empty())
    out["bot"] = mail.bot;
  if (mail.call != 0)
    out["call"] = mail.call;
  if (value(mail.deadline) != 0)
    out["deadline_ms"] = value(mail.deadline);
  if (!mail.about.is_zero())
    out["about"] = mail.about.hex();
  if (!mail.id.empty())
    out["id"] = mail.id;
  if (!mail.personal)
    out["personal"] = false;
  if (value(mail.due) != 0)
    out["due_ms"] = value(mail.due);
  if (!mail.reply_to.is_zero())
    out["reply_to"] = mail.reply_to.hex();
  if (!mail.headers.empty())
    out["headers"] = mail.headers;
  if (!mail.from.actor.empty())
    out["from"] = {{"bot", mail.from.bot}, {"actor", mail.from.actor}, {"call", mail.from.call}};
  if (mail.cancels && mail.body.empty()) // it is sent; one that has arrived has a sentence
    out["kind"] = "cancel";
  else if (mail.cancels)
    out["cancelled"] = true;
  write_body(out, mail.body);
  return out;
}

actor_mail mail_from_json(const json& value) {
  json_fields fields{value, "mail"};
  const auto kind_name = text_or(fields, "kind", "tell");
  const auto* kind = std::ranges::find(mail_kinds, kind_name == "cancel" ? "refusal" : kind_name);
  if (kind == mail_kinds.end())
    fields.refuse("kind", "is none of tell, call, answer, refusal and cancel");
  actor_mail out{static_cast<mail_kind>(kind - mail_kinds.begin())};
  out.bot = text_or(fields, "bot");
  out.actor = fields.get_text("actor");
  out.call = fields.find_number("call").value_or(0);
  out.deadline = wall_ms{fields.find_number("deadline_ms").value_or(0)};
  out.about = fields.find_id<permalink>("about").value_or(permalink{});
  out.type = text_or(fields, "type", "text");
  out.body = fields.body();
  out.id = text_or(fields, "id");
  out.personal = fields.find_bool("personal").value_or(true);
  out.due = wall_ms{fields.find_number("due_ms").value_or(0)};
  out.reply_to = fields.find_id<link>("reply_to").value_or(link{});
  if (out.kind != mail_kind::tell)
    out.headers = texts_in(fields, "headers");
  if (const auto* from = fields.find("from")) {
    json_fields source{*from, "from"};
    out.from = {text_or(source, "bot"), source.get_text("actor"), source.find_number("call").value_or(0)};
  }
  out.cancels = kind_name == "cancel" || (out.kind == mail_kind::refusal && fields.find_bool("cancelled") == true);
  if (signet::value(out.due) != 0 && out.kind != mail_kind::tell)
    fields.refuse("due_ms", "is only for a tell");
  return out;
}

static json range_to_json(const row_range& range) {
  json out{{"from", range.from}, {"before", range.before}};
  out["rows"] = rows_to_json(range.rows);
  return out;
}

static row_range range_from_json(const json& value) {
  json_fields fields{value, "ranges"};
  return {fields.get_text("from"), fields.get_text("before"), rows_from_json(fields.find("rows"))};
}

std::string to_line(const row_range& range) { return range_to_json(range).dump(); }

row_range read_range(std::string_view line) { return range_from_json(parse_object(line, request_bytes_max)); }

std::optional<rows_wanted> find_rows_wanted(std::string_view line, const turn_request& of) {
  try {
    return read_result(line, of).read;
  } catch (const std::invalid_argument&) {
    return std::nullopt;
  }
}

void write_actor_fields(json& into, const turn_request& request) {
  if (request.contract > 1)
    into["contract"] = request.contract;
  if (!request.actor.empty())
    into["actor"] = request.actor;
  for (const auto& range : request.rows)
    into["ranges"].push_back(range_to_json(range));
  for (const auto& wanted : request.sent)
    into["sent"].push_back(http_to_json(wanted));
  if (!request.config.empty())
    into["config"] = request.config;
  if (request.given_up)
    into["given_up"] = *request.given_up;
  if (!request.query.empty())
    into["query"] = request.query;
}

void read_actor_fields(json_fields& from, turn_request& request) {
  each(from.find("sent"), "sent", [&](const json& item) { request.sent.push_back(http_from_json(item)); });
  request.contract = static_cast<std::uint32_t>(from.find_number("contract", 1, UINT32_MAX).value_or(1));
  request.actor = text_or(from, "actor");
  each(from.find("ranges"), "ranges", [&](const json& item) { request.rows.push_back(range_from_json(item)); });
  request.config = texts_in(from, "config");
  if (const auto* why = from.find_text("given_up"))
    request.given_up = *why;
  request.query = text_or(from, "query");
}

void write_actor_fields(json& into, const turn_result& result) {
  const auto& rule = result.rule;
  if (!rule.outage.empty())
    into["rule"]["outage"] = rule.outage;
  if (rule.retry_ms != 0)
    into["rule"]["retry_ms"] = rule.retry_ms;
  if (rule.attempts)
    into["rule"]["attempts"] = *rule.attempts;
  if (rule.pause)
    into["rule"]["pause"] = *rule.pause;
  if (result.error)
    return;
  for (const auto& mail : result.mail)
    into["mail"].push_back(mail_to_json(mail));
  if (!result.rows.empty())
    into["rows"] = rows_to_json(result.rows);
  if (result.read)
    into["read"] = {{"from", result.read->from}, {"before", result.read->before}, {"max", result.read->max}};
  if (result.http)
    into["http"] = result.more_http.empty() ? http_to_json(*result.http) : json::array({http_to_json(*result.http)});
  for (const auto& wanted : result.more_http)
    into["http"].push_back(http_to_json(wanted));
  if (result.http_first)
    into["http_first"] = true;
}

void read_actor_fields(json_fields& from, bool failed, turn_result& result) {
  if (const auto* rule = from.find("rule"))
    result.rule = rule_from_json(*rule);
  const auto *mail = from.find("mail"), *rows = from.find("rows"), *read = from.find("read"), *http = from.find("http");
  const bool http_first = from.find_bool("http_first").value_or(false);
  if (failed)
    return;
  result.http_first = http_first;
  each(mail, "mail", [&](const json& item) { result.mail.push_back(mail_from_json(item)); });
  result.rows = rows_from_json(rows);
  if (read) {
    json_fields fields{*read, "read"};
    result.read = {fields.get_text("from"), fields.get_text("before"),
                   static_cast<std::uint32_t>(fields.get_number("max", 1, UINT32_MAX))};
    fields.end();
  }
  if (http)
    read_requests(*http, result);
}

} // namespace signet::bots
