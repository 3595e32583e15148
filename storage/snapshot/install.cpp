#include "storage/snapshot/install.hpp"

#include "messages/util/failpoints.hpp"
#include "messages/util/hooks.hpp"
#include "storage/lmdb/store_files.hpp"
#include "storage/snapshot/digest.hpp"
#include "storage/snapshot/earlier_rows.hpp"

namespace signet::storage {
namespace {

constexpr std::string_view arriving_name = "arriving";

std::unique_ptr<environment> open_arriving(const environment_options& options) {
  auto opened = make_store_directory(options.directory, options.directory.parent_path()).and_then([&] {
    return environment::open(options, all_tables());
  });
  if (!opened)
    throw storage_failure(opened.error().code, opened.error().context);
  return std::move(*opened);
}

} // namespace

snapshot_install::snapshot_install(environment_options blank, const snapshot_mark& wanted) {
  const auto data = std::exchange(blank.directory, blank.directory / arriving_name);
  try {
    store_ = open_arriving(blank);
    progress_ = read_named<table::meta, loading_row>(store_->read(), arriving_name);
  } catch (const storage_failure& why) {
    if (why.code() != ec::corrupt)
      throw;
    store_.reset();
  }
  if (progress_.wanted == wanted)
    return;
  if (!store_ || value(progress_.wanted.index) != 0) {
    store_.reset();
    forget(data);
    store_ = open_arriving(blank);
  }
  progress_ = {wanted, {wanted.index}, 0, false, {}};
}

void snapshot_install::forget(const std::filesystem::path& data) { remove_store_directory(data / arriving_name); }

bool snapshot_install::take(const snapshot_chunk& what) {
  auto txn = store_->write();
  progress_.done = what.next.empty();
  if ((!progress_.done && as_text(what.next) <= as_text(progress_.place)) ||
      !load_rows(txn, progress_.so_far, what.rows))
    return false;
  progress_.place = what.next;
  progress_.size_bytes += what.rows.size() + what.next.size();
  if (progress_.done && progress_.so_far != progress_.wanted && !SIGNET_BUG("ROWS_UNCHECKED"))
    return false;
  if (progress_.done)
    put_snapshot_mark(txn, progress_.wanted);
  put_named<table::meta>(txn, arriving_name, progress_);
  txn.commit();
  SIGNET_FAILPOINT(progress_.done ? "arrival_compared" : "arrival_copied");
  return true;
}

} // namespace signet::storage
