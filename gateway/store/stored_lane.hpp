#pragma once
// One lane of an account in the gateway's store.
//
//   lane     account ‖ signing key ‖ cluster ‖ recipient
//   lanes    lane → n u64 ‖ link ‖ the waiting messages, sized ‖ the refused messages
//   taken    lane ‖ n of the last message u64 → accepted messages, kept in case a restore of the cluster loses them
//            or placeholders, see clients/cpp/placeholders.hpp
//   message  see clients/cpp/lane_codec.hpp

#include "clients/cpp/lane_signing.hpp"
#include "gateway/store/deduplication.hpp"

namespace signet::gateway {

/// Of an accepted message in `taken`, from when it was signed: a day between two backups, and a day for the restore.
inline constexpr std::chrono::hours copy_lifetime{48};

struct lane_address {
  account_id account;
  public_key signer;
  cluster_id cluster;
  permalink recipient;
  bytes key() const;
};

struct waiting_lane {
  lane_address address;
  std::vector<std::string> tags; ///< of its waiting messages
};
std::vector<waiting_lane> find_waiting_lanes(const storage::read_txn& txn, const account_id& account);
struct accepted_end {
  lane_address address;
  lane_number n; ///< of the last message that the cluster has accepted
};
/// The account's lanes in this cluster that have another signing key than `signer`.
std::vector<accepted_end> find_lanes_of_earlier_keys(const storage::read_txn& txn, const account_id& account,
                                                     const public_key& signer, const cluster_id& cluster);
/// For a lane that cannot be continued. Erases its messages, and keeps the number of the last accepted one, so that a
/// later loss is noticed. That number becomes at most `end_max`.
void close_lane(storage::write_txn& txn, const lane_address& which, lane_number end_max = lane_number{UINT64_MAX});
/// Of one account, or of all.
std::vector<lane_address> find_lanes(const storage::read_txn& txn, bytes_view account = {});
/// What the cluster keeps of a row of `lanes`: all of it while a message with a deduplication key waits, and otherwise
/// only that the lane exists. A new holder asks the cluster where such a lane ends.
bytes replicated_lane(bytes_view row);
/// Erases the accepted messages to the lane's recipient and the stored replies from it. The end of the lane remains, so
/// that a later loss of those messages is noticed.
void erase_copies(storage::write_txn& txn, const lane_address& which);
using copy_filter = std::function<bool(const client_core::lane_file::pending&)>;
/// Replaces the account's accepted messages that `selects` chooses by placeholders.
void erase_contents_of_copies(storage::write_txn& txn, const account_id& account, const copy_filter& selects);
/// Erases the copies, the publishes to that recipient that are queued or set aside, and the lane unless messages wait.
void erase_recipient(storage::write_txn& txn, const lane_address& which);
/// Submits changes that erase the accepted messages that are older than copy_lifetime.
void erase_old_copies(store& from, wall_ms now);

/// Its functions block.
class stored_lane final : public client_core::lane_owner {
public:
  stored_lane(store& in, const lane_address& address) : store_{in}, address_{address} {}

  result<client_core::lane_file> load() override;
  /// It does not wait for the disk if a crash could only cause accepted messages to be offered to the cluster again.
  status save(const client_core::lane_file& lane) override;
  std::span<const encryption_key> present_readers() const override { return readers; }

  /// The next save() records this.
  void note_accepted(std::string key_name, accepted_key what) {
    accepted_.emplace_back(std::move(key_name), std::move(what));
  }

  std::vector<encryption_key> readers;
  /// While it is set, save() never waits, so that many lanes can share one commit.
  bool is_flushed_by_caller = false;

private:
  using accepted_keys = std::vector<named_key>;
  struct changed_rows {
    bytes head;
    std::vector<row_change> copies;
    accepted_keys keys;
  };
  /// Saves are merged until the store writes them, so that a commit writes the lane once.
  struct unwritten_saves {
    std::mutex mutex;
    std::optional<changed_rows> rows;
    void write(storage::write_txn& txn, const lane_address& address, recent_keys& recent);
  };
  void update_copies(const client_core::lane_file& lane, std::vector<row_change>& changes);

  store& store_;
  const lane_address address_;
  link last_taken_;                      // of the accepted messages in the store
  std::vector<std::uint64_t> copy_rows_; // the last number in each row of `taken`, ascending
  accepted_keys accepted_;
  const std::shared_ptr<unwritten_saves> unwritten_ = std::make_shared<unwritten_saves>();
};

} // namespace signet::gateway
