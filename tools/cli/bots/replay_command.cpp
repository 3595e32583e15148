// signet replay, signet capture: a bot's conversation from the log, run again or kept as a test.

#include "actors/bots/hosting/bot_settings.hpp"
#include "actors/bots/history.hpp"
#include "actors/bots/process/host.hpp"
#include "actors/bots/sandbox/call_filter.hpp"
#include "actors/bots/sandbox/program_archive.hpp"
#include "actors/bots/sandbox/sandbox.hpp"
#include "actors/bots/scheduler/turn_judge.hpp"
#include "signet/bot.hpp"
#include "signet/difference.hpp"
#include "signet/turn_json.hpp"
#include "step_rules.hpp"
#include "storage/tables/tables.hpp"
#include "storage/views/read.hpp"
#include "tools/cli/bots/bot_asking.hpp"
#include "tools/cli/bots/bot_program.hpp"
#include "tools/cli/commands.hpp"
#include "tools/cli/client_library.hpp"
#include "tools/cli/unlocking.hpp"

#include <condition_variable>
#include <filesystem>
#include <iostream>
#include <map>
#include <mutex>
#include <nlohmann/json.hpp>
#include <unistd.h>

namespace signet::cli {
namespace {
using nlohmann::json;

struct replay_flags {
  std::string data = "signet-data", bot, user, program, out;
  std::uint64_t until = 0;
  bool gdb = false;
};

/// Any `disguise` but 0 changes the clock and the order of addresses: a handler that looks at them does something else.
constexpr const char* undisguised = "0";
constexpr const char* disguises[] = {"1", "2", "3"};

bots::turn_result failure(std::string why) {
  bots::turn_result out;
  out.error = std::move(why);
  return out;
}

/// Turns one after another, each waited for.
class patient_host {
public:
  patient_host(host_program program, const trusted_bot* trusted) {
    host_listener listener{[] {}, [this](bots::turn_result result, std::chrono::milliseconds) { take(std::move(result)); },
                           [this](std::string why, bool) { end(std::move(why)); },
                           [](std::string line) { std::cerr << paint(colour::dim, "  | " + harmless(line), 2) << "\n"; },
                           [this](std::chrono::milliseconds time) { wait_longer(time); }};
    timeout_ = std::chrono::milliseconds{program.manifest.turn_timeout_ms};
    host_ = trusted ? start_trusted_host(*trusted, std::move(listener))
                    : start_process_host(std::move(program), std::move(listener));
  }

  bots::turn_result run(const bots::turn_request& request) {
    host_->run(request);
    std::unique_lock lock{mutex_};
    deadline_ = std::chrono::steady_clock::now() + timeout_ + std::chrono::seconds{1};
    while (!result_)
      if (changed_.wait_until(lock, deadline_) == std::cv_status::timeout && std::chrono::steady_clock::now() >= deadline_) {
        over_ = true;
        return failure("it took longer than " + std::to_string(timeout_.count()) + " ms");
      }
    return *std::exchange(result_, std::nullopt);
  }
  /// The process has ended, or hangs: the next turn needs another one.
  bool is_over() {
    const std::lock_guard lock{mutex_};
    return over_;
  }

private:
  void end(std::string why) {
    {
      const std::lock_guard lock{mutex_};
      over_ = true;
    }
    take(failure(std::move(why)));
  }
  void take(bots::turn_result result) {
    const std::lock_guard lock{mutex_};
    result_ = std::move(result);
    changed_.notify_all();
  }

  void wait_longer(std::chrono::milliseconds time) {
    const std::lock_guard lock{mutex_};
    deadline_ += time;
  }

