// signet gateway replicate
#include "tools/cli/gateway/gateway_editor.hpp"

#include <iostream>

namespace signet::cli {
namespace {

struct replicate_flags {
  std::string key_file;
  tls_trust trust;
};

/// The first machine writes its own key to the file, and the others take it from there.
status share_gateway_key(const gateway::gateway_home& files, const std::filesystem::path& file) {
  const auto given = signing_key::load(file);
  if (!given && given.error().code == ec::malformed)
    return fail(ec::configuration, file.string() + " is not the secret of a gateway; give the file that this command "
                                                   "has created on the first machine, or the name of a new file");
  if (!given && given.error().code == ec::not_found) {
    print_warning("creating " + file.string() +
                  " for a new gateway; to join an existing one, copy its file here instead");
    return files.load_key().and_then([&](const signing_key& own) { return own.save(std::filesystem::absolute(file)); });
  }
  return given.and_then(
      [&](const signing_key& key) { return key.save(files.key_file(), nullptr, standing_file::is_replaced); });
}

result<gateway::moved_accounts> replicate_home(const replicate_flags& flags, const common_flags& common) {
  if (flags.key_file.empty() == common.gateway_data.empty())
    return fail(ec::configuration, "give a KEYFILE for a gateway that keeps its keys from the nodes, or --data DIR to "
                                   "move its accounts to the gateway of the nodes");
  const gateway::gateway_home from{home::find(common.home).directory()};
  if (from.replication())
    return fail(ec::configuration,
                from.directory().string() +
                    " is replicated or has moved already. To move a replicated gateway into the nodes, stop it on all "
                    "machines, run signet gateway backup, restore that into a new --home, and move that home");
  if (flags.key_file.empty() && from.account_names().value_or(std::vector<std::string>{}).empty())
    return fail(ec::not_found, "there are no accounts in " + from.directory().string() + "; check --home");
  const auto held = from.lock_accounts();
  const auto access = held.and_then([&](const auto&) {
                            return flags.key_file.empty() ? status{} : share_gateway_key(from, flags.key_file);
                          })
                          .and_then([&] { return find_node_access(flags.trust, common); });
  if (!access)
    return std::unexpected(access.error());
  const auto& trust = access->options.trust;
  gateway::replicated_home to{*access};
  return move_home(from, to,
                   {.nodes = access->urls,
                    .ca_file = trust.ca_file.empty() ? "" : std::filesystem::absolute(trust.ca_file).string(),
                    .insecure = trust.insecure,
                    .is_moved = flags.key_file.empty()});
}

void print_replicated(gateway::moved_accounts count, const replicate_flags& flags, const common_flags& common) {
  if (common.json)
    return print({{"added", count.added}, {"accounts", count.total}});
  std::cout << "stored " << count.added << (count.added == 1 ? " account" : " accounts")
            << " of this home in the cluster; the gateway now has " << count.total << "\n";
  if (flags.key_file.empty())
    std::cout << "  send the clients to the nodes, and delete "
              << (home::find(common.home).directory() / "gateway").string() << "\n";
  else
    std::cout << "  keep a copy of " << flags.key_file << ", and do not give it to the nodes\n"
              << "  next, on each machine:  signet gateway run --link HOST:PORT\n";
}

} // namespace

void add_gateway_replicate_command(CLI::App& parent, invocation& call) {
  const auto flags = std::make_shared<replicate_flags>();
  auto* command = parent.add_subcommand(
      "replicate",
      "Store the accounts and the state of this home in the cluster, so that other machines can take over");
  command->add_option("KEYFILE", flags->key_file,
                      "The secret that the machines of this gateway share; it is created if it does not exist");
  add_network(*command, call, flags->trust);
  command
      ->add_option("--data", call.flags.gateway_data,
                   "Instead of KEYFILE: move the accounts to the gateway of the node with this data directory")
      ->option_text("DIR");
  add_json(*command, call);
  example(*command, "signet gateway replicate --data /var/lib/signet/node-1");
  command->callback([flags, &call] {
    const auto count = replicate_home(*flags, call.flags);
    if (count)
      print_replicated(*count, *flags, call.flags);
    call.code = count ? exit_good : report(count.error(), call.flags);
  });
}

} // namespace signet::cli
