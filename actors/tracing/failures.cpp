#include "actors/tracing/failures.hpp"

#include "invocation_rules.hpp"

#include <sstream>

namespace signet {
namespace {

bool is_frame_of_bot(std::string_view frame) {
  constexpr std::array libraries{
      "signet_bot/", "signet-bot/", "node_modules/", "node:", "/usr/lib/", "-packages/", "<frozen "};
  const auto has_number = std::ranges::adjacent_find(frame, [](char one, unsigned char next) {
                            return one == ':' && std::isdigit(next) != 0;
                          }) != frame.end();
  return has_number &&
         std::ranges::none_of(libraries, [&](const char* each) { return frame.find(each) != std::string_view::npos; });
}

} // namespace

admin::invocations::failure describe_bot_failure(const std::string& error, const std::string& trace) {
  admin::invocations::failure out{.error = error, .trace = trace};
  std::istringstream lines{trace};
  for (std::string line; std::getline(lines, line);) {
    const bool lists_innermost_last = line.find(" in ") != std::string::npos; // as Python does
    if (line.starts_with(bots::error_message_line))
      out.message = line.substr(bots::error_message_line.size());
    else if (is_frame_of_bot(line) && (!out.line || lists_innermost_last))
      out.line = line;
  }
  return out;
}

} // namespace signet
