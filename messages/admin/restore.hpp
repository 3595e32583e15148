#pragma once
// POST /restore: ends the hold of a restored cluster.

#include "messages/admin/endpoint.hpp"

#include <map>

namespace signet::admin::restore {

struct waiting_bot {
  std::string name{};
  std::uint64_t due_timers{}, users_waiting{}; ///< at most counted_max each
  SIGNET_JSON_FIELDS(name, due_timers, users_waiting)
};
inline constexpr std::size_t counted_max = 10'000;

/// What going live would do.
struct plan {
  bool on_hold{};
  std::string waits_for{}; ///< empty: the cluster can go live
  std::uint64_t restored_to_ms{};
  std::vector<waiting_bot> bots{};
  std::map<std::string, std::string> retention{}; ///< the rules that delete something, with their TTLs
  std::vector<std::string> locations{};           ///< of the backups and the files
  std::map<std::string, std::string> variables{}; ///< the section [s3], which holds no secret
  std::string key_file{};
  SIGNET_JSON_FIELDS(on_hold, waits_for, restored_to_ms, bots, retention, locations, variables, key_file)
};

inline constexpr std::string_view path = "/restore";
inline constexpr endpoint<empty_object, plan> show{path, "plan"};
inline constexpr endpoint<empty_object, empty_object> go_live{path, "go-live"};

} // namespace signet::admin::restore
