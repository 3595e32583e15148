#include "signet/difference.hpp"
#include "signet/testing.hpp"
#include "signet/turn_json.hpp"

#include <fstream>

namespace signet::testing {

void check_capture(const bots::program& program, const std::string& file) {
  std::ifstream lines{file};
  std::size_t turns = 0;
  for (std::string asked, answered; std::getline(lines, asked) && std::getline(lines, answered); ++turns) {
    const auto request = bots::read_request(asked);
    const auto before = bots::read_result(answered, request);
    if (const auto difference = bots::find_difference(before, bots::run_turn(program, request)))
      throw failure{"turn " + std::to_string(request.number) + " of " + file + ": " + *difference};
  }
  if (turns == 0)
    throw failure{file + " contains no turn; signet capture writes such files"};
}

} // namespace signet::testing
