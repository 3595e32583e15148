// signet send: from texts and files to accepted messages.

#include "tools/cli/messages/input_lines.hpp"
#include "tools/cli/messages/message_input.hpp"
#include "tools/cli/messages/messages.hpp"
#include "tools/cli/messages/text_sender.hpp"

#include <iostream>
#include <nlohmann/json.hpp>
#include <unistd.h>

namespace signet::cli {

client_options options_from(const message_flags& flags, const common_flags& common) {
  auto out = options_for(flags.trust, common);
  out.client_id = flags.client_id;
  out.patience = std::chrono::milliseconds(static_cast<std::int64_t>(flags.patience_s * 1000));
  return out;
}

nlohmann::json to_json(const outcome& said, const link& which) {
  nlohmann::json out{{"outcome", name(said.code)}, {"link", which.hex()}};
  if (said.good())
    out["index"] = value(said.index);
  if (value(said.expected) != 0)
    out["expected"] = value(said.expected);
  return out;
}

namespace {

/// Gives the flags of the message that names it.
result<message_flags> upload_for(const home& where, const correspondence& between, message_flags flags, const common_flags& common) {
  const auto readers = connect_to_any(where, between.who, options_from(flags, common), common).and_then([&](const auto& node) {
    if (flags.privacy != "off")  // the recipient may be this identity
      try_announce_encryption_key(where, between.who, *node, print_warning);
    return readers_for(where, *node, between, flags, print_warning);
  });
  const auto texts = readers.and_then([&](const auto&) { return texts_of(flags); });
  auto files = make_file_transfer(where, between.who, options_from(flags, common), common);
  return texts.and_then([&](const auto&) { return files.upload(flags.file, !readers->empty()); })
    .transform([&](attachment_metadata metadata) {
      // The text has been read, and standard input cannot be read twice.
      metadata.text = texts->front();
      flags.text.clear();
      flags.privacy = readers->empty() ? "off" : "required";  // its key never goes in the clear
      flags.file.clear();
      flags.uploaded = std::move(metadata);
      return flags;
    });
}

int send_file(const message_flags& flags, const common_flags& common) {
  const auto where = home::find(common.home);
  const auto message = find_correspondence(where, flags.as, flags.to).and_then([&](const correspondence& between) { return upload_for(where, between, flags, common); });
  return message ? send(*message, common) : report(message.error(), common);
}

int send_arriving_lines(text_sender& sender, const message_flags& flags, const common_flags& common) {
  constexpr std::chrono::seconds keep_alive_step{5};
  line_reader input{STDIN_FILENO, flags.type == "text"};
  int code = exit_good;
  while (code == exit_good && !input.has_ended()) {
    const auto lines = input.read(keep_alive_step);
    if (!lines)
      code = report(lines.error(), common);
    else if (lines->empty())
      sender.keep_alive();
    else
      code = sender.send(*lines);
  }
  if (code == exit_good && sender.text_count() == 0)
    return report({ec::configuration, "nothing to send: the input has no lines"}, common);
  code = sender.finish(code);
  if (!input.has_ended())
    std::cerr << "signet: the rest of standard input was not read\n";
  return code;
}

} // namespace

int send(const message_flags& flags, const common_flags& common) {
  if (const auto checked = messages_of(flags, {}); !checked)  // before anything is uploaded
    return report(checked.error(), common);
  if (!flags.file.empty())
    return send_file(flags, common);
  const auto where = home::find(common.home);
  auto between = find_correspondence(where, flags.as, flags.to);
  if (!between)
    return report(between.error(), common);
  auto node = connect_to_any(where, between->who, options_from(flags, common), common);
  if (!node)
    return report(node.error(), common);
  text_sender sender{where, *between, std::move(*node), flags, common};
  if (streams_lines(flags))
    return send_arriving_lines(sender, flags, common);
  const auto texts = texts_of(flags);
  return texts ? sender.finish(sender.send(*texts)) : report(texts.error(), common);
}

} // namespace signet::cli
