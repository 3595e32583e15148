#include "clients/cpp/outbox.hpp"

#include <algorithm>
#include <limits>

namespace signet::client_core {
namespace {

using clients::send_status;

/// For one recipient. A lane is one file that is rewritten whole, and it must stay far below the size that a home
/// reads.
constexpr std::size_t queued_bytes_max = 64 << 20;
/// More than header, encryption keys and padding add to a short message.
constexpr std::size_t message_overhead_bytes = 4'096;

result<unsigned_message> to_unsigned(const clients::outgoing& from) {
  const auto reply_to = from.reply_to.empty() ? link{} : link::parse(from.reply_to);
  if (!reply_to)
    return fail(ec::configuration, "reply_to must be a link (64 hexadecimal digits)");
  if (!std::in_range<std::uint32_t>(from.ttl.count()))
    return fail(ec::configuration,
                "ttl must be between 0 and " + std::to_string(std::numeric_limits<std::uint32_t>::max()) + " seconds");
  return unsigned_message{
      from.type, from.content_type, from.body, *reply_to, static_cast<std::uint32_t>(from.ttl.count()), {}};
}

status check_capacity(std::span<const lane_file::pending> waiting, std::span<const unsigned_message> added) {
  std::size_t size = 0;
  for (const auto& each : added)
    size += each.body.size() + message_overhead_bytes;
  if (size > queued_bytes_max)
    return fail(ec::too_large,
                "a batch holds at most 64 MiB, and each message counts 4 KiB more than its body; split it");
  for (const auto& each : waiting)
    size += each.body.size();
  return size > queued_bytes_max ? fail(ec::overloaded, "the outbox for this recipient is full; call flush()")
                                 : status{};
}

clients::receipt receipt_for(const lane_file::pending& message, const permalink& recipient, send_status state,
                             std::string reason = {}) {
  return {state, recipient.hex(), message.link.hex(), is_private(message), std::move(reason)};
}

/// Nothing if the outcome concerns the lane: then the message may stay in it.
std::optional<clients::receipt> final_receipt(const message_outcome& said, const permalink& recipient) {
  const auto& outcome = said.line.outcome;
  if (outcome.good())
    return receipt_for(said.message, recipient, send_status::accepted);
  if (is_about_contents(outcome.code))
    return receipt_for(said.message, recipient, send_status::refused, std::string{name(outcome.code)});
  return std::nullopt;
}

std::string reason_of(const result<std::string>& stopped) { return stopped ? *stopped : render(stopped.error()); }

} // namespace

status outbox::prepare(client& node, const lost_messages::open_lane& open) {
  if (prepared_generation_ == connection_.generation())
    return {};
  const auto on_outcome = [&](const permalink& recipient, const message_outcome& said) {
    if (auto settled = final_receipt(said, recipient))
      settled_.push_back(std::move(*settled));
  };
  const auto on_loss = [&](const permalink& recipient, const std::string& text) {
    settled_.push_back({send_status::refused, recipient.hex(), {}, false, "gap: " + text});
  };
  const lost_messages lost{where_, who_, warn_, {on_outcome, on_loss}};
  return node.subscribe({receipts_topic})
      .and_then([&] { return announce_for_privacy(where_, who_, node, privacy_); })
      .and_then([&] { return open.lane != nullptr ? lost.repair_locked(node, open) : lost.repair(node); })
      .transform([&] {
        prepared_generation_ = connection_.generation();
        bots_ = {};
      });
}

status outbox::run(const std::function<status(client&)>& work, const lost_messages::open_lane& open) {
  return connection_.run([&](client& node) { return prepare(node, open).and_then([&] { return work(node); }); });
}

status outbox::open() {
  return run([](client&) { return status{}; });
}

result<correspondence> outbox::correspondence_with(const permalink& recipient) const {
  return where_.load_key(who_, key_purpose::sign).transform([&](signing_key key) {
    return correspondence{who_, recipient, std::make_shared<const signing_key>(std::move(key))};
  });
}

result<std::vector<encryption_key>> outbox::find_keys(const permalink& recipient) {
  result<std::vector<encryption_key>> keys;
  const auto asked = run([&](client& node) {
    keys = choose_readers(where_, node, who_.who(), recipient, privacy_, warn_, &bots_);
    const bool is_decided = keys || keys.error().code == ec::not_private || keys.error().code == ec::unknown_identity;
    return is_decided ? status{} : std::unexpected(keys.error());
  });
  return asked.and_then([&] { return keys; });
}

result<std::vector<clients::receipt>> outbox::send(const std::string& to, std::span<const clients::outgoing> messages,
                                                   file_transfer files) {
  const auto between =
      where_.resolve(to).and_then([&](const permalink& recipient) { return correspondence_with(recipient); });
  const auto keys = between.and_then([&](const correspondence& found) { return find_keys(found.recipient); });
  if (between && !keys && keys.error().code == ec::unknown_identity) {
    const std::string reason{name(outcome_code::not_for_here)};
    return std::vector(messages.size(),
                       clients::receipt{send_status::refused, between->recipient.hex(), {}, false, reason});
  }
  if (!keys)
    return std::unexpected(keys.error());
  std::vector<unsigned_message> prepared;
  for (const auto& each : messages) {
    auto message = to_unsigned(each);
    if (!message)
      return std::unexpected(message.error());
    if (!each.file.empty()) {
      auto uploaded = files.upload(each.file, !keys->empty());
      if (!uploaded)
        return std::unexpected(uploaded.error());
      message->attach(std::move(*uploaded));
    }
    prepared.push_back(std::move(*message));
  }
  return store_and_deliver(*between, prepared, *keys);
}

result<std::vector<clients::receipt>> outbox::store_and_deliver(const correspondence& between,
                                                                std::span<const unsigned_message> messages,
                                                                std::span<const encryption_key> readers) {
  std::optional<wall_ms> cluster_time;
  const auto find_time = [&](client& node) {
    return node.cluster_time().transform([&](wall_ms found) { cluster_time = found; });
  };
  const auto asked = std::ranges::any_of(messages, &unsigned_message::ttl_s) ? run(find_time) : status{};
  const auto lock = asked.and_then([&] { return where_.lock_lanes(who_); });
  if (!lock)
    return std::unexpected(lock.error());
  std::vector<clients::receipt> out;
  const auto on_outcome = [&](const message_outcome& said) {
    const auto settled = final_receipt(said, between.recipient);
    if (settled && said.is_new)
      out.at(out.size() - 1 - said.behind) = *settled;
    else if (settled)
      settled_.push_back(*settled);
  };
  lane_delivery lane{{where_, between, connection_.cluster()}, on_outcome, warn_};
  const auto stored = lane.load().and_then([&] { return check_capacity(lane.waiting(), messages); }).and_then([&] {
    return lane.append(messages, readers, cluster_time);
  });
  if (!stored)
    return std::unexpected(stored.error());
  // A message counts as refused unless a node accepts it or it is still in the lane at the end.
  for (const auto& each : lane.waiting().last(messages.size()))
    out.push_back(receipt_for(each, between.recipient, send_status::refused));
  const auto reason = reason_of(deliver(lane, between.recipient));
  const auto queued = lane.waiting().last(std::min(lane.counted().kept, lane.waiting().size()));
  std::ranges::transform(queued, out.end() - std::ssize(queued), [&](const lane_file::pending& each) {
    return receipt_for(each, between.recipient, send_status::queued);
  });
  for (auto& each : out)
    if (each.status != send_status::accepted && each.reason.empty())
      each.reason = reason;
  return out;
}

std::string outbox::give_up(lane_delivery& lane, const permalink& recipient, lane_number lost_from) {
  const auto reason = "gap: the cluster has lost the accepted messages to this recipient from number " +
                      to_string(lost_from) + " on. To continue, run: signet id rotate " + who_.name;
  warn_(reason);
  std::vector<clients::receipt> earlier;
  for (const auto& each : lane.waiting().first(lane.waiting().size() - lane.counted().kept))
    earlier.push_back(receipt_for(each, recipient, send_status::refused, reason));
  if (lane.refuse_waiting())
    std::ranges::move(earlier, std::back_inserter(settled_));
  return reason;
}

result<std::string> outbox::deliver(lane_delivery& lane, const permalink& recipient) {
  std::string reason;
  const auto work = [&](client& node) -> status {
    const auto ended = lane.deliver(node);
    if (!ended.saved)
      warn_("the outbox cannot be updated, so accepted messages will be offered again: " + render(ended.saved.error()));
    if (!ended.stopped)
      return {};
    if (const auto* blocked = std::get_if<lane_blocked>(&*ended.stopped); blocked && value(blocked->lost_from) != 0) {
      reason = give_up(lane, recipient, blocked->lost_from);
      return {};
    }
    return classify_stop(*ended.stopped).transform([&](std::string why) { reason = std::move(why); });
  };
  return run(work, {recipient, &lane}).transform([&] { return reason; });
}

result<std::vector<clients::receipt>> outbox::flush() {
  const auto lock = where_.lock_lanes(who_);
  auto between = lock.and_then([&](const home::lock&) { return correspondence_with({}); });
  const auto recipients = between.and_then([&](const correspondence& own) {
    return where_.lane_recipients(who_, own.key->public_half(), connection_.cluster());
  });
  if (!recipients)
    return std::unexpected(recipients.error());
  std::vector<clients::receipt> queued;
  result<std::string> stopped;
  for (const auto& recipient : *recipients) {
    between->recipient = recipient;
    const auto on_outcome = [&](const message_outcome& said) {
      if (auto settled = final_receipt(said, recipient))
        settled_.push_back(std::move(*settled));
    };
    lane_delivery lane{{where_, *between, connection_.cluster()}, on_outcome, warn_};
    if (const auto loaded = lane.load(); !loaded)
      return std::unexpected(loaded.error());
    // If no node could be used for one lane, the others do not wait for the timeout again.
    if (!lane.waiting().empty() && (stopped || !is_transient(stopped.error().code)))
      stopped = deliver(lane, recipient);
    for (const auto& each : lane.waiting())
      queued.push_back(receipt_for(each, recipient, send_status::queued, reason_of(stopped)));
  }
  std::ranges::move(queued, std::back_inserter(settled_));
  return std::exchange(settled_, {});
}

} // namespace signet::client_core
