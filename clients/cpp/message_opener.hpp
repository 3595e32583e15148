#pragma once
// The contents of a delivered message, decrypted if it is private.

#include "clients/cpp/attachment_metadata.hpp"
#include "clients/cpp/author_verifier.hpp"
#include "clients/cpp/home.hpp"
#include "messages/envelope/box.hpp"
#include "messages/envelope/delivery.hpp"

namespace signet::client_core {

/// Why a message is unreadable if the cutoff of its device excludes it.
inline constexpr std::string_view sent_after_removal = "sent_after_removal";

struct opened_message {
  box_contents contents;
  bool is_private = false;
  std::string_view unreadable{}; ///< why; then the contents are the box, or empty after a removal
  bool from_removed_device = false;
  std::optional<attachment_metadata> attachment() const {
    return contents.type == file_type ? parse_attachment_metadata(contents.body) : std::nullopt;
  }
  /// Meant for a messenger, not for its user.
  bool is_note() const { return is_private && contents.type == note_type; }
};

/// With the keys that this home has for the recipient.
class message_opener {
public:
  explicit message_opener(const home& where) : where_{where} {}
  /// An error: a key of the home cannot be loaded.
  result<opened_message> open(const delivered_message& message, device_status signer);
  /// Frees their protected memory, of which a process has a limited amount. open() loads them again.
  void unload_keys() {
    keys_.clear();
    last_key_ = {};
  }

private:
  status load_keys(const message_header& of);

  const home& where_;
  std::vector<encryption_secret> keys_;
  box_key last_key_; // messages that were signed together share it
};

} // namespace signet::client_core
