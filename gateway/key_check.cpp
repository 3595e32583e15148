#include "gateway/key_check.hpp"

#include "clients/cpp/encryption_keys.hpp"

namespace signet::gateway {
namespace {

/// An identity that the cluster does not know is left to the check for erasures.
result<bool> needs_announcement(const client_core::own_identity& who, const std::string& privacy,
                                client_core::client& node) {
  return node.ask_json("readers", {{"people", {who.who().hex()}}}).transform([&](const auto& answer) {
    const nlohmann::json& fields = answer.fields;
    const auto& person = fields.at("people").at(0);
    const wall_ms stale_before{fields.value("stale_before_ms", std::uint64_t{0})};
    const auto step_min = fields.value("restored_ms", std::uint64_t{0});
    const auto keys = client_core::load_encryption_keys(who, node.node().cluster);
    const auto is_current = [&](const nlohmann::json& text) {
      const auto record = parse_reader(from_base64url(text.get<std::string>()).value_or(bytes{}));
      if (!record || record->step < step_min)
        return false;
      if (privacy == "off")
        return !record->can_read();
      return keys && !keys->empty() && record->key == keys->back().key && record->time >= stale_before;
    };
    const auto versions = person.at("versions").size();
    const auto& records = person.at("records");
    return versions > 0 && (versions < who.versions.size() || std::none_of(records.begin(), records.end(), is_current));
  });
}

status log_in_and_announce(account_connection& connection, const std::string& privacy) {
  const auto done = connection.nodes.run([&](client_core::client& node) {
    return client_core::announce_for_privacy(connection.where, connection.who, node, privacy);
  });
  return done.transform_error([&](const error& why) {
    connection.warn("the encryption key of this account is not announced: " + render(why));
    return why;
  });
}

} // namespace

status key_check::step(client_core::client& node) {
  constexpr int lookups_max = 100;
  // Nodes limit the logins of an address, and especially its failed ones. All accounts share that address.
  constexpr std::chrono::seconds pause_after_failure{10};
  const auto until = in(std::chrono::seconds{1});
  for (int lookups = 0; lookups < lookups_max && in({}) < until && !unchecked_.empty() && in({}) >= next_login_;
       ++lookups) {
    const auto account = unchecked_.back();
    unchecked_.pop_back();
    const auto config = account->config();
    if (!config)
      continue;
    const auto connection = account_connection::open(access_, config->name);
    const auto is_needed = connection ? needs_announcement((*connection)->who, config->settings.privacy, node) : false;
    if (!is_needed)
      return std::unexpected(is_needed.error());
    if (!*is_needed)
      continue;
    if (const auto announced = log_in_and_announce(**connection, config->settings.privacy); !announced) {
      next_login_ = in(pause_after_failure);
      if (!is_account_refused(announced.error()))
        unchecked_.insert(unchecked_.begin(), account);
    }
  }
  return {};
}

} // namespace signet::gateway
