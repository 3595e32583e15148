#pragma once
// The keys of a data directory (storage/setup/founding.hpp lists them) as one secret, for a backup that shall hold them.
//
//   kept = keys { which u8 ‖ seed 32 }      1 node.seed · 2 link.seed · 3 sealing.seed · 4 cluster.seed · 5 files.seed

#include "messages/envelope/key_folder.hpp"

#include <array>

namespace signet {

/// Their names; node.seed first.
inline constexpr std::array<std::string_view, 5> seed_files{"node.seed", "link.seed", "sealing.seed", "cluster.seed", "files.seed"};

/// Those that stand there. not_found: none does. Errors of signing_key::load.
result<secret_bytes> gather_keys(const key_folder& keys, bool only_cluster_secret = false);

/// Saves each where it is missing, node.seed last: where that stands, all do. already_exists: another key stands under its name.
/// malformed, io.
status put_back_keys(const key_folder& keys, const secret_bytes& kept);

/// Nothing: the node had not received cluster.seed when its keys were gathered.
std::optional<root_secret> cluster_secret_in(const secret_bytes& kept);

} // namespace signet
