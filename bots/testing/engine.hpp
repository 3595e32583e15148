#pragma once
// The connection to `signet bot world`. tools/cli/world/test_process.hpp describes the protocol.

#include "json_fields.hpp"

#include <functional>
#include <memory>
#include <sys/types.h>

namespace signet::testing {

using bots::json;

/// One process, which serves all environments of a thread.
class engine {
public:
  /// Gets the header of a call and the line of its request, and returns the line of the answer.
  using answerer = std::function<std::string(const json& header, const std::string& request)>;

  static std::shared_ptr<engine> of_this_thread();

  /// Throws failure if there is no program signet.
  engine();
  engine(const engine&) = delete;
  ~engine();

  json open(std::uint64_t seed);
  void close(std::uint64_t world) { closed_.push_back(world); }
  /// Returns the reply. What `answer` throws ends the command, and is thrown again.
  json command(std::string_view name, std::uint64_t world, json arguments, const answerer& answer);

private:
  void write_line(std::string line) const;
  std::string read_line();

  int socket_ = -1;
  pid_t process_ = 0;
  std::string unread_;
  std::vector<std::uint64_t> closed_;
};

} // namespace signet::testing
