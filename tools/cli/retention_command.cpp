// signet retention, signet member erase: how long contents are kept, and forgetting a person.

#include "messages/entries/forgetting.hpp"
#include "messages/util/spans.hpp"
#include "tools/cli/ask_node.hpp"
#include "tools/cli/client_library.hpp"
#include "tools/cli/commands.hpp"

#include <iostream>
#include <nlohmann/json.hpp>
#include <spdlog/fmt/fmt.h>
#include <thread>

namespace signet::cli {
namespace {

using nlohmann::json;

struct retention_flags {
  std::string data = "signet-data", who;
  std::map<std::string, std::string> spans;
  bool yes = false;
};

constexpr std::array<const char*, life_fields.size()> life_meanings{
    "a message, after all devices of its recipient have acknowledged it",
    "a message that they have not, from when it was accepted",
    "security events; until this is set, logins go with the records",
    "finished turns of bots",
    "backups in the directory that signet backup writes to",
    "log records that nobody needs: logins, acknowledgements, tree heads, what is left of contents that went"};

struct retention_run {
  const retention_flags& flags;
  const common_flags& common;

  result<json> ask(const json& request) const { return ask_node(flags.data, "/retention", request.dump()); }

  void say(const json& facts, const std::string& words) const {
    common.json ? print(facts) : void(std::cout << words << std::flush);
    for (const auto& each : facts.value("leftovers", json::array()))
      std::cerr << "signet: warning: " << harmless(each.value("what", ""))
                << ". Next: " << harmless(each.value("next", "")) << "\n";
    if (const auto late = facts.value("waits_for_clock_s", 0U); late > 0)
      std::cerr << "signet: warning: contents expire " << late
                << " s late. Next: if `date` is right here, signet clock accept\n";
  }

  status say_rules(const json& facts) const {
    std::string words;
    for (const auto& doubt : facts.value("doubts", std::vector<std::string>{}))
      words += doubt + "; ";
    if (!words.empty())
      return fail(ec::configuration, words + "nothing was changed. If you mean it, add --yes");
    for (std::size_t i = 0; i < life_fields.size(); ++i) {
      const std::string name{life_fields[i].first};
      words += fmt::format("{:<8} {:<12} {}\n", name, span_text(facts.at("lives_s").at(name)), life_meanings[i]);
    }
    say(facts, words);
    return {};
  }

  status show() const { return ask({{"do", "show"}}).and_then(std::bind_front(&retention_run::say_rules, this)); }

  status set() const {
    if (flags.spans.empty())
      return fail(ec::configuration, "name a life, such as: signet retention set --read 30d");
    json request{{"do", "set"}, {"yes", flags.yes}};
    for (const auto& [name, text] : flags.spans) {
      const auto seconds = read_span(text);
      if (!seconds)
        return fail(ec::configuration, "--" + name + ": " + seconds.error().context);
      request[name] = *seconds;
    }
    return ask(request).and_then(std::bind_front(&retention_run::say_rules, this));
  }

  status erase() const {
    auto said = home::find(common.home).resolve(flags.who).and_then([&](const permalink& who) {
      return ask({{"do", "erase"}, {"who", who.hex()}});
    });
    if (!said)
      return tl::make_unexpected(said.error());
    const auto index = said->at("index");
    for (int looks = 1; said && said->at("erased_up_to") < index; ++looks) {
      if (looks % 25 == 0)
        std::cerr << "signet: nothing of it is served any more; " << said->at("records_to_search")
                  << " records are left to search. "
                  << "It goes on without you; if it stands still, see signet status\n";
      std::this_thread::sleep_for(std::chrono::milliseconds{200});
      said = ask({{"do", "show"}});
    }
    if (!said)
      return fail(said.error().code, said.error().context + "; the erasure stands in the log and goes on by itself");
    say({{"done", "erase"}, {"index", index}, {"leftovers", said->at("leftovers")}},
        flags.who + " is erased, from log index " + index.dump() +
            " on. Older backups still hold the contents: take a new one, and export signet retention erasures\n");
    return {};
  }
};

} // namespace

void add_retention_commands(CLI::App& app, invocation& call) {
  auto flags = std::make_shared<retention_flags>();
  const auto add = [&](CLI::App* to, const std::string& name, const char* what, const char* arguments,
                       status (retention_run::*run)() const) {
    auto* command = to->add_subcommand(name, what)->callback([flags, run, &call] {
      const auto done = (retention_run{*flags, call.flags}.*run)();
      call.code = done ? exit_good : report(done.error(), call.flags);
    });
    command->add_option("--data", flags->data, "the node's data directory")->capture_default_str()->option_text("DIR");
    add_json(*command, call);
    example(*command, "signet " + to->get_name() + " " + name + arguments + " --data signet-data");
    return command;
  };
  auto* retention = app.add_subcommand("retention", "how long the cluster keeps contents, on any of its nodes")
                        ->require_subcommand(1);
  add(retention, "show", "the rules in force", "", &retention_run::show);
  auto* set = add(retention, "set", "change rules, also for what is stored: 90s, 12h, 30d, 2y, forever",
                  " --read 30d --events 90d", &retention_run::set);
  for (std::size_t i = 0; i < life_fields.size(); ++i) {
    const std::string name{life_fields[i].first};
    set->add_option_function<std::string>(
           "--" + name, [=](const std::string& text) { flags->spans[name] = text; }, life_meanings[i])
        ->option_text("SPAN");
  }
  set->add_flag("--yes", flags->yes, "although unread messages go, or the rules contradict each other");
  add_erasures_command(*retention, call);
  auto* erase = add(app.get_subcommand("member"), "erase",
                    "forget a person for good: messages from and to them, profile, what bots remember", " 3b1f…",
                    &retention_run::erase);
  add_home(*erase, call);
  erase->add_option("PERMALINK", flags->who, "who; or a name of your identity home")->required();
}

} // namespace signet::cli
