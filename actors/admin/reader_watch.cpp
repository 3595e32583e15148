#include "actors/admin/reader_watch.hpp"

#include <fstream>

namespace signet {

void reader_watch::poll(const storage::environment& store, steady_ms now) {
  store.clear_stale_readers();
  const auto open = store.readers();
  const std::lock_guard lock{mutex_};
  std::erase_if(since_, [&](const auto& each) { return std::ranges::find(open, each.first) == open.end(); });
  for (const auto& each : open)
    since_.try_emplace(each, now);
}

std::vector<admin::long_reader> reader_watch::long_readers(steady_ms now) const {
  constexpr std::uint64_t long_ms = 10'000;
  std::vector<admin::long_reader> out;
  const std::lock_guard lock{mutex_};
  for (const auto& [reader, since] : since_) {
    if (value(since) + long_ms > value(now))
      continue;
    std::string program; // stays empty where processes of other users are hidden
    std::getline(std::ifstream{"/proc/" + std::to_string(reader.process) + "/comm"}, program);
    std::ranges::replace_if(
        program, [](unsigned char c) { return c < ' ' || c > '~'; }, '?');
    out.push_back({.pid = reader.process, .program = program, .for_s = (value(now) - value(since)) / 1'000});
  }
  return out;
}

} // namespace signet
