#pragma once
// The addresses to which a webhook may connect. A name could be made to point into the gateway's own network, so a
// private address must be written in the URL or granted explicitly.

#include "gateway/accounts/settings.hpp"
#include "net/http_grants.hpp"

namespace signet::gateway {

/// The private addresses that are granted. configuration: the URL or one of the addresses is not acceptable.
result<http_grants> webhook_grants(const account_settings& of);
/// Plain HTTP goes only to granted addresses, and HTTPS also to public ones.
bool may_connect(const http_grants& grants, std::string_view url, const std::string& address);

} // namespace signet::gateway