  std::mutex mutex_;
  std::condition_variable changed_;
  std::chrono::steady_clock::time_point deadline_;
  std::optional<bots::turn_result> result_;
  bool over_ = false;
  std::chrono::milliseconds timeout_;
  std::unique_ptr<bot_host> host_;  // last: its thread calls us
};

struct where {
  std::unique_ptr<storage::environment> store;
  permalink bot, user;
  bool is_encrypted = false;
};

result<where> open(const replay_flags& flags, const common_flags& common) {
  const bool is_actor = flags.user.find('/') != std::string::npos;
  auto user = is_actor ? id_of_actor(encoded_key(flags.user)) : home::find(common.home).resolve(flags.user);
  if (!user)
    return std::unexpected(user.error());
  const bool is_encrypted = storage::environment::encrypted(flags.data).value_or(false);
  auto store = open_store(flags.data, common);
  if (!store)
    return std::unexpected(store.error());
  const auto bot = storage::find_bot_named((*store)->read(), flags.bot);
  if (!bot)
    return fail(ec::not_found, "no bot " + flags.bot + " in " + flags.data);
  return where{std::move(*store), *bot, *user, is_encrypted};
}

std::string count_turns(std::uint64_t count) { return std::to_string(count) + (count == 1 ? " turn" : " turns"); }

std::string describe(const bots::actor_mail& mail) {
  if (mail.cancels)
    return "cancellation";
  if (mail.actor.starts_with(bots::step_sender))
    return "outcome of a step";
  if (mail.actor == bots::signal_sender)
    return "signal " + mail.type;
  return (mail.answers() ? "answer of " : mail.type + " from ") + readable_key(mail.actor);
}

std::string describe(const bots::turn_cause& cause) {
  if (const auto* message = std::get_if<bots::message_arrived>(&cause))
    return "message " + to_string(message->position) + " (" + message->type + ")";
  if (const auto* timer = std::get_if<bots::timer_fired>(&cause))
    return "timer " + timer->name;
  if (const auto* mail = std::get_if<bots::actor_mail>(&cause))
    return describe(*mail);
  if (const auto* sealed = std::get_if<bots::message_sealed>(&cause))
    return "seal of " + sealed->message.hex();
  return std::get<bots::presence_changed>(cause).online ? "came online" : "went offline";
}

/// Runs turns of a conversation again, each with the program that ran it, or with `replacement`.
class replayer {
public:
  replayer(const where& at, std::string bot, std::shared_ptr<const bytes> replacement)
    : at_{at}, name_{std::move(bot)}, replacement_{std::move(replacement)} {}

  /// The first difference, and why; nothing: the same.
  std::optional<std::string> run_again(const past_turn& turn) {
    for (const auto* disguise : disguises) {
      auto again = host(turn.release, disguise).run(turn.request);
      if (!again.error)  // a node judges what a program answers
        again.error = judge_result(again);
      if (again.error)
        again.error = clean(*again.error, bot_error_bytes_max);
      if (auto difference = find_difference(turn, again))
        return *difference + "\n  why: " + (again.trace.empty() ? find_hidden_cause(turn) : again.trace);
    }
    return std::nullopt;
  }

  std::shared_ptr<const bytes> program(log_index release) {
    return replacement_ ? replacement_ : release_at(release).program;
  }
  /// The module of a trusted bot is not loaded, because no sandbox would keep it from the network.
  bool can_run(log_index release) { return program(release) || trusted_.contains(name_); }

private:
  /// Told in fields where Cap'n Proto's bytes say little: in states.
  std::optional<std::string> find_difference(const past_turn& turn, const bots::turn_result& again) {
    auto was = turn.result, is = again;
    auto difference = bots::find_difference(was, is);
    if (!difference || !put_fields(was, turn.release) || !put_fields(is, turn.release))
      return difference;
    const auto readable = bots::find_difference(was, is);
    return readable ? readable : difference;
  }
  /// False: its state has no fields, or nobody can tell them.
  bool put_fields(bots::turn_result& result, log_index release) {
    const auto file = program(release);
    if (!file || !result.state || result.state->json || result.state->data.empty())
      return false;
    const auto shown = show_state(*file, result.state->data);
    if (!shown || !shown->contains("fields"))
      return false;
    result.state = bots::state_value{true, to_bytes(as_bytes(shown->at("fields").dump()))};
    return true;
  }

  /// The program has seen nothing. Processes that have just begun remember nothing, and have the same order of addresses.
  std::string find_hidden_cause(const past_turn& turn) {
    const auto run = [&](const char* disguise) { return start(turn.release, disguise)->run(turn.request); };
    const auto usual = run(undisguised);
    if (bots::find_difference(usual, run(undisguised)))
      return "it depends on an unrecorded input, such as a file or another thread: read that in c.effect()";
    for (const auto* disguise : disguises)
      if (bots::find_difference(usual, run(disguise)))
        return "it depends on the order of addresses, for example of pointers in a set: sort by a value";
    const auto& manifest = release_at(turn.release).manifest;
    if (usual.error && !manifest.empty() && bots::read_manifest(manifest).network)
      return "it may need the network, which a replay does not have; only the recorded results of effects and steps are replayed";
    if (turn.result.error)
      return "the original turn failed, perhaps for a cause outside the program, or the program has been fixed since";
    const auto& ran = release_at(turn.release).program;
    if (replacement_ && (!ran || *ran != *replacement_) && find_difference(turn, usual))
      return "this program differs from the one that ran, and gives this result every time: the change is in its code";
    if (std::ranges::any_of(turn.request.config, [](const auto& each) { return each.second == secret_shown; }))
      return "it uses a secret outside of c.effect() and c.http(), and replays are given none; or it keeps state in a global or a static";
    if (!turn.request.journal.empty())
      return "a step changed a variable of its handler: return the value as its result; or it keeps state in a global or a static: use c.state()";
    return "it keeps state between turns, in a global or a static: use c.state()";
  }

