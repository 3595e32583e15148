#include "tools/cli/show_status.hpp"

#include "tools/cli/output.hpp"

#include <iostream>
#include <nlohmann/json.hpp>

namespace signet::cli {
namespace {

std::string age_text(std::uint64_t s) {
  return s < 120 ? std::to_string(s) + " s" : s < 7'200 ? std::to_string(s / 60) + " min" : s < 172'800 ? std::to_string(s / 3'600) + " h"
                                                                                          : std::to_string(s / 86'400) + " days";
}

void print_tree(const nlohmann::json& node, int depth) {
  for (const auto& child : node.value("children", nlohmann::json::array())) {
    const auto state = child.value("state", "");
    std::cout << std::string(static_cast<std::size_t>(depth) * 2, ' ') << harmless(child.value("id", "")) << "  "
              << (state == "running" ? paint(colour::green, state) : paint(colour::yellow, harmless(state)));
    if (child.contains("files"))
      std::cout << "  files " << child.value("files", 0ULL);
    if (child.contains("active_actors"))
      std::cout << "  active actors " << child.value("active_actors", 0ULL);
    if (child.value("restarts", 0) > 0)
      std::cout << "  restarts " << child["restarts"] << ", last: " << harmless(child.value("last_reason", ""));
    std::cout << "\n";
    print_tree(child, depth + 1);
  }
}

} // namespace

void show_status(const nlohmann::json& picture, bool tree) {
  const auto replica = picture.value("replica", nlohmann::json::object());
  const auto sessions = picture.value("sessions", nlohmann::json::object());
  std::cout << "node " << harmless(picture.value("node", "")) << "  cluster " << harmless(picture.value("cluster", "")) << "\n"
            << "  role " << harmless(replica.value("role", "?")) << "  term " << replica.value("term", 0ULL) << "  log index "
            << replica.value("last_index", 0ULL) << "  applied " << replica.value("applied_index", 0ULL) << "\n"
            << "  connections " << picture.value("connections", nlohmann::json::object()).value("open", 0ULL) << "  sessions attached "
            << sessions.value("attached", 0ULL) << "  parked " << sessions.value("parked", 0ULL) << "  messages delivered "
            << sessions.value("delivered", 0ULL) << ", not acknowledged yet " << sessions.value("unacknowledged", 0ULL) << "\n"
            << "  disk free " << (replica.value("disk_free_bytes", 0ULL) >> 20) << " MiB  map used "
            << (replica.value("map_used_bytes", 0ULL) >> 20) << " MiB of " << (replica.value("map_bytes", 0ULL) >> 20) << " MiB  "
            << (picture.value("encrypted", false) ? "encrypted" : "not encrypted") << "\n";
  if (const auto store = picture.value("store", nlohmann::json::object()); store.contains("live_bytes")) {
    std::cout << "  live " << (store.value("live_bytes", 0ULL) >> 20) << " MiB";
    if (store.contains("full_in_s"))
      std::cout << ", grows by " << (store.value("bytes_per_day", 0ULL) >> 20) << " MiB a day: full in " << store.value("full_in_s", 0ULL) / 86'400 << " days";
    if (const auto beginning = replica.value("beginning_index", 0ULL); beginning != 0)
      std::cout << "; the log begins at " << beginning;
    for (const auto& each : replica.value("beginning_waits_for", nlohmann::json::array()))
      std::cout << "; its next beginning waits for " << harmless(each.value("node", ""));
    std::cout << "\n";
  }
  if (const auto seals = picture.value("seals", nlohmann::json::object()); seals.contains("age_s"))
    std::cout << "  sealed up to " << seals.value("size", 0ULL) << ", " << static_cast<std::uint64_t>(seals.value("age_s", 0.0)) << " s ago\n";
  if (const auto backup = picture.value("backup", nlohmann::json::object()); backup.contains("age_s"))
    std::cout << "  last backup " << age_text(static_cast<std::uint64_t>(backup.value("age_s", 0.0))) << " ago\n";
  for (const auto& bot : picture.value("bots", nlohmann::json::array()))
    std::cout << "  bot " << harmless(bot.value("name", "")) << (bot.value("paused", false) ? "  paused" : "") << "  turns "
              << bot.value("turns", 0ULL) << "  dead letters " << bot.value("dead_letters", 0ULL) << "\n";
  for (const auto& problem : picture.value("problems", nlohmann::json::array()))
    std::cout << "  " << paint(problem.value("urgent", false) ? colour::red : colour::yellow, harmless(problem.value("what", "")))
              << "; next: " << harmless(problem.value("next", "")) << "\n";
  if (tree)
    print_tree(picture.value("supervision", picture.value("tree", nlohmann::json::object())), 1);
}

} // namespace signet::cli
