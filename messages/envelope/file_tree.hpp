#pragma once
// FILE TREE: a file as a row of blocks, each of which is checked by one before it (docs/protocol.md, 18.1).
//
//   top ‖ page 0 ‖ chunks 0…511 ‖ page 1 ‖ chunks 512…1023 ‖ …
//
// A page holds the hashes of its chunks, the top those of the pages, and the root is the hash of the top.

#include "messages/envelope/labels.hpp"
#include "messages/errors.hpp"

#include <functional>

namespace signet {

inline constexpr std::string_view file_type = "signet.file";
inline constexpr std::uint32_t chunk_bytes = 16'384, page_chunks = 512;
/// What a chunk of a private file holds beside its tag.
inline constexpr std::uint32_t private_chunk_bytes = chunk_bytes - 16;
/// In one answer: they fit a publish of the usual size.
inline constexpr std::uint32_t piece_blocks_max = 15;
inline constexpr std::uint64_t file_bytes_max = 2ULL << 30;

constexpr std::uint64_t count_chunks(std::uint64_t size, std::uint32_t each) {
  return std::max<std::uint64_t>(1, (size + each - 1) / each);
}
constexpr std::uint64_t size_when_private(std::uint64_t size) {
  return size + (chunk_bytes - private_chunk_bytes) * count_chunks(size, private_chunk_bytes);
}

/// `size_bytes`: of all chunks, at most size_when_private(file_bytes_max).
struct file_name {
  permalink owner;
  digest root;
  std::uint64_t size_bytes = 0;

  bool operator==(const file_name&) const = default;
  digest id() const { return hash(label::file, {owner.view(), root.view(), big_endian(size_bytes)}); }
  std::uint32_t chunks() const { return static_cast<std::uint32_t>(count_chunks(size_bytes, chunk_bytes)); }
  std::uint32_t pages() const { return static_cast<std::uint32_t>(count_chunks(chunks(), page_chunks)); }
  std::uint32_t blocks() const { return 1 + pages() + chunks(); }
  /// In the row of all blocks; of blocks(): its end.
  std::uint64_t offset_of(std::uint32_t block) const;
  std::size_t size_of(std::uint32_t block) const { return offset_of(block + 1) - offset_of(block); }
};

constexpr bool is_chunk(std::uint32_t block) { return block > 0 && (block - 1) % (page_chunks + 1) != 0; }
constexpr std::uint32_t page_of(std::uint32_t block) { return (block - 1) / (page_chunks + 1); }
constexpr std::uint32_t chunk_of(std::uint32_t block) { return block - 2 - page_of(block); }
constexpr std::uint32_t block_of(std::uint32_t chunk) { return 2 + chunk + chunk / page_chunks; }

/// Encrypts or decrypts whole blocks for a disk. Their hashes vouch for them.
void crypt_blocks(const file_name& of, const digest& key, std::uint32_t first, std::span<std::uint8_t> blocks);

/// Remembers the top and the last page that it has seen.
class block_checker {
public:
  explicit block_checker(const file_name& of) : of_{of} {}
  /// The block that it must see before this one can be checked.
  std::optional<std::uint32_t> lacks(std::uint32_t block) const;
  /// Whole blocks from `first` on; `good` gets each that holds. wrong_hash; malformed: they have other sizes.
  status check(std::uint32_t first, bytes_view blocks, const std::function<void(std::uint32_t, bytes_view)>& good = {});

private:
  file_name of_;
  bytes top_, page_;
  std::uint32_t page_block_ = 0;
};

/// For who has the file. Holds the hashes of its chunks: a 512th of its size.
class file_tree {
public:
  using chunk_source = std::function<result<bytes>(std::uint32_t chunk)>;
  /// Reads all of it once, on two threads.
  static result<file_tree> make(const permalink& owner, std::uint64_t size_bytes, chunk_source chunks);
  const file_name& name() const { return name_; }
  /// wrong_hash: it has changed since.
  result<bytes> read(std::uint32_t first, std::uint32_t count) const;

private:
  file_name name_;
  chunk_source chunks_;
  bytes top_;
  std::vector<bytes> pages_;
};

/// An entry of the log.
struct file_change {
  enum class kind : std::uint8_t { announced, stored, dropped, lost };
  kind what{};
  file_name file;
  std::uint32_t life_s = 0;
};

} // namespace signet
