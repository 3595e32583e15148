// signet bot: deploys bots to a running node and operates them. For those who write one see bot_run_command.cpp.

#include "messages/entries/entries.hpp"
#include "signet/turn_json.hpp"
#include "tools/cli/ask_node.hpp"
#include "tools/cli/bot_asking.hpp"
#include "tools/cli/bot_commands.hpp"
#include "tools/cli/bot_program.hpp"
#include "tools/cli/client_library.hpp"
#include "tools/cli/unlocking.hpp"

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <functional>
#include <iostream>
#include <nlohmann/json.hpp>
#include <thread>

namespace signet::cli {
namespace {
using namespace std::chrono_literals;
using nlohmann::json;
using namespace of_bots;

// ---- looking ---------------------------------------------------------------------------------------------------------

void show_line(const json& bot) {
  const auto letters = number(bot, "dead_letters");
  const auto version = text(bot.value("manifest", json::object()), "version");
  std::cout << text(bot, "name") << (version.empty() ? "" : " " + version) << "  release " << number(bot, "release")
            << (bot.value("paused", false) ? "  " + paint(colour::yellow, "paused") : "") << "  turns " << number(bot, "turns")
            << "  failures " << number(bot, "failures") << "  dead letters "
            << (letters > 0 ? paint(colour::red, std::to_string(letters)) : "0");
  if (const auto dropped = number(bot, "letters_dropped"); dropped > 0)
    std::cout << " (and " << dropped << " older ones, dropped)";
  std::cout << "\n";
}

void show_bot(const json& bot) {
  show_line(bot);
  const auto owner = text(bot, "owner");
  std::cout << "  identity " << text(bot, "bot") << "\n  owner "
            << (owner.empty()             ? "nobody yet: whoever deploys it next"
                : owner == text(bot, "bot") ? "those who run the cluster"
                                            : "identity " + owner)
            << "\n";
  const auto here = bot.value("here", json::object());
  if (text(here, "phase") != "working") {
    std::cout << "  works on another node: the one that leads (signet cluster status)\n";
    return;
  }
  std::cout << "  works here, epoch " << number(here, "epoch") << ", process " << text(here, "host") << "\n  conversations at work "
            << number(here, "conversations") << ", turns running " << number(here, "running") << ", waiting to try again "
            << number(here, "backing_off") << "\n  since it came here: turns " << number(here, "turns") << ", messages "
            << number(here, "messages") << ", failures " << number(here, "failures") << ", processes lost "
            << number(here, "hosts_lost") << "\n";
  for (const auto& [name, waiting] : here.value("outages", std::map<std::string, std::uint64_t>{}))
    std::cout << paint(colour::yellow, "  outage: ") << harmless(name) << " is away; conversations that wait for it: " << waiting << "\n";
  if (const auto restless = text(here, "restless"); !restless.empty())
    std::cout << paint(colour::yellow, "  never rests: ") << restless << "\n";
  if (const auto last = text(here, "last_failure"); !last.empty())
    std::cout << "  last failure: " << last << "\n";
}

void show_letters(const json& letters) {
  if (letters.empty())
    std::cout << "no dead letters\n";
  for (const auto& each : letters) {
    std::cout << number(each, "letter") << "  " << utc_text(number(each, "time_ms"))
              << (text(each, "actor").empty() ? "  user " + text(each, "user") : "  actor " + harmless(readable_key(each.value("actor", "")))) << "\n  after "
              << number(each, "attempts") << " attempts: " << text(each, "error") << "\n  cause "
              << harmless(each.value("cause", json()).dump()) << "\n";
    if (const auto steps = number(each, "steps"); steps > 0)
      std::cout << "  steps in its journal: " << steps << "; they have taken effect, and a retry does not repeat them\n";
    for (const auto& awaited : each.value("awaited", std::vector<std::string>{}))
      std::cout << "    awaited " << harmless(readable_key(awaited.substr(awaited.starts_with('/') ? 1 : 0))) << "\n";
    if (const auto trace = each.value("trace", ""); !trace.empty())
      std::cout << paint(colour::dim, harmless_lines(trace)) << "\n";
  }
}

void show_releases(const json& releases) {
  for (const auto& each : releases) {
    const auto program = text(each, "program");
    std::cout << (each.value("runs", false) ? paint(colour::green, "* ") : "  ") << number(each, "release") << "  "
              << utc_text(number(each, "time_ms")) << "  " << text(each.value("manifest", json::object()), "version") << "  "
              << (program.empty() ? "built in" : "program " + program.substr(0, 16)) << "\n";
    const auto actors = each.value("pinned_actors", std::vector<std::string>{});
    if (!actors.empty())
      std::cout << "    pinned invocations: " << number(each, "pinned") << "\n";
    for (const auto& actor : actors)
      std::cout << "      " << harmless(readable_key(actor)) << "\n";
  }
}

/// The bot's own log; with --follow until interrupted.
int tail(const bot_flags& flags, const common_flags& common) {
  std::uint64_t seen = 0;
  for (;;) {
    if (auto printed = print_bot_log(flags.data, flags.bot, seen, common); !printed)
      return report(printed.error(), common);
    if (!flags.follow)
      return exit_good;
    std::this_thread::sleep_for(300ms);
  }
}

// ---- deploying -------------------------------------------------------------------------------------------------------

/// Who says what a bot runs, if the node is not to sign.
struct owner_key {
  cluster_id cluster;
  signing_key key;
};
result<std::optional<owner_key>> find_owner(const bot_flags& flags, const common_flags& common) {
  if (flags.as.empty())
    return std::optional<owner_key>{};
  auto picture = ask_node(flags.data, "/status", {});
  if (!picture)
    return tl::make_unexpected(picture.error());
  const auto cluster = cluster_id::parse(text(*picture, "cluster"));
  const auto at = home::find(common.home);
  auto who = at.load(flags.as);
  if (!who || !cluster)
    return tl::make_unexpected(who ? error{ec::malformed, "the node names no cluster"} : who.error());
  auto key = at.load_key(*who, key_purpose::sign);
  if (!key)
    return tl::make_unexpected(key.error());
  return owner_key{*cluster, std::move(*key)};
}

/// Says what a bot runs. Each time is a step of its own; this node may hear of the newest one a moment after the others.
/// `content`: what the owner signs for a step.
result<json> say_what_runs(const bot_flags& flags, json request, const std::optional<owner_key>& owner,
                           const std::function<bytes(const cluster_id&, std::uint64_t)>& content) {
  for (int tries = 0;; ++tries, std::this_thread::sleep_for(100ms)) {
    if (owner) {
      const auto shown = ask(flags, {{"do", "show"}});
      const auto step = (shown ? number(*shown, "step") : 0) + 1;
      request["step"] = step;
      request["signer"] = owner->key.public_half().hex();
      request["signature"] = owner->key.sign(label::deployment, content(owner->cluster, step)).hex();
    }
    auto done = ask(flags, request);
    if (done || done.error().code != ec::version_conflict || tries == 20)
      return done;
  }
}

/// Every part again is harmless: programs are named by their content.
status upload(const bot_flags& flags, const digest& program, bytes_view file) {
  for (std::size_t part = 0, at = 0; at < file.size(); ++part, at += program_part_bytes) {
    const auto data = file.subspan(at, std::min(program_part_bytes, file.size() - at));
    const json what{{"do", "store"}, {"program", program.hex()}, {"size", file.size()}, {"part", part}, {"data", to_base64url(data)}};
    if (auto stored = ask_node(flags.data, "/bots", what.dump()); !stored)
      return tl::make_unexpected(stored.error());
  }
  return {};
}

/// Then bots work on this node, as soon as they have heard so.
bool leads(const bot_flags& flags) {
  const auto picture = ask_node(flags.data, "/status", {});
  return picture && picture->value("replica", json::object()).value("leads_surely", false);
}

/// Whether the new release works, as far as this node can see within some seconds. Empty: yes, or nobody can say here.
std::string find_trouble(const bot_flags& flags, std::uint64_t release) {
  int ready_in_a_row = 0;  // a program that ends at once is ready for a moment, again and again
  for (int tries = 0; tries < 50; ++tries, std::this_thread::sleep_for(100ms)) {
    auto shown = ask(flags, {{"do", "show"}});
    if (!shown)
      return "";
    const auto here = shown->value("here", json::object());
    const auto phase = text(here, "phase");
    if (phase == "resting" && !leads(flags))
      return "";
    if (number(here, "release") != release || phase != "working")
      continue;
    ready_in_a_row = text(here, "host") == "ready" ? ready_in_a_row + 1 : 0;
    if (ready_in_a_row == 4)
      return "";
    if (const auto failed = text(here, "last_failure"); !failed.empty() && tries > 5)
      return failed;
  }
  return "it has not started yet; look at signet bot stats " + flags.bot;
}

int deploy(bot_flags flags, const common_flags& common) {
  auto file = read_program_file(flags.file);
  if (!file)
    return report(file.error(), common);
  auto manifest = describe_program(flags.file);
  if (!manifest)
    return report(manifest.error(), common);
  const auto program = hash(label::program, *file);
  flags.bot = manifest->name;
  if (const auto runs = flags.changed_fields ? fail(ec::not_found) : load_program(flags))
    if (const auto field = find_changed_field(*runs, *file))
      return report({ec::configuration, *field + ", so what is remembered would be misread. Give the new field a new number; if it is only "
                                                 "renamed: signet bot deploy --changed-fields"}, common);

  bot_deployment what;
  what.name = manifest->name;
  what.program = program;
  what.manifest = bots::to_text(*manifest);
  const json request{{"do", "deploy"}, {"program", program.hex()}, {"manifest", what.manifest}, {"allow_network", flags.allow_network}};
  const auto owner = find_owner(flags, common);
  if (!owner)
    return report(owner.error(), common);
  const auto say = [&] {
    return say_what_runs(flags, request, *owner, [&](const cluster_id& cluster, std::uint64_t step) {
      what.step = step;
      return deployment_content(cluster, what);
    });
  };
  auto done = say();
  if (!done && done.error().code == ec::not_found) {  // the cluster does not have this program yet
    if (auto sent = upload(flags, program, *file); !sent)
      return report(sent.error(), common);
    done = say();
  }
  if (!done)
    return report(done.error(), common);
  const auto release = number(*done, "release");
  const auto trouble = find_trouble(flags, release);
  const auto who = permalink::parse(text(*done, "bot"));
  const auto where = home::find(common.home);
  const auto named_before = where.resolve(flags.bot);
  auto alias = who && flags.is_trial ? where.offer_alias(flags.bot, *who) : flags.bot;
  if (who && !flags.is_trial && !where.set_alias(flags.bot, *who))  // so that --to NAME works here
    alias = who->hex();
  else if (who && !flags.is_trial && named_before && *named_before != *who)
    std::cerr << "signet: warning: in this home, " << flags.bot << " now names the bot and no longer " << named_before->hex() << "\n";
  if (common.json) {
    print({{"bot", flags.bot}, {"identity", text(*done, "bot")}, {"release", release}, {"program", program.hex()}, {"trouble", trouble}});
    return trouble.empty() ? exit_good : exit_refused;
  }
  std::cout << flags.bot << " is deployed as release " << release << "  program " << program.hex().substr(0, 16) << "\n  identity "
            << text(*done, "bot") << "\n";
  if (trouble.empty())
    std::cout << "  next:  signet send --as NAME --to " << alias << " \"hello\"   signet bot tail " << flags.bot << "\n";
  else
    std::cout << paint(colour::red, "  it does not work: ") << trouble << "\n  back to the release before:  signet bot rollback "
              << flags.bot << "\n";
  return trouble.empty() ? exit_good : exit_refused;
}

int rollback(bot_flags flags, const common_flags& common) {
  const auto owner = find_owner(flags, common);
  if (!owner)
    return report(owner.error(), common);
  if (flags.release == 0 && *owner)  // he signs which one
    if (const auto shown = ask(flags, {{"do", "show"}}))
      flags.release = number(*shown, "before");
  const auto said = say_what_runs(flags, {{"do", "release"}, {"index", flags.release}}, *owner,
                                  [&](const cluster_id& cluster, std::uint64_t step) {
                                    return rollback_content(cluster, flags.bot, step, log_index{flags.release});
                                  });
  if (!said)
    return report(said.error(), common);
  if (common.json)
    print(*said);
  else
    std::cout << flags.bot << " runs release " << number(*said, "release") << " again\n";
  return exit_good;
}

int order(const bot_flags& flags, const common_flags& common, const std::string& what, const std::string& done) {
  json request{{"do", what}, {"letter", flags.letter}};
  if (!flags.user.empty()) {
    auto user = home::find(common.home).resolve(flags.user);
    if (!user)
      return report(user.error(), common);
    request["user"] = user->hex();
  }
  return answer(flags, common, std::move(request), [&](const json&) { std::cout << done << "\n"; });
}

/// Of one letter, or of all that stand now.
int order_letters(const bot_flags& flags, const common_flags& common, const std::string& what, const std::string& done) {
  if (flags.all == (flags.letter != 0))
    return report({ec::configuration, "name one LETTER, or say --all"}, common);
  if (!flags.all)
    return order(flags, common, what, done);
  std::vector<std::uint64_t> letters;
  std::size_t skipped = 0;
  for (std::uint64_t from = 0;;) {
    const auto page = ask(flags, {{"do", "dead-letters"}, {"from", from}});
    if (!page)
      return report(page.error(), common);
    if (page->empty())
      break;
    for (const auto& each : *page)
      if (what == "retry" && !each.value("can_retry", true))
        ++skipped;
      else
        letters.push_back(number(each, "letter"));
    from = number(page->back(), "letter") + 1;
  }
  std::size_t processed = 0;
  for (const auto letter : letters) {
    const auto said = ask(flags, {{"do", what}, {"letter", letter}});
    if (!said && said.error().code != ec::not_found)
      return report({said.error().code, said.error().context + "; " + std::to_string(processed) + " of " + std::to_string(letters.size()) +
                                          " dead letters were processed"}, common);
    processed += said ? 1 : 0;
  }
  if (common.json)
    print(skipped == 0 ? json{{"letters", processed}} : json{{"letters", processed}, {"skipped", skipped}});
  else
    std::cout << "dead letters " << (what == "retry" ? "tried again: " : "dropped: ") << processed << "\n";
  if (skipped > 0 && !common.json)
    std::cout << "dead letters that cannot be retried: " << skipped << "; see signet bot dead-letters " << flags.bot << "\n";
  return exit_good;
}

int show_user(const bot_flags& flags, const common_flags& common) {
  const auto user = home::find(common.home).resolve(flags.user);
  return user ? show_one(flags, *user, common) : report(user.error(), common);
}

} // namespace

int deploy_bot(const std::filesystem::path& data, const std::string& file, const std::string& as, const common_flags& common) {
  bot_flags flags;
  flags.data = data.string();
  flags.file = file;
  flags.as = as;
  flags.allow_network = flags.changed_fields = flags.is_trial = true;  // whoever tries his own program
  return deploy(std::move(flags), common);
}

status print_bot_log(const std::filesystem::path& data, const std::string& bot, std::uint64_t& seen, const common_flags& common,
                     const std::string& of) {
  bot_flags flags;
  flags.data = data.string();
  flags.bot = bot;
  auto said = ask(flags, {{"do", "tail"}, {"after", seen}});
  if (!said)
    return tl::make_unexpected(said.error());
  if (seen == 0 && !said->value("runs_here", false))
    std::cerr << "the bot does not work on this node now; its log is where the leader is (signet cluster status)\n";
  for (const auto& each : said->value("lines", json::array())) {
    seen = number(each, "number");
    if (!each.value("line", "").starts_with(of))
      continue;
    if (common.json)
      print(each);
    else
      std::cout << utc_text(number(each, "time_ms")) << "  " << text(each, "line") << "\n";
  }
  std::cout.flush();
  return {};
}

void add_bot_commands(CLI::App& app, invocation& call) {
  auto flags = std::make_shared<bot_flags>();
  auto* bot = app.add_subcommand("bot", "deploy bots, look into them, and deal with what they could not handle");
  bot->require_subcommand(1);
  const auto subcommand = [&](const char* name, const char* help, const std::string& shown, std::function<int()> run) {
    return add_subcommand(*bot, *flags, call, name, help, shown, std::move(run));
  };
  const auto named = [&](CLI::App* command) { command->add_option("NAME", flags->bot, "the bot")->required(); return command; };
  const auto for_letter = [&](CLI::App* command) {
    named(command)->add_option("LETTER", flags->letter, "its number, as dead-letters prints it");
    command->add_flag("--all", flags->all, "all dead letters of this bot");
  };
  const auto for_user = [&](CLI::App* command, bool required) {
    command->add_option("--user", flags->user, "a name that this home knows, or a permalink")->check(not_empty())->required(required)->option_text("WHO");
    add_home(*command, call);
  };

  auto* deployed = subcommand("deploy", "run this program as a bot, in place of the one of its name; no message is lost or doubled",
                              "signet bot deploy build/greeter --as alice", [=, &call] { return deploy(*flags, call.flags); });
  add_bot_run(*bot, call);
  add_bot_config(*bot, call);
  add_bot_lifecycle(*bot, call);
  add_actor_commands(app, call);
  deployed->add_option("FILE", flags->file, "an executable that was built with the SDK, or a script that speaks its protocol")->required();
  const auto signed_as = [&](CLI::App* command) {
    command->add_option("--as", flags->as, "as this identity, which owns the bot; without: as those who run the cluster")->option_text("NAME");
    add_home(*command, call);
  };
  signed_as(deployed);
  deployed->add_flag("--changed-fields", flags->changed_fields, "although a field of what it remembers has another name or type now");
  deployed->add_flag("--allow-network", flags->allow_network, "let it use sockets, if it asks for them");

  auto* back = named(subcommand("rollback", "run an earlier release again", "signet bot rollback greeter",
                                [=, &call] { return rollback(*flags, call.flags); }));
  back->add_option("--release", flags->release, "which; without: the one before")->option_text("N");
  signed_as(back);
  auto* given = named(subcommand("hand-over", "let somebody else say what a bot runs; for those who run the cluster",
                                 "signet bot hand-over greeter --to bob",
                                 [=, &call] { return order(*flags, call.flags, "hand-over", flags->bot + " has another owner"); }));
  given->add_option("--to", flags->user, "a name that this home knows, or a permalink; without: those who run the cluster")->check(not_empty())->check(not_empty())
    ->option_text("WHO");
  add_home(*given, call);
  named(subcommand("releases", "what was deployed under this name, what runs, and which invocations are pinned", "signet bot releases greeter",
                   [=, &call] { return answer(*flags, call.flags, {{"do", "releases"}}, show_releases); }));
  subcommand("list", "all bots of the cluster", "signet bot list", [=, &call] {
    return answer(*flags, call.flags, {{"do", "list"}}, [](const json& all) { std::for_each(all.begin(), all.end(), show_line); });
  });
  named(subcommand("stats", "how a bot stands, and what it has done", "signet bot stats greeter",
                   [=, &call] { return answer(*flags, call.flags, {{"do", "show"}}, show_bot); }));
  auto* state = named(subcommand("state", "what a bot remembers of a user, and what waits there", "signet bot state greeter --user alice",
                                 [=, &call] { return show_user(*flags, call.flags); }));
  for_user(state, true);
  add_key_file(*state, call);  // not needed; scripts may give it
  named(subcommand("tail", "failures of a bot, and what it has written to its standard error", "signet bot tail greeter --follow",
                   [=, &call] { return tail(*flags, call.flags); }))
    ->add_flag("-f,--follow", flags->follow, "go on until interrupted");

  named(subcommand("dead-letters", "what a bot could not handle after all its attempts: cause, error, trace",
                   "signet bot dead-letters greeter",
                   [=, &call] { return answer(*flags, call.flags, {{"do", "dead-letters"}, {"from", flags->letter}}, show_letters); }))
    ->add_option("--from", flags->letter, "from this number on; 100 at a time")->option_text("N");
  for_letter(subcommand("retry", "resume a dead letter where it stopped, on the release that runs", "signet bot retry greeter 3",
                        [=, &call] { return order_letters(*flags, call.flags, "retry", "it is tried again; look at signet bot dead-letters " + flags->bot); }));
  for_letter(subcommand("drop", "give a dead letter up; its conversation goes on", "signet bot drop greeter 3",
                        [=, &call] { return order_letters(*flags, call.flags, "drop", "dropped; the conversation goes on"); }));
  for_user(named(subcommand("pause", "begin nothing new, and let messages wait: of one user, or of all",  "signet bot pause greeter --user alice",
                            [=, &call] { return order(*flags, call.flags, "pause", "paused: what has begun ends, messages wait"); })),
           false);
  for_user(named(subcommand("resume", "go on after a pause", "signet bot resume greeter --user alice",
                            [=, &call] { return order(*flags, call.flags, "resume", flags->user.empty() ? "it goes on, except for paused users" : "it goes on, unless the whole bot is paused"); })),
           false);
}

} // namespace signet::cli
