#pragma once
// SWEEP: makes the directory of files what the log says, a thousand at a time. It fetches what is missing, deletes what has gone, and proposes to
// drop what nobody has named. It needs no events, so it is right after any crash, restore or absence.

#include "actors/files/keeper.hpp"

namespace signet {

class file_sweep {
public:
  file_sweep(storage::file_store& files, file_keeper& keeper) : files_{files}, keeper_{keeper} {}

  void step();
  bool is_under_way() const { return row_.has_value() || name_ != std::filesystem::directory_iterator{}; }

  struct counts {
    std::uint64_t files = 0, size_bytes = 0, missing = 0;
  };
  /// Of the last whole pass.
  const counts& found() const { return found_; }

private:
  void look_at_rows();
  void look_at_directory();

  storage::file_store& files_;
  file_keeper& keeper_;
  std::optional<digest> row_;
  std::filesystem::directory_iterator name_;
  steady_ms rows_at_{}, directory_at_{};
  counts found_, so_far_;
};

} // namespace signet
