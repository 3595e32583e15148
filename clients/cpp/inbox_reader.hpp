#pragma once
// Reads an inbox over one connection: subscribes, verifies deliveries, and renews the reader's encryption keys.

#include "clients/cpp/author_verifier.hpp"
#include "clients/cpp/message_opener.hpp"
#include "clients/cpp/read_history.hpp"

namespace signet::client_core {

inline const std::string inbox_topic = "signet/v1/inbox", session_topic = "signet/v1/session";

/// Fails if this publish on `session_topic` says that the node has no majority. Such a node receives no new messages,
/// so a reader must leave it.
status check_notice(bytes_view notice);

class inbox_reader {
public:
  struct settings {
    bool announces_key = true;  ///< false: the identity's encryption key is neither made nor announced
    bool explicit_acks = false; ///< only acknowledge_up_to() moves the cursor, and PUBACK does not
    inbox_position from{};      ///< 0: behind the cursor
    warning_handler warn;
  };
  /// Takes over the inbox of this device. The arguments must outlive the reader. With the reader of an `earlier`
  /// connection, only the changes of the history are read.
  static result<inbox_reader> subscribe(const home& where, const own_identity& who, client& node, settings how,
                                        const inbox_reader* earlier = nullptr);

  /// All entries of a delivery, with signatures, authors and order verified; or why an honest node cannot have sent it.
  /// After a failure the connection must not be read any further.
  std::expected<std::vector<inbox_entry>, std::string> verify(bytes_view delivery);
  /// A failure here means that verify() failed because of the connection.
  const status& last_lookup() const { return authors_.last_lookup(); }
  /// Takes a message that verify() has returned.
  result<opened_message> open(const delivered_message& message) {
    return opener_.open(message, authors_.status_of_signer(message));
  }
  void unload_keys() { opener_.unload_keys(); }
  read_history& history() { return history_; }

  /// Moves the cursor. Save the history first.
  status acknowledge_up_to(inbox_position position);
  /// Once an hour, renews the encryption key if it is old, and deletes keys that no unread message can need.
  void maintain_keys(inbox_position read_up_to);

private:
  inbox_reader(const home& where, const own_identity& who, client& node, settings how, read_history history);
  void announce_key();
  status start_delivery();

  const home& where_;
  const own_identity& who_;
  client& node_;
  settings how_;
  read_history history_;
  author_verifier authors_;
  message_opener opener_;
  deadline next_maintenance_{};
};

} // namespace signet::client_core
