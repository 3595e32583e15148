#include "gateway/replication/tunnel.hpp"

#include <boost/asio/post.hpp>
#include <netinet/tcp.h>
#include <openssl/ssl.h>
#include <poll.h>

namespace signet::gateway {

tunnel_end::tunnel_end(boost::asio::io_context& io, descriptor socket) : socket_{io}, timer_{io} {
  const int on = 1;
  ::setsockopt(socket.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  ::setsockopt(socket.get(), SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
  boost::system::error_code fails_each_step;
  if (!socket_.assign(socket.get(), fails_each_step))
    socket.release();
  socket_.non_blocking(true, fails_each_step);
  stream_ = make_plain_stream(socket_.native_handle());
}

tunnel_end::~tunnel_end() {
  if (on_end)
    on_end();
}

void tunnel_end::close() {
  boost::system::error_code ignored;
  socket_.close(ignored);
}

bool tunnel_end::is_abandoned() {
  pollfd watched{socket_.native_handle(), POLLRDHUP, 0};
  return ::poll(&watched, 1, 0) > 0;
}

void tunnel_end::close_after(std::chrono::milliseconds time) {
  timer_.expires_after(time);
  timer_.async_wait([weak = weak_from_this()](const boost::system::error_code& cancelled) {
    if (const auto self = weak.lock(); self && !cancelled)
      self->close();
  });
}

void tunnel_end::complete(const std::function<stream::moved()>& step, const std::function<void(stream::moved)>& then) {
  const auto done = socket_.is_open() && stream_ ? step() : stream::moved{};
  if (done.what != stream::event::want_read && done.what != stream::event::want_write)
    return then(done);
  socket_.async_wait(done.what == stream::event::want_read ? socket_.wait_read : socket_.wait_write,
                     [self = shared_from_this(), step, then](const auto&) { self->complete(step, then); });
}

void tunnel_end::handshake(std::unique_ptr<stream> over, next_step then) {
  stream_ = std::move(over);
  complete([this] { return stream_->handshake(); },
           [then = std::move(then)](stream::moved done) { then(done.what == stream::event::done); });
}

void tunnel_end::accept_tls(const tls_context& certificate, next_step then) {
  handshake(make_tls_stream(socket_.native_handle(), certificate), std::move(then));
}

void tunnel_end::begin_link(const link_tls& tls, const public_key& key, bool is_incoming, next_step then) {
  judge_ = [key](const public_key& other) { return other == key; };
  auto* const native = SSL_new(tls.native());
  if (native != nullptr) {
    is_incoming ? SSL_set_accept_state(native) : SSL_set_connect_state(native);
    bind_key_judge(native, judge_);
    SSL_set_mode(native, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_RELEASE_BUFFERS);
  }
  handshake(adopt_tls_stream(socket_.native_handle(), native), std::move(then));
}

void tunnel_end::write(bytes data, next_step then) {
  write_from(std::make_shared<const bytes>(std::move(data)), 0, std::move(then));
}

void tunnel_end::write_from(const std::shared_ptr<const bytes>& data, std::size_t offset, next_step then) {
  if (offset == data->size())
    return then(true);
  complete([this, data, offset] { return stream_->write(bytes_view{*data}.subspan(offset)); },
           [this, data, offset, then = std::move(then)](stream::moved done) {
             done.what == stream::event::done ? write_from(data, offset + done.count, then) : then(false);
           });
}

void tunnel_end::read(std::size_t count, next_step then) {
  input.resize(count);
  read_up_to(0, std::move(then));
}

void tunnel_end::read_up_to(std::size_t offset, next_step then) {
  if (offset == input.size())
    return then(true);
  complete([this, offset] { return stream_->read(std::span{input}.subspan(offset)); },
           [this, offset, then = std::move(then)](stream::moved done) {
             done.what == stream::event::done ? read_up_to(offset + done.count, then) : then(false);
           });
}

void tunnel_end::join(const tunnel_end_ptr& other) {
  timer_.cancel();
  other->timer_.cancel();
  copy_to(other);
  other->copy_to(shared_from_this());
}

void tunnel_end::copy_to(const tunnel_end_ptr& other) {
  // An idle connection holds no buffer.
  static thread_local std::array<std::uint8_t, 32 << 10> buffer;
  const auto go_on = [self = shared_from_this(), other](bool is_open) {
    if (is_open)
      return void(boost::asio::post(self->timer_.get_executor(), [self, other] { self->copy_to(other); }));
    // Closing with unread input could destroy what is on its way.
    if (other->socket_.is_open())
      other->stream_->shut_down();
    for (const auto& each : {self, other})
      each->close_after(std::chrono::seconds{2});
  };
  complete([this] { return stream_->read(buffer); },
           [other, go_on](stream::moved done) {
             done.what == stream::event::done
                 ? other->write({buffer.begin(), buffer.begin() + static_cast<std::ptrdiff_t>(done.count)}, go_on)
                 : go_on(false);
           });
}

} // namespace signet::gateway
