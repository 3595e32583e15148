#include "storage/files/file_store.hpp"

#include "messages/util/failpoints.hpp"
#include "messages/util/hooks.hpp"
#include "messages/util/sync_directory.hpp"

#include <fcntl.h>
#include <sys/stat.h>

namespace signet::storage {
namespace {

constexpr std::size_t file_head_bytes = digest::size + 8;
/// So much is handed to the disk at a time: neither the last sync nor those of the log wait for a whole file.
constexpr std::uint64_t write_behind_bytes = 2 << 20;

signing_key derive_files_seed(const signing_key& node) {
  digest derived;
  node.lend_seed([&](bytes_view seed) { derived = hash(label::derived_key, {seed, as_bytes("files.seed")}); });
  return signing_key::from_seed(derived.raw);
}

} // namespace

status file_store::sync_names() const {
  if (std::error_code none; !std::filesystem::exists(directory_, none))
    return {};
  return sync_directory(directory_.parent_path()).and_then([&] { return sync_directory(directory_); });
}

bool file_store::has(const digest& id) const { return ::access(path_of(id, true).c_str(), F_OK) == 0; }

bool file_store::shred(const std::filesystem::path& file, log_index applied) {
  const descriptor open{::open(file.c_str(), O_RDWR | O_CLOEXEC | O_NOFOLLOW)};
  if (const auto since = read_exactly(open, digest::size, 8); since && read_u64(since->data()) > value(applied))
    return false;
  // It is not whole any more, should we crash.
  const auto part = std::filesystem::path{file}.replace_extension(".part");
  if (::rename(file.c_str(), part.c_str()) == 0 && (file == part || sync_directory(file.parent_path())) &&
      write_exactly(open, 0, bytes(file_head_bytes)))
    ::fdatasync(open.get());
  return ::unlink(part.c_str()) == 0;
}

result<digest> file_store::key_of(const digest& salt, bool to_write) {
  if (!is_seed_saved_) {
    auto loaded = keys_.load("files.seed");
    is_seed_saved_ = loaded.has_value();
    if (!loaded && loaded.error().code == ec::not_found)
      loaded = keys_.load("node.seed").transform(derive_files_seed);
    if (!loaded)
      return std::unexpected(loaded.error());
    if (auto saved = to_write && !is_seed_saved_ ? keys_.save("files.seed", *loaded) : status{}; !saved)
      return std::unexpected(saved.error());
    seed_ = std::move(*loaded);
  }
  digest out;
  seed_->lend_seed([&](bytes_view seed) { out = hash(label::derived_key, {seed, salt.view()}); });
  return out;
}

stored_file::stored_file(file_store& in, const file_row& row)
    : store_{in}, row_{row}, id_{row.name.id()}, checker_{row.name}, is_whole_{in.has(id_)} {
  count_held();
}

void stored_file::count_held() {
  held_ = is_whole_ ? name().blocks() : 0;
  count_on();
}

void stored_file::count_on() {
  for (const auto step : {piece_blocks_max, 1U})
    while (held_ + step <= name().blocks() && read(held_, step))
      held_ += step;
}

void stored_file::distrust() {
  if (std::exchange(is_whole_, false))
    (void)::rename(store_.path_of(id_, true).c_str(), store_.path_of(id_, false).c_str());
  checker_ = block_checker{name()};
  count_held();
}

void stored_file::recheck() {
  if (!is_whole_ && store_.has(id_)) { // an operator has put a copy there
    is_whole_ = true;
    count_held();
  }
  count_on();
  (void)add(held_, {}); // with all blocks it becomes whole
}

bool stored_file::looks_whole() {
  std::error_code failed;
  return is_whole_ &&
         std::filesystem::file_size(store_.path_of(id_, true), failed) >=
             file_head_bytes + name().offset_of(name().blocks()) &&
         !failed && read(0, 1);
}

result<descriptor> stored_file::open(bool to_write) {
  const bool is_new = to_write && held_ == 0;
  if (is_new && ::mkdir(store_.directory().c_str(), 0700) == 0)
    (void)sync_directory(store_.directory().parent_path());
  const auto path = store_.path_of(id_, is_whole_);
  descriptor out{
      ::open(path.c_str(), (to_write ? O_RDWR : O_RDONLY) | (is_new ? O_CREAT : 0) | O_CLOEXEC | O_NOFOLLOW, 0600)};
  if (!out)
    return io_failure("opening a file");
  if (is_new) {
    auto head = to_bytes(random_id<digest>(system_random()).view());
    append_u64(head, value(row_.since));
    if (auto written = write_exactly(out, 0, head); !written)
      return std::unexpected(written.error());
  }
  return read_exactly(out, 0, digest::size)
      .and_then([&](const bytes& salt) { return store_.key_of(*digest::from(salt), to_write); })
      .transform([&](const digest& key) {
        key_ = key;
        return std::move(out);
      });
}

status stored_file::prepare_for(std::uint32_t block) {
  while (const auto above = checker_.lacks(block))
    if (const auto seen = read(*above, 1); !seen)
      return fail(ec::corrupt, seen.error().context);
  return {};
}

result<bytes> stored_file::read(std::uint32_t first, std::uint32_t count) {
  const auto from = name().offset_of(first), end = name().offset_of(first + count);
  return prepare_for(first)
      .and_then([&] { return open(false); })
      .and_then([&](const descriptor& file) { return read_exactly(file, file_head_bytes + from, end - from); })
      .and_then([&](bytes blocks) {
        crypt_blocks(name(), key_, first, blocks);
        return checker_.check(first, blocks).transform([&] { return std::move(blocks); });
      });
}

status stored_file::add(std::uint32_t first, bytes_view blocks) {
  if (is_whole_)
    return {};
  const auto from = name().offset_of(held_);
  blocks = blocks.subspan(std::min(blocks.size(), from - name().offset_of(first)));
  auto end = held_;
  auto checked = held_ == name().blocks() ? status{} : prepare_for(held_).and_then([&] {
    return checker_.check(held_, blocks, [&](std::uint32_t, bytes_view) { ++end; });
  });
  if (end == held_ && end < name().blocks())
    return checked;
  const auto file = open(true);
  if (!file)
    return std::unexpected(file.error());
  auto good = to_bytes(blocks.first(name().offset_of(end) - from));
  crypt_blocks(name(), key_, held_, good);
  if (auto written = write_exactly(*file, file_head_bytes + from, good); !written)
    return written;
  held_ = end;
  SIGNET_FAILPOINT("file_block_written");
  if (const auto behind = name().offset_of(end) / write_behind_bytes * write_behind_bytes; behind > from)
    ::sync_file_range(file->get(), 0, static_cast<off_t>(behind), SYNC_FILE_RANGE_WRITE);
  if (held_ < name().blocks())
    return checked;
  if (!SIGNET_BUG("FILE_NOSYNC") &&
      ::fsync(file->get()) != 0) { // what the cache shows may not be on the disk, and a second sync would not say so
    const auto why = io_failure("syncing a file");
    ::unlink(store_.path_of(id_, false).c_str());
    held_ = 0;
    return why;
  }
  if (::rename(store_.path_of(id_, false).c_str(), store_.path_of(id_, true).c_str()) != 0)
    return io_failure("renaming a file");
  is_whole_ = true;
  SIGNET_FAILPOINT("file_whole");
  return sync_directory(store_.directory()).and_then([&] { return checked; });
}

} // namespace signet::storage
