// The bot of the conformance suite. Each text is a script: a JSON list of steps. conformer.py does the same in Python,
// and lists the steps.
#include "conformer.hpp"

#include "conformer_script.hpp"

#include <atomic>
#include <fstream>
#include <iostream>
#include <random>
#include <unistd.h>

namespace {

using namespace signet::bots;
using namespace conformer;

/// The suite changes the last character in a copy of the program.
const volatile char release_marker[] = "conformer release 1";

void note(context& c, const std::string& text) {
  auto notes = c.state<Notes>();
  notes.setText(notes.getText().cStr() + text);
}

signet::permalink person_of(const json& hex) { return signet::permalink::parse(hex.get<std::string>()).value(); }

std::string request(context& c, const json& step) {
  const auto answer =
      c.http(step[1].get<std::string>(), {.url = c.config("service") + step[3].get<std::string>(),
                                          .method = step[2],
                                          .headers = step.size() > 5 ? step[5].get<text_map>() : text_map{},
                                          .body = step[4]});
  return std::to_string(answer.status) + " " + answer.body;
}

/// Each of these returns whether the verb is one of its own. `text` is the first argument, or `last` if there is none.
bool use_messages(context& c, const std::string& verb, const std::string& text, const json& step) {
  if (verb == "say")
    c.reply(text);
  else if (verb == "say_typed")
    c.reply<Notes>([&](auto notes) { notes.setText(text); });
  else if (verb == "say_file")
    c.reply_file("reply.txt", text);
  else if (verb == "send")
    c.send(c.user(), text);
  else if (verb == "send_to")
    c.send(person_of(step[1]), step.size() > 2 ? step[2].dump() : "hello");
  else if (verb == "send_to_many")
    c.send_to_many({c.user(), person_of(step[1])}, "to all");
  else if (verb == "seal")
    c.seal(step.size() > 1 ? signet::link::parse(text).value() : c.message().link);
  else if (verb == "seal_sent")
    c.seal_sent();
  else if (verb == "verify")
    c.verify(c.message().link, text);
  else if (verb == "version")
    c.send_version(c.user(), step[2] ? version_mark{person_of(step[1])} : c.object(person_of(step[1])).version, "new");
  else
    return false;
  return true;
}

bool use_table(context& c, const std::string& verb, const json& step, std::string& last) {
  const auto table = c.table<Notes>("notes");
  const auto list = [&](const auto& rows) {
    last.clear();
    for (const auto& [key, row] : rows)
      last += (verb == "list" ? key.text() + "=" : "") + row.getText().cStr() + " ";
  };
  if (verb == "put")
    table.put(key_of(step[1]), c.user()).setText(step[2].get<std::string>());
  else if (verb == "delete")
    table.erase(key_of(step[1]));
  else if (verb == "find")
    last = table.find(key_of(step[1])) ? table.find(key_of(step[1]))->getText().cStr() : "none";
  else if (verb == "list")
    list(table.all());
  else if (verb == "range")
    list(table.range(key_of(step[1]), key_of(step[2])));
  else if (verb == "after")
    list(table.after(key_of(step[1]), step[2]));
  else if (verb == "under")
    list(table.under(key_of(step[1])));
  else if (verb == "row_length")
    last = std::to_string(c.table<Length>("notes").find(key_of(step[1])).value().getBytes());
  else
    return false;
  return true;
}

bool use_state(context& c, const std::string& verb, const std::string& text, script& run) {
  if (verb == "note")
    note(c, text);
  else if (verb == "notes")
    run.last = c.state<Notes>().getText().cStr();
  else if (verb == "forget")
    c.forget();
  else if (verb == "hold_state")
    run.held = c.state<Notes>();
  else if (verb == "write_held_state")
    run.held.value().setText(text);
  else if (verb == "state_length")
    run.last = std::to_string(c.state<Length>().getBytes());
  else
    return false;
  return true;
}

bool use_inputs(context& c, const std::string& verb, const std::string& text, const json& step, script& run) {
  if (verb == "release")
    run.last = run.release;
  else if (verb == "header")
    run.last = c.header(text);
  else if (verb == "publish_parameter")
    c.publish("news/" + text, c.parameter(text), true);
  else if (verb == "callback")
    run.last = c.callback(text);
  else if (verb == "progress")
    c.progress(text);
  else if (verb == "setting")
    run.last = c.config(text, "unset");
  else if (verb == "required_setting")
    run.last = c.config(text);
  else if (verb == "has_user")
    run.last = c.user().is_zero() ? "nobody" : "somebody";
  else if (verb == "key")
    run.last = c.key().encoded();
  else if (verb == "now")
    run.last = std::to_string(c.now().time_since_epoch().count());
  else if (verb == "draw")
    run.last = std::to_string(c.random()());
  else if (verb == "http")
    run.last = request(c, step);
  else if (static int runs = 0; verb == "unstable_http")
    run.last = request(c, {verb, "pay", "POST", "ok", std::to_string(++runs)});
  else if (verb == "effect")
    run.last = c.effect(text, [&](const std::string&) { return "made by " + run.release + run.last; });
  else if (verb == "failing_effect")
    c.effect(text, []() -> std::string { throw error{"away"}; });
  else if (verb == "fill")
    run.last.assign(step[1].get<std::size_t>(), 'x');
  else
    return false;
  return true;
}

std::string entropy_in_hex() {
  std::array<std::uint8_t, 16> entropy{};
  if (getentropy(entropy.data(), entropy.size()) != 0)
    throw error{"getentropy has failed"};
  return signet::to_hex(entropy);
}

bool use_system(context& c, const std::string& verb, std::string& last) {
  static std::atomic<int> evaluations = 0;
  if (verb == "uuid")
    last = c.uuid();
  else if (verb == "random")
    last = std::to_string(std::mt19937_64{std::random_device{}()}());
  else if (verb == "clock")
    last = std::to_string(std::chrono::system_clock::now().time_since_epoch() / milliseconds{1});
  else if (verb == "entropy")
    last = entropy_in_hex();
  else if (verb == "unstable") // processes in different sandboxes can have the same id
    last = std::to_string(std::chrono::steady_clock::now().time_since_epoch().count()) + "." +
           std::to_string(++evaluations);
  else
    return verb == "echo";
  return true;
}

void take_step(context& c, const json& step, script& run);

void catch_error(context& c, const json& step, script& run) {
  try {
    take_step(c, step, run);
  } catch (const error& why) {
    run.last = why.what();
  }
}

void take_step(context& c, const json& step, script& run) {
  const std::string verb = step[0];
  const auto text = step.size() > 1 && step[1].is_string() ? step[1].get<std::string>() : run.last;
  if (verb == "tell" && options_of(step).contains("after_ms"))
    c.tell(options_of(step).value("kind", "box"), key_of(step[1]), mail_of(c, step),
           milliseconds{step[3].value("after_ms", 0)});
  else if (verb == "tell")
    c.tell(options_of(step).value("kind", "box"), key_of(step[1]), mail_of(c, step));
  else if (verb == "tell_last")
    c.tell("box", text, json::array({json::array({"note", run.last})}).dump());
  else if (verb == "remind")
    c.remind(text, milliseconds{step[2].get<std::int64_t>()}, step[3].dump());
  else if (verb == "cancel")
    c.cancel(text);
  else if (verb == "print")
    std::fprintf(stderr, "%s\n", text.c_str());
  else if (verb == "log")
    std::cerr << text + "\n";
  else if (verb == "refuse")
    c.refuse(text);
  else if (verb == "catch")
    catch_error(c, step[1], run);
  else if (verb == "in_effect")
    run.last = c.effect("outer", [&] {
      take_step(c, step[1], run);
      return run.last;
    });
  else if (verb == "fail")
    throw error{text};
  else if (!use_system(c, verb, run.last) && !use_messages(c, verb, text, step) && !use_state(c, verb, text, run) &&
           !use_inputs(c, verb, text, step, run) && !use_table(c, verb, step, run.last) &&
           !use_workflow(c, verb, step, run))
    throw error{"unknown step " + verb};
}

bool catches_failure(const json& step) {
  const bool is_group = step[0] == "all" || step[0] == "first" || step[0] == "one";
  return step[0] == "try" || step[0] == "ask_within" || (is_group && options_of(step, 2).value("catch", false));
}

/// Returns the exception that is being handled, unless it was thrown while compensating or there is nothing to undo.
std::exception_ptr start_undos(script& run) {
  if (run.undos.empty())
    throw;
  run.steps = std::exchange(run.undos, {});
  return std::current_exception();
}

dialogue run_script(context& c, script run) {
  std::exception_ptr failed;
  for (auto step = run.next(); !step.is_null(); step = run.next()) {
    const std::string verb = step[0];
    const bool is_call = verb == "call" || verb == "try";
    try {
      if (verb == "ask") {
        run.last = co_await c.ask("Text?");
      } else if (verb == "ask_within") {
        run.last = co_await c.timeout(c.ask("Text?"), milliseconds{step[1].get<std::int64_t>()});
      } else if (verb == "ask_typed") {
        const auto answer = co_await c.ask<Length>("Length?");
        c.validate(answer.getBytes() > 0, "More than none.");
        run.last = std::to_string(answer.getBytes());
      } else if (is_call && options_of(step).value("typed", false)) {
        run.last = (co_await call_of<Notes>(c, step)).getText().cStr();
      } else if (is_call) {
        run.last = co_await call_of(c, step);
      } else if (verb == "all") {
        create_members(c, step[1], run);
        co_await limited(c, c.all(run.members), step);
        run.last = results_of_members(run);
      } else if (verb == "first") {
        create_members(c, step[1], run);
        const auto index = co_await limited(c, c.first(run.members), step);
        run.last = std::to_string(index) + ":" + result_of_member(run, index);
      } else if (verb == "tell_many") {
        co_await tell_many(c, step);
      } else if (verb == "one") {
        create_members(c, step[1], run);
        co_await limited(c, run.members.at(0), step);
        run.last = result_of_member(run, 0);
      } else {
        take_step(c, step, run);
      }
    } catch (const call_failed& why) {
      if (catches_failure(step))
        run.last = describe(why);
      else
        failed = start_undos(run);
    } catch (...) {
      failed = start_undos(run);
    }
  }
  if (failed)
    std::rethrow_exception(failed);
}

/// Returns the script that the message or its file holds, or else a script that replies with a description of the
/// message.
std::string script_of_other_message(context& c) {
  const auto say = [](const std::string& text) { return json::array({json::array({"say", text})}).dump(); };
  if (c.message().type != "signet.file")
    return c.text().starts_with("[[") ? std::string{c.text()} : say("other: " + c.message().type);
  std::ifstream file{c.file(), std::ios::binary};
  const std::string content{std::istreambuf_iterator<char>{file}, {}};
  return content.starts_with("[[") ? content : say(c.file_name() + ": " + content);
}

void apologise(context& c, const std::string& release) {
  if (c.failure().starts_with("[["))
    run_without_waits(c, {release, c.failure()});
  c.reply("sorry: " + c.failure().substr(0, 3));
}

class conformer_bot final : public program {
public:
  explicit conformer_bot(const std::string& release) : program{release == "p" ? "partner" : "conformer"} {
    const auto run = [release](context& c) { return run_script(c, {release, c.text()}); };
    const auto run_typed = [release](context& c, Notes::Reader notes) {
      return run_script(c, {release, notes.getText().cStr()});
    };
    const auto run_query = [release](context& c) { run_without_waits(c, {release, c.text()}); };
    version(release);
    attempts(2);
    retry_for(std::chrono::hours{1});
    on_text(run);
    on(signet::bots::query_name{"run"}, run_query);
    auto& box = actor_kind("box");
    box.on_text(run);
    box.on_timer(run);
    box.on_query("run", run_query);
    box.on<Notes>(run_typed);
    box.open_to_clients("text");
    box.open_to(release == "p" ? "conformer" : "partner");
    if (release == "p")
      return;
    auto& brief = actor_kind("brief");
    brief.on_text(run);
    brief.attempts(1);
    brief.retry_for(std::chrono::seconds{1});
    brief.on_dead_letter(skip);
    auto& door = actor_kind("door");
    door.on_text(run);
    door.open_to_clients("text");
    door.open_to_clients("Unknown");
    door.attempts(1);
    door.on_dead_letter(pause);
    on<Notes>(run_typed);
    on_message([release](context& c) { return run_script(c, {release, script_of_other_message(c)}); });
    on_timer(run);
    on_sealed([](context& c) { c.reply("sealed"); });
    on_online([](context& c) { note(c, "+"); });
    on_offline([](context& c) { note(c, "-"); });
    on_dead_letter([release](context& c) { apologise(c, release); });
    if (release == "2")
      migrate<Notes, Length>(
          [](auto old, auto now) { now.setBytes(static_cast<std::uint32_t>(old.getText().size())); });
  }
};

const registration registered{
    []() -> const program& { return conformer_release(std::string(1, release_marker[sizeof release_marker - 2])); }};

} // namespace

std::string conformer::run_without_waits(context& c, script run) {
  for (auto step = run.next(); !step.is_null(); step = run.next())
    take_step(c, step, run);
  return run.last;
}

const program& conformer_release(const std::string& release) {
  static std::map<std::string, conformer_bot> all;
  return all.try_emplace(release, release).first->second;
}
