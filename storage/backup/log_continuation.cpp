#include "storage/backup/log_continuation.hpp"

#include "messages/entries/entries.hpp"
#include "storage/log/event_log.hpp"

#include <chrono>
#include <format>

namespace signet::storage {

result<log_continuation> log_continuation::open(backup_target in, segment_chain chain, const backup_manifest& backup,
                                                keys with, wall_ms until) {
  log_continuation out{std::move(in), backup, std::move(with)};
  auto& segments = out.segments_ = std::move(chain.segments);
  const auto whole = static_cast<std::size_t>(
      std::ranges::find_if(segments, [&](const auto& each) { return each.time > until; }) - segments.begin());
  const bool has_reached_time = whole > 0 && segments[whole - 1].time == until;
  if (!has_reached_time && whole == segments.size() && chain.has_gap)
    return fail_explained(ec::corrupt, "the continuous backup in " + out.in_.url_of("log") +
                                           " has a gap, because a segment is missing" +
                                           out.advice_to_stop_before(whole));
  segments.resize(std::min(segments.size(), has_reached_time ? whole : whole + 1));
  return (whole > 0 ? out.end_with_segment(whole - 1) : status{})
      .and_then([&] { return segments.size() > whole ? out.end_within_last_segment(until) : status{}; })
      .transform([&] { return std::move(out); });
}

std::string log_continuation::advice_to_stop_before(std::size_t segment) const {
  if (segment == 0)
    return ". To restore the backup alone, name it instead of its location; signet backups lists it";
  const std::chrono::sys_time time{std::chrono::milliseconds{value(segments_[segment - 1].time)}};
  return std::format(". To restore what comes before it, add: --until {:%FT%T}Z", time);
}

std::uint64_t log_continuation::log_bytes_max() const {
  std::uint64_t objects = 0, small_bytes = 0;
  for (const auto& each : segments_) {
    objects += each.log_objects.size() - 1;
    small_bytes += std::min<std::uint64_t>((value(each.last) - value(each.after)) << 16, 16 << 20);
  }
  return (objects << 24) + small_bytes;
}

result<data_key> log_continuation::unlock(std::string_view lock) const {
  for (const auto& each : keys_)
    if (auto key = unlocked_.contains(lock) ? fail(ec::already_exists) : each->unlock(lock))
      unlocked_.emplace(lock, std::move(*key));
  const auto found = unlocked_.find(lock);
  if (found == unlocked_.end())
    return fail(ec::configuration, "it has another key; give a newer secret with --recovery-secret-file FILE");
  return data_key::from_bytes(found->second.raw().first<data_key::size>());
}

result<segment_object> log_continuation::read(std::size_t segment, const std::string& name) const {
  return read_segment_object(in_, name, std::bind_front(&log_continuation::unlock, this))
      .transform_error([&](const error& why) {
        return error{why.code,
                     "cannot read a segment of the continuous backup: " + why.context + advice_to_stop_before(segment),
                     error_cause::explained};
      });
}

result<segment_object>
log_continuation::each_record(std::size_t segment,
                              const std::function<void(log_index, const log_record&)>& visit) const {
  const auto& which = segments_[segment];
  auto index = which.after;
  const auto take = [&](const log_record& record) {
    visit(index = next(index), record);
    return true;
  };
  for (const auto& name : which.log_objects) {
    auto object = read(segment, name);
    if (!object)
      return object;
    for (const auto& [kind, part] : object->parts)
      if (kind == backup_part_kind::log && !read_log_part(part, take))
        index = {};
    if (&name == &which.log_objects.back() && index == which.last && index == object->manifest.index)
      return object;
  }
  return fail_explained(ec::corrupt, in_.url_of(which.log_objects.back()) +
                                         " does not hold the records that its name says" +
                                         advice_to_stop_before(segment));
}

status log_continuation::end_with_segment(std::size_t segment) {
  return read(segment, segments_[segment].log_objects.back()).transform([&](const segment_object& last) {
    end_.index = last.manifest.index;
    end_.head = last.manifest.head;
    end_.term = last.manifest.term;
    end_.time = last.manifest.time;
    end_.members = last.manifest.members;
    end_.retention = last.manifest.retention;
  });
}

status log_continuation::end_within_last_segment(wall_ms until) {
  const auto before = end_.index;
  log_index needed{};
  auto members = end_.members;
  wall_ms time{};
  const auto consider = [&](log_index index, const log_record& record) {
    if (index <= before)
      return;
    needed = std::max(needed, redacted_by(record));
    if (record.type == 1)
      time = std::max(time, entry_time(record.payload).value_or(wall_ms{}));
    else if (record.type == 3)
      members = raft::decode_configuration(record.payload).value_or(members);
    if (time > until || needed > index || record.type != 1)
      return;
    end_.index = index;
    end_.head = record_hash(index, record);
    end_.term = record.term;
    end_.time = time;
    end_.members = members;
  };
  return each_record(segments_.size() - 1, consider).transform([&](const segment_object&) {
    if (end_.index == before)
      segments_.pop_back();
  });
}

status log_continuation::read_log(const log_visitor& visitor) const {
  auto reached = start_;
  const auto take = [&](log_index index, const log_record& record) {
    if (index == next(reached) && index <= end_.index) {
      visitor.take_record(record);
      reached = index;
    }
  };
  for (std::size_t segment = 0; segment < segments_.size(); ++segment) {
    const auto last = each_record(segment, take);
    if (!last)
      return std::unexpected(last.error());
    if (reached == last->manifest.index)
      visitor.check_state(last->manifest);
    for (const auto& [kind, part] : last->parts)
      if (kind == backup_part_kind::rows && !visitor.take_deleted_hashes(last->manifest.base_snapshot.index, part))
        return fail(ec::corrupt, in_.url_of(segments_[segment].log_objects.back()) + " has an invalid part");
  }
  return {};
}

status log_continuation::read_files(const std::function<status(bytes_view part)>& visit) const {
  for (std::size_t segment = 0; segment < segments_.size(); ++segment)
    for (const auto& name : segments_[segment].file_objects) {
      const auto taken = read(segment, name).and_then([&](const segment_object& object) {
        return object.parts.empty() ? status{} : visit(object.parts.front().second);
      });
      if (!taken)
        return taken;
    }
  return {};
}

} // namespace signet::storage
