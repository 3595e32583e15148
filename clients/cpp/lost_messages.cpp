#include "clients/cpp/lost_messages.hpp"

#include <format>

namespace signet::client_core {
namespace {

std::string count_messages(std::uint64_t count) {
  return std::format("{} accepted {}", count, count == 1 ? "message" : "messages");
}

} // namespace

std::filesystem::path lost_messages::marker(const client& node) const {
  return who_.directory / ("restored-" + node.node().cluster.hex());
}

result<std::optional<std::string>> lost_messages::find_new_restore(client& node) const {
  constexpr std::size_t marker_bytes_max = 64;
  const auto answer = node.ask_json("readers", nlohmann::json::object());
  if (!answer)
    return std::unexpected(answer.error());
  const auto time = answer->fields.find("restored_ms");
  if (time == answer->fields.end() || !time->is_number_unsigned())
    return std::nullopt;
  const auto known = read_file(marker(node), marker_bytes_max);
  return known && as_text(*known) == time->dump() ? std::nullopt : std::optional{time->dump()};
}

status lost_messages::repair(client& node) const {
  const auto restore = find_new_restore(node);
  if (!restore || !*restore)
    return restore.transform([](const auto&) {});
  // This asks again, because another process may have done the work while it held the lock.
  return where_.lock_lanes(who_).and_then([&](const home::lock&) { return repair_locked(node, {}); });
}

status lost_messages::repair_locked(client& node, const open_lane& open) const {
  const auto restore = find_new_restore(node);
  if (!restore || !*restore)
    return restore.transform([](const auto&) {});
  return repair_all(node, open).and_then([&] { return write_file(marker(node), as_bytes(**restore), true); });
}

status lost_messages::repair_all(client& node, const open_lane& open) const {
  auto key = where_.load_key(who_, key_purpose::sign);
  if (!key)
    return std::unexpected(key.error());
  correspondence between{who_, {}, std::make_shared<const signing_key>(std::move(*key))};
  const auto recipients = where_.lane_recipients(who_, between.key->public_half(), node.node().cluster);
  if (!recipients)
    return std::unexpected(recipients.error());
  for (const auto& recipient : *recipients) {
    between.recipient = recipient;
    const auto on_outcome = [&](const message_outcome& said) {
      if (is_about_contents(said.line.outcome.code))
        warn_(std::format("message {} to {} is lost, because the restored cluster refuses it ({})",
                          said.message.link.hex(), where_.name_of(recipient), name(said.line.outcome.code)));
      if (report_.on_outcome)
        report_.on_outcome(recipient, said);
    };
    lane_delivery loaded{{where_, between, node.node().cluster}, on_outcome, warn_};
    const bool is_open = open.lane != nullptr && open.recipient == recipient;
    // A damaged lane is reported by the next message to its recipient, and must not stop the others.
    if (!is_open && !loaded.load())
      continue;
    if (auto repaired = repair_lane(node, recipient, is_open ? *open.lane : loaded, is_open); !repaired)
      return repaired;
  }
  return {};
}

status lost_messages::repair_lane(client& node, const permalink& recipient, lane_delivery& lane, bool is_open) const {
  const auto end = ask_lane_end(node, recipient);
  if (!end)
    return fail(ec::unknown_outcome, "the node does not say which messages a restore has lost");
  const auto accepted = value(lane.tail().n) - lane.waiting().size();
  if (value(end->n) >= accepted)
    return {};
  const auto lost = std::format("a restore of the cluster has lost the last {} to {}",
                                count_messages(accepted - value(end->n)), where_.name_of(recipient));
  if (!lane.has_taken(next(end->n))) {
    const auto text =
        std::format("{} (numbers {} to {}), which this home cannot resend; send again what is still needed", lost,
                    value(next(end->n)), accepted);
    warn_(text);
    if (report_.on_loss)
      report_.on_loss(recipient, text);
    return lane.continue_after(*end);
  }
  // A waiting message gets its present keys first. It is then refused with gap, which makes the lane go back and warn.
  if (lane.waiting().empty())
    warn_(lost + "; resending");
  const bool delivers_itself = is_open && !lane.waiting().empty();
  return delivers_itself ? status{} : resend(node, recipient, lane, *end);
}

status lost_messages::resend(client& node, const permalink& recipient, lane_delivery& lane,
                             const lane_tail& end) const {
  if (auto subscribed = node.subscribe({receipts_topic}); !subscribed)
    return subscribed;
  const bool is_idle = lane.waiting().empty();
  if (const auto found = is_idle ? lane.take_back_lost(node, end) : true; !found)
    return std::unexpected(found.error());
  const auto ended = lane.deliver(node);
  if (!ended.stopped)
    return ended.saved;
  // They must not stay queued for ever if their recipient was erased.
  if (auto kept = is_idle ? lane.refuse_waiting(lane.waiting().size()) : status{}; !kept)
    return kept;
  return classify_stop(*ended.stopped).and_then([&](const std::string& reason) {
    warn_(std::format(
        "the lost messages to {} cannot be resent now ({}); the next message to that recipient sends them first",
        where_.name_of(recipient), reason));
    return ended.saved;
  });
}

} // namespace signet::client_core
