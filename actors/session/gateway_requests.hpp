#pragma once
// Answers a gateway's requests for its lease and its rows (storage/views/gateway_state.hpp).

#include "actors/session/gateway_channel.hpp"
#include "actors/session/session.hpp"
#include "messages/admin/gateway_status.hpp"
#include "messages/mqtt/gateway_frames.hpp"

#include <caf/event_based_actor.hpp>

namespace signet {

class gateway_requests {
public:
  gateway_requests(caf::event_based_actor* self, const session_services& services, const public_key& key,
                   std::shared_ptr<gateway_output> output)
      : self_{self}, services_{services}, key_{key}, output_{std::move(output)} {}

  /// False: it is malformed.
  bool take(const gateway_frame& request);

private:
  bool read_rows(std::uint32_t number, bytes_view request);
  bool write(std::uint32_t number, bytes_view request, bool is_followed);
  void propose(std::uint32_t number, const shared_bytes& entry, bool uses_reserve, bool is_followed);
  admin::gateway_status find_status(const storage::read_txn& txn) const;
  void answer(std::uint32_t number, const admin::gateway_status& status, bytes_view rows = {});

  caf::event_based_actor* const self_;
  const session_services& services_;
  const public_key key_;
  const std::shared_ptr<gateway_output> output_;
};

} // namespace signet
