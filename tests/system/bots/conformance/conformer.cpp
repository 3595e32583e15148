// The bot of the conformance suite. Each text is a script: a JSON list of steps. conformer.py does the same in Python,
// and lists the steps.
#include "conformer.hpp"

#include "conformer.capnp.h"

#include <deque>
#include <fstream>
#include <nlohmann/json.hpp>

namespace {

using namespace signet::bots;
using conformer::Length, conformer::Notes;
using nlohmann::json;

/// The suite changes the last character in a copy of the program.
const volatile char release_marker[] = "conformer release 1";

/// The local variables of a script.
struct script {
  std::string release;
  std::deque<json> steps;
  std::string last{};
  std::optional<Notes::Builder> held{};

  script(std::string of, std::string_view text)
      : release{std::move(of)}, steps(json::parse(text).get<std::deque<json>>()) {}

  /// Loops and conditions are expanded here. Null: the script has ended.
  json next() {
    while (!steps.empty()) {
      json step = std::move(steps.front());
      steps.pop_front();
      if (step[0] != "only" && step[0] != "repeat")
        return step;
      for (auto number = step[0] == "repeat" ? step[1].get<std::size_t>() : std::size_t{step[1] == release}; number > 0;
           --number)
        steps.push_front(numbered(step[2], number));
    }
    return {};
  }

  static json numbered(json step, std::size_t number) {
    if (step.size() > 1 && step[1] == "#")
      step[1] = std::to_string(number);
    return step;
  }
};

void note(context& c, const std::string& text) {
  auto notes = c.state<Notes>();
  notes.setText(notes.getText().cStr() + text);
}

typed_key key_of(const json& key) {
  if (key.is_array())
    return key.size() == 1 ? key_of(key[0]) : typed_key{key_of(key[0]), key_of(key[1])};
  return key.is_string() ? typed_key{key.get<std::string>()} : typed_key{key.get<std::int64_t>()};
}

signet::permalink person_of(const json& hex) { return signet::permalink::parse(hex.get<std::string>()).value(); }

json options_of(const json& step) { return step.size() > 3 ? step[3] : json::object(); }

parcel mail_of(context& c, const json& step) {
  const auto text = step[2].dump();
  const auto mail =
      options_of(step).value("typed", false) ? c.make<Notes>([&](auto notes) { notes.setText(text); }) : parcel{text};
  return options_of(step).value("impersonal", false) ? context::impersonal(mail) : mail;
}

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

void take_step(context& c, const json& step, script& run) {
  const std::string verb = step[0];
  const auto text = step.size() > 1 && step[1].is_string() ? step[1].get<std::string>() : run.last;
  if (verb == "tell")
    c.tell(options_of(step).value("kind", "box"), key_of(step[1]), mail_of(c, step));
  else if (verb == "tell_last")
    c.tell("box", text, json::array({json::array({"note", run.last})}).dump());
  else if (verb == "remind")
    c.remind(text, milliseconds{step[2].get<std::int64_t>()}, step[3].dump());
  else if (verb == "cancel")
    c.cancel(text);
  else if (verb == "refuse")
    c.refuse(text);
  else if (verb == "fail")
    throw error{text};
  else if (!use_messages(c, verb, text, step) && !use_table(c, verb, step, run.last) &&
           !use_state(c, verb, text, run) && !use_inputs(c, verb, text, step, run))
    throw error{"unknown step " + verb};
}

dialogue run_script(context& c, script run) {
  for (auto step = run.next(); !step.is_null(); step = run.next()) {
    if (step[0] == "ask") {
      run.last = co_await c.ask("Text?");
    } else if (step[0] == "ask_typed") {
      const auto answer = co_await c.ask<Length>("Length?");
      c.validate(answer.getBytes() > 0, "More than none.");
      run.last = std::to_string(answer.getBytes());
    } else if (step[0] == "call" || step[0] == "try") {
      const auto options = options_of(step);
      const auto kind = options.value("kind", "box");
      const auto key = key_of(step[1]);
      const auto mail = mail_of(c, step);
      const milliseconds within{options.value("within_ms", 600'000)};
      try {
        if (options.value("typed", false))
          run.last = (co_await c.call<Notes>(kind, key, mail, within)).getText().cStr();
        else
          run.last = co_await c.call(kind, key, mail, within);
      } catch (const call_failed& why) {
        if (step[0] == "call")
          throw;
        run.last = std::string{why.late ? "late: " : "failed: "} + why.what();
      }
    } else {
      take_step(c, step, run);
    }
  }
}

void answer_other_message(context& c) {
  if (c.message().type != "signet.file")
    return c.reply("other: " + c.message().type);
  std::ifstream file{c.file(), std::ios::binary};
  c.reply(c.file_name() + ": " + std::string{std::istreambuf_iterator<char>{file}, {}});
}

void apologise(context& c, const std::string& release) {
  if (c.failure().starts_with("[["))
    for (script run{release, c.failure()}; !run.steps.empty();)
      take_step(c, run.next(), run);
  c.reply("sorry: " + c.failure().substr(0, 3));
}

class conformer_bot final : public program {
public:
  explicit conformer_bot(const std::string& release) : program{release == "p" ? "partner" : "conformer"} {
    const auto run = [release](context& c) { return run_script(c, {release, c.text()}); };
    const auto run_typed = [release](context& c, Notes::Reader notes) {
      return run_script(c, {release, notes.getText().cStr()});
    };
    version(release);
    attempts(2);
    retry_for(std::chrono::hours{1});
    on_text(run);
    auto& box = actor_kind("box");
    box.on_text(run);
    box.on_timer(run);
    box.on<Notes>(run_typed);
    box.open_to(release == "p" ? "conformer" : "partner");
    if (release == "p")
      return;
    auto& brief = actor_kind("brief");
    brief.on_text(run);
    brief.attempts(1);
    brief.retry_for(std::chrono::seconds{1});
    brief.on_dead_letter(skip);
    on<Notes>(run_typed);
    on_message(answer_other_message);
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

const program& conformer_release(const std::string& release) {
  static std::map<std::string, conformer_bot> all;
  return all.try_emplace(release, release).first->second;
}
