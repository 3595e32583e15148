#pragma once
// POST /backup: records in the log that a backup was taken, so that every node knows the age of the newest one.

#include "messages/admin/endpoint.hpp"

namespace signet::admin::backup {

struct record_request {
  std::uint64_t index{}, files_missing{};
  SIGNET_JSON_FIELDS(index, files_missing)
};

inline constexpr std::string_view path = "/backup";
inline constexpr endpoint<record_request, empty_object> record{path};

} // namespace signet::admin::backup
