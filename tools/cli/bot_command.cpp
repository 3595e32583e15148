// signet bot: deploys bots to a running node and operates them. For those who write one see bot_run_command.cpp.

#include "actors/bots/program_archive.hpp"
#include "messages/entries/entries.hpp"
#include "signet/turn_json.hpp"
#include "tools/cli/ask_node.hpp"
#include "tools/cli/bot_asking.hpp"
#include "tools/cli/bot_commands.hpp"
#include "tools/cli/bot_directory.hpp"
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

struct manifest_version {
  std::string version{};
  SIGNET_JSON_FIELDS(version)
};

std::string version_of(const admin::bots::deployment& deployed) {
  return harmless(read_json_text<manifest_version>(deployed.manifest.text).version);
}

void show_line(const admin::bots::description& bot) {
  const auto letters = bot.dead_letters;
  const auto version = version_of(bot.deployed);
  std::cout << harmless(bot.name) << (version.empty() ? "" : " " + version) << "  release " << bot.release
            << (bot.paused ? "  " + paint(colour::yellow, "paused") : "") << "  turns " << bot.turns
            << "  failures " << bot.failures << "  dead letters "
            << (letters > 0 ? paint(colour::red, std::to_string(letters)) : "0");
  if (const auto dropped = bot.letters_dropped; dropped > 0)
    std::cout << " (and " << dropped << " older ones, dropped)";
  std::cout << "\n";
}

void show_bot(const admin::bots::description& bot) {
  show_line(bot);
  const auto owner = harmless(bot.owner.value_or(""));
  std::cout << "  identity " << harmless(bot.bot) << "\n  owner "
            << (owner.empty()             ? "none yet; the next deployer becomes the owner"
                : owner == bot.bot ? "the cluster operator"
                                            : "identity " + owner)
            << "\n";
  const auto runner = bot.here.value_or(admin::runner_status{});
  const bool leads_here = runner.phase == "working";
  if (!leads_here && !runner.cluster) {
    std::cout << "  runs on the leader, which is another node (see signet cluster status)\n";
    return;
  }
  const auto here = runner.cluster.value_or(admin::cluster_runner_status{{}, runner.activity, runner.details});
  const auto leader = leads_here ? std::string{"this node"} : "node " + harmless(here.leader);
  std::cout << (here.nodes.size() > 1 ? "  scheduled on " : "  runs on ") << leader << ", epoch " << here.details.epoch
            << ", process " << harmless(here.activity.host)
            << "\n  conversations at work " << here.activity.conversations << ", turns running " << here.activity.running << ", waiting to retry "
            << here.activity.backing_off << "\n  since it started on " << leader << ": turns " << here.details.turns << ", messages "
            << here.details.messages << ", failures " << here.details.failures << ", processes lost "
            << here.activity.hosts_lost << "\n";
  for (const auto& each : here.nodes)
    std::cout << "  node " << harmless(each.node) << ": " << harmless(each.host) << ", running " << each.running << ", runs "
              << each.runs << (each.reason.empty() ? "" : "; " + harmless(each.reason)) << "\n";
  for (const auto& [name, waiting] : here.details.outages)
    std::cout << paint(colour::yellow, "  outage: ") << harmless(name) << " is unavailable; conversations waiting for it: " << waiting << "\n";
  if (const auto restless = harmless(here.details.restless); !restless.empty())
    std::cout << paint(colour::yellow, "  never idle: ") << restless << "\n";
  if (const auto last = harmless(here.details.last_failure); !last.empty())
    std::cout << "  last failure: " << last << "\n";
}

