#include "actors/files/bucket_workers.hpp"

namespace signet {
namespace {

/// By bucket_queue.
constexpr std::array<std::size_t, 5> bucket_threads{1, 4, 4, 2, 4};

} // namespace

bucket_workers::~bucket_workers() {
  {
    const std::lock_guard lock{mutex_};
    is_stopping_ = true;
  }
  for (auto& each : pools_) {
    each.changed.notify_all();
    std::ranges::for_each(each.threads, &std::thread::join);
  }
}

void bucket_workers::push(bucket_queue queue, task what) {
  auto& to = pools_.at(static_cast<std::size_t>(queue));
  const std::lock_guard lock{mutex_};
  to.waiting.push_back(std::move(what));
  while (to.threads.size() < bucket_threads.at(static_cast<std::size_t>(queue)))
    to.threads.emplace_back([this, &to] { serve(to); });
  to.changed.notify_one();
}

std::optional<bucket_workers::task> bucket_workers::take(pool& from) {
  std::unique_lock lock{mutex_};
  from.changed.wait(lock, [&] { return is_stopping_ || !from.waiting.empty(); });
  if (is_stopping_)
    return std::nullopt;
  auto out = std::move(from.waiting.front());
  from.waiting.pop_front();
  return out;
}

void bucket_workers::serve(pool& from) {
  // The file service repeats failed work, so a few attempts suffice, and an outage is noticed soon.
  const storage::s3::client_options options{
      .attempts = 4, .stall_timeout = std::chrono::seconds{10}, .interrupted = [this] { return is_stopping_.load(); }};
  result<storage::s3::client> bucket = fail(ec::not_found);
  std::string location;
  while (const auto next = take(from)) {
    if (std::exchange(location, next->location) != next->location || !bucket)
      bucket = storage::s3::client::open(location, access_, options);
    try {
      deliver_(next->work(bucket));
    } catch (...) { // the file service decides what a failure of the store means
      deliver_([thrown = std::current_exception()] { std::rethrow_exception(thrown); });
    }
  }
}

} // namespace signet
