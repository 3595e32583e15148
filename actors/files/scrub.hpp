#pragma once
// SCRUB: reads this node's copies of files and has the file service repair those that are damaged. It reads all of them
// once in each period, and at once those that a census asks about. On the file service's thread.

#include "actors/files/service.hpp"
#include "storage/files/inventory.hpp"

namespace signet {

class file_scrub {
public:
  /// `period_ms` 0: only on request.
  file_scrub(storage::file_store& files, file_service& service, std::uint64_t period_ms);

  struct finding {
    copy_state state{};
    std::uint32_t blocks = 0;
  };
  /// Begins to verify the copy unless that was done within `age_ms`. Ask again while it says `verifying`.
  finding check(const digest& id, std::uint64_t age_ms);
  /// Works for some milliseconds. `stored_bytes`: of all files, which sets the pace.
  void step(std::uint64_t stored_bytes);
  bool has_requests() const { return !requested_.empty(); }
  bool is_under_way() const { return is_passing_; }
  /// Whole passes since this process began.
  std::uint64_t passes() const { return passes_; }

private:
  struct reading {
    storage::file_row row;
    storage::copy_check check;
  };
  /// Reads one piece and returns its size; 0: this copy is finished.
  std::size_t read_on(reading& what);
  void pass_on(steady_ms until);
  steady_ms now() const { return service_.ports().clock.steady(); }

  storage::file_store& files_;
  file_service& service_;
  const std::uint64_t period_ms_;
  std::map<digest, steady_ms> verified_; // when each was verified for a census
  std::map<digest, reading> requested_;
  std::optional<reading> current_;
  std::optional<digest> after_;
  steady_ms pass_at_, stepped_{}, asked_{};
  std::int64_t credit_bytes_ = 0;
  std::uint64_t passes_ = 0;
  bool is_passing_ = false;
};

} // namespace signet
