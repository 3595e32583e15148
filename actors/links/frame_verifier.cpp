#include "actors/links/frame_verifier.hpp"

#include "messages/entries/entry_reader.hpp"

#include <algorithm>
#include <pthread.h>
#include <sched.h>

namespace signet {

std::vector<bytes_view> entries_to_verify(const peer::frame& frame, log_index checked_up_to) {
  std::vector<bytes_view> out;
  if (const auto* forwarded = std::get_if<peer::proposals>(&frame.body))
    for (const auto& each : forwarded->list)
      out.emplace_back(each.entry);
  const auto* consensus = std::get_if<peer::consensus>(&frame.body);
  if (const auto* append = consensus != nullptr ? std::get_if<raft::append_entries>(&consensus->message) : nullptr) {
    auto index = append->prev_index;
    for (const auto& each : append->entries) {
      index = next(index);
      if (index > checked_up_to && each.type == raft::entry_type::command)
        out.emplace_back(each.payload);
    }
  }
  // Waking another thread takes about as long as one check.
  constexpr std::size_t entries_min = 3;
  if (out.size() < entries_min)
    out.clear();
  return out;
}

unsigned verifying_threads() {
#ifdef SIGNET_TEST_HOOKS
  constexpr int threads_min = 1; // so that the tests cover the pool on every machine
#else
  constexpr int threads_min = 0; // on two cores, the pool only adds wake-ups
#endif
  constexpr int threads_max = 4, cores_for_other_work = 2;
  cpu_set_t cores;
  const int count = ::sched_getaffinity(0, sizeof cores, &cores) == 0 ? CPU_COUNT(&cores) : 0;
  return static_cast<unsigned>(std::clamp(count - cores_for_other_work, threads_min, threads_max));
}

frame_verifier::frame_verifier(storage::proven_batches& proven, unsigned threads) : proven_{proven} {
  threads_.reserve(threads);
  for (unsigned i = 0; i < threads; ++i)
    threads_.emplace_back([this](const std::stop_token& stop) { work(stop); });
}

void frame_verifier::submit(const std::vector<bytes_view>& entries, std::function<void()> then) {
  if (threads_.empty())
    return then();
  {
    const std::lock_guard lock{mutex_};
    jobs_.push_back({entries.size(), std::move(then)});
    for (const auto entry : entries)
      tasks_.push_back({entry, &jobs_.back()});
    release_finished();
  }
  if (!entries.empty())
    has_tasks_.notify_all();
}

void frame_verifier::release_finished() {
  for (; !jobs_.empty() && jobs_.front().unchecked == 0; jobs_.pop_front())
    jobs_.front().then();
}

void frame_verifier::work(const std::stop_token& stop) {
  ::pthread_setname_np(::pthread_self(), "signet.verify");
  std::unique_lock lock{mutex_};
  while (has_tasks_.wait(lock, stop, [this] { return !tasks_.empty(); }) && !stop.stop_requested()) {
    const auto [entry, of] = tasks_.front();
    tasks_.pop_front();
    lock.unlock();
    // The cache holds only whole batches, so anything else would be checked twice.
    if (!trailer_of(entry) && !batch_in_entry(entry).empty())
      (void)storage::check_proofs(entry, &proven_);
    lock.lock();
    --of->unchecked;
    release_finished();
  }
}

} // namespace signet
