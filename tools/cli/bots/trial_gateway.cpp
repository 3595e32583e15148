#include "tools/cli/bots/trial_gateway.hpp"

#include "messages/admin/roster.hpp"
#include "messages/util/json_input.hpp"
#include "tools/cli/bots/bot_program.hpp"
#include "tools/cli/gateway/gateway_commands.hpp"
#include "tools/cli/node_list.hpp"

#include <iostream>
#include <ranges>
#include <spdlog/spdlog.h>

namespace signet::cli {
namespace {

constexpr auto trial_account = "backend";
constexpr std::size_t trial_requests_max = 8;

/// The names come from a program, and the line is meant for a shell.
bool is_plain_entry(std::string_view entry) {
  return std::ranges::all_of(entry, [](unsigned char c) { return std::isalnum(c) != 0 || std::strchr("/._-", c); });
}

void print_trial_requests(const bots::program_manifest& manifest, const std::string& url, const std::string& password) {
  std::set<std::string> entries{manifest.open_to_clients.begin(), manifest.open_to_clients.end()};
  entries.insert_range(std::views::keys(manifest.open_to_named_clients));
  std::cout << "  it serves HTTP; try these, where 1 is the key of an actor:\n";
  for (const auto& entry : entries | std::views::filter(is_plain_entry) | std::views::take(trial_requests_max)) {
    const auto actor = manifest.name + "/" + entry.substr(0, entry.find('/')) + "/1";
    const auto name = entry.substr(entry.find('/') + 1);
    std::cout << "curl -u " << trial_account << ":" << password << " ";
    if (std::ranges::contains(manifest.queries, entry))
      std::cout << url << "/v1/queries/" << actor << "/" << name << "\n";
    else
      std::cout << "-d '{}' '" << url << "/v1/actors/" << actor << "?type=" << name << "&wait'\n";
  }
  std::cout.flush();
}

status bind_trial_client(const of_bots::bot_flags& bot, const bots::program_manifest& manifest, const std::string& who,
                         const std::string& url) {
  const auto current = of_bots::ask(bot, admin::bots::settings);
  if (!current)
    return std::unexpected(current.error());
  admin::bots::configure_request request;
  for (const auto& name : manifest.open_to_named_clients | std::views::values | std::views::join)
    request.clients.push_back(name + "=" + who);
  const auto path = std::string{"/callbacks/"} + trial_account + "/" + manifest.name;
  if (const auto set = current->settings.find("callback_url");
      set == current->settings.end() || set->second.ends_with(path))
    request.set["callback_url"] = url + path;
  return of_bots::ask(bot, admin::bots::configure, request).transform([](const auto&) {});
}

} // namespace

status trial_gateway::start(const std::string& data, std::uint16_t port) {
  const auto node = ask_node(data, admin::roster::show);
  if (!node)
    return std::unexpected(node.error());
  const auto plain = std::ranges::find_if(node->listening, [](const auto& url) { return url.starts_with("mqtt://"); });
  if (plain == node->listening.end())
    return fail(ec::configuration, "the node does not listen for plain MQTT");
  flags_.home = (std::filesystem::absolute(data) / "trial-home").string();
  select_nodes(*plain, flags_);
  spdlog::set_level(spdlog::level::warn);
  return find_node_access({}, flags_)
      .and_then([&](const gateway::node_access& access) {
        return gateway::running_gateway::start({.access = access, .http = loopback_port(port)});
      })
      .transform([&](auto started) { running_ = std::move(started); })
      .transform_error([](const error& why) {
        return error{why.code, "cannot serve HTTP: " + why.context + "; to choose another port, add --http PORT",
                     error_cause::explained};
      });
}

result<nlohmann::json> trial_gateway::run_gateway_command(std::vector<std::string> words) const {
  words.insert(words.begin(), {std::filesystem::read_symlink("/proc/self/exe").string(), "gateway"});
  words.insert(words.end(), {"--json", "--home", flags_.home, "--node", flags_.node});
  return run_command(words, 30).and_then([](const finished_command& done) -> result<nlohmann::json> {
    if (done.status != 0)
      return fail_explained(ec::configuration, "cannot set up the account for HTTP; see the error above");
    return parse_json(done.output);
  });
}

/// The password is kept, so that the printed requests also work after a restart.
result<nlohmann::json> trial_gateway::allow(const std::string& bot) const {
  const auto saved = std::filesystem::path{flags_.home} / "account.json";
  if (const auto known = read_file(saved, 4'096))
    return run_gateway_command({"set", trial_account, "--allow", bot}).transform([&](const auto&) {
      return parse_json(as_text(*known));
    });
  return run_gateway_command({"add", trial_account, "--allow", bot, "--callbacks"}).and_then([&](nlohmann::json made) {
    return write_file(saved, as_bytes(made.dump()), true).transform([&] { return made; });
  });
}

status trial_gateway::serve(const of_bots::bot_flags& bot, const bots::program_manifest& manifest, std::uint16_t port) {
  if (const auto started = running_ ? status{} : start(bot.data, port); !started)
    return started;
  const auto account = of_bots::ask(bot, admin::bots::show).and_then([&](const auto& shown) {
    return home::find(flags_.home).set_alias(manifest.name, permalink::parse(shown.bot).value()).and_then([&] {
      return allow(manifest.name);
    });
  });
  if (!account)
    return std::unexpected(account.error());
  const auto url = running_->listening().at(0);
  return bind_trial_client(bot, manifest, account->value("permalink", ""), url).transform([&] {
    print_trial_requests(manifest, url, account->value("password", ""));
  });
}

} // namespace signet::cli
