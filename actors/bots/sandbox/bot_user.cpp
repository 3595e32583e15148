#include "actors/bots/sandbox/bot_user.hpp"

#include "messages/util/fnv1a.hpp"

#include <algorithm>
#include <cerrno>
#include <fstream>
#include <grp.h>
#include <pwd.h>
#include <sstream>

namespace signet {
namespace {

/// Bounds the number of lookups in the user database.
constexpr std::uint64_t id_candidates_max = 512;

std::vector<id_range> read_id_map(const std::string& text) {
  std::vector<id_range> ranges;
  std::istringstream numbers{text};
  for (std::uint64_t inside = 0, outside = 0, count = 0; numbers >> inside >> outside >> count;)
    ranges.push_back({inside, inside + count});
  return ranges;
}

std::vector<id_range> read_subordinate_ids(const std::string& text) {
  std::vector<id_range> ranges;
  std::istringstream lines{text};
  for (std::string line; std::getline(lines, line);) {
    std::istringstream fields{line.substr(line.find(':') + 1)};
    std::uint64_t first = 0, count = 0;
    if (char colon = 0; fields >> first >> colon >> count)
      ranges.push_back({first, first + count});
  }
  return ranges;
}

bool is_in_any(const std::vector<id_range>& ranges, std::uint64_t id) {
  return std::ranges::any_of(ranges, [&](const id_range& range) { return range.contains(id); });
}

std::string read_id_file(const char* path, const char* if_missing) {
  const std::ifstream file{path};
  if (!file)
    return if_missing;
  std::ostringstream text;
  text << file.rdbuf();
  return text.str();
}

bool has_user_or_group(std::uint32_t id) {
  char buffer[4'096];
  passwd user{}, *found_user = nullptr;
  group users{}, *found_group = nullptr;
  // ERANGE means that an entry exists, but does not fit the buffer.
  return ::getpwuid_r(id, &user, buffer, sizeof buffer, &found_user) == ERANGE || found_user != nullptr ||
         ::getgrgid_r(id, &users, buffer, sizeof buffer, &found_group) == ERANGE || found_group != nullptr;
}

std::string describe_ids(const id_range& range) {
  return std::to_string(range.first) + " to " + std::to_string(range.end - 1);
}

} // namespace

result<std::uint32_t> choose_bot_user(std::string_view bot, const id_assignments& machine) {
  const auto users = read_id_map(machine.user_map), groups = read_id_map(machine.group_map);
  const auto subordinate = read_subordinate_ids(machine.subordinate_ids);
  for (const auto& range : {bot_ids, bot_ids_of_16_bits}) {
    const auto size = range.end - range.first, preferred = fnv1a(bot) % size;
    for (std::uint64_t step = 0; step < std::min(size, id_candidates_max); ++step) {
      const auto id = static_cast<std::uint32_t>(range.first + (preferred + step) % size);
      if (is_in_any(users, id) && is_in_any(groups, id) && !is_in_any(subordinate, id) && !machine.has_account(id))
        return id;
    }
  }
  return fail(ec::configuration, "no user id is free for the bot; make the ids " + describe_ids(bot_ids) + " or " +
                                     describe_ids(bot_ids_of_16_bits) +
                                     " available, or run the node as a user other than root");
}

result<std::uint32_t> sandbox_user(std::string_view bot) {
  constexpr const char* all_ids = "0 0 4294967295"; // a kernel without user namespaces has no maps
  return choose_bot_user(bot,
                         {.user_map = read_id_file("/proc/self/uid_map", all_ids),
                          .group_map = read_id_file("/proc/self/gid_map", all_ids),
                          .subordinate_ids = read_id_file("/etc/subuid", "") + "\n" + read_id_file("/etc/subgid", ""),
                          .has_account = has_user_or_group});
}

} // namespace signet
