#pragma once
// ROW KEYS: what makes a row that was replaced or erased unreadable, although LMDB leaves its bytes in free pages. For
// environment.cpp alone.
//
//   a row of a perishable table   slot u40 ‖ AES-128-CTR, under the key of that slot, of what another row would store
//                                 for the packed value (packing.hpp)
//   table row_keys                block u64 → random keys. A block fills one overflow page, which LMDB never moves or
//                                 copies
//   table ended_keys              commit u64 → slots whose rows that commit took away
//   "next row key", main table    the first slot that is not used
//
// A key encrypts one row, once. Blocks are changed only in place, bypassing LMDB: ended keys are zeroed once no reader
// can see their rows, and unused keys are regenerated after a transaction that did not commit. Other keys are rewritten
// unchanged, so a torn write cannot damage them. The next commit syncs the file before it records that this was done.
#include "messages/bytes.hpp"

#include <functional>
#include <vector>

#include <lmdb.h>

namespace signet::storage {

/// Throws storage_failure. unwrap() is for any thread, the rest for the one that writes.
class row_keys {
public:
  static constexpr std::size_t slot_bytes = 5, key_bytes = 16;
  static constexpr unsigned tables = 2;

  /// For a file without rows.
  static void create(MDB_env* env);
  /// False: the file has none.
  bool open(MDB_env* env);

  /// Writes stored.size() - slot_bytes bytes. False: there is no such key.
  bool unwrap(MDB_txn* txn, bytes_view stored, std::uint8_t* out) const;

  void begin();
  /// Lives until the next call.
  bytes_view wrap(MDB_txn* txn, bytes_view inner);
  void end_key_of(bytes_view stored);
  void before_commit(MDB_txn* txn);
  void committed();

  /// Whether keys wait that were ended by this commit or before.
  bool can_destroy(MDB_txn* txn, std::size_t commit) const;
  void destroy(MDB_txn* txn, std::size_t commit);

private:
  bytes_view block(MDB_txn* txn, std::uint64_t number) const;
  void add_blocks(MDB_txn* txn, std::uint64_t up_to_slot);
  void change_block(MDB_txn* txn, std::uint64_t number, const std::function<void(std::span<std::uint8_t>)>& change);
  void redraw_unused(MDB_txn* txn);

  MDB_dbi main_ = 0, blocks_ = 0, ended_ = 0;
  std::size_t page_bytes_ = 0, keys_a_block_ = 0;
  std::uint64_t next_ = 0, blocks_end_ = 0;
  bool used_ = false;  // by this transaction
  bool unsure_ = true; // keys from next_ on may have encrypted something
  bytes ending_, wrapped_;
  std::vector<void*> new_blocks_; // of this transaction, in LMDB's page buffers
};

} // namespace signet::storage
