#pragma once
// JUDGE: what must hold, whatever happens. It keeps its own records and believes no node.
//
//   after every turn of a node     one leader per term; term and vote never go back, over crashes too; (index, term) names
//                                  one entry and all before it; what a node has called committed is what the others call
//                                  so, and stays; a new leader holds everything committed; nothing applied that is not
//                                  committed; nothing durable that is claimed is missing; equal state hash at equal index
//   at every acknowledgement       the entry stands at that index on the node that answered, its effects are readable
//                                  there (or the node makes reads wait for them), the index is above all that was
//                                  acknowledged before it was begun, and an author who kept the rules is not refused
//   every 200 ms, one node; and    lanes, inboxes, cursors and bots are what the log gives, computed here again by a slow and
//   at the end, every node         obvious model
//   at the end                     every acknowledged message stands once, at its index; every message to the bot has one
//                                  answer; what was proposed once stands at most once, and not at all if a node has said so
//   every 64th seed, at the end    `signet verify` finds nothing in the stores

#include "storage/log/event_log.hpp"
#include "storage/raft/types.hpp"
#include "storage/replica/store.hpp"
#include "storage/views/read.hpp"

#include <deque>
#include <map>
#include <set>
#include <stdexcept>
#include <string>
#include <unordered_map>
#include <vector>

namespace signet::simulation {

/// Something does not hold.
struct finding : std::runtime_error {
  using std::runtime_error::runtime_error;
};

/// What one node shows after a turn; everything is durable.
struct shown {
  std::size_t node = 0;
  raft::server_id id{};
  raft::role role{};
  signet::term term{};
  raft::server_id voted_for{};
  bool sole_voter = false;
  log_index committed{}, applied{};
  digest state_hash;
  const storage::environment* store = nullptr;
};

/// What the log says happened: computed from its records alone.
class model {
public:
  void take(log_index index, const storage::log_record& record);
  log_index upto() const { return upto_; }

  struct standing {
    signet::link link;
    log_index index{};
  };
  const standing* message(const lane_id& lane, std::uint64_t n) const;
  std::uint64_t lane_length(const lane_id& lane) const;
  /// Throws finding unless the views of that store, which has applied exactly upto(), are these.
  void compare(const storage::read_txn& with) const;
  /// Messages to bots, and how many messages of theirs say that they answer it.
  const std::map<signet::link, std::uint64_t>& answered() const { return answered_; }

private:
  struct placed {
    log_index index{};
    std::uint32_t leaf = 0;
    bool operator==(const placed&) const = default;
  };
  struct conversation {
    std::uint64_t turn = 0, attempts = 0;
    std::deque<std::uint64_t> waiting;  ///< positions
  };
  struct bot_model {
    std::uint64_t epoch = 0;
    std::map<permalink, conversation> conversations;
  };
  struct session_model {
    public_key device;
    std::uint64_t epoch = 0;
    wall_ms expires{};
  };
  bool take_token(const public_key& device, const token_claim& token);
  bool take_batch(const entry_content& entry, log_index index, const permalink* only_from);
  void take_identity(const std::optional<identity_version>& version);
  void take_turns(const entry_content& entry, const committed_content& what, log_index index);

  log_index upto_{};
  wall_ms time_{};
  std::set<std::pair<public_key, token_nonce>> spent_;
  std::map<public_key, permalink> sign_keys_;
  std::set<permalink> known_;
  std::map<lane_id, std::vector<standing>> lanes_;
  std::map<permalink, std::vector<placed>> inboxes_;
  std::map<std::pair<permalink, public_key>, std::uint64_t> cursors_;
  std::map<permalink, bot_model> bots_;
  std::map<std::pair<permalink, std::string>, session_model> sessions_;
  std::map<signet::link, std::uint64_t> answered_;
};

class judge {
public:
  explicit judge(std::size_t nodes) : nodes_(nodes) {}

