#include "actors/files/bucket_release.hpp"

#include "storage/views/file_bucket.hpp"

namespace signet {
namespace {

constexpr std::size_t releases_queued_max = 100'000, releases_asked_max = 128;
constexpr std::uint64_t release_repeat_ms = 100, release_timeout_ms = 1'000, verified_within_ms = 60'000;

} // namespace

void bucket_release::add(const storage::file_object_key& object) {
  if (queued_.size() < releases_queued_max)
    queued_[object.file] = object.begun;
}

copy_state bucket_release::check_own_copy(const digest& id, log_index setting) {
  const auto own = storage::read_file_bucket(service_.ports().disk.read());
  return own.changed == setting && !own.is_in_use ? scrub_.check(id, verified_within_ms).state : copy_state::lacking;
}

void bucket_release::hear(const std::string& node, const file_frame& frame) {
  if ((frame.what != file_word::keep && frame.what != file_word::kept) || frame.rest.size() != 8)
    return;
  const log_index setting{read_u64(frame.rest.data())};
  if (frame.what == file_word::keep) {
    const auto state = static_cast<std::uint32_t>(check_own_copy(frame.id, setting));
    service_.ports().say(file_frame{file_word::kept, frame.id, state, frame.rest}.encode(), node);
  } else if (setting == setting_) {
    take(node, frame.id, static_cast<copy_state>(frame.number));
  }
}

void bucket_release::take(const std::string& node, const digest& id, copy_state state) {
  const auto found = asked_.find(id);
  if (found == asked_.end())
    return;
  auto& asked = found->second;
  if (state == copy_state::verifying)
    asked.ends = now() + release_timeout_ms;
  state == copy_state::verified ? (void)asked.holders.insert(node) : (void)asked.holders.erase(node);
  if (!service_.is_majority([&](const std::string& each) { return asked.holders.contains(each); }))
    return;
  link_.propose({.what = file_bucket_change::kind::released, .setting = setting_, .file = id, .object = asked.object},
                [](ec) {});
  asked_.erase(found);
}

void bucket_release::step() {
  if (std::exchange(setting_, link_.setting().changed) != setting_)
    asked_.clear();
  if (!link_.leads() || link_.setting().is_in_use) {
    queued_.clear();
    asked_.clear();
  }
  if (now() < ask_at_)
    return;
  ask_at_ = now() + release_repeat_ms;
  std::erase_if(asked_, [&](const auto& each) { return each.second.ends < now(); });
  for (; !queued_.empty() && asked_.size() < releases_asked_max; queued_.erase(queued_.begin()))
    asked_.emplace(queued_.begin()->first, question{queued_.begin()->second, now() + release_timeout_ms});
  for (auto next = asked_.begin(); next != asked_.end();) {
    const auto id = next++->first;
    if (const auto& say = service_.ports().say)
      say(file_frame{file_word::keep, id, 0, big_endian(value(setting_))}.encode(), {});
    take(service_.rules().node, id, check_own_copy(id, setting_));
  }
}

} // namespace signet
