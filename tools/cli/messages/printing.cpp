#include "tools/cli/messages/printing.hpp"

#include "messages/entries/retention_command.hpp"
#include "messages/mqtt/topics.hpp"
#include "messages/util/json_input.hpp"
#include "tools/cli/messages/readable_body.hpp"

#include <iostream>

namespace signet::cli {
namespace {

const char* word(authorship verdict, const opened_message& opened) {
  if (opened.unreadable == sent_after_removal)
    return "NOT by its author: signed after the removal";
  switch (verdict) {
    case authorship::verified: return "verified";
    case authorship::unknown_author: return "signed, author not known here";
    case authorship::foreign_key: return "NOT by its author: foreign key";
  }
  return "";
}

std::string body_text(const opened_message& opened, const saved_file& saved, inbox_position position) {
  const auto metadata = opened.attachment();
  if (opened.unreadable == "not_for_this_device")
    return "(cannot be read: not_for_this_device; this device never had its key or has deleted it, so ask the author "
           "to send it again)";
  if (!opened.unreadable.empty())
    return "(cannot be read: " + std::string{opened.unreadable} + ")";
  const auto& contents = opened.contents;
  // A gateway gives a publish its topic as type.
  if (contents.type.find('/') != std::string::npos && mqtt::is_text(as_text(contents.body)))
    return harmless(contents.type) + "  " + readable_body("text", contents.body);
  if (!metadata)
    return readable_body(contents.type, contents.body);
  const auto download = !saved   ? "fetch it with --save DIR --from " + to_string(position)
                        : *saved ? "saved as " + (*saved)->string()
                                 : "not saved: " + render(saved->error());
  return "(file " + safe_file_name(metadata->name) + ", " + std::to_string(metadata->size_bytes) + " bytes; " +
         harmless(download) + ") " + readable_body("text", as_bytes(metadata->text));
}

nlohmann::json file_json(const attachment_metadata& metadata, const saved_file& saved) {
  nlohmann::json out{{"id", metadata.stored().id().hex()},
                     {"name", metadata.name},
                     {"size_bytes", metadata.size_bytes},
                     {"text", metadata.text}};
  if (saved && *saved)
    out["saved"] = (*saved)->string();
  else if (saved)
    out["problem"] = name(saved->error().code);
  return out;
}

} // namespace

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

void print_message(const delivered_message& message, const opened_message& opened, const saved_file& saved,
                   authorship verdict, bool with_recipient, const home& where, const common_flags& common) {
  const auto& header = message.header;
  const auto& object = opened.contents;
  const bool text = object.type == "text";
  const bool is_verified = verdict == authorship::verified && opened.unreadable != sent_after_removal;
  if (common.json) {
    nlohmann::json line; // an initializer list would allocate an array for each field
    line["position"] = value(message.position);
    line["index"] = value(message.index);
    line["author"] = header.author.hex();
    line["author_name"] = where.name_of(header.author);
    line["recipient"] = header.recipient.hex();
    line["n"] = value(header.n);
    line["link"] = message.link.hex();
    line["time_ms"] = value(header.time);
    line["type"] = object.type;
    line["verified"] = is_verified;
    line["private"] = opened.is_private;
    if (!opened.unreadable.empty())
      line["unreadable"] = opened.unreadable;
    if (with_recipient)
      line["recipient_name"] = where.name_of(header.recipient);
    if (opened.from_removed_device)
      line["from_removed_device"] = true;
    if (!is_verified)
      line["problem"] = word(verdict, opened);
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
    if (const auto metadata = opened.attachment()) // not its body, which holds its key
      line["file"] = file_json(*metadata, saved);
    else if (text)
      line["text"] = std::string(as_text(object.body));
    else
      line["body_base64url"] = to_base64url(object.body);
    if (!line.contains("text") && is_json_body(object.body))
      line["json"] = parse_json(as_text(object.body));
    print_buffered(line);
    return;
  }
  const auto removal = opened.from_removed_device ? paint(colour::yellow, "from a removed device") + ", " : "";
  const auto mark = paint(is_verified ? colour::green : colour::yellow, word(verdict, opened));
  std::cout << value(message.position) << "  " << where.name_of(header.author).substr(0, 16)
            << (header.recipient == to_many ? " to many"
                : with_recipient            ? " to " + where.name_of(header.recipient).substr(0, 16)
                                            : "")
            << "  n " << value(header.n) << "  " << removal << (opened.is_private ? "private, " : "") << mark << "  "
            << body_text(opened, saved, message.position) << "\n";
  if (object.type == erase_type)
    std::cout << "   asks you to erase a message. If it is theirs and you agree: signet erase --as NAME --index "
              << std::strtoull(std::string(as_text(object.body)).c_str(), nullptr, 10) << " --link "
              << object.reply_to.hex() << "\n";
}

} // namespace signet::cli
