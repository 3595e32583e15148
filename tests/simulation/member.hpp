#pragma once
// MEMBER: the product in one node, from a start to its end. The only part of the simulator that knows how the product is
// driven.

#include "storage/cluster/replicator.hpp"
#include "tests/simulation/decisions.hpp"
#include "tests/simulation/judge.hpp"

#include <filesystem>

namespace signet::simulation {

/// What one node sends to another: a peer::frame as it travels.
using wire_frame = bytes;
using sent_frame = std::pair<std::size_t, wire_frame>;  ///< and to whom

struct member_options {
  std::filesystem::path directory;
  std::size_t node = 0;   ///< 0…; its server id as a founder is one more
  std::uint64_t life = 0; ///< how often it has started
  frame_of_run frame;
  bool older = false;
  std::function<storage::space()> measure;
};

/// The server id and the newest configuration in a store.
struct stored_membership {
  raft::server_id id{};
  log_index members_index{};
  raft::configuration members;
};

class member {
public:
  /// All founders' stores are made with the same words.
  static void found(const member_options& options);
  /// What `signet recover` leaves where a store was lost.
  static void make_blank(const member_options& options);
  /// Gives these nodes votes, in the log of a cluster of one that is stopped. False: its end is not applied.
  static bool grow(const member_options& options, const std::vector<std::string>& voters);
  /// Of a node that is down.
  static std::pair<signet::term, log_index> end_of_log(const member_options& options);
  /// Of a node that is down; the names of those who can be restored from it: none, if it has never applied anything.
  static std::set<std::string> take_backup(const member_options& options, const std::filesystem::path& file);
  static void restore(const member_options& options, const std::filesystem::path& file);
  /// Reads the store of a node that is down and has a server id.
  static stored_membership read_membership(const member_options& options);
  /// Throws what the disk throws.
  member(const member_options& options, steady_ms now, wall_ms wall);

  result<storage::proposal_ticket> propose(const bytes& entry, bool from_reserve, bool idempotent, steady_ms now);
  void receive(std::size_t from, const wire_frame& frame);
  void link_up(std::size_t peer, steady_ms now);
  void link_down(std::size_t peer, steady_ms now);
  void hand_over(std::size_t to, steady_ms now);
  void compact();

  struct turned {
    std::vector<storage::proposal_answer> answers;
    std::vector<sent_frame> frames;
    std::vector<std::string> refused, alarms;
    std::vector<storage::member_changes::finished> changes;
    std::optional<error> fenced;
    std::size_t commits = 0;
    bool more = false;
  };
  /// `early` and `answered` take what leaves before the end of the turn.
  turned turn(steady_ms now, wall_ms wall, const std::function<void(sent_frame)>& early,
              const storage::early_answers& answered);
  log_index applied() const { return software_->applied(); }
  steady_ms next_timeout() const;

  /// What an operator does whose node is not what it should be: adds it, or makes it vote.
  void order(const member_order& what, steady_ms now) { (void)software_->order(what, now); }
  storage::cluster_picture cluster() const { return software_->cluster(); }
  peer::room room() const { return software_->room(); }
  storage::voters_clocks exchange_clocks(wall_ms machine, steady_ms now) {
    software_->machine_shows(machine);
    return software_->clocks(now);
  }
  bool joining() const { return software_->joining(); }
  /// Not while joining: the newest configuration in its log.
  const raft::configuration& members() const { return software_->consensus().members(); }
  log_index members_index() const { return software_->consensus().members_index(); }

  shown show() const;
  bool leads_surely() const;
  storage::environment& store() const;

private:
  std::size_t node_;
  std::unique_ptr<storage::replicator> software_;
};

} // namespace signet::simulation
