#pragma once
// Files and objects, and the messages that carry them; from level 2 on.

#include "messages/envelope/file_tree.hpp"
#include "storage/tables/rows.hpp"
#include "storage/tables/stored_table.hpp"

namespace signet::storage {

/// owner 32 ‖ root 32 ‖ size u64 ‖ since u64 ‖ stored u8 ‖ until u64
struct file_row {
  file_name name;
  log_index since{};   ///< the entry that has announced it
  bool stored = false; ///< synced on a majority
  wall_ms until{};     ///< it waits for a message that names it; 0: one does
  bool operator==(const file_row&) const = default;
  void encode(bytes& out) const;
  static std::optional<file_row> decode(bytes_view raw);
};

/// id of the file, or permalink of the object 32 ‖ version u32, 0 for a file ‖ index u64 ‖ leaf u32
struct carrier_key {
  digest what;
  std::uint32_t version = 0;
  event_key message{};
  bool operator==(const carrier_key&) const = default;
  void encode(key_bytes& out) const;
  static std::optional<carrier_key> decode(bytes_view raw);
};

/// author 32 ‖ recipient 32
struct carrier_row {
  permalink author, recipient;
  bool operator==(const carrier_row&) const = default;
  void encode(bytes& out) const;
  static std::optional<carrier_row> decode(bytes_view raw);
};

/// file 32 ‖ object 32 ‖ version u32
struct attachment_row {
  digest file, object;
  std::uint32_t version = 0;
  bool operator==(const attachment_row&) const = default;
  void encode(bytes& out) const;
  static std::optional<attachment_row> decode(bytes_view raw);
};

/// version u32 ‖ link 32 ‖ previous 32 ‖ author 32
struct object_row {
  std::uint32_t version = 0;
  link own, previous;
  permalink author;
  bool operator==(const object_row&) const = default;
  void encode(bytes& out) const;
  static std::optional<object_row> decode(bytes_view raw);
};

/// The row "file-bucket" of table `state`:
/// changed u64 ‖ claimed u64 ‖ epoch u64 ‖ is in use u8 ‖ location
struct file_bucket_row {
  log_index changed{}; ///< the entry that last changed this row; 0: the cluster has never chosen a location
  log_index claimed{}; ///< the entry that recorded `epoch`; 0: the prefix has not been claimed yet
  std::uint64_t epoch = 0;
  bool is_in_use = false; ///< false: files belong on the nodes' disks, and objects may be left in `location`
  std::string location{};
  bool operator==(const file_bucket_row&) const = default;
  void encode(bytes& out) const;
  static std::optional<file_bucket_row> decode(bytes_view raw);
};

/// id of the file 32 ‖ index of the entry that began the upload u64
struct file_object_key {
  digest file;
  log_index begun{};
  bool operator==(const file_object_key&) const = default;
  void encode(key_bytes& out) const;
  static std::optional<file_object_key> decode(bytes_view raw);
};

/// size of the file u64 ‖ epoch u64 ‖ name 32 ‖ state u8
struct file_object_row {
  enum class state : std::uint8_t { uploading, stored, damaged, obsolete };
  std::uint64_t size_bytes = 0, epoch = 0;
  digest name;
  state is{};
  bool operator==(const file_object_row&) const = default;
  void encode(bytes& out) const;
  static std::optional<file_object_row> decode(bytes_view raw);
};

/// secret 32; zero on a node that has received the entry only after its redaction
struct file_key_row {
  digest secret;
  bool operator==(const file_key_row&) const = default;
  void encode(bytes& out) const;
  static std::optional<file_key_row> decode(bytes_view raw);
};

namespace table {

/// Every object that may exist in the bucket for files, from level 3 on. Written by fileBucketChanged. A row outlives
/// its file until the object has been deleted.
struct file_objects {
  static constexpr stored_table ref{78, "file_objects", table_scope::replicated, table_data::metadata};
  using key = file_object_key;
  using value = file_object_row;
};

/// The keys of those objects. A row never changes, and is erased with its file or its object, whichever goes first.
struct file_keys {
  static constexpr stored_table ref{79, "file_keys", table_scope::replicated, table_data::user_content};
  using key = file_object_key;
  using value = file_key_row;
};

/// By id. Written by fileChanged; erased with the last message that names it.
struct files {
  static constexpr stored_table ref{65, "files", table_scope::replicated, table_data::metadata};
  using key = id_key<digest>;
  using value = file_row;
};

/// Permalink → the newest version. Erased with the last message that carries any.
struct objects {
  static constexpr stored_table ref{66, "objects", table_scope::replicated, table_data::metadata};
  using key = id_key<digest>;
  using value = object_row;
};

/// The messages that name a file or carry a version, while their contents stand.
struct carriers {
  static constexpr stored_table ref{67, "carriers", table_scope::replicated, table_data::metadata};
  using key = carrier_key;
  using value = carrier_row;
};

/// Person → revision u64 ‖ id of the file with their account snapshot, from level 3 on. Erased with the person.
struct accounts {
  static constexpr stored_table ref{75, "accounts", table_scope::replicated, table_data::metadata};
  using key = id_key<permalink>;
  using value = raw_value;
};

/// Index ‖ leaf → where that message is in `carriers`.
struct attachments {
  static constexpr stored_table ref{68, "cargo", table_scope::replicated, table_data::metadata};
  using key = event_key;
  using value = attachment_row;
};

} // namespace table

} // namespace signet::storage
