#pragma once
// Acknowledgements of messages that this process has not read, so that their positions are not known yet. They are
// stored in the same commit as a session's own state, so that a crash cannot deliver a completed QoS 2 message again.
//
//   acknowledged   account ‖ the id of the message, as text → the names of the readers, each sized

#include "gateway/core/context.hpp"

namespace signet::gateway {

class early_acknowledgements {
public:
  explicit early_acknowledgements(account_context& context);

  void add(const message_id& id, const std::string& reader);
  /// Removes them, and returns their readers.
  std::set<std::string> take(const message_id& id);
  bool contains(const message_id& id) const { return readers_.contains(id); }
  bool is_empty() const { return readers_.empty(); }
  std::vector<message_id> ids() const;

private:
  account_context& context_;
  std::map<message_id, std::set<std::string>> readers_;
};

} // namespace signet::gateway
