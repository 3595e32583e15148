#include "actors/push/push_service.hpp"

#include "storage/setup/cluster_keys.hpp"

#include <algorithm>

namespace signet {

bytes push_keys::encrypt(const public_key& device, const push_subscription& what, random_source& random) const {
  auto plain = what.key;
  append(plain, what.auth);
  append(plain, as_bytes(what.endpoint));
  return storage.encrypt(device.view(), plain, random);
}

std::optional<push_subscription> push_keys::decrypt(const public_key& device, bytes_view secret) const {
  constexpr auto auth_at = push_subscription::key_bytes, endpoint_at = auth_at + push_subscription::auth_bytes;
  const auto plain =
      secret.size() > data_key::box_overhead + endpoint_at ? storage.decrypt(device.view(), secret) : std::nullopt;
  if (!plain)
    return std::nullopt;
  const auto raw = plain->view();
  return push_subscription{std::string{as_text(raw.subspan(endpoint_at))}, to_bytes(raw.first(auth_at)),
                           to_bytes(raw.subspan(auth_at, push_subscription::auth_bytes))};
}

bool push_service::allows_endpoint(const std::string& url) const {
  const auto host = host_of_url(url);
  return host && std::ranges::any_of(settings().hosts, [&](const std::string& listed) {
           const auto pattern = normal_host_pattern(listed).value();
           return pattern.starts_with('*') ? host->ends_with(pattern.substr(1)) : *host == pattern;
         });
}

bool push_service::allows_address(const std::string& address) const {
  http_grants grants;
  for (const auto& each : settings().addresses)
    grants.addresses.insert(normal_address(each).value());
  return grants.allows_address(address);
}

const push_keys* push_service::keys() {
  const std::lock_guard lock{mutex_};
  if (keys_)
    return &*keys_;
  const auto secret = load_cluster_secret(node_.keys());
  if (!secret)
    return nullptr;
  derive_push_seed(*secret, "vapid").lend_seed([&](auto vapid) {
    derive_push_seed(*secret, "storage").lend_seed([&](auto storage) {
      keys_ = push_keys{p256_key{vapid}, data_key::from_bytes(storage)};
    });
  });
  return &*keys_;
}

void push_service::count(const char* result) {
  const std::lock_guard lock{mutex_};
  ++counts_[result];
}

std::map<std::string, std::uint64_t> push_service::counts() const {
  const std::lock_guard lock{mutex_};
  return counts_;
}

} // namespace signet
