#pragma once
// How `signet bot` and `signet actor` ask a node, and read its answers.

#include "messages/admin/bots.hpp"
#include "messages/util/actor_keys.hpp"
#include "tools/cli/ask_node.hpp"
#include "tools/cli/bots/remote_node.hpp"
#include "tools/cli/commands.hpp"

#include <functional>

namespace signet::cli::of_bots {

/// What the SDKs record as awaited for a sleep or a group of calls.
inline constexpr std::string_view awaits_group = "signet:wait";

struct bot_flags {
  std::string data = "signet-data", bot, file, as, user, table, after;
  std::uint64_t letter = 0, release = 0;
  bool follow = false, allow_network = false, all = false, changed_fields = false, is_trial = false;
  bool may_reopen = false, force = false, moves = false;
  tls_trust trust;
  std::shared_ptr<remote_node> remote; ///< null: the node of `data` is asked
};

/// Adds the name of the bot to the request.
template <class Request, class Answer>
result<node_answer<Answer>> ask(const bot_flags& flags, const admin::endpoint<Request, Answer>& to,
                                std::type_identity_t<Request> request = {}) {
  if constexpr (requires { request.bot; })
    request.bot = flags.bot;
  if (!flags.remote)
    return ask_node(flags.data, to, request);
  const auto body = admin::request_text(to, request);
  return read_answer<Answer>(ask_for_json([&] { return flags.remote->ask(to.path, body); }));
}

/// For a request that selects a release. It is repeated while the node loads that release, which the node limits.
template <class Request, class Answer>
result<node_answer<Answer>> ask_until_loaded(const bot_flags& flags, const admin::endpoint<Request, Answer>& to,
                                             const Request& request) {
  auto answer = ask(flags, to, request);
  while (!answer && answer.error().code == ec::behind)
    answer = ask(flags, to, request);
  if (!answer && (answer.error().code == ec::unavailable || answer.error().code == ec::version_conflict))
    answer.error().cause = error_cause::explained;
  return answer;
}

/// Prints the answer as JSON or through `show`, and returns the exit code.
template <class Answer, class Show>
int print_answer(const result<node_answer<Answer>>& said, const common_flags& common, const Show& show) {
  if (!said)
    return report(said.error(), common);
  if (common.json)
    print(said->raw);
  else
    show(*said);
  return exit_good;
}

/// Sends a command such as pause, and prints `done`.
int control(const bot_flags& flags, const common_flags& common, const admin::bots::control_endpoint& to,
            admin::bots::control_request request, const std::string& done);

/// On standard error, so that it is also seen with --json. `next`: how to get the rest.
void say_list_is_incomplete(std::string_view items, const std::string& next);

/// With --data and --json.
CLI::App* add_local_subcommand(CLI::App& to, bot_flags& flags, invocation& call, const char* name, const char* help,
                               const std::string& shown, std::function<int()> run);
/// Also with --node, --as and their options.
CLI::App* add_subcommand(CLI::App& to, bot_flags& flags, invocation& call, const char* name, const char* help,
                         const std::string& shown, std::function<int()> run);

/// What the bot has written since line `seen`, which moves on: the lines that begin with `of`.
status print_bot_log(const bot_flags& flags, std::uint64_t& seen, const common_flags& common,
                     const std::string& of = {});

/// The program that runs now.
result<bytes> load_program(const bot_flags& flags);
/// Prints a conversation or an actor; with flags.table, rows.
int show_one(const bot_flags& flags, const permalink& who, const common_flags& common);

} // namespace signet::cli::of_bots