  const past_release& release_at(log_index index) {
    const auto [at, is_new] = releases_.try_emplace(index);
    if (is_new)
      at->second = find_past_release(*at_.store, index).value_or(past_release{});
    return at->second;
  }

  patient_host& host(log_index release, const char* disguise) {
    auto& place = hosts_[{release, disguise}];
    if (!place || place->is_over())
      place = start(release, disguise);
    return *place;
  }

  std::unique_ptr<patient_host> start(log_index release, const char* disguise) {
    const auto& manifest = release_at(release).manifest;
    const auto file = this->program(release);
    host_program program{name_, manifest.empty() ? bots::program_manifest{} : bots::read_manifest(manifest),
                         file ? std::make_shared<const descriptor>(hold_program(name_, *file)) : nullptr,
                         std::filesystem::read_symlink("/proc/self/exe").string(), {"--witness", disguise}};
    program.memory_only = at_.is_encrypted;
    program.manifest.network = false;
    const auto* trusted = program.file ? nullptr : &trusted_.at(name_);
    return std::make_unique<patient_host>(std::move(program), trusted);
  }

  const where& at_;
  std::string name_;
  const trusted_bots trusted_ = built_in_bots();
  std::shared_ptr<const bytes> replacement_;
  std::map<log_index, past_release> releases_;
  std::map<std::pair<log_index, std::string>, std::unique_ptr<patient_host>> hosts_;
};

/// A private directory with the program and the request; gdb runs one in the other.
int debug(replayer& with, const past_turn& turn) {
  const auto file = with.program(turn.release);
  if (!file)
    return report({ec::configuration, "this program is built into the node; give yours with --program"}, {});
  if (is_program_archive(*file))
    return report({ec::configuration, "--gdb cannot run a directory; name the bot's executable with --program"}, {});
  std::string directory = (std::filesystem::temp_directory_path() / "signet-replay-XXXXXX").string();
  if (::mkdtemp(directory.data()) == nullptr)
    return report({ec::io, "cannot create " + directory}, {});
  const auto program = directory + "/program", request = directory + "/turn.jsonl";
  if (auto written = write_file(program, *file, true); !written)
    return report(written.error(), {});
  if (auto written = write_file(request, as_bytes(bots::to_line(turn.request) + "\n"), true); !written)
    return report(written.error(), {});
  std::filesystem::permissions(program, std::filesystem::perms::owner_all);
  std::cerr << "turn " << turn.request.number << " is in " << request << "; in gdb, set a breakpoint, then type run\n";
  const auto run = "set args < " + request;
  forbid_network();
  ::execlp("gdb", "gdb", "-q", "-ex", run.c_str(), program.c_str(), nullptr);
  std::filesystem::remove_all(directory);
  return report({ec::not_found, "gdb could not be started; install it, and repeat the command"}, {});
}

/// Visits the turns that can be run again, and says how many cannot.
void visit_turns(const auto& at, const replay_flags& flags, const std::function<bool(const past_turn&)>& visit) {
  std::uint64_t visited = 0;
  auto end = storage::read_conversation(at.store->read(), at.bot, at.user).turn;
  end = flags.until == 0 ? end : std::min(end, flags.until);
  const auto without_handler = visit_conversation(*at.store, at.bot, at.user, [&](const past_turn& turn) {
    ++visited;
    return visit(turn);
  });
  visited += without_handler;
  if (visited < end)
    std::cerr << "signet: warning: " << end - visited << " of " << end << " turns are skipped, because their contents were deleted or a file caused them\n";
}

int replay(const replay_flags& flags, const common_flags& common) {
  auto at = open(flags, common);
  if (!at)
    return report(at.error(), common);
  std::shared_ptr<const bytes> replacement;
  if (!flags.program.empty()) {
    auto file = read_program_file(flags.program);
    if (!file)
      return report(file.error(), common);
    replacement = std::make_shared<const bytes>(std::move(*file));
  }
  replayer again{*at, flags.bot, replacement};
  std::uint64_t turns = 0, differ = 0;
  std::optional<past_turn> last;
  bool lacks_program = false;
  visit_turns(*at, flags, [&](const past_turn& turn) {
    if (flags.gdb) {
      last = turn;
      return flags.until == 0 || turn.request.number < flags.until;
    }
    lacks_program = !again.can_run(turn.release);
    if (lacks_program)
      return false;
    ++turns;
    const auto difference = again.run_again(turn);
    differ += difference.has_value();
    if (common.json)
      print({{"turn", turn.request.number}, {"index", value(turn.index)}, {"cause", describe(turn.request.cause)},
             {"difference", difference ? json(*difference) : json(nullptr)}});
    else
      std::cout << "turn " << turn.request.number << "  " << harmless(describe(turn.request.cause)) << "  "
                << (difference ? paint(colour::red, "differs") + "\n  " + harmless_lines(*difference) : paint(colour::green, "same")) << "\n";
    return flags.until == 0 || turn.request.number < flags.until;
  });
  if (lacks_program)
    return report({ec::configuration, "the program of " + flags.bot + " is a trusted module, or is no longer in the log; name its "
                                      "executable with --program"}, common);
  if (flags.gdb ? !last : turns == 0)
    return report({ec::not_found, "there is no turn to replay: this conversation or actor has had none, or their contents were deleted"}, common);
  if (flags.gdb)
    return debug(again, *last);
  if (!common.json)
    std::cout << count_turns(turns) << ", " << differ << " differ\n";
  return differ == 0 ? exit_good : exit_refused;
}

int capture(const replay_flags& flags, const common_flags& common) {
  auto at = open(flags, common);
  if (!at)
    return report(at.error(), common);
  std::string lines;
  std::uint64_t turns = 0;
  visit_turns(*at, flags, [&](const past_turn& turn) {
    lines += bots::to_line(turn.request) + "\n" + bots::to_line(turn.result, turn.request) + "\n";
    ++turns;
    return flags.until == 0 || turn.request.number < flags.until;
  });
  if (turns == 0)
    return report({ec::not_found, "there are no turns of this user and this bot to capture"}, common);
  if (flags.out.empty()) {
    std::cout << lines;
    return exit_good;
  }
  if (auto written = write_file(flags.out, as_bytes(lines), false); !written)
    return report(written.error(), common);
  if (common.json)
    print({{"turns", turns}, {"file", flags.out}});
  else
    std::cout << count_turns(turns) << (turns == 1 ? " is in " : " are in ") << flags.out << ", with the contents of their messages; protect the file accordingly\n";
  return exit_good;
}

} // namespace

void add_replay_commands(CLI::App& app, invocation& call) {
  auto flags = std::make_shared<replay_flags>();
  const auto common = [&](CLI::App& command) {
    command.add_option("--bot", flags->bot, "Name of the bot")->required()->option_text("NAME");
    command.add_option("--user,--actor", flags->user, "The user (identity name, alias or permalink), or the actor (KIND/KEY)")
      ->required()->option_text("WHO");
    command.add_option("--until", flags->until, "Stop after this turn number")->option_text("N");
    command.add_option("--data", flags->data, "Data directory of the node, which may be running")
      ->capture_default_str()->option_text("DIR");
    add_key_file(command, call);
    add_home(command, call);
    add_json(command, call);
  };
  auto* replayed = app.add_subcommand("replay",
                                      "Replay a bot's conversation from the log and report differences, without network access; nothing is sent or changed");
  common(*replayed);
  replayed->add_option("--program", flags->program, "Replay with this file or directory instead of the release that originally ran")
    ->check(not_empty())->option_text("FILE");
  replayed->add_flag("--gdb", flags->gdb, "Open the last selected turn in gdb");
  example(*replayed, "signet replay --bot counter --user alice\n  signet replay --bot counter --user alice --until 12 --gdb");
  replayed->callback([flags, &call] { call.code = guarded(call.flags, [&] { return replay(*flags, call.flags); }); });

  auto* captured = app.add_subcommand("capture", "Export a bot's conversation as a regression test for signet::testing::check_capture");
  common(*captured);
  captured->add_option("FILE", flags->out, "New file to write (default: standard output)");
  example(*captured, "signet capture --bot counter --user alice alice.jsonl");
  captured->callback([flags, &call] { call.code = guarded(call.flags, [&] { return capture(*flags, call.flags); }); });
}

} // namespace signet::cli
