#include "tools/cli/backup/bot_secret.hpp"

#include "storage/setup/cluster_keys.hpp"
#include "storage/views/ask_store.hpp"
#include "storage/views/gateways.hpp"
#include "storage/views/read.hpp"

#include <algorithm>

namespace signet::cli {

namespace {

std::vector<std::string> list_bots_lost_without(const storage::read_txn& txn,
                                                const std::optional<root_secret>& secret) {
  const auto is_derived = [&](const storage::bot_found& each) {
    const auto first = derive_bot_keys(*secret, each.row.name).and_then([&](const bot_keys& keys) {
      return first_bot_identity(keys, each.row.name);
    });
    return first && first->permalink() == each.bot;
  };
  std::vector<std::string> out;
  for (const auto& each : storage::read_bots(txn))
    if (value(each.row.release) != 0 && (!secret || !is_derived(each)))
      out.push_back("the bot " + each.row.name);
  return out;
}

} // namespace

std::vector<std::string> list_lost_without(const storage::read_txn& txn, const std::optional<root_secret>& secret,
                                           const key_folder& own) {
  auto out = list_bots_lost_without(txn, secret);
  const auto key = load_cluster_secret(own).transform(derive_gateway_key);
  if (!secret && key && std::ranges::contains(storage::read_gateways(txn), key->public_half()))
    out.emplace_back("the gateway in the nodes");
  return out;
}

bool lacks_bot_secret(const storage::read_txn& txn, const std::optional<root_secret>& secret) {
  return !list_bots_lost_without(txn, secret).empty();
}

bool lacks_bot_secret(const std::filesystem::path& data, const key_folder& keys) {
  auto loaded = load_cluster_secret(keys);
  const auto secret = loaded ? std::optional{std::move(*loaded)} : std::nullopt;
  const auto lacks = [&](const storage::read_txn& txn) { return lacks_bot_secret(txn, secret); };
  return storage::ask_store(data, keys.encrypted_by, lacks).value_or(false);
}

status install_bot_secret(const std::filesystem::path& data, const key_folder& keys,
                          const std::set<digest>& candidates) {
  if (!lacks_bot_secret(data, keys))
    return {};
  for (const auto& each : candidates) {
    const std::optional secret{root_secret::from_bytes(each.raw)};
    const auto lacks = [&](const storage::read_txn& txn) { return lacks_bot_secret(txn, secret); };
    if (storage::ask_store(data, keys.encrypted_by, lacks).value_or(true))
      continue;
    std::error_code reported_below;
    std::filesystem::remove(keys.path / "cluster.seed", reported_below);
    return keep_cluster_secret(keys, *secret);
  }
  return {};
}

} // namespace signet::cli
