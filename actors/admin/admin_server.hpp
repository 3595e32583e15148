#pragma once
// ADMIN: HTTP, in two windows.
//   DATA/admin.sock   Unix socket, mode 0600, peers of the same user or root only: all routes
//   [admin] listen    TCP, off by default, no login: the routes whose exposure allows it
//
// The routes are listed in routes.cpp. Both windows also serve the console at /, a page that draws /status; see console.hpp.
// A POST route answers with JSON, or with admin::refusal and the status 409. A request that is nested too deeply gets 400, one of
// more than 1 MiB gets 413, and one from a browser gets 403. A GET route that fails answers with a line of text and the status 503.
// With curl: curl --unix-socket DATA/admin.sock http://signet/status

#include "messages/errors.hpp"

#include <filesystem>
#include <functional>
#include <memory>
#include <vector>

namespace signet {

enum class http_method { get, post };

/// Who can reach a route.
enum class route_exposure {
  socket_only,
  with_link,    ///< also for a browser on this machine that has a link (console_links.hpp); such a route only reads
  local_names,  ///< also over TCP, if the Host header is an address or localhost; this prevents DNS rebinding
  any_name,     ///< also over TCP under any name, for load balancers and collectors
};

/// Each window has one thread of each kind, so up to four handlers run at a time.
enum class route_thread {
  immediate,  ///< does not wait behind slow requests
  worker,     ///< may block for seconds, but not longer than the patience of ask_admin
};

/// No member has a default, so a route that leaves one out does not compile.
struct route_spec {
  http_method method;
  std::string_view path;
  route_exposure exposure;
  route_thread thread;
  const char* content_type;
};

struct admin_route {
  route_spec spec;
  /// From the body of the request, whose limits the server has checked, to the body of the answer.
  std::function<result<std::string>(const std::string&)> handler;
  /// For route_exposure::with_link: whether this Authorization header is valid.
  std::function<bool(std::string_view)> admits{};
};

/// Owns two threads for each window.
class admin_server {
public:
  /// Replaces a socket left behind by a dead process; `socket` empty: no such window. `listen`: host:port, empty: no TCP window.
  /// Errors: configuration, io.
  static result<std::unique_ptr<admin_server>> start(const std::filesystem::path& socket, const std::string& listen,
                                                     std::vector<admin_route> routes);
  ~admin_server();
  /// Where the TCP window stands, for a port of 0; 0: nowhere.
  std::uint16_t port() const;

private:
  struct state;
  explicit admin_server(std::unique_ptr<state> s);
  std::unique_ptr<state> state_;
};

/// The client side: GET `path`, or POST when `body` is given. Errors: not_found (no such socket: is the node running?), io,
/// and what the node said.
result<std::string> ask_admin(const std::filesystem::path& socket, const std::string& path, const std::string& body = {});

} // namespace signet
