// signet bot config: settings and secrets of a bot, and where its requests may go.
#include "json_fields.hpp"
#include "messages/envelope/saved_text.hpp"
#include "tools/cli/bots/bot_asking.hpp"
#include "tools/cli/bots/bot_commands.hpp"
#include "tools/cli/bots/client_access_output.hpp"
#include "tools/cli/client_library.hpp"

#include <iostream>
#include <unistd.h>

namespace signet::cli {
namespace {

struct bot_config_flags : of_bots::bot_flags {
  std::vector<std::string> set, secrets, unset, hosts, addresses, clients;
};

result<std::string> read_bot_secret(const std::string& source) {
  constexpr std::size_t bytes_max = 64UL * 1024;
  if (source != "-" && !source.starts_with('@'))
    return fail(ec::configuration,
                "other users can read a command line; use --secret NAME=- for standard input, or NAME=@FILE");
  const auto name = source == "-" ? "standard input" : source.substr(1);
  const auto saved = source == "-" ? read_to_end(STDIN_FILENO, name, bytes_max) : read_file(name, bytes_max);
  if (!saved)
    return std::unexpected(saved.error());
  if (!is_utf8_text(*saved))
    return fail(ec::configuration, name +
                                       " is not UTF-8 text, and a bot reads its secrets as text. Save text as UTF-8. "
                                       "Encode a binary key, as with base64 -w0, and decode it in the bot");
  const auto text = as_text(without_utf8_mark(*saved));
  const auto secret = text.substr(0, text.find_last_not_of("\r\n") + 1);
  if (secret.empty())
    return fail(ec::configuration, name + " holds no secret; to remove one, use --unset NAME");
  return std::string{secret};
}

void print_bot_settings(const admin::bots::configuration& all) {
  for (const auto& [name, text] : all.settings)
    std::cout << name << "=" << harmless(text) << "\n";
  std::cout << "granted hosts: " << harmless(to_json_text(all.hosts)) << "\n"
            << "granted addresses: " << harmless(to_json_text(all.addresses)) << "\n";
  for (const auto& binding : all.clients)
    std::cout << "client " << harmless(binding) << "\n";
}

/// Replaces the identity of each NAME=WHO with its permalink. Other words stay as they are.
result<std::vector<std::string>> resolve_bindings(std::vector<std::string> words, const common_flags& common) {
  for (auto& word : words)
    if (const auto end = word.find('='); end != std::string::npos) {
      const auto who = home::find(common.home).resolve(word.substr(end + 1));
      if (!who)
        return std::unexpected(who.error());
      word = word.substr(0, end + 1) + who->hex();
    }
  return words;
}

/// A node of an earlier release would ignore the bindings, and report success.
status check_binds_clients(const bot_config_flags& flags) {
  return of_bots::ask(flags, admin::bots::settings).and_then([](const auto& shown) -> status {
    if (shown.raw.contains("clients"))
      return {};
    return fail(ec::configuration, "this node cannot bind client names; finish the rolling upgrade first");
  });
}

int configure_bot(const bot_config_flags& flags, const common_flags& common) {
  const auto clients = resolve_bindings(flags.clients, common), unset = resolve_bindings(flags.unset, common);
  if (!clients || !unset)
    return report((clients ? unset : clients).error(), common);
  admin::bots::configure_request request{
      .unset = *unset, .hosts = flags.hosts, .addresses = flags.addresses, .clients = *clients};
  for (const bool secret : {false, true})
    for (const auto& word : secret ? flags.secrets : flags.set) {
      const auto end = word.find('=');
      const auto said = secret ? read_bot_secret(word.substr(end + 1)) : word.substr(end + 1);
      if (!said)
        return report(said.error(), common);
      if (end == std::string::npos || !bots::is_utf8(word) || !bots::is_utf8(*said))
        return report({ec::configuration, "a setting must have the form NAME=VALUE and be valid UTF-8"}, common);
      (secret ? request.secrets : request.set)[word.substr(0, end)] = *said;
    }
  if (flags.set.empty() && flags.secrets.empty() && flags.unset.empty() && flags.hosts.empty() &&
      flags.addresses.empty() && flags.clients.empty())
    return of_bots::print_answer(of_bots::ask(flags, admin::bots::settings), common, print_bot_settings);
  if (const auto supported = request.clients.empty() ? status{} : check_binds_clients(flags); !supported)
    return report(supported.error(), common);
  const auto done = of_bots::ask(flags, admin::bots::configure, request);
  if (done)
    of_bots::warn_of_misplaced_names(flags, request);
  return of_bots::print_answer(done, common, [&](const auto&) {
    for (const auto& binding : request.clients)
      std::cout << "client " << binding << "\n";
    std::cout << "changed; it takes effect from the next turn\n";
  });
}

} // namespace

void add_bot_config(CLI::App& bot, invocation& call) {
  auto flags = std::make_shared<bot_config_flags>();
  auto* config = of_bots::add_subcommand(
      bot, *flags, call, "config", "Show or change a bot's settings, secrets, named clients and allowed HTTP hosts",
      "signet bot config rates currency=EUR --secret token=- --allow-host api.example.com",
      [=, &call] { return configure_bot(*flags, call.flags); });
  config->add_option("NAME", flags->bot, "Name of the bot")->required();
  config->add_option("SETTINGS", flags->set,
                     "Settings to store, each as KEY=VALUE; the bot reads them with c.config(KEY)");
  const auto many = [&](const char* name, std::vector<std::string>& into, const char* shown, const char* help) {
    config->add_option(name, into, help)->option_text(shown)->allow_extra_args(false);
  };
  many("--secret", flags->secrets, "KEY=-",
       "Set a secret from standard input, or from a file with KEY=@FILE; it is stored encrypted and never shown");
  many("--allow-host", flags->hosts, "HOST",
       "Allow the bot to send HTTP requests to this host, given as NAME or NAME:PORT");
  many("--allow-address", flags->addresses, "IP", "Permit an allowed host to resolve to this private IP address");
  many("--allow-client", flags->clients, "CLIENT=WHO",
       "Let this identity, given as an alias or permalink, use what open_to_clients opens to the name CLIENT");
  many("--unset", flags->unset, "WHAT", "Remove this setting, secret, host, address, CLIENT or CLIENT=WHO");
}

} // namespace signet::cli
