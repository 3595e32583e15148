#include "actors/healing/store_watch.hpp"

#include "storage/lmdb/damage.hpp"

namespace signet {

std::chrono::microseconds store_watch::step() {
  using steady = std::chrono::steady_clock;
  // Rests so many times as long as it reads: a twentieth of a core, or of a disk.
  constexpr int rest_parts = 20;
  const auto before = steady::now();
  const auto read = scrub_.next();
  auto pause = rest_parts * (steady::now() - before);
  if (read.pass_done) {
    ++passes_;
    // Any damage that was recorded earlier has since been overwritten.
    storage::forget_damage(data_);
    pause = std::max<steady::duration>(pause, begun_ + every_ - steady::now());
    begun_ = steady::now() + pause;
  }
  return std::chrono::ceil<std::chrono::microseconds>(pause);
}

} // namespace signet
