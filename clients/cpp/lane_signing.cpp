#include "clients/cpp/lane_signing.hpp"

#include "clients/cpp/unsent.hpp"
#include "messages/envelope/canonical.hpp"
#include "messages/util/hooks.hpp"

#include <nlohmann/json.hpp>

namespace signet::client_core {
namespace {

/// The draft with these contents in a box, for the next place of the lane.
message_draft boxed(message_draft draft, const opened_box& what, const public_key& signer, const lane_tail& tail) {
  draft.body = make_box(
      what.key,
      {draft.cluster, draft.author, draft.recipient, next(tail.n), tail.link, draft.time, {}, {}, draft.expires},
      signer, what.contents);
  draft.type = private_type;
  draft.content_type.clear();
  draft.thread = draft.reply_to = {};
  return draft;
}

/// The limits of a message also apply inside a box. make_message() words the error.
status check_contents(const message_draft& draft, const lane_tail& tail) {
  if (draft.body.size() <= body_bytes_max / 2 && is_clean_text(as_bytes(draft.type), type_bytes_max) &&
      is_clean_text(as_bytes(draft.content_type), type_bytes_max))
    return {};
  return make_message(draft, next(tail.n), tail.link).transform([](const built_message&) {});
}

/// In the clear if there are no readers. If `key` is empty, it receives the new key.
result<built_message> make_for(std::span<const encryption_key> readers, const message_draft& draft,
                               const public_key& signer, lane_tail& tail, std::optional<box_key>& key) {
  if (readers.empty())
    return make_message(draft, tail);
  const auto make_key = [&] { return make_box_key(readers).transform([&](box_key made) { key = std::move(made); }); };
  return check_contents(draft, tail).and_then([&] { return key ? status{} : make_key(); }).and_then([&] {
    const opened_box contents{*key, {draft.type, draft.content_type, draft.thread, draft.reply_to, draft.body}};
    return make_message(boxed(draft, contents, signer, tail), tail);
  });
}

void remember_readers(lane_file& lane, const own_lane& of, std::span<const encryption_key> readers) {
  if (!of.owner && !readers.empty())
    lane.readers.assign(readers.begin(), readers.end());
}

} // namespace

result<correspondence> find_correspondence(const home& where, const std::string& author, const std::string& to) {
  auto who = where.load(author);
  if (!who)
    return std::unexpected(who.error());
  auto recipient = where.resolve(to);
  if (!recipient)
    return std::unexpected(recipient.error());
  auto key = where.load_key(*who, key_purpose::sign);
  if (!key)
    return std::unexpected(key.error());
  return correspondence{std::move(*who), *recipient, std::make_shared<const signing_key>(std::move(*key))};
}

void unsigned_message::attach(attachment_metadata uploaded) {
  uploaded.text = std::move(body);
  body = to_json_text(uploaded);
  type = file_type;
  if (content_type.empty())
    content_type = media_type_of(uploaded.name);
  file = uploaded.stored().id();
}

status append_to_lane(lane_file& lane, const own_lane& of, std::span<const unsigned_message> messages,
                      std::span<const encryption_key> readers, std::optional<wall_ms> cluster_time) {
  message_draft draft;
  draft.cluster = of.cluster;
  draft.author = of.between.who.who();
  draft.recipient = of.between.recipient;
  draft.time = cluster_time && !SIGNET_BUG("TTL_FROM_LOCAL_CLOCK") ? *cluster_time : local_time();
  std::optional<box_key> key_of_call;
  auto& key = of.owner ? of.owner->shared_key : key_of_call;
  remember_readers(lane, of, readers);
  for (const auto& each : messages) {
    draft.type = each.type;
    draft.file = each.file;
    draft.content_type = each.content_type;
    draft.reply_to = each.reply_to;
    const auto left_ms = each.waited_s < each.ttl_s ? std::uint64_t{each.ttl_s - each.waited_s} * 1'000 : 1;
    draft.expires = wall_ms{each.ttl_s == 0 ? 0 : value(draft.time) + left_ms};
    draft.body = to_bytes(as_bytes(each.body));
    auto made = make_for(readers, draft, of.between.key->public_half(), lane.tail, key);
    if (!made)
      return std::unexpected(made.error());
    lane.waiting.push_back({lane.tail.n, made->link, std::move(made->body), {}, each.tag});
  }
  return {};
}

status sign_again(lane_file& lane, const own_lane& of, std::span<const lane_file::pending> messages,
                  std::span<const encryption_key> readers) {
  const auto& signer = of.between.key->public_half();
  remember_readers(lane, of, readers);
  for (const auto& each : messages) {
    if (is_unsent(of.between.who, each.link))
      continue;
    const auto header = read_header(each.body);
    const auto object = read_object(each.body);
    if (!header || !object)
      return fail(ec::corrupt, "a queued message cannot be read");
    message_draft draft{header->cluster,
                        header->author,
                        header->recipient,
                        header->time,
                        std::string(object->type),
                        std::string(object->content_type),
                        to_bytes(object->body),
                        object->permalink,
                        object->previous,
                        header->thread,
                        header->reply_to,
                        header->expires,
                        header->file};
    if (object->type == private_type) {
      const auto keys = load_encryption_keys(of.between.who, header->cluster);
      const auto box =
          open_box(object->body, *header, signer, keys ? std::span{*keys} : std::span<const encryption_secret>{});
      if (!box)
        return fail(
            ec::corrupt,
            "a queued private message cannot be renumbered; rotate the keys with signet id rotate, then send it again");
      if (readers.empty())
        readers = of.owner ? of.owner->present_readers() : lane.readers;
      if (readers.empty() && of.owner)
        return fail(ec::not_private, "a queued private message cannot be renumbered without its recipient's keys");
      const auto key = readers.empty() ? result<box_key>{box->key} : make_box_key(readers);
      if (!key)
        return std::unexpected(key.error());
      draft = boxed(std::move(draft), {*key, box->contents}, signer, lane.tail);
    }
    auto made = make_message(draft, lane.tail);
    if (!made)
      return std::unexpected(made.error());
    lane.waiting.push_back({lane.tail.n, made->link, std::move(made->body), {}, each.tag});
  }
  return {};
}

bool is_private(const lane_file::pending& message) {
  return read_object(message.body).value_or(message_object{}).type == private_type;
}

std::size_t batch_capacity(std::size_t packet_bytes_max) {
  constexpr std::size_t framing_bytes = 256, largest_packet = batch_bytes_max - 4'864;
  if (SIGNET_BUG("PACKET_LIMIT_IGNORED"))
    packet_bytes_max = largest_packet;
  return std::clamp(packet_bytes_max, framing_bytes, largest_packet) - framing_bytes;
}

result<built_batch> batch_of(const signing_key& key, const std::vector<lane_file::pending>& waiting, std::size_t begin,
                             std::size_t& end, std::size_t packet_bytes_max) {
  std::vector<built_message> messages;
  std::size_t size = 0;
  for (end = begin; end < waiting.size() && messages.size() < batch_messages_max; ++end) {
    size += batched_size(waiting[end]);
    if (size > batch_capacity(packet_bytes_max) && !messages.empty())
      break;
    messages.push_back({waiting[end].body, waiting[end].link});
  }
  return make_batch(key, messages);
}

std::optional<lane_tail> ask_lane_end(client& node, const permalink& recipient) try {
  const auto answer = node.ask_json("readers", {{"lanes", {recipient.hex()}}});
  if (!answer)
    return std::nullopt;
  const auto& end = answer->fields.at("lanes").at(0);
  return lane_tail{lane_number{end.at("n").get<std::uint64_t>()},
                   link::parse(end.at("link").get<std::string>()).value_or(link{})};
} catch (const nlohmann::json::exception&) {
  return std::nullopt;
}

std::size_t count_accepted(const lane_file& lane, const std::optional<lane_tail>& end) {
  const auto last = end ? std::ranges::find(lane.waiting, end->link, &lane_file::pending::link) : lane.waiting.end();
  return last == lane.waiting.end() ? 0 : static_cast<std::size_t>(last - lane.waiting.begin()) + 1;
}

} // namespace signet::client_core
