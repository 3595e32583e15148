#pragma once
// ACCOUNT: one actor for each account. It gives the account its inputs one after another, and carries out its outputs.

#include "actors/supervision/supervisor.hpp"
#include "gateway/service/account_handle.hpp"
#include "gateway/service/services.hpp"

namespace signet::gateway {

std::string child_id_of(const account_handle& handle, const account_config& account);
supervision::child_spec account_child(services& shared, const account_handle_ptr& handle);

} // namespace signet::gateway
