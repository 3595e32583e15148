#pragma once
// Messages that are committed but not applied yet. It is only a hint: a session that drops it pulls them later.

#include "messages/events.hpp"
#include "messages/ids.hpp"

namespace signet {

struct early_delivery {
  inbox_position first{}, last{};
  shared_bytes payload; ///< an encoded Delivery of these positions
};

} // namespace signet
