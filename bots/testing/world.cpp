#include "actor_json.hpp"
#include "context_parts.hpp"
#include "environment.hpp"
#include "signet/turn_json.hpp"

namespace signet::testing {
namespace {

std::string describe(const received& message) {
  constexpr std::size_t shown = 200;
  const auto text = message.text();
  const auto kind = message.type == "text" ? std::string{"the text"} : "a message of type " + message.type + ":";
  return kind + " \"" + std::string{text.substr(0, shown)} + (text.size() > shown ? "…\"" : "\"");
}

received read_message(const json& message) {
  bots::json_fields fields{message, "message"};
  const auto link_in = [&](const char* name) { return fields.find_id<link>(name).value_or(link{}); };
  return {link_in("link"), link_in("thread"), link_in("reply_to"), fields.get_text("type"), fields.get_text("content_type"), fields.body(),
          fields.find_id<digest>("file").value_or(digest{})};
}

json with_body(json arguments, std::string_view body) {
  bots::write_body(arguments, as_bytes(body));
  return arguments;
}

/// `kind` may be BOT/KIND; otherwise it is one of `usual`.
json address_of(const deployed_bot& usual, std::string_view kind, const bots::typed_key& key) {
  const auto end = kind.find('/');
  return {{"bot", end == std::string_view::npos ? usual.name : kind.substr(0, end)}, {"actor", std::string{kind.substr(end + 1)} + "/" + key.encoded()}};
}

std::string run_query(environment& in, json address, std::string_view name, std::string_view text) {
  address["name"] = name;
  const auto reply = in.command("query", with_body(std::move(address), text));
  if (reply.at("is_refused"))
    throw bots::call_failed{reply.at("text"), false};
  return reply.at("text");
}

/// Gives a handler a state of its own, so that the SDK stores it as it does in a turn.
class state_writer final : public bots::program {
public:
  explicit state_writer(const handler& write) : program{"state"} { on_text(write); }
};

std::optional<std::string> find_failure(world& in, const std::function<void(world&)>& scenario) {
  try {
    scenario(in);
    return std::nullopt;
  } catch (const std::exception& why) {
    return why.what();
  } catch (...) {
    return "an exception that is not a std::exception";
  }
}

} // namespace

// ---- person ----------------------------------------------------------------------------------------------------------

struct person::command {
  static json give(const person& who, std::string_view name, json arguments) {
    arguments.emplace("person", who.name_);
    arguments.emplace("bot", who.bot_);
    return who.environment_.command(name, std::move(arguments));
  }
};

void person::sends(std::string_view type, std::string_view body, std::string_view content_type) {
  command::give(*this, "send", with_body({{"type", type}, {"content_type", content_type}}, body));
}

void person::sends(const bots::any_object& value, const bots::object_type& type) {
  const auto body = bots::write_object(value, type, bots::content_type_json);
  sends(bots::name_of(type), as_text(body), bots::content_type_json);
}

void person::sends_file(std::string_view name, std::string_view content) { command::give(*this, "send_file", with_body({{"name", name}}, content)); }

void person::requests(std::string_view kind, const bots::typed_key& key, std::string_view body, std::string_view type, const bots::text_map& headers) {
  auto arguments = address_of(environment_.bot(bot_), kind, key);
  arguments.update({{"type", type}, {"headers", headers}});
  command::give(*this, "request", with_body(std::move(arguments), body));
}

void person::uses_callback(std::string_view url, std::string_view body) { command::give(*this, "use_callback", with_body({{"url", url}}, body)); }

std::string person::got_file() {
  const auto came = next("a file");
  if (came.type != "signet.file")
    throw failure{name_ + " expects a file but received the " + came.type + " " + std::string{came.text()}};
  const auto content = command::give(*this, "read_file", {{"file", came.file.hex()}});
  return std::string{as_text(bots::json_fields{content, "file"}.body())};
}

void person::connects() { command::give(*this, "connect", {{"devices", 1}}); }
void person::disconnects() { command::give(*this, "connect", {{"devices", -1}}); }

received person::got_message() { return next("a message"); }

received person::next(const std::string& expected) {
  const auto came = command::give(*this, "take", {{"count", 1}});
  if (came.empty())
    throw failure{name_ + " expects " + expected + " of " + bot_ + ", but received nothing" + command::give(*this, "trouble", {}).get<std::string>()};
  return read_message(came.front());
}

bots::any_object person::got(const bots::object_type& type) {
  const auto message = got_message();
  const auto wanted = bots::name_of(type);
  if (message.type != wanted)
    throw failure{name_ + " expects a message of type " + wanted + " but received " + describe(message)};
  auto value = bots::read_object(message.body, type, message.content_type);
  if (!value)
    throw failure{name_ + " cannot read as " + wanted + ": " + describe(message)};
  return *std::move(value);
}

std::string person::got_text() {
  const auto message = got_message();
  if (message.type != "text")
    throw failure{name_ + " expects a text but received " + describe(message)};
  return std::string{message.text()};
}

void person::got(std::string_view text) {
  const auto message = next("the text \"" + std::string{text} + "\"");
  if (message.type != "text" || message.text() != text)
    throw failure{name_ + " expects the text \"" + std::string{text} + "\" but received " + describe(message)};
}

void person::got_nothing() {
  if (const auto came = command::give(*this, "take", {{"count", 1}, {"peek", true}}); !came.empty())
    throw failure{name_ + " expects no more messages from " + bot_ + " but received " + describe(read_message(came.front()))};
}

std::string person::query(std::string_view name, std::string_view text) { return query(name, "user", id_, text); }

std::string person::query(std::string_view name, std::string_view kind, const bots::typed_key& key, std::string_view text) {
  auto address = address_of(environment_.bot(bot_), kind, key);
  address["person"] = name_;
  return run_query(environment_, std::move(address), name, text);
}

// ---- world -----------------------------------------------------------------------------------------------------------

world::world(const bots::program& bot, std::uint64_t seed) : world{{std::cref(bot)}, seed} {}
world::world(std::initializer_list<std::reference_wrapper<const bots::program>> bots, std::uint64_t seed)
  : world{std::make_unique<environment>(bots, seed)} {}
world::world(std::unique_ptr<environment> of) : environment_{std::move(of)} {}
world::~world() = default;

person& world::user(std::string_view name, std::string_view bot) {
  const auto& talks_with = environment_->bot(bot).name;
  for (const auto& known : people_)
    if (known->name_ == name && known->bot_ == talks_with)
      return *known;
  if (environment_->has_bot(name))
    throw failure{std::string{name} + " is the name of a bot in this test environment; choose another name for the person"};
  const std::string id = environment_->command("user", {{"person", name}, {"bot", talks_with}});
  return *people_.emplace_back(new person{*environment_, std::string{name}, permalink::parse(id).value(), talks_with});
}

const permalink& world::bot(std::string_view name) const { return environment_->bot(name).id; }

time_point world::now() const { return environment_->now; }
void world::advance(milliseconds by) { environment_->command("advance", {{"ms", by.count()}, {"settles", true}}); }
void world::settle() { environment_->command("settle"); }

void world::crash_everything() { environment_->command("crash"); }
void world::deploys(const bots::program& next, std::string_view in_place_of) { environment_->deploy(environment_->bot(in_place_of), next); }
void world::moves(std::string_view bot, release_options options) {
  environment_->command("move", {{"bot", environment_->bot(bot).name}, {"force", options.force}});
}
void world::erases(const person& who) { environment_->command("erase", {{"person", who.name()}}); }

std::string world::query(std::string_view name, std::string_view kind, const bots::typed_key& key, std::string_view text) {
  return run_query(*environment_, address_of(environment_->bot({}), kind, key), name, text);
}
std::string world::query(std::string_view name, const person& of, std::string_view text) { return query(name, of.bot_ + "/user", of.id(), text); }

void world::cancel(std::string_view kind, const bots::typed_key& key) { environment_->command("cancel", address_of(environment_->bot({}), kind, key)); }
void world::cancel(const person& of) { cancel(of.bot_ + "/user", of.id()); }

void world::answers(std::string_view effect, std::string answer) {
  answers(effect, [answer = std::move(answer)](const std::string&) { return answer; });
}
void world::answers(std::string_view effect, std::function<std::string(const std::string&)> service) {
  environment_->stubs[std::string{effect}].answer = std::move(service);
}
void world::fails(std::string_view effect, std::uint32_t times) { environment_->stubs[std::string{effect}].failures = times; }
void world::away(std::string_view effect, milliseconds time) { environment_->stubs[std::string{effect}].away_until = now() + time; }

void world::serves(std::string_view effect, std::function<bots::http_response(const bots::http_request&)> server) {
  environment_->stubs[std::string{effect}].server = std::move(server);
}

void world::configures(std::string_view name, std::string_view text, std::string_view bot) {
  auto& configured = environment_->bot(bot);
  configured.config[std::string{name}] = text;
  environment_->send_config(configured);
}

std::vector<std::pair<bots::typed_key, bots::any_object>> world::remembered(std::string_view kind, const bots::typed_key& key,
                                                                            std::string_view table, const bots::object_type& type) {
  auto address = address_of(environment_->bot({}), kind, key);
  const auto& declared = environment_->bot(address["bot"].get<std::string>()).current->inside();
  std::vector<std::pair<bots::typed_key, bots::any_object>> out;
  if (table.empty()) {
    out.emplace_back(key, open_as(bots::state_from_json(environment_->command("state", address)), type, declared));
    return out;
  }
  address["table"] = table;
  for (const auto& row : environment_->command("rows", address))
    out.emplace_back(bots::typed_key::decode(row.at(0).get<std::string>()), open_as(bots::state_from_json(row.at(1)), type, declared));
  return out;
}

void world::write_state(std::string_view kind, const bots::typed_key& key, const bots::handler& write) {
  bots::turn_request request;
  std::get<bots::message_arrived>(request.cause).type = "text";
  const auto result = run_turn(state_writer{write}, request);
  check(!result.error, "cannot set the state: " + result.error.value_or(""));
  auto address = address_of(environment_->bot({}), kind, key);
  address["state"] = bots::state_to_json(result.state.value_or(bots::state_value{}));
  environment_->command("set_state", address);
}

std::vector<std::string> world::calls(std::string_view effect) const { return environment_->keys_of_calls[std::string{effect}]; }

std::vector<dead_letter> world::dead_letters() {
  std::vector<dead_letter> out;
  for (const auto& each : environment_->command("dead_letters"))
    out.push_back({each.at("number"), each.at("bot"), each.at("owner"), bots::read_request(each.at("request").get<std::string>()).cause,
                   each.at("error"), each.at("attempts"), each.at("trace")});
  std::ranges::stable_sort(out, {}, [&](const dead_letter& each) { return &environment_->bot(each.bot); });
  return out;
}
void world::retry(std::uint64_t letter, std::string_view bot, release_options options) {
  environment_->command("retry", {{"letter", letter}, {"bot", environment_->bot(bot).name}, {"force", options.force}});
}
void world::drop(std::uint64_t letter, std::string_view bot) { environment_->command("drop", {{"letter", letter}, {"bot", environment_->bot(bot).name}}); }
void world::cancel_letter(std::uint64_t letter, std::string_view bot) {
  environment_->command("cancel_letter", {{"letter", letter}, {"bot", environment_->bot(bot).name}});
}

void world::check_replay() { environment_->command("check_replay", {{"with_results", true}}); }

void world::explore(std::uint32_t runs, const std::function<void(world&)>& scenario) { explore_from(environment_->seed, runs, scenario); }
void world::repeat(std::uint64_t seed, const std::function<void(world&)>& scenario) { explore_from(seed, 1, scenario); }

void world::explore_from(std::uint64_t seed, std::uint32_t runs, const std::function<void(world&)>& scenario) {
  auto run = environment_->command("explore", {{"seed", seed}, {"runs", runs}});
  while (run.contains("world")) {
    json outcome{{"run", run["world"]}};
    world in{std::make_unique<environment>(*environment_, run)};
    if (const auto error = find_failure(in, scenario))
      outcome["error"] = *error;
    run = environment_->command("end_run", std::move(outcome));
  }
  if (!run.empty())
    throw failure{run["report"].get<std::string>() + "\n  To reproduce it, call repeat(" + run["seed"].dump() + ", scenario) in place of explore."};
}

} // namespace signet::testing
