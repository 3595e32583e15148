#pragma once
// The user and group id of a bot's processes on a node that runs as root.
//
// The id is derived from the bot's name, so it is the same at every start. It lies in a range that Debian, systemd and
// the usual directory services do not allocate from, and ids that this machine has assigned anyway are skipped.

#include "messages/errors.hpp"

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace signet {

/// The ids in [first, end).
struct id_range {
  std::uint64_t first = 0, end = 0;
  bool contains(std::uint64_t id) const { return id >= first && id < end; }
};

/// Above the ranges of subordinate ids, containers and SSSD, and below 2^31, which some programs read as negative.
inline constexpr id_range bot_ids{0x7800'0000, 0x7c00'0000};
/// For a container that maps only 65,536 ids. It lies between two ranges of systemd.
inline constexpr id_range bot_ids_of_16_bits{60'706, 61'184};

/// What a machine says about ids. The texts have the format of /proc/self/uid_map and of /etc/subuid.
struct id_assignments {
  std::string user_map, group_map;
  std::string subordinate_ids;                    ///< of users and of groups
  std::function<bool(std::uint32_t)> has_account; ///< whether a user or a group has this id
};

/// Errors: configuration, if no id is free.
result<std::uint32_t> choose_bot_user(std::string_view bot, const id_assignments& machine);
/// The same for this machine.
result<std::uint32_t> sandbox_user(std::string_view bot);

} // namespace signet
