#include "storage/lmdb/data_file.hpp"

#include "messages/bytes.hpp"
#include "messages/util/descriptor.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <cerrno>
#include <cstring>
#include <fcntl.h>
#include <fstream>
#include <optional>
#include <sys/file.h>
#include <sys/statfs.h>

namespace signet::storage {
namespace {

// LMDB's format 1, as a 64-bit machine of this byte order writes it:
//   page        number 8 · – 2 · flags 2 · end of the offsets 2 · – 2 · offsets of its nodes, 2 each
//   node        size or low half of a page number 4 · flags, or high part of it, 2 · size of the key 2 · key · value
//   meta page   behind a page's head of 16: magic 4 · version 4 · – 16 · free list 48 · tables 48 · last page 8 · number 8
//   a tree      size of a page 4 (in the first) · – 36 · its root 8
//   free list   transaction → count 8 · page numbers, 8 each
static_assert(std::endian::native == std::endian::little && sizeof(void*) == 8);
constexpr std::size_t head_bytes = 16, node_head_bytes = 8;
constexpr std::uint32_t magic = 0xBEEFC0DE;
constexpr std::uint64_t no_page = ~std::uint64_t{0};
constexpr std::uint16_t branch_page = 1, value_elsewhere = 1;
constexpr int depth_max = 32;

template <class Number>
Number number_at(bytes_view raw, std::size_t at) {
  Number out = 0;
  if (at + sizeof out <= raw.size())
    std::memcpy(&out, raw.data() + at, sizeof out);
  return out;
}

struct meta_page {
  std::uint32_t page_bytes = 0;
  std::uint64_t free_root = no_page, last_page = 0, transaction = 0;
};

class data_file {
public:
  explicit data_file(const std::filesystem::path& path) : in_{path, std::ios::binary} {}

  /// Nothing: it is not all there.
  std::optional<bytes> read(std::uint64_t at, std::size_t size) {
    bytes out(size);
    in_.clear();
    in_.seekg(static_cast<std::streamoff>(at));
    in_.read(reinterpret_cast<char*>(out.data()), static_cast<std::streamsize>(size));
    return in_ ? std::optional{std::move(out)} : std::nullopt;
  }
  std::optional<meta_page> read_meta(std::uint64_t at) {
    const auto raw = read(at, head_bytes + 136);
    if (!raw || number_at<std::uint32_t>(*raw, head_bytes) != magic)
      return std::nullopt;
    return meta_page{number_at<std::uint32_t>(*raw, 40), number_at<std::uint64_t>(*raw, 80),
                     number_at<std::uint64_t>(*raw, 136), number_at<std::uint64_t>(*raw, 144)};
  }

private:
  std::ifstream in_;
};

/// Which pages from `first` on are free, as far as the free list can be read.
class free_pages {
public:
  free_pages(data_file& file, std::uint32_t page_bytes, std::uint64_t first)
    : file_{file}, page_bytes_{page_bytes}, first_{first} {}

  /// False: a part of the list is missing itself.
  bool walk(std::uint64_t number, int depth = 0) {
    if (number == no_page)
      return true;
    const auto page = number < first_ && depth < depth_max ? file_.read(number * page_bytes_, page_bytes_) : std::nullopt;
    if (!page)
      return false;
    const bool branch = (number_at<std::uint16_t>(*page, 10) & branch_page) != 0;
    const std::size_t end = std::min<std::size_t>(number_at<std::uint16_t>(*page, 12), page->size());
    for (std::size_t at = head_bytes; at + 2 <= end; at += 2) {
      const auto node = number_at<std::uint16_t>(*page, at);
      if (!(branch ? walk(child(*page, node), depth + 1) : take(*page, node)))
        return false;
    }
    return true;
  }
  std::uint64_t count() const { return count_; }

private:
  static std::uint64_t child(bytes_view page, std::size_t node) {
    return number_at<std::uint32_t>(page, node) | std::uint64_t{number_at<std::uint16_t>(page, node + 4)} << 32;
  }
  bool take(bytes_view page, std::size_t node) {
    const auto size = number_at<std::uint32_t>(page, node);
    const auto value = node + node_head_bytes + number_at<std::uint16_t>(page, node + 6);
    if ((number_at<std::uint16_t>(page, node + 4) & value_elsewhere) == 0) {
      count(page.subspan(std::min(value, page.size())));
      return true;
    }
    const auto at = number_at<std::uint64_t>(page, value);
    const auto list = at < first_ ? file_.read(at * page_bytes_ + head_bytes, size) : std::nullopt;
    if (list)
      count(*list);
    return list.has_value();
  }
  void count(bytes_view list) {
    const auto entries = std::min<std::uint64_t>(number_at<std::uint64_t>(list, 0), list.size() / 8);
    for (std::uint64_t each = 1; each <= entries; ++each)
      count_ += number_at<std::uint64_t>(list, each * 8) >= first_ ? 1 : 0;
  }

  data_file& file_;
  std::uint64_t page_bytes_, first_, count_ = 0;
};

} // namespace

status check_length(const std::filesystem::path& path) {
  data_file file{path};
  const auto first = file.read_meta(0);
  if (!first || first->page_bytes < 512)
    return {};
  const auto second = file.read_meta(first->page_bytes);
  const auto& newest = second && second->transaction > first->transaction ? *second : *first;
  std::error_code failed;
  const auto size = std::filesystem::file_size(path, failed);
  if (failed)
    return fail(ec::io, "measure " + path.string() + ": " + failed.message());
  const auto pages_here = size / first->page_bytes;
  if (pages_here > newest.last_page)
    return {};
  free_pages free{file, first->page_bytes, pages_here};
  if (free.walk(newest.free_root) && free.count() == newest.last_page + 1 - pages_here)
    return {};
  return fail(ec::corrupt, path.string() + " is truncated: it has " + std::to_string(size) + " bytes and should have " +
                             std::to_string((newest.last_page + 1) * first->page_bytes) +
                             ". Next: replace it with a complete copy, or, on a node of a cluster: signet recover --config FILE --name "
                             "NODE");
}

status check_length_at_rest(const std::filesystem::path& directory) {
  const descriptor lock{::open((directory / "writer.lock").c_str(), O_RDONLY | O_CLOEXEC)};
  const bool runs = lock && ::flock(lock.get(), LOCK_SH | LOCK_NB) != 0;
  return runs ? status{} : check_length(directory / "data.mdb");
}

status check_local_disk(const std::filesystem::path& directory) {
  struct statfs about {};
  if (::statfs(directory.c_str(), &about) != 0)
    return fail(ec::io, "examine " + directory.string() + ": " + std::strerror(errno));
  switch (static_cast<std::uint32_t>(about.f_type)) {
    case 0x6969U:      // nfs
    case 0xFF534D42U:  // cifs
    case 0xFE534D42U:  // smb2
    case 0x01021997U:  // 9p
      return fail(ec::configuration, directory.string() + " is on a network file system; use a local disk");
    default: return {};
  }
}

} // namespace signet::storage
