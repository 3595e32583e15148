#include "actors/links/account.hpp"

#include "actors/links/frame.hpp"

namespace signet {
namespace {
constexpr std::size_t gathered_bytes = 128 * 1'024;
} // namespace

link_credit::link_credit(std::shared_ptr<link_account> account, std::size_t count)
  : account_{std::move(account)}, bytes_{count} {}
link_credit::~link_credit() { account_->give_back(bytes_); }

link_outbox::offered link_outbox::offer(shared_bytes frame, link_priority priority) {
  const std::lock_guard lock{mutex_};
  const bool counts_as_dropped = priority == link_priority::normal;  // whoever sends in the background tries again
  if (!open_) {
    dropped_ += counts_as_dropped;
    return {link_sent::no_link};
  }
  auto& to = queues_[static_cast<std::size_t>(priority)];
  if (to.size_bytes + frame->size() + link_frame_head_bytes > to.bytes_max) {
    dropped_ += counts_as_dropped;
    return {link_sent::full};
  }
  to.size_bytes += frame->size() + link_frame_head_bytes;
  to.frames.push_back(std::move(frame));
  return {link_sent::queued, !std::exchange(woken_, true)};
}

void link_outbox::take(bytes& out) {
  const std::lock_guard lock{mutex_};
  for (auto& from : queues_) {
    while (!from.frames.empty() && (out.empty() || out.size() + from.frames.front()->size() <= gathered_bytes)) {
      const auto frame = std::move(from.frames.front());
      from.frames.pop_front();
      from.size_bytes -= frame->size() + link_frame_head_bytes;
      ++frames_sent_;
      bytes_sent_ += frame->size();
      append_link_frame(out, link_frame_kind::data, *frame);
    }
    if (!from.frames.empty())
      break;
  }
  // Whatever is offered from now on finds a writer that is busy and asks again, or one that must be woken.
  woken_ = false;
}

bool link_outbox::is_empty() const {
  const std::lock_guard lock{mutex_};
  return queues_[0].frames.empty() && queues_[1].frames.empty();
}

void link_outbox::open() {
  const std::lock_guard lock{mutex_};
  open_ = true;
}

void link_outbox::close() {
  const std::lock_guard lock{mutex_};
  open_ = woken_ = false;
  for (auto& each : queues_) {
    dropped_ += each.frames.size();
    each = {each.bytes_max};
  }
}

link_outbox::counts link_outbox::look() const {
  const std::lock_guard lock{mutex_};
  return {queues_[0].size_bytes + queues_[1].size_bytes, dropped_, frames_sent_, bytes_sent_};
}

} // namespace signet