void show_letters(const std::vector<admin::bots::dead_letter>& letters) {
  if (letters.empty())
    std::cout << "no dead letters\n";
  for (const auto& each : letters) {
    std::cout << each.letter << "  " << utc_text(each.time_ms)
              << (each.actor.empty() ? "  user " + harmless(each.user) : "  actor " + harmless(readable_key(each.actor))) << "\n  after "
              << each.attempts << (each.attempts == 1 ? " attempt: " : " attempts: ") << harmless(each.error) << "\n  cause "
              << harmless(to_json_text(each.cause)) << "\n";
    if (each.retry_error)
      std::cout << "  cannot be retried: " << harmless(*each.retry_error) << "\n";
    if (const auto steps = each.steps; steps > 0)
      std::cout << "  steps in its journal: " << steps << "; they have taken effect"
                << (each.can_retry ? ", and a retry does not repeat them" : "") << "\n";
    for (const auto& awaited : each.awaited)
      std::cout << "    awaited " << (awaited == of_bots::awaits_group ? "a sleep or a group of calls"
                                        : harmless(readable_key(awaited.substr(awaited.starts_with('/') ? 1 : 0)))) << "\n";
    if (const auto trace = each.trace; !trace.empty())
      std::cout << paint(colour::dim, harmless_lines(trace)) << "\n";
  }
  if (std::ranges::any_of(letters, &admin::bots::dead_letter::can_retry))
    std::cout << "next:  fix the cause, then run: signet bot retry BOT NUMBER   (signet bot drop discards a dead letter)\n";
  else if (!letters.empty())
    std::cout << "next:  none of these can be retried; review each, then run: signet bot drop BOT NUMBER\n";
}

