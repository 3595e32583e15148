#pragma once
// A shared subscription as one consumer of the inbox. Each message goes to one connected session that has room, and to
// another one if that connection ends before its answer.

#include "gateway/broker/mqtt_connection.hpp"

namespace signet::gateway {

class shared_reader final : public inbox_consumer {
public:
  shared_reader(account_context& context, inbox_window& inbox, session_table& sessions, std::string filter)
      : context_{context}, inbox_{inbox}, sessions_{sessions}, filter_{std::move(filter)} {}

  /// Gives the next message to a session, if one has room.
  void dispatch();

  const std::string& reader() const override { return filter_; }
  bool matches(const received& message) const override;
  bool skips_deleted() const override;
  void take(std::vector<received_ptr> messages) override;
  bool is_full() const override { return queued_.size() > 32; }
  bool is_ready() const override;
  bool has_queued() const override { return !queued_.empty(); }
  std::vector<message_id> queued_ids() const override;
  std::vector<message_id> give_back() override;

private:
  account_context& context_;
  inbox_window& inbox_;
  session_table& sessions_;
  const std::string filter_;
  std::deque<received_ptr> queued_;
};

} // namespace signet::gateway
