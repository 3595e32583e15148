#pragma once
// NODE: the wiring, in data-path order. Owns the store, the actors and the listeners of one process.

#include "actors/supervision/signals.hpp"
#include "messages/ids.hpp"
#include "storage/setup/settings.hpp"

#include <memory>

namespace signet {

struct node_options {
  bool found_if_absent = false;  ///< make a new cluster of one where no store stands; else not_found
  std::filesystem::path config;  ///< cluster.conf, to read it again; empty: never
  bool is_open_by_default = false;  ///< a new cluster without cluster.admission admits anyone
};

class node {
public:
  /// Opens the store, starts the actors, listens. Errors say what to do next: configuration (also: no store), locked,
  /// wrong_format, corrupt, io.
  static result<std::unique_ptr<node>> start(const node_settings& settings, const node_options& options);
  /// Drains, if stop() was not called.
  ~node();

  struct listening_at {
    std::string url;  ///< mqtt://127.0.0.1:1883
    std::uint16_t port = 0;
  };
  /// Empty while joining.
  std::vector<listening_at> listening() const;
  /// URL of the web console; empty: [admin] listen is not set.
  std::string console() const;
  /// A new link that also shows invocations; empty if the console is not on loopback.
  std::string console_link();
  /// Has no server id yet, or no leader since it has one: takes no clients.
  bool joining() const;
  /// It was restored, and waits for signet cluster go-live.
  bool is_on_hold() const;
  /// Whether the cluster admitted by invitation when this node started, and no invitation had ever been made.
  bool lacks_invitations() const { return lacks_invitations_; }
  struct hosted_bot {
    std::string name;
    permalink who;
  };
  std::vector<hosted_bot> bots() const;
  const cluster_id& cluster() const;
  const public_key& node_key() const;

  /// Blocks until stop is asked for by SIGTERM or SIGINT, or until the actors have given up. The exit code: 0, or 70.
  /// SIGHUP reloads. The caller has blocked these signals in all threads (block_stop_signals) before start().
  int wait();
  /// Says goodbye to the clients, writes what is gathered, stops the actors. Idempotent.
  void stop();

private:
  struct state;
  explicit node(std::unique_ptr<state> s);
  std::unique_ptr<state> state_;
  bool lacks_invitations_ = false;
};

} // namespace signet
