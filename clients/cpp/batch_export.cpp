#include "clients/cpp/batch_export.hpp"

namespace signet::client_core {
namespace {

/// Without a node to ask, so many unconfirmed messages are repeated at most.
constexpr std::size_t repeated_max = 256;
constexpr std::chrono::milliseconds confirming_timeout{1'000};

/// Afterwards the messages wait that the node lacks, also those that a restore has taken from it. Without an answer
/// nothing changes.
void confirm_waiting(lane_file& lane, const own_lane& place, client_options options) {
  options.patience = std::min(options.patience, confirming_timeout);
  options.client_id.clear(); // the stock client may be connected with it
  const auto node = client::connect(place.where, place.between.who, options);
  if (!node)
    return;
  const auto end = ask_lane_end(**node, place.between.recipient);
  (*node)->leave();
  lane.take(count_accepted(lane, end));
  if (end)
    lane.take_back(next(end->n));
}

} // namespace

result<built_batch> export_batch(const own_lane& place, std::span<const unsigned_message> messages,
                                 const client_options& options, const warning_handler& warn) {
  auto lane = place.load();
  if (!lane)
    return tl::make_unexpected(lane.error());
  if (value(lane->tail.n) != 0)
    confirm_waiting(*lane, place, options);
  const auto earlier = lane->waiting.size();
  if (auto appended = append_to_lane(*lane, place, messages); !appended)
    return tl::make_unexpected(appended.error());
  std::size_t end = 0;
  auto batch = batch_of(*place.between.key, lane->waiting, earlier <= repeated_max ? 0 : earlier, end);
  const bool leaves_out = earlier > repeated_max || end != lane->waiting.size();
  if (leaves_out)
    batch = batch_of(*place.between.key, lane->waiting, earlier, end);
  if (batch && end != lane->waiting.size())
    return fail(ec::too_large, "one batch takes at most 1024 messages and 1 MiB; ask for fewer with --count");
  if (batch && leaves_out)
    warn(
        std::to_string(earlier) +
        " earlier messages are not confirmed and do not fit into this batch, which the node refuses until it has them");
  return batch.and_then([&](built_batch made) { return place.save(*lane).map([&] { return std::move(made); }); });
}

} // namespace signet::client_core
