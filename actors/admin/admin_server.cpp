#include "actors/admin/admin_server.hpp"

#include "actors/admin/console.hpp"
#include "actors/bridge/host_names.hpp"
#include "messages/admin/endpoint.hpp"
#include "messages/util/json_input.hpp"
#include "storage/setup/settings.hpp"

#include <atomic>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/local/stream_protocol.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/thread_pool.hpp>
#include <boost/beast/core.hpp>
#include <boost/beast/http.hpp>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <thread>
#include <unistd.h>

namespace signet {
namespace asio = boost::asio;
namespace beast = boost::beast;
namespace http = beast::http;
using local = asio::local::stream_protocol;
using tcp = asio::ip::tcp;

namespace {
constexpr auto patience = std::chrono::seconds(5);
/// A change of membership is answered when it is committed.
constexpr auto answer_patience = std::chrono::seconds(30);
/// Browsers send the cookies of everything else on localhost, too.
constexpr std::size_t header_bytes_max = 16'384;
/// Over TCP only the console sends one; a part of a bot's program comes through the socket.
constexpr std::size_t body_bytes_max = 32'768, local_body_bytes_max = 1'048'576;
constexpr std::size_t conversations_max = 64, slow_answers_max = 16;
constexpr std::size_t path_bytes_max = sizeof(sockaddr_un::sun_path) - 1;

enum class window { unix_socket, tcp };

bool may_ask(const local::socket& socket) {
  ucred peer{};
  socklen_t size = sizeof peer;
  auto& open = const_cast<local::socket&>(socket);
  return ::getsockopt(open.native_handle(), SOL_SOCKET, SO_PEERCRED, &peer, &size) == 0 &&
         (peer.uid == ::geteuid() || peer.uid == 0);
}
bool may_ask(const tcp::socket&) { return true; }

bool is_on_this_machine(const local::socket&) { return true; }
bool is_on_this_machine(const tcp::socket& socket) {
  beast::error_code gone;
  const auto from = socket.remote_endpoint(gone).address();
  const bool is_mapped = from.is_v6() && from.to_v6().is_v4_mapped();
  return !gone && (is_mapped ? asio::ip::make_address_v4(asio::ip::v4_mapped, from.to_v6()).is_loopback() : from.is_loopback());
}

using request_type = http::request<http::string_body>;
using response_type = http::response<http::string_body>;

/// What is known, as this type; or why it is not.
void say(response_type& out, const char* content_type, const result<std::string>& what) {
  if (what)
    out.set(http::field::content_type, content_type);
  else
    out.result(http::status::service_unavailable);
  out.body() = what ? *what : what.error().context + "\n";
}

void refuse_command(response_type& out, http::status how, const error& why) {
  out.result(how);
  out.set(http::field::content_type, "application/json");
  out.body() = to_json_text(admin::refusal_of(why));
}

bool is_offered(const admin_route& route, window where) {
  return where == window::unix_socket || route.spec.exposure != route_exposure::socket_only;
}

/// Null: this window has no such route.
const admin_route* find_route(const std::vector<admin_route>& routes, std::string_view target, window where) {
  const auto found = std::ranges::find_if(routes, [&](const auto& each) { return each.spec.path == target && is_offered(each, where); });
  return found == routes.end() ? nullptr : &*found;
}

/// `signet` is for the socket: no browser reaches it.
bool is_ours(std::string_view host) { return is_address_or_localhost(host) || host == "signet"; }

/// For browsers. Whoever reads a status here can do nothing with it but look at it.
void restrain(response_type& out) {
  out.set("Content-Security-Policy",
          "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; "
          "form-action 'none'; frame-ancestors 'none'");
  out.set("X-Content-Type-Options", "nosniff");
  out.set("Cross-Origin-Resource-Policy", "same-origin");
  out.set("Referrer-Policy", "no-referrer");
  out.set(http::field::cache_control, "no-store");
}

void answer(const request_type& request, const std::vector<admin_route>& routes, window where, bool is_local, response_type& out) {
  const std::string target(request.target().data(), request.target().size());
  const auto host = request[http::field::host];
  const auto* route = find_route(routes, target, where);
  if (!(route && route->spec.exposure == route_exposure::any_name) && !is_ours({host.data(), host.size()})) {
    out.result(http::status::misdirected_request);
    out.body() = "use localhost or an IP address as the host; other names are refused to prevent DNS rebinding\n";
    return;
  }
  if (route && route->spec.method == http_method::post) {
    if (request.method() != http::verb::post) {
      out.result(http::status::method_not_allowed);
      out.body() = "only POST\n";
      return;
    }
    const bool only_reads = route->spec.exposure == route_exposure::with_link;
    if (where == window::tcp && !(only_reads && is_local && route->admits(std::string{request[http::field::authorization]})))
      return refuse_command(out, http::status::forbidden,
                            {ec::not_authorized, "this needs a link that has not expired; on the node's machine, run: signet console"});
    if (!only_reads && request.count(http::field::origin) > 0) {  // a page, through somebody's tunnel to the socket
      out.result(http::status::forbidden);
      out.body() = "requests from browsers are read-only\n";
      return;
    }
    if (const auto fits = check_json_limits(request.body()); !fits)
      return refuse_command(out, http::status::bad_request, fits.error());
    const auto done = route->handler(request.body());
    if (!done)
      return refuse_command(out, http::status::conflict, done.error());
    say(out, route->spec.content_type, done);
    return;
  }
  if (request.method() != http::verb::get && request.method() != http::verb::head) {
    out.result(http::status::method_not_allowed);
    out.set(http::field::allow, "GET, HEAD");
    out.body() = "only GET and HEAD are allowed\n";
  } else if (const auto* file = find_console_file(target)) {
    out.set(http::field::content_type, {file->content_type.data(), file->content_type.size()});
    out.body() = file->text;
  } else if (route) {
    say(out, route->spec.content_type, route->handler({}));
  } else {
    out.result(http::status::not_found);
    out.body() = "the available paths are /";
    for (const auto& each : routes)
      if (is_offered(each, where))
        out.body() += (each.spec.method == http_method::post ? ", POST " : ", ") + std::string{each.spec.path};
    out.body() += "\n";
  }
}

template <class Protocol>
struct listener;

/// One request on one connection, in turns of the window's thread; but a slow answer is made on the other one.
template <class Protocol>
struct conversation : std::enable_shared_from_this<conversation<Protocol>> {
  conversation(typename Protocol::socket socket, listener<Protocol>& at) : stream{std::move(socket)}, at{at} { ++at.open; }
  ~conversation() { --at.open; }

