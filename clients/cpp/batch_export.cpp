#include "clients/cpp/batch_export.hpp"

#include "clients/cpp/recipient_keys.hpp"

namespace signet::client_core {
namespace {

/// Without a node to ask, so many unconfirmed messages are repeated at most.
constexpr std::size_t repeated_max = 256;
constexpr std::chrono::milliseconds confirming_timeout{1'000};

/// Afterwards the messages wait that the node lacks, also those that a restore has taken from it.
void confirm_waiting(lane_file& lane, const own_lane& place, client& node) {
  const auto end = ask_lane_end(node, place.between.recipient);
  lane.take(count_accepted(lane, end));
  if (end)
    lane.take_back(next(end->n));
}

/// Confirms the waiting messages, and returns the keys for the new ones. Plaintext does not depend on an answer.
result<std::vector<encryption_key>> consult_node(lane_file& lane, const own_lane& place, const std::string& privacy,
                                                 client_options options, const warning_handler& warn) {
  const auto& [author, recipient, key] = place.between;
  const bool is_plaintext =
      privacy == "off" || (privacy == "preferred" && is_remembered_bot(place.where, place.cluster, recipient));
  const bool has_sent = value(lane.tail.n) != 0;
  result<std::vector<encryption_key>> readers;
  if (is_plaintext && !has_sent)
    return readers;
  if (is_plaintext)
    options.patience = std::min(options.patience, confirming_timeout);
  options.client_id.clear(); // the stock client may be connected with it
  const auto node = client::connect(place.where, author, options);
  if (!node)
    return is_plaintext ? readers
                        : fail(node.error(), node.error().context +
                                                 ". The recipient's encryption keys must be looked up, so nothing "
                                                 "was written; for an unencrypted batch, use --privacy off");
  if (has_sent)
    confirm_waiting(lane, place, **node);
  if (!is_plaintext) {
    // The author needs a key too, because a queued message may have to be decrypted and signed again.
    try_announce_encryption_key(place.where, author, **node, warn);
    readers = choose_readers(place.where, **node, author.who(), recipient, privacy, warn);
  }
  (*node)->leave();
  return readers;
}

} // namespace

result<built_batch> export_batch(const own_lane& place, std::span<const unsigned_message> messages,
                                 const std::string& privacy, const client_options& options,
                                 const warning_handler& warn) {
  const error too_many{ec::too_large, "one batch takes at most 1024 messages and 1 MiB; ask for fewer with --count"};
  if (messages.size() > batch_messages_max)
    return std::unexpected(too_many);
  auto lane = place.load();
  const auto readers =
      lane.and_then([&](lane_file& loaded) { return consult_node(loaded, place, privacy, options, warn); });
  if (!readers)
    return std::unexpected(readers.error());
  const auto earlier = lane->waiting.size();
  if (auto appended = append_to_lane(*lane, place, messages, *readers); !appended)
    return std::unexpected(appended.error());
  std::size_t end = 0;
  auto batch = batch_of(*place.between.key, lane->waiting, earlier <= repeated_max ? 0 : earlier, end);
  const bool leaves_out = earlier > repeated_max || end != lane->waiting.size();
  if (leaves_out)
    batch = batch_of(*place.between.key, lane->waiting, earlier, end);
  if (batch && end != lane->waiting.size())
    return std::unexpected(too_many);
  if (batch && leaves_out)
    warn(std::to_string(earlier) +
         " earlier messages are not confirmed and do not fit into this batch, which the node refuses until it has "
         "them. Publish their batches first, or deliver them with: signet send");
  return batch.and_then([&](built_batch made) { return place.save(*lane).transform([&] { return std::move(made); }); });
}

} // namespace signet::client_core
