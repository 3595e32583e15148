// The runner's part in placement. On the leader it has remote_hosts, and elsewhere it is an executor.
#include "actors/bots/bot_runner.hpp"
#include "storage/metadata/rows.hpp"
#include "storage/views/read.hpp"

#include <caf/actor_cast.hpp>

namespace signet {

void bot_state::begin_placement() {
  remote_.emplace(services_, name_, log_,
                  [this](const std::string& node, std::string line) { said_on(node, std::move(line)); });
  executor_.emplace(services_, name_, *factory_, log_, [runner = self_->address()](std::function<void()> task) {
    caf::anon_send(caf::actor_cast<bot_actor>(runner), bot_task{std::move(task)});
  });
  guarded([this] { tick_peers(); });
}

void bot_state::tick_peers() {
  self_->delayed_send(self_, executor_tick, bot_task{[this] { tick_peers(); }});
  executor_->tick();
  look_at_cluster();
}

void bot_state::look_at_cluster() {
  executor_->follow(leads_.term);
  remote_->lead(leads_.surely ? leads_.term : 0);
  if (leads_.surely) {
    remote_hosts::cluster_view cluster;
    {
      const auto txn = services_.store->read();
      const auto release = storage::find_release(txn, who_);
      cluster.is_trusted = release && release->program.is_zero();
      if (const auto found = storage::find_members(txn); found && release) // a removed bot has no sessions
        for (const auto& member : found->members)
          if (member.address != services_.node)
            cluster.members.push_back(member.address);
    }
    remote_->tick(cluster, to_json_text(cluster_status(status_with_loading_host())));
  }
  feed_pending();
}

void bot_state::hear(const bot_frame_arrived& what) {
  if (!remote_)
    return;
  if (what.frame.to_executor)
    return executor_->receive(what.node, what.frame);
  remote_->receive(what.node, what.frame);
  feed_pending();
}

bool bot_state::drain() {
  feed(bot_drains{});
  const bool has_no_hosts = !executor_ || executor_->drain();
  return has_no_hosts && (!core_ || core_->picture().is_idle);
}

} // namespace signet
