// signet encode: a signed batch for a stock MQTT client to publish.
//
// It sees no receipts, so an earlier batch may never have arrived. Each batch therefore begins with the earlier
// messages that the node is not known to have; a node that has them answers `duplicate`.

#include "clients/cpp/lane_signing.hpp"
#include "tools/cli/message_input.hpp"

#include <iostream>

namespace signet::cli {
namespace {

/// Without a node to ask, so many unconfirmed messages are repeated at most.
constexpr std::size_t repeated_max = 256;
constexpr std::chrono::milliseconds confirming_timeout{1'000};

/// Afterwards the messages wait that the node lacks, also those that a restore has taken from it. Without an answer
/// nothing changes.
void confirm_waiting(lane_file& lane, const own_lane& place, client_options options) {
  options.patience = std::min(options.patience, confirming_timeout);
  options.client_id.clear(); // that of the flags may be attached
  const auto node = client::connect(place.where, place.between.who, options);
  if (!node)
    return;
  const auto end = ask_lane_end(**node, place.between.recipient);
  (*node)->leave();
  lane.take(count_accepted(lane, end));
  if (end)
    lane.take_back(next(end->n));
}

/// Saves the lane only if the new messages fit into one batch.
result<built_batch> encode_next(const own_lane& place, const message_flags& flags, const common_flags& common) {
  auto lane = place.load();
  const auto texts = lane.and_then([&](const lane_file&) { return texts_of(flags); });
  if (!texts)
    return tl::make_unexpected(texts.error());
  if (value(lane->tail.n) != 0)
    confirm_waiting(*lane, place, options_from(flags, common));
  const auto earlier = lane->waiting.size();
  if (auto appended = append_to_lane(*lane, place, flags, *texts); !appended)
    return tl::make_unexpected(appended.error());
  std::size_t end = 0;
  auto batch = batch_of(place.between.key, lane->waiting, earlier <= repeated_max ? 0 : earlier, end);
  const bool leaves_out = earlier > repeated_max || end != lane->waiting.size();
  if (leaves_out)
    batch = batch_of(place.between.key, lane->waiting, earlier, end);
  if (batch && end != lane->waiting.size())
    return fail(ec::too_large, "one batch takes at most 1024 messages and 1 MiB; ask for fewer with --count");
  if (batch && leaves_out)
    std::cerr
        << "signet: " << earlier
        << " earlier messages are not confirmed and do not fit into this batch, which the node refuses until it has "
        << "them. Publish their batches first, or deliver them with: signet send\n";
  return batch.and_then([&](built_batch made) { return place.save(*lane).map([&] { return std::move(made); }); });
}

} // namespace

int encode(const message_flags& flags, const common_flags& common) {
  if (is_terminal(1))
    return report(
        {ec::configuration, "a batch is binary; send it into a file or a pipe: signet encode … | mosquitto_pub -s …"},
        common);
  const auto where = home::find(common.home);
  const auto between = find_correspondence(where, flags);
  if (!between)
    return report(between.error(), common);
  const auto pinned = where.find_pin(common.node);
  const auto pin = pinned ? *pinned : client::probe(where, between->who, options_from(flags, common));
  if (!pin)
    return report(pin.error(), common);
  const auto lock = where.lock_lanes(between->who);
  if (!lock)
    return report(lock.error(), common);
  const auto batch = encode_next({where, *between, pin->cluster}, flags, common);
  if (!batch)
    return report(batch.error(), common);
  std::cout << as_text(batch->serialised) << std::flush;
  return std::cout
             ? exit_good
             : report(
                   {ec::io,
                    "standard output; the message is kept and goes first with the next signet encode or signet send"},
                   common);
}

} // namespace signet::cli
