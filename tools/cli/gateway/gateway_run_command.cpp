// signet gateway run

#include "actors/supervision/service_manager.hpp"
#include "actors/supervision/signals.hpp"
#include "gateway/replicated_gateway.hpp"
#include "messages/util/child_process.hpp"
#include "storage/setup/logging.hpp"
#include "tools/cli/gateway/gateway_commands.hpp"
#include "tools/cli/unlocking.hpp"

#include <charconv>
#include <cstring>
#include <iostream>
#include <nlohmann/json.hpp>
#include <ranges>
#include <spdlog/spdlog.h>
#include <sys/prctl.h>

namespace signet::cli {
namespace {

struct gateway_run_flags {
  std::string mqtt, mqtts, ws, wss, http, https, certificate, key, client_authority, log_level = "info",
                                                                                     log_format = "text";
  std::vector<std::string> origins;
  tls_trust trust;
  std::string backup, backup_passphrase_file;
  unsigned backup_interval_s = 86'400;
  std::string link, link_listener;
  bool is_supervised = false;
};

/// Turns PORT into ADDRESS:PORT on loopback.
CLI::Validator listener_address() {
  return {[](std::string& text) -> std::string {
            const auto colon = text.rfind(':');
            const auto digits = std::string_view{text}.substr(colon == std::string::npos ? 0 : colon + 1);
            std::uint16_t port = 0;
            const auto [end, problem] = std::from_chars(digits.data(), digits.data() + digits.size(), port);
            if (problem != std::errc{} || end != digits.data() + digits.size() || colon == 0)
              return "\"" + text +
                     "\" is not PORT or ADDRESS:PORT with a port up to 65535, such as 1884 or 0.0.0.0:1884";
            text = (colon == std::string::npos ? "127.0.0.1" : text.substr(0, colon)) + ":" + std::to_string(port);
            return {};
          },
          ""};
}

result<gateway::backup_plan> backup_plan_from(const gateway_run_flags& flags) {
  if (flags.backup.empty())
    return gateway::backup_plan{};
  return read_operator_key(flags.backup_passphrase_file, "passphrase of the backups").transform([&](operator_key key) {
    return gateway::backup_plan{flags.backup, std::make_shared<const operator_key>(std::move(key)),
                                std::chrono::seconds{flags.backup_interval_s}};
  });
}

result<gateway::gateway_settings> gateway_settings_from(const gateway_run_flags& flags, const common_flags& common) {
  const bool has_tls = !flags.mqtts.empty() || !flags.wss.empty() || !flags.https.empty();
  if (has_tls && (flags.certificate.empty() || flags.key.empty()))
    return fail(ec::configuration, "--mqtts, --wss and --https need a certificate; add --certificate FILE --key FILE");
  if (!has_tls && (!flags.certificate.empty() || !flags.key.empty() || !flags.client_authority.empty()))
    return fail(ec::configuration, "no listener uses the certificate; add --mqtts, --wss or --https");
  const bool has_listener = has_tls || !flags.mqtt.empty() || !flags.ws.empty() || !flags.http.empty();
  const auto backup = backup_plan_from(flags);
  if (!backup)
    return std::unexpected(backup.error());
  return find_node_access(flags.trust, common).transform([&](gateway::node_access access) {
    return gateway::gateway_settings{.access = std::move(access),
                                     .mqtt = has_listener ? flags.mqtt : loopback_port(gateway_mqtt_port),
                                     .mqtts = flags.mqtts,
                                     .ws = flags.ws,
                                     .wss = flags.wss,
                                     .http = has_listener ? flags.http : loopback_port(gateway_http_port),
                                     .https = flags.https,
                                     .certificate = flags.certificate,
                                     .key = flags.key,
                                     .client_authority = flags.client_authority,
                                     .origins = flags.origins,
                                     .backup = *backup};
  });
}

void print_gateway_ready(const std::vector<std::string>& urls, const common_flags& common) {
  if (common.json) {
    print({{"ready", true}, {"listening", urls}});
  } else {
    std::cout << paint(colour::green, "ready") << "  gateway in " << find_gateway_home(common).directory().string()
              << "\n";
    for (const auto& url : urls)
      std::cout << "  listening on " << url << "\n";
    std::cout.flush();
  }
  // A gateway whose standard output is closed still does its work.
  std::cout.clear();
  std::clearerr(stdout);
}

/// The process keeps its id, its standard streams and its blocked signals.
[[noreturn]] void execute_again() {
  const auto line = read_file("/proc/self/cmdline", 1 << 20).value_or(bytes{0});
  auto words =
      as_text(line).substr(0, line.size() - 1) | std::views::split('\0') | std::ranges::to<std::vector<std::string>>();
  ::close_range(STDERR_FILENO + 1, ~0U, CLOSE_RANGE_CLOEXEC);
  ::execv("/proc/self/exe", exec_pointers(words).data());
  ::_exit(exit_io);
}

void exit_when_input_ends() {
  std::thread{[] {
    for (char ignored = 0; ::read(STDIN_FILENO, &ignored, 1) != 0 && errno == EINTR;)
      ;
    ::_exit(exit_good);
  }}.detach();
}

template <class Gateway>
int serve_until_stopped(result<std::unique_ptr<Gateway>> running, std::atomic<bool>& is_stopping,
                        const common_flags& common) {
  const auto manager = service_manager::from_environment();
  if (!running)
    return report(running.error(), common);
  print_gateway_ready((*running)->listening(), common);
  manager.ready();

  const int got = wait_for_stop_signal([&] { (*running)->reload(); });
  is_stopping = true;
  spdlog::info("stopping signal=SIG{}", ::sigabbrev_np(got));
  manager.stopping();
  running->reset();
  spdlog::info("stopped");
  return exit_good;
}

int run_gateway(const gateway_run_flags& flags, const common_flags& common) {
  block_stop_signals();
  start_logging(flags.log_level, flags.log_format);
  ::prctl(PR_SET_NAME, "signet"); // it may have been started as /proc/self/exe
  if (flags.is_supervised)
    exit_when_input_ends();
  auto settings = gateway_settings_from(flags, common);
  if (!settings)
    return report(settings.error(), common);
  if (settings->access.home.replication() && flags.link.empty() && !flags.is_supervised)
    spdlog::warn("link_missing next=\"other machines cannot forward their clients to this one; add --link HOST:PORT\"");
  std::atomic<bool> is_stopping{false};
  const auto start_anew = [&] { is_stopping ? ::_exit(exit_good) : execute_again(); };
  if (settings->access.home.replication())
    return serve_until_stopped(
        gateway::replicated_gateway::start(std::move(*settings), {flags.link, flags.link_listener, start_anew}),
        is_stopping, common);
  if (!flags.link.empty())
    return report({ec::configuration, "--link needs a replicated home; first run: signet gateway replicate KEYFILE"},
                  common);
  return serve_until_stopped(gateway::running_gateway::start(std::move(*settings)), is_stopping, common);
}

} // namespace

void add_gateway_run_command(CLI::App& parent, invocation& call) {
  auto flags = std::make_shared<gateway_run_flags>();
  auto* command = parent.add_subcommand("run", "Run the gateway; a listener without an address is on loopback, port 0 "
                                               "selects a free port, and the default is --mqtt 1884 --http 8080");
  const auto add_listener = [&](const std::string& name, std::string& into, const std::string& protocol) {
    command->add_option(name, into, "Listen for " + protocol)
        ->transform(listener_address())
        ->option_text("[ADDRESS:]PORT");
  };
  add_listener("--mqtt", flags->mqtt, "MQTT");
  add_listener("--mqtts", flags->mqtts, "MQTT over TLS");
  add_listener("--ws", flags->ws, "MQTT over WebSocket");
  add_listener("--wss", flags->wss, "MQTT over WebSocket with TLS");
  add_listener("--http", flags->http, "HTTP");
  add_listener("--https", flags->https, "HTTPS");
  command
      ->add_option("--certificate", flags->certificate, "PEM certificate chain of the TLS listeners; SIGHUP reloads it")
      ->option_text("FILE");
  command->add_option("--key", flags->key, "PEM private key of that certificate")->option_text("FILE");
  command
      ->add_option("--client-ca", flags->client_authority,
                   "PEM file of the authority whose client certificates name accounts; SIGHUP reloads it")
      ->option_text("FILE");
  command->add_option("--origin", flags->origins, "Origin of web pages that may open a WebSocket; may be repeated")
      ->check(not_empty())
      ->option_text("ORIGIN");
  auto* link = command
                   ->add_option("--link", flags->link,
                                "Address at which the other machines of a replicated gateway reach this one")
                   ->option_text("HOST:PORT");
  command->add_option("--link-listen", flags->link_listener, "Local address for that link, if it differs")
      ->needs(link)
      ->option_text("ADDRESS:PORT");
  command->add_flag("--supervised", flags->is_supervised, "Exit when standard input ends")->group("");
  auto* backup = command
                     ->add_option("--backup", flags->backup,
                                  "Back the accounts up to this directory or s3://BUCKET/PREFIX whenever they change")
                     ->check(not_empty())
                     ->option_text("LOCATION");
  backup->needs(command
                    ->add_option("--backup-passphrase-file", flags->backup_passphrase_file,
                                 "Key file or passphrase file that encrypts those backups; do not give it to the nodes")
                    ->needs(backup)
                    ->option_text("FILE"));
  command->add_option("--backup-interval", flags->backup_interval_s, "Seconds between backups while nothing changes")
      ->check(CLI::PositiveNumber)
      ->needs(backup)
      ->option_text("S");
  command->add_option("--log-level", flags->log_level, "Lowest level that is logged: trace, debug, info, warn or error")
      ->check(CLI::IsMember({"trace", "debug", "info", "warn", "error"}))
      ->option_text("LEVEL");
  command->add_option("--log-format", flags->log_format, "Format of the log on standard error: text or json")
      ->check(CLI::IsMember({"text", "json"}))
      ->option_text("FORMAT");
  add_network(*command, call, flags->trust);
  add_json(*command, call);
  example(*command, "signet gateway run --mqtt 1884 --http 8080");
  command->callback([flags, &call] { call.code = run_gateway(*flags, call.flags); });
}

} // namespace signet::cli
