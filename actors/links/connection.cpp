#include "actors/links/connection.hpp"

#include <boost/asio/connect.hpp>
#include <boost/asio/post.hpp>
#include <openssl/ssl.h>

#include <array>

namespace signet {
namespace {

namespace asio = boost::asio;

constexpr std::size_t read_bytes = 64 * 1'024;
/// Answers to pings that nobody reads.
constexpr std::size_t control_bytes_max = 16 * 1'024;
/// A larger buffer is given back once it is written.
constexpr std::size_t output_bytes_kept = 1U << 20;
/// A busy peer must not keep the thread from the others.
constexpr int reads_in_a_row_max = 16;

bool must_wait(stream::event what) { return what == stream::event::want_read || what == stream::event::want_write; }

} // namespace

link_connection::link_connection(asio::io_context& io, const link_tls& tls, link_owner& owner, bool incoming,
                                 std::string whom, std::chrono::milliseconds silence_max)
  : peer{std::move(whom)}, socket_{io}, resolver_{io}, tls_{tls}, owner_{owner}, incoming_{incoming},
    since_{std::chrono::steady_clock::now()}, silence_{silence_max} {
  judge_ = [this](const public_key& key) {
    key_refused_ = owner_.judge_key(*this, key);
    return !key_refused_;
  };
}

void link_connection::dial(const std::string& host, std::uint16_t port) {
  const auto connected = [self = shared_from_this()](const boost::system::error_code& problem,
                                                     const tcp::endpoint& at) {
    if (self->over_)
      return;
    if (problem)
      return self->end(std::nullopt, "connect: " + problem.message());
    self->remote_ = at.address();
    self->begin_tls();
  };
  boost::system::error_code no_number;
  const auto address = asio::ip::make_address(host, no_number);
  if (!no_number) {
    const std::array<tcp::endpoint, 1> only{tcp::endpoint{address, port}};
    asio::async_connect(socket_, only, connected);
    return;
  }
  resolver_.async_resolve(host, std::to_string(port),
                          [self = shared_from_this(), connected](const boost::system::error_code& problem,
                                                                 const tcp::resolver::results_type& found) {
                            if (self->over_)
                              return;
                            if (problem)
                              return self->end(std::nullopt, "look up: " + problem.message());
                            asio::async_connect(self->socket_, found, connected);
                          });
}

void link_connection::serve(tcp::socket socket, const asio::ip::address& from) {
  remote_ = from;
  socket_ = std::move(socket);
  begin_tls();
}

void link_connection::begin_tls() {
  boost::system::error_code problem;
  socket_.set_option(tcp::no_delay{true}, problem);
  if (socket_.non_blocking(true, problem))
    return end(std::nullopt, "TLS handshake: " + problem.message());
  native_ = SSL_new(tls_.native());
  if (native_ != nullptr) {
    incoming_ ? SSL_set_accept_state(native_) : SSL_set_connect_state(native_);
    bind_key_judge(native_, judge_);
    SSL_set_options(native_, SSL_OP_IGNORE_UNEXPECTED_EOF);  // frames have lengths, so a truncation is noticed
    SSL_set_mode(native_, SSL_MODE_ENABLE_PARTIAL_WRITE);
    SSL_set_read_ahead(native_, 1);
    SSL_set_default_read_buffer_len(native_, read_bytes);
  }
  stream_ = adopt_tls_stream(socket_.native_handle(), native_);
  if (!stream_)
    return end(std::nullopt, "TLS handshake: out of memory");
  shake_hands();
}

void link_connection::shake_hands() {
  const auto step = stream_->handshake().what;  // no other thread uses the stream before stand()
  if (must_wait(step))
    return wait(step, &link_connection::reading_, &link_connection::shake_hands);
  if (step != stream::event::done)
    return failed(step, "TLS handshake");
  secured_ = true;
  input_.resize(read_bytes);
  owner_.secured(*this);
  read_more();
}

void link_connection::wait(stream::event wanted, bool link_connection::*is_waiting, void (link_connection::*then)()) {
  this->*is_waiting = true;
  socket_.async_wait(wanted == stream::event::want_read ? tcp::socket::wait_read : tcp::socket::wait_write,
                     [self = shared_from_this(), is_waiting, then](const boost::system::error_code&) {
                       (*self).*is_waiting = false;
                       if (!self->over_)
                         ((*self).*then)();  // it meets any error of the socket again
                     });
}

void link_connection::failed(stream::event how, std::string_view doing) {
  std::unique_lock lock{guard_};
  const auto number = stream_->tls_error();
  const auto reason = how == stream::event::closed ? "the peer closed the connection"
                      : number != 0                ? tls_problem(number)
                                                   : stream_->problem();
  lock.unlock();
  const auto text = std::string{doing} + ": " + reason;
  if (key_refused_)
    return end(key_refused_, text);
  if (number != 0 && is_tls_alert(number))
    return end(std::nullopt, "the other side refused this node's key or TLS: " + reason);
  end(number != 0 ? std::optional{link_refusal::tls} : std::nullopt, text);
}

void link_connection::read_more() {
  for (int reads = 0; !over_ && !closing_ && !reading_ && !paused_ && secured_; ++reads) {
    if (reads == reads_in_a_row_max)
      return asio::post(socket_.get_executor(), [self = shared_from_this()] { self->read_more(); });
    std::unique_lock lock{guard_};
    const auto step = stream_->read(input_);
    const bool has_more = SSL_has_pending(native_) == 1;
    lock.unlock();
    if (must_wait(step.what))
      return wait(step.what, &link_connection::reading_, &link_connection::read_more);
    if (step.what != stream::event::done)
      return failed(step.what, "read");
    took(step.count);
    if (!has_more && !over_ && !reading_)
      return wait(stream::event::want_read, &link_connection::reading_, &link_connection::read_more);
  }
}

void link_connection::took(std::size_t count) {
  silence_.heard();
  const auto outcome = splitter_.feed(bytes_view{input_}.first(count), [this](link_frame_kind kind, bytes content) {
    return owner_.arrived(*this, kind, std::move(content)) && !over_ && !closing_;
  });
  if (over_ || closing_)
    return;
  if (outcome == link_splitter::outcome::oversize)
    refuse(link_refusal::oversize_frame);
  else if (outcome == link_splitter::outcome::malformed)
    refuse(link_refusal::malformed);
}

void link_connection::stand(std::shared_ptr<link_outbox> outbox) {
  {
    const std::lock_guard lock{guard_};
    outbox_ = std::move(outbox);
  }
  standing_ = true;
  since_ = std::chrono::steady_clock::now();
  if (incoming_)
    splitter_.allow_data();
  silence_.heard();
  write_more();
}

void link_connection::say(link_frame_kind kind, bytes_view content) {
  if (const std::lock_guard lock{guard_}; !over_ && !closing_ && control_.size() <= control_bytes_max)
    append_link_frame(control_, kind, content);
  write_more();
}

void link_connection::say(link_frame_kind kind, std::uint64_t number) {
  if (const std::lock_guard lock{guard_}; !over_ && !closing_ && control_.size() <= control_bytes_max)
    append_link_number(control_, kind, number);
  write_more();
}

void link_connection::resume() {
  paused_ = false;
  silence_.heard();
  read_more();
}

/// Under the lock. Writes what is left of the output, and then one round of the frames that are waiting.
stream::event link_connection::write_all() {
  if (last_write_ == stream::event::closed || last_write_ == stream::event::failed)
    return last_write_;
  if (written_ == output_.size()) {
    written_ = 0;
    output_.clear();
    if (output_.capacity() > output_bytes_kept)
      bytes{}.swap(output_);
    append(output_, control_);
    control_.clear();
    if (outbox_)
      outbox_->take(output_);
  }
  for (last_write_ = stream::event::done; last_write_ == stream::event::done && written_ < output_.size();) {
    const auto step = stream_->write(bytes_view{output_}.subspan(written_));
    written_ += step.count;
    last_write_ = step.what;
  }
  return last_write_;
}

bool link_connection::write_directly() {
  const std::unique_lock lock{guard_, std::try_to_lock};
  return lock && outbox_ && last_write_ == stream::event::done && write_all() == stream::event::done && outbox_->is_empty();
}

void link_connection::write_more() {
  if (over_ || writing_ || !secured_)
    return;
  std::unique_lock lock{guard_};
  const auto outcome = write_all();
  const bool has_more = !control_.empty() || (outbox_ && !outbox_->is_empty());
  lock.unlock();
  if (must_wait(outcome))
    return wait(outcome, &link_connection::writing_, &link_connection::write_more);
  if (outcome == stream::event::done && has_more)  // other connections get their turn first
    return wait(stream::event::want_write, &link_connection::writing_, &link_connection::write_more);
  if (closing_)
    return drop_socket();
  // The callers of say() and stand() do not expect the connection to end within the call.
  if (outcome != stream::event::done)
    asio::post(socket_.get_executor(), [self = shared_from_this(), outcome] { self->failed(outcome, "write"); });
}

void link_connection::stop_sending_data() {
  const std::lock_guard lock{guard_};
  outbox_.reset();
}

void link_connection::refuse(link_refusal reason) {
  if (over_ || closing_)
    return;
  stop_sending_data();
  const std::array<std::uint8_t, 1> number{static_cast<std::uint8_t>(reason)};
  if (incoming_)
    say(link_frame_kind::refused, number);
  closing_ = true;
  since_ = std::chrono::steady_clock::now();
  if (!std::exchange(told_, true))
    owner_.ended(*this, reason, std::string{name(reason)});
  write_more();
}

void link_connection::end(std::optional<link_refusal> reason, const std::string& problem) {
  if (!std::exchange(told_, true))
    owner_.ended(*this, reason, problem);
  drop_socket();
}

void link_connection::drop_socket() {
  if (std::exchange(over_, true))
    return;
  stop_sending_data();  // no other thread uses the descriptor from here on
  resolver_.cancel();
  boost::system::error_code ignored;
  socket_.close(ignored);
}

} // namespace signet
