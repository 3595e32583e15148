#include "tools/cli/node/show_status.hpp"

#include "tools/cli/output.hpp"

#include <iostream>

namespace signet::cli {
namespace {

std::string age_text(std::uint64_t s) {
  return s < 120 ? std::to_string(s) + " s" : s < 7'200 ? std::to_string(s / 60) + " min" : s < 172'800 ? std::to_string(s / 3'600) + " h"
                                                                                          : std::to_string(s / 86'400) + " days";
}

void print_tree(const std::vector<admin::supervised_child>& children, int depth) {
  for (const auto& child : children) {
    const auto state = child.state;
    std::cout << std::string(static_cast<std::size_t>(depth) * 2, ' ') << harmless(child.id) << "  "
              << (state == "running" ? paint(colour::green, state) : paint(colour::yellow, harmless(state)));
    if (child.files)
      std::cout << "  files " << *child.files;
    if (child.active_actors)
      std::cout << "  active actors " << *child.active_actors;
    if (child.restarts > 0)
      std::cout << "  restarts " << child.restarts << ", last: " << harmless(child.last_reason);
    std::cout << "\n";
    print_tree(child.children, depth + 1);
  }
}

} // namespace

void show_status(const admin::node_status& picture, bool tree) {
  const auto& replica = picture.replica.values;
  const auto sessions = values_of(picture.services.sessions);
  std::cout << "node " << harmless(picture.node) << "  cluster " << harmless(picture.cluster) << "\n"
            << "  role " << (replica.is_present ? harmless(replica.role) : "?") << "  term " << replica.term << "  log index "
            << replica.last_index << "  applied " << replica.applied_index << "\n"
            << "  connections " << (picture.connections ? picture.connections->open : 0) << "  sessions attached "
            << sessions.attached << "  disconnected " << sessions.parked << "  messages delivered "
            << sessions.delivered << ", not acknowledged yet " << sessions.unacknowledged << "\n"
            << "  disk free " << (replica.disk_free_bytes >> 20) << " MiB  store uses "
            << (replica.map_used_bytes >> 20) << " MiB of " << (replica.map_bytes >> 20) << " MiB  "
            << (picture.encrypted ? "encrypted" : "not encrypted") << "\n";
  if (const auto& store = picture.store) {
    std::cout << "  live " << (store->live_bytes >> 20) << " MiB";
    if (store->full_in_s)
      std::cout << ", grows by " << (store->bytes_per_day.value_or(0) >> 20) << " MiB a day: full in " << *store->full_in_s / 86'400 << " days";
    if (const auto base_snapshot = replica.beginning_index; base_snapshot != 0)
      std::cout << "; snapshot at log index " << base_snapshot;
    for (const auto& each : replica.beginning_waits_for)
      std::cout << "; the next snapshot waits for " << harmless(each.node);
    std::cout << "\n";
  }
  if (const auto& seals = picture.seals; seals && seals->age_s)
    std::cout << "  sealed up to " << seals->size << ", " << static_cast<std::uint64_t>(*seals->age_s) << " s ago\n";
  if (const auto& backup = picture.backup)
    std::cout << "  last backup " << age_text(static_cast<std::uint64_t>(backup->age_s)) << " ago\n";
  if (const auto bucket = values_of(picture.services.files).bucket)
    std::cout << "  " << files_text(bucket->stored) << " in " << harmless(bucket->location) << "  cache " << (bucket->cache_bytes >> 20)
              << " MiB" << (bucket->mode == "bucket" ? "" : "; new files are stored on the nodes' disks") << "\n";
  for (const auto& bot : picture.bots)
    std::cout << "  bot " << harmless(bot.name) << (bot.paused ? "  paused" : "") << "  turns "
              << bot.turns << "  dead letters " << bot.dead_letters << "  failed invocations " << bot.failed_invocations << "\n";
  for (const auto& problem : picture.problems)
    std::cout << "  " << paint(problem.urgent ? colour::red : colour::yellow, harmless(problem.what))
              << "; next: " << harmless(problem.next) << "\n";
  if (tree && picture.supervision)
    print_tree(picture.supervision->children, 1);
}

} // namespace signet::cli
