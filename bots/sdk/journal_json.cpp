#include "journal_json.hpp"

#include "actor_json.hpp"
#include "actor_rules.hpp"
#include "step_rules.hpp"

namespace signet::bots {
namespace {

constexpr std::size_t awaits_bytes_max = 512, fingerprint_bytes_max = 256;

void write_flag(json& into, const char* name, bool is_set) {
  if (is_set)
    into[name] = true;
}

std::string fingerprint_in(json_fields& fields) {
  const auto* found = fields.find_text("fingerprint");
  return found ? *found : "";
}

step_wanted step_from_json(const json& value) {
  json_fields fields{value, "steps"};
  step_wanted out{static_cast<std::uint32_t>(fields.get_number("index", 0, group_members_max - 1))};
  out.timeout_ms = fields.find_number("timeout_ms", 1, step_timeout_ms_max).value_or(out.timeout_ms);
  out.attempts = static_cast<std::uint32_t>(fields.find_number("attempts", 0, UINT32_MAX).value_or(0));
  out.retry_ms = fields.find_number("retry_ms").value_or(0);
  if (const auto* name = fields.find_text("name"))
    out.name = *name;
  fields.end();
  return out;
}

std::vector<std::string> names_in(json_fields& fields, const char* name) {
  std::vector<std::string> out;
  each(fields.find(name), name, [&](const json& item) {
    if (!item.is_string())
      fields.refuse(name, "is not a list of texts");
    out.push_back(item.get<std::string>());
  });
  return out;
}

handler_cache_order cache_from_json(const json& value) {
  json_fields fields{value, "cache"};
  handler_cache_order out{fields.get_number("key"),
                          static_cast<std::uint32_t>(fields.get_number("from", 0, UINT32_MAX))};
  each(fields.find("drop"), "drop", [&](const json& key) {
    if (!key.is_number_unsigned())
      fields.refuse("drop", "is not a list of numbers");
    out.drop.push_back(key.get<std::uint64_t>());
  });
  return out;
}

checked_operation operation_from_json(const json& value) {
  json_fields fields{value, "operations"};
  checked_operation out{fields.get_text("name")};
  if (const auto* key = fields.find_text("key"))
    out.key = *key;
  out.count = static_cast<std::uint32_t>(fields.find_number("count", 1, UINT32_MAX).value_or(1));
  each(fields.find("inputs"), "inputs", [&](const json& item) {
    json_fields input{item, "inputs"};
    const auto& name = out.inputs.emplace(input.get_text("name"), input.get_text("hash")).first->first;
    if (input.find_bool("varies").value_or(false))
      out.varying.push_back(name);
    input.end();
  });
  out.is_identified = fields.find_bool("identified").value_or(false);
  fields.end();
  return out;
}

json operation_to_json(const checked_operation& operation) {
  json out{{"name", operation.name}, {"key", operation.key}, {"count", operation.count}};
  for (const auto& [name, hash] : operation.inputs)
    out["inputs"].push_back(
        {{"name", name}, {"hash", hash}, {"varies", std::ranges::count(operation.varying, name) > 0}});
  write_flag(out, "identified", operation.is_identified);
  return out;
}

constexpr std::array<std::string_view, 3> ending_kinds{"refused", "cancelled", "failed"};

invocation_ending ending_from_json(const json& value) {
  json_fields fields{value, "ending"};
  const auto* kind = std::ranges::find(ending_kinds, fields.get_text("as"));
  if (kind == ending_kinds.end())
    fields.refuse("as", "is none of refused, cancelled and failed");
  const auto* uncaught = fields.find_text("uncaught");
  invocation_ending out{static_cast<invocation_ending::kind>(kind - ending_kinds.begin()), uncaught ? *uncaught : "",
                        fields.find_bool("heard").value_or(false), fields.find_bool("repeatable").value_or(false)};
  fields.end();
  return out;
}

json ending_to_json(const invocation_ending& ending) {
  json out{{"as", ending_kinds.at(static_cast<std::size_t>(ending.what))}};
  if (!ending.uncaught.empty())
    out["uncaught"] = ending.uncaught;
  write_flag(out, "heard", ending.is_heard);
  write_flag(out, "repeatable", ending.is_repeatable);
  return out;
}

journal_update update_from_json(const json& value) {
  if (value == "keep" || value == "end")
    return {value == "keep" ? journal_update::kind::keep : journal_update::kind::end};
  json_fields fields{value, "journal"};
  journal_update out{journal_update::kind::suspend, fields.get_text("awaits"), fingerprint_in(fields),
                     fields.find_bool("keeps_state").value_or(false)};
  out.deadline = wall_ms{fields.find_number("deadline_ms").value_or(0)};
  out.blocks = fields.find_bool("blocks").value_or(false);
  out.continues = fields.find_bool("continues").value_or(false);
  each(fields.find("callees"), "callees", [&](const json& callee) {
    if (!callee.is_string() || !names_callee(callee.get<std::string>()) || out.callees.size() == turn_waits_max)
      fields.refuse("callees", "is no list of at most " + std::to_string(turn_waits_max) + " BOT/KIND/KEY");
    out.callees.push_back(callee.get<std::string>());
  });
  out.resumable = fields.find_bool("resumable").value_or(false);
  each(fields.find("steps"), "steps", [&](const json& step) { out.steps.push_back(step_from_json(step)); });
  out.signals = names_in(fields, "signals");
  out.senders = names_in(fields, "senders");
  out.shielded = fields.find_bool("shielded").value_or(false);
  fields.end();
  if (out.awaits.empty() || out.awaits.size() > awaits_bytes_max)
    fields.refuse("awaits", "does not have 1 to " + std::to_string(awaits_bytes_max) + " bytes");
  if (out.fingerprint.size() > fingerprint_bytes_max)
    fields.refuse("fingerprint", "is longer than " + std::to_string(fingerprint_bytes_max) + " bytes");
  return out;
}

} // namespace

void write_recurrence(json& into, const recurrence& repeat) {
  if (repeat.cron.empty()) {
    into["every_ms"] = repeat.every_ms;
  } else {
    into["cron"] = repeat.cron;
    into["zone"] = repeat.zone;
  }
}

std::optional<recurrence> read_recurrence(json_fields& from) {
  const auto every = from.find_number("every_ms");
  const auto *cron = from.find_text("cron"), *zone = from.find_text("zone");
  if ((every && cron) || (zone && !cron))
    from.refuse("every_ms", "and \"cron\" exclude each other, and only \"cron\" has a \"zone\"");
  if (cron)
    return recurrence{0, *cron, zone ? *zone : "UTC"};
  return every ? std::optional{recurrence{*every}} : std::nullopt;
}

void write_journal_fields(json& into, const turn_request& request) {
  write_flag(into, "begun", request.begun);
  write_flag(into, "moved", request.moved);
  write_flag(into, "checkpoints", request.checkpoints);
  write_flag(into, "check", request.check);
  write_flag(into, "again", request.again);
  if (!request.key_id.empty())
    into["key_id"] = request.key_id;
  if (!request.timer_id.empty() && into.contains("timer"))
    into["timer"]["id"] = request.timer_id;
  if (request.cache) {
    auto& cache = into["cache"];
    cache["key"] = request.cache->key;
    cache["from"] = request.cache->from;
    cache["drop"] = request.cache->drop;
  }
  if (request.journal.empty())
    return;
  auto& steps = into["journal"];
  for (const auto& step : request.journal) {
    auto& out = steps.emplace_back();
    out["request"] = step.request;
    out["awaits"] = step.awaits;
    out["fingerprint"] = step.fingerprint;
    write_flag(out, "has_state", step.has_state);
    write_flag(out, "lacks_rows", step.lacks_rows);
    if (!step.rows.empty())
      out["rows"] = rows_to_json(step.rows);
  }
}

void read_journal_fields(json_fields& from, turn_request& request) {
  request.begun = from.find_bool("begun").value_or(false);
  request.moved = from.find_bool("moved").value_or(false);
  request.checkpoints = from.find_bool("checkpoints").value_or(false);
  request.check = from.find_bool("check").value_or(false);
  request.again = from.find_bool("again").value_or(false);
  if (const auto* id = from.find_text("key_id"))
    request.key_id = *id;
  if (const auto* timer = from.find("timer"))
    if (const auto* id = json_fields{*timer, "timer"}.find_text("id"))
      request.timer_id = *id;
  if (const auto* cache = from.find("cache"))
    request.cache = cache_from_json(*cache);
  each(from.find("journal"), "journal", [&](const json& item) {
    json_fields fields{item, "journal"};
    auto rows = rows_from_json(fields.find("rows"));
    request.journal.push_back({fields.get_text("request"), fields.get_text("awaits"), fingerprint_in(fields),
                               fields.find_bool("has_state").value_or(false),
                               fields.find_bool("lacks_rows").value_or(false), std::move(rows)});
  });
}

json step_request_to_json(const turn_request& request) {
  auto out = json::object();
  out["id"] = request.id;
  write_flag(out, "stop", request.stop);
  if (request.stop)
    return out;
  out["step"] = request.step.value();
  if (!request.trace.empty())
    out["trace"] = request.trace;
  write_actor_fields(out, request);
  write_journal_fields(out, request);
  return out;
}

bool read_step_request(json_fields& from, turn_request& request) {
  request.stop = from.find_bool("stop").value_or(false);
  const auto step = from.find_number("step", 0, group_members_max);
  if (request.stop || !step)
    return request.stop;
  request.step = static_cast<std::uint32_t>(*step);
  request.trace = texts_in(from, "trace");
  read_actor_fields(from, request);
  read_journal_fields(from, request);
  return true;
}

void write_operations(json& into, const turn_result& result) {
  if (!result.operations)
    return;
  auto& out = into["operations"] = json::array();
  for (const auto& operation : *result.operations)
    out.push_back(operation_to_json(operation));
}

void write_journal_fields(json& into, const turn_result& result) {
  write_flag(into, "needs_journal", result.needs_journal);
  write_flag(into, "begin", result.begin);
  if (result.continued_ms)
    into["continued_ms"] = *result.continued_ms;
  if (result.ending)
    into["ending"] = ending_to_json(*result.ending);
  if (!result.journal)
    return;
  auto& out = into["journal"];
  if (result.journal->what != journal_update::kind::suspend) {
    out = result.journal->what == journal_update::kind::keep ? "keep" : "end";
    return;
  }
  out["awaits"] = result.journal->awaits;
  out["fingerprint"] = result.journal->fingerprint;
  write_flag(out, "keeps_state", result.journal->keeps_state);
  write_flag(out, "blocks", result.journal->blocks);
  write_flag(out, "continues", result.journal->continues);
  if (value(result.journal->deadline) != 0)
    out["deadline_ms"] = value(result.journal->deadline);
  if (!result.journal->callees.empty())
    out["callees"] = result.journal->callees;
  write_flag(out, "resumable", result.journal->resumable);
  write_flag(out, "shielded", result.journal->shielded);
  for (const auto& step : result.journal->steps)
    out["steps"].push_back({{"index", step.index},
                            {"timeout_ms", step.timeout_ms},
                            {"attempts", step.attempts},
                            {"retry_ms", step.retry_ms},
                            {"name", step.name}});
  if (!result.journal->signals.empty())
    out["signals"] = result.journal->signals;
  if (!result.journal->senders.empty())
    out["senders"] = result.journal->senders;
}

void read_journal_fields(json_fields& from, bool failed, turn_result& result) {
  result.needs_journal = from.find_bool("needs_journal").value_or(false) && !failed;
  result.begin = from.find_bool("begin").value_or(false) && !failed;
  result.continued_ms = from.find_number("continued_ms", 0, UINT32_MAX);
  if (const auto* operations = from.find("operations"))
    each(operations, "operations",
         [&out = result.operations.emplace()](const json& item) { out.push_back(operation_from_json(item)); });
  if (const auto* update = from.find("journal"); update && !failed)
    result.journal = update_from_json(*update);
  if (const auto* ending = from.find("ending"); ending && !failed)
    result.ending = ending_from_json(*ending);
}

} // namespace signet::bots
