// Does with actors, tables and requests what a text says: "call a put k v". The same runs in worlds, on stages, on
// nodes and in benchmarks, and juggler.py says it in Python.
#include "juggler.capnp.h"

#include <fstream>
#include <signet/bot.hpp>

namespace {

using namespace std::chrono_literals;
using namespace signet::bots;
using juggler::Box, juggler::Note;

std::string next_word(std::string& text) {
  auto word = text.substr(0, text.find(' '));
  text.erase(0, word.size() + 1);
  return word;
}

std::string kind_in(std::string& key) { return key.starts_with("py:") ? (key.erase(0, 3), "pyjuggler/box") : "box"; }

/// Empty: no reply.
std::string act(context& c, const std::string& verb, const std::string& word, const std::string& rest) {
  const auto notes = c.table<Note>("notes");
  std::string out;
  if (verb == "add" || verb == "count") {
    auto box = c.state<Box>();
    box.setSum(box.getSum() + std::stoi(word));
    box.initPadding(rest.empty() ? 0 : static_cast<unsigned>(std::stoi(rest)));
    return verb == "add" ? std::to_string(box.getSum()) : "";
  }
  if (verb == "put")
    notes.put(word, c.user()).setText(rest);
  if (verb == "change")
    notes.change(std::stoi(word)).setText(std::string(1'000, 'y'));
  if (verb == "erase")
    notes.erase(word);
  for (int i = 0; (verb == "fill" || verb == "spawn") && i < std::stoi(rest); ++i)
    verb == "fill" ? notes.put(std::stoi(word) + i).setText(std::string(1'000, 'x'))
                   : c.tell("box", std::stoi(word) + i, rest.ends_with("sleep") ? "sleep" : "count 1");
  for (const auto& [key, note] : notes.after(rest, verb == "list" ? std::stoul(word) : 0))
    out += key.text() + "=" + note.getText().cStr() + " ";
  if (verb == "append") {
    const auto latest = c.object(signet::permalink::parse(word).value());
    c.send_version(c.user(), latest.version, latest.text + rest);
  }
  if (verb == "refuse")
    c.refuse(word);
  if (verb == "fail" && c.config("mended", "").empty())
    throw error{word + c.config("token", "")};
  if (verb == "effect")
    return c.effect(word, [] { return "done"; });
  if (verb == "http") {
    const auto answer = c.http(
        "service", {word, rest.empty() ? "GET" : "POST", {{"Authorization", c.config("token", "none")}}, rest, 2'000});
    return std::to_string(answer.status) + " " + answer.body;
  }
  if (verb == "clock") {
    const auto now = std::chrono::system_clock::now();
    return now == c.now() && std::time(nullptr) == now.time_since_epoch() / 1s ? "time of the turn" : "real time";
  }
  if (verb == "loop")
    c.send(c.bot(), "loop");
  if (verb == "misdirect")
    c.send(signet::permalink{{1}}, "to nobody");
  return verb == "list" ? out + "." : "";
}

dialogue obey(context& c) {
  std::string rest{c.text()};
  const auto verb = next_word(rest);
  auto word = next_word(rest);
  const auto kind = kind_in(word);
  if (verb == "call" || verb == "hurry")
    c.reply(co_await c.call(kind, word, rest, verb == "call" ? 24h : 1s));
  else if (verb == "ask")
    c.reply(co_await c.ask(word));
  else if (verb == "sleep")
    co_await c.sleep(24h);
  else if (verb == "steps")
    for (const char letter : word)
      c.reply(co_await c.run("echo", [&](const std::string&) { return rest + letter; }));
  else if (verb == "tell")
    c.tell(kind, word, rest);
  else if (const auto said = act(c, verb, word, rest); !said.empty())
    c.reply(said);
}

} // namespace

SIGNET_BOT(juggler) {
  attempts(2);
  retry_for(2h);
  on_text(obey);
  on_message([](context& c) {
    if (c.message().file.is_zero())
      return;
    std::ifstream file{c.file(), std::ios::binary};
    const std::string content{std::istreambuf_iterator<char>{file}, {}};
    c.reply_file("reversed " + c.file_name(), std::string{content.rbegin(), content.rend()});
  });
  on_dead_letter([](context& c) { c.reply("sorry"); });
  actor_kind("box").on_text(obey);
  actor_kind("box").open_to("pyjuggler");
}
