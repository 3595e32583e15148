// signet config check|show|reload
#include "actors/admin/live_settings.hpp"
#include "actors/bridge/stream.hpp"
#include "messages/util/json_input.hpp"
#include "storage/setup/renamed_keys.hpp"
#include "storage/setup/settings_advice.hpp"
#include "tools/cli/ask_node.hpp"
#include "tools/cli/commands.hpp"

#include <iomanip>
#include <iostream>

namespace signet::cli {
namespace {

struct config_flags {
  std::string file, name = "node-1", data = "signet-data";
};

/// No mistakes of the file: it may be meant for another machine.
void warn_of_this_machine(const node_settings& settings, std::vector<std::string>& out) {
  const auto add = [&](const std::string& why) { out.push_back("on this machine the node would not start: " + why); };
  for (const auto& [key, text] : settings.listeners())
    if (const auto at = parse_listener(text); at && try_listening({at->host, 0}) != 0)
      add(key + " = " + text + " is not an address of this machine" +
          (key.starts_with("nodes.") ? "; behind a NAT set listen.link = \"0.0.0.0:" + std::to_string(at->port) + "\""
                                     : ""));
  if (!settings.listen.mqtts.empty() || !settings.listen.wss.empty())
    if (const auto tls = tls_context::load(settings.listen.certificate, settings.listen.key); !tls)
      add(tls.error().context);
}

int check_config(const config_flags& flags, const common_flags& common) {
  const auto settings = load_settings(flags.file, flags.name, signet_environment());
  if (!settings)
    return report(settings.error(), common);
  std::vector<std::string> overridden;
  for (const auto& each : list_settings(*settings))
    if (each.source == variable_of(each.path))
      overridden.push_back(each.source);
  auto warnings = settings_warnings(*settings);
  warn_of_this_machine(*settings, warnings);
  if (common.json) {
    print(
        {{"good", true}, {"node", settings->name}, {"warnings", warnings}, {"overridden_by_environment", overridden}});
    return exit_good;
  }
  std::cout << flags.file << " is valid for node " << settings->name << "\n";
  for (const auto& each : warnings)
    std::cout << paint(colour::yellow, "  warning: ") << harmless(each) << "\n";
  for (const auto& each : overridden)
    std::cout << "  the environment overrides it: " << each << "\n";
  return exit_good;
}

int show_config(const config_flags& flags, const common_flags& common) {
  const auto as_json = [](const node_settings& settings) {
    return parse_json(to_json_text(setting_entries(settings)));
  };
  const auto all = flags.file.empty()
                       ? ask_node(flags.data, admin::settings::show)
                       : read_answer<std::vector<admin::settings::entry>>(
                             load_settings(flags.file, flags.name, signet_environment()).transform(as_json));
  if (!all)
    return report(all.error(), common);
  if (common.json)
    std::ranges::for_each(all->raw, print);
  else
    for (const auto& each : *all)
      std::cout << std::left << std::setw(56) << harmless(current_key_name(each.key) + " = " + each.value.text)
                << paint(colour::dim, " # " + each.source) << "\n";
  return exit_good;
}

int reload_config(const config_flags& flags, const common_flags& common) {
  auto data = flags.data;
  if (!flags.file.empty()) {
    const auto settings = load_settings(flags.file, flags.name, signet_environment());
    if (!settings)
      return report(settings.error(), common);
    data = settings->data.string();
  }
  const auto done = ask_node(data, admin::settings::reload);
  if (!done)
    return report(done.error(), common);
  if (common.json) {
    print(done->raw);
    return exit_good;
  }
  std::cout << paint(colour::green, "reloaded") << "\n";
  for (const auto& key : done->changed)
    std::cout << "  applied: " << key << "\n";
  for (const auto& key : done->need_restart)
    std::cout << paint(colour::yellow, "  needs a restart: ") << current_key_name(key) << "\n";
  return exit_good;
}

} // namespace

void add_config_commands(CLI::App& app, invocation& call) {
  auto flags = std::make_shared<config_flags>();
  auto* config = app.add_subcommand("config", "Check, show and reload a node's configuration");
  config->require_subcommand(1);
  const auto add = [&](const std::string& name, const char* what,
                       int (*run)(const config_flags&, const common_flags&)) {
    auto* command = config->add_subcommand(name, what);
    auto* file =
        command->add_option("FILE,--config", flags->file, "Path to the cluster configuration file (cluster.conf)");
    command->add_option("--name", flags->name, "Name of the node in the configuration file")
        ->capture_default_str()
        ->option_text("NODE");
    if (run == check_config)
      file->required();
    else
      command->add_option("--data", flags->data, "Data directory of a running node, to use instead of FILE")
          ->option_text("DIR")
          ->excludes(file);
    add_json(*command, call);
    example(*command, "signet config " + name + " cluster.conf --name node-1");
    command->callback([flags, run, &call] { call.code = run(*flags, call.flags); });
  };
  add("check", "Validate a configuration file and list every error", check_config);
  add("show", "Show the value and source of every setting, from a file or from a running node", show_config);
  add("reload", "Make a running node reload its certificates, log level, limits and node table, like SIGHUP",
      reload_config);
}

} // namespace signet::cli
