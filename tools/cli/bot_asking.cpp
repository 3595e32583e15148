#include "tools/cli/bot_asking.hpp"

#include "messages/entries/entries.hpp"
#include "signet/table.hpp"
#include "tools/cli/ask_node.hpp"
#include "tools/cli/bot_program.hpp"

#include <charconv>
#include <iostream>

namespace signet::cli::of_bots {

using nlohmann::json;

result<json> ask(const bot_flags& flags, json what) {
  if (!flags.bot.empty())
    what["bot"] = flags.bot;
  return ask_node(flags.data, "/bots", what.dump());
}

int answer(const bot_flags& flags, const common_flags& common, json what,
           const std::function<void(const json&)>& show) {
  auto said = ask(flags, std::move(what));
  if (!said)
    return report(said.error(), common);
  if (common.json)
    print(*said);
  else
    show(*said);
  return exit_good;
}

std::string text(const json& from, const char* key) {
  const auto found = from.find(key);
  return found != from.end() && found->is_string() ? harmless(found->get<std::string>()) : "";
}
std::uint64_t number(const json& from, const char* key) {
  const auto found = from.find(key);
  return found != from.end() && found->is_number_unsigned() ? found->get<std::uint64_t>() : 0;
}

CLI::App* add_subcommand(CLI::App& to, bot_flags& flags, invocation& call, const char* name, const char* help,
                         const std::string& shown, std::function<int()> run) {
  auto* out = to.add_subcommand(name, help);
  out->add_option("--data", flags.data, "data directory of a running node of this machine")
      ->capture_default_str()
      ->option_text("DIR");
  add_json(*out, call);
  example(*out, shown);
  out->callback([run = std::move(run), &call] { call.code = run(); });
  return out;
}

namespace {

/// A part of a key that is the encoding of a number, in decimal digits. Nothing: it is a text.
std::optional<std::string> number_in_key(std::string_view part) {
  const auto digits = part.substr(part.starts_with('-') ? 1 : 0);
  std::uint64_t bits = 0;
  std::from_chars(digits.data(), digits.data() + digits.size(), bits);
  if (part == bots::typed_key{bits}.encoded())
    return std::to_string(bits);
  const auto with_sign = static_cast<std::int64_t>(bits);
  return part == bots::typed_key{with_sign}.encoded() ? std::optional{std::to_string(with_sign)} : std::nullopt;
}

/// Appends the encoding of the number at `at`, and returns its end. Null: there is none of this type.
template <class Number>
const char* encode_number(const char* at, const char* end, std::string& to) {
  Number whole = 0;
  const auto read = std::from_chars(at, end, whole);
  if (read.ec != std::errc{})
    return nullptr;
  to += bots::typed_key{whole}.encoded();
  return read.ptr;
}

} // namespace

std::string readable_key(std::string_view encoded) {
  std::string out;
  for (std::size_t at = 0, end = 0; at <= encoded.size(); at = end + 1) {
    end = std::min(encoded.find_first_of("\t/", at), encoded.size());
    const auto part = encoded.substr(at, end - at);
    if (const auto whole = number_in_key(part))
      out += "#" + *whole;
    else
      for (const char c : part)
        out.append(c == ',' || c == '#' || c == '\\' ? "\\" : "").push_back(c);
    out += end == encoded.size() ? "" : encoded[end] == '/' ? "/" : ",";
  }
  return out;
}

std::string encoded_key(std::string_view readable) {
  std::string out;
  for (const char *at = readable.data(), *end = at + readable.size(); at < end; ++at) {
    const auto encode = at + 1 < end && at[1] == '-' ? encode_number<std::int64_t> : encode_number<std::uint64_t>;
    if (const auto* after = *at == '#' ? encode(at + 1, end, out) : nullptr)
      at = after - 1;
    else
      out += *at == '\\' && at + 1 < end ? *++at : *at == ',' ? '\t' : *at;
  }
  return out;
}

result<bytes> load_program(const bot_flags& flags) {
  for (bytes out;;) {
    const auto said = ask(flags, {{"do", "program"}, {"part", out.size() / program_part_bytes}});
    if (!said)
      return tl::make_unexpected(said.error());
    const auto part = from_base64url(said->value("data", "")).value_or(bytes{});
    append(out, part);
    if (part.size() < program_part_bytes)
      return out;
  }
}

namespace {

/// What a C++ bot remembers is Cap'n Proto, and only its program knows the fields. That is loaded once.
result<json> ask_program(const bot_flags& flags, const json& state, result<bytes>& program) {
  if (program && program->empty())
    program = load_program(flags);
  return program.and_then(
      [&](const bytes& file) { return show_state(file, from_base64url(state.value("$bytes", "")).value_or(bytes{})); });
}

/// Fields in place of bytes; if that cannot be, "unreadable" says why.
void show_fields(const bot_flags& flags, json& conversation, result<bytes>& program) {
  const auto state = conversation.value("state", json());
  if (!state.is_object() || !state.contains("$bytes"))
    return;
  const auto shown =
      conversation.contains("shown") ? result<json>{conversation["shown"]} : ask_program(flags, state, program);
  conversation.erase("shown");
  if (!shown || shown->contains("unreadable")) {
    conversation["unreadable"] = shown ? text(*shown, "unreadable") : shown.error().context;
    return;
  }
  conversation["state"] = shown->value("fields", json());
  conversation["state_type"] = shown->value("type", json());
  conversation["waits_for"] = shown->value("waits_for", json());
}

void show_conversation(const json& what) {
  std::cout << "turn " << number(what, "turn") << "  " << text(what, "status") << "  waiting messages "
            << number(what, "waiting");
  if (const auto attempts = number(what, "attempts"); attempts > 0)
    std::cout << "  failed attempts " << attempts;
  if (what.contains("letter"))
    std::cout << "  stopped by dead letter " << number(what, "letter");
  std::cout << "\n";
  for (const auto& timer : what.value("timers", json::array()))
    std::cout << "  timer " << text(timer, "name") << "  due " << utc_text(number(timer, "due_ms")) << "\n";
  if (what.contains("tables"))
    std::cout << "  tables " << harmless(what["tables"].dump()) << "\n";
  if (what.contains("calls"))
    std::cout << "  waits for the answer of " << harmless(readable_key(what.value("calls", ""))) << "\n";
  else if (const auto awaited = text(what, "waits_for"); !awaited.empty())
    std::cout << "  waits for an answer of type " << awaited << "\n";
  if (const auto release = what.value("invocation", json::object()).value("pinned_to", json()); !release.is_null())
    std::cout << "  pinned to release " << release << "\n";
  const auto type = text(what, "state_type"), unreadable = text(what, "unreadable");
  std::cout << "  state " << type << (type.empty() ? "" : " ") << harmless(what.value("state", json()).dump())
            << (unreadable.empty() ? "" : "  not readable: " + unreadable) << "\n";
  for (const auto& row : what.value("rows", json::array()))
    std::cout << "  row " << text(row, "key") << "  " << harmless(row["state"].dump())
              << (row["about"].is_null() ? "" : "  about " + text(row, "about")) << "\n";
}

} // namespace

int show_one(const bot_flags& flags, const permalink& who, const common_flags& common) {
  auto said =
      ask(flags,
          {{"do", "conversation"}, {"user", who.hex()}, {"table", flags.table}, {"after", encoded_key(flags.after)}});
  if (!said)
    return report(said.error(), common);
  result<bytes> program;
  show_fields(flags, *said, program);
  if (const auto awaited = said->value("invocation", json::object()).value("waits_for", json()); !awaited.is_null())
    (*said)["waits_for"] = awaited;
  if (said->contains("rows"))
    for (auto& row : (*said)["rows"]) {
      row["key"] = readable_key(row.value("key", ""));
      show_fields(flags, row, program);
    }
  if (common.json)
    print(*said);
  else
    show_conversation(*said);
  return exit_good;
}

} // namespace signet::cli::of_bots
