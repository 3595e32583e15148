#include "gateway/relay/batch_pipeline.hpp"

namespace signet::gateway {

std::size_t batch_pipeline::add(std::span<outgoing_lane* const> lanes, const signing_key& key,
                                std::size_t packet_bytes_max) {
  const auto capacity = client_core::batch_capacity(packet_bytes_max), earlier = batches_.size();
  std::vector<built_message> messages;
  batch next;
  std::size_t size = 0;
  const auto close_batch = [&] {
    next.built = make_batch(key, std::exchange(messages, {})).value();
    batches_.push_back(std::exchange(next, {}));
    size = 0;
  };
  for (auto* lane : lanes) {
    const auto added = lane->take_unpublished();
    if (std::ranges::any_of(added, [&](const auto& each) { return batched_size(each) > capacity; })) {
      lane->leave_pipeline(false);
      continue;
    }
    for (const auto& each : added) {
      if (messages.size() == batch_messages_max || size + batched_size(each) > capacity)
        close_batch();
      if (next.parts.empty() || next.parts.back().first != lane)
        next.parts.emplace_back(lane, 0);
      ++next.parts.back().second;
      size += batched_size(each);
      messages.push_back({each.body, each.link});
    }
  }
  if (!messages.empty())
    close_batch();
  return batches_.size() - earlier;
}

status batch_pipeline::advance(client_core::client& node, std::size_t left_max) {
  const auto window = std::clamp<std::size_t>(node.publishes_max() / 2, 1, 4);
  status done;
  while (done && (published_ < batches_.size() || published_ > left_max)) {
    if (published_ == std::min(window, batches_.size())) {
      done = collect_oldest(node);
      continue;
    }
    auto& next = batches_[published_++];
    done = node.start_publish(client_core::outbox_topic, std::move(next.built.serialised))
               .transform([&](mqtt::packet_id id) { next.id = id; });
  }
  return done;
}

status batch_pipeline::collect_oldest(client_core::client& node) {
  const auto& oldest = batches_.front();
  std::string reason;
  const auto answer = await_receipt(node, oldest.id, oldest.built, reason);
  if (!answer && !std::holds_alternative<client_core::batch_not_taken>(answer.error()))
    if (const auto refusal = classify_stop(answer.error()); !refusal)
      return std::unexpected(refusal.error());
  for (std::size_t first = 0; const auto& [lane, count] : oldest.parts) {
    if (!answer)
      lane->leave_pipeline(false);
    else
      lane->take_receipt(std::span{answer->lines}.subspan(first, count));
    first += count;
  }
  batches_.pop_front();
  --published_;
  return reason == "no_quorum" ? fail(ec::not_leader, reason) : status{};
}

void batch_pipeline::abandon() {
  for (std::size_t i = 0; i < batches_.size(); ++i)
    for (const auto& [lane, count] : batches_[i].parts)
      lane->leave_pipeline(i < published_);
  batches_.clear();
  published_ = 0;
}

} // namespace signet::gateway
