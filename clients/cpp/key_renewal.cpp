#include "clients/cpp/key_renewal.hpp"

#include "clients/cpp/recipient_keys.hpp"

namespace signet::client_core {
namespace {

std::optional<opened_box> open_own_box(const lane_file::pending& message, const own_lane& of) {
  const auto header = read_header(message.body);
  const auto object = read_object(message.body);
  const auto keys = load_encryption_keys(of.between.who, of.cluster);
  if (!header || !object || !keys || object->type != private_type)
    return std::nullopt;
  auto box = open_box(object->body, *header, of.between.key->public_half(), *keys);
  return box ? std::optional{std::move(*box)} : std::nullopt;
}

bool is_encrypted_to(const box_key& key, std::span<const encryption_key> readers) {
  constexpr std::size_t slots_at = 2, slot_bytes = 84, name_bytes = 4;
  const auto has_slot = [&](const encryption_key& reader) {
    for (auto at = slots_at; at + slot_bytes <= key.head.size(); at += slot_bytes)
      if (std::ranges::equal(bytes_view{key.head}.subspan(at, name_bytes), reader.view().first(name_bytes)))
        return true;
    return false;
  };
  return key.head.size() == slots_at + readers.size() * slot_bytes && std::ranges::all_of(readers, has_slot);
}

std::size_t body_bytes_of(std::span<const lane_file::pending> messages) {
  std::size_t out = 0;
  for (const auto& each : messages)
    out += each.body.size();
  return out;
}

} // namespace

result<std::vector<encryption_key>> find_changed_readers(const lane_file& lane, const own_lane& of, client& node,
                                                         const warning_handler& warn) {
  const std::vector<encryption_key> none;
  // A message that a node has once accepted may have been read, so it keeps its bytes.
  const auto was_accepted = [](const lane_file::pending& each) { return value(each.index) != 0; };
  if (std::ranges::none_of(lane.waiting, is_private) || std::ranges::any_of(lane.waiting, was_accepted))
    return none;
  auto readers =
      choose_readers(of.where, node, of.between.who.who(), of.between.recipient, "required", [](const auto&) {});
  const auto keep_keys = [&](const std::string& because) {
    warn("a queued private message is sent with its earlier keys, because " + because);
    return none;
  };
  if (!readers && readers.error().code == ec::not_private)
    return keep_keys("its recipient has no usable encryption key now");
  if (!readers)
    return readers;
  bool has_changed = false;
  for (const auto& each : lane.waiting) {
    const auto box = open_own_box(each, of);
    if (is_private(each) && !box)
      return keep_keys("this home can no longer decrypt it");
    has_changed = has_changed || (box && !is_encrypted_to(box->key, *readers));
  }
  return has_changed ? *readers : none;
}

bool is_renewed(const lane_file& lane, const own_lane& of) {
  const auto first_private = std::ranges::find_if(lane.waiting, is_private);
  if (first_private == lane.waiting.end() || lane.refused.empty())
    return false;
  const auto &now = *first_private, &before = lane.refused.front();
  const auto header = read_header(now.body), earlier_header = read_header(before.body);
  if (now.n != before.n || !header || !earlier_header || header->time != earlier_header->time)
    return false;
  const auto box = open_own_box(now, of), earlier_box = open_own_box(before, of);
  return box && earlier_box && box->contents == earlier_box->contents;
}

std::vector<lane_file::pending> set_aside_outdated(lane_file& lane, const own_lane& of) {
  // A lane must stay below the size that a home reads.
  constexpr std::size_t kept_bytes_max = 64 << 20;
  // Plaintext at the front keeps its bytes, so the first message that is replaced is a private one.
  std::vector outdated(std::ranges::find_if(lane.waiting, is_private), lane.waiting.end());
  if (outdated.empty())
    return outdated;
  const auto earlier = is_renewed(lane, of) ? std::move(lane.refused) : std::vector<lane_file::pending>{};
  lane.refuse(outdated.size());
  if (body_bytes_of(earlier) + body_bytes_of(outdated) <= kept_bytes_max)
    lane.refused.insert(lane.refused.begin(), earlier.begin(), earlier.end());
  return outdated;
}

std::vector<lane_file::pending> find_accepted_versions(const lane_file& lane, const lane_tail& end) {
  std::vector<lane_file::pending> out;
  auto wanted = end.link;
  for (auto each = lane.refused.rbegin(); each != lane.refused.rend(); ++each)
    if (const auto header = read_header(each->body); header && each->link == wanted) {
      out.push_back(*each);
      wanted = header->previous;
    }
  std::ranges::reverse(out);
  return out;
}

} // namespace signet::client_core