  void start() {
    parser.header_limit(header_bytes_max);
    parser.body_limit(at.where == window::unix_socket ? local_body_bytes_max : body_bytes_max);
    stream.expires_after(patience);
    http::async_read(stream, buffer, parser, [me = this->shared_from_this()](beast::error_code problem, std::size_t) {
      if (!problem)
        me->reply();
      else if (problem == http::error::body_limit && me->at.where == window::unix_socket)
        me->refuse_size();
    });
  }

  void refuse_size() {
    response.keep_alive(false);
    refuse_command(response, http::status::payload_too_large, {ec::too_large, "a request has at most " + std::to_string(local_body_bytes_max) + " bytes"});
    write();
  }

  void reply() {
    response.version(11);
    response.keep_alive(false);
    response.set(http::field::content_type, "text/plain; charset=utf-8");
    restrain(response);
    const std::string_view target{parser.get().target().data(), parser.get().target().size()};
    const auto* route = find_route(at.routes, target, at.where);
    if (!route || route->spec.thread == route_thread::immediate) {
      make_response();
      write();
    } else if (at.slow_answers == slow_answers_max) {
      response.result(http::status::service_unavailable);
      response.body() = "too many requests are pending; try again later\n";
      write();
    } else {
      ++at.slow_answers;
      asio::post(*at.slow, [me = this->shared_from_this()]() mutable {
        me->make_response();
        auto& window_thread = me->at.io;
        asio::post(window_thread, [me = std::move(me)] {  // which alone counts and destroys conversations
          --me->at.slow_answers;
          me->write();
        });
      });
    }
  }

  void make_response() {
    try {
      answer(parser.get(), at.routes, at.where, is_local, response);
    } catch (const std::exception& why) {
      // The actors that meet the same will stop the node; this window only says what it saw. Not to strangers: what is
      // thrown may name anything.
      response.result(http::status::internal_server_error);
      response.body() = at.where == window::unix_socket ? std::string(why.what()) + "\n" : "see the node's log\n";
    }
  }

  void write() {
    response.prepare_payload();
    if (parser.get().method() == http::verb::head)
      response.body().clear();  // its length stays in the header
    stream.expires_after(patience);
    http::async_write(stream, response, [me = this->shared_from_this()](beast::error_code, std::size_t) { me->stream.close(); });
  }

  beast::basic_stream<Protocol> stream;
  const bool is_local = is_on_this_machine(stream.socket());
  listener<Protocol>& at;
  beast::flat_buffer buffer{header_bytes_max + local_body_bytes_max};
  http::request_parser<http::string_body> parser;
  response_type response;
};

/// A listener with two threads of its own: health checks do not wait behind what takes seconds.
template <class Protocol>
struct listener {
  listener(const std::vector<admin_route>& routes, window where) : routes{routes}, where{where} {}
  ~listener() {
    io.stop();
    if (thread.joinable())
      thread.join();
  }

  void run() {
    slow.emplace(1);
    accept();
    thread = std::thread([this] { io.run(); });
  }
  void accept() {
    acceptor.async_accept([this](beast::error_code problem, typename Protocol::socket socket) {
      if (problem == asio::error::operation_aborted)
        return;
      if (!problem && open < conversations_max && may_ask(socket))
        std::make_shared<conversation<Protocol>>(std::move(socket), *this)->start();
      else if (problem)
        std::this_thread::sleep_for(std::chrono::milliseconds(20));  // no descriptors left, for example
      accept();
    });
  }

