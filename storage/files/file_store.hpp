#pragma once
// FILE STORE: the bytes of files, beside the log.
//
//   DATA/files/ID        salt 32 ‖ index of the entry that announced it u64 ‖ its blocks
//                        (messages/envelope/file_tree.hpp). Whole and synced
//   DATA/files/ID.part   the same, of which only so much counts as its hashes confirm
//
// Each block is encrypted with ChaCha20, by its number and H(derived-key, keys/files.seed ‖ salt). So a file is as safe
// at rest as the node's keys, and overwriting its salt destroys it. Nothing is read or written unchecked. One thread at
// a time.

#include "messages/envelope/key_folder.hpp"
#include "messages/util/file_io.hpp"
#include "storage/tables/file_tables.hpp"

namespace signet::storage {

class file_store {
public:
  file_store(const std::filesystem::path& data, std::shared_ptr<const data_key> encrypted_by)
      : directory_{data / "files"}, keys_{data / "keys", std::move(encrypted_by)} {}

  file_store for_another_thread() const { return {directory_.parent_path(), keys_.encrypted_by}; }

  const std::filesystem::path& directory() const { return directory_; }
  std::filesystem::path path_of(const digest& id, bool whole) const {
    return directory_ / (id.hex() + (whole ? "" : ".part"));
  }
  /// Before anything is promised: a process that was killed may have named a whole file without syncing that name.
  status sync_names() const;
  bool has(const digest& id) const;
  /// Unless it was announced behind `applied`: a store that catches up does not know it yet. Whether it is gone.
  static bool shred(const std::filesystem::path& file, log_index applied);
  /// Without keys/files.seed, the seed is derived from keys/node.seed, so that a copy of the keys from before the first
  /// file opens all files. It is saved with the first file that is written.
  /// Stored data: a node that stored its first file with 0.2.0 has an independent seed there.
  result<digest> key_of(const digest& salt, bool to_write);

private:
  std::filesystem::path directory_;
  key_folder keys_;
  std::optional<signing_key> seed_;
  bool is_seed_saved_ = false;
};

/// Holds no descriptor between calls.
class stored_file {
public:
  /// Reads all that there is of an unfinished one.
  stored_file(file_store& in, const file_row& row);

  const file_name& name() const { return row_.name; }
  /// Blocks, from the first on.
  std::uint32_t held() const { return held_; }
  bool is_whole() const { return is_whole_; }

  /// `first` is at most held(). What is good of them stays; with the last one it is synced and whole. wrong_hash,
  /// malformed, disk_full, io.
  status add(std::uint32_t first, bytes_view blocks);
  /// All below held(). Any error: the disk does not give what was written.
  result<bytes> read(std::uint32_t first, std::uint32_t count);
  /// After such an error: it is unfinished again, from the damage on. Nothing is deleted.
  void distrust();
  /// Reads on behind held(): the error may have passed, or the damaged block was replaced and those behind it are good.
  void recheck();
  /// Whether it has the length and the key of a whole file. This reads one block.
  bool looks_whole();

private:
  result<descriptor> open(bool to_write);
  status prepare_for(std::uint32_t block);
  void count_held();
  void count_on();

  file_store& store_;
  file_row row_;
  digest id_, key_;
  block_checker checker_;
  bool is_whole_;
  std::uint32_t held_ = 0;
};

} // namespace signet::storage
