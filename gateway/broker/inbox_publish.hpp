#pragma once
// A message of the inbox as MQTT clients see it.

#include "gateway/broker/delivery.hpp"
#include "gateway/core/inbox_window.hpp"

namespace signet::gateway {

/// Before any subscription is applied to it.
delivery delivery_of(const account_context& context, const received& message, const std::string& shared_filter = {});
/// For an unreadable message to whose topic a reader of the inbox is not subscribed.
void skip_unreadable(account_context& context, inbox_window& inbox, const std::string& reader, const received& message);

} // namespace signet::gateway
