#include "storage/file_bucket/file_source.hpp"

#include "storage/file_bucket/access_note.hpp"
#include "storage/file_bucket/placement.hpp"
#include "storage/log/event_log.hpp"
#include "storage/retention/redaction_plan.hpp"

namespace signet::storage {

file_source::file_source(const environment& store, const std::filesystem::path& data,
                         std::shared_ptr<const data_key> encrypted_by)
    : store_{store}, data_{data}, local_{data, std::move(encrypted_by)} {
  const auto txn = store.read();
  if (read_file_bucket(txn).location.empty())
    return;
  for (auto index = next(read_applied(txn).index); index <= event_log::find_head(txn).index; index = next(index)) {
    const auto record = read_past(txn, index);
    if (const auto* change = std::get_if<file_bucket_change>(&record.entry.what);
        change && change->what == file_bucket_change::kind::begun)
      unapplied_.push_back({{change->file, index}, {0, change->epoch, change->name}, change->secret});
  }
}

/// The id covers the contents, so any object of the file serves if it is complete.
std::vector<file_object> file_source::objects_to_try(const file_row& file) const {
  const auto id = file.name.id();
  auto out = objects_of_file(store_.read(), id);
  for (const auto& each : unapplied_)
    if (each.key.file == id)
      out.push_back({each.key, {file.name.size_bytes, each.row.epoch, each.row.name}, each.secret});
  std::erase_if(out, [](const file_object& each) { return each.secret.is_zero(); });
  std::stable_partition(out.begin(), out.end(),
                        [](const file_object& each) { return each.row.is == file_object_row::state::stored; });
  return out;
}

status file_source::read_object(const file_row& file, const file_object& object, const piece_handler& take) {
  constexpr std::uint32_t segments_at_once = 4;
  if (!bucket_ && !bucket_problem_) {
    auto opened = s3::client::open(read_file_bucket(store_.read()).location, variables_for_files(data_));
    opened ? (void)bucket_.emplace(std::move(*opened)) : (void)bucket_problem_.emplace(opened.error());
  }
  if (bucket_problem_)
    return std::unexpected(*bucket_problem_);
  block_checker checker{file.name};
  for (std::uint32_t first = 0; first < segments_of(object); first += segments_at_once) {
    auto blocks = read_segments(*bucket_, object, first, std::min(segments_at_once, segments_of(object) - first));
    if (!blocks && !is_object_damage(blocks.error()))
      bucket_problem_ = blocks.error();
    if (auto good = blocks.and_then([&](const bytes& all) { return checker.check(first * segment_blocks, all); });
        !good)
      return good;
    if (take)
      take({first * segment_blocks, std::move(*blocks)});
  }
  return {};
}

status file_source::read(const file_row& file, const piece_handler& take) {
  const auto objects = objects_to_try(file);
  auto done = objects.empty() || local_.has(file.name.id()) ? check_copy(local_, file, take) : fail(ec::not_found);
  // The node may have stored the file in the bucket and evicted it meanwhile.
  for (const auto& each : done ? std::vector<file_object>{} : objects_to_try(file))
    if (done = read_object(file, each, take); done)
      break;
  return done;
}

status file_source::check(const file_row& file) {
  const auto object = find_file_object(store_.read(), file);
  if (!object || !is_safe_in_bucket(store_.read(), file))
    return read(file, {});
  return read_object(file, *object, {}).and_then([&] {
    const auto cached = local_.has(file.name.id()) ? check_copy(local_, file) : status{};
    return local_.has(file.name.id()) ? cached : status{};
  });
}

} // namespace signet::storage
