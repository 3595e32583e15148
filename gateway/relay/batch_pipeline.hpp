#pragma once
// Publishes the signed messages of many lanes in shared batches, without waiting for each receipt.
//
// It handles only success. A lane whose messages are not all accepted is marked for repair, which starts once the
// pipeline is empty.

#include "gateway/relay/outgoing_lane.hpp"

namespace signet::gateway {

class batch_pipeline {
public:
  /// Makes batches of the lanes' unpublished messages, and returns their number. The lanes must outlive them.
  std::size_t add(std::span<outgoing_lane* const> lanes, const signing_key& key, std::size_t packet_bytes_max);
  /// Publishes all batches, and waits until at most `left_max` have no answer. After an error, call abandon().
  status advance(client_core::client& node, std::size_t left_max);
  /// The connection is lost.
  void abandon();
  bool is_empty() const { return batches_.empty(); }

private:
  struct batch {
    built_batch built;
    std::vector<std::pair<outgoing_lane*, std::size_t>> parts; ///< with the number of their messages
    mqtt::packet_id id = 0;
  };
  status collect_oldest(client_core::client& node);

  std::deque<batch> batches_;
  std::size_t published_ = 0; // of the first of `batches_`
};

} // namespace signet::gateway
