#include "actors/files/bucket_witnesses.hpp"

#include "storage/file_bucket/object_format.hpp"

namespace signet {

void bucket_witnesses::confirm(const std::string& object, std::function<void(const status&)> then) {
  constexpr std::uint64_t timeout_ms = 15'000;
  requests_[object] = {std::move(then), now() + timeout_ms, {}, {{service_.rules().node, true}}};
  step();
}

std::optional<status> bucket_witnesses::judge(const question& asked) const {
  const auto has_said = [&](const std::string& node, bool what) {
    return asked.has_found.contains(node) && asked.has_found.at(node) == what;
  };
  if (service_.is_majority([&](const std::string& node) { return has_said(node, true); }))
    return status{};
  if (now() < asked.ends && service_.is_majority([&](const std::string& node) { return !has_said(node, false); }))
    return std::nullopt;
  for (const auto& [node, has_found] : asked.has_found)
    if (!has_found)
      return status{
          fail(ec::configuration, "node " + node + " cannot find an object that this node has written to " +
                                      link_.setting().location +
                                      ", so they use different buckets; give all nodes the same s3.endpoint")};
  return status{
      fail(ec::io, "too few other nodes can read " + link_.setting().location + "; run signet status on them")};
}

void bucket_witnesses::step() {
  constexpr std::uint64_t repeat_ms = 200;
  std::vector<std::function<void()>> decided;
  for (auto each = requests_.begin(); each != requests_.end();) {
    auto& asked = each->second;
    if (const auto verdict = judge(asked)) {
      decided.emplace_back([then = std::move(asked.then), verdict] { then(*verdict); });
      each = requests_.erase(each);
      continue;
    }
    if (asked.ask_at <= now()) {
      asked.ask_at = now() + repeat_ms;
      service_.ports().say(file_frame{file_word::find, {}, 0, as_bytes(each->first)}.encode(), {});
    }
    ++each;
  }
  for (const auto& report : decided)
    report();
}

void bucket_witnesses::hear(const std::string& node, const file_frame& frame) {
  if (frame.what == file_word::find)
    return answer(node, std::string{as_text(frame.rest)});
  const auto asked =
      frame.what == file_word::found ? requests_.find(std::string{as_text(frame.rest)}) : requests_.end();
  if (asked == requests_.end())
    return;
  asked->second.has_found[node] = frame.number == 1;
  step();
}

void bucket_witnesses::answer(const std::string& node, const std::string& object) {
  constexpr std::size_t searches_max = 256;
  link_.step();
  const auto origin = storage::parse_object_name(object);
  // A node that is behind may still have an earlier location.
  if (!origin || origin->begun > storage::read_applied(service_.ports().disk.read()).index)
    return;
  if (searches_.size() == searches_max || !searches_.insert(object).second)
    return;
  workers_.run(
      bucket_queue::witnesses, link_.setting().location,
      [object](storage::s3::client& bucket) { return bucket.get_range(object, 0, 1); },
      [this, node, object](const result<bytes>& found) {
        searches_.erase(object);
        if (found || found.error().code == ec::not_found)
          service_.ports().say(file_frame{file_word::found, {}, found ? 1U : 0U, as_bytes(object)}.encode(), node);
      });
}

} // namespace signet
