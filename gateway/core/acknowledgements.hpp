#pragma once
// The acknowledgements of persistent MQTT sessions that the read history does not have yet. They are stored in the same
// commit as the session's own state, so that a crash cannot deliver a completed QoS 2 message again.
//
//   acknowledged   account ‖ the id of the message, as text → nothing

#include "gateway/core/context.hpp"

namespace signet::gateway {

class stored_acknowledgements {
public:
  explicit stored_acknowledgements(account_context& context);

  void add(const message_id& id);
  /// The read history has it, or the inbox has no such message.
  void remove(const message_id& id);
  const std::set<message_id>& all() const { return ids_; }

private:
  account_context& context_;
  std::set<message_id> ids_;
};

} // namespace signet::gateway
