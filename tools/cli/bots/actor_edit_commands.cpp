// signet actor export|set|delete|call
#include "messages/admin/actors.hpp"
#include "messages/entries/entries.hpp"
#include "messages/envelope/saved_text.hpp"
#include "messages/util/bounded_input.hpp"
#include "messages/util/json_input.hpp"
#include "tools/cli/bots/bot_asking.hpp"
#include "tools/cli/bots/bot_commands.hpp"

#include <iostream>
#include <thread>
#include <unistd.h>

namespace signet::cli {
namespace {

struct actor_edit_flags : of_bots::bot_flags {
  std::string type, body, about;
  std::optional<std::uint64_t> if_turn;
  std::uint32_t timeout_s = 30;
  bool tables = false;
};

result<std::string> read_text_input() {
  constexpr std::size_t bytes_max = 8 * bot_state_bytes_max; // it may be indented
  return read_to_end(STDIN_FILENO, "standard input", bytes_max).and_then([](const bytes& raw) -> result<std::string> {
    if (!is_utf8_text(raw))
      return fail(ec::configuration, "standard input is not UTF-8 text; save it as UTF-8");
    return std::string{as_text(without_utf8_mark(raw))};
  });
}

result<std::string> stored_actor_name(const actor_edit_flags& flags, const common_flags& common) {
  constexpr std::string_view of_user = "user/";
  if (!is_utf8_text(as_bytes(flags.user)))
    return fail(ec::configuration, "the name of an actor must be UTF-8 text");
  if (!flags.user.starts_with(of_user))
    return encoded_key(flags.user);
  return home::find(common.home).resolve(flags.user.substr(of_user.size())).transform(actor_of_user);
}

int export_actors(const actor_edit_flags& flags, const common_flags& common) {
  admin::actors::export_request request{.kind = flags.user, .tables = flags.tables};
  do {
    const auto part = of_bots::ask(flags, admin::actors::export_states, request);
    if (!part)
      return report(part.error(), common);
    if (!(std::cout << (is_terminal(STDOUT_FILENO) ? harmless_lines(part->text) : part->text) << std::flush))
      return report({ec::io, "the export could not be written, so it is incomplete"}, {});
    request.snapshot = part->snapshot.value_or("");
  } while (!request.snapshot.empty());
  return exit_good;
}

/// Repeats the request while a turn of the actor is in the way.
auto edit_when_idle(const actor_edit_flags& flags, const decltype(admin::actors::set)& to,
                    const admin::actors::edit_request& request) {
  for (const auto until = in(std::chrono::seconds{10});; std::this_thread::sleep_for(std::chrono::milliseconds{20})) {
    auto done = of_bots::ask(flags, to, request);
    if (!done && (done.error().code == ec::behind || done.error().code == ec::version_conflict))
      done.error().cause = error_cause::explained;
    if (done || done.error().code != ec::behind || in({}) > until)
      return done;
  }
}

int set_actor(const actor_edit_flags& flags, const common_flags& common) {
  const auto actor = stored_actor_name(flags, common);
  const auto done = actor.and_then([](const auto&) { return read_text_input(); }).and_then([&](std::string state) {
    return edit_when_idle(flags, admin::actors::set,
                          {.actor = *actor, .state = std::move(state), .if_turn = flags.if_turn});
  });
  return of_bots::print_answer(done, common, [&](const admin::actors::edited& edited) {
    std::cout << "set the state of " << harmless(flags.user) << " in turn " << edited.turn << "\n";
  });
}

int delete_actor(const actor_edit_flags& flags, const common_flags& common) {
  const auto actor = stored_actor_name(flags, common);
  auto done = actor.and_then([&](const std::string& name) {
    return edit_when_idle(flags, admin::actors::remove, {.actor = name, .if_turn = flags.if_turn});
  });
  while (done && !done->is_complete)
    done = edit_when_idle(flags, admin::actors::remove, {.actor = *actor, .if_turn = done->turn});
  return of_bots::print_answer(done, common, [&](const auto&) {
    std::cout << "deleted the state, rows and timers of " << harmless(flags.user) << "\n";
  });
}

result<admin::actors::call_request> make_call(const actor_edit_flags& flags, const common_flags& common) {
  const auto actor = stored_actor_name(flags, common);
  const auto body = flags.body == "-"                            ? read_text_input()
                    : flags.body.empty() && flags.type != "text" ? "{}"
                                                                 : flags.body;
  const auto about =
      flags.about.empty() ? std::string{} : home::find(common.home).resolve(flags.about).transform(&permalink::hex);
  for (const auto* each : {&actor, &body, &about})
    if (!*each)
      return std::unexpected(each->error());
  if (!is_utf8_text(as_bytes(flags.type + *body)))
    return fail(ec::configuration, "the type and the body of a call must be UTF-8 text");
  return admin::actors::call_request{.actor = *actor, .type = flags.type, .body = *body, .about = *about};
}

int print_call_outcome(const admin::actors::call_progress& call, const common_flags& common) {
  if (common.json) {
    auto out = parse_json(to_json_text(call));
    for (const auto* each : {"bot", "actor", "id", "index"})
      out.erase(each);
    print(out);
  } else if (call.text && !call.text->empty()) {
    std::cout << (is_terminal(STDOUT_FILENO) ? harmless_lines(*call.text) : *call.text) << "\n";
  }
  if (call.refusal)
    std::cerr << "signet: the call was refused: " << harmless(*call.refusal) << "\n";
  if (call.failure)
    std::cerr << "signet: the call has failed: " << harmless(*call.failure)
              << "\n  next: it is a dead letter, which signet bot retry "
              << "runs again, so retry or drop it instead of repeating the call; see: signet bot dead-letters "
              << call.bot << "\n";
  return call.text && !call.failure ? exit_good : exit_refused;
}

int call_actor(const actor_edit_flags& flags, const common_flags& common) {
  using namespace std::chrono_literals;
  auto call = make_call(flags, common).and_then([&](const auto& request) {
    return of_bots::ask(flags, admin::actors::call, request);
  });
  const auto until = in(std::chrono::seconds{flags.timeout_s});
  for (auto pause = 1ms; call && !call->has_ended(); pause = std::min(2 * pause, 200ms)) {
    std::this_thread::sleep_for(pause);
    call = in({}) > until ? fail(ec::unknown_outcome, "it has no answer yet")
                          : of_bots::ask(flags, admin::actors::outcome, *call);
    if (!call)
      return report({ec::unknown_outcome,
                     "the call is stored and runs once, so do not repeat it, but " + call.error().context +
                         "; see: signet invocation list " + flags.bot,
                     error_cause::explained},
                    common);
  }
  return call ? print_call_outcome(*call, common) : report(call.error(), common);
}

} // namespace

void add_actor_edit_commands(CLI::App& actor, invocation& call) {
  auto flags = std::make_shared<actor_edit_flags>();
  const auto add = [&](const char* name, const char* help, const char* shown, auto run) {
    auto* out = of_bots::add_subcommand(actor, *flags, call, name, help, shown,
                                        [flags, run, &call] { return run(*flags, call.flags); });
    out->add_option("BOT", flags->bot, "Name of the bot")->required();
    return out;
  };
  auto* exported = add("export", "Print one snapshot of all actors of a kind, as a line of JSON for each",
                       "signet actor export shop cart > carts.jsonl", export_actors);
  exported->add_option("KIND", flags->user, "Kind of the actors, or user for conversations")->required();
  exported->add_flag("--tables", flags->tables, "Include the rows of their tables");

  auto* set = add("set", "Replace the state of an actor with the JSON value on standard input",
                  "signet actor set shop cart/7 --if-turn 12 < state.json", set_actor);
  auto* deleted = add("delete", "Delete the state, rows and timers of an actor; its waiting mail remains",
                      "signet actor delete shop cart/7", delete_actor);
  auto* called = add("call", "Call a handler of an actor, also of a stopped one, and print its reply",
                     R"(signet actor call shop cart/7 Add '{"item": "tea"}')", call_actor);
  for (auto* each : {set, deleted, called})
    each->add_option("ACTOR", flags->user, "The actor as KIND/KEY, as printed by signet actor list")->required();
  for (auto* each : {set, deleted})
    each->add_option("--if-turn", flags->if_turn, "Change it only if this is still its turn; 0 stands for a new actor")
        ->check(not_empty())
        ->option_text("N");
  called->add_option("TYPE", flags->type, "Type of the handler, which need not be open to clients")->required();
  called->add_option("BODY", flags->body, "JSON, or text if the type is text; - reads standard input (default: {})");
  called
      ->add_option("--about", flags->about,
                   "The person whom the handler sees as its user, and with whom the call is erased")
      ->option_text("WHO");
  called->add_option("--timeout", flags->timeout_s, "Seconds to wait for the reply")->option_text("S");
}

} // namespace signet::cli