void show_releases(const std::vector<admin::bots::release_entry>& releases) {
  for (const auto& each : releases) {
    const auto program = harmless(each.deployed.program.value_or(""));
    std::cout << (each.runs ? paint(colour::green, "* ") : "  ") << each.release << "  "
              << utc_text(each.time_ms) << "  " << version_of(each.deployed) << "  "
              << (program.empty() ? "built in" : "program " + program.substr(0, 16)) << "\n";
    const auto actors = each.pinned_actors;
    if (!actors.empty())
      std::cout << "    pinned invocations: " << each.pinned << "\n";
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
  auto picture = ask_status(flags.data);
  if (!picture)
    return tl::make_unexpected(picture.error());
  const auto cluster = cluster_id::parse(picture->cluster);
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
template <class Request>
result<node_answer<admin::bots::applied>> say_what_runs(const bot_flags& flags, const admin::endpoint<Request, admin::bots::applied>& to,
                                                        Request request, const std::optional<owner_key>& owner,
                                                        const std::function<bytes(const cluster_id&, std::uint64_t)>& content) {
  for (int tries = 0;; ++tries, std::this_thread::sleep_for(100ms)) {
    if (owner) {
      const auto shown = ask(flags, admin::bots::show);
      const auto step = (shown ? shown->step : 0) + 1;
      request.owner = admin::bots::owner_signature{.step = step, .signer = owner->key.public_half().hex(),
                                                   .signature = owner->key.sign(label::deployment, content(owner->cluster, step)).hex()};
    }
    auto done = ask(flags, to, request);
    if (done || done.error().code != ec::version_conflict || tries == 20)
      return done;
  }
}

/// Every part again is harmless: programs are named by their content.
status upload(const bot_flags& flags, const digest& program, bytes_view file) {
  for (std::size_t part = 0, at = 0; at < file.size(); ++part, at += program_part_bytes) {
    const auto data = file.subspan(at, std::min(program_part_bytes, file.size() - at));
    const admin::bots::store_request what{.program = program.hex(), .size = file.size(), .part = static_cast<std::uint32_t>(part),
                                          .data = to_base64url(data)};
    if (auto stored = ask_node(flags.data, admin::bots::store, what); !stored)
      return tl::make_unexpected(stored.error());
  }
  return {};
}

/// Then bots work on this node, as soon as they have heard so.
bool leads(const bot_flags& flags) {
  const auto picture = ask_status(flags.data);
  return picture && picture->replica.values.leads_surely;
}

/// Why the release does not start, or an empty text if it does. Only the leader can tell, so other nodes return nothing.
std::optional<std::string> find_trouble(const bot_flags& flags, std::uint64_t release) {
  int ready_in_a_row = 0;  // a program that ends at once is ready for a moment, again and again
  constexpr int tries_max = 400;  // a busy node needs more than a few seconds to unpack and start a large program
  for (int tries = 0; tries < tries_max; ++tries, std::this_thread::sleep_for(100ms)) {
    auto shown = ask(flags, admin::bots::show);
    if (!shown)
      return std::nullopt;
    const auto here = shown->here.value_or(admin::runner_status{});
    const auto phase = here.phase;
    if (phase == "resting" && !leads(flags))
      return std::nullopt;
    if (here.details.release != release || phase != "working")
      continue;
    ready_in_a_row = here.activity.host == "ready" ? ready_in_a_row + 1 : 0;
    if (ready_in_a_row == 4)
      return "";
    // The two differ for a failed handler or request, which can be that of a turn on an earlier release.
    const bool has_process_failed = here.activity.last_cause == here.details.last_failure;
    if (const auto failed = harmless(here.details.last_failure); !failed.empty() && has_process_failed && tries > 5)
      return failed;
  }
  return "it has not started yet; see signet bot stats " + flags.bot;
}

void print_unchecked_start(const bot_flags& flags) {
  std::cout << "  its start was not checked, which only the leader can do; see: signet bot tail " << flags.bot << "\n";
}

/// Any node may come to run a bot, so all of them must be able to unpack it.
status check_archives_supported(const bot_flags& flags) {
  std::uint64_t level = 0;
  for (int tries = 0; tries < 20; ++tries, std::this_thread::sleep_for(100ms)) {  // a new cluster raises its level in a moment
    const auto picture = ask_status(flags.data);
    if (!picture)
      return tl::make_unexpected(picture.error());
    level = picture->replica.values.level;
    if (level >= level_of_program_archives)
      return {};
  }
  return fail(ec::configuration, "cannot deploy " + flags.file + ": it needs cluster feature level " +
      std::to_string(level_of_program_archives) + ", and this cluster is at level " + std::to_string(std::max<std::uint64_t>(level, 1)) +
      ". Upgrade every node first; signet cluster status shows the level of each");
}

void warn_of_missing_kinds(const bot_flags& flags, const admin::bots::applied& done) {
  for (const auto& kind : done.missing_kinds)
    std::cerr << "signet: warning: this release has no actor kind \"" << harmless(kind)
              << "\", which pinned invocations, pending mail or timers may still need; such work becomes a dead letter. "
                 "Deploy a release that keeps the kind, or see: signet bot releases " << flags.bot << "\n";
}

int deploy(bot_flags flags, const common_flags& common) {
  auto file = read_program_file(flags.file);
  if (!file)
    return report(file.error(), common);
  auto manifest = describe_program(flags.file);
  if (!manifest)
    return report(manifest.error(), common);
  if (auto supported = is_program_archive(*file) ? check_archives_supported(flags) : status{}; !supported)
    return report(supported.error(), common);
  const auto program = hash(label::program, *file);
  flags.bot = manifest->name;
  if (const auto runs = flags.changed_fields ? fail(ec::not_found) : load_program(flags))
    if (const auto field = find_changed_field(*runs, *file))
      return report({ec::configuration, *field + ", so the stored state would be misread. Give the new field a new number; if it was only "
          "renamed, deploy with --changed-fields"}, common);

  bot_deployment what;
  what.name = manifest->name;
  what.program = program;
  what.manifest = bots::to_text(*manifest);
  const admin::bots::deploy_request request{.program = program.hex(), .manifest = what.manifest, .allow_network = flags.allow_network};
  const auto owner = find_owner(flags, common);
  if (!owner)
    return report(owner.error(), common);
  const auto say = [&] {
    return say_what_runs(flags, admin::bots::deploy, request, *owner, [&](const cluster_id& cluster, std::uint64_t step) {
      what.step = step;
      return deployment_content(cluster, what);
    });
  };
  const auto before = ask(flags, admin::bots::show);
  auto done = say();
  if (!done && done.error().code == ec::not_found) {  // the cluster does not have this program yet
    if (auto sent = upload(flags, program, *file); !sent)
      return report(sent.error(), common);
    done = say();
  }
  if (!done)
    return report(done.error(), common);
  warn_of_missing_kinds(flags, *done);
  if (const auto source = find_uncompiled_source(flags.file))
    std::cerr << "signet: warning: " << harmless(source->string()) << " has changed since the last build, so this release lacks that change. "
                 "Run npm run build, and deploy again\n";
  const auto release = done->release.value_or(0);
  const auto identity = harmless(done->bot.value_or(""));
  const auto checked = find_trouble(flags, release);
  const auto trouble = checked.value_or("");
  const auto who = permalink::parse(identity);
  const auto where = home::find(common.home);
  const auto named_before = where.resolve(flags.bot);
  auto alias = who && flags.is_trial ? where.offer_alias(flags.bot, *who) : flags.bot;
  if (who && !flags.is_trial && !where.set_alias(flags.bot, *who))  // so that --to NAME works here
    alias = who->hex();
  else if (who && !flags.is_trial && named_before && *named_before != *who)
    std::cerr << "signet: warning: in this home, " << flags.bot << " now names the bot and no longer " << named_before->hex() << "\n";
  if (common.json) {
    print({{"bot", flags.bot}, {"identity", identity}, {"release", release}, {"program", program.hex()}, {"trouble", trouble}});
    return trouble.empty() ? exit_good : exit_refused;
  }
  std::cout << flags.bot << " is deployed as release " << release << "  program " << program.hex().substr(0, 16) << "\n  identity "
            << identity << "\n";
  if (!checked)
    print_unchecked_start(flags);
  if (trouble.empty())
    std::cout << "  next:  signet send --as NAME --to " << alias << " \"hello\"   signet bot tail " << flags.bot << "\n";
  else
    std::cout << paint(colour::red, "  the new release is not working: ") << trouble << "\n";
  if (!trouble.empty() && before)
    std::cout << "  to return to the release that ran before:  signet bot rollback " << flags.bot << " --release " << before->release << "\n";
  return trouble.empty() ? exit_good : exit_refused;
}

int rollback(bot_flags flags, const common_flags& common) {
  const auto owner = find_owner(flags, common);
  if (!owner)
    return report(owner.error(), common);
  if (flags.release == 0 && *owner)  // he signs which one
    if (const auto shown = ask(flags, admin::bots::show))
      flags.release = shown->before;
  const auto said = say_what_runs(flags, admin::bots::release, {.index = flags.release}, *owner,
                                  [&](const cluster_id& cluster, std::uint64_t step) {
                                    return rollback_content(cluster, flags.bot, step, log_index{flags.release});
                                  });
  if (!said)
    return report(said.error(), common);
  warn_of_missing_kinds(flags, *said);
  const auto release = said->release.value_or(0);
  const auto checked = find_trouble(flags, release);
  const auto trouble = checked.value_or("");
  if (common.json) {
    auto result = said->raw;
    result["trouble"] = trouble;
    print(result);
    return trouble.empty() ? exit_good : exit_refused;
  }
  std::cout << flags.bot << " runs release " << release << " again\n";
  if (!checked)
    print_unchecked_start(flags);
  if (!trouble.empty())
    std::cout << paint(colour::red, "  this release is not working: ") << trouble << "\n  next:  choose one from signet bot releases "
              << flags.bot << ", and pass it with --release\n";
  return trouble.empty() ? exit_good : exit_refused;
}

int order(const bot_flags& flags, const common_flags& common, const admin::bots::control_endpoint& what, const std::string& done) {
  admin::bots::control_request request{.letter = flags.letter};
  if (!flags.user.empty()) {
    auto user = home::find(common.home).resolve(flags.user);
    if (!user)
      return report(user.error(), common);
    request.user = user->hex();
  }
  return control(flags, common, what, std::move(request), done);
}

/// Of one letter, or of all that stand now.
int order_letters(const bot_flags& flags, const common_flags& common, const admin::bots::control_endpoint& what, const std::string& done) {
  if (flags.all == (flags.letter != 0))
    return report({ec::configuration, "give either the number of one dead letter or --all"}, common);
  if (!flags.all)
    return order(flags, common, what, done);
  const bool retries = what.action == admin::bots::retry.action;
  std::vector<std::uint64_t> letters;
  std::size_t skipped = 0;
  for (std::uint64_t from = 0;;) {
    const auto page = ask(flags, admin::bots::dead_letters, {.from = from});
    if (!page)
      return report(page.error(), common);
    if (page->empty())
      break;
    for (const auto& each : *page)
      if (retries && !each.can_retry)
        ++skipped;
      else
        letters.push_back(each.letter);
    from = page->back().letter + 1;
  }
  std::size_t processed = 0;
  for (const auto letter : letters) {
    const auto said = ask(flags, what, {.letter = letter});
    if (!said && said.error().code != ec::not_found)
      return report({said.error().code, said.error().context + "; " + std::to_string(processed) + " of " + std::to_string(letters.size()) +
                                          " dead letters were processed"}, common);
    processed += said ? 1 : 0;
  }
  if (common.json)
    print(skipped == 0 ? json{{"letters", processed}} : json{{"letters", processed}, {"skipped", skipped}});
  else
    std::cout << "dead letters " << (retries ? "retried: " : "dropped: ") << processed << "\n";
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
  auto said = ask(flags, admin::bots::tail, {.after = seen});
  if (!said)
    return tl::make_unexpected(said.error());
  if (seen == 0 && !said->runs_here && !said->covers_cluster)
    std::cerr << "the bot is not running on this node; its log is on the leader (see signet cluster status)\n";
  for (const auto& raw : said->raw["lines"]) {
    const auto each = read_json<admin::bot_log_line>(raw);
    seen = each.number;
    if (!each.line.starts_with(of))
      continue;
    if (common.json)
      print(raw);
    else
      std::cout << utc_text(each.time_ms) << "  " << (each.node ? harmless(*each.node) + "  " : "") << harmless(each.line) << "\n";
  }
  std::cout.flush();
  return {};
}

void add_bot_commands(CLI::App& app, invocation& call) {
  auto flags = std::make_shared<bot_flags>();
  auto* bot = app.add_subcommand("bot", "Deploy, inspect and operate bots");
  bot->require_subcommand(1);
  const auto subcommand = [&](const char* name, const char* help, const std::string& shown, std::function<int()> run) {
    return add_subcommand(*bot, *flags, call, name, help, shown, std::move(run));
  };
  const auto named = [&](CLI::App* command) { command->add_option("NAME", flags->bot, "Name of the bot")->required(); return command; };
  const auto for_letter = [&](CLI::App* command) {
    named(command)->add_option("LETTER", flags->letter, "Number of the dead letter, as printed by signet bot dead-letters");
    command->add_flag("--all", flags->all, "Apply to all dead letters of the bot");
  };
  const auto for_user = [&](CLI::App* command, bool required) {
    command->add_option("--user", flags->user, "Identity name, alias or permalink of the person")
      ->check(not_empty())->required(required)->option_text("WHO");
    add_home(*command, call);
  };

  auto* deployed = subcommand("deploy",
                              "Deploy a program as a bot, replacing the release of the same name without losing or duplicating "
                              "messages",
                              "signet bot deploy build/greeter", [=, &call] { return deploy(*flags, call.flags); });
  add_bot_run(*bot, call);
  add_bot_config(*bot, call);
  add_bot_lifecycle(*bot, call);
  add_actor_commands(app, call);
  deployed->add_option("FILE", flags->file, "Executable, script, or directory with a bot and its dependencies")->required();
  const auto signed_as = [&](CLI::App* command) {
    command->add_option("--as", flags->as, "Sign as this local identity, the bot's owner (default: act as the cluster operator)")
      ->option_text("NAME");
    add_home(*command, call);
  };
  signed_as(deployed);
  deployed->add_flag("--changed-fields", flags->changed_fields, "Deploy even if a field of the stored state has changed its name or type");
  deployed->add_flag("--allow-network", flags->allow_network, "Allow the bot to open network sockets, if it requests that permission");

  auto* back = named(subcommand("rollback", "Roll a bot back to an earlier release", "signet bot rollback greeter",
                                [=, &call] { return rollback(*flags, call.flags); }));
  back->add_option("--release", flags->release, "Release to run, as listed by signet bot releases (default: the one listed before the running one)")
    ->option_text("N");
  signed_as(back);
  auto* given = named(subcommand("hand-over", "Transfer the ownership of a bot, as the cluster operator",
                                 "signet bot hand-over greeter --to bob",
                                 [=, &call] { return order(*flags, call.flags, admin::bots::hand_over, flags->bot + " has a new owner"); }));
  given->add_option("--to", flags->user, "Identity name, alias or permalink of the new owner (default: the cluster operator)")
    ->check(not_empty())
    ->option_text("WHO");
  add_home(*given, call);
  named(subcommand("releases", "List the releases of a bot and the invocations that are pinned to each", "signet bot releases greeter",
                   [=, &call] { return print_answer(ask(*flags, admin::bots::releases), call.flags, show_releases); }));
  subcommand("list", "List the bots in the cluster", "signet bot list", [=, &call] {
    return print_answer(ask(*flags, admin::bots::list), call.flags, [](const auto& all) { std::for_each(all.begin(), all.end(), show_line); });
  });
  named(subcommand("stats", "Show a bot's status and counters", "signet bot stats greeter",
                   [=, &call] { return print_answer(ask(*flags, admin::bots::show), call.flags, show_bot); }));
  auto* state = named(subcommand("state",
                                 "Show a bot's state, timers and number of waiting messages for one user",
                                 "signet bot state greeter --user alice",
                                 [=, &call] { return show_user(*flags, call.flags); }));
  for_user(state, true);
  add_key_file(*state, call);  // not needed; scripts may give it
  named(subcommand("tail", "Print a bot's log: its failures and its standard error output", "signet bot tail greeter --follow",
                   [=, &call] { return tail(*flags, call.flags); }))
    ->add_flag("-f,--follow", flags->follow, "Keep printing new lines until interrupted");

  named(subcommand("dead-letters", "List a bot's dead letters (work that failed every attempt) with cause, error and stack trace",
                   "signet bot dead-letters greeter",
                   [=, &call] { return print_answer(ask(*flags, admin::bots::dead_letters, {.from = flags->letter}), call.flags, show_letters); }))
    ->add_option("--from", flags->letter, "Start at this dead letter number; at most 100 are listed")->option_text("N");
  for_letter(subcommand("retry", "Retry a dead letter on the current release, resuming where it stopped", "signet bot retry greeter 3",
                        [=, &call] { return order_letters(*flags, call.flags, admin::bots::retry,
                              "retrying; check the result with: signet bot dead-letters " + flags->bot); }));
  for_letter(subcommand("drop", "Discard a dead letter, so that its conversation continues", "signet bot drop greeter 3",
                        [=, &call] { return order_letters(*flags, call.flags, admin::bots::drop, "dropped; the conversation continues"); }));
  for_user(named(subcommand("pause",
                            "Pause a bot, or only its conversation with --user; running turns finish and messages wait",
                            "signet bot pause greeter --user alice",
                            [=, &call] { return order(*flags, call.flags, admin::bots::pause,
                              "paused: running turns finish, and new messages wait"); })),
           false);
  for_user(named(subcommand("resume", "Resume a paused bot, or only its conversation with --user", "signet bot resume greeter --user alice",
                            [=, &call] { return order(*flags, call.flags, admin::bots::resume,
                              flags->user.empty() ? "resumed, except for users who were paused individually"
                                                  : "resumed, unless the whole bot is paused"); })),
           false);
}

} // namespace signet::cli
