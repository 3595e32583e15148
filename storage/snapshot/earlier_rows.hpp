#pragma once
// EARLIER ROWS: lets a store that is still being written return its rows as of its snapshot, and as of the cut that
// will become the next snapshot.
//
// The first entry that changes a row after a cut leaves the old value in table `earlier`. Rows that tell by which entry
// they came need nothing there.
//
//   key      slot of the table u8 ‖ key of the row
//   value    one or two of: cut u64 ‖ form u8 ‖ hash of the whole value 32, if it is bare ‖ size u32 ‖ value
//
// Contents must not outlive their rows here, so an old value is stored bare: as a redacted record would have written
// it. Only values that apply may copy between rows (timers, failed attempts, dead letters) are stored whole, until
// their turn or person is deleted.

#include "storage/tables/tables.hpp"

#include <functional>
#include <map>

namespace signet::storage {

/// Of this store. A store that has just taken a snapshot has not applied the entry that names it yet.
snapshot_mark read_snapshot_mark(const read_txn& txn);
void put_snapshot_mark(write_txn& txn, const snapshot_mark& mark);

/// A row after the entry `cut`, and after older cuts for which there is no other.
struct row_version {
  enum class form : std::uint8_t {
    absent,
    whole,
    bare,
    lacking, ///< bare, and so is the row itself: it came so, and the entry that changes it is still to come
  };
  log_index cut{};
  form how{};
  digest whole_hash{};
  bytes value{};
};

bytes earlier_key(table_ref where, bytes_view key);
/// From a row of table `earlier`. Nothing: it has not changed since.
std::optional<row_version> version_at(const row& found, log_index cut);
/// Whether it says of itself that a later entry has made it.
bool came_after(table_ref where, const row& found, log_index cut);
void put_lacking(write_txn& txn, table_ref where, const row& bare, log_index cut, const digest& whole_hash);
bool lacks_contents(const read_txn& txn);

/// The snapshot's digest covers the hashes of contents that were deleted after it, which a replay of redacted records
/// cannot compute. This returns them, as { key size u16 ‖ key in table `earlier` ‖ hash 32 }.
bytes export_deleted_hashes(const read_txn& txn);
/// For a store that has replayed the same entries, or the first of them. False: these are no such hashes.
bool import_deleted_hashes(write_txn& txn, log_index cut, bytes_view hashes);

/// For apply: begin(), note() before each change, finish().
class earlier_rows {
public:
  void begin(const read_txn& txn);
  void note(const read_txn& txn, table_ref where, bytes_view key, std::optional<bytes_view> to);
  /// Old values that fit, of keys that begin so, become bare.
  void let_go(table_ref where, bytes_view prefix, std::function<bool(const row&)> fits);
  void finish(write_txn& txn);

private:
  struct change {
    row_version was;
    bool stands = false;
  };
  struct letting_go {
    bytes prefix;
    std::function<bool(const row&)> fits;
  };
  void keep(write_txn& txn, bytes_view key, change what) const;

  log_index cut_{};                       // 0: there has been none
  std::map<std::string, change> changes_; // by their key in `earlier`
  std::vector<letting_go> to_go_;
};

} // namespace signet::storage
