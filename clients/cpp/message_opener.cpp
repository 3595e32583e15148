#include "clients/cpp/message_opener.hpp"

#include "clients/cpp/encryption_keys.hpp"

namespace signet::client_core {

status message_opener::load_keys(const message_header& of) {
  for (const auto& name : where_.names())
    if (const auto own = where_.load(name); own && own->who() == of.recipient)
      return load_encryption_keys(*own, of.cluster).transform([&](std::vector<encryption_secret> keys) {
        keys_ = std::move(keys);
      });
  return {};
}

result<opened_message> message_opener::open(const delivered_message& message, device_status signer) {
  const auto& header = message.header;
  const auto object = read_object(message.body);
  if (!object)
    return std::unexpected(object.error());
  opened_message out{{std::string{object->type}, std::string{object->content_type}, header.thread, header.reply_to,
                      to_bytes(object->body)},
                     object->type == private_type};
  out.from_removed_device = signer != device_status::not_removed;
  if (signer == device_status::excluded) {
    out.contents = {};
    out.unreadable = sent_after_removal;
    return out;
  }
  if (!out.is_private)
    return out;
  auto box = open_box(object->body, header, message.signer, keys_, &last_key_);
  if (!box) { // another command may have made a key meanwhile
    if (auto loaded = load_keys(header); !loaded)
      return std::unexpected(loaded.error());
    box = open_box(object->body, header, message.signer, keys_);
  }
  if (!box) {
    out.unreadable = box.error();
    return out;
  }
  out.contents = std::move(box->contents);
  last_key_ = std::move(box->key);
  return out;
}

} // namespace signet::client_core
