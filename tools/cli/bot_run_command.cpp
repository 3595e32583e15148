// signet new bot, signet bot run: for those who write one.

#include "actors/admin/admin_server.hpp"
#include "tools/cli/bot_commands.hpp"
#include "tools/cli/bot_program.hpp"
#include "tools/cli/client_library.hpp"

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <iostream>
#include <nlohmann/json.hpp>
#include <spawn.h>
#include <sstream>
#include <sys/wait.h>
#include <thread>
#include <unistd.h>

extern char** environ;

namespace signet::cli {
namespace {
using namespace std::chrono_literals;
namespace fs = std::filesystem;

constexpr unsigned compile_seconds = 300;

/// Where the SDK is installed: SIGNET_SDK, or beside this binary, as `tools/build` and `cmake --install` leave it.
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
  return fail(ec::not_found, "cannot find Signet's SDK next to this binary. Install the package signet-dev, run tools/build in the source "
      "tree, or set SIGNET_SDK to the SDK's directory");
}

// ---- signet new bot --------------------------------------------------------------------------------------------------

constexpr std::string_view template_name = "greeter";

bool is_identifier(const std::string& name) {
  return !name.empty() && name.size() <= 64 && name[0] >= 'a' && name[0] <= 'z' &&
         std::all_of(name.begin(), name.end(), [](char c) { return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '_'; });
}

std::string renamed(std::string text, const std::string& name) {
  for (auto at = text.find(template_name); at != std::string::npos; at = text.find(template_name, at + name.size()))
    text.replace(at, template_name.size(), name);
  return text;
}

int new_bot(const std::string& name, const common_flags& common) {
  if (!is_identifier(name))
    return report({ec::configuration, "invalid name \"" + name + "\": a bot's name must start with a letter and contain only a-z, 0-9 and _, because it becomes part of "
        "C++ names"}, common);
  if (fs::exists(name))
    return report({ec::already_exists, name + " already exists, and nothing was changed; choose another name"}, common);
  const auto sdk = find_sdk();
  if (!sdk)
    return report(sdk.error(), common);
  const auto from = *sdk / "share/signet/template";
  for (const auto& each : fs::recursive_directory_iterator(from)) {
    if (!each.is_regular_file())
      continue;
    const auto to = fs::path(name) / renamed(fs::relative(each.path(), from).string(), name);
    auto content = read_file(each.path(), 1U << 20);
    std::error_code ignored;
    fs::create_directories(to.parent_path(), ignored);
    if (auto written = content.and_then([&](const bytes& raw) { return write_file(to, as_bytes(renamed(std::string{as_text(raw)}, name)), false); }); !written) {
      fs::remove_all(name, ignored);  // half a template would keep the command from being repeated
      return report(written.error(), common);
    }
    fs::permissions(to, each.status().permissions());
  }
  if (common.json) {
    print({{"bot", name}, {"directory", fs::absolute(name).string()}, {"sdk", sdk->string()}});
    return exit_good;
  }
  std::cout << "created an example bot in " << name << "/; its source is " << name << "/" << name << ".cpp\n"
            << "  cd " << name << "\n"
            << "  cmake -B build -G Ninja -DCMAKE_PREFIX_PATH=" << sdk->string() << "\n"
            << "  cmake --build build && ctest --test-dir build\n"
            << "  signet bot run build/" << name << "        runs the bot on a local node and reloads it after each build\n";
  return exit_good;
}

// ---- signet bot run --------------------------------------------------------------------------------------------------

struct run_flags {
  std::string file, data = "signet-data", as;
  std::uint16_t mqtt = 1883;
};

/// What is deployed: the file itself, or what the compiler makes of a source.
result<fs::path> build(const fs::path& file, const fs::path& into) {
  const auto type = file.extension();
  if (type != ".cpp" && type != ".cc" && type != ".cxx")
    return fs::absolute(file);
  const auto sdk = find_sdk();
  if (!sdk)
    return tl::make_unexpected(sdk.error());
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
    return tl::make_unexpected(compiled.error());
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
  std::vector<std::string> words{self, "dev", "--no-echo", "--data", flags.data, "--mqtt", port, "--ws", "0"};
  std::vector<char*> arguments;
  for (auto& word : words)
    arguments.push_back(word.data());
  arguments.push_back(nullptr);
  posix_spawnattr_t how;
  ::posix_spawnattr_init(&how);
  sigset_t none;
  sigemptyset(&none);
  ::posix_spawnattr_setsigmask(&how, &none);
  ::posix_spawnattr_setflags(&how, POSIX_SPAWN_SETSIGMASK);
  pid_t child = 0;
  const int rc = ::posix_spawn(&child, self.c_str(), nullptr, &how, arguments.data(), environ);
  ::posix_spawnattr_destroy(&how);
  if (rc != 0)
    return fail(ec::io, self + ": " + std::strerror(rc));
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

std::optional<fs::file_time_type> changed_at(const fs::path& file) {
  std::error_code missing;  // an editor or a linker may be replacing it
  const auto time = fs::last_write_time(file, missing);
  return missing ? std::nullopt : std::optional{time};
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
  std::string bot;
  std::uint64_t seen = 0;
  std::optional<fs::file_time_type> deployed_from;
  while (*node == 0 ? is_ready(data) : ::waitpid(*node, nullptr, WNOHANG) == 0) {
    if (const auto changed = changed_at(file); changed && changed != deployed_from) {
      std::this_thread::sleep_for(100ms);  // until it is written
      deployed_from = changed;
      const auto built = build(file, program);
      const auto manifest = built ? describe_program(*built) : tl::make_unexpected(built.error());
      if (!manifest) {
        report(manifest.error(), common);
      } else if (deploy_bot(data, built->string(), flags.as, common) == exit_good || bot.empty()) {
        bot = manifest->name;
      }
    }
    if (!bot.empty())
      (void)print_bot_log(data, bot, seen, common);
    if (!stop.come_within(200ms))
      continue;
    if (*node != 0) {
      ::kill(*node, SIGTERM);
      ::waitpid(*node, nullptr, 0);
    }
    return exit_good;
  }
  return report({ec::io, "the node has exited"}, common);
}

} // namespace

void add_bot_run(CLI::App& bot, invocation& call) {
  auto flags = std::make_shared<run_flags>();
  auto* run = bot.add_subcommand("run", "Run a bot on a local development node, print its log, and redeploy it whenever the file changes");
  run->add_option("FILE", flags->file, "A single C++ or Python source file, or a compiled bot")->required();
  run->add_option("--data", flags->data, "Data directory of the node; a node that is already running there is reused")
    ->capture_default_str()->option_text("DIR");
  run->add_option("--mqtt", flags->mqtt, "MQTT port of the node, if this command starts one")->capture_default_str()->option_text("PORT");
  run->add_option("--as", flags->as, "Sign the deployments as this local identity")->option_text("NAME");
  add_home(*run, call);
  example(*run, "signet bot run echo.cpp");
  run->callback([flags, &call] { call.code = run_bot(*flags, call.flags); });
}

void add_new_commands(CLI::App& app, invocation& call) {
  auto name = std::make_shared<std::string>();
  auto* made = app.add_subcommand("new", "Create a project from a template");
  made->require_subcommand(1);
  auto* bot = made->add_subcommand("bot", "Create a directory with a C++ bot, its test and a CMake project");
  bot->add_option("NAME", *name, "Name of the bot and its directory: a-z, 0-9 and _, starting with a letter")->required();
  add_json(*bot, call);
  example(*bot, "signet new bot greeter");
  bot->callback([name, &call] { call.code = new_bot(*name, call.flags); });
}

} // namespace signet::cli
