// signet dev, signet node, signet node init, signet recover

#include "actors/admin/admin_server.hpp"
#include "actors/bridge/stream.hpp"
#include "actors/healing/healing.hpp"
#include "actors/healing/recovery_risk.hpp"
#include "actors/node.hpp"
#include "actors/security/refusals.hpp"
#include "messages/envelope/keys.hpp"
#include "messages/seams.hpp"
#include "storage/backup/restore_note.hpp"
#include "storage/lmdb/damage.hpp"
#include "storage/lmdb/map_fault.hpp"
#include "storage/setup/founding.hpp"
#include "storage/setup/logging.hpp"
#include "storage/setup/settings.hpp"
#include "storage/setup/settings_advice.hpp"
#include "tools/cli/build_kind.hpp"
#include "tools/cli/commands.hpp"
#include "tools/cli/client_library.hpp"
#include "tools/cli/gateway/gateway_commands.hpp"
#include "tools/cli/node_list.hpp"
#include "tools/cli/unlocking.hpp"

#include <filesystem>
#include <iostream>
#include <nlohmann/json.hpp>
#include <spdlog/spdlog.h>

namespace signet::cli {
namespace {

struct gateway_ports {
  std::uint16_t mqtt = gateway_mqtt_port, http = gateway_http_port;
};

struct node_flags {
  std::string config, name = "node-1", data = "signet-data";
  std::uint16_t mqtt = 1883, ws = 8083, console = 0;
  bool no_echo = false, with_gateway = false, yes = false;
  gateway_ports gateway;
};

/// A damaged store is replaced before the node opens it, or when it turns out that it cannot be opened.
result<std::unique_ptr<node>> start_whole(const node_settings& settings, const node_options& options, bool& stopped) {
  if (!heals_itself(settings))
    return node::start(settings, options);
  storage::rebuild_on_damage(settings.data);
  for (int tries = 0;; ++tries) {
    constexpr int tries_max = 5;
    const auto healed = heal_store(settings, tries > 0);
    stopped = healed && *healed == healing::stopped;
    if (!healed || stopped)
      return std::unexpected(healed ? error{ec::ok, {}} : healed.error());
    if (*healed == healing::repaired || *healed == healing::replaced)
      storage::rebuild_store();  // writing on a damaged page may have harmed the memory of this process
    result<std::unique_ptr<node>> started;
    try {
      started = node::start(settings, options);
    } catch (const storage::storage_failure& why) {  // in a row that opening the store does not read
      storage::note_damage(why);
      if (storage::will_restart())
        storage::leave_process(71);
      throw;
    }
    if (started || !storage::is_damage(started.error().code) || tries == tries_max)
      return started;
    // Only if it is the store: nothing else may cost it.
    const auto store = storage::replica_store::open(replica_options_from(settings), system_clock().steady(), system_clock().wall());
    if (store || !storage::is_damage(store.error().code))
      return started;
    storage::note_damage({store.error().code, store.error().context, store.error().cause});
  }
}

result<std::unique_ptr<gateway::running_gateway>> start_dev_gateway(const node& beside, gateway_ports ports, common_flags flags) {
  if (beside.is_on_hold())
    return fail(ec::configuration, "this node was restored and is on hold; start it without --gateway, and run: signet cluster go-live");
  const auto listeners = beside.listening();
  const auto plain = std::ranges::find_if(listeners, [](const auto& at) { return at.url.starts_with("mqtt://"); });
  if (plain == listeners.end())
    return fail(ec::configuration, "--gateway needs a node that listens for plain MQTT; add --mqtt PORT, or leave out --gateway");
  select_nodes(plain->url, flags);
  return find_node_access({}, flags).and_then([&](const gateway::node_access& access) {
    return gateway::running_gateway::start({.access = access, .mqtt = loopback_port(ports.mqtt), .http = loopback_port(ports.http)});
  }).transform_error([](error why) {
    why.context = "cannot start the gateway: " + why.context + " (for signet dev, its ports are --gateway-mqtt and --gateway-http)";
    why.cause = error_cause::explained;
    return why;
  });
}

int run_node(const node_settings& settings, const node_options& options, const common_flags& flags, bool dev,
             std::optional<gateway_ports> with_gateway = {}) {
  block_stop_signals();
  storage::exit_on_map_fault(std::filesystem::absolute(settings.data));
  start_logging(settings.log_level, settings.log_format);
  if (dev)
    tell_each_refusal();
  for (const auto& each : settings_warnings(settings))
    spdlog::warn("setting_doubtful what=\"{}\"", each);
  if (const auto warning = production_warning(); !dev && !warning.empty())
    spdlog::warn("build_not_for_production what=\"{}\"", warning);
  // A new or restored node opens its listeners later, when an error could no longer stop its start.
  if (!settings.listen.mqtts.empty() || !settings.listen.wss.empty())
    if (const auto tls = tls_context::load(settings.listen.certificate, settings.listen.key); !tls)
      return report(tls.error(), flags);
  bool stopped = false;
  auto started = dev ? node::start(settings, options) : start_whole(settings, options, stopped);
  if (stopped)
    return exit_good;
  if (!started)
    return report(dev ? with_dev_flag(started.error()) : started.error(), flags);
  auto& node = **started;
  nlohmann::json urls = nlohmann::json::array(), bots = nlohmann::json::object();
  for (const auto& at : node.listening())
    urls.push_back(at.url);
  for (const auto& bot : node.bots()) {
    bots[bot.name] = bot.who.hex();
    // So that `--to echo` works at once for whoever tries this out.
    if (dev && bot.name == "echo")
      (void)home::find(flags.home).set_alias(bot.name, bot.who);
    else if (dev)
      home::find(flags.home).offer_alias(bot.name, bot.who);
  }
  auto beside = with_gateway ? start_dev_gateway(node, *with_gateway, flags) : std::unique_ptr<gateway::running_gateway>{};
  if (!beside) {
    node.stop();
    return report(beside.error(), flags);
  }
  const bool is_restored = std::filesystem::exists(settings.data / storage::restore_note_name), is_on_hold = node.is_on_hold();
  const auto go_live = "signet cluster go-live --data " + std::filesystem::absolute(settings.data).string();
  const auto invite = "signet member invite --data " + std::filesystem::absolute(settings.data).string();
  const auto gateway_urls = *beside ? (*beside)->listening() : std::vector<std::string>{};
  if (flags.json) {
    nlohmann::json ready{{"ready", !urls.empty()}, {"node", settings.name}, {"cluster", node.cluster().hex()},
                         {"node_key", node.node_key().hex()}, {"data", std::filesystem::absolute(settings.data).string()},
                         {"listening", urls}, {"console", node.console()}, {"bots", bots}};
    if (dev && !node.console().empty())
      ready["console_link"] = node.console_link();
    if (node.lacks_invitations())
      ready["next"] = invite;
    if (is_on_hold)
      ready.update({{"on_hold", true}, {"next", go_live}});
    if (with_gateway)
      ready["gateway"] = gateway_urls;
    print(ready);
  } else {
    std::cout << (node.joining() ? paint(colour::yellow, "joining") : urls.empty() ? paint(colour::yellow, is_on_hold ? "on hold" : is_restored ? "restoring" : "starting") : paint(colour::green, "ready")) << "  node " << settings.name << "  cluster " << node.cluster().hex() << "\n";
    std::cout << "  node key " << node.node_key().hex() << "\n";
    for (const auto& url : urls)
      std::cout << "  listening on " << url.get<std::string>() << "\n";
    for (const auto& url : gateway_urls)
      std::cout << "  gateway on " << url << "\n";
    if (const auto console = node.console(); !console.empty())
      std::cout << "  console at " << console << "\n";
    if (const auto link = dev ? node.console_link() : ""; !link.empty())
      std::cout << "  invocations at " << link << "\n";
    std::cout << "  data in " << std::filesystem::absolute(settings.data).string() << "\n";
    if (node.joining())
      std::cout << "  it serves no clients until it has joined; on a node of the cluster, run: signet cluster add "
                << settings.name << " --data DATA\n";
    if (is_on_hold)
      std::cout << "  it serves no clients and runs no bots; if this copy replaces the original cluster, run: " << go_live << "\n";
    if (node.lacks_invitations())
      std::cout << "  this cluster admits people by invitation; to invite somebody, run: " << invite << "\n";
    for (const auto& [name, who] : bots.items())
      std::cout << "  bot " << name << " is " << who.get<std::string>() << "\n";
    if (const auto url = urls.empty() ? std::string{} : urls.front().get<std::string>(); dev && !url.empty() && url != "mqtt://127.0.0.1:1883")
      std::cout << "  for other commands to reach this node:  export SIGNET_NODE=" << url << "\n";
    if (with_gateway)
      std::cout << "  next, in another terminal:  signet gateway add sensor1 --allow echo\n";
    else if (dev && settings.echo_bot)
      std::cout << "  next, in another terminal:  signet id new alice   signet send --as alice --to echo \"hello\"   "
                   "signet inbox --as alice\n";
    std::cout.flush();
  }
  // The work of a node is not what it prints at its start.
  std::cout.clear();
  std::clearerr(stdout);
  const int code = node.wait();
  beside->reset();  // first, so that the node can accept its last messages
  node.stop();
  return code;
}

void print_lines(const std::vector<std::string>& lines, const std::string& file) {
  if (lines.empty())
    return;
  std::cout << "for " << file << ", on every node:\n";
  for (const auto& line : lines)
    std::cout << "  " << line << "\n";
}

int run_init(const node_settings& settings, const std::string& file, const common_flags& flags) {
  auto made = init_node(settings);
  if (!made)
    return report(made.error(), flags);
  const auto data = std::filesystem::absolute(settings.data).string();
  if (flags.json) {
    print({{"founded", made->founded}, {"joining", made->joining}, {"founders", made->founders},
           {"cluster", made->cluster ? nlohmann::json(made->cluster->hex()) : nlohmann::json()},
           {"node_key", made->node_key.hex()}, {"link_key", made->link_key.hex()}, {"data", data},
           {"lines", made->lines}, {"missing", made->missing}});
    return exit_good;
  }
  if (made->founded)
    std::cout << paint(colour::green, "founded") << "  a cluster of " << made->founders << (made->founders == 1 ? " node" : " nodes")
              << "; the store of node " << settings.name << " is in " << data << "\n";
  else if (made->joining)
    std::cout << paint(colour::green, "ready to join") << "  an empty store is in " << data << "\n";
  else
    std::cout << "keys of node " << settings.name << " are in " << data << "/keys\n";
  std::cout << "  node key " << made->node_key.hex() << "  (clients pin it at first use)\n";
  print_lines(made->lines, file);
  if (!made->missing.empty()) {
    std::cout << paint(colour::yellow, "no store yet") << "; the file still needs:\n";
    for (const auto& each : made->missing)
      std::cout << "  " << each << "\n";
    std::cout << "then run again:  signet node init --config " << file << " --name " << settings.name << "\n";
  } else {
    std::cout << "next:  signet node --config " << file << " --name " << settings.name << "\n";
    if (made->joining)
      std::cout << "and on a node of the cluster:  signet cluster add " << settings.name << " --data DATA\n";
  }
  return exit_good;
}

/// It refuses only if other nodes show that the recovery is unsafe, because a node may also be recovered while the cluster is stopped.
status check_recovery(const node_settings& settings, bool is_confirmed) {
  spdlog::set_level(spdlog::level::off);  // the links would log to standard output
  const auto risk = find_recovery_risk(settings);
  if (!risk)
    return {};
  print_warning("warning: " + risk->what + ". See When stores disagree in docs/operate/restore.md");
  if (is_confirmed || (!risk->is_certain && !(is_terminal(0) && is_terminal(2))))
    return {};
  return fail_explained(ec::unavailable, "nothing was changed. To keep these writes, run: signet backup FILE --data " + settings.data.string() +
                                           ". To set the store aside anyway, add --yes");
}

int run_recover(const node_settings& settings, const std::string& file, const common_flags& flags) {
  auto done = recover_node(settings);
  if (!done)
    return report(done.error(), flags);
  if (flags.json) {
    print({{"recovering", true}, {"set_aside", done->aside ? nlohmann::json(std::filesystem::absolute(*done->aside).string()) : nlohmann::json()},
           {"node_key", done->node_key.hex()}, {"link_key", done->link_key.hex()}, {"lines", done->lines}});
    return exit_good;
  }
  if (done->aside)
    std::cout << "the old store is in " << std::filesystem::absolute(*done->aside).string() << "; delete it when you do not need it\n";
  std::cout << paint(colour::green, "ready to join") << "  an empty store is in "
            << std::filesystem::absolute(settings.data).string() << "\n"
            << "  node key " << done->node_key.hex() << "\n";
  print_lines(done->lines, file);
  std::cout << "next:  signet node --config " << file << " --name " << settings.name
            << "   the leader then brings it up to date\n"
            << "If the node was removed from the cluster, also run on another node:  signet cluster add " << settings.name << " --data DATA\n";
  return exit_good;
}

int run_grow(const node_settings& settings, const std::string& file, const common_flags& flags) {
  auto voters = grow_node(settings);
  if (!voters)
    return report(voters.error(), flags);
  if (flags.json) {
    print({{"grown", true}, {"voters", *voters}});
    return exit_good;
  }
  std::cout << paint(colour::green, "grown") << "  the voters are now:";
  for (const auto& each : *voters)
    std::cout << " " << each;
  std::cout << "\nnext:  signet node --config " << file << " --name " << settings.name << "\n";
  return exit_good;
}

} // namespace

void add_node_commands(CLI::App& app, invocation& call) {
  auto flags = std::make_shared<node_flags>();

  auto* dev = app.add_subcommand("dev",
                                 "Start a local development node with an echo bot; it needs no configuration and listens on loopback");
  dev->add_option("--data", flags->data, "Data directory of the node; it is created if it does not exist")
    ->capture_default_str()->option_text("DIR");
  dev->add_option("--mqtt", flags->mqtt, "MQTT port; 0 selects a free port")->capture_default_str()->option_text("PORT");
  dev->add_option("--ws", flags->ws, "MQTT over WebSocket port; 0 selects a free port")->capture_default_str()->option_text("PORT");
  dev->add_option("--console", flags->console,
                  "Serve the web console and metrics on this port; 0 selects a free port (default: disabled)")->option_text("PORT");
  dev->add_flag("--no-echo", flags->no_echo, "Do not start the echo bot");
  auto* with_gateway = dev->add_flag("--gateway", flags->with_gateway, "Also run a gateway for unmodified MQTT and HTTP clients");
  dev->add_option("--gateway-mqtt", flags->gateway.mqtt, "MQTT port of the gateway; 0 selects a free port")
    ->needs(with_gateway)->option_text("PORT");
  dev->add_option("--gateway-http", flags->gateway.http, "HTTP port of the gateway; 0 selects a free port")
    ->needs(with_gateway)->option_text("PORT");
  add_key_file(*dev, call);
  add_home(*dev, call);
  add_json(*dev, call);
  example(*dev, "signet dev --data signet-data --console 9100");
  dev->callback([flags, dev, &call] {
    node_settings settings;
    settings.data = flags->data;
    settings.echo_bot = !flags->no_echo;
    settings.bot_error_messages = true;
    settings.listen.ws = loopback_port(flags->ws);
    settings.listen.mqtt = loopback_port(flags->mqtt);
    if (auto taken = apply_environment(settings, signet_environment()); !taken) {
      call.code = report(taken.error(), call.flags);
      return;
    }
    // A flag that was given wins over the environment.
    if (dev->count("--data") > 0)
      settings.data = flags->data;
    if (dev->count("--mqtt") > 0)
      settings.listen.mqtt = loopback_port(flags->mqtt);
    if (dev->count("--ws") > 0)
      settings.listen.ws = loopback_port(flags->ws);
    if (dev->count("--console") > 0)
      settings.admin_listen = loopback_port(flags->console);
    if (dev->count("--no-echo") > 0)
      settings.echo_bot = false;
    if (dev->count("--key-file") > 0)
      settings.storage.key_file = call.flags.key_file;
    for (const auto& [flag, key] : {std::pair{"--data", "node.data"}, {"--mqtt", "listen.mqtt"}, {"--ws", "listen.ws"}, {"--console", "admin.listen"},
                                    {"--no-echo", "node.echo_bot"}, {"--key-file", "storage.key_file"}})
      if (dev->count(flag) > 0)
        settings.sources[key] = flag;
    const auto unlocked = unlock_node(settings);
    const auto ports = flags->with_gateway ? std::optional{flags->gateway} : std::nullopt;
    call.code = unlocked ? run_node(settings, {.found_if_absent = true, .config = {}, .is_open_by_default = true},
                                    call.flags, true, ports)
                         : report(unlocked.error(), call.flags);
  });

  auto* node_command = app.add_subcommand("node", "Run a node from a configuration file");
  node_command->require_subcommand(0, 1);
  node_command->add_option("--config", flags->config, "Path to the cluster configuration file (cluster.conf)")->option_text("FILE");
  node_command->add_option("--name", flags->name, "Name of this node in the configuration file")
    ->capture_default_str()->option_text("NODE");
  add_json(*node_command, call);
  example(*node_command, "signet node --config cluster.conf --name node-1");

  auto* init = node_command->add_subcommand("init",
                                            "Create a node's keys, print its lines for cluster.conf, and create its store once that "
                                            "file is complete; existing data is never overwritten");
  init->add_option("--config", flags->config, "Path to the cluster configuration file (cluster.conf)")->required()->option_text("FILE");
  init->add_option("--name", flags->name, "Name of this node in the configuration file")->capture_default_str()->option_text("NODE");
  add_json(*init, call);
  example(*init, "signet node init --config cluster.conf --name node-1");

  auto* grow = node_command->add_subcommand("grow",
                                            "Grow a single-node cluster to three or five voters; add the others as standbys, stop the "
                                            "voter, and run this there");
  grow->add_option("--config", flags->config, "Path to the cluster configuration file (cluster.conf)")->required()->option_text("FILE");
  grow->add_option("--name", flags->name, "Name of this node in the configuration file")->capture_default_str()->option_text("NODE");
  add_json(*grow, call);
  example(*grow, "signet node grow --config cluster.conf --name node-1");

  auto* recover = app.add_subcommand("recover",
                                     "Recover a node whose store is lost, damaged or fenced: set the store aside, so that the node "
                                     "resynchronises from the others");
  recover->add_option("--config", flags->config, "Path to the cluster configuration file (cluster.conf)")->required()->option_text("FILE");
  recover->add_option("--name", flags->name, "Name of this node in the configuration file")->required()->option_text("NODE");
  recover->add_flag("--yes", flags->yes, "Continue even if the other nodes have no leader, or lack writes that this store has");
  add_json(*recover, call);
  example(*recover, "signet recover --config cluster.conf --name node-2");
  recover->callback([flags, &call] {
    auto settings = load_settings(flags->config, flags->name, signet_environment());
    auto unlocked = settings ? may_recover(*settings) : std::unexpected(settings.error());
    if (unlocked && ask_admin(settings->data / "admin.sock", "/healthz"))
      unlocked = fail(ec::locked, "node " + settings->name + " is running; stop it first");
    if (unlocked)
      unlocked = unlock_node(*settings, true).and_then([&] { return check_recovery(*settings, flags->yes); });
    call.code = unlocked ? run_recover(*settings, flags->config, call.flags) : report(unlocked.error(), call.flags);
  });

  const auto* join = add_join_command(*node_command, call);
  node_command->callback([flags, init, grow, join, &call] {
    if (join->parsed())
      return;
    if (flags->config.empty()) {
      call.code = report({ec::configuration, "--config FILE is missing; to try Signet without a configuration file, run: signet dev"},
          call.flags);
      return;
    }
    auto settings = load_settings(flags->config, flags->name, signet_environment());
    const auto unlocked = settings ? unlock_node(*settings) : std::unexpected(settings.error());
    if (!unlocked) {
      call.code = report(unlocked.error(), call.flags);
      return;
    }
    if (init->parsed())
      call.code = run_init(*settings, flags->config, call.flags);
    else if (grow->parsed())
      call.code = run_grow(*settings, flags->config, call.flags);
    else
      call.code = run_node(*settings, {.config = flags->config}, call.flags, false);
  });
}

} // namespace signet::cli
