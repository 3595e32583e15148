#pragma once
// Starts other programs.

#include "messages/errors.hpp"
#include "messages/util/descriptor.hpp"

#include <chrono>
#include <map>
#include <optional>
#include <vector>

namespace signet {

/// The null-terminated array that exec and posix_spawn take. It points into `words`.
std::vector<char*> exec_pointers(std::vector<std::string>& words);

struct passed_descriptor {
  int ours = -1; ///< negative: /dev/null
  int theirs = 0;
};

struct spawn_request {
  std::string program{};            ///< searched in PATH unless it has a slash
  std::vector<std::string> words{}; ///< they begin with its name
  /// Duplicated in this order. The child also inherits the standard streams that are not among them.
  std::vector<passed_descriptor> descriptors{};
  std::optional<std::map<std::string, std::string>> variables{}; ///< absent: those of this process
  bool is_isolated = false; ///< it gets its own process group, and ignores no signal that this process ignores
};

/// The child has no blocked signals, and the caller must wait for it. not_found or io: the context is the reason alone.
result<pid_t> spawn_process(spawn_request request);

/// A program that runs beside this process. Its standard output and its standard error are collected.
class child_process {
public:
  struct outcome {
    bool has_succeeded = false;
    std::string output, errors;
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
  descriptor output_, errors_;
};

} // namespace signet
