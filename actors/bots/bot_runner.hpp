#pragma once
// BOT: runs one deployed bot. bot_core decides; this reads the store, proposes, keeps hosts and timers. One on every node for
// each bot; it works where the node leads surely (REPLICA says so) and is an executor for that one elsewhere. Under a supervisor: killed at any
// point and started again it claims the bot anew and goes on from what the log says.

#include "actors/bots/bot_core.hpp"
#include "actors/bots/hosting/bot_settings.hpp"
#include "actors/bots/hosting/executor.hpp"
#include "actors/bots/http/http_fetcher.hpp"
#include "actors/bots/hosting/remote_hosts.hpp"
#include "actors/bots/stored_bot.hpp"
#include "actors/supervision/supervisor.hpp"
#include "messages/actors.hpp"
#include "storage/lmdb/environment.hpp"
#include "storage/setup/cluster_keys.hpp"

#include <caf/stateful_actor.hpp>
#include <caf/typed_event_based_actor.hpp>

namespace signet {

/// A host has something to say.
struct bot_host_event { std::shared_ptr<std::vector<bot_event>> what; };
/// A program's own log.
struct bot_said { std::string line; };
struct bot_time_due { std::uint64_t order = 0; };
/// What the program has said last, as JSON: [{"number", "time_ms", "line"}].
struct bot_log_asked {};
struct bot_frame_arrived { std::string node; executor_frame frame; };
/// To be run on the runner's thread.
struct bot_task { std::function<void()> run; };

} // namespace signet

CAF_BEGIN_TYPE_ID_BLOCK(signet_bots, first_custom_type_id + 300)
CAF_ADD_TYPE_ID(signet_bots, (signet::bot_host_event))
CAF_ADD_TYPE_ID(signet_bots, (signet::bot_said))
CAF_ADD_TYPE_ID(signet_bots, (signet::bot_time_due))
CAF_ADD_TYPE_ID(signet_bots, (signet::bot_log_asked))
CAF_ADD_TYPE_ID(signet_bots, (signet::bot_frame_arrived))
CAF_ADD_TYPE_ID(signet_bots, (signet::bot_task))
CAF_END_TYPE_ID_BLOCK(signet_bots)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(signet::bot_host_event)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(signet::bot_said)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(signet::bot_time_due)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(signet::bot_log_asked)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(signet::bot_frame_arrived)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(signet::bot_task)

namespace signet {

using bot_actor = caf::typed_actor<
  caf::reacts_to<inbox_advanced>,                       // FAN-OUT
  caf::reacts_to<identity_changed>,                     // FAN-OUT: deployed anew, or an order of the operator
  caf::reacts_to<sessions_changed>,                     // FAN-OUT, if the program wants presence
  caf::reacts_to<leadership>,                           // REPLICA
  caf::reacts_to<tick_atom>,                            // INTERNAL: look again for keys
  caf::reacts_to<bot_host_event>,                       // INTERNAL: HOST
  caf::reacts_to<bot_said>,                             // INTERNAL: HOST
  caf::reacts_to<bot_time_due>,                         // INTERNAL
  caf::reacts_to<bot_task>,                             // INTERNAL
  caf::reacts_to<bot_frame_arrived>,                    // LINKS
  caf::replies_to<drain_atom>::with<bool>,              // NODE: it is about to stop; true: no turn is at work here
  caf::replies_to<bot_log_asked>::with<std::string>,    // ADMIN
  caf::replies_to<status_asked>::with<std::string>>;    // ADMIN

class bot_state {
public:
  static inline const char* name = "bot";
  explicit bot_state(bot_actor::pointer self) : self_{self} {}
  /// Throws std::runtime_error if the keys are damaged: the supervisor tries again.
  void start(bot_services services, std::string bot_name);
  bot_actor::behavior_type make_behavior();

private:
  void prepare();
  void watch_sessions();
  void lead(const leadership& node);
  void sessions(const sessions_changed& news);
  void due(const bot_time_due& time);
  void said(const bot_said& what) { said_on(services_.node, what.line); }
  void said_on(const std::string& node, std::string line);
  void guarded(const std::function<void()>& work);

  // runner_peers.cpp
  void begin_placement();
  void tick_peers();
  void look_at_cluster();
  void hear(const bot_frame_arrived& what);
  bool drain();

  // runner_status.cpp
  std::string status() const;
  bot_picture status_with_loading_host() const;
  admin::cluster_runner_status cluster_status(const bot_picture& picture) const;

  void feed_pending();
  void look_at(bot_event& event);
  void feed(bot_event event);
  void row_is_bad(const storage::storage_failure& why);
  void carry_out(const propose_for_bot& order);
  void carry_out(const start_bot_host& order);
  void carry_out(const stop_bot_host& order);
  void carry_out(const check_bot_host& order) { remote_->check(order); }
  void carry_out(const run_bot_turn& order);
  void carry_out(const run_bot_step& order);
  /// Whether another system knows this trace.
  bool is_followed(const trace_context& trace) const;
  void carry_out(const answer_bot_checkpoint& order);
  void carry_out(const fetch_for_bot& order);
  void carry_out(const tell_of_bot& order);
  void carry_out(const wake_bot_at& order);
  void carry_out(const send_bot_progress& order);
  host_listener listener(std::uint64_t host);
  bool read_rows_for_host(bots::turn_request& turn, const bots::rows_wanted& wanted) const;

  bot_actor::pointer self_;
  bot_services services_;
  std::string name_;
  leadership leads_;
  std::string waits_because_;  // no keys yet; empty: it has some
  permalink who_;
  std::optional<bot_keys> keys_;
  std::unique_ptr<stored_bot> stored_;
  std::unique_ptr<bot_core> core_;
  std::deque<bot_event> events_;
  bool feeding_ = false;
  std::uint64_t times_ordered_ = 0;
  bool watches_ = false;
  wake_flag wake_;
  bot_log log_;
  std::optional<data_key> settings_key_;
  bot_settings settings_;
  std::uint64_t told_in_s_ = 0, told_ = 0;   // lines in the node's log, in this second
  std::unique_ptr<http_fetcher> fetcher_;
  std::optional<host_factory> factory_;
  std::optional<remote_hosts> remote_;    // both exist only if this node has peers
  std::optional<bot_executor> executor_;
  std::map<std::uint64_t, local_host> hosts_;  // last: their threads call us
};

bot_actor::behavior_type bot_runner(bot_actor::stateful_pointer<bot_state> self, bot_services services, std::string bot_name);

} // namespace signet
