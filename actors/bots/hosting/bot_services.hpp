#pragma once

#include "actors/bots/hosting/executor_session.hpp"
#include "actors/bots/process/trusted_bots.hpp"
#include "actors/bots/scheduler/scheduler_context.hpp"
#include "actors/supervision/directory.hpp"
#include "messages/actors.hpp"
#include "storage/lmdb/environment.hpp"
#include "storage/setup/cluster_keys.hpp"

namespace signet {

/// What every bot of a node shares. Pointers outlive the bots.
struct bot_services {
  const storage::environment* store = nullptr;
  replica_actor replica;
  fanout_actor fanout;
  key_folder keys;
  std::string launcher = "/proc/self/exe";               ///< a signet binary, for hosts in a process of their own
  std::shared_ptr<class file_service_handle> files{};    ///< null: bots get none
  std::shared_ptr<class query_service_handle> queries{}; ///< null: handlers cannot run queries
  std::string node{};                                    ///< its name
  peer_sender send_to_peer{};                            ///< empty: this node stands alone
  supervision::directory* runners = nullptr; ///< where they are listed by the name of their bot; null: nowhere
  const trusted_bots* trusted = nullptr;
  bool is_encrypted = false;                                ///< the store is, so no program may be unpacked on a disk
  bool exports_spans = false, keeps_error_messages = false; ///< see node_settings
  std::function<void(const permalink& to, bytes_view payload)> send_progress{}; ///< may be empty
  clock_source* clock = &system_clock();
  random_source* random = &system_random();
  std::chrono::milliseconds propose_timeout{10'000};
  /// A bot waits for processes to end, and a trusted one for its handlers: nobody else shall wait for that.
  bool own_threads = false;
  bot_rules rules;
  /// Called when a row of the store is not what was written; must end the process.
  std::function<void(const std::string&)> fail_stop;
};

} // namespace signet
