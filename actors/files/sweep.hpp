#pragma once
// SWEEP: makes the directory of files what the log says, a thousand at a time. It fetches what is missing, deletes what
// has gone, and proposes to drop what nobody has named. It also overwrites stores that compaction has replaced. It
// needs no events, so it is right after any crash, restore or absence.

#include "actors/files/file_cache.hpp"

namespace signet {

class file_sweep {
public:
  file_sweep(storage::file_store& files, file_service& service, file_cache& cache)
      : files_{files}, service_{service}, cache_{cache} {}

  void step();
  bool is_under_way() const {
    return row_.has_value() || !wanted_.empty() || shreds_store_ || name_ != std::filesystem::directory_iterator{};
  }

  struct counts {
    std::uint64_t files = 0, size_bytes = 0, missing = 0;
  };
  /// Never reports 0 missing because rows have arrived that no pass has seen yet.
  counts count();
  std::uint64_t stored_bytes() const { return found_.size_bytes; }

private:
  void look_at_rows();
  void fetch_wanted();
  bool is_here(const storage::file_row& row);
  void look_at_directory();
  void catch_up(const digest& unknown);

  storage::file_store& files_;
  file_service& service_;
  file_cache& cache_;
  std::optional<digest> row_;
  std::filesystem::directory_iterator name_;
  steady_ms rows_at_{}, directory_at_{};
  counts found_, so_far_;
  std::set<digest> opened_; // copies that this process has found to have their length and key
  std::set<digest> wanted_; // missing, and not asked for yet in this pass
  digest fetched_last_;     // if wanted_ cannot hold all missing files, the next pass resumes after this one
  bool shreds_store_ = false;
  bool is_catching_up_ = false, has_caught_up_ = false;
};

} // namespace signet
