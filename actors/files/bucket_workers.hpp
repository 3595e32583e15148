#pragma once
// BUCKET WORKERS: the only threads of a node that talk to the bucket for files. Each kind of work has its own threads,
// so that a long upload delays neither a read nor a deletion. Callers bound how much they queue.

#include "storage/s3/client.hpp"

#include <condition_variable>
#include <deque>
#include <mutex>
#include <thread>

namespace signet {

enum class bucket_queue : std::uint8_t { probes, reads, uploads, chores, witnesses };

class bucket_workers {
public:
  using continuation = std::function<void()>;

  /// `deliver` is called by the workers, and runs its argument on the file service's thread.
  bucket_workers(storage::s3::variables access, std::function<void(continuation)> deliver)
      : access_{std::move(access)}, deliver_{std::move(deliver)} {}
  bucket_workers(const bucket_workers&) = delete;
  /// Interrupts the requests, which takes about a second. Queued work is dropped.
  ~bucket_workers();

  /// `work` runs on a worker and returns a result; `then` gets it on the file service's thread.
  template <class Work, class Then>
  void run(bucket_queue queue, std::string location, Work work, Then then) {
    push(queue, {std::move(location), [=](result<storage::s3::client>& bucket) -> continuation {
                   auto done = bucket ? work(*bucket) : std::unexpected(bucket.error());
                   return
                       [then, shared = std::make_shared<decltype(done)>(std::move(done))] { then(std::move(*shared)); };
                 }});
  }
  const storage::s3::variables& access() const { return access_; }

private:
  struct task {
    std::string location;
    std::function<continuation(result<storage::s3::client>&)> work;
  };
  struct pool {
    std::deque<task> waiting;
    std::vector<std::thread> threads;
    std::condition_variable changed;
  };
  void push(bucket_queue queue, task what);
  std::optional<task> take(pool& from);
  void serve(pool& from);

  const storage::s3::variables access_;
  const std::function<void(continuation)> deliver_;
  std::mutex mutex_;
  std::array<pool, 5> pools_;
  std::atomic<bool> is_stopping_ = false;
};

} // namespace signet
