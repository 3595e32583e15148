#pragma once
// The retained messages of an account. All of them are in memory, and in the store:
//
//   retained   account ‖ topic, or the hash of a long one → the message, as in local_message.hpp

#include "gateway/core/context.hpp"
#include "gateway/store/local_message.hpp"

namespace signet::gateway {

class retained_messages {
public:
  explicit retained_messages(account_context& context);

  /// Errors: quota, disk_full.
  status check_capacity(const local_message& message) const;
  /// An empty payload deletes the retained message of its topic.
  void put(const local_message_ptr& message);
  std::vector<local_message_ptr> find(std::string_view filter) const;
  void erase_expired();

private:
  account_context& context_;
  std::map<std::string, local_message_ptr, std::less<>> by_topic_;
  std::size_t size_bytes_ = 0;
};

} // namespace signet::gateway
