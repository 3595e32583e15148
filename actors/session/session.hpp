#pragma once
// SESSION: one actor for each connection. Receives, asks session_core, does what it says. Lives as long as its
// connection: it ends after link_lost, or after it has closed the link itself.

#include "actors/session/signal_board.hpp"
#include "actors/files/files.hpp"
#include "actors/session/counts.hpp"
#include "actors/session/messages.hpp"
#include "actors/session/settings.hpp"
#include "actors/delivery/unwritten.hpp"
#include "messages/seams.hpp"

#include <caf/fwd.hpp>

#include <functional>
#include <memory>

namespace signet {

class push_service;

class admission;
class query_service_handle;
class remote_command_handle;
class signing_key;
namespace storage {
class environment;
}

/// What a session needs; shared by all of them, and immutable. What stands here by reference outlives the actors.
struct session_services {
  session_settings settings;
  const storage::environment* disk = nullptr;  ///< for short read transactions
  senders_actor senders;
  replica_actor replica;
  fanout_actor fanout;
  cursors_actor cursors;
  security_actor security;
  session_registry_actor registry;
  verifier_actor verifier;
  std::function<prover_actor()> prover;      ///< as it is now: it restarts without the sessions
  std::function<reporter_actor()> reporter;  ///< likewise
  std::shared_ptr<const signing_key> node_key;
  cluster_id cluster;
  std::shared_ptr<admission> gate;
  std::shared_ptr<session_counts> counts = std::make_shared<session_counts>();
  std::shared_ptr<unwritten> beside_log = std::make_shared<unwritten>();
  std::shared_ptr<signal_board> signals = std::make_shared<signal_board>();
  std::shared_ptr<file_service_handle> files = std::make_shared<file_service_handle>();
  std::shared_ptr<query_service_handle> queries;  ///< null: this node answers none
  std::shared_ptr<remote_command_handle> commands;  ///< null: this node takes none
  std::shared_ptr<push_service> push;             ///< null: Web Push is off
  clock_source* clock = &system_clock();
  std::function<wall_ms()> doubted_time{};  ///< see session_reads; thread-safe
  random_source* random = &system_random();
};
using session_services_ptr = std::shared_ptr<const session_services>;

/// Spawns the session of a connection that was just accepted. It says by client_link::allow when reading may begin.
/// The caller sends it packets_arrived, packets_malformed and link_lost; after link_lost, or once the link is closed,
/// nothing more, and lets the handle go. Any thread.
caf::actor spawn_session(caf::actor_system& system, session_services_ptr services, client_link_ptr link);

} // namespace signet
