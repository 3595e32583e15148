#include "clients/cpp/identity_operations.hpp"

#include "clients/cpp/encryption_keys.hpp"
#include "clients/cpp/publishing.hpp"
#include "messages/envelope/token.hpp"
#include "messages/seams.hpp"

namespace signet::client_core {

namespace {

/// Returns false if the node cannot be reached.
bool renew_announcement(const home& where, const own_identity& who, const client_options& options,
                        const warning_handler& warn) {
  const auto node = client::connect(where, who, options);
  if (node) {
    try_announce_encryption_key(where, who, **node, warn);
    (*node)->leave();
  }
  return node.has_value();
}

/// The node whose cluster a token names. Logging in publishes the identity, which then needs an announcement.
result<pinned_node> find_token_node(const home& where, const own_identity& who, const client_options& options,
                                    bool carries_identity, const warning_handler& warn) {
  const auto pin = where.find_pin(options.url);
  if (pin && (carries_identity || std::filesystem::exists(known_marker(who, pin->cluster))))
    return *pin;
  if (carries_identity)
    return client::probe(where, who, options);
  return client::connect(where, who, options).transform([&](const std::unique_ptr<client>& node) {
    try_announce_encryption_key(where, who, *node, warn);
    node->leave();
    return node->node();
  });
}

} // namespace

result<key_rotation> rotate_identity(const home& where, const own_identity& old, const client_options& options,
                                     const warning_handler& warn) {
  if (const auto owned = check_same_user(old.directory); !owned)
    return std::unexpected(owned.error());
  // The login uses the old key, because the cluster does not know the new one yet.
  const auto node = client::connect(where, old, options);
  // The encryption keys are replaced first, so that the new signing key never announces one that may have leaked.
  const auto replaced = node.and_then([&](const auto& each) { return replace_encryption_keys(where, old, *each); });
  auto rotated = replaced.and_then([&] { return where.rotate(old); });
  if (!rotated)
    return std::unexpected(rotated.error());
  const auto answer = publish_missing(**node, *rotated);
  (*node)->leave();
  if (!answer) {
    // Only a signed conflicting version proves that the new keys are useless. Any other refusal may be untrue.
    if (answer.error().code == ec::version_conflict)
      (void)where.forget_newest(*rotated);
    else
      warn("the outcome is not known; the new keys are kept. Finish with: signet id publish " + old.name);
    return std::unexpected(answer.error());
  }
  if (!renew_announcement(where, *rotated, options, warn))
    warn("the new encryption key is not announced, so private messages to " + old.name +
         " are refused. Finish with: signet id publish " + old.name);
  const auto old_key = where.load_key(old, key_purpose::sign);
  return key_rotation{std::move(*rotated), answer->index,
                      old_key ? where.count_waiting(old, old_key->public_half()) : 0};
}

result<issued_token> issue_token(const home& where, const own_identity& who, const client_options& options,
                                 const token_request& request, const warning_handler& warn) {
  const bool carries_identity = !options.invitation.empty() && who.versions.size() == 1;
  const auto key = where.load_key(who, key_purpose::sign);
  const auto node =
      key.and_then([&](const auto&) { return find_token_node(where, who, options, carries_identity, warn); });
  if (!node)
    return std::unexpected(node.error());

  token_claims claims;
  if (carries_identity) {
    claims.identity = to_bytes(who.newest().serialised());
    claims.invitation = options.invitation;
  }
  claims.reusable = request.reusable;
  claims.cluster = node->cluster;
  claims.device_key = key->public_half();
  claims.issued_at = system_clock().wall();
  claims.life_s = request.ttl_s;
  claims.nonce = random_id<token_nonce>(system_random());
  claims.client_id = request.client_id.empty() ? random_client_id(who) : request.client_id;
  const auto password = make_token(*key, who.who(), claims);
  if (!password)
    return fail(ec::configuration, password.error().context);
  return issued_token{claims.client_id, *password};
}

} // namespace signet::client_core
