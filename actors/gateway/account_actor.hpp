#pragma once
// ACCOUNT: one actor for each account. Its messages are tasks, which it runs on the account's state one after another.

#include "actors/gateway/broker/account.hpp"
#include "actors/supervision/supervisor.hpp"

namespace signet::gateway {

std::string child_id_of(const account_config& account);
supervision::child_spec account_child(services& shared, const account_handle_ptr& handle);

} // namespace signet::gateway