  void after_turn(const shown& what);
  /// Before its first turn of a new life, and with what it found on its disk.
  void restarted(const shown& what);
  /// Its disk is not what it was: nothing that it promised is expected of it.
  void lost_disk(std::size_t node);
  /// All disks were lost, and restored from a log that ended in this term: what was said in later ones is forgotten.
  void restored(signet::term last) {
    leaders_.erase(leaders_.upper_bound(last), leaders_.end());
    std::erase_if(records_, [last](const auto& each) { return each.first.second > value(last); });
  }

  /// The highest index that any client has seen acknowledged.
  log_index acknowledged() const { return acknowledged_; }
  /// A message: stands at `index`, says the node whose store this is.
  void acknowledged_message(const storage::read_txn& seen_by, const lane_id& lane, std::uint64_t n, const signet::link& own,
                            log_index index, log_index floor);
  /// The same before the node has applied it. It must stand there at the end. `index` 0: the client was not told.
  void acknowledged_unseen(const lane_id& lane, std::uint64_t n, const signet::link& own, log_index index, log_index floor);
  /// Any other entry.
  void acknowledged_entry(const storage::read_txn& seen_by, bytes_view proposed, log_index index, log_index floor);

  /// How often these very bytes may stand in the log at the end.
  void expect_times(bytes_view proposed, std::uint64_t least, std::uint64_t most) {
    expected_times_[to_bytes(proposed)] = {least, most};
  }

  /// Lanes, inboxes… of one store, at whatever it has applied.
  void check_views(const storage::environment& store);
  /// Of the whole run, with one store that has applied everything.
  void check_acknowledged(const storage::environment& store);

  log_index committed() const { return log_index{committed_.size()}; }
  /// Whether what this node has there is committed.
  bool committed_at(std::size_t node, log_index index) const {
    const auto i = value(index);
    return i > 0 && i <= committed_.size() && i <= nodes_[node].log.size() && nodes_[node].log[i - 1] == committed_[i - 1];
  }
  std::size_t acknowledgements() const { return messages_.size() + entries_.size(); }
  std::size_t leaderships() const { return leaders_.size(); }

private:
  struct known_record {
    signet::term term{};
    digest hash;
    bool operator==(const known_record&) const = default;
  };
  struct node_record {
    signet::term term{};
    raft::server_id voted_for{};
    std::vector<known_record> log;  ///< as it stands in its store
    std::uint64_t committed = 0;    ///< what it has called committed in this life
    signet::term led{};
  };
  struct acknowledged_one {
    lane_id lane;
    std::uint64_t n = 0;
    signet::link own;
    log_index index{};
  };
  /// As it was first seen, on whichever node.
  storage::log_record remembered(const digest& hash) const;
  /// From the store, unless it is pruned there.
  std::optional<storage::log_record> record_at(const storage::read_txn& from, log_index index) const;
  void follow_log(const shown& what, node_record& mine, const storage::read_txn& from);
  void check_votes(const shown& what, node_record& mine);
  [[noreturn]] static void find(const shown& what, const std::string& sentence);

  std::vector<node_record> nodes_;
  std::map<signet::term, raft::server_id> leaders_;
  std::map<std::pair<std::uint64_t, std::uint64_t>, digest> records_;  ///< (index, term) → hash
  std::vector<known_record> committed_;                                ///< index 1 first
  /// For each of them, the term of the node that called it committed first. An entry of an old term may be committed in
  /// a later one: only leaders of terms after that must hold it (a late leader of a term in between need not).
  std::vector<term> committed_in_;
  std::vector<std::optional<digest>> state_hashes_;                    ///< index 1 first
  log_index acknowledged_{};
  std::vector<acknowledged_one> messages_;
  std::vector<std::pair<log_index, bytes>> entries_;
  std::map<bytes, std::pair<std::uint64_t, std::uint64_t>> expected_times_;
  std::map<digest, bytes> chronicle_;
  model views_;
};

} // namespace signet::simulation
