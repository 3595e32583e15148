#include "storage/setup/kept_keys.hpp"

#include <algorithm>

namespace signet {
namespace {

constexpr std::size_t key_bytes = 1 + signing_key::seed_size;

} // namespace

result<secret_bytes> gather_keys(const key_folder& keys, bool only_cluster_secret) {
  secret_bytes all{seed_files.size() * key_bytes};
  std::size_t size = 0;
  for (std::size_t which = 0; which < seed_files.size(); ++which) {
    if (only_cluster_secret && seed_files[which] != "cluster.seed")
      continue;
    const auto key = keys.load(seed_files[which]);
    if (!key && key.error().code == ec::not_found)
      continue;
    if (!key)
      return std::unexpected(key.error());
    all.span()[size] = static_cast<std::uint8_t>(which + 1);
    key->lend_seed([&](auto seed) { std::copy(seed.begin(), seed.end(), all.span().subspan(size + 1).begin()); });
    size += key_bytes;
  }
  if (size == 0)
    return fail(ec::not_found, keys.path.string() + " holds no keys");
  return secret_bytes::copy_of(all.view().first(size));
}

status put_back_keys(const key_folder& keys, const secret_bytes& kept) {
  const auto all = kept.view();
  if (all.empty() || all.size() % key_bytes != 0)
    return fail(ec::malformed, "the keys of this backup");
  // node.seed, the first, comes last: where it stands, all do. Broken off before that, the next restore needs them again.
  for (std::size_t at = all.size(); at > 0;) {
    at -= key_bytes;
    const std::size_t which = all[at];
    if (which < 1 || which > seed_files.size())
      return fail(ec::malformed, "a key of an unknown kind");
    const auto key = signing_key::from_seed(all.subspan(at + 1).first<signing_key::seed_size>());
    if (auto saved = keys.save(seed_files[which - 1], key); !saved) {
      const auto standing = saved.error().code == ec::already_exists ? keys.load(seed_files[which - 1]) : fail(saved.error().code);
      if (!standing || standing->public_half() != key.public_half())
        return saved;
    }
  }
  return {};
}

std::optional<root_secret> cluster_secret_in(const secret_bytes& kept) {
  constexpr std::size_t which = 4;
  static_assert(seed_files[which - 1] == "cluster.seed");
  for (auto rest = kept.view(); rest.size() >= key_bytes; rest = rest.subspan(key_bytes))
    if (rest[0] == which)
      return root_secret::from_bytes(rest.subspan(1).first<signing_key::seed_size>());
  return std::nullopt;
}

} // namespace signet
