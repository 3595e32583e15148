#include "tools/cli/commands.hpp"
#include "tools/cli/node_list.hpp"
#include "tools/cli/option_rules.hpp"

#include <cstdlib>
#include <fcntl.h>
#include <iostream>
#include <nlohmann/json.hpp>
#include <sodium.h>
#include <sys/resource.h>
#include <unistd.h>

namespace signet::cli {

void add_json(CLI::App& command, invocation& call) { command.add_flag("--json", call.flags.json, "Print JSON, one object per line"); }
void add_home(CLI::App& command, invocation& call) {
  command.add_option("--home", call.flags.home,
                     "Directory that holds your identities and aliases (default: SIGNET_HOME, or else ~/.signet)")->option_text("DIR");
}
void add_node(CLI::App& command, invocation& call) {
  // Not CLI11's envname(): all commands share the variable, so what the environment says to the others would win over the flag.
  command.add_option("--node", call.flags.node, "URL of a node (mqtt://, mqtts://, ws:// or wss://); overrides SIGNET_NODE. "
                     "Given a comma-separated list, send, inbox, query and gateway try each in turn, and other commands use the first")
    ->transform([&call](const std::string& list) { return select_nodes(list, call.flags); })
    ->option_text("URL");
}
void add_trust(CLI::App& command, tls_trust& trust) {
  command.add_option("--ca", trust.ca_file, "PEM file of the certificate authority that signed the node's TLS certificate")
    ->option_text("FILE");
  command.add_flag("--insecure", trust.insecure, "Skip TLS certificate verification; the node must still prove its node key");
}

void add_network(CLI::App& command, invocation& call, tls_trust& trust) {
  add_trust(command, trust);
  add_home(command, call);
  add_node(command, call);
}
void add_data(CLI::App& command, std::string& into) {
  command.add_option("--data", into, "Data directory of the node")->capture_default_str()->option_text("DIR");
}

void add_data_of_running_node(CLI::App& command, std::string& into) {
  command.add_option("--data", into, "Data directory of a node that is running on this machine")->capture_default_str()->option_text("DIR");
}

void add_key_file(CLI::App& command, invocation& call) {
  command.add_option("--key-file", call.flags.key_file,
                     "Key file or passphrase file of an encrypted data directory; - prompts for a passphrase (default: "
                     "SIGNET_STORAGE_KEY_FILE)")
    ->option_text("FILE");
}
const CLI::Validator& not_empty() {
  static const CLI::Validator check{[](const std::string& text) { return std::string{text.empty() ? "the value is empty; give one, or leave it out" : ""}; }, ""};
  return check;
}
std::string loopback_port(std::uint16_t port) { return "127.0.0.1:" + std::to_string(port); }
void example(CLI::App& command, const std::string& text) { command.footer("Example:\n  " + text); }

/// A command whose output is lost has not done its work, whatever else it has done.
static int checked_output(int code) {
  if (std::cout.flush() && std::fflush(stdout) == 0 && std::ferror(stdout) == 0)
    return code;
  std::cerr << "signet: cannot write to standard output; the output is incomplete. Changes that the command made remain in effect\n";
  return code == exit_good ? exit_io : code;
}

int run(int argc, char** argv) {
  // A closed standard descriptor would be given to the next file that is opened. This one fails as the closed one does.
  for (const int standard : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO})
    if (::fcntl(standard, F_GETFD) < 0)
      (void)::open("/dev/null", standard == STDIN_FILENO ? O_WRONLY : O_RDONLY);
  if (sodium_init() < 0) {
    std::cerr << "signet: cannot initialise libsodium\n";
    return exit_internal;
  }
  // Keys live in this process: no core dump may hold them.
  const rlimit none{0, 0};
  ::setrlimit(RLIMIT_CORE, &none);
  invocation call;
  const char* node = std::getenv("SIGNET_NODE");
  select_nodes(node && *node ? node : default_node_url, call.flags);
  CLI::App app{"Signet: signed messages over MQTT, durable and in order, to people and to bots."};
  app.name("signet");
  app.set_version_flag("--version", std::string("signet ") + SIGNET_VERSION);
  app.require_subcommand(1);
  app.footer("First steps:\n"
             "  signet dev                      start a local node with an echo bot\n"
             "  signet id new alice             create an identity\n"
             "  signet send --as alice --to echo \"hello\"\n"
             "  signet inbox --as alice         read the reply\n"
             "  signet help COMMAND             show the options and an example\n"
             "Exit codes: 0 success, 1 refused, 70 internal error, 71 I/O error, 72 fenced, 73 invalid argument or configuration.");
  add_node_commands(app, call);
  add_config_commands(app, call);
  add_doctor_command(app, call);
  add_cluster_commands(app, call);
  add_member_commands(app, call);
  add_retention_commands(app, call);
  add_clock_commands(app, call);
  add_identity_commands(app, call);
  add_message_commands(app, call);
  add_gateway_commands(app, call);
  add_bot_commands(app, call);
  add_invocation_commands(app, call);
  add_trace_command(app, call);
  add_new_commands(app, call);
  add_replay_commands(app, call);
  add_data_commands(app, call);
  add_backup_commands(app, call);
  add_backups_command(app, call);
  add_restore_command(app, call);
  add_archive_command(app, call);
  add_bucket_commands(app, call);
  add_compact_command(app, call);
  add_encryption_commands(app, call);
  add_seal_commands(app, call);
  add_monitor_commands(app, call);
  add_bench_command(app, call);
  apply_option_rules(app);
  if (argc > 1 && std::string_view{argv[1]} == "help") {
    const auto help = help_for(app, {argv + 2, argv + argc});
    std::cout << help.value_or("");
    return help ? checked_output(exit_good) : report(help.error(), call.flags);
  }
  try {
    app.parse(argc, argv);
  } catch (const CLI::Success& help) {
    return checked_output(app.exit(help));
  } catch (const CLI::ConversionError& problem) {
    return report({ec::configuration, std::string(problem.what()) + "; type a whole number, without a unit or separators, such as 2 "
        "(--help shows the unit)"}, call.flags);
  } catch (const CLI::ParseError& problem) {
    if (const auto unknown = find_unknown_word(app))
      return report({ec::configuration, *unknown}, call.flags);
    app.exit(problem);
    if (app.got_subcommand("erase") && !app.remaining(true).empty())
      std::cerr << "signet erase deletes messages. To erase a person, run: signet member erase PERMALINK --data DATA\n";
    return exit_configuration;
  } catch (const std::exception& defect) {
    return report({ec::internal, defect.what()}, call.flags);
  }
  return checked_output(call.code);
}

} // namespace signet::cli
