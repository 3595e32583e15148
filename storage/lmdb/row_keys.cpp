#include "storage/lmdb/row_keys.hpp"

#include "messages/envelope/labels.hpp"
#include "messages/util/hooks.hpp"
#include "storage/lmdb/calls.hpp"
#include "storage/lmdb/map_fault.hpp"

#include <cstring>
#include <map>

#include <openssl/evp.h>
#include <sodium.h>
#include <unistd.h>
#include <xxhash.h>

namespace signet::storage {
namespace {

constexpr std::size_t page_head_bytes = sizeof(std::size_t) + 8; // begins with the number of the page
/// Drawn ahead, so that a transaction that is cut off has used none of a block that was cut off with it.
constexpr std::uint64_t spare_keys = 4'096;
constexpr std::string_view next_name{"next row key\0", 13}; // with a zero byte, LMDB's tools take it for no table

std::uint64_t slot_of(bytes_view stored) { return std::uint64_t{stored[0]} << 32 | read_u32(stored.data() + 1); }

void apply_key(bytes_view key, bytes_view in, std::uint8_t* out) {
  thread_local const auto cipher = [] {
    std::unique_ptr<EVP_CIPHER_CTX, void (*)(EVP_CIPHER_CTX*)> made{EVP_CIPHER_CTX_new(), EVP_CIPHER_CTX_free};
    EVP_EncryptInit_ex2(made.get(), EVP_aes_128_ctr(), nullptr, nullptr, nullptr);
    return made;
  }();
  constexpr std::array<std::uint8_t, 16> from_zero{};
  int size = 0;
  if (EVP_EncryptInit_ex2(cipher.get(), nullptr, key.data(), from_zero.data(), nullptr) != 1 ||
      EVP_EncryptUpdate(cipher.get(), out, &size, in.data(), static_cast<int>(in.size())) != 1)
    throw storage_failure(ec::internal, "OpenSSL failed to encrypt a row");
}

bytes_view get_raw(MDB_txn* txn, MDB_dbi table, bytes_view key) {
  auto name = to_val(key);
  MDB_val value{};
  if (const int rc = mdb_get(txn, table, &name, &value); rc != MDB_NOTFOUND)
    must(rc, "read the keys of rows");
  return to_view(value);
}

void put_raw(MDB_txn* txn, MDB_dbi table, bytes_view key, bytes_view what) {
  auto name = to_val(key), value = to_val(what);
  must(mdb_put(txn, table, &name, &value, 0), "write the keys of rows");
}

void erase_raw(MDB_txn* txn, MDB_dbi table, bytes_view key) {
  auto name = to_val(key);
  must(mdb_del(txn, table, &name, nullptr), "erase the keys of rows");
}

std::optional<row> first_raw(MDB_txn* txn, MDB_dbi table) {
  MDB_cursor* cursor = nullptr;
  must(mdb_cursor_open(txn, table, &cursor), "open a cursor");
  MDB_val name{}, value{};
  const int rc = mdb_cursor_get(cursor, &name, &value, MDB_FIRST);
  mdb_cursor_close(cursor);
  if (rc == MDB_NOTFOUND)
    return std::nullopt;
  must(rc, "read the keys of rows");
  return row{to_view(name), to_view(value)};
}

[[noreturn]] void refuse_keys() {
  throw storage_failure(ec::corrupt, "the keys of rows. Next: stop the node and run: signet verify DATA");
}

// A wrong number in one of these would destroy keys that are in use.
std::uint64_t check_of_numbers(bytes_view key, bytes_view what) {
  return XXH3_64bits_withSeed(what.data(), what.size(), XXH3_64bits(key.data(), key.size()));
}

void put_numbers(MDB_txn* txn, MDB_dbi table, bytes_view key, bytes what) {
  append_u64(what, check_of_numbers(key, what));
  put_raw(txn, table, key, what);
}

bytes_view numbers_in(const row& found) {
  const auto what = found.value.first(found.value.size() - std::min<std::size_t>(8, found.value.size()));
  if (what.empty() || read_u64(what.data() + what.size()) != check_of_numbers(found.key, what))
    refuse_keys();
  return what;
}

using own_txn = std::unique_ptr<MDB_txn, void (*)(MDB_txn*)>;
own_txn begin_own(MDB_env* env, unsigned flags) {
  MDB_txn* txn = nullptr;
  must(mdb_txn_begin(env, nullptr, flags, &txn), "begin");
  return {txn, mdb_txn_abort};
}

} // namespace

void row_keys::create(MDB_env* env) {
  auto txn = begin_own(env, 0);
  MDB_dbi table = 0;
  for (const char* name : {"row_keys", "ended_keys", static_cast<const char*>(nullptr)})
    must(mdb_dbi_open(txn.get(), name, MDB_CREATE, &table), "create the keys of rows");
  put_numbers(txn.get(), table, as_bytes(next_name), bytes(8));
  must(mdb_txn_commit(txn.release()), "create the keys of rows");
}

bool row_keys::open(MDB_env* env) {
  const reading_map here;
  auto txn = begin_own(env, MDB_RDONLY);
  must(mdb_dbi_open(txn.get(), nullptr, 0, &main_), "open the keys of rows");
  const int blocks = mdb_dbi_open(txn.get(), "row_keys", 0, &blocks_),
            ended = mdb_dbi_open(txn.get(), "ended_keys", 0, &ended_);
  if (blocks == MDB_NOTFOUND && ended == MDB_NOTFOUND)
    return false;
  if (blocks != 0 || ended != 0)
    refuse_keys();
  next_ = read_u64(numbers_in({as_bytes(next_name), get_raw(txn.get(), main_, as_bytes(next_name))}).data());
  must(mdb_txn_commit(txn.release()), "open the keys of rows");
  MDB_stat about{};
  must(mdb_env_stat(env, &about), "measure the map");
  page_bytes_ = about.ms_psize;
  keys_a_block_ = (page_bytes_ - page_head_bytes) / key_bytes;
  return true;
}

bytes_view row_keys::block(MDB_txn* txn, std::uint64_t number) const {
  const auto found = get_raw(txn, blocks_, big_endian(number));
  return found.size() == keys_a_block_ * key_bytes ? found : bytes_view{};
}

bool row_keys::unwrap(MDB_txn* txn, bytes_view stored, std::uint8_t* out) const {
  const auto slot = slot_of(stored);
  const auto keys = block(txn, slot / keys_a_block_);
  if (!keys.empty())
    apply_key(keys.subspan(slot % keys_a_block_ * key_bytes, key_bytes), stored.subspan(slot_bytes), out);
  return !keys.empty();
}

void row_keys::begin() {
  unsure_ = std::exchange(used_, false) || unsure_;
  ending_.clear();
  new_blocks_.clear();
}

void row_keys::committed() {
  used_ = false;
  // LMDB keeps the buffers of single pages until the environment is closed, and reuses them without clearing them. The
  // keys would reach the file a second time, in the unused part of another page, where destroy() does not find them.
  for (void* keys : std::exchange(new_blocks_, {}))
    sodium_memzero(keys, keys_a_block_ * key_bytes);
}

void row_keys::add_blocks(MDB_txn* txn, std::uint64_t up_to_slot) {
  for (; blocks_end_ <= up_to_slot / keys_a_block_; ++blocks_end_) {
    const auto number = big_endian(blocks_end_);
    auto name = to_val(number);
    MDB_val keys{keys_a_block_ * key_bytes, nullptr};
    must(mdb_put(txn, blocks_, &name, &keys, MDB_RESERVE), "write the keys of rows");
    randombytes_buf(keys.mv_data, keys.mv_size);
    new_blocks_.push_back(keys.mv_data);
  }
}

/// Of a block that an earlier transaction has committed.
void row_keys::change_block(MDB_txn* txn, std::uint64_t number,
                            const std::function<void(std::span<std::uint8_t>)>& change) {
  const auto keys = block(txn, number);
  if (keys.empty())
    refuse_keys();
  std::size_t page = 0;
  std::memcpy(&page, keys.data() - page_head_bytes, sizeof page);
  const auto at = static_cast<off_t>(page * page_bytes_ + page_head_bytes);
  int file = -1;
  must(mdb_env_get_fd(mdb_txn_env(txn), &file), "find the data file");
  bytes there(keys.size());
  if (::pread(file, there.data(), there.size(), at) != std::ssize(there) || as_text(there) != as_text(keys))
    refuse_keys();
  change(there);
  if (const auto written = ::pwrite(file, there.data(), there.size(), at); written != std::ssize(there))
    give_up(written < 0 ? errno : EIO, "overwrite the keys of rows");
}

void row_keys::redraw_unused(MDB_txn* txn) {
  next_ = read_u64(numbers_in({as_bytes(next_name), get_raw(txn, main_, as_bytes(next_name))}).data());
  auto used = next_ % keys_a_block_ * key_bytes;
  for (blocks_end_ = next_ / keys_a_block_; used > 0 || !block(txn, blocks_end_).empty(); ++blocks_end_, used = 0)
    change_block(txn, blocks_end_,
                 [&](std::span<std::uint8_t> keys) { randombytes_buf(keys.data() + used, keys.size() - used); });
}

bytes_view row_keys::wrap(MDB_txn* txn, bytes_view inner) {
  used_ = true;
  if (std::exchange(unsure_, false))
    redraw_unused(txn);
  add_blocks(txn, next_ + spare_keys);
  const auto slot = big_endian(next_++);
  wrapped_.assign(slot.end() - slot_bytes, slot.end());
  append(wrapped_, inner);
  if (!unwrap(txn, wrapped_, wrapped_.data() + slot_bytes)) // a stream cipher is its own inverse
    refuse_keys();
  return wrapped_;
}

void row_keys::end_key_of(bytes_view stored) { append(ending_, stored.first(slot_bytes)); }

void row_keys::before_commit(MDB_txn* txn) {
  if (used_)
    put_numbers(txn, main_, as_bytes(next_name), to_bytes(big_endian(next_)));
  if (!ending_.empty() && !SIGNET_BUG("KEYS_STAY"))
    put_numbers(txn, ended_, big_endian(std::uint64_t{mdb_txn_id(txn)}), std::exchange(ending_, {}));
}

bool row_keys::can_destroy(MDB_txn* txn, std::size_t commit) const {
  const auto first = first_raw(txn, ended_);
  return first && !numbers_in(*first).empty() && read_u64(first->key.data()) <= commit;
}

void row_keys::destroy(MDB_txn* txn, std::size_t commit) {
  constexpr std::size_t blocks_max = 2'048;
  std::map<std::uint64_t, std::vector<std::size_t>> places; // by block
  while (places.size() < blocks_max && can_destroy(txn, commit)) {
    const auto first = *first_raw(txn, ended_);
    for (auto slots = numbers_in(first); !slots.empty(); slots = slots.subspan(slot_bytes))
      places[slot_of(slots) / keys_a_block_].push_back(slot_of(slots) % keys_a_block_ * key_bytes);
    erase_raw(txn, ended_, to_bytes(first.key));
  }
  for (const auto& each : places) {
    // A cut-off try may have emptied more of it than was said to be done, and it is gone since.
    if (block(txn, each.first).empty())
      continue;
    bool empty = false;
    change_block(txn, each.first, [&](std::span<std::uint8_t> keys) {
      for (const auto at : each.second)
        sodium_memzero(keys.data() + at, key_bytes);
      empty = sodium_is_zero(keys.data(), keys.size()) == 1;
    });
    if (empty)
      erase_raw(txn, blocks_, big_endian(each.first));
  }
}

} // namespace signet::storage
