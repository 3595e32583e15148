// signet new bot|service: copies a project template from the installed SDK.

#include "tools/cli/bots/bot_commands.hpp"
#include "tools/cli/client_library.hpp"

#include <algorithm>
#include <iostream>
#include <nlohmann/json.hpp>
#include <spdlog/fmt/fmt.h>

namespace signet::cli {
namespace {
namespace fs = std::filesystem;

/// The name of the bot in every template. It is replaced in file names and contents.
constexpr std::string_view template_name = "greeter";
constexpr std::size_t template_file_bytes_max = 1U << 20;

struct new_bot_flags {
  std::string name, language;
  bool is_service = false;
};

bool is_identifier(const std::string& name) {
  const auto is_letter = [](char c) { return c >= 'a' && c <= 'z'; };
  return !name.empty() && name.size() <= 64 && is_letter(name[0]) &&
         std::ranges::all_of(name, [&](char c) { return is_letter(c) || (c >= '0' && c <= '9') || c == '_'; });
}

std::string renamed(std::string text, const std::string& name) {
  for (auto at = text.find(template_name); at != std::string::npos; at = text.find(template_name, at + name.size()))
    text.replace(at, template_name.size(), name);
  return text;
}

/// Files that exist are kept, so the first of several templates wins.
status copy_template(const fs::path& from, const std::string& name) {
  for (const auto& each : fs::recursive_directory_iterator(from)) {
    if (!each.is_regular_file())
      continue;
    const auto to = fs::path(name) / renamed(fs::relative(each.path(), from).string(), name);
    if (fs::exists(to))
      continue;
    std::error_code ignored; // write_file reports it
    fs::create_directories(to.parent_path(), ignored);
    auto written = read_file(each.path(), template_file_bytes_max).and_then([&](const bytes& raw) {
      return write_file(to, as_bytes(renamed(std::string{as_text(raw)}, name)), false);
    });
    if (!written)
      return written;
    fs::permissions(to, each.status().permissions());
  }
  return {};
}

void print_next_steps(const new_bot_flags& flags, const fs::path& sdk) {
  const auto& [name, language, is_service] = flags;
  const auto source = language == "cpp" ? name + ".cpp" : language == "python" ? "bot.py" : "src/bot.ts";
  std::cout << "created an example " << (is_service ? "service" : "bot") << " in " << name << "/; its source is "
            << name << "/" << source << "\n";
  if (is_service && language == "python") {
    std::cout << "  signet bot run " << name << "     serves it on a local node, and prints requests to try\n";
    return;
  }
  std::cout << "  cd " << name << "\n";
  if (language == "cpp")
    std::cout << "  cmake -B build -G Ninja -DCMAKE_PREFIX_PATH=" << sdk.string() << "\n"
              << "  cmake --build build && ctest --test-dir build\n"
              << "  signet bot run build/" << name
              << "        runs the bot on a local node and reloads it after each build\n";
  else
    std::cout << (language == "python" ? "  python3 -m unittest\n" : "  npm install && npm test\n")
              << "  signet bot run .        runs the bot on a local node and reloads it after each "
              << (language == "python" ? "change" : "`npm run build`") << "\n"
              << "  signet bot deploy .     deploys it to a running node\n";
}

int new_bot(const new_bot_flags& flags, const common_flags& common) {
  const auto& [name, language, is_service] = flags;
  if (!is_identifier(name))
    return report({ec::configuration, "invalid name \"" + name +
                                          "\": a bot's name must start with a letter and contain only a-z, 0-9 and _" +
                                          (language == "cpp" ? ", because it becomes part of C++ names" : "")},
                  common);
  if (fs::exists(name))
    return report({ec::already_exists, name + " already exists, and nothing was changed; choose another name"}, common);
  const auto sdk = find_sdk();
  if (!sdk)
    return report(sdk.error(), common);
  const auto from = *sdk / "share/signet" / (language == "cpp" ? "template" : "template-" + language);
  const auto first = is_service ? *sdk / "share/signet" / ("service-" + language) : from;
  if (!fs::is_directory(from) || !fs::is_directory(first))
    return report({ec::not_found, "the SDK has no template " + first.string() + "; install the SDK of this release"},
                  common);
  if (const auto copied = copy_template(first, name).and_then([&] { return copy_template(from, name); }); !copied) {
    std::error_code ignored;
    fs::remove_all(name, ignored); // half a project would keep the command from being repeated
    return report(copied.error(), common);
  }
  if (common.json)
    print({{"bot", name}, {"directory", fs::absolute(name).string()}, {"sdk", sdk->string()}});
  else
    print_next_steps(flags, *sdk);
  return exit_good;
}

} // namespace

void add_new_commands(CLI::App& app, invocation& call) {
  auto* made = app.add_subcommand("new", "Create a project from a template");
  made->require_subcommand(1);
  const auto add = [&](const std::string& what, const char* help, const std::vector<std::string>& languages) {
    auto flags = std::make_shared<new_bot_flags>("", languages.front(), what == "service");
    auto* command = made->add_subcommand(what, help);
    command
        ->add_option("NAME", flags->name, "Name of the bot and its directory: a-z, 0-9 and _, starting with a letter")
        ->required();
    command
        ->add_option("--language", flags->language, fmt::format("Language of the bot: {}", fmt::join(languages, ", ")))
        ->check(CLI::IsMember(languages))
        ->option_text("LANGUAGE");
    add_json(*command, call);
    example(*command, "signet new " + what + (flags->is_service ? " shop" : " greeter") + " --language typescript");
    command->callback([flags, &call] { call.code = new_bot(*flags, call.flags); });
  };
  add("bot", "Create a directory with a bot that answers messages, and its test", {"cpp", "python", "typescript"});
  add("service", "Create a directory with an actor and a workflow that answer over HTTP, and their test",
      {"python", "typescript"});
}

} // namespace signet::cli
