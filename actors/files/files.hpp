#pragma once
// FILES: the actor in which the file service works, on a thread of its own. Whatever it does with the disk holds up no
// message.

#include "actors/files/census_board.hpp"
#include "actors/files/service.hpp"
#include "messages/actors.hpp"

#include <caf/actor_addr.hpp>
#include <mutex>

namespace signet {

class bot_file_access;
class node_clock;
class peering;
struct node_settings;

/// How everybody reaches it, whichever actor it is now. Thread-safe.
class file_service_handle {
public:
  file_service_handle() = default;
  explicit file_service_handle(const node_settings& settings);

  /// A job is destroyed without running if the actor fails first. Whoever waits for an answer uses answer_or_else.
  using job = std::function<void(file_service&, bot_file_access&)>;
  void post(job what) const;
  /// The actor looks for work, such as a census that was asked for.
  void wake() const;
  void lead_to(caf::actor_addr actor);
  void listen_to(peering& peers) const;

  /// For a change of the members. `disk`: the store of this node.
  storage::file_answer judge(const storage::file_guard_request& question, const storage::environment& disk,
                             steady_ms now);

  census_board census;
  /// Tickets for HTTP hold at this process only.
  const data_key ticket_key = data_key::generate(system_random());
  /// See bot_access.hpp.
  const std::filesystem::path lent_in{};

private:
  caf::actor_addr current() const;

  mutable std::mutex mutex_;
  caf::actor_addr actor_;
};

struct file_services {
  const node_settings& settings;
  const storage::environment& disk;
  const node_clock& clock;
  peering* peers; ///< null: this node stands alone
  replica_actor replica;
  std::shared_ptr<file_service_handle> handle;
  std::function<void(const std::string&)> fail_stop;
};
/// It also answers status_asked.
caf::actor spawn_files(caf::actor_system& system, const file_services& services);

} // namespace signet
