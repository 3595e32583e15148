#include "tools/cli/world/test_process.hpp"

#include "messages/util/json_input.hpp"

#include <iostream>

namespace signet::world {

std::string test_process::call(const json& header, std::string_view request) {
  std::cout << to_text(header).append("\n").append(request).append("\n") << std::flush;
  auto answer = read_answer();
  if (!answer || *answer == "null")
    throw failure{"the test has not answered"};
  return std::move(*answer);
}

std::optional<std::string> test_process::read_answer() {
  for (std::string line; std::getline(std::cin, line);) {
    if (!line.starts_with('['))
      return line;
    std::cout << to_text(obey_(parse_json<json>(line))).append("\n") << std::flush;
  }
  return std::nullopt;
}

bytes body_of(const json& fields) { return bots::json_fields{fields, "the body"}.body(); }

std::string to_text(const json& value) { return value.dump(-1, ' ', false, json::error_handler_t::replace); }

} // namespace signet::world
