#pragma once
// What a message says of its file (docs/protocol.md, 18.2), and the chunks of a private one.

#include "messages/envelope/file_tree.hpp"
#include "messages/util/safe_file_name.hpp"

namespace signet::client_core {

struct attachment_metadata {
  permalink owner;
  digest root;
  std::uint64_t size_bytes = 0; ///< before encryption
  digest key;                   ///< zero: in the clear
  std::string name, text;

  file_name stored() const { return {owner, root, key.is_zero() ? size_bytes : size_when_private(size_bytes)}; }
  std::uint32_t plain_chunk_bytes() const { return key.is_zero() ? chunk_bytes : private_chunk_bytes; }
  bytes lock(std::uint32_t chunk, bytes plain) const;
  result<bytes> unlock(std::uint32_t chunk, bytes_view locked) const;
};

std::string to_json_text(const attachment_metadata& metadata);
std::optional<attachment_metadata> parse_attachment_metadata(bytes_view body);

/// By the end of its name.
std::string media_type_of(std::string_view name);

} // namespace signet::client_core
