// signet bot run: for those who write a bot.

#include "actors/bots/sandbox/sandbox.hpp"
#include "actors/admin/admin_server.hpp"
#include "messages/admin/settings.hpp"
#include "messages/util/child_process.hpp"
#include "tools/cli/bots/bot_commands.hpp"
#include "tools/cli/bots/bot_deploy_command.hpp"
#include "tools/cli/bots/bot_directory.hpp"
#include "tools/cli/bots/bot_program.hpp"
#include "tools/cli/bots/client_access_output.hpp"
#include "tools/cli/bots/trial_gateway.hpp"
#include "tools/cli/client_library.hpp"

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <iostream>
#include <nlohmann/json.hpp>
#include <sstream>
#include <sys/wait.h>
#include <thread>
#include <unistd.h>

namespace signet::cli {
namespace {
using namespace std::chrono_literals;
namespace fs = std::filesystem;

constexpr unsigned compile_seconds = 300;

struct run_flags {
  std::string file, data = "signet-data", as;
  std::uint16_t mqtt = 1883, http = 8080;
};

/// What is deployed: the file itself, or what the compiler makes of a source.
result<fs::path> build(const fs::path& file, const fs::path& into) {
  const auto type = file.extension();
  if (type != ".cpp" && type != ".cc" && type != ".cxx")
    return fs::absolute(file);
  const auto sdk = find_sdk();
  if (!sdk)
    return std::unexpected(sdk.error());
  ::setenv("PKG_CONFIG_PATH", (*sdk / "lib/pkgconfig").c_str(), 1);
  auto flags = run_command({"pkg-config", "--define-variable=strip=-g", "--cflags", "--libs", "signet-bot"}, 10);
  if (!flags || flags->status != 0)
    return fail(ec::configuration, "pkg-config does not find signet-bot in " + sdk->string() + "; is pkg-config installed?");
  std::vector<std::string> command{"c++", "-g", "-O1", "-Wall", "-Wextra", file.string(), "-o", into.string()};
  std::istringstream words{flags->output};
  for (std::string word; words >> word;)
    command.push_back(word);
  auto compiled = run_command(command, compile_seconds);
  if (!compiled)
    return std::unexpected(compiled.error());
  if (compiled->status != 0)
    return fail(ec::configuration, file.string() + " does not compile; fix it and save the file to compile it again");
  return into;
}

bool is_ready(const fs::path& data) { return ask_admin(data / "admin.sock", "/readyz").has_value(); }

/// A node for this data directory, unless one runs there. 0: one does. Ends with us.
result<pid_t> start_node(const run_flags& flags) {
  const fs::path data = flags.data;
  if (is_ready(data))
    return 0;
  const auto self = fs::read_symlink("/proc/self/exe").string(), port = std::to_string(flags.mqtt);
  const auto started = spawn_process({self, {self, "dev", "--no-echo", "--data", flags.data, "--mqtt", port, "--ws", "0"}});
  if (!started)
    return fail(ec::io, self + ": " + started.error().context);
  const pid_t child = *started;
  for (int tries = 0; tries < 200; ++tries, std::this_thread::sleep_for(50ms)) {
    if (is_ready(data))
      return child;
    if (::waitpid(child, nullptr, WNOHANG) == child)
      return fail(ec::configuration, "the node exited during startup; see its output above");
  }
  ::kill(child, SIGTERM);
  return fail(ec::unknown_outcome, "the node is not ready after 10 s");
}

/// Ctrl-C and SIGTERM end the wait; the node is ours to end.
class stop_signals {
public:
  stop_signals() {
    sigemptyset(&all_);
    sigaddset(&all_, SIGINT);
    sigaddset(&all_, SIGTERM);
    ::pthread_sigmask(SIG_BLOCK, &all_, nullptr);
  }
  bool come_within(std::chrono::milliseconds time) const {
    const timespec wait{0, std::chrono::nanoseconds{time}.count()};
    return ::sigtimedwait(&all_, nullptr, &wait) > 0;
  }

private:
  sigset_t all_{};
};

/// A text that changes with the file, or with any file of a directory.
std::optional<std::string> changed_at(const fs::path& file) {
  std::error_code missing;  // an editor or a linker may be replacing it
  if (fs::is_directory(file, missing))
    return bot_directory_fingerprint(file);
  const auto time = fs::last_write_time(file, missing);
  return missing ? std::nullopt : std::optional{std::to_string(time.time_since_epoch().count())};
}

/// A node of `signet dev` has no configuration file. Only there are the checks of `signet bot deploy` skipped, and is HTTP served.
int deploy_trial(const run_flags& run, const fs::path& program, const bots::program_manifest& manifest, trial_gateway& http,
                 const common_flags& common) {
  const auto settings = ask_node(run.data, admin::settings::show);
  if (!settings)
    return report(settings.error(), common);
  of_bots::bot_flags flags;
  flags.data = run.data;
  flags.file = program.string();
  flags.as = run.as;
  flags.bot = manifest.name;
  flags.is_trial = true;
  const bool is_for_development = std::ranges::none_of(*settings, [](const auto& each) { return each.source.starts_with("line "); });
  flags.allow_network = flags.changed_fields = is_for_development;
  const auto code = of_bots::deploy(flags, common);
  if (code == exit_good && is_for_development && of_bots::is_open_to_clients(manifest))
    if (const auto served = http.serve(flags, manifest, run.http); !served)
      report(served.error(), common);
  if (code == exit_good && !common.json) // only now, because serving binds the names of its clients
    of_bots::print_client_access(flags, manifest);
  return code;
}

int run_bot(const run_flags& flags, const common_flags& common) {
  const fs::path file = flags.file, data = flags.data;
  if (!fs::exists(file))
    return report({ec::not_found, flags.file + " does not exist"}, common);
  const stop_signals stop;
  auto node = start_node(flags);
  if (!node)
    return report(node.error(), common);
  const auto program = fs::absolute(data / "bot-in-development");
  of_bots::bot_flags bot;
  bot.data = flags.data;
  auto http = std::make_unique<trial_gateway>();
  std::uint64_t seen = 0;
  std::optional<std::string> deployed_from;
  while (*node == 0 ? is_ready(data) : ::waitpid(*node, nullptr, WNOHANG) == 0) {
    if (const auto changed = changed_at(file); changed && changed != deployed_from) {
      std::this_thread::sleep_for(100ms);  // until it is written
      deployed_from = changed;
      const auto built = build(file, program);
      const auto manifest = built ? describe_program(*built) : std::unexpected(built.error());
      if (!manifest) {
        report(manifest.error(), common);
      } else if (deploy_trial(flags, *built, *manifest, *http, common) == exit_good || bot.bot.empty()) {
        bot.bot = manifest->name;
      }
    }
    if (!bot.bot.empty())
      (void)of_bots::print_bot_log(bot, seen, common);
    if (!stop.come_within(200ms))
      continue;
    http.reset();
    if (*node != 0) {
      ::kill(*node, SIGTERM);
      ::waitpid(*node, nullptr, 0);
    }
    return exit_good;
  }
  return report({ec::io, "the node has exited"}, common);
}

} // namespace

result<fs::path> find_sdk() {
  std::vector<fs::path> places;
  if (const char* said = std::getenv("SIGNET_SDK"); said && *said)
    places.emplace_back(said);
  const auto binary = fs::read_symlink("/proc/self/exe").parent_path();
  places.push_back(binary);
  places.push_back(binary.parent_path());
  for (const auto& each : places)
    if (fs::exists(each / "lib/cmake/Signet/SignetConfig.cmake"))
      return fs::absolute(each);
  return fail_explained(ec::not_found, "cannot find Signet's SDK next to this binary. Install the package signet-dev, run tools/build in the source "
      "tree, or set SIGNET_SDK to the SDK's directory");
}

void add_bot_run(CLI::App& bot, invocation& call) {
  auto flags = std::make_shared<run_flags>();
  auto* run = bot.add_subcommand("run", "Run a bot on a local development node, print its log, and redeploy it whenever the file changes");
  run->add_option("FILE", flags->file, "A single C++ source file, a script, a compiled bot, or a directory with a bot")->required();
  run->add_option("--data", flags->data, "Data directory of the node; a node that is already running there is reused")
    ->capture_default_str()->option_text("DIR");
  run->add_option("--mqtt", flags->mqtt, "MQTT port of the node, if this command starts one")->capture_default_str()->option_text("PORT");
  run->add_option("--http", flags->http, "HTTP port for a bot that opens actors to clients; 0 selects a free port")
    ->capture_default_str()->option_text("PORT");
  run->add_option("--as", flags->as, "Sign the deployments as this local identity")->option_text("NAME");
  add_home(*run, call);
  example(*run, "signet bot run echo.cpp");
  run->callback([flags, &call] { call.code = run_bot(*flags, call.flags); });
}

} // namespace signet::cli
