// signet bot config: settings and secrets of a bot, and where its requests may go.
#include "json_fields.hpp"
#include "messages/envelope/saved_text.hpp"
#include "tools/cli/bots/bot_asking.hpp"
#include "tools/cli/bots/bot_commands.hpp"
#include "tools/cli/client_library.hpp"

#include <iostream>

namespace signet::cli {
namespace {

struct bot_config_flags : of_bots::bot_flags {
  std::vector<std::string> set, secrets, unset, hosts, addresses;
};

result<std::string> read_bot_secret(const std::string& source) {
  constexpr std::size_t bytes_max = 64UL * 1024;
  if (source != "-" && !source.starts_with('@'))
    return fail(ec::configuration,
                "other users can read a command line; use --secret NAME=- for standard input, or NAME=@FILE");
  std::string typed(source == "-" ? 2 * bytes_max + 2 : 0, 0); // the node refuses what is cut here
  typed.resize(static_cast<std::size_t>(std::cin.read(typed.data(), std::ssize(typed)).gcount()));
  if (source == "-" && std::ferror(stdin) != 0)
    return fail(ec::io, "cannot read the secret from standard input; nothing was changed");
  return (source == "-" ? to_bytes(as_utf8(as_bytes(typed)).view()) : read_saved_text(source.substr(1), bytes_max))
      .map([](const bytes& raw) {
        return std::string{as_text(raw).substr(0, as_text(raw).find_last_not_of("\r\n") + 1)};
      });
}

void print_bot_settings(const admin::bots::configuration& all) {
  for (const auto& [name, text] : all.settings)
    std::cout << name << "=" << harmless(text) << "\n";
  std::cout << "granted hosts: " << harmless(to_json_text(all.hosts)) << "\n"
            << "granted addresses: " << harmless(to_json_text(all.addresses)) << "\n";
}

int configure_bot(const bot_config_flags& flags, const common_flags& common) {
  admin::bots::configure_request request{.unset = flags.unset, .hosts = flags.hosts, .addresses = flags.addresses};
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
  if (flags.set.size() + flags.secrets.size() + flags.unset.size() + flags.hosts.size() + flags.addresses.size() == 0)
    return of_bots::print_answer(of_bots::ask(flags, admin::bots::settings), common, print_bot_settings);
  return of_bots::print_answer(of_bots::ask(flags, admin::bots::configure, request), common,
                               [](const auto&) { std::cout << "changed; it takes effect from the next turn\n"; });
}

} // namespace

void add_bot_config(CLI::App& bot, invocation& call) {
  auto flags = std::make_shared<bot_config_flags>();
  auto* config = of_bots::add_subcommand(
      bot, *flags, call, "config", "Show or change a bot's settings, secrets and allowed HTTP hosts",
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
  many("--unset", flags->unset, "WHAT", "Remove this setting, secret, host or address");
}

} // namespace signet::cli
