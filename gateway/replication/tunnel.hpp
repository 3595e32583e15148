#pragma once
// Non-blocking steps on a socket with or without TLS, and the copying between two such sockets. One thread runs them.

#include "actors/bridge/stream.hpp"
#include "actors/links/tls.hpp"
#include "messages/util/descriptor.hpp"

#include <utility> // Boost 1.74 needs it first

#include <boost/asio/io_context.hpp>
#include <boost/asio/posix/stream_descriptor.hpp>
#include <boost/asio/steady_timer.hpp>

namespace signet::gateway {

class tunnel_end : public std::enable_shared_from_this<tunnel_end> {
public:
  /// Its argument says whether the step has succeeded.
  using next_step = std::function<void(bool)>;

  /// It begins without TLS.
  tunnel_end(boost::asio::io_context& io, descriptor socket);
  ~tunnel_end();

  void accept_tls(const tls_context& certificate, next_step then);
  /// The other side must have the same key.
  void begin_link(const link_tls& tls, const public_key& key, bool is_incoming, next_step then);
  void write(bytes data, next_step then);
  /// Reads exactly this many bytes into `input`.
  void read(std::size_t count, next_step then);
  /// Copies in both directions, until shortly after one side has ended.
  void join(const std::shared_ptr<tunnel_end>& other);

  client_certificate certificate() const { return stream_->certificate(); }
  /// Whether the other side has closed, even if some of its bytes are unread.
  bool is_abandoned();

  /// Pending steps fail. A later call replaces the time.
  void close_after(std::chrono::milliseconds time);
  void close();

  bytes input;
  std::function<void()> on_end; ///< it may be null

private:
  void complete(const std::function<stream::moved()>& step, const std::function<void(stream::moved)>& then);
  void handshake(std::unique_ptr<stream> over, next_step then);
  void write_from(const std::shared_ptr<const bytes>& data, std::size_t offset, next_step then);
  void read_up_to(std::size_t offset, next_step then);
  void copy_to(const std::shared_ptr<tunnel_end>& other);

  boost::asio::posix::stream_descriptor socket_;
  boost::asio::steady_timer timer_;
  link_key_judge judge_;
  std::unique_ptr<stream> stream_;
};
using tunnel_end_ptr = std::shared_ptr<tunnel_end>;

} // namespace signet::gateway
