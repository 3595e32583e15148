// Reading from a connection: the WebSocket upgrade, frames, and MQTT packets for the session.
#include "actors/bridge/connection.hpp"
#include "actors/bridge/link_messages.hpp"
#include "actors/supervision/scheduler.hpp"
#include "messages/envelope/login.hpp"

#include <boost/asio/post.hpp>
#include <caf/send.hpp>

namespace signet {
namespace {

/// What a packet costs beside its bytes on the wire while an actor holds it.
constexpr std::size_t packet_overhead_bytes = 200;
/// Reads are small before authentication, so most of the data that follows CONNECT stays in the kernel.
constexpr std::size_t early_read_bytes_max = 2 * 1024;
/// The network thread handles so little input itself if the workers are asleep. More would delay other sockets.
constexpr std::size_t inline_bytes_max = 4 * 1024;

std::string now_as_http_date() {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  const auto seconds = std::chrono::duration_cast<std::chrono::seconds>(now).count();
  return websocket::http_date(static_cast<std::uint64_t>(seconds));
}

} // namespace

bool connection::may_take() const {
  return phase_ == phase::open && !deaf_ && in_credit_.load() < all_->settings.in_credit_max &&
         (reading_as_ == link_state::attached || permit_);
}

/// Whether reading has to wait for somebody to call done() or allow(), who then posts resume().
bool connection::must_pause() {
  if (deaf_)
    return true;
  const auto credit_max = all_->settings.in_credit_max;
  if (in_credit_.load() >= credit_max) {
    // First the flag, then the look: whoever gives credit back in between sees the flag, or is seen.
    starved_ = true;
    if (in_credit_.load() > credit_max / 2 || !starved_.exchange(false))
      return true;
  }
  return reading_as_ != link_state::attached && !permit_;
}

void connection::resume() {
  if (phase_ != phase::open || waiting_read_)
    return;
  if (!decode())
    return;
  if (input_ended_)
    return gone("closed by the client");
  read_turn();
}

void connection::read_turn() {
  if ((phase_ != phase::open && phase_ != phase::upgrading) || waiting_read_ || input_ended_)
    return;
  if (phase_ == phase::open && must_pause())
    return;
  auto buffer = std::span{home_->read_buffer};
  if (reading_as_ != link_state::attached)
    buffer = buffer.first(early_read_bytes_max);
  std::size_t count = 0;
  const auto last = fill(buffer, count);
  all_->counters.bytes_in.fetch_add(count, std::memory_order_relaxed);
  if (last == stream::event::closed)
    input_ended_ = true;
  const auto me = shared_from_this();
  if (count > 0)
    take(buffer.first(count));
  go_on(last);
}

void connection::go_on(stream::event last) {
  if (phase_ != phase::open && phase_ != phase::upgrading)
    return;
  if (last == stream::event::failed)
    return gone(stream_->problem());
  if (phase_ == phase::open && must_pause())
    return; // resume() continues, even after the end of input
  switch (last) {
    case stream::event::closed: return gone("closed by the client");
    case stream::event::want_read: return wait_readable();
    case stream::event::want_write: read_wants_write_ = true; return wait_writable();
    default: return post(&connection::read_turn); // there may be more; the others first
  }
}

/// Reads until the buffer is full, or there is nothing more for now. Returns what stopped it.
stream::event connection::fill(std::span<std::uint8_t> buffer, std::size_t& count) {
  while (count < buffer.size()) {
    const auto room = buffer.subspan(count);
    const auto step = stream_->read(room);
    if (step.what != stream::event::done)
      return step.what;
    count += step.count;
    // A short read has emptied the socket: do not ask a second time.
    if (is_plain() && step.count < room.size())
      return stream::event::want_read;
  }
  return stream::event::done;
}

void connection::take(std::span<std::uint8_t> data) {
  if (phase_ == phase::upgrading)
    return upgrade(data);
  if (websocket_)
    return take_frames(data);
  decoder_.append(data);
  decode();
}

bool connection::is_from_this_machine() const {
  boost::system::error_code gone;
  const auto here = proxied::plain(socket_.local_endpoint(gone).address());
  return from_.is_loopback() || (!gone && from_ == here);
}

void connection::upgrade(std::span<std::uint8_t> data) {
  auto& request = websocket_->request;
  append(request, data);
  const auto end = websocket::find_request_end(request);
  if (!end && request.size() < websocket::request_bytes_max)
    return;
  if (const auto list = all_->is_proxy(from_) ? websocket::forwarded_for(request) : ""; !list.empty())
    if (!pass_on(proxied::read_forwarded_for(list, *all_->proxies.load())))
      return;
  if (end && serve_download(bytes_view{request}.first(*end)))
    return;
  const auto date = now_as_http_date();
  const auto answer =
      end && *end <= websocket::request_bytes_max
          ? websocket::judge_request(bytes_view{request}.first(*end), at_->origins, date, is_from_this_machine())
          : websocket::too_large(date);
  auto rest = end ? to_bytes(bytes_view{request}.subspan(*end)) : bytes{};
  bytes{}.swap(request);
  if (!answer.accepted) {
    ++all_->counters.upgrade_refusals;
    tell_refused(answer.status == 403 ? "origin" : "websocket");
    websocket_->close_sent = true; // there is no WebSocket that could be closed
    add_control(as_bytes(answer.response));
    return end_quietly();
  }
  phase_ = phase::open;
  add_control(as_bytes(answer.response));
  if (phase_ == phase::open && !rest.empty())
    take_frames(rest);
}

void connection::take_frames(std::span<std::uint8_t> data) {
  const auto outcome = websocket_->frames.read(data);
  if (outcome.payload_bytes > 0) {
    decoder_.append(data.first(outcome.payload_bytes));
    decode();
  }
  if (phase_ != phase::open)
    return;
  if (outcome.what == websocket::frame_reader::end::none) {
    // A client that pings and does not read gets no more pongs than fit: only the newest ping wants an answer
    // (RFC 6455, 5.5.3).
    if (!outcome.reply.empty() && control_.empty())
      add_control(outcome.reply);
    if (websocket_->frames.started())
      home_->watch(*this);
    return;
  }
  // The answer to a close, or the reason of ours, is the last frame.
  websocket_->close_sent = true;
  add_control(outcome.reply);
  switch (outcome.what) {
    case websocket::frame_reader::end::closed: return end("closed by the client");
    case websocket::frame_reader::end::text_frame:
      ++all_->counters.frame_violations;
      tell_refused("websocket");
      return end("a WebSocket text frame: MQTT requires binary frames");
    default: ++all_->counters.frame_violations; return end("a WebSocket frame that breaks RFC 6455");
  }
}

/// Hands over what the decoder holds, as far as credit and permission go. True: it is used up, and more may be read.
bool connection::decode() {
  while (true) {
    const bool used_up = decode_some();
    if (phase_ != phase::open || must_pause())
      return false;
    if (used_up) {
      if (decoder_.buffered() > 0)
        home_->watch(*this);
      return true;
    }
  }
}

/// True: the decoder needs more bytes.
bool connection::decode_some() {
  packets_arrived batch;
  bool used_up = false;
  std::optional<mqtt::decode_error> wrong;
  auto at = decoder_.consumed();
  while (may_take()) {
    auto next = decoder_.next();
    if (auto* packet = std::get_if<mqtt::packet>(&next)) {
      const auto size = static_cast<std::size_t>(decoder_.consumed() - at);
      at = decoder_.consumed();
      if (batch.packets.empty())
        batch.packets.reserve(1 + std::min<std::size_t>(decoder_.buffered() / size, 512));
      if (const auto* hello = std::get_if<mqtt::connect>(packet))
        pulses_ = hello->props.find_user(pulse_property).has_value();
      batch.packets.push_back(std::move(*packet));
      batch.credit += size + packet_overhead_bytes;
      in_credit_.fetch_add(size + packet_overhead_bytes);
      permit_ = false; // matters until attached
    } else if (auto* why = std::get_if<mqtt::decode_error>(&next)) {
      wrong = *why;
      break;
    } else {
      used_up = true;
      break;
    }
  }
  if (!batch.packets.empty()) {
    all_->counters.packets_in.fetch_add(batch.packets.size(), std::memory_order_relaxed);
    if (!begin_session())
      return false;
    std::optional<reserve_ready_actor> on_this_thread;
    if (reading_as_ == link_state::attached && batch.credit <= inline_bytes_max)
      on_this_thread.emplace(3); // a session, the registry of senders, and a sender
    caf::anon_send(session_, std::move(batch));
  }
  if (wrong)
    refuse_input(*wrong);
  return used_up;
}

/// Makes the session, if there is none. False: there is none now, and the connection is gone.
bool connection::begin_session() {
  if (session_)
    return true;
  {
    const std::lock_guard lock{mutex_};
    version_ = decoder_.version();
  }
  deadline_ += all_->settings.authentication_max - all_->settings.first_packet_max;
  session_ = all_->new_session(shared_from_this());
  if (!session_) {
    gone("no session can be started");
    return false;
  }
  is_end_reported_ = true;
  // A session that dies takes its link along.
  session_->attach_functor([weak = weak_from_this()](const caf::error&) {
    if (const auto me = weak.lock())
      me->close();
  });
  return true;
}

void connection::refuse_input(const mqtt::decode_error& why) {
  ++all_->counters.malformed;
  deaf_ = true;
  if (!session_ && !why.answer_as) {
    tell_refused("not_mqtt");
    return gone(std::string{why.what}); // no CONNECT: not a byte
  }
  if (!begin_session())
    return;
  {
    const std::lock_guard lock{mutex_};
    if (!version_)
      version_ = why.answer_as;
  }
  caf::anon_send(session_, packets_malformed{why.code, why.answer_as, std::string{why.what}});
  session_ = nullptr; // nothing follows
  deadline_ = std::chrono::steady_clock::now() + all_->settings.first_packet_max;
  home_->watch(*this);
}

void connection::on_allow(link_state state, std::size_t packet_bytes_max) {
  if (phase_ != phase::open || state < reading_as_ || state == link_state::closing)
    return;
  decoder_.set_packet_size_max(packet_bytes_max);
  // A repeated `connecting` permits no second packet: there is no second one in that state.
  if (state != link_state::connecting)
    permit_ = true;
  reading_as_ = state;
  if (state == link_state::attached && !std::exchange(attached_, true))
    all_->entrance.attached(from_);
  resume();
}

} // namespace signet
