#pragma once
// FILE SERVICE: takes blocks from clients and from other nodes, and gives them out. One thread; plain C++.
//
// Replication is pull-based. A node announces how much of a file it has, and nodes with less request the rest. So an
// upload is copied while it runs, and the same exchange repairs a node that was offline or has lost its files. A node
// that knows that a majority of voters has synced the whole file proposes `stored`. See frames.hpp for the frames.
//
// While files belong in a bucket, a whole upload goes there instead, and a node pulls only what the bucket cannot give.

#include "actors/files/frames.hpp"
#include "actors/files/recent_blocks.hpp"
#include "messages/envelope/pace.hpp"
#include "messages/events.hpp"
#include "storage/files/file_store.hpp"
#include "storage/lmdb/environment.hpp"

#include <deque>
#include <map>
#include <set>

namespace signet {

class file_bucket;

struct file_rules {
  std::string node;
  std::uint64_t file_bytes_max = 0, reserve_bytes = 0;
  unsigned reserve_percent = 0;
  std::uint32_t unnamed_s = 0;
};

struct file_service_ports {
  const storage::environment& disk;
  const clock_source& clock;
  /// To all if no node is named.
  std::function<void(bytes_view frame, const std::string& node)> say;
  /// Answered later, on the file service's thread.
  std::function<void(bytes entry, bool from_reserve, std::function<void(ec)>)> propose;
  /// The time by which data may be deleted (actors/clock/sure_clock.hpp).
  std::function<wall_ms()> sure_time;
};

struct upload_standing {
  std::uint32_t held = 0;
  bool stored = false;
};

/// Answers may come within the call. Throws storage_failure.
class file_service {
public:
  template <class T>
  using answer = std::function<void(result<T>)>;

  file_service(storage::file_store& files, file_rules rules, file_service_ports ports)
      : files_{files}, rules_{std::move(rules)}, ports_{std::move(ports)} {}

  /// Announces it if need be. Once all blocks are here, it waits some seconds for `stored`. too_large, quota,
  /// disk_full, overloaded (the bucket cannot be used), and of proposals.
  void begin(const file_name& name, const answer<upload_standing>& then);
  /// Gives the blocks that are held now. not_found, and as stored_file::add.
  result<std::uint32_t> put(const permalink& owner, const digest& id, std::uint32_t first, bytes_view blocks);
  /// unavailable; overloaded: they are on their way here.
  void get(const storage::file_row& row, std::uint32_t first, std::uint32_t count, const answer<bytes>& then);
  void hear(const std::string& node, const file_frame& frame);
  void tick();

  /// From the bucket or other nodes, when there is time. False: enough are being fetched.
  bool fetch(const storage::file_row& row);
  /// This node's copy did not read as it was written: it counts as unfinished from the damage on, and is fetched again.
  void repair(const storage::file_row& row, const std::string& reason);
  /// The blocks that this node holds of a file that it is fetching.
  std::uint32_t held_so_far(const digest& id) const {
    return transfers_.contains(id) ? transfers_.at(id).file.held() : 0;
  }
  void forget(const digest& id);
  /// Files stop before the reserve of the disk does, so that messages still have room.
  bool has_room(std::uint64_t size_bytes) const;
  bool is_majority(const std::function<bool(const std::string&)>& counts) const;
  bool is_idle() const { return transfers_.empty(); }
  const file_rules& rules() const { return rules_; }
  const file_service_ports& ports() const { return ports_; }

  // -- for the bucket
  void attach(file_bucket& bucket) { bucket_ = &bucket; }
  /// Something has happened for which a client of this file may be waiting.
  void wake(const digest& id);
  /// Appends to the local copy whatever of `from` continues it, and returns the blocks that it then holds.
  result<std::uint32_t> extend(const storage::file_row& row, const recent_blocks& from);
  void evict(const digest& id);
  bool is_pulled_for_reader(const digest& id) const;

private:
  using word = file_word;
  struct request {
    std::uint32_t first = 0, count = 0;
    steady_ms at{};
  };
  struct transfer {
    storage::stored_file file;
    digest id;
    log_index since{};
    steady_ms used{}, said{};
    std::map<std::string, std::uint32_t> theirs{};
    std::set<std::string> full{};
    std::string source{};
    std::deque<request> asked{}; ///< of `source`
    bool is_uploaded_here = false, is_proposed = false;
    bool is_wanted = false; ///< from other nodes, although files belong in a bucket
    /// Each is called with whether its time is up, and says whether it has answered.
    std::vector<std::pair<steady_ms, std::function<bool(transfer&, bool)>>> waiting{};
  };

  transfer& open(const storage::file_row& row);
  status add(transfer& to, std::uint32_t first, bytes_view blocks);
  result<bytes> read(transfer& from, std::uint32_t first, std::uint32_t count);
  result<bytes> read_for_peer(transfer& from, const storage::file_row& row, std::uint32_t first, std::uint32_t count);
  /// not_found: it is not here, and has no object.
  result<bytes> read_for_client(transfer& from, const storage::file_row& row, std::uint32_t first, std::uint32_t count);
  void touch(const transfer& used);
  status admit(const file_name& name);
  void say(word what, const digest& id, std::uint32_t block, bytes_view rest, const std::string& node) const;
  void tell(transfer& of, word what, const std::string& node = {});
  void pull(transfer& what);
  void pull_all();
  void abandon_source(const std::string& node);
  void settle(transfer& what);
  void propose(transfer& of, file_change::kind what);
  void wait(transfer& at, std::function<bool(transfer&, bool)> look);
  void distrust(transfer& what, const std::string& reason);
  bool uses_bucket() const;
  bool is_in_bucket(const storage::file_row& row) const;
  steady_ms now() const { return ports_.clock.steady(); }

  storage::file_store& files_;
  file_rules rules_;
  file_service_ports ports_;
  std::map<digest, transfer> transfers_;
  std::map<std::string, pace> paces_;
  digest pulled_last_;
  recent_blocks uploaded_{16 << 20}; // for the other nodes, which copy an upload while it runs
  file_bucket* bucket_ = nullptr;
};

} // namespace signet
