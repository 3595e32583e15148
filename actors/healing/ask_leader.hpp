#pragma once
// ASK LEADER: a question to the cluster from a node that has no store to run on. It stands on its links alone, as any
// node does, and takes no part in anything else.

#include "actors/links/links.hpp"
#include "storage/setup/settings.hpp"

#include <condition_variable>
#include <map>
#include <mutex>

namespace signet {

class leader_asked {
public:
  /// Errors of load_link_key and links::open.
  static result<std::unique_ptr<leader_asked>> open(const node_settings& settings, const cluster_id& cluster);
  /// Closes the links: the port is free afterwards.
  ~leader_asked();

  struct answer {
    std::string node;         ///< who has answered as leader; empty: nobody did
    result<std::string> what; ///< what it said, or why not
  };
  /// Asks every linked node, because any may lead; waits for so long at most.
  answer ask(const std::string& text, std::chrono::milliseconds timeout);
  bool reaches_any();

private:
  leader_asked() = default;
  void send(const std::string& node);
  void receive(const std::string& node, const shared_bytes& raw);

  links wire_;
  std::mutex mutex_;
  std::condition_variable arrived_;
  std::map<std::string, bool> up_;
  std::string text_;
  std::uint64_t number_ = 0;
  std::optional<answer> answer_;
};

/// From any node that has it, and has applied the entry `applied`.
result<bytes> fetch_record(leader_asked& others, log_index index, log_index applied, std::string& from);

} // namespace signet
