#include "gateway/replication/forwarder.hpp"

#include "actors/bridge/proxied.hpp"
#include "gateway/runtime/monitoring.hpp"

#include <boost/asio/post.hpp>
#include <future>

namespace signet::gateway {
namespace {

/// The first is longer than a takeover. The second lets a holder answer a whole fleet that connects at once.
constexpr std::chrono::seconds holder_wait_max{8}, greeting_time_max{30};

bytes response_without_holder() {
  const std::string body = R"({"type":"about:blank","title":"Service Unavailable","status":503,)"
                           R"("detail":"no gateway of the cluster is active; try again","code":"unavailable"})";
  return to_bytes(
      as_bytes("HTTP/1.1 503 Service Unavailable\r\nContent-Type: application/problem+json\r\nRetry-After: 1\r\n"
               "Connection: close\r\nContent-Length: " +
               std::to_string(body.size()) + "\r\n\r\n" + body));
}

} // namespace

struct forwarder::waiting_client {
  tunnel_end_ptr end;
  client_protocol protocol;
  std::string address;
  std::function<void()> on_forwarded;
  std::chrono::steady_clock::time_point since = std::chrono::steady_clock::now();

  std::chrono::steady_clock::duration waited() const { return std::chrono::steady_clock::now() - since; }
  /// An MQTT client that has given up continues on a newer connection. The old one would take its session over, and
  /// repeat a QoS 2 publish that the new one has completed. A client that never waits for an answer closes at once.
  bool has_given_up() const {
    return protocol != client_protocol::http && waited() > std::chrono::milliseconds{250} && end->is_abandoned();
  }
};

result<std::uint16_t> forwarder::open(std::list<acceptor>& into, const endpoint& at, const std::string& setting,
                                      accepted_handler then) {
  const boost::asio::ip::tcp::endpoint where{boost::asio::ip::make_address(at.host), at.port};
  auto& added = into.emplace_back(io_);
  boost::system::error_code problem;
  if (added.open(where.protocol(), problem) || added.set_option(acceptor::reuse_address{true}, problem) ||
      added.bind(where, problem) || added.listen(SOMAXCONN, problem))
    return fail(ec::io, "cannot listen on " + at.host + ":" + std::to_string(at.port) + " (" + problem.message() +
                            "); set " + setting + " to another port or address");
  accept_next(added, then);
  return added.local_endpoint().port();
}

void forwarder::accept_next(acceptor& at, const accepted_handler& then) {
  at.async_accept([this, &at, then](boost::system::error_code problem, boost::asio::ip::tcp::socket socket) {
    if (!at.is_open())
      return;
    if (problem) {
      log_warning("connection_refused", log_field("reason", problem.message()));
      return after(std::chrono::milliseconds{100}, [this, &at, then] { accept_next(at, then); });
    }
    const auto from = proxied::plain(socket.remote_endpoint(problem).address());
    const auto end = std::make_shared<tunnel_end>(io_, descriptor{socket.release()});
    end->close_after(greeting_time_max);
    then(end, from);
    accept_next(at, then);
  });
}

void forwarder::after(std::chrono::milliseconds pause, std::function<void()> then) {
  const auto timer = std::make_shared<boost::asio::steady_timer>(io_, pause);
  timer->async_wait([timer, then = std::move(then)](const auto&) { then(); });
}

std::function<void()> forwarder::admit(tunnel_end& end, const boost::asio::ip::address& from) {
  if (entrance_.enter(from) != door::answer::welcome) {
    log_warning("connection_refused", " reason=connections", " from=" + from.to_string());
    return nullptr;
  }
  const auto is_known = std::make_shared<bool>(false);
  end.on_end = [this, from, is_known] { entrance_.leave(from, *is_known); };
  return [this, from, is_known] {
    *is_known = true;
    entrance_.attached(from);
  };
}

result<std::uint16_t> forwarder::listen(const endpoint& at, client_protocol protocol, bool uses_tls,
                                        const std::string& setting) {
  return open(for_clients_, at, setting, [this, protocol, uses_tls](const tunnel_end_ptr& end, const auto& from) {
    const auto client = std::make_shared<waiting_client>(end, protocol, from.to_string(), admit(*end, from));
    if (!client->on_forwarded)
      return;
    if (!uses_tls)
      return forward(client);
    end->accept_tls(*certificate_.load(), [this, client](bool is_secure) {
      if (is_secure)
        forward(client);
    });
  });
}

void forwarder::forward(const client_ptr& client) {
  if (client->has_given_up())
    return;
  if (client->waited() > holder_wait_max || (!holder_ && !is_informed_)) {
    // The pause keeps the unread request from destroying the response.
    if (client->protocol == client_protocol::http)
      client->end->write(response_without_holder(),
                         [this, client](bool) { after(std::chrono::seconds{1}, [client] {}); });
    return log_warning("connection_refused", " reason=no_active_gateway", " from=" + client->address);
  }
  const auto try_again = [this, client] { after(std::chrono::milliseconds{100}, [this, client] { forward(client); }); };
  if (!holder_)
    return try_again();
  const auto link = std::make_shared<tunnel_end>(io_, begin_connecting(*holder_));
  to_holder_.insert(link.get());
  link->on_end = [this, ended = link.get()] { to_holder_.erase(ended); };
  link->close_after(greeting_time_max);
  greet_holder(link, *tls_, gateway_, client->protocol, {client->address, client->end->certificate()},
               [client, link, try_again](bool serves) {
                 if (!serves)
                   return try_again();
                 if (client->has_given_up())
                   return;
                 client->on_forwarded();
                 link->join(client->end);
               });
}

result<std::uint16_t> forwarder::listen_for_standbys(const endpoint& at) {
  return open(for_standbys_, at, "--link", [this](const tunnel_end_ptr& link, const auto& from) {
    const auto on_known = admit(*link, from);
    if (!on_known)
      return;
    link->begin_link(*tls_, gateway_, true, [this, link, on_known](bool is_secure) {
      if (!is_secure)
        return;
      on_known();
      link->read(1 + forwarded_client_bytes, [this, link](bool is_read) {
        if (is_read)
          take_forwarded(link);
      });
    });
  });
}

void forwarder::take_forwarded(const tunnel_end_ptr& link) {
  const auto protocol = std::min(client_protocol{link->input.front()}, client_protocol::probe);
  const auto edited = server_.edited ? server_.edited(protocol) : std::nullopt;
  if (!edited)
    return;
  bytes answer;
  append_u64(answer, *edited);
  if (protocol == client_protocol::probe)
    return link->write(answer, [link](bool) {});
  auto inner = server_.accept(protocol, decode_forwarded_client(bytes_view{link->input}.subspan(1)));
  if (!inner)
    return log_warning("connection_refused", log_field("reason", reason_of(inner.error())));
  link->write(answer, [link, end = std::make_shared<tunnel_end>(io_, std::move(*inner))](bool) { link->join(end); });
}

void forwarder::start() {
  thread_ = std::jthread{[this] { io_.run(); }};
}

void forwarder::stop() {
  io_.stop();
  if (thread_.joinable())
    thread_.join();
}

void forwarder::set_holder(std::optional<endpoint> at) {
  boost::asio::post(io_, [this, at = std::move(at)] { holder_ = at; });
}

void forwarder::note_takeover() {
  boost::asio::post(io_, [this] {
    holder_.reset();
    for (auto* const each : to_holder_)
      each->close();
  });
}

void forwarder::close_listeners() {
  std::promise<void> closed;
  boost::asio::post(io_, [&] {
    for (auto& each : for_clients_)
      each.close();
    closed.set_value();
  });
  closed.get_future().wait();
}

void forwarder::serve(server with) {
  std::promise<void> taken;
  boost::asio::post(io_, [&] {
    server_ = std::move(with);
    taken.set_value();
  });
  taken.get_future().wait();
}

} // namespace signet::gateway
