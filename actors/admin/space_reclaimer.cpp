#include "actors/admin/space_reclaimer.hpp"

#include "actors/admin/cluster_route.hpp"
#include "actors/admin/node_status.hpp"
#include "actors/clock/node_clock.hpp"
#include "actors/healing/compaction_request.hpp"
#include "messages/admin/cluster.hpp"
#include "storage/replica/disk_reserve.hpp"
#include "storage/tables/tables.hpp"

#include <spdlog/spdlog.h>

namespace signet {
namespace {

constexpr std::uint64_t reclaimed_bytes_min = 4 << 20, reclaim_again_ms = 10'000, reclaim_after_failure_ms = 600'000;

/// Whether new messages are refused for lack of space, and would not be after a compaction.
bool is_full_of_free_pages(const running_node& at) {
  const auto size = at.store.measure();
  const auto& rules = at.settings.storage;
  const auto reserve_bytes = static_cast<std::uint64_t>(rules.free_bytes_min);
  const auto percent = static_cast<unsigned>(rules.free_percent_min);
  const auto disk_reserve = storage::disk_reserve_bytes(size.disk_bytes, reserve_bytes, percent);
  const auto live = at.store.read().live_bytes(storage::all_tables());
  const auto free_inside = size.map_used_bytes - std::min(size.map_used_bytes, live);
  if (free_inside < std::max(reclaimed_bytes_min, size.map_used_bytes / 8) || size.disk_free_bytes < 2 * live ||
      size.disk_free_bytes + free_inside < disk_reserve)
    return false;
  const bool may_be_full =
      size.disk_free_bytes < disk_reserve || size.map_used_bytes + reserve_bytes + (2 << 20) > size.map_bytes;
  if (!may_be_full)
    return false;
  const auto replica = query_replica(at);
  return replica.is_present && replica.room != "fine";
}

} // namespace

void space_reclaimer::poll(const running_node& at) {
  const auto now = at.clock.steady();
  const auto request = compaction_request_path(at.settings.data);
  std::error_code ignored;
  if (!is_compacting_ &&
      (now < next_attempt_ || !(std::filesystem::exists(request, ignored) || is_full_of_free_pages(at))))
    return;
  const auto said =
      handle_cluster(at, admin::request_text(is_compacting_ ? admin::cluster::compacting : admin::cluster::compact));
  is_compacting_ = said && read_json_text<admin::cluster::compaction>(*said).runs;
  if (is_compacting_)
    return;
  next_attempt_ = now + (said ? reclaim_again_ms : reclaim_after_failure_ms);
  if (said)
    std::filesystem::remove(request, ignored);
  else
    spdlog::warn("compaction_failed reason=\"{}\" next=\"free some disk space, then run: signet compact\"",
                 render(said.error()));
}

} // namespace signet
