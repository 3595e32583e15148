// Runs a turn in the world of tests, and brings it what it asks for: rows, and the world outside.
#include "actor_rules.hpp"
#include "node.hpp"

namespace signet::testing {

bots::turn_result node::call(const bot_at_work& bot, bots::turn_request& request, bool may_fail) {
  const auto& rows = bot.conversations.at(request.user).rows;
  const auto outside_before = request.outside;
  bots::turn_result result;
  do {
    result = bots::run_turn(*bot.program, request, [&](std::string_view name, const std::string& key, const auto& call) {
      return call_outside(name, key, call, may_fail);
    });
    if (result.read && !result.error) {
      bots::range_reader range{*result.read, request.rows};
      for (auto row = rows.lower_bound(result.read->from); row != rows.end() && range.take(row->second);)
        ++row;
      result.error = range.finish(request.rows);
    }
    try {
      const bool is_own = result.http && result.http->request.url.starts_with("signet:");
      if (result.http)
        result.outside.push_back({result.http->name, is_own ? cargo.answer(result.http->request) : call_server(*result.http, may_fail)});
      if (is_own && result.http->name.empty())
        result.outside.pop_back();
    } catch (const bots::error& why) {
      result.error = why.what();
      result.rule.outage = result.http->name;
    }
    request.outside = result.outside;
  } while (!result.error && (result.read || result.http));
  request.outside = outside_before;
  return result;
}

std::string node::call_server(const bots::http_wanted& wanted, bool may_fail) {
  const auto& effect = effects[wanted.name];
  const auto answer = call_outside(wanted.name, wanted.key, [&](const std::string& key) {
    if (!effect.server)
      throw failure{"a world makes no requests: say answers(\"" + wanted.name + "\", …) or serves(…)"};
    auto request = wanted.request;
    request.headers.emplace("Idempotency-Key", key);
    return to_answer(effect.server(request));
  }, may_fail);
  return effect.service ? bots::to_answer({.body = answer}) : answer;
}

std::string node::call_outside(std::string_view name, const std::string& key,
                               const std::function<std::string(const std::string&)>& call, bool may_fail) {
  auto& effect = effects[std::string{name}];
  if (now_ms_ < effect.away_until_ms)
    throw bots::error{std::string{name} + " is away, as the test wants"};
  if (effect.failures > 0) {
    --effect.failures;
    throw bots::error{std::string{name} + " fails, as the test wants"};
  }
  enum : std::uint32_t { all_is_well, not_made, answer_lost, endings };
  const auto ending = may_fail ? fate_.choose(endings, 15) : all_is_well;
  if (ending == not_made) {
    fate_.tell(std::string{name} + " cannot be reached");
    throw bots::error{std::string{name} + " cannot be reached"};
  }
  effect.keys.push_back(key);
  auto answer = effect.service ? effect.service(key) : call(key);
  if (ending == answer_lost) {
    fate_.tell(std::string{name} + " is done, and its answer is lost");
    throw bots::error{"the answer of " + std::string{name} + " is lost"};
  }
  return answer;
}

} // namespace signet::testing
