// The bot of the conformance suite. Each text is a script: a JSON list of steps. conformer.py does the same in Python, and lists the steps.
#include "conformer.hpp"

#include "conformer.capnp.h"

#include <deque>
#include <nlohmann/json.hpp>

namespace {

using namespace signet::bots;
using conformer::Notes;
using nlohmann::json;

/// The suite changes the last character in a copy of the program.
const volatile char release_marker[] = "conformer release 1";

void note(context& c, const std::string& text) {
  auto notes = c.state<Notes>();
  notes.setText(notes.getText().cStr() + text);
}

parcel script_of(const json& step) {
  const parcel plain{step[2].dump()};
  return step.size() > 3 && step[3].value("impersonal", false) ? context::impersonal(plain) : plain;
}

std::string request(context& c, const json& step) {
  const auto answer = c.http(step[1].get<std::string>(), {.url = c.config("service") + step[3].get<std::string>(), .method = step[2], .body = step[4]});
  return std::to_string(answer.status) + " " + answer.body;
}

void use_table(context& c, const json& step, std::string& last) {
  const auto table = c.table<Notes>("notes");
  if (step[0] == "put")
    table.put(step[1].get<std::string>(), c.user()).setText(step[2].get<std::string>());
  else if (step[0] == "delete")
    table.erase(step[1].get<std::string>());
  else
    for (last.clear(); const auto& [key, row] : table.all())
      last += key.text() + "=" + row.getText().cStr() + " ";
}

void take_step(context& c, const json& step, const std::string& release, std::string& last) {
  const std::string verb = step[0];
  const auto text = step.size() > 1 && step[1].is_string() ? step[1].get<std::string>() : "";
  if (verb == "say")
    c.reply(step.size() > 1 ? text : last);
  else if (verb == "send")
    c.send(c.user(), step.size() > 1 ? text : last);
  else if (verb == "send_to")
    c.send(signet::permalink::parse(text).value(), "hello");
  else if (verb == "send_to_many")
    c.send_to_many({c.user(), signet::permalink::parse(text).value()}, "to all");
  else if (verb == "note")
    note(c, step.size() > 1 ? text : last);
  else if (verb == "notes")
    last = c.state<Notes>().getText().cStr();
  else if (verb == "forget")
    c.forget();
  else if (verb == "release")
    last = release;
  else if (verb == "setting")
    last = c.config(text, "unset");
  else if (verb == "has_user")
    last = c.user().is_zero() ? "nobody" : "somebody";
  else if (verb == "tell")
    c.tell("box", text, script_of(step));
  else if (verb == "tell_last")
    c.tell("box", text, json::array({json::array({"note", last})}).dump());
  else if (verb == "tell_kind")
    c.tell(text, "key", "[]");
  else if (verb == "put" || verb == "delete" || verb == "list")
    use_table(c, step, last);
  else if (verb == "remind")
    c.remind(text, milliseconds{step[2].get<std::int64_t>()}, step[3].dump());
  else if (verb == "cancel")
    c.cancel(text);
  else if (verb == "refuse")
    c.refuse(text);
  else if (verb == "fail")
    throw error{text};
  else if (verb == "http")
    last = request(c, step);
  else if (verb == "effect")
    last = c.effect(text, [&](const std::string&) { return "made by " + release; });
  else if (verb == "seal")
    c.seal(c.message().link);
  else if (verb == "version")
    c.send_version(c.user(), step[2] ? version_mark{signet::permalink::parse(text).value()} : c.object(signet::permalink::parse(text).value()).version, "new");
  else if (verb == "fill")
    last.assign(step[1].get<std::size_t>(), 'x');
}

dialogue run_script(context& c, std::string release) {
  std::deque<json> steps;
  for (const auto& step : json::parse(c.text()))
    steps.push_back(step);
  std::string last;
  while (!steps.empty()) {
    const json step = std::move(steps.front());
    steps.pop_front();
    if (step[0] == "only" || step[0] == "repeat") {
      steps.insert(steps.begin(), step[0] == "repeat" ? step[1].get<std::size_t>() : std::size_t{step[1] == release}, step[2]);
    } else if (step[0] == "call" || step[0] == "try") {
      const milliseconds within{step.size() > 3 ? step[3].value("within_ms", 600'000) : 600'000};
      const auto key = step[1].get<std::string>();
      const auto script = script_of(step);
      try {
        last = co_await c.call("box", key, script, within);
      } catch (const call_failed& why) {
        if (step[0] == "call")
          throw;
        last = std::string{why.late ? "late: " : "failed: "} + why.what();
      }
    } else {
      take_step(c, step, release, last);
    }
  }
}

class conformer_bot final : public program {
public:
  explicit conformer_bot(const std::string& release) : program{"conformer"} {
    const auto run = [release](context& c) { return run_script(c, release); };
    version(release);
    attempts(2);
    retry_for(std::chrono::hours{1});
    on_text(run);
    on_timer(run);
    on_sealed([](context& c) { c.reply("sealed"); });
    on_online([](context& c) { note(c, "+"); });
    on_offline([](context& c) { note(c, "-"); });
    on_dead_letter([](context& c) { c.reply("sorry: " + c.failure().substr(0, 3)); });
    actor_kind("box").on_text(run);
    actor_kind("box").on_timer(run);
  }
};

const registration registered{[]() -> const program& { return conformer_release(std::string(1, release_marker[sizeof release_marker - 2])); }};

} // namespace

const program& conformer_release(const std::string& release) {
  static std::map<std::string, conformer_bot> all;
  return all.try_emplace(release, release).first->second;
}
