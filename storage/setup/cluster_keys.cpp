#include "storage/setup/cluster_keys.hpp"

#include <algorithm>

namespace signet {
namespace {

constexpr std::string_view secret_file = "cluster.seed";
// What a derived key is for; never reused for anything else.
constexpr std::uint8_t purpose_update = 1, purpose_sign = 2;

status check_name(std::string_view name) {
  if (!is_bot_name(name))
    return fail(ec::configuration, "a bot name must have 1 to 64 characters from a-z 0-9 - _");
  return {};
}

identity_draft draft_of(const bot_keys& keys, std::string_view bot_name) {
  identity_draft draft;
  draft.keys = {{key_purpose::update, &keys.update}, {key_purpose::sign, &keys.sign}};
  draft.profile = to_bytes(as_bytes(bot_name));
  return draft;
}

status make_directory(const std::filesystem::path& directory) {
  std::error_code failed;
  if (std::filesystem::create_directories(directory, failed))
    std::filesystem::permissions(directory, std::filesystem::perms::owner_all, failed);
  return failed ? fail(ec::io, directory.string() + ": " + failed.message()) : status{};
}

bool same(const root_secret& one, const root_secret& other) {
  return one.derive(0, {}).public_half() == other.derive(0, {}).public_half();
}

} // namespace

bool is_bot_name(std::string_view name) {
  return !name.empty() && name.size() <= 64 && std::all_of(name.begin(), name.end(), [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '-' || c == '_';
  });
}

result<root_secret> load_cluster_secret(const key_folder& folder) {
  return root_secret::load(folder.path / secret_file, folder.encrypted_by.get());
}

status keep_cluster_secret(const key_folder& folder, const root_secret& secret) {
  if (auto made = make_directory(folder.path); !made)
    return made;
  auto saved = secret.save(folder.path / secret_file, folder.encrypted_by.get());
  if (saved || saved.error().code != ec::already_exists)
    return saved;
  auto standing = load_cluster_secret(folder);
  if (!standing)
    return std::unexpected(standing.error());
  return same(*standing, secret) ? status{} : saved;
}

result<root_secret> load_or_make_cluster_secret(const key_folder& folder, random_source& random) {
  if (auto made = make_directory(folder.path); !made)
    return std::unexpected(made.error());
  if (auto seed = signing_key::load_or_make(folder.path / secret_file, random, folder.encrypted_by.get()); !seed)
    return std::unexpected(seed.error());
  return load_cluster_secret(folder);
}

result<bot_keys> derive_bot_keys(const root_secret& secret, std::string_view bot_name) {
  if (auto good = check_name(bot_name); !good)
    return std::unexpected(good.error());
  return bot_keys{secret.derive(purpose_update, bot_name), secret.derive(purpose_sign, bot_name)};
}

result<identity_version> first_bot_identity(const bot_keys& keys, std::string_view bot_name) {
  return make_first_identity(draft_of(keys, bot_name));
}

result<data_key> find_settings_key(const key_folder& folder, std::string_view bot_name) {
  constexpr std::uint8_t purpose_settings = 16;
  return load_cluster_secret(folder).transform([&](const root_secret& secret) {
    std::optional<data_key> out;
    secret.derive(purpose_settings, bot_name).lend_seed([&](auto seed) { out = data_key::from_bytes(seed); });
    return std::move(*out);
  });
}

signing_key derive_push_seed(const root_secret& secret, std::string_view name) {
  constexpr std::uint8_t purpose_push = 32;
  return secret.derive(purpose_push, name);
}

signing_key derive_gateway_key(const root_secret& secret) {
  constexpr std::uint8_t purpose_gateway = 48;
  return secret.derive(purpose_gateway, {});
}

result<bot_identity> find_bot_identity(const key_folder& folder, std::string_view bot_name) {
  auto secret = load_cluster_secret(folder);
  if (!secret)
    return std::unexpected(secret.error());
  auto keys = derive_bot_keys(*secret, bot_name);
  if (!keys)
    return std::unexpected(keys.error());
  auto first = first_bot_identity(*keys, bot_name);
  if (!first)
    return std::unexpected(first.error());
  const auto who = first->permalink();
  return bot_identity{who, std::move(*keys), std::move(*first)};
}

} // namespace signet
