#pragma once
// TAIL FILE: makes the changes since the last LMDB commit durable with one flush. For this module only.
//
//   file      header block ‖ frames ‖ what earlier generations have left
//   header    "signet tail 1\n" ‖ file id 16
//   frame     generation 8 ‖ size of the box u32 ‖ box ‖ zeros up to a whole block
//   box       the changes, encrypted under the generation's key, about the frame's offset u64 (data_key.hpp)
//   change    table slot u8 ‖ key size u16 ‖ key ‖ (0 u32 for an erasure | value size + 1 u32 ‖ value)
//   table "tail", row "key"   file id 16 ‖ file size u64 ‖ generation 8 ‖ key 32
//
// Blocks have 4 KiB, and integers are big-endian. The LMDB commit that stores the changes also replaces the row with
// that of a new generation, whose frames start behind the header again. The table is perishable, so the old frames
// become unreadable like any erased row. A store without the row has no tail.

#include "messages/util/descriptor.hpp"
#include "storage/lmdb/overlay.hpp"
#include "storage/lmdb/store_files.hpp"

namespace signet::storage::lmdb {

inline constexpr table_ref tail_table{255, "tail", true};
inline constexpr std::string_view tail_row_name = "key";

/// Methods without a result throw storage_failure.
class tail_file {
public:
  /// Replaces any file of that name, durably. Errors: disk_full, io.
  static result<tail_file> create(const std::filesystem::path& directory, std::uint64_t size_bytes);
  /// Errors: corrupt (the file is missing, truncated, or belongs to another store), io.
  static result<tail_file> open(const std::filesystem::path& directory, bytes_view row, bool read_only);

  /// The row of a new generation. It takes effect with start_generation(), once the row is committed.
  bytes draw_generation() const;
  void start_generation(bytes_view row);
  /// Whether the file may hold something that the current key decrypts.
  bool is_used() const { return is_used_; }

  /// False: the changes do not fit, and nothing was written. Otherwise they are durable.
  bool append(std::span<const overlay::change> changes);

  /// Visits the changes of the next frame. Their tables have only a slot. False: there is no valid frame yet.
  bool read_frame(const std::function<void(const overlay::change&)>& visit);
  /// Why the frames that were read are not all of them. Each frame is synced before the next, so a gap is damage.
  std::optional<error> find_gap() const;
  /// Writes and syncs the last frame that was read. The process that wrote it may have ended before its sync.
  void sync_last_frame();

private:
  tail_file(std::filesystem::path path, descriptor file, bytes identity);
  std::optional<bytes> decrypt_frame(std::uint64_t offset) const;
  void write_durably(std::uint64_t offset, bytes_view blocks);

  std::filesystem::path path_;
  descriptor file_;
  bytes identity_; // the file's id and size
  std::uint64_t size_bytes_;
  bytes generation_;
  std::optional<data_key> key_;
  std::uint64_t last_ = 0, end_ = 0;
  bool is_used_ = false;
  bytes plain_, frame_;
};

} // namespace signet::storage::lmdb
