#include "tools/cli/setup/restored_config.hpp"

#include "actors/links/blocking_socket.hpp"
#include "messages/envelope/labels.hpp"
#include "storage/setup/renamed_keys.hpp"
#include "tools/cli/client_library.hpp"
#include "tools/cli/setup/config_file.hpp"
#include "tools/cli/setup/key_exchange.hpp"

#include <fmt/format.h>

namespace signet::cli {
namespace {

bool is_missing(const std::string& file) {
  std::error_code ignored;
  return !file.empty() && file != "-" && !std::filesystem::exists(file, ignored);
}

status restore_secrets(const restore_flags& flags, const node_settings& settings) {
  const auto can_write = [](const std::string& file) { return is_missing(file) && !file.starts_with("/run/"); };
  const auto& given = flags.recovery_secret_file.empty() ? flags.passphrase_file : flags.recovery_secret_file;
  const auto key = !settings.backup.passphrase_file.empty() && !settings.backup.passphrase_file.starts_with("/run/") &&
                           std::filesystem::is_regular_file(given)
                       ? read_file(given, 1 << 20)
                       : fail(ec::not_found);
  if (auto written = key ? write_node_secret(settings.backup.passphrase_file, *key) : status{};
      !written && written.error().code == ec::already_exists)
    print_warning("warning: " + settings.backup.passphrase_file +
                  " differs from the given secret, and will encrypt this node's backups");
  else if (!written)
    return written;
  const auto restore_from_variables = [&](const std::string& file, const auto& write) {
    const auto access = storage::s3::read_access(storage::s3::process_variables(), {});
    if (const auto written = access && can_write(file) ? write(file, *access) : status{}; !written)
      print_warning("warning: " + written.error().context);
  };
  restore_from_variables(settings.s3.credentials_file, [&](const auto& file, const auto& access) {
    return write_credentials(file, access, settings.s3.profile);
  });
  restore_from_variables(settings.s3.ca_file, copy_authority);
  for (const auto& each : {settings.listen.certificate, settings.listen.key, settings.backup.passphrase_file,
                           settings.s3.credentials_file, settings.s3.ca_file, settings.storage.key_file})
    if (is_missing(each))
      print_warning("warning: the node needs " + each +
                    ", which a backup does not contain; create it before you start the node");
  return {};
}

/// The file may be newer than the backup.
status check_majority(const std::string& file, const node_settings& settings, const storage::backup_manifest& backup) {
  std::vector<std::string> voters;
  for (const auto& each : backup.members)
    if (each.role == raft::member_role::voter)
      voters.push_back(each.address);
  const auto is_named = [&](const std::string& name) {
    return name == settings.name || settings.find_node(name) != nullptr;
  };
  if (2 * std::ranges::count_if(voters, is_named) > std::ssize(voters) &&
      (voters.size() > 1 || settings.nodes.size() <= 1))
    return {};
  return fail(
      ec::configuration,
      fmt::format(
          "the voters of this backup are: {}. Edit {} so that it has these nodes, and add any others after the restore",
          fmt::join(voters, ", "), file));
}

/// A node without a link exchanges nothing, but its section may still name the key that was lost.
status replace_own_link_key(const std::string& file, const node_settings& settings, const public_key& key) {
  const auto* own = settings.own();
  if (own == nullptr || own->link_key.value_or(key) == key)
    return {};
  return read_settings_text(file)
      .and_then([&](const std::string& text) { return with_link_key(text, settings.name, key); })
      .and_then([&](const std::string& config) { return write_config(file, config); });
}

/// Nodes that restore different backups get different secrets, and so cannot form a cluster.
digest restore_secret(const backup_source& from, std::string_view purpose) {
  return hash(label::derived_key, {from.record->join_secret.view(), from.end().head.view(), as_bytes(purpose)});
}

} // namespace

result<node_settings> restore_config(const restore_flags& flags, const backup_source& from) {
  if (!from.record || from.record->config.empty())
    return fail(ec::configuration, "there is no recovery record with a cluster.conf beside this backup; restore it "
                                   "with --data DIR instead (docs/operate/restore.md)");
  const auto& manifest = from.end();
  const auto cluster = manifest.cluster.hex();
  const auto name = flags.node.empty() && manifest.members.size() == 1 ? manifest.members.front().address : flags.node;
  const auto saved = with_current_key_names(from.record->config);
  const auto text = cluster_of_config(flags.config) == cluster ? read_settings_text(flags.config)
                    : saved.find(cluster) != saved.npos        ? saved
                                                               : with_setting(saved, "cluster", "id", cluster);
  const auto settings = check_config_replaceable(flags.config, cluster)
                            .and_then([&] { return result<std::string>{text}; })
                            .and_then([&](const std::string& config) {
                              return parse_settings(config, flags.config, name, signet_environment());
                            });
  return settings.and_then([&](const auto&) { return write_config(flags.config, *text); })
      .and_then([&] { return restore_secrets(flags, *settings); })
      .transform([&] { return *settings; });
}

status exchange_link_keys(const std::string& file, const node_settings& settings, const backup_source& from,
                          const signing_key& link_key) {
  constexpr std::chrono::seconds timeout{3'600};
  auto nodes = settings.nodes;
  std::erase_if(nodes, [&](const cluster_node& each) {
    return each.link.empty() ||
           std::ranges::none_of(from.end().members, [&](const auto& member) { return member.address == each.name; });
  });
  if (auto enough = check_majority(file, settings, from.end()); !enough)
    return enough;
  if (settings.link_listener().empty())
    return replace_own_link_key(file, settings, link_key.public_half());
  // The mark lets a restore that fails later be repeated without the other nodes.
  const auto mark =
      "# The link keys were exchanged in restore " + restore_secret(from, "mark").hex().substr(0, 16) + ".\n";
  const auto text = read_settings_text(file);
  if (!text || (text->find(mark) != text->npos && settings.own()->link_key == link_key.public_half()))
    return text.transform([](const auto&) {});
  const auto key = signing_key::from_seed(restore_secret(from, "inviter").raw);
  const auto token_of = [&](const cluster_node& node) {
    return join_token{key.public_half(), restore_secret(from, "node " + node.name), {}, node.name, nodes.front().link};
  };
  if (nodes.size() > 1)
    print_warning(fmt::format("the {} nodes now exchange their keys, so run this command on all of their machines. If "
                              "an address has changed or a "
                              "machine is missing, interrupt it, edit {} on each machine, and run it again",
                              nodes.size(), file));
  if (nodes.front().name != settings.name)
    return enter_cluster(token_of(*settings.own()), link_key, timeout,
                         [&](const join_answer& answer) { return write_config(file, answer.config); })
        .transform_error([&](const error& why) {
          return why.code != ec::not_authorized
                     ? why
                     : error{ec::configuration, "node " + nodes.front().name +
                                                    " is running, or is restoring another backup or to another time. "
                                                    "Stop all nodes, and restore the "
                                                    "same backup with the same --until on each. If the cluster has a "
                                                    "leader, use signet cluster invite instead"};
        });
  const auto listener = parse_listener(settings.link_listener()).and_then(listen_at);
  if (!listener)
    return fail(ec::configuration, "cannot listen on " + settings.link_listener() + ": " + listener.error().context +
                                       ". Stop the node, or correct its link in " + file);
  return with_link_key(mark + *text, settings.name, link_key.public_half()).and_then([&](const std::string& config) {
    invitation_round round{file, {.config = config}, {}, timeout, *text};
    std::transform(nodes.begin() + 1, nodes.end(), std::back_inserter(round.tokens), token_of);
    return admit_nodes(*listener, key, std::move(round));
  });
}

} // namespace signet::cli
