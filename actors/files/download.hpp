#pragma once
// Files over HTTP, for who has a ticket (docs/protocol.md, 18.4).

#include "actors/bridge/link.hpp"
#include "actors/files/files.hpp"

namespace signet {

inline constexpr std::uint64_t ticket_ttl_ms = 600'000;

struct file_ticket {
  digest file;
  permalink who;
  public_key device;
  steady_ms ends{};
  std::string media_type;
  std::string name; ///< empty: the response names no file
};
/// The path of its URL.
std::string path_of(const file_service_handle& handle, const file_ticket& ticket);

/// Null: this request is not for a file.
http_parts answer_download(const std::shared_ptr<file_service_handle>& handle, bytes_view request);

} // namespace signet
