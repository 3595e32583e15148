#pragma once
// The segments (log_segment.hpp) that a restore applies after a backup, and the record at which it stops.

#include "storage/backup/log_segment.hpp"

namespace signet::storage {

inline constexpr wall_ms newest_time{UINT64_MAX};

class log_continuation {
public:
  using keys = std::vector<std::shared_ptr<const operator_key>>;

  /// It ends with the last record at or before `until` by which no earlier record lacks contents that a later entry
  /// has deleted. `chain` continues `backup`. corrupt: it has a gap or damage before that time.
  static result<log_continuation> open(backup_target in, segment_chain chain, const backup_manifest& backup, keys with,
                                       wall_ms until);

  /// The backup's manifest, with the index, head, term, time, members and retention rules of the last record.
  const backup_manifest& end() const { return end_; }
  std::size_t size() const { return segments_.size(); }
  /// An estimate that is not too low, for the size of the store's map.
  std::uint64_t log_bytes_max() const;

  struct log_visitor {
    std::function<void(const log_record&)> take_record;
    /// After the last record of a segment.
    std::function<void(const backup_manifest&)> check_state;
    std::function<bool(log_index snapshot, bytes_view)> take_deleted_hashes;
  };
  /// Gives the records after the backup in order, and each once.
  status read_log(const log_visitor& visitor) const;
  status read_files(const std::function<status(bytes_view part)>& visit) const;

private:
  log_continuation(backup_target in, const backup_manifest& backup, keys with)
      : in_{std::move(in)}, keys_{std::move(with)}, start_{backup.index}, end_{backup} {}

  result<data_key> unlock(std::string_view lock) const;
  result<segment_object> read(std::size_t segment, const std::string& name) const;
  /// Gives all records of the segment, and returns its last object.
  result<segment_object> each_record(std::size_t segment,
                                     const std::function<void(log_index, const log_record&)>& visit) const;
  status end_with_segment(std::size_t segment);
  status end_within_last_segment(wall_ms until);
  std::string advice_to_stop_before(std::size_t segment) const;

  backup_target in_;
  keys keys_;
  log_index start_;
  backup_manifest end_;
  std::vector<log_segment> segments_;
  mutable std::map<std::string, data_key, std::less<>> unlocked_;
};

} // namespace signet::storage
