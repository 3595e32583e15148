#include "tools/cli/world/memory_log.hpp"

#include "tools/cli/world/test_process.hpp"

#include <cstring>

namespace signet::world {
namespace {

constexpr std::uint64_t map_bytes = std::uint64_t{4} << 30;
/// Emptying a store with so many entries costs about as much as creating one.
constexpr std::uint64_t reused_entries_max = 200;

std::unique_ptr<storage::environment>& spare_store() {
  static std::unique_ptr<storage::environment> spare;
  return spare;
}

/// The files are unlinked at once, so the kernel frees them however the process ends.
std::unique_ptr<storage::environment> create_store() {
  const auto directory = make_private_folder("/dev/shm");
  auto store = storage::environment::open({.directory = directory, .map_bytes = map_bytes, .with_row_keys = false},
                                          storage::all_tables());
  std::filesystem::remove_all(directory);
  if (!store)
    throw failure{"cannot create the store of a test environment: " + render(store.error())};
  return std::move(*store);
}

void erase_all_rows(storage::write_txn& txn) {
  for (const auto& table : storage::all_tables())
    for (auto left = txn.count(table); left > 0; --left)
      txn.erase(table, txn.at_or_after(table, {}).value().key);
}

} // namespace

std::filesystem::path make_private_folder(const std::filesystem::path& parent) {
  auto name = (parent / "signet-world-XXXXXX").string();
  if (::mkdtemp(name.data()) == nullptr)
    throw failure{"the test environment cannot create a directory in " + parent.string() + ": " +
                  std::generic_category().message(errno)};
  return name;
}

memory_log::memory_log() : store_{spare_store() ? std::move(spare_store()) : create_store()} { erase_all_rows(txn()); }

memory_log::~memory_log() {
  txn_.reset();
  if (value(head_.index) <= reused_entries_max)
    spare_store() = std::move(store_);
}

void memory_log::close_spare_store() { spare_store().reset(); }

entry_result memory_log::append(bytes entry, wall_ms now) {
  if (const auto set = set_entry_time(entry, now); !set)
    throw std::logic_error{render(set.error())};
  head_ = storage::event_log::append(txn(), head_, {term{1}, 1, entry});
  return applier_.apply(txn(), head_.index, entry);
}

storage::write_txn& memory_log::txn() { return txn_ ? *txn_ : txn_.emplace(store_->write()); }

const storage::environment& memory_log::committed() {
  if (txn_)
    txn_->commit();
  txn_.reset();
  return *store_;
}

} // namespace signet::world
