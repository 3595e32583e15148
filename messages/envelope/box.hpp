#pragma once
// BOX: the contents of a private message (docs/protocol.md, 16.3). For clients; a node never opens one.

#include "messages/envelope/batch.hpp"
#include "messages/envelope/reader.hpp"

namespace signet {

inline constexpr std::string_view private_type = "signet.private", note_type = "signet.note";
inline constexpr std::size_t box_readers_max = 32;

struct encryption_secret {
  /// 32 bytes.
  explicit encryption_secret(secret_bytes from);
  secret_bytes secret;
  encryption_key key;
};

struct box_contents {
  std::string type, content_type;
  link thread, reply_to;
  bytes body;
  bool operator==(const box_contents&) const = default;
};

/// The key of one message, and the same sealed to its readers.
struct box_key {
  digest secret;
  bytes head;
};
/// `malformed`: no reader, too many, or a key of small order.
result<box_key> make_box_key(std::span<const encryption_key> readers);

/// Of `place` count cluster, author, recipient, n, previous, time and expires. Types have at most type_bytes_max.
bytes make_box(const box_key& key, const message_header& place, const public_key& signer, const box_contents& what);

struct opened_box {
  box_key key;
  box_contents contents;
};
/// Or the name of what is wrong. A box of a group is not_for_this_device. `known` is the key of an earlier box that
/// `mine` has opened. A box with the same head then needs no public-key operation.
std::expected<opened_box, std::string_view> open_box(bytes_view box, const message_header& place,
                                                     const public_key& signer, std::span<const encryption_secret> mine,
                                                     const box_key* known = nullptr);
/// Parses the padded plaintext of a box.
std::optional<box_contents> parse_box_contents(bytes_view padded);

} // namespace signet
