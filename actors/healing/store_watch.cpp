#include "actors/healing/store_watch.hpp"

#include "storage/lmdb/damage.hpp"
#include "storage/verification/patrol.hpp"

#include <spdlog/spdlog.h>

namespace signet {
namespace {
using steady = std::chrono::steady_clock;
/// Rests so many times as long as it reads: a twentieth of a core, or of a disk.
constexpr int rest_parts = 20;
} // namespace

store_watch::store_watch(const storage::environment& store, std::filesystem::path data, std::chrono::seconds every,
                         std::function<void(const std::string&)> fail_stop)
    : store_{store}, data_{std::move(data)}, every_{every}, fail_stop_{std::move(fail_stop)}, thread_{[this] { run(); }} {}

store_watch::~store_watch() {
  {
    const std::lock_guard lock{mutex_};
    over_ = true;
  }
  wake_.notify_all();
  thread_.join();
}

bool store_watch::rest(steady::duration time) {
  std::unique_lock lock{mutex_};
  return !wake_.wait_for(lock, time, [this] { return over_; });
}

void store_watch::run() {
  storage::patrol patrol{store_};
  auto begun = steady::now();
  try {
    for (auto time = steady::duration{}; rest(time);) {
      const auto before = steady::now();
      const auto read = patrol.next();
      time = rest_parts * (steady::now() - before);
      if (!read.pass_done)
        continue;
      ++passes_;
      // What was noted earlier has been written anew since.
      storage::forget_damage(data_);
      time = std::max<steady::duration>(time, begun + every_ - steady::now());
      begun = steady::now() + time;
    }
  } catch (const storage::storage_failure& why) {
    storage::note_damage(why);
    fail_stop_(why.what());
  }
}

} // namespace signet
