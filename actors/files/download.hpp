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
};
/// The path of its URL.
std::string path_of(const file_service_handle& handle, const file_ticket& ticket);

/// Bytes [first, end) of a file of this size that a Range header asks for. Nothing: all, as if there were none. Empty:
/// it lies outside.
std::optional<std::pair<std::uint64_t, std::uint64_t>> read_range(std::string_view header, std::uint64_t size);

/// Null: this request is not for a file.
http_parts answer_download(const std::shared_ptr<file_service_handle>& handle, bytes_view request);

} // namespace signet
