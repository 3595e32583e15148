#pragma once
// The inbox as an HTTP request reads it.

#include "gateway/core/inbox_consumers.hpp"
#include "gateway/runtime/handoff.hpp"

namespace signet::gateway {

/// Passes the inbox to the fiber of a request. An empty list means that the feed is full, or that the end of the inbox
/// has been reached.
class inbox_feed final : public inbox_consumer {
public:
  explicit inbox_feed(std::size_t capacity, bool is_stream = false) : capacity_{capacity}, is_stream_{is_stream} {}

  const std::string& reader() const override { return http_reader; }
  bool matches(const received&) const override { return true; }
  bool is_unbounded() const override { return is_stream_; }
  void take(std::vector<received_ptr> messages) override {
    count_ += messages.size();
    for (const auto& each : messages)
      size_bytes_ += each->size_bytes();
    lists.put(std::move(messages));
    if (is_full())
      on_end({});
  }
  bool is_full() const override { return count_ >= capacity_ || size_bytes_ > (2 << 20); }
  bool has_queued() const override { return count_ > 0; }
  std::vector<message_id> give_back() override {
    std::vector<message_id> out;
    lists.erase_if([&](const result<std::vector<received_ptr>>& list) {
      if (!list)
        return false;
      release(*list);
      for (const auto& each : *list)
        out.push_back(each->id);
      return !list->empty();
    });
    return out;
  }
  void on_end(const status& how) override {
    lists.put(how.transform([] { return std::vector<received_ptr>{}; }));
  }
  bool wants_progress() const override { return is_stream_; }
  /// A slow reader misses some.
  void take_progress(const std::vector<std::string>& events) override {
    constexpr std::size_t bytes_max = 256 << 10;
    const std::lock_guard lock{progress_mutex_};
    if (progress_.empty())
      on_end({}); // wakes the request
    for (const auto& each : events)
      if (progress_.size() < bytes_max)
        progress_ += "event: progress\ndata: " + each + "\n\n";
  }
  /// In the request. As server-sent events.
  std::string read_progress() {
    const std::lock_guard lock{progress_mutex_};
    return std::exchange(progress_, {});
  }
  /// In the actor, once the request has taken these messages.
  void release(const std::vector<received_ptr>& messages) {
    count_ -= messages.size();
    for (const auto& each : messages)
      size_bytes_ -= each->size_bytes();
  }

  handoff<result<std::vector<received_ptr>>> lists;

private:
  const std::size_t capacity_;
  const bool is_stream_;
  std::mutex progress_mutex_;
  std::string progress_;
  std::size_t count_ = 0, size_bytes_ = 0;
};
using feed_ptr = std::shared_ptr<inbox_feed>;

} // namespace signet::gateway
