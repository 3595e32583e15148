// A connection from its start to its end. connection_input.cpp reads, and connection_output.cpp writes.
#include "actors/bridge/connection.hpp"

#include "actors/bridge/link_messages.hpp"
#include "messages/envelope/login.hpp"

#include <boost/asio/post.hpp>
#include <caf/send.hpp>

#include <sys/socket.h>

namespace signet {
namespace {

constexpr std::chrono::seconds pulse_period{3};
constexpr auto no_packet = ~std::uint64_t{0};

mqtt::limits caps_of(const bridge_settings& settings) {
  auto out = settings.packet_limits;
  out.packet_size_max = settings.first_packet_bytes_max;
  return out;
}

} // namespace

// --- the thread

void connection::io_thread::add(const connection_ptr& one) { members_.push_back(*one); }

void connection::io_thread::remove(connection& one) {
  if (one.member_.is_linked())
    members_.erase(members_.iterator_to(one));
  if (one.watched_.is_linked())
    watched_.erase(watched_.iterator_to(one));
}

void connection::io_thread::watch(connection& one) {
  if (!one.watched_.is_linked())
    watched_.push_back(one);
  if (!armed_) {
    last_tick_ = std::chrono::steady_clock::now();
    arm();
  }
}

void connection::io_thread::arm() {
  armed_ = true;
  timer_.expires_after(tick);
  timer_.async_wait([this](const boost::system::error_code& problem) {
    armed_ = false;
    if (problem)
      return;
    const auto now = std::chrono::steady_clock::now();
    const auto since = std::chrono::duration_cast<std::chrono::milliseconds>(now - last_tick_);
    last_tick_ = now;
    // Any of them may leave the lists meanwhile.
    std::vector<connection_ptr> due;
    due.reserve(watched_.size());
    for (auto& each : watched_)
      due.push_back(each.shared_from_this());
    for (const auto& each : due) {
      each->check_deadlines(now, since);
      if (each->watched_.is_linked() && each->is_quiet())
        watched_.erase(watched_.iterator_to(*each));
    }
    if (!watched_.empty())
      arm();
  });
}

void connection::io_thread::for_all(const std::function<void(connection&)>& work) {
  std::vector<connection_ptr> all;
  all.reserve(members_.size());
  for (auto& each : members_)
    all.push_back(each.shared_from_this());
  for (const auto& each : all)
    work(*each);
}

void connection::io_thread::end_all(const char* why) {
  for_all([&](connection& each) { each.stop_now(why); });
  timer_.cancel();
}

// --- life

connection::connection(std::shared_ptr<io_thread> home, std::shared_ptr<bridge_shared> all,
                       std::shared_ptr<const listener_shared> at, socket socket, boost::asio::ip::address from)
  : home_{std::move(home)}, all_{std::move(all)}, at_{std::move(at)}, from_{std::move(from)},
    socket_{std::move(socket)}, decoder_{mqtt::role::client, caps_of(all_->settings)}, started_from_{no_packet} {}

connection::~connection() = default;

void connection::start() {
  self_ = shared_from_this();
  home_->add(self_);
  deadline_ = std::chrono::steady_clock::now() + all_->settings.first_packet_max;
  home_->watch(*this);
  if (is_websocket())
    websocket_ = std::make_unique<websocket_part>();
  all_->is_proxy(from_) ? hear_proxy() : begin_stream();
}

/// Not a byte beyond the header is taken: TLS reads the socket itself.
void connection::hear_proxy() {
  const auto buffer = std::span{home_->read_buffer};
  auto header = proxied::read_header(proxy_header_);
  for (; header && header->missing > 0; header = proxied::read_header(proxy_header_)) {
    auto count = ::recv(socket_.native_handle(), buffer.data(), header->missing, MSG_PEEK);
    if (count < 0 && (errno == EAGAIN || errno == EINTR))
      return wait_readable();
    if (count > 0 && proxy_header_.empty() && !proxied::begins_header(buffer[0]))
      return begin_stream();
    if (count <= 0 || (count = ::recv(socket_.native_handle(), buffer.data(), header->missing, 0)) <= 0)
      return gone("closed by the proxy");
    append(proxy_header_, buffer.first(static_cast<std::size_t>(count)));
  }
  if (header && all_->settings.read_proxied_certificate)
    keep_certificate(all_->settings.read_proxied_certificate(proxy_header_));
  bytes{}.swap(proxy_header_);
  if (pass_on(header ? std::optional{header->client.value_or(from_)} : std::nullopt))
    begin_stream();
}

/// From the proxy to its client. False: the connection is gone.
bool connection::pass_on(const std::optional<boost::asio::ip::address>& client) {
  if (client && all_->entrance.pass_on(from_, *client, all_->is_proxy(*client))) {
    from_ = *client;
    return true;
  }
  client ? all_->turn_away(door::answer::too_many_from_address, *client) : tell_refused("proxy_header");
  gone("refused");
  return false;
}

void connection::begin_stream() {
  if (const auto tls = at_->tls.load()) {
    stream_ = make_tls_stream(socket_.native_handle(), *tls);
    if (!stream_)
      return gone("no memory for TLS");
    return handshake();
  }
  stream_ = make_plain_stream(socket_.native_handle());
  opened();
}

void connection::post(void (connection::*then)()) {
  // Weak: a queue of a stopped thread must not keep alive what keeps that thread's objects alive.
  boost::asio::post(home_->io, [weak = weak_from_this(), then] {
    if (const auto me = weak.lock())
      (me.get()->*then)();
  });
}

void connection::wait_readable() {
  if (std::exchange(waiting_read_, true))
    return;
  socket_.async_wait(socket::wait_read, [weak = weak_from_this()](const boost::system::error_code& problem) {
    if (const auto me = weak.lock(); me && me->phase_ != phase::gone) {
      me->waiting_read_ = false;
      problem ? me->gone(problem.message()) : me->readable();
    }
  });
}

void connection::wait_writable() {
  if (std::exchange(waiting_write_, true))
    return;
  socket_.async_wait(socket::wait_write, [weak = weak_from_this()](const boost::system::error_code& problem) {
    if (const auto me = weak.lock(); me && me->phase_ != phase::gone) {
      me->waiting_write_ = false;
      problem ? me->gone(problem.message()) : me->writable();
    }
  });
}

void connection::readable() {
  // Who waited may have been overtaken by a close.
  if (std::exchange(flush_wants_read_, false))
    flush();
  switch (phase_) {
    case phase::opening:
      return stream_ ? handshake() : hear_proxy();
    case phase::upgrading:
    case phase::open:
      return read_turn();
    case phase::lingering:
      return linger();
    default:
      return;
  }
}

void connection::writable() {
  if (phase_ == phase::opening)
    return handshake();
  flush();
  if (std::exchange(read_wants_write_, false))
    read_turn();
}

void connection::keep_certificate(client_certificate shown) {
  if (!shown.serial.empty())
    certificate_ = std::make_unique<const client_certificate>(std::move(shown));
}

void connection::handshake() {
  const auto step = stream_->handshake();
  switch (step.what) {
    case stream::event::done:
      exporter_ = stream_->exporter(login_exporter_label);
      keep_certificate(stream_->certificate());
      return opened();
    case stream::event::want_read:
      return wait_readable();
    case stream::event::want_write:
      return wait_writable();
    default:
      ++all_->counters.tls_failures;
      if (step.what == stream::event::failed && stream_->problem().starts_with("TLS"))  // not who only knocks
        tell_refused("tls");
      return gone("the TLS handshake failed: " + stream_->problem());
  }
}

void connection::opened() {
  phase_ = websocket_ ? phase::upgrading : phase::open;
  read_turn();
}

// --- ending

void connection::tell_refused(const char* why) const { all_->report_refusal("connection", why, source()); }

void connection::tell_lost(std::string why) {
  if (const auto session = std::exchange(session_, nullptr))
    caf::anon_send(session, link_lost{std::move(why)});
  else if (all_->settings.on_early_end && !std::exchange(is_end_reported_, true))
    all_->settings.on_early_end(why, source());
}

/// Our own decision: the session is told, what is queued is written.
void connection::end(std::string why) {
  tell_lost(std::move(why));
  end_quietly();
}

void connection::end_quietly() {
  {
    const std::lock_guard lock{mutex_};
    closed_ = true;
    gate_.advance(link_state::closing);
  }
  begin_close();
}

void connection::begin_close() {
  if (phase_ >= phase::flushing)
    return;
  session_ = nullptr;  // it has closed, or has been told
  if (phase_ == phase::opening || (phase_ == phase::upgrading && control_.empty() && writing_.empty()))
    return gone("closed");
  phase_ = phase::flushing;
  decoder_ = mqtt::decoder{mqtt::role::client};
  deadline_ = std::chrono::steady_clock::now() + all_->settings.flush_max;
  home_->watch(*this);
  flush();
}

/// Half-closed: the client reads to the end, and we read what it still had to say, since closing a socket with unread
/// input would reset the connection and might take our last words with it.
void connection::linger() {
  if (phase_ == phase::gone)
    return;
  if (phase_ != phase::lingering) {
    phase_ = phase::lingering;
    stream_->shut_down();
    stream_.reset();
    deadline_ = std::chrono::steady_clock::now() + all_->settings.linger_max;
  }
  const auto count = ::recv(socket_.native_handle(), home_->read_buffer.data(), home_->read_buffer.size(), 0);
  if (count > 0 || (count < 0 && (errno == EAGAIN || errno == EWOULDBLOCK || errno == EINTR)))
    return wait_readable();
  gone("closed");
}

void connection::gone(std::string why) {
  if (phase_ == phase::gone)
    return;
  phase_ = phase::gone;
  const auto keep = std::exchange(self_, nullptr);
  {
    const std::lock_guard lock{mutex_};
    closed_ = true;
    gate_.advance(link_state::closing);
    bytes{}.swap(out_);
    bytes{}.swap(unfinished_);
  }
  queued_ = 0;
  tell_lost(std::move(why));
  stream_.reset();
  websocket_.reset();
  boost::system::error_code ignored;
  socket_.close(ignored);
  decoder_ = mqtt::decoder{mqtt::role::client};
  bytes{}.swap(writing_);
  bytes{}.swap(control_);
  home_->remove(*this);
  all_->entrance.leave(from_, attached_);
}

void connection::late(std::atomic<std::uint64_t>& counter, const char* why) {
  ++counter;
  end(why);
}

/// Whether there is no deadline to look at.
bool connection::is_quiet() const {
  return phase_ == phase::open && attached_ && !deaf_ && decoder_.buffered() == 0
         && !(websocket_ && websocket_->frames.started());
}

/// A client cannot ping in the middle of a packet, so while that grows we do it in its name.
void connection::pulse(steady_point now) {
  if (!pulses_ || !attached_ || now < pulsed_at_ + pulse_period || std::exchange(pulsed_bytes_, decoder_.buffered()) == decoder_.buffered())
    return;
  pulsed_at_ = now;
  caf::anon_send(session_, packets_arrived{{mqtt::pingreq{}}, 0});
}

void connection::check_deadlines(steady_point now, std::chrono::milliseconds since_last) {
  auto& counters = all_->counters;
  if (phase_ == phase::gone)
    return;
  if (phase_ != phase::open || deaf_) {
    if (now >= deadline_) {
      if (phase_ == phase::opening || phase_ == phase::upgrading)
        ++counters.first_packet_late;
      gone("too late");
    }
    return;
  }
  if (!attached_ && now >= deadline_)
    return session_ ? late(counters.authentication_late, "authentication timed out")
                    : late(counters.first_packet_late, "timed out waiting for the first packet");
  const bool head = websocket_ && websocket_->frames.started();
  if (decoder_.buffered() == 0 && !head) {
    started_from_ = no_packet;
    return;
  }
  if (started_from_ != decoder_.consumed()) {
    started_from_ = decoder_.consumed();
    started_at_ = pulsed_at_ = now;
  } else if (!waiting_read_) {
    started_at_ += since_last;  // we are the ones who hold back
  } else {
    pulse(now);
    const auto rate = std::max<std::size_t>(1, all_->settings.started_bytes_per_s_min);
    const auto allowed = all_->settings.started_grace + std::chrono::milliseconds{decoder_.buffered() * 1'000 / rate};
    if (now - started_at_ > allowed)
      late(counters.packet_too_slow, "timed out waiting for the rest of a packet");
  }
}

} // namespace signet
