#include "gateway/accounts/webhook_target.hpp"

namespace signet::gateway {
namespace {

constexpr std::string_view plain_scheme = "http://", tls_scheme = "https://";

/// Without its port and brackets.
std::optional<std::string> webhook_host(const std::string& url) {
  if (!url.starts_with(plain_scheme) && !url.starts_with(tls_scheme))
    return std::nullopt;
  auto host = host_of_url("https" + url.substr(url.find(':')));
  if (host)
    host->erase(host->rfind(':'));
  if (host && host->starts_with('['))
    *host = host->substr(1, host->size() - 2);
  return host;
}

} // namespace

result<http_grants> webhook_grants(const account_settings& of) {
  const auto host = webhook_host(of.webhook_url);
  if (!host)
    return fail(ec::configuration, "a webhook must be a URL of the form https://HOST/PATH, without a user name");
  http_grants out;
  if (*host == "localhost")
    out.addresses = {"127.0.0.1", "::1"};
  else if (const auto literal = normal_address(*host))
    out.addresses = {*literal};
  for (const auto& each : of.webhook_addresses) {
    const auto address = normal_address(each);
    if (!address)
      return fail(ec::configuration, "--webhook-address takes an IP address, not \"" + each + "\"");
    out.addresses.insert(*address);
  }
  if (out.addresses.empty() && of.webhook_url.starts_with(plain_scheme))
    return fail(ec::configuration, "a webhook over plain HTTP exposes the messages on the network; use https://, or "
                                   "name the server's IP address in the URL or with --webhook-address");
  return out;
}

bool may_connect(const http_grants& grants, std::string_view url, const std::string& address) {
  return url.starts_with(tls_scheme) ? grants.allows_address(address)
                                     : grants.addresses.contains(normal_address(address).value_or(""));
}

} // namespace signet::gateway
