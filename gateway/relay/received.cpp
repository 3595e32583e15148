#include "gateway/relay/received.hpp"

#include "gateway/accounts/credentials.hpp"
#include "gateway/accounts/topic_rules.hpp"
#include "messages/entries/subjects.hpp"
#include "messages/envelope/data_key.hpp"
#include "messages/mqtt/topics.hpp"
#include "messages/seams.hpp"
#include "messages/util/base64.hpp"
#include "messages/util/hooks.hpp"
#include "messages/util/safe_file_name.hpp"

#include <charconv>

namespace signet::gateway {
namespace {

data_key file_token_key(const account_config& account) {
  return data_key::from_bytes(keyed_hash(account, "file token", {}).raw);
}

} // namespace

wall_ms received::local_expiry(client_core::deadline now, wall_ms wall) const {
  if (expires == client_core::deadline::max())
    return {};
  return wall_ms{value(wall) +
                 static_cast<std::uint64_t>((std::max(expires, now) - now) / std::chrono::milliseconds{1})};
}

bool received::may_become_readable() const {
  return (message.unreadable == "not_for_this_device" || message.unreadable == "unknown_format") &&
         !SIGNET_BUG("PLACEHOLDER_ACKNOWLEDGES");
}

std::string id_text(const message_id& id) {
  return value(id.second) == 0 ? id.first.hex() : id.first.hex() + "-" + to_string(id.second);
}

std::optional<message_id> parse_message_id(std::string_view text) {
  const auto dash = std::min(text.find('-'), text.size());
  const auto parsed = link::parse(text.substr(0, dash));
  std::uint64_t position = 0;
  if (dash < text.size()) {
    const auto [end, problem] = std::from_chars(text.data() + dash + 1, text.data() + text.size(), position);
    if (problem != std::errc{} || end != text.data() + text.size())
      return std::nullopt;
  }
  return parsed ? std::optional{message_id{*parsed, inbox_position{position}}} : std::nullopt;
}

permalink person_of_reply(const account_config& account, const received& reply) {
  const auto subject = permalink::parse(reply.message.thread);
  return subject && is_subject_of(permalink::parse(account.settings.permalink).value(), *subject) ? *subject
                                                                                                  : reply.author;
}

std::string topic_of(const account_config& account, const received& message) {
  return message.message.unreadable.empty() ? topic_for(account, message.author, message.from, message.message.type)
                                            : std::string{unreadable_topic};
}

std::string message_json(const account_config& account, const received& what) {
  const auto& message = what.message;
  nlohmann::json out{{"id", id_text(what.id)}};
  if (!message.author.empty()) {
    out["from"] = what.from;
    out["author"] = message.author;
    out["time_ms"] = std::chrono::duration_cast<std::chrono::milliseconds>(message.time.time_since_epoch()).count();
    out["private"] = message.is_private;
  }
  if (message.from_removed_device)
    out["from_removed_device"] = true;
  // The cluster deletes an expired message only after some seconds, and the gateway may have read it earlier.
  const bool has_expired = client_core::in({}) >= what.expires;
  if (has_expired || !message.unreadable.empty()) {
    out["unreadable"] = has_expired ? "gone" : message.unreadable;
    return out.dump();
  }
  out["type"] = message.type;
  if (!message.content_type.empty())
    out["content_type"] = message.content_type;
  if (!message.reply_to.empty())
    out["reply_to"] = message.reply_to;
  if (person_of_reply(account, what) != what.author)
    out["subject"] = message.thread;
  if (mqtt::is_utf8(message.body))
    out["text"] = message.body;
  else
    out["base64"] = to_base64(as_bytes(message.body));
  if (const auto& file = message.file)
    out["file"] = {{"name", file->name},
                   {"size", file->size_bytes},
                   {"path", "/v1/files/" + make_file_token(account, *file, message.content_type)}};
  return out.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

std::string make_file_token(const account_config& account, const clients::attachment& file,
                            std::string_view media_type) {
  auto metadata =
      client_core::parse_attachment_metadata(as_bytes(file.handle)).value_or(client_core::attachment_metadata{});
  metadata.name = safe_file_name(metadata.name);
  metadata.text = media_type;
  return to_base64url(file_token_key(account).encrypt({}, as_bytes(to_json_text(metadata)), system_random()));
}

std::optional<client_core::attachment_metadata> open_file_token(const account_config& account, std::string_view token) {
  const auto plain = file_token_key(account).decrypt({}, from_base64url(token).value_or(bytes{}));
  return plain ? client_core::parse_attachment_metadata(plain->view()) : std::nullopt;
}

} // namespace signet::gateway
