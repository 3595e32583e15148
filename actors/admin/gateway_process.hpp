#pragma once
// Runs `signet gateway run` as a child of the node (docs/decisions/0052-the-gateway-in-the-cluster.md).

#include "actors/admin/running_node.hpp"
#include "messages/util/descriptor.hpp"

#include <mutex>

namespace signet {

/// Fails unless the addresses of [gateway] are free. Without any, it deletes the files of an earlier gateway.
status prepare_gateway(const node_settings& settings);

/// Thread-safe.
class gateway_process {
public:
  ~gateway_process() { stop(); }

  /// Authorizes the gateway's key, and starts the process unless it runs.
  void poll(const running_node& at);
  /// The gateway finishes its work and gives up its lease. It is not started again.
  void stop();

private:
  status start(const running_node& at, const std::string& url);
  void note_exit();
  void end_child();

  std::mutex mutex_;
  pid_t child_ = 0;
  descriptor input_;                  // the child ends when this is closed, also after a SIGKILL of the node
  std::vector<std::string> words_;    // with which it was started
  std::string certificate_, problem_; // the version that it serves; what was last logged
  std::filesystem::path memory_home_;
  std::chrono::steady_clock::time_point next_start_{};
  bool is_stopped_ = false;
};

} // namespace signet
