#pragma once
// Adds a segment (log_segment.hpp) to the continuous backup of a running node. For a process of its own.

#include "storage/backup/backup.hpp"
#include "storage/backup/backup_target.hpp"

namespace signet::storage {

/// What one upload leaves for the next.
struct shipping_position {
  log_index index{};  ///< up to which the location has the log; 0: it must be looked up
  std::string lock{}; ///< of the key of the last segment
};

struct shipping_result {
  shipping_position position{};
  std::uint64_t uploaded_bytes = 0;
  /// Segments alone cannot restore everything: records were pruned first, or this node lacks a file.
  bool needs_backup = false;
};

/// The index of the result is 0 if there is no backup that a segment could continue. The caller has checked that this
/// cluster owns the location.
result<shipping_result> ship_log(const std::string& location, const backup_target& to, const backup_options& how,
                                 shipping_position from);

} // namespace signet::storage
