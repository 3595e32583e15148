// signet cluster invite, signet node join
#include "actors/links/blocking_socket.hpp"
#include "storage/setup/founding.hpp"
#include "tools/cli/commands.hpp"
#include "tools/cli/setup/config_file.hpp"
#include "tools/cli/setup/key_exchange.hpp"
#include "tools/cli/unlocking.hpp"

#include <fmt/format.h>
#include <iostream>
#include <nlohmann/json.hpp>

namespace signet::cli {
namespace {

struct join_flags {
  std::string config, name, token;
  std::uint16_t port = 0;
  unsigned lifetime_s = 900;
};

/// The secrets that are the same on all nodes, by their keys in cluster.conf. A node's disk key is not among them.
std::map<std::string, std::string> shared_files_of(const node_settings& settings) {
  std::map<std::string, std::string> out{{"backup.passphrase_file", settings.backup.passphrase_file},
                                         {"s3.credentials_file", settings.s3.credentials_file},
                                         {"s3.ca_file", settings.s3.ca_file}};
  std::erase_if(out, [](const auto& each) { return each.second.empty() || each.second.starts_with("/run/"); });
  return out;
}

bool has_store(const node_settings& settings) { return storage::replica_store::present(settings.data); }

result<signing_key> make_link_key(node_settings& settings) {
  return unlock_node(settings)
      .and_then([&] { return make_private_directory(settings.data); })
      .and_then([&] { return make_private_directory(settings.keys().path); })
      .and_then([&] { return settings.keys().load_or_make("link.seed"); });
}

/// In a cluster that exists, even a founder gets an empty store, because it may have lost one.
status create_store(const std::string& file, const node_settings& unlocked, bool is_founded) {
  auto settings = load_settings(file, unlocked.name, signet_environment());
  if (!settings || has_store(*settings))
    return settings.transform([](const auto&) {});
  settings->encrypted_by = unlocked.encrypted_by;
  const auto check_made = [](const initialised& made) {
    return made.missing.empty() ? status{} : fail(ec::configuration, "the file still needs " + made.missing.front());
  };
  return (is_founded ? recover_node(*settings).transform([](const auto&) {})
                     : init_node(*settings).and_then(check_made))
      .and_then([&] { return hand_over_data(settings->data); });
}

void print_joined(const std::string& file, const node_settings& settings, const std::string& next,
                  const common_flags& common) {
  for (const auto& each : {settings.listen.certificate, settings.listen.key})
    if (std::error_code ignored; !each.empty() && !std::filesystem::exists(each, ignored))
      print_warning("warning: the node needs " + each + "; create it before you start the node");
  if (common.json)
    return print({{"joined", true}, {"node", settings.name}, {"cluster", settings.cluster}});
  std::cout << paint(colour::green, "joined") << "  " << file << " now has the keys of all nodes\nnext:  " << next
            << "\n";
}

std::string start_advice(const std::string& file, const std::string& node) {
  return "systemctl enable --now signet@" + node + "   or:  signet node --config " + file + " --name " + node;
}

result<join_answer> prepare_offer(const std::string& file, node_settings& settings) {
  const auto* own = settings.own();
  if (own == nullptr || own->link.empty() || settings.cluster.empty())
    return fail(ec::configuration, file + " needs cluster.id and nodes." + settings.name +
                                       ".link; signet cluster init writes such a file");
  if (!has_store(settings) &&
      std::ranges::any_of(settings.nodes, [](const cluster_node& each) { return each.link_key.has_value(); }))
    return fail(ec::configuration, "this node has no store, although " + file +
                                       " has link keys. Run this command on a node that has one; "
                                       "or, if the cluster has never run, delete every link_key");
  join_answer offer{.is_founded = has_store(settings)};
  for (const auto& [key, path] : shared_files_of(settings)) {
    const auto content = read_file(path, 4 << 20);
    if (!content)
      return fail(ec::configuration,
                  fmt::format("cannot read {}, which {} names; create it first, so that the other nodes receive it",
                              path, key));
    offer.files[key] = to_base64url(*content);
  }
  auto text = read_settings_text(file);
  if (text && !own->link_key)
    text = make_link_key(settings).and_then(
        [&](const signing_key& key) { return with_link_key(*text, settings.name, key.public_half()); });
  return text.transform([&](const std::string& config) {
    offer.config = config;
    return offer;
  });
}

std::string with_port(const std::string& address, unsigned port) {
  return port == 0 ? address : address.substr(0, address.rfind(':') + 1) + std::to_string(port);
}

void print_tokens(const invitation_round& round, const common_flags& common) {
  if (!common.json && !round.tokens.empty())
    std::cout << "Leave this command running. Each token admits one machine, within " << round.lifetime.count()
              << " s.\n";
  for (const auto& each : round.tokens) {
    if (common.json)
      print({{"node", each.node}, {"token", each.text()}, {"expires_ms", value(each.expires)}});
    else
      std::cout << "on the machine of " << each.node << ":\n  signet node join --config " << round.file.string() << " "
                << each.text() << std::endl;
  }
}

status invite_nodes(const join_flags& flags, const common_flags& common) {
  const auto before = read_settings_text(flags.config).value_or("");
  auto settings = load_settings(flags.config, flags.name, signet_environment());
  const auto offer = settings.and_then([&](node_settings& own) { return prepare_offer(flags.config, own); });
  if (!offer)
    return std::unexpected(offer.error());
  const auto key = signing_key::generate(system_random());
  invitation_round round{flags.config, *offer, {}, std::chrono::seconds{flags.lifetime_s}, before};
  const wall_ms expires{value(system_clock().wall()) + std::uint64_t{flags.lifetime_s} * 1'000};
  for (const auto& each : settings->nodes)
    if (!each.link.empty() && !each.link_key && each.name != flags.name)
      round.tokens.push_back({key.public_half(), random_id<digest>(system_random()), expires, each.name,
                              with_port(settings->own()->link, flags.port)});
  if (round.tokens.empty() && offer->is_founded)
    return fail(ec::configuration, "every node has a link_key. Add a node to " + flags.config +
                                       ", or delete the link_key of one that has lost its keys");
  const auto address = with_port(settings->link_listener(), flags.port);
  const auto listener = parse_listener(address).and_then(listen_at);
  if (!listener)
    return fail(ec::configuration, "cannot listen on " + address + ": " + listener.error().context +
                                       ". Run this command on the machine of " + flags.name +
                                       "; if that node is running, add --port with a free port");
  print_tokens(round, common);
  return admit_nodes(*listener, key, std::move(round))
      .and_then([&] { return create_store(flags.config, *settings, offer->is_founded); })
      .transform([&] {
        print_joined(
            flags.config, *settings,
            offer->is_founded
                ? "copy it to the other nodes, start the new ones, and run for each:  signet cluster add NODE --data " +
                      settings->data.string()
                : start_advice(flags.config, flags.name),
            common);
      });
}

status store_shared_files(const node_settings& settings, const join_answer& answer) {
  for (const auto& [key, path] : shared_files_of(settings)) {
    const auto content = answer.files.contains(key) ? from_base64url(answer.files.at(key)) : std::nullopt;
    auto written = content ? write_node_secret(path, *content) : status{};
    if (!written && written.error().code != ec::already_exists)
      return written;
    if (!written && key == "backup.passphrase_file")
      return fail(ec::configuration,
                  path + " is not the cluster's recovery secret; move it away, and run this command again");
    if (!written)
      print_warning(fmt::format("warning: {} differs from the inviting node's {}, and was not replaced", path, key));
  }
  return {};
}

result<join_token> read_token(const std::string& given) {
  constexpr std::size_t input_bytes_max = 65'536;
  const auto input =
      given == "-" ? read_to_end(STDIN_FILENO, "standard input", input_bytes_max) : to_bytes(as_bytes(given));
  if (!input)
    return std::unexpected(input.error());
  std::string text{as_text(*input)};
  // A terminal may have wrapped it, and an editor may have added a byte order mark.
  std::erase_if(text, [](unsigned char c) { return c <= ' ' || c > '~'; });
  return join_token::parse(text);
}

status join_with(const join_token& token, const std::string& file, const common_flags& common) {
  const auto explain = [&](const error& why) {
    if (why.code != ec::io && why.code != ec::not_authorized)
      return why;
    return error{ec::configuration, system_clock().wall() >= token.expires
                                        ? "the join token has expired; get a new one from signet cluster invite"
                                        : "cannot reach signet cluster invite at " + token.address + ": " +
                                              why.context +
                                              ". A token works only while the command that printed it is waiting"};
  };
  auto settings = ask_inviter(token, "describe", signing_key::generate(system_random()))
                      .transform_error(explain)
                      .and_then([&](const join_answer& draft) {
                        return parse_settings(draft.config, file, token.node, signet_environment());
                      });
  if (settings && has_store(*settings))
    return fail(ec::configuration,
                settings->data.string() + " already has a store, and was not changed; move it away first");
  const auto key =
      settings.and_then([&](const auto& own) { return check_config_replaceable(file, own.cluster); }).and_then([&] {
        return make_link_key(*settings);
      });
  if (!key)
    return std::unexpected(key.error());
  status stored;
  const auto entered = enter_cluster(token, *key, std::chrono::seconds{5}, [&](const join_answer& answer) {
    stored =
        store_shared_files(*settings, answer).and_then([&] { return write_config(file, answer.config); }).and_then([&] {
          return create_store(file, *settings, answer.is_founded);
        });
    return stored;
  });
  return stored.and_then([&] { return entered.transform_error(explain); }).transform([&] {
    print_joined(file, *settings, start_advice(file, token.node), common);
  });
}

} // namespace

void add_invite_command(CLI::App& cluster, invocation& call) {
  auto flags = std::make_shared<join_flags>();
  auto* command = cluster.add_subcommand(
      "invite", "Print a join token for each node without a link_key, and wait until these nodes have joined");
  command->add_option("--config", flags->config, "Path to cluster.conf, to which the keys are added")
      ->required()
      ->option_text("FILE");
  command->add_option("--name", flags->name, "Name of the node on this machine")->required()->option_text("NODE");
  command
      ->add_option(
          "--port", flags->port,
          "Port to listen on (default: that of this node's link, which is free only while the node is stopped)")
      ->option_text("PORT");
  command->add_option("--wait", flags->lifetime_s, "Seconds for which the tokens are valid")
      ->check(CLI::Range(1, 86'400))
      ->option_text("S");
  add_json(*command, call);
  example(*command, "signet cluster invite --config /etc/signet/cluster.conf --name node-1");
  command->callback([flags, &call] {
    const auto done = invite_nodes(*flags, call.flags);
    call.code = done ? exit_good : report(done.error(), call.flags);
  });
}

const CLI::App* add_join_command(CLI::App& node, invocation& call) {
  auto flags = std::make_shared<join_flags>();
  auto* command = node.add_subcommand(
      "join", "Create a node's keys and store, and receive cluster.conf, with a token from signet cluster invite");
  command->add_option("TOKEN", flags->token, "Join token; - reads it from standard input")->required();
  command->add_option("--config", flags->config, "Path at which to write cluster.conf")
      ->required()
      ->option_text("FILE");
  add_json(*command, call);
  example(*command, "signet node join --config /etc/signet/cluster.conf TOKEN");
  command->callback([flags, &call] {
    const auto done = read_token(flags->token).and_then([&](const join_token& token) {
      return join_with(token, flags->config, call.flags);
    });
    call.code = done ? exit_good : report(done.error(), call.flags);
  });
  return command;
}

} // namespace signet::cli
