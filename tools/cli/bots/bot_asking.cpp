#include "tools/cli/bots/bot_asking.hpp"

#include "messages/entries/entries.hpp"
#include "tools/cli/ask_node.hpp"
#include "tools/cli/bots/bot_program.hpp"
#include "tools/cli/bots/invocation_output.hpp"

#include <iostream>

namespace signet::cli::of_bots {

using nlohmann::json;

int control(const bot_flags& flags, const common_flags& common, const admin::bots::control_endpoint& to,
            admin::bots::control_request request, const std::string& done) {
  return print_answer(ask(flags, to, std::move(request)), common, [&](const auto&) { std::cout << done << "\n"; });
}

void say_list_is_incomplete(std::string_view items, const std::string& next) {
  std::cout.flush();
  std::cerr << "signet: not all " << items << " are shown; " << harmless(next) << "\n";
}

CLI::App* add_local_subcommand(CLI::App& to, bot_flags& flags, invocation& call, const char* name, const char* help,
                               const std::string& shown, std::function<int()> run) {
  auto* out = to.add_subcommand(name, help);
  add_data_of_running_node(*out, flags.data);
  add_json(*out, call);
  example(*out, shown);
  out->callback([run = std::move(run), &call] { call.code = run(); });
  return out;
}

/// SIGNET_NODE alone does not make a command remote, because it is often set for the commands of a client.
CLI::App* add_subcommand(CLI::App& to, bot_flags& flags, invocation& call, const char* name, const char* help,
                         const std::string& shown, std::function<int()> run) {
  auto* out =
      add_local_subcommand(to, flags, call, name, help, shown, [&to, &flags, &call, name, run = std::move(run)] {
        if (to.get_subcommand(name)->count("--node") == 0)
          return run();
        auto remote = remote_node::connect(flags.as, flags.trust, call.flags);
        if (!remote)
          return report(remote.error(), call.flags);
        flags.remote = std::move(*remote);
        const auto code = run();
        flags.remote.reset();
        return code;
      });
  add_network(*out, call, flags.trust);
  auto* as = out->add_option("--as", flags.as, "With --node: name of the local identity that has a grant for the bot")
                 ->option_text("NAME");
  auto* node = out->get_option("--node")->description("URL of a node to ask instead of the one on this machine");
  node->needs(as)->excludes("--data");
  as->needs(node);
  return out;
}

status print_bot_log(const bot_flags& flags, std::uint64_t& seen, const common_flags& common, const std::string& of) {
  auto said = ask(flags, admin::bots::tail, {.after = seen});
  if (!said)
    return std::unexpected(said.error());
  if (seen == 0 && !said->runs_here && !said->covers_cluster)
    std::cerr << "the bot is not running on this node; its log is on the leader (see signet cluster status)\n";
  for (const auto& raw : said->raw["lines"]) {
    const auto each = read_json<admin::bot_log_line>(raw);
    if (each.number > seen + 1)
      say_list_is_incomplete("log lines",
                             "the node keeps only the newest ones in memory, and failures are also in its own log");
    seen = each.number;
    if (!each.line.starts_with(of))
      continue;
    if (common.json)
      print(raw);
    else
      std::cout << utc_text(each.time_ms) << "  " << (each.node ? harmless(*each.node) + "  " : "")
                << harmless(each.line) << "\n";
  }
  std::cout.flush();
  return {};
}

result<bytes> load_program(const bot_flags& flags) {
  for (bytes out;;) {
    const auto said =
        ask(flags, admin::bots::program, {.part = static_cast<std::uint32_t>(out.size() / program_part_bytes)});
    if (!said)
      return std::unexpected(said.error());
    const auto part = from_base64url(said->data).value_or(bytes{});
    append(out, part);
    if (part.size() < program_part_bytes)
      return out;
  }
}

namespace {

/// What a C++ bot remembers is Cap'n Proto, and only its program knows the fields. That is loaded once.
result<json> ask_program(const bot_flags& flags, const std::string& state, result<bytes>& program) {
  if (program && program->empty())
    program = load_program(flags);
  return program.and_then([&](const bytes& file) { return show_state(file, from_base64url(state).value_or(bytes{})); });
}

/// Fields in place of bytes; if that cannot be, "unreadable" says why. It edits the JSON, which --json prints with all
/// fields of the node.
void show_fields(const bot_flags& flags, json& conversation, result<bytes>& program) {
  const auto state = read_json<admin::bots::binary_state>(conversation["state"]).base64url;
  if (!state)
    return;
  const auto shown =
      conversation.contains("shown") ? result<json>{conversation["shown"]} : ask_program(flags, *state, program);
  conversation.erase("shown");
  if (!shown || shown->contains("unreadable")) {
    conversation["unreadable"] =
        shown ? harmless(read_json<std::string>(shown->at("unreadable"))) : shown.error().context;
    return;
  }
  conversation["state"] = shown->value("fields", json());
  conversation["state_type"] = shown->value("type", json());
  conversation["waits_for"] = shown->value("waits_for", json());
}

/// A conversation after show_fields.
struct decoded_conversation {
  field_group<admin::bots::conversation_state> conversation{};
  std::string state_type{}, unreadable{}, waits_for{};
  SIGNET_JSON_FIELDS(conversation, state_type, unreadable, waits_for)
};

/// Empty: a program has set the timer.
std::string meaning_of(const admin::bots::timer& timer, const admin::bots::conversation_state& of) {
  if (timer.name == "signet:tell")
    return timer.from ? "a delayed tell from " + readable_key(*timer.from) : "a delayed tell that was erased";
  if (timer.repeats)
    return "repeats: " + *timer.repeats;
  if (timer.name == "signet:cancel")
    return "a cancellation is pending";
  if (timer.name == "signet:step")
    return "the current or next attempt of a step";
  if (timer.name == "signet:ask")
    return "the timeout of a question";
  return timer.name == bots::call_timer && of.invocation && !of.calls ? "the handler resumes then at the latest" : "";
}

void show_wait(const admin::bots::conversation_state& what, const std::string& awaited) {
  auto callees = what.invocation ? what.invocation->callees : omitted_if_empty<std::string>{};
  if (callees.empty() && what.calls)
    callees.push_back(*what.calls);
  for (const auto& callee : callees)
    std::cout << "  waits for the answer of " << harmless(readable_key(callee)) << "\n";
  const auto signals = what.invocation ? what.invocation->signals : omitted_if_empty<std::string>{};
  for (const auto& type : signals)
    std::cout << "  waits for a signal of type " << harmless(type) << "\n";
  // The timer of a step can outlast its invocation.
  const auto steps = what.invocation ? std::ranges::count(what.timers, "signet:step", &admin::bots::timer::name) : 0;
  if (steps > 0)
    std::cout << "  waits for " << (steps == 1 ? "a step" : "steps") << "; `signet bot tail` shows failed attempts\n";
  const auto letters =
      what.current ? what.current->awaited_letters : omitted_if_empty<admin::invocations::awaited_letter>{};
  for (const auto& each : letters)
    std::cout << "  waits for dead letter " << each.letter << " of " << harmless(each.bot) << "\n";
  if (steps > 0 || !signals.empty() || !letters.empty())
    return;
  if (callees.empty() && awaited == of_bots::awaits_group)
    std::cout << "  waits for the end of a sleep, or for the first of several calls\n";
  else if (callees.empty() && !awaited.empty())
    std::cout << "  waits for an answer of type " << harmless(awaited) << "\n";
}

void show_conversation(const decoded_conversation& decoded) {
  const auto& [what, type, unreadable, awaited] = decoded;
  std::cout << "turn " << what.turn << "  " << harmless(what.status) << "  waiting messages " << what.waiting
            << (std::ranges::count(what.truncated, "waiting") > 0 ? " or more" : "");
  if (what.node)
    std::cout << "  node " << harmless(*what.node);
  if (what.attempts > 0)
    std::cout << "  failed attempts " << what.attempts;
  if (what.letter)
    std::cout << "  stopped by dead letter " << *what.letter;
  std::cout << "\n";
  for (const auto& timer : what.timers) {
    const auto meaning = meaning_of(timer, what);
    const auto due = timer.name == "signet:cancel" ? "now" : utc_text(timer.due_ms); // its time is only an identifier
    std::cout << "  timer " << harmless(timer.name) << "  due " << due
              << (meaning.empty() ? "" : "  (" + harmless(meaning) + ")") << "\n";
  }
  if (!what.tables.empty())
    std::cout << "  tables " << harmless(to_json_text<std::vector<std::string>>(what.tables)) << "\n";
  show_wait(what, awaited);
  if (what.current && what.current->last_failure)
    std::cout << "  last error " << failure_text(*what.current->last_failure) << "\n";
  if (what.invocation && what.invocation->pinned_to)
    std::cout << "  pinned to release " << *what.invocation->pinned_to << "\n";
  std::cout << "  state " << harmless(type) << (type.empty() ? "" : " ") << harmless(what.state.text)
            << (unreadable.empty() ? "" : "  not readable: " + harmless(unreadable)) << "\n";
  if (what.rows)
    for (const auto& row : *what.rows)
      std::cout << "  row " << harmless(row.key) << "  " << harmless(row.state.text)
                << (row.about ? "  about " + harmless(*row.about) : "") << "\n";
}

void report_truncation(const admin::bots::conversation_state& what) {
  for (const auto& list : what.truncated)
    if (list == "rows" && what.rows && !what.rows->empty())
      say_list_is_incomplete(list, "for the next page, add --after with the last key: " +
                                       readable_key(what.rows->back().key));
    else if (list != "waiting")
      say_list_is_incomplete(harmless(list), "this command is limited to the first 100");
}

} // namespace

int show_one(const bot_flags& flags, const permalink& who, const common_flags& common) {
  auto said = ask(flags, admin::bots::conversation,
                  {.user = who.hex(), .table = flags.table, .after = encoded_key(flags.after)});
  if (!said)
    return report(said.error(), common);
  result<bytes> program;
  auto& shown = said->raw;
  show_fields(flags, shown, program);
  if (said->invocation && said->invocation->waits_for)
    shown["waits_for"] = *said->invocation->waits_for;
  if (said->rows)
    for (auto& row : shown["rows"]) {
      row["key"] = readable_key(read_json<admin::bots::table_row>(row).key);
      show_fields(flags, row, program);
    }
  if (common.json)
    print(shown);
  else
    show_conversation(read_json<decoded_conversation>(shown));
  report_truncation(*said);
  return exit_good;
}

} // namespace signet::cli::of_bots
