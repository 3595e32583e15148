#pragma once
// A program that runs beside this process. Its standard output is collected, and its standard error is discarded.

#include "messages/errors.hpp"
#include "messages/util/descriptor.hpp"

#include <chrono>
#include <map>
#include <optional>
#include <vector>

namespace signet {

class child_process {
public:
  struct outcome {
    bool has_succeeded = false;
    std::string output;
  };

  child_process() = default;
  child_process(const child_process&) = delete;
  ~child_process() { stop(); }

  /// `program` is searched in PATH unless it has a slash. `words` begins with its name.
  status start(const std::string& program, std::vector<std::string> words,
               const std::map<std::string, std::string>& variables);
  bool is_running() const { return id_ != 0; }
  /// Returns the outcome once, if the program ends within this time.
  std::optional<outcome> wait(std::chrono::milliseconds timeout = {});
  /// Sends SIGTERM, and SIGKILL after five seconds.
  void stop();

private:
  pid_t id_ = 0;
  descriptor output_;
};

} // namespace signet
