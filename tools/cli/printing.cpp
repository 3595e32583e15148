#include "tools/cli/printing.hpp"

#include "messages/entries/forgetting.hpp"
#include "tools/cli/readable_body.hpp"
#include "clients/cpp/encryption_keys.hpp"

#include <iostream>

namespace signet::cli {
namespace {

const char* word(authorship verdict) {
  switch (verdict) {
    case authorship::verified: return "verified";
    case authorship::unknown_author: return "signed, author not known here";
    case authorship::foreign_key: return "NOT by its author: foreign key";
  }
  return "";
}

std::string shown_of(const opened_message& opened, inbox_position position) {
  const auto card = opened.card();
  if (!opened.unreadable.empty())
    return "(cannot be read: " + std::string{opened.unreadable} + ")";
  if (!card)
    return readable_body(opened.contents.type, opened.contents.body);
  const auto& saved = opened.saved;
  const auto fate = !saved   ? "fetch it with --save DIR --from " + to_string(position)
                    : *saved ? "saved as " + (*saved)->string()
                             : "not saved: " + render(saved->error());
  return "(file " + safe_file_name(card->name) + ", " + std::to_string(card->size_bytes) + " bytes; " + harmless(fate) +
         ") " + readable_body("text", as_bytes(card->text));
}

nlohmann::json file_json(const file_card& card, const opened_message& opened) {
  nlohmann::json out{
      {"id", card.stored().id().hex()}, {"name", card.name}, {"size_bytes", card.size_bytes}, {"text", card.text}};
  if (opened.saved && *opened.saved)
    out["saved"] = (*opened.saved)->string();
  else if (opened.saved)
    out["problem"] = name(opened.saved->error().code);
  return out;
}

} // namespace

status message_opener::load_keys(const message_header& of) {
  for (const auto& name : where_.names())
    if (const auto own = where_.load(name); own && own->who() == of.recipient)
      return load_reading_keys(*own, of.cluster).map([&](std::vector<reading_secret> keys) {
        keys_ = std::move(keys);
      });
  return {};
}

result<opened_message> message_opener::open(const delivered_message& message) {
  const auto& header = message.header;
  const auto object = read_object(message.body);
  if (!object)
    return tl::make_unexpected(object.error());
  opened_message out{{std::string{object->type}, std::string{object->content_type}, header.thread, header.reply_to,
                      to_bytes(object->body)},
                     object->type == private_type};
  if (!out.is_private)
    return out;
  auto box = open_box(object->body, header, message.signer, keys_);
  if (!box) { // another command may have made a key meanwhile
    if (auto loaded = load_keys(header); !loaded)
      return tl::make_unexpected(loaded.error());
    box = open_box(object->body, header, message.signer, keys_);
  }
  if (box)
    out.contents = std::move(box->contents);
  else
    out.unreadable = box.error();
  return out;
}

void print_reference(const delivered_reference& what, const common_flags& common) {
  if (common.json)
    print({{"position", value(what.position)},
           {"index", value(what.index)},
           {"reference", what.link.hex()},
           {"size_bytes", what.body_size_bytes},
           {"gone", what.gone}});
  else if (what.gone)
    std::cout << value(what.position) << "  (a message was here; it has expired or was erased)\n";
  else
    std::cout << value(what.position) << "  (too large for this client: " << what.body_size_bytes << " bytes, link "
              << what.link.hex() << ")\n";
}

void print_message(const delivered_message& message, const opened_message& opened, authorship verdict,
                   bool with_recipient, const home& where, const common_flags& common) {
  const auto& header = message.header;
  const auto& object = opened.contents;
  const bool text = object.type == "text";
  if (common.json) {
    nlohmann::json line{{"position", value(message.position)},
                        {"index", value(message.index)},
                        {"author", header.author.hex()},
                        {"author_name", where.name_of(header.author)},
                        {"recipient", header.recipient.hex()},
                        {"n", value(header.n)},
                        {"link", message.link.hex()},
                        {"time_ms", value(header.time)},
                        {"type", object.type},
                        {"verified", verdict == authorship::verified}};
    line["private"] = opened.is_private;
    if (!opened.unreadable.empty())
      line["unreadable"] = opened.unreadable;
    if (with_recipient)
      line["recipient_name"] = where.name_of(header.recipient);
    if (verdict != authorship::verified)
      line["problem"] = word(verdict);
    if (!object.reply_to.is_zero())
      line["reply_to"] = object.reply_to.hex();
    if (value(header.expires) != 0)
      line["expires_ms"] = value(header.expires);
    if (!object.thread.is_zero())
      line["thread"] = object.thread.hex();
    if (!object.content_type.empty())
      line["content_type"] = object.content_type;
    if (header.version.number != 0)
      line["version"] = {{"object", header.version.object.hex()},
                         {"number", header.version.number},
                         {"link", header.version.own.hex()}};
    if (const auto card = opened.card()) // not its body, which holds its key
      line["file"] = file_json(*card, opened);
    else if (text)
      line["text"] = std::string(as_text(object.body));
    else
      line["body_base64url"] = to_base64url(object.body);
    print(line);
    return;
  }
  const auto mark =
      verdict == authorship::verified ? paint(colour::green, "verified") : paint(colour::yellow, word(verdict));
  std::cout << value(message.position) << "  " << where.name_of(header.author).substr(0, 16)
            << (header.recipient == to_many ? " to many"
                : with_recipient            ? " to " + where.name_of(header.recipient).substr(0, 16)
                                            : "")
            << "  n " << value(header.n) << (opened.is_private ? "  private, " : "  ") << mark << "  "
            << shown_of(opened, message.position) << "\n";
  if (object.type == erase_type)
    std::cout << "   asks you to erase a message. If it is theirs and you agree: signet erase --as NAME --index "
              << std::strtoull(std::string(as_text(object.body)).c_str(), nullptr, 10) << " --link "
              << object.reply_to.hex() << "\n";
}

} // namespace signet::cli