  const std::vector<admin_route>& routes;
  const window where;
  std::size_t open = 0, slow_answers = 0;  // outlive the conversations, which io and slow destroy
  asio::io_context io{1};
  typename Protocol::acceptor acceptor{io};
  std::thread thread;
  std::optional<asio::thread_pool> slow;
};
} // namespace

struct admin_server::state {
  std::vector<admin_route> routes;
  std::filesystem::path path;
  listener<local> inside{routes, window::unix_socket};
  listener<tcp> outside{routes, window::tcp};
  std::uint16_t port = 0;
};

admin_server::admin_server(std::unique_ptr<state> s) : state_{std::move(s)} {}

admin_server::~admin_server() {
  std::error_code ignored;
  std::filesystem::remove(state_->path, ignored);
}

std::uint16_t admin_server::port() const { return state_->port; }

namespace {
status listen_on(listener<local>& window, const std::filesystem::path& socket) {
  if (socket.string().size() > path_bytes_max)
    return fail(ec::configuration, "the path " + socket.string() + " is too long for a Unix socket (" + std::to_string(path_bytes_max) +
                                     " bytes); use a shorter path for the data directory");
  // The store's lock has been taken: whatever stands here belongs to a process that is gone.
  std::error_code ignored;
  std::filesystem::remove(socket, ignored);
  beast::error_code problem;
  window.acceptor.open(local(), problem);
  const auto old_mask = ::umask(0177);
  if (!problem)
    window.acceptor.bind(local::endpoint(socket.string()), problem);
  ::umask(old_mask);
  if (!problem)
    window.acceptor.listen(16, problem);
  if (problem)
    return fail(ec::io, "admin socket " + socket.string() + ": " + problem.message());
  return {};
}

status listen_on(listener<tcp>& window, const std::string& listen) {
  auto where = parse_listener(listen);
  if (!where)
    return std::unexpected(where.error());
  beast::error_code problem;
  const tcp::endpoint at(asio::ip::make_address(where->host), where->port);
  window.acceptor.open(at.protocol(), problem);
  if (!problem)
    window.acceptor.set_option(tcp::acceptor::reuse_address(true), problem);
  if (!problem)
    window.acceptor.bind(at, problem);
  if (!problem)
    window.acceptor.listen(16, problem);
  if (problem)
    return fail(ec::io, "cannot listen for HTTP at " + listen + ": " + problem.message());
  return {};
}
} // namespace

result<std::unique_ptr<admin_server>> admin_server::start(const std::filesystem::path& socket, const std::string& listen,
                                                          std::vector<admin_route> routes) {
  auto s = std::make_unique<state>();
  s->routes = std::move(routes);
  if (!listen.empty()) {
    if (const auto listens = listen_on(s->outside, listen); !listens)
      return std::unexpected(listens.error());
    s->port = s->outside.acceptor.local_endpoint().port();
    s->outside.run();
  }
  if (!socket.empty()) {
    if (const auto listens = listen_on(s->inside, socket); !listens)
      return std::unexpected(listens.error());
    s->path = socket;
    s->inside.run();
  }
  return std::unique_ptr<admin_server>(new admin_server(std::move(s)));
}

result<std::string> ask_admin(const std::filesystem::path& socket, const std::string& path, const std::string& body) {
  if (socket.string().size() > path_bytes_max)
    return fail(ec::configuration, "the path " + socket.string() + " is too long for a Unix socket");
  asio::io_context io;
  beast::basic_stream<local> stream(io);
  beast::error_code problem;
  stream.socket().connect(local::endpoint(socket.string()), problem);
  if (problem)
    return fail(ec::not_found, "no node answers at " + socket.string() + " (" + problem.message() +
                                 "); is the node running, and is --data its data directory?");
  request_type request{body.empty() ? http::verb::get : http::verb::post, path, 11};
  request.set(http::field::host, "signet");
  request.body() = body;
  request.prepare_payload();
  timeval patience_in{.tv_sec = answer_patience.count(), .tv_usec = 0};
  ::setsockopt(stream.socket().native_handle(), SOL_SOCKET, SO_RCVTIMEO, &patience_in, sizeof patience_in);
  http::write(stream, request, problem);
  beast::flat_buffer buffer;
  http::response_parser<http::string_body> parser;
  parser.body_limit(64U << 20);
  if (!problem)
    http::read(stream, buffer, parser, problem);
  if (problem && problem != http::error::end_of_stream)
    return fail(ec::io, "admin socket " + socket.string() + ": " + problem.message());
  auto& response = parser.get();
  if (http::to_status_class(response.result()) == http::status_class::client_error)
    if (const auto body = parse_json(response.body()); body.is_object()) {
      const auto why = read_json<admin::refusal>(body);
      return fail(static_cast<ec>(why.code), why.context);
    }
  if (response.result() != http::status::ok)
    return fail(ec::io, response.body());
  return response.body();
}

} // namespace signet
