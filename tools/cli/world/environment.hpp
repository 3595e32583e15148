#pragma once
// One test environment: the commands behind World and Person. Their arguments name a bot, a person and an actor in the
// fields "bot", "person" and "actor".

#include "storage/views/read.hpp"
#include "tools/cli/world/people.hpp"

namespace signet::world {

class environment {
public:
  environment(test_process& test, std::uint64_t seed, fault_schedule faults) : node_{test, seed, std::move(faults)} {}

  /// Any command may carry "config", the new settings of each bot. Throws failure.
  json obey(std::string_view command, const json& arguments);
  simulated_node& node() { return node_; }

private:
  struct actor_address {
    hosted_bot& bot;
    std::string name;
    permalink id;
  };

  hosted_bot& bot_of(const json& arguments) { return node_.bot(arguments.at("bot").get<std::string>()); }
  person& person_of(const json& arguments);
  actor_address actor_of(const json& arguments);
  /// "letter" counts the dead letters of all bots, or with "bot" those of that one.
  std::pair<hosted_bot&, storage::dead_letter_found> letter_of(const json& arguments);

  // people
  json user(const json& arguments);
  json send(const json& arguments);
  json send_file(const json& arguments);
  json request(const json& arguments);
  json use_callback(const json& arguments);
  json connect(const json& arguments);
  json take(const json& arguments);
  json trouble(const json& arguments);
  json read_file(const json& arguments);
  // time and faults
  json settle(const json& arguments);
  json advance(const json& arguments);
  json crash(const json& arguments);
  json choose_service_fault(const json& arguments);
  json check_replay(const json& arguments);
  // actors
  json state(const json& arguments);
  json set_state(const json& arguments);
  json rows(const json& arguments);
  json query(const json& arguments);
  // the operator
  json deploy(const json& arguments);
  json move(const json& arguments);
  json cancel(const json& arguments);
  json erase(const json& arguments);
  json dead_letters(const json& arguments);
  json retry(const json& arguments);
  json cancel_letter(const json& arguments);
  json drop(const json& arguments);

  simulated_node node_;
  std::map<std::string, person> people_;
};

} // namespace signet::world
