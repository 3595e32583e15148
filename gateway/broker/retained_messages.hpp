#pragma once
// The retained messages of an account. Those that it does not share are in memory, and in the store:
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
  /// Also the shared ones that the account may read.
  std::vector<local_message_ptr> find(std::string_view filter) const;
  void erase_expired();

private:
  void put_private(const local_message_ptr& message);
  void erase_private(const std::string& topic);
  std::vector<local_message_ptr> find_shared(std::string_view filter) const;

  account_context& context_;
  topic_values private_;
  std::size_t size_bytes_ = 0;
};

} // namespace signet::gateway
