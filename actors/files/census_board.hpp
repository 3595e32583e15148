#pragma once
// CENSUS BOARD: where other threads ask for a census of the files (storage/files/census.hpp) and find its result.
// Thread-safe.

#include "storage/cluster/member_changes.hpp"
#include "storage/files/census.hpp"

#include <mutex>

namespace signet {

class census_board {
public:
  struct report {
    std::shared_ptr<const storage::file_census> census{}; ///< null: none has finished for this question yet
    bool is_fresh = false;                                ///< it has finished a moment ago
    std::uint64_t files_done = 0, blocks_done = 0;        ///< of the one that is under way
  };
  /// The newest census that counts only copies verified since `since`. Unless that is fresh, another one is taken.
  report ask(steady_ms since, steady_ms now);
  /// The answer to a change of the members, of `files` in all.
  storage::file_answer judge(const storage::file_guard_request& question, std::uint64_t files, steady_ms now);

  // -- for the census taker
  /// Since when copies must have been verified; nothing: no census is wanted.
  std::optional<steady_ms> wanted() const;
  void show_progress(std::uint64_t files, std::uint64_t blocks);
  void publish(storage::file_census census, steady_ms since, steady_ms now);

private:
  mutable std::mutex mutex_;
  std::optional<steady_ms> wanted_;
  report newest_;
  steady_ms since_{}, finished_{};
};

} // namespace signet
