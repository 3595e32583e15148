#include "actors/files/file_bucket.hpp"

#include "storage/file_bucket/placement.hpp"
#include "storage/setup/bucket_variables.hpp"
#include "storage/views/files.hpp"

namespace signet {
namespace {

constexpr std::size_t bucket_rows_at_once = 1'000, moves_queued_max = 100'000, moved_at_once = 8;
constexpr std::uint64_t bucket_pass_rest_ms = 500;

} // namespace

file_bucket::file_bucket(const node_settings& settings, const storage::file_store& files, file_service& service,
                         file_scrub& scrub, std::function<void(bucket_workers::continuation)> deliver)
    : workers_{std::make_unique<bucket_workers>(bucket_variables(settings.s3), std::move(deliver))},
      link{service.ports(), *workers_, settings.data, settings.files.location}, cache{service, link,
                                                                                      static_cast<std::uint64_t>(
                                                                                          settings.files.cache_bytes)},
      uploads{service, link, *workers_, files.for_another_thread()}, reads{service, link, *workers_, cache},
      cleaner{service.ports(), link, *workers_,
              static_cast<std::uint64_t>(settings.storage.look_through_every_s) * 1'000},
      release{service, scrub, link}, service_{service}, files_{files} {
  cache.is_pinned = [this](const digest& id) { return reads.is_downloading(id) || service_.is_pulled_for_reader(id); };
}

void file_bucket::step() {
  link.step();
  if (link.is_active() && (pass_ || pass_at_ <= service_.ports().clock.steady()))
    continue_pass();
  move_into_bucket();
  uploads.step();
  reads.step();
  release.step();
  cleaner.step();
  cache.trim(0);
}

bool file_bucket::is_under_way() const {
  return (pass_ && link.is_active()) || !moving_.empty() || uploads.is_under_way() || reads.is_under_way() ||
         release.is_under_way() || cleaner.is_under_way() || cache.is_trimming();
}

void file_bucket::continue_pass() {
  if (!pass_ || pass_->setting != link.setting().changed)
    pass_ = pass{link.setting().changed};
  const auto txn = service_.ports().disk.read();
  pass_->has_seen_files = pass_->has_seen_files || !link.setting().is_in_use || look_at_files(txn);
  if (!pass_->has_seen_files || !look_at_objects(txn))
    return;
  found_ = *std::exchange(pass_, std::nullopt);
  pass_at_ = service_.ports().clock.steady() + bucket_pass_rest_ms + found_.rows / 4;
}

bool file_bucket::look_at_files(const storage::read_txn& txn) {
  const auto rows = storage::read_files(txn, pass_->file, bucket_rows_at_once);
  for (const auto& each : rows) {
    pass_->file = each.name.id();
    if (storage::is_safe_in_bucket(txn, each)) {
      ++pass_->stored;
    } else if (each.stored) {
      ++pass_->to_move;
      if (link.leads() && to_move_.size() < moves_queued_max)
        to_move_.insert(*pass_->file);
    }
  }
  pass_->rows += rows.size();
  return rows.size() < bucket_rows_at_once;
}

bool file_bucket::look_at_objects(const storage::read_txn& txn) {
  const auto rows = storage::read_file_objects(txn, pass_->object, bucket_rows_at_once);
  for (const auto& each : rows) {
    pass_->object = each.key;
    if (storage::is_due_for_deletion(txn, each, service_.ports().sure_time())) {
      ++pass_->garbage;
      cleaner.add_garbage(each);
    } else if (!link.setting().is_in_use && !storage::is_garbage(txn, each)) {
      ++pass_->to_move;
      release.add(each.key);
    }
  }
  pass_->rows += rows.size();
  return rows.size() < bucket_rows_at_once;
}

bool file_bucket::continue_move(const digest& id) {
  const auto file = storage::find_file(service_.ports().disk.read(), id);
  if (!file || !file->stored || storage::is_safe_in_bucket(service_.ports().disk.read(), *file))
    return false;
  if (files_.has(id))
    uploads.request(*file, false);
  return files_.has(id) || reads.is_downloading(id);
}

void file_bucket::move_into_bucket() {
  if (!link.leads() || !link.is_ready() || !link.setting().is_in_use) {
    to_move_.clear();
    moving_.clear();
  }
  std::erase_if(moving_, [&](const digest& id) { return !continue_move(id); });
  for (std::size_t looked = 0; looked < bucket_rows_at_once && !to_move_.empty() && moving_.size() < moved_at_once;
       ++looked) {
    const auto id = to_move_.extract(to_move_.begin()).value();
    // The sweep fetches the files that every node needs. This one has only an object of the previous owner.
    if (const auto file = storage::find_file(service_.ports().disk.read(), id);
        file && !files_.has(id) && !storage::needs_local_copy(service_.ports().disk.read(), *file) &&
        !storage::is_safe_in_bucket(service_.ports().disk.read(), *file))
      service_.fetch(*file);
    if (continue_move(id))
      moving_.insert(id);
  }
}

std::optional<admin::file_bucket_status> file_bucket::describe() {
  link.step();
  if (!link.is_active())
    return std::nullopt;
  const auto files = service_.ports().disk.read().count(storage::table::files::ref);
  if (files < bucket_rows_at_once)
    continue_pass();
  admin::file_bucket_status out{.stored = found_.stored,
                                // Before the first pass under this setting, every file may be out of place.
                                .to_move = found_.setting == link.setting().changed ? found_.to_move : files,
                                .pending_deletions = found_.garbage,
                                .cache_bytes = cache.size_bytes(),
                                .deletion_problem = cleaner.problem()};
  link.describe(out);
  if (out.pending_deletions > 0 && !out.problem.empty())
    out.deletion_problem = out.problem;
  return out;
}

} // namespace signet
