#pragma once
// What a running node owns. For node.cpp, which starts and stops it, and node_tree.cpp.

#include "actors/admin/actor_exports.hpp"
#include "actors/admin/admin_server.hpp"
#include "actors/admin/backup_schedule.hpp"
#include "actors/admin/console_links.hpp"
#include "actors/admin/gateway_process.hpp"
#include "actors/admin/growth_watch.hpp"
#include "actors/admin/live_settings.hpp"
#include "actors/admin/program_uploads.hpp"
#include "actors/admin/reader_watch.hpp"
#include "actors/admin/remote_commands.hpp"
#include "actors/admin/space_reclaimer.hpp"
#include "actors/bots/bots.hpp"
#include "actors/bots/hosting/release_loader.hpp"
#include "actors/bots/hosting/replay_hosts.hpp"
#include "actors/clock/node_clock.hpp"
#include "actors/files/files.hpp"
#include "actors/healing/store_watch.hpp"
#include "actors/links/peering.hpp"
#include "actors/listeners/client_listeners.hpp"
#include "actors/node.hpp"
#include "actors/push/push_service.hpp"
#include "actors/requests/bot_query.hpp"
#include "actors/retention/reaper.hpp"
#include "actors/session/admission.hpp"
#include "actors/session/session.hpp"
#include "actors/supervision/caf_config.hpp"
#include "actors/supervision/service_manager.hpp"
#include "storage/cluster/replicator.hpp"

#include <caf/actor_system.hpp>

namespace signet {

using child_specs = std::vector<supervision::child_spec>;

struct node::state {
  explicit state(const node_settings& from) : settings{from}, config{from.threads} {}

  node_settings settings;
  cluster_id cluster;
  std::shared_ptr<const signing_key> key, sealing_key;
  std::shared_ptr<storage::replicator> store;
  std::unique_ptr<node_clock> clock;
  std::optional<restore_gate> restored;
  space_reclaimer reclaimer;
  std::unique_ptr<peering> peers;          // null: this node stands alone
  std::unique_ptr<store_watch> disk_watch; // null: nobody could heal what it finds
  reader_watch readers;
  growth_watch growth;
  backup_schedule backups;
  std::atomic<bool> awaits_admission{false};
  console_links links;
  program_uploads uploads;
  actor_exports exports;
  release_loader loader{[this] { return services_of_bots(); }};
  replay_hosts replays{[this] { return services_of_bots(); }};
  std::shared_ptr<admission> gate;
  std::shared_ptr<session_counts> sessions = std::make_shared<session_counts>();
  std::shared_ptr<unwritten> beside_log = std::make_shared<unwritten>();
  std::shared_ptr<signal_board> signals = std::make_shared<signal_board>([this](bytes_view signal) {
    if (peers)
      peers->say(aside::signal, signal);
  });
  std::shared_ptr<file_service_handle> files = std::make_shared<file_service_handle>(settings);
  std::shared_ptr<query_service_handle> queries = std::make_shared<query_service_handle>();
  std::shared_ptr<remote_command_handle> commands = std::make_shared<remote_command_handle>();
  std::shared_ptr<push_service> push = std::make_shared<push_service>(settings);
  caf_config config;
  std::optional<caf::actor_system> system;
  supervision::directory services, bot_runners;
  supervision::supervisor_actor root;

  trusted_bots trusted = built_in_bots();
  std::vector<node::hosted_bot> hosted;
  client_listeners door;
  std::optional<live_settings> live;

  service_manager manager = service_manager::from_environment();
  std::unique_ptr<admin_server> admin;
  std::optional<remote_commands> remote;
  gateway_process gateway;
  std::atomic<bool> stopping{false}, gave_up{false};
  bool stopped = false;

  child_specs tree();
  child_specs background();
  child_specs jobs();
  /// Whether this node is the one that makes requests to the outside.
  bool leads_live_cluster();
  bot_services services_of_bots();
  supervision::child_spec bots();
  child_specs clients();
  child_specs listed(child_specs specs);
  caf::actor open_listeners(supervision::starting& at);
  replica_actor the_replica() const { return services.find<replica_actor>("replica"); }
  security_actor the_security() const { return services.find<security_actor>("security"); }
  fanout_actor the_fanout() const { return services.find<fanout_actor>("fan-out"); }
  running_node running() {
    return {settings, cluster,     *key,    store->store(), trusted, *clock,  door,     peers.get(), disk_watch.get(),
            readers,  growth,      *live,   stopping,       *system, root,    services, *files,      *restored,
            *queries, bot_runners, backups, links,          *push,   uploads, loader,   replays,     exports};
  }
  void look_at_clocks();
  /// Trusted programs that this node deploys by itself.
  std::vector<std::string> wanted_bots() const {
    std::vector<std::string> out;
    for (const auto& [name, bot] : trusted)
      if (name != "echo" || settings.echo_bot)
        out.push_back(name);
    return out;
  }
};

} // namespace signet
