#pragma once
// ADMIN: HTTP, in two windows.
//   DATA/admin.sock   Unix socket, mode 0600, peers of the same user or root only: everything below
//   [admin] listen    TCP, off by default, no login: only what is marked *
//
//   GET  /        *  the console, a page that draws /status; see console.hpp
//   GET  /status  *  JSON: everything. Names of nodes and bots, numbers, and this program's own words; no people, no contents
//   GET  /healthz *  200 while the replica's loop turns, else 503
//   GET  /readyz *   200 while clients are served, else 503; the body says why
//   GET  /metrics *  Prometheus text; no identities
//   POST ...         the routes that answers_of lists in routes.cpp: JSON, or {"error", "code", "context"} with the status 409.
//                    A request that is nested too deeply gets 400, and one of more than 1 MiB gets 413
// / and /status are answered under an address, localhost or signet (see is_ours), orders only to who is no browser.
// With curl: curl --unix-socket DATA/admin.sock http://signet/status

#include "messages/errors.hpp"

#include <filesystem>
#include <functional>
#include <map>
#include <memory>

namespace signet {

/// Each may block for seconds, not longer than the patience of ask_admin. Each window has a thread for `alive` and `ready`, which are
/// not to wait for the others, and one for the others: so up to four threads call at a time.
struct admin_answers {
  std::function<result<std::string>()> status;       ///< JSON text; an error: 503
  std::function<std::pair<bool, std::string>()> alive;
  std::function<std::pair<bool, std::string>()> ready;
  std::function<result<std::string>()> metrics;      ///< likewise
  /// The POST routes by path, from JSON to JSON. The server has checked the limits of the request.
  std::map<std::string, std::function<result<std::string>(const std::string&)>> commands{};
};

/// Owns two threads for each window.
class admin_server {
public:
  /// Replaces a socket left behind by a dead process; `socket` empty: no such window. `listen`: host:port, empty: no TCP window.
  /// Errors: configuration, io.
  static result<std::unique_ptr<admin_server>> start(const std::filesystem::path& socket, const std::string& listen,
                                                     admin_answers answers);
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
