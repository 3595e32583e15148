#pragma once
// CURSOR ROUNDS: what a device has acknowledged at other nodes, before its cursor is read here.
//
// Every node buffers acknowledgements briefly before writing them, so a device that reconnects to another node at once
// would receive duplicates. That node therefore asks all others to flush the device's acknowledgements, and reads the
// cursor once it has applied the log as far as they had. The wait has a timeout, because a node may be down or too old
// to know the request.
//
// The request is an admin_request {"do": "cursor", "identity": HEX, "device": HEX}; the reply is {"applied": INDEX}.
// Decides nothing else; one thread.

#include "messages/events.hpp"
#include "storage/cluster/replicator.hpp"

#include <map>
#include <set>

namespace signet {

class cursor_rounds {
public:
  static constexpr std::uint64_t answer_ms = 1'000;

  /// `replicator` outlives it; `first` is drawn at start, so that answers to an earlier process are not mistaken.
  cursor_rounds(storage::replicator& replicator, std::uint64_t first) : replicator_{replicator}, next_{first} {}

  /// Asks all nodes that are linked. The round is over with a later finished(), perhaps the next.
  std::uint64_t begin(const cursor_asked& whose, steady_ms now);
  /// Rounds in which all have answered and whose answers are applied here, or that have taken too long.
  std::vector<std::uint64_t> finished(steady_ms now);
  /// False: not an answer to a question of ours.
  bool receive(const storage::peer_request& what);

  /// What another node asks. Nothing: something else.
  static std::optional<cursor_asked> question(const storage::peer_request& what);
  /// To be called when what was gathered is applied here.
  void answer(const storage::peer_request& question);

private:
  struct round {
    std::set<std::string> waits_for;
    log_index needed{};
    steady_ms until{};
  };
  storage::replicator& replicator_;
  std::uint64_t next_;
  std::map<std::uint64_t, round> rounds_;
};

} // namespace signet
