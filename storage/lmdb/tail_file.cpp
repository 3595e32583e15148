#include "storage/lmdb/tail_file.hpp"

#include "messages/util/file_io.hpp"
#include "messages/util/hooks.hpp"
#include "messages/util/sync_directory.hpp"

#include <algorithm>
#include <fcntl.h>
#include <sys/stat.h>

namespace signet::storage::lmdb {
namespace {

constexpr std::string_view tail_magic = "signet tail 1\n";
constexpr std::size_t tail_block_bytes = 4'096, tail_id_bytes = 16, tail_identity_bytes = tail_id_bytes + 8;
constexpr std::size_t generation_bytes = 8, frame_head_bytes = generation_bytes + 4;

std::uint64_t frame_bytes_for(std::size_t plain_bytes) {
  const auto size = frame_head_bytes + data_key::box_overhead + plain_bytes;
  return (size + tail_block_bytes - 1) / tail_block_bytes * tail_block_bytes;
}

bytes tail_header(bytes_view identity) {
  auto out = to_bytes(as_bytes(tail_magic));
  append(out, identity.first(tail_id_bytes));
  return out;
}

std::unexpected<error> damaged_tail(const std::filesystem::path& path, std::string_view what) {
  return fail(ec::corrupt, path.string() + " " + std::string{what} +
                               ", so the store may lack the last entries that it acknowledged. Next: put the file "
                               "back; or, on a node of a cluster, run signet recover --config FILE --name NODE; or "
                               "accept the loss: run signet backup --without-tail, and restore that backup");
}

template <class T>
T or_throw(result<T> outcome, const std::filesystem::path& path) {
  if (!outcome)
    throw storage_failure(outcome.error().code, path.string() + ": " + outcome.error().context);
  return std::move(*outcome);
}

bytes_view take_bytes(bytes_view& from, std::size_t size) {
  if (size > from.size())
    throw storage_failure(ec::corrupt, "a frame of the tail file is malformed");
  return std::exchange(from, from.subspan(size)).first(size);
}

} // namespace

tail_file::tail_file(std::filesystem::path path, descriptor file, bytes identity)
    : path_{std::move(path)}, file_{std::move(file)}, identity_{std::move(identity)},
      size_bytes_{read_u64(identity_.data() + tail_id_bytes)} {}

result<tail_file> tail_file::create(const std::filesystem::path& directory, std::uint64_t size_bytes) {
  const auto path = tail_file_of(directory);
  ::unlink(path.c_str());
  descriptor file{::open(path.c_str(), O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600)};
  if (!file)
    return io_failure("create " + path.string());
  bytes identity(tail_id_bytes);
  system_random().fill(identity);
  append_u64(identity, size_bytes);
  // Written blocks need no allocation later, which would cost each flush a commit of the file system's journal.
  // The kernel may cache one large write as a large page, and would then write all of that page for each frame.
  const bytes zeros(tail_block_bytes);
  auto written = write_exactly(file, 0, tail_header(identity));
  for (auto offset = tail_block_bytes; written && offset < size_bytes; offset += tail_block_bytes)
    written = write_exactly(file, offset, zeros);
  if (written && ::fsync(file.get()) != 0)
    written = io_failure("sync " + path.string());
  if (written)
    written = sync_directory(path.parent_path());
  if (!written) {
    ::unlink(path.c_str());
    return std::unexpected(written.error());
  }
  return tail_file{path, std::move(file), std::move(identity)};
}

result<tail_file> tail_file::open(const std::filesystem::path& directory, bytes_view row, bool read_only) {
  const auto path = tail_file_of(directory);
  if (row.size() != tail_identity_bytes + generation_bytes + data_key::size)
    return damaged_tail(path, "has no valid key");
  descriptor file{::open(path.c_str(), (read_only ? O_RDONLY : O_RDWR) | O_CLOEXEC)};
  if (!file && errno == ENOENT)
    return damaged_tail(path, "is missing");
  struct stat about {};
  if (!file || ::fstat(file.get(), &about) != 0)
    return io_failure("open " + path.string());
  ::posix_fadvise(file.get(), 0, 0, POSIX_FADV_RANDOM); // reading ahead would create large pages, too
  tail_file out{path, std::move(file), to_bytes(row.first(tail_identity_bytes))};
  if (std::cmp_less(about.st_size, out.size_bytes_))
    return damaged_tail(path, "is truncated");
  const auto expected = tail_header(row);
  const auto header = read_exactly(out.file_, 0, expected.size());
  if (!header)
    return std::unexpected(header.error());
  if (*header != expected)
    return damaged_tail(path, "is damaged or belongs to another copy of the store");
  out.start_generation(row);
  out.is_used_ = true; // even a torn frame may be partly readable
  return out;
}

bytes tail_file::draw_generation() const {
  auto out = identity_;
  out.resize(tail_identity_bytes + generation_bytes + data_key::size);
  system_random().fill(std::span{out}.subspan(tail_identity_bytes));
  return out;
}

void tail_file::start_generation(bytes_view row) {
  generation_ = to_bytes(row.subspan(tail_identity_bytes, generation_bytes));
  key_ = data_key::from_bytes(row.last<data_key::size>());
  last_ = end_ = tail_block_bytes;
  is_used_ = false;
}

void tail_file::write_durably(std::uint64_t offset, bytes_view blocks) {
  auto written = write_exactly(file_, offset, blocks);
  if (written && !SIGNET_BUG("TAIL_NOSYNC") && ::fdatasync(file_.get()) != 0)
    written = io_failure("syncing a file");
  if (!written && !SIGNET_BUG("COMMIT_BLIND"))
    throw storage_failure(ec::io, path_.string() + ": " + written.error().context);
}

bool tail_file::append(std::span<const overlay::change> changes) {
  plain_.clear();
  for (const auto& [where, key, value] : changes) {
    plain_.push_back(where.slot);
    append_u16(plain_, static_cast<std::uint16_t>(key.size()));
    signet::append(plain_, key);
    append_u32(plain_, value ? static_cast<std::uint32_t>(value->size() + 1) : 0);
    signet::append(plain_, value.value_or(bytes_view{}));
  }
  const auto size = frame_bytes_for(plain_.size());
  if (end_ + size > size_bytes_)
    return false;
  frame_ = generation_;
  append_u32(frame_, static_cast<std::uint32_t>(plain_.size() + data_key::box_overhead));
  frame_.resize(size);
  data_key::nonce once; // random, because a frame may take the place of a torn one
  system_random().fill(once);
  key_->encrypt(once, big_endian(end_), plain_, frame_.data() + frame_head_bytes);
  is_used_ = true;
  write_durably(end_, frame_);
  end_ += size;
  return true;
}

std::optional<bytes> tail_file::decrypt_frame(std::uint64_t offset) const {
  if (offset + tail_block_bytes > size_bytes_)
    return std::nullopt;
  const auto head = or_throw(read_exactly(file_, offset, frame_head_bytes), path_);
  const auto box_bytes = read_u32(head.data() + generation_bytes);
  if (!std::equal(generation_.begin(), generation_.end(), head.begin()) || box_bytes < data_key::box_overhead ||
      offset + frame_head_bytes + box_bytes > size_bytes_)
    return std::nullopt;
  const auto box = or_throw(read_exactly(file_, offset + frame_head_bytes, box_bytes), path_);
  bytes out(box_bytes - data_key::box_overhead);
  return key_->decrypt(big_endian(offset), box, out.data()) ? std::optional{std::move(out)} : std::nullopt;
}

bool tail_file::read_frame(const std::function<void(const overlay::change&)>& visit) {
  const auto plain = decrypt_frame(end_);
  if (!plain)
    return false;
  last_ = std::exchange(end_, end_ + frame_bytes_for(plain->size()));
  for (bytes_view rest = *plain; !rest.empty();) {
    const table_ref where{take_bytes(rest, 1)[0], {}};
    const auto key = take_bytes(rest, read_u16(take_bytes(rest, 2).data()));
    const auto size = read_u32(take_bytes(rest, 4).data());
    visit({where, key, size > 0 ? std::optional{take_bytes(rest, size - 1)} : std::nullopt});
  }
  return true;
}

std::optional<error> tail_file::find_gap() const {
  auto later = end_ + tail_block_bytes;
  while (later < size_bytes_ && !decrypt_frame(later))
    later += tail_block_bytes;
  if (later >= size_bytes_ || decrypt_frame(end_)) // a running node may have written both frames meanwhile
    return std::nullopt;
  return damaged_tail(path_, "is damaged at byte " + std::to_string(end_)).error();
}

void tail_file::sync_last_frame() {
  if (last_ != end_)
    write_durably(last_, or_throw(read_exactly(file_, last_, end_ - last_), path_));
}

} // namespace signet::storage::lmdb
