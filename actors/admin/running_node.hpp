#pragma once
// The parts of a running node that the admin routes use.

#include "actors/bots/process/trusted_bots.hpp"
#include "actors/supervision/directory.hpp"
#include "messages/envelope/keys.hpp"
#include "storage/lmdb/environment.hpp"
#include "storage/setup/settings.hpp"

#include <atomic>

namespace signet {

class actor_exports;
class backup_schedule;
class file_service_handle;
class client_listeners;
class console_links;
class growth_watch;
class live_settings;
class node_clock;
class peering;
class program_uploads;
class push_service;
class query_service_handle;
class reader_watch;
class release_loader;
class replay_hosts;
class restore_gate;
class store_watch;

/// How long an actor may take to say how it is, and to write what it has gathered.
inline constexpr std::chrono::seconds status_timeout{2}, drain_timeout{5};

struct running_node {
  const node_settings& settings;
  const cluster_id& cluster;
  const signing_key& key;
  const storage::environment& store;
  const trusted_bots& trusted;
  node_clock& clock;
  const client_listeners& listeners;
  peering* peers;                ///< null: it stands alone
  const store_watch* disk_watch; ///< null: nobody could heal what it finds
  const reader_watch& readers;
  const growth_watch& growth;
  live_settings& live;
  const std::atomic<bool>& stopping;
  caf::actor_system& system;
  const supervision::supervisor_actor& root;
  const supervision::directory& services;
  file_service_handle& files;
  const restore_gate& restored;
  const query_service_handle& queries;
  const supervision::directory& bot_runners; ///< by the name of the bot
  const backup_schedule& backups;
  console_links& links;
  const push_service& push;
  program_uploads& uploads;
  release_loader& loader;
  replay_hosts& replays;
  actor_exports& exports;

  caf::actor child(const char* id) const { return services.find(id); }
};

} // namespace signet
