// Writing to a connection: what a session offers from any thread, and how it reaches the socket.
#include "actors/bridge/connection.hpp"
#include "messages/envelope/login.hpp"

#include <boost/asio/post.hpp>
#include <spdlog/spdlog.h>

#include <sys/socket.h>

namespace signet {
namespace {

/// A browser shows nothing of a frame before all of it has come.
constexpr std::size_t pulsing_frame_bytes = 8 * 1024;
/// More output than this goes to the I/O thread at once. A direct write is therefore always one frame.
constexpr std::size_t gathered_bytes_max = pulsing_frame_bytes;

} // namespace

// --- any thread

bool connection::is_closed() const {
  const std::lock_guard lock{mutex_};
  return closed_;
}

bool connection::enqueue(const mqtt::packet& packet, bool may_wait) {
  bool wake = false;
  {
    const std::lock_guard lock{mutex_};
    if (closed_ || !version_)
      return false;
    const auto refuse = [&](std::string_view why) {
      ++all_->counters.gate_refusals;
      spdlog::error("packet held back by the gate: packet={} state={} why=\"{}\"", mqtt::name(mqtt::type_of(packet)),
                    static_cast<int>(gate_.state()), why);
      return false;
    };
    if (gate_.may_leave(packet) != gate::verdict::pass)
      return refuse("the connection state does not allow this packet");
    if (out_.empty()) {
      out_.reserve(frame_room() + 1024);
      out_.resize(frame_room());
    }
    const auto before = out_.size();
    if (const auto encoded = mqtt::encode_to(out_, packet, mqtt::role::server, *version_, out_packet_max_); !encoded) {
      // [MQTT-3.1.2-25]: what is too large for the client is not sent, as if it had been.
      if (encoded.error().code == ec::too_large)
        return ++all_->counters.too_large_for_client, true;
      return refuse(encoded.error().context);
    }
    const auto size = out_.size() - before;
    if (gate_.may_leave(size) != gate::verdict::pass) {
      out_.resize(before);
      return refuse("more than 512 bytes before authentication");
    }
    if (queued_.load() + size > all_->settings.out_bytes_max) {
      out_.resize(before);
      ++all_->counters.output_full;
      return false;
    }
    gate_.left(packet, size);
    queued_.fetch_add(size);
    if (!may_wait || out_.size() > gathered_bytes_max)
      wake = !std::exchange(flush_posted_, true);
  }
  if (wake)
    post(&connection::flush);
  return true;
}

void connection::send_gathered(bool is_last) {
  {
    const std::lock_guard lock{mutex_};
    if (closed_ || flush_posted_ || out_.size() <= frame_room())
      return; // closing writes what is queued, too
    if (is_last && is_plain() && write_directly())
      return;
    flush_posted_ = true;
  }
  post(&connection::flush);
}

/// Under the lock, while the writer is idle and the link is not closed, so the socket is open. False: the I/O thread
/// must write the rest, and there meets any error of the socket again.
bool connection::write_directly() {
  auto out = std::exchange(out_, {});
  const auto payload_bytes = out.size() - frame_room();
  const auto head_bytes = is_websocket() ? websocket::write_frame_head(&out[frame_room()], payload_bytes) : 0;
  const auto whole = bytes_view{out}.last(head_bytes + payload_bytes);
  const auto sent = ::send(socket_.native_handle(), whole.data(), whole.size(), MSG_NOSIGNAL);
  const auto count = static_cast<std::size_t>(std::max<ssize_t>(sent, 0));
  all_->counters.bytes_out.fetch_add(count, std::memory_order_relaxed);
  queued_.fetch_sub(payload_bytes);
  unfinished_ = to_bytes(whole.subspan(count));
  return unfinished_.empty();
}

void connection::done(std::size_t credit) {
  const auto left = in_credit_.fetch_sub(credit) - credit;
  if (left <= all_->settings.in_credit_max / 2 && starved_.exchange(false))
    post(&connection::resume);
}

void connection::allow(link_state state, std::size_t packet_bytes_max) {
  {
    const std::lock_guard lock{mutex_};
    if (closed_)
      return;
    gate_.advance(state);
  }
  boost::asio::post(home_->io, [weak = weak_from_this(), state, packet_bytes_max] {
    if (const auto me = weak.lock())
      me->on_allow(state, packet_bytes_max);
  });
}

void connection::limit_output(std::size_t packet_bytes_max) {
  const std::lock_guard lock{mutex_};
  out_packet_max_ = packet_bytes_max;
}

void connection::close() {
  {
    const std::lock_guard lock{mutex_};
    if (std::exchange(closed_, true))
      return;
    gate_.advance(link_state::closing);
  }
  post(&connection::begin_close);
}

// --- writing

/// Takes what is to be written next; false: nothing.
bool connection::next_chunk() {
  written_ = frame_end_ = 0;
  bytes{}.swap(writing_);
  const std::lock_guard lock{mutex_};
  writing_control_ = !unfinished_.empty() || !control_.empty();
  flush_posted_ = writing_control_ || out_.size() > frame_room();
  if (writing_control_) {
    writing_.swap(unfinished_.empty() ? control_ : unfinished_);
    frame_end_ = writing_.size();
    return true;
  }
  if (!flush_posted_) {
    bytes{}.swap(out_);
    return false;
  }
  writing_.swap(out_);
  frame_end_ = frame_room();
  return next_frame();
}

/// Its head takes the place of bytes that have left.
bool connection::next_frame() {
  if (frame_end_ >= writing_.size())
    return false;
  written_ = frame_begin_ = frame_end_;
  frame_end_ = websocket_ && pulses_ ? std::min(writing_.size(), frame_begin_ + pulsing_frame_bytes) : writing_.size();
  if (websocket_)
    written_ -= websocket::write_frame_head(&writing_[frame_begin_], frame_end_ - frame_begin_);
  return true;
}

void connection::flush() {
  if (phase_ == phase::gone || phase_ == phase::lingering || phase_ == phase::opening || waiting_write_)
    return;
  while (written_ < frame_end_ || next_frame() || next_chunk()) {
    ask_for_part();
    const auto step = stream_->write(bytes_view{writing_}.first(frame_end_).subspan(written_));
    if (step.what == stream::event::want_write)
      return wait_writable();
    if (step.what == stream::event::want_read) {
      flush_wants_read_ = true;
      return wait_readable();
    }
    if (step.what != stream::event::done)
      return gone(stream_->problem());
    all_->counters.bytes_out.fetch_add(step.count, std::memory_order_relaxed);
    const auto before = written_;
    written_ += step.count;
    if (!writing_control_) {
      const auto payload = [&](std::size_t at) { return std::max(at, frame_begin_); };
      queued_.fetch_sub(payload(written_) - payload(before));
    }
  }
  if (phase_ != phase::flushing || (websocket_ && websocket_->part_asked))
    return;
  if (websocket_ && !std::exchange(websocket_->close_sent, true)) {
    control_ = websocket::close_frame(websocket::close_code::normal);
    return flush();
  }
  linger();
}

void connection::add_control(bytes_view frame) {
  append(control_, frame);
  flush();
}

} // namespace signet
