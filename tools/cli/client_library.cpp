#include "tools/cli/client_library.hpp"

#include "tools/cli/node_list.hpp"

#include <iostream>
#include <malloc.h>

namespace signet::cli {

std::string home::offer_alias(const std::string& name, const permalink& who) const {
  auto free = name;
  for (int number = 2; resolve(free).value_or(who) != who; ++number)
    free = name + "-" + std::to_string(number);
  if (free != name)
    std::cerr << name << " already names another identity in this home, so the alias of this bot is " << free
              << ". To move the name: signet id alias " << name << " " << who.hex() << "\n";
  return set_alias(free, who) ? free : who.hex();
}

client_options options_for(const tls_trust& trust, const common_flags& common) {
  client_options out;
  out.url = common.node;
  out.trust = trust;
  out.advice = {.unreachable = "check --node or SIGNET_NODE, or start a local node with: signet dev",
                .untrusted = "if a private authority signed the node's certificate, give it with --ca FILE",
                .uninvited = "ask its operator for an invitation, then run: signet id publish NAME --invitation WORD"};
  return out;
}

result<std::unique_ptr<client>> connect_as(const std::string& as, const tls_trust& trust, const common_flags& common) {
  const auto where = home::find(common.home);
  const auto how = options_for(trust, common);
  return where.load(as).and_then([&](const own_identity& who) { return client::connect(where, who, how); });
}

void print_warning(const std::string& text) { std::cerr << "signet: " << harmless(text) << "\n"; }

file_transfer make_file_transfer(const home& where, const own_identity& who, client_options options,
                                 const common_flags& common, client* idle) {
  // By default, malloc returns the buffers of each request to the kernel, and the page faults cost as much as hashing.
  ::mallopt(M_MMAP_THRESHOLD, 8 << 20);
  ::mallopt(M_TRIM_THRESHOLD, 16 << 20);
  options.client_id.clear();
  const auto connect = [&where, &who, options, common] {
    return connect_to_any(where, who, options, common, [](const std::string&) {});
  };
  const auto show_progress = [idle, shows_at = deadline{}](const file_name& of, std::uint32_t block) mutable {
    if (idle)
      (void)idle->keep_alive();
    if (!is_terminal(2) || (in({}) < shows_at && block < of.blocks()))
      return;
    shows_at = in(std::chrono::milliseconds(200));
    std::cerr << "\r" << 100 * block / of.blocks() << " % of " << of.size_bytes / 1'000 << " kB"
              << (block < of.blocks() ? "" : "\n") << std::flush;
  };
  const auto show_delay = [](const error& why) { print_warning("the upload is waiting: " + why.context); };
  return {who, connect, options.patience, show_progress, show_delay};
}

} // namespace signet::cli
