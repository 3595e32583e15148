#pragma once
// A verified message of an account's inbox, and its form in JSON.

#include "clients/cpp/inbox.hpp"
#include "gateway/accounts/settings.hpp"

namespace signet::gateway {

using message_id = client_core::inbox::entry_key;
/// The link, followed by "-POSITION" for an entry of which the node has only a reference.
std::string id_text(const message_id& id);
std::optional<message_id> parse_message_id(std::string_view text);

struct received {
  message_id id;
  clients::message message;
  permalink author; ///< zero for a reference
  std::string from; ///< the author's name, or else its permalink
  /// By the cluster's time, which the gateway's wall clock may not show.
  client_core::deadline expires = client_core::deadline::max();

  /// The same by that wall clock, which shows `wall` at `now`. 0: never.
  wall_ms local_expiry(client_core::deadline now, wall_ms wall) const;
  /// A restored key or a later release could read it, so a reader that gets only the notice must not acknowledge it.
  bool may_become_readable() const;
  /// Of memory, roughly.
  std::size_t size_bytes() const { return 512 + message.body.size(); }
};
using received_ptr = std::shared_ptr<const received>;

/// With whom a stored copy of it is erased: the subject to whom it is addressed, or else its author.
permalink person_of_reply(const account_config& account, const received& reply);
/// On which MQTT clients get it.
std::string topic_of(const account_config& account, const received& message);
/// One line. A message that has expired by now has no contents.
std::string message_json(const account_config& account, const received& what);

/// The last part of the URL of a file: its attachment metadata, encrypted for the account because it may hold a key.
std::string make_file_token(const account_config& account, const clients::attachment& file,
                            std::string_view media_type);
/// The `text` of the result is the media type.
std::optional<client_core::attachment_metadata> open_file_token(const account_config& account, std::string_view token);

} // namespace signet::gateway
