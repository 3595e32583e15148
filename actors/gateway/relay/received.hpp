#pragma once
// A verified message of an account's inbox, and its form in JSON.

#include "actors/gateway/accounts/settings.hpp"
#include "clients/cpp/inbox.hpp"

namespace signet::gateway {

using message_id = client_core::inbox::entry_key;
/// The link, followed by "-POSITION" for an entry of which the node has only a reference.
std::string id_text(const message_id& id);
std::optional<message_id> parse_message_id(std::string_view text);

struct received {
  message_id id;
  clients::message message;
  permalink author;  ///< zero for a reference
  std::string from;  ///< the author's name, or else its permalink
  wall_ms expires{}; ///< 0: never

  /// Of memory, roughly.
  std::size_t size_bytes() const { return 512 + message.body.size(); }
};
using received_ptr = std::shared_ptr<const received>;

/// One line. A message that has expired by now has no contents.
std::string message_json(const account_config& account, const received& what);

/// The last part of the URL of a file: its attachment metadata, encrypted for the account because it may hold a key.
std::string make_file_token(const account_config& account, const clients::attachment& file,
                            std::string_view media_type);
/// The `text` of the result is the media type.
std::optional<client_core::attachment_metadata> open_file_token(const account_config& account, std::string_view token);

} // namespace signet::gateway
