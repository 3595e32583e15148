#include "tools/cli/backup/erasure_export.hpp"

#include "storage/backup/restore_note.hpp"
#include "storage/metadata/running_writer.hpp"
#include "storage/retention/restores.hpp"
#include "storage/views/read.hpp"
#include "tools/cli/ask_node.hpp"

#include <algorithm>

namespace signet::cli {
namespace {

/// The list replaces the previous one, so that of a running node must have every erasure that was acknowledged.
status await_newest_erasures(const storage::environment& store, const std::string& data) {
  constexpr std::chrono::seconds catch_up_timeout{15};
  if (!storage::is_node_running(data))
    return {};
  return ask_commit_index(data).and_then([&](log_index committed) -> status {
    storage::await_applied(store, data, committed, catch_up_timeout);
    if (storage::read_applied(store.read()).index >= committed)
      return {};
    return fail_explained(ec::overloaded,
                          "cannot export the erasure list, because this node has not caught up with its cluster; "
                          "wait, or run the command on another node");
  });
}

/// Includes the erasures and revocations that a restore was given and the node has not yet written to its log.
result<storage::erasure_list> add_pending_erasures(storage::erasure_list list, const std::string& data,
                                                   bool is_on_hold) {
  return storage::read_restore_note(data).transform([&](const std::optional<storage::erasure_list>& note) {
    if (!note)
      return list;
    for (const auto& pending : note->erasures) {
      const auto is_same = [&](const auto& each) {
        return pending.what == erasure::kind::person ? each.what == pending.what && each.who == pending.who
                                                     : each == pending;
      };
      if (std::ranges::none_of(list.erasures, is_same))
        list.erasures.push_back(pending);
    }
    if (is_on_hold) {
      list.revoked.time = std::max(list.revoked.time, note->revoked.time);
      list.revoked.all.append_range(note->revoked.all);
    }
    return list;
  });
}

} // namespace

result<storage::erasure_list> export_current_erasures(const storage::environment& store, const std::string& data,
                                                      log_index after, const storage::erasure_list& earlier) {
  if (storage::find_cluster(store.read()).value_or(cluster_id{}).is_zero())
    return fail(ec::not_found,
                data + " contains no cluster log yet; use the data directory of a node that has joined the cluster");
  return await_newest_erasures(store, data).and_then([&] {
    const bool is_on_hold = storage::is_on_hold(store.read());
    return add_pending_erasures(storage::export_erasures(store, after, earlier), data, is_on_hold);
  });
}

} // namespace signet::cli
