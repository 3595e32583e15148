#include "environment.hpp"

#include "signet/turn_json.hpp"

namespace signet::testing {

environment::environment(program_list programs, std::uint64_t first_seed)
    : seed{first_seed}, engine_{engine::of_this_thread()} {
  check(programs.size() > 0, "a test environment needs at least one bot");
  for (const bots::program& program : programs) {
    const auto& name = program.manifest().name;
    check(!has_bot(name), "two bots in this test environment are named " + name);
    bots_.push_back({name, {}, &program});
  }
  start(engine_->open(seed));
}

environment::environment(const environment& parent, const json& opened)
    : stubs{parent.stubs}, engine_{parent.engine_}, has_faults_{true}, bots_{parent.bots_} {
  start(opened);
}

void environment::start(const json& opened) {
  id_ = opened.at("world");
  for (auto& each : bots_) {
    deploy(each, *each.first);
    if (!each.config.empty())
      send_config(each);
  }
}

json environment::command(std::string_view name, json arguments) {
  auto reply = engine_->command(name, id_, std::move(arguments), std::bind_front(&environment::answer, this));
  if (reply.contains("now"))
    now = time_point{milliseconds{reply["now"].get<std::int64_t>()}};
  if (reply.contains("failure"))
    throw failure{reply["failure"].get<std::string>()};
  return std::move(reply["value"]);
}

deployed_bot& environment::bot(std::string_view name) {
  const auto found = name.empty() ? bots_.begin() : std::ranges::find(bots_, name, &deployed_bot::name);
  if (found == bots_.end())
    throw failure{"this test environment has no bot named " + std::string{name}};
  return *found;
}

void environment::send_config(const deployed_bot& bot) {
  command("configure", {{"config", json::object({{bot.name, bot.config}})}});
}

void environment::deploy(deployed_bot& bot, const bots::program& program) {
  if (std::ranges::count(programs_, &program) == 0)
    programs_.push_back(&program);
  auto manifest = program.manifest();
  manifest.name = bot.name;
  const auto number = std::ranges::find(programs_, &program) - programs_.begin();
  const std::string id = command("deploy", {{"program", number}, {"manifest", json::parse(to_text(manifest))}});
  bot.id = permalink::parse(id).value();
  bot.current = &program;
}

std::string environment::answer(const json& header, const std::string& line) {
  now = time_point{milliseconds{header.at("now").get<std::int64_t>()}};
  const std::string kind = header.at("call");
  if (kind == "http")
    return answer_request(json::parse(line)).dump(-1, ' ', false, json::error_handler_t::replace);
  const auto& program = *programs_.at(header.at("program"));
  const auto request = bots::read_request(line);
  if (kind == "replay" && !request.cache) {
    std::string before = header.at("before");
    check_turn(program, request, bots::read_result(before, request), header.at("subject"), last_disguise_);
    return before;
  }
  // An injected fault never causes a dead letter.
  const bool may_fail = has_faults_ && kind == "turn" && !request.step && !request.given_up && request.attempt == 1 &&
                        program.manifest().attempts_max > 1;
  auto result = handlers_.run(program, request, [=, this](auto name, const auto& key, const auto& call) {
    return call_outside(name, key, call, may_fail);
  });
  if (!request.step && !is_away(result.rule.outage))
    result.rule.outage.clear(); // see world::fails
  if (result.http)
    may_fail_[result.http->key] = may_fail;
  for (const auto& each : result.more_http)
    may_fail_[each.key] = may_fail;
  return to_line(result, request);
}

json environment::answer_request(const json& asked) {
  const std::string name = asked.at("name"), key = asked.at("key");
  bots::http_request request{asked.at("url"), asked.at("method"), asked.at("headers"),
                             std::string{as_text(bots::json_fields{asked, "request"}.body())}, asked.at("timeout_ms")};
  request.headers.emplace("Idempotency-Key", key);
  bots::http_response response;
  const auto serve = [&](const std::string&) {
    if (!stubs[name].server)
      throw failure{"the test environment makes no real requests: define answers(\"" + name + "\", …) or serves(…)"};
    response = stubs[name].server(request);
    return response.body;
  };
  try {
    const auto body = call_outside(name, key, serve, std::exchange(may_fail_[key], false));
    json out{{"status", response.status}, {"headers", response.headers}};
    bots::write_body(out, as_bytes(body));
    return out;
  } catch (const bots::error& why) {
    return {{"error", why.what()}, {"is_outage", is_away(name)}};
  }
}

std::string environment::call_outside(std::string_view name_view, const std::string& key,
                                      const std::function<std::string(const std::string&)>& call, bool may_fail) {
  const std::string name{name_view};
  auto& stub = stubs[name];
  if (is_away(name))
    throw bots::error{name + " is away, as the test wants"};
  if (stub.failures > 0) {
    --stub.failures;
    throw bots::error{name + " fails, as the test wants"};
  }
  const auto fault = may_fail ? command("choose_service_fault", {{"name", name}}) : json{};
  if (fault == "unreachable")
    throw bots::error{name + " cannot be reached"};
  keys_of_calls[name].push_back(key);
  auto answer = stub.answer ? stub.answer(key) : call(key);
  if (fault == "answer lost")
    throw bots::error{"the answer of " + name + " is lost"};
  return answer;
}

} // namespace signet::testing
