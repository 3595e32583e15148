#include "tools/cli/backup/bot_secret.hpp"

#include "storage/setup/cluster_keys.hpp"
#include "storage/views/read.hpp"

#include <algorithm>

namespace signet::cli {

bool lacks_bot_secret(const storage::read_txn& txn, const std::optional<root_secret>& secret) {
  auto bots = storage::read_bots(txn);
  std::erase_if(bots, [](const storage::bot_found& each) { return value(each.row.release) == 0; });
  const auto is_derived = [&](const storage::bot_found& each) {
    const auto first = derive_bot_keys(*secret, each.row.name).and_then([&](const bot_keys& keys) {
      return first_bot_identity(keys, each.row.name);
    });
    return first && first->permalink() == each.bot;
  };
  return !bots.empty() && (!secret || std::ranges::none_of(bots, is_derived));
}

} // namespace signet::cli
