#pragma once
// The test's side of one environment: it gives commands, and runs the handlers and stubs that the engine asks for.

#include "engine.hpp"
#include "handler_store.hpp"
#include "signet/testing.hpp"

#include <algorithm>

namespace signet::testing {

/// What the test has said about an effect, a step or a request of this name.
struct service_stub {
  std::function<std::string(const std::string& key)> answer; ///< empty: the call is made
  std::function<bots::http_response(const bots::http_request&)> server;
  std::uint32_t failures = 0; ///< that are still to come
  time_point away_until{};
};

struct deployed_bot {
  std::string name;
  permalink id;
  const bots::program* first = nullptr;
  const bots::program* current = nullptr;
  bots::text_map config{};
};

class environment {
public:
  using program_list = std::initializer_list<std::reference_wrapper<const bots::program>>;
  environment(program_list programs, std::uint64_t first_seed);
  /// For a run of an exploration, with the first programs, the settings and the stubs of `parent`.
  environment(const environment& parent, const json& opened);
  ~environment() { engine_->close(id_); }

  /// Throws failure.
  json command(std::string_view name, json arguments = json::object());
  /// An empty name stands for the first bot.
  deployed_bot& bot(std::string_view name);
  bool has_bot(std::string_view name) const { return std::ranges::count(bots_, name, &deployed_bot::name) > 0; }
  void send_config(const deployed_bot& bot);
  void deploy(deployed_bot& bot, const bots::program& program);

  std::uint64_t seed = 0;
  time_point now;
  std::map<std::string, service_stub, std::less<>> stubs;
  std::map<std::string, std::vector<std::string>, std::less<>> keys_of_calls;

private:
  void start(const json& opened);
  std::string answer(const json& header, const std::string& line);
  json answer_request(const json& asked);
  std::string call_outside(std::string_view name, const std::string& key,
                           const std::function<std::string(const std::string&)>& call, bool may_fail);
  bool is_away(const std::string& name) { return now < stubs[name].away_until; }

  std::shared_ptr<engine> engine_;
  std::uint64_t id_ = 0, last_disguise_ = 0;
  bool has_faults_ = false;
  std::vector<deployed_bot> bots_;
  std::vector<const bots::program*> programs_;
  bots::handler_store handlers_;
  std::map<std::string, bool> may_fail_; // by the key of a request: whether a fault may be injected into it
};

/// Runs a finished turn several times, with other clocks, random numbers and addresses. Throws failure, which begins
/// with `subject`, if a result differs. Each run takes the next `disguise`.
void check_turn(const bots::program& program, const bots::turn_request& request, const bots::turn_result& before,
                const std::string& subject, std::uint64_t& disguise);

} // namespace signet::testing
