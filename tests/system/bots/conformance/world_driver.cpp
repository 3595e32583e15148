// The C++ test environment for the conformance suite: one command a line on standard input, one answer a line on
// standard output, as JSON. The service of c.http is that of the suite: the driver writes {"request": …} and reads the
// response.
#include "conformer.hpp"

#include <iostream>
#include <nlohmann/json.hpp>
#include <signet/testing.hpp>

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

json take_messages(signet::testing::person& who) {
  auto out = json::array();
  try {
    for (;;)
      out.push_back(who.got_message().text());
  } catch (const signet::testing::failure&) {
    return out;
  }
}

json obey(world& w, const std::string& verb, const json& what) {
  const auto name = what.size() > 1 && what[1].is_string() ? what[1].get<std::string>() : "";
  if (verb == "person")
    return w.user(name).id().hex();
  if (verb == "partner")
    return w.bot("partner").hex();
  if (verb == "take_file")
    return w.user(name).got_file();
  if (verb == "take")
    return take_messages(w.user(name));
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
    w.retry(what[1]);
  else if (verb == "drop")
    w.drop(what[1]);
  else if (verb == "deploy")
    w.deploys(conformer_release(name));
  else if (verb == "move")
    w.moves();
  else if (verb == "configure")
    w.configures(name, what[2].get<std::string>());
  else if (verb == "replay")
    w.check_replay();
  return nullptr;
}

} // namespace

int main() {
  world w{{conformer_release("1"), conformer_release("p")}};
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
