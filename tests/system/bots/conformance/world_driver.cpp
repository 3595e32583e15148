// The C++ test environment for the conformance suite: one command a line on standard input, one answer a line on
// standard output, as JSON. The service of c.http is that of the suite: the driver writes {"request": …} and reads the
// response. Usage: world_driver conformer|shop SEED; a seed other than 0 injects faults.
#include "conformer.hpp"

#include <iostream>
#include <nlohmann/json.hpp>
#include <signet/testing.hpp>

const signet::bots::program& shop_program();

namespace {

using nlohmann::json;
using signet::testing::world;

json read_line() {
  std::string line;
  return std::getline(std::cin, line) ? json::parse(line) : json{};
}

signet::bots::http_response ask_service(const signet::bots::http_request& request) {
  std::cout << json{{"request", {request.method, request.url, request.headers.at("Idempotency-Key"), request.body}}}
            << std::endl;
  const auto answer = read_line();
  return {answer[0], answer[1], answer[2].get<signet::bots::text_map>()};
}

json take_messages(signet::testing::person& who, bool with_links) {
  auto out = json::array();
  try {
    for (;;) {
      const auto message = who.got_message();
      const auto link = message.reply_to.is_zero() ? "" : message.reply_to.hex();
      out.push_back(with_links ? json::array({message.text(), link}) : json(message.text()));
    }
  } catch (const signet::testing::failure&) {
    return out;
  }
}

/// Of KIND/KEY.
std::pair<std::string, signet::bots::typed_key> kind_and_key(const std::string& actor) {
  const auto slash = actor.find('/');
  return {actor.substr(0, slash), signet::bots::typed_key::decode(actor.substr(slash + 1))};
}

std::string query(world& w, const json& what) {
  const std::string first = what[1], second = what[2], text = what[3];
  try {
    if (what[0] == "query_as")
      return w.user(first).query(second, text);
    const auto [kind, key] = kind_and_key(second);
    return w.query(first, kind, key, text);
  } catch (const signet::bots::call_failed& why) {
    return std::string{"refused: "} + why.what();
  } catch (const signet::testing::failure& why) {
    return std::string{"error: "} + why.what();
  }
}

void cancel(world& w, const std::string& actor) {
  const auto [kind, key] = kind_and_key(actor);
  w.cancel(kind, key);
}

json obey(world& w, const std::string& verb, const json& what) {
  const auto name = what.size() > 1 && what[1].is_string() ? what[1].get<std::string>() : "";
  if (verb == "person")
    return w.user(name).id().hex();
  if (verb == "partner")
    return w.bot("partner").hex();
  if (verb == "take_file")
    return w.user(name).got_file();
  if (verb == "take" || verb == "take_replies")
    return take_messages(w.user(name), verb == "take_replies");
  if (verb == "query" || verb == "query_as")
    return query(w, what);
  if (verb == "letters") {
    auto out = json::array();
    for (const auto& each : w.dead_letters())
      out.push_back({each.number, each.user, each.error});
    return out;
  }
  if (verb == "send")
    w.user(name).sends(what[3].get<std::string>(), what[2].get<std::string>());
  else if (verb == "send_file")
    w.user(name).sends_file("scan", what[2].get<std::string>());
  else if (verb == "connect")
    what[2] ? w.user(name).connects() : w.user(name).disconnects();
  else if (verb == "erase")
    w.erases(w.user(name));
  else if (verb == "wait")
    w.advance(std::chrono::milliseconds{what[1].get<std::int64_t>()});
  else if (verb == "retry")
    w.retry(what[1], {}, {.force = what.back() == true});
  else if (verb == "drop")
    w.drop(what[1]);
  else if (verb == "cancel_letter")
    w.cancel_letter(what[1]);
  else if (verb == "deploy")
    w.deploys(conformer_release(name));
  else if (verb == "cancel")
    cancel(w, name);
  else if (verb == "move")
    w.moves({}, {.force = what.back() == true});
  else if (verb == "configure")
    w.configures(name, what[2].get<std::string>());
  else if (verb == "replay")
    w.check_replay();
  return nullptr;
}

void obey_commands(world& w) {
  for (const auto* name : {"pay", "charge", "ship"})
    w.serves(name, ask_service);
  for (auto command = read_line(); !command.is_null(); command = read_line())
    try {
      const json answer{{"answer", obey(w, command[0], command)}};
      std::cout << answer << std::endl;
    } catch (const signet::testing::failure& why) {
      std::cout << json{{"failure", why.what()}} << std::endl;
    }
}

} // namespace

int main(int count, char** arguments) {
  if (count != 3) {
    std::cerr << "usage: world_driver conformer|shop SEED\n";
    return 2;
  }
  auto w = std::string_view{arguments[1]} == "shop" ? world{shop_program()}
                                                    : world{{conformer_release("1"), conformer_release("p")}};
  if (const auto seed = std::stoull(arguments[2]); seed != 0)
    w.repeat(seed, obey_commands);
  else
    obey_commands(w);
}
