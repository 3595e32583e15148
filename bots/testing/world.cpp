#include "context_parts.hpp"
#include "client_rules.hpp"
#include "node.hpp"

#include <algorithm>

namespace signet::testing {
namespace {

std::vector<const bots::program*> listed(std::initializer_list<std::reference_wrapper<const bots::program>> bots) {
  std::vector<const bots::program*> out;
  for (const auto& each : bots)
    out.push_back(&each.get());
  if (out.empty())
    throw failure{"a test environment needs at least one bot"};
  return out;
}

std::string describe(const received& message) {
  constexpr std::size_t shown = 200;
  const auto text = message.text();
  const auto kind = message.type == "text" ? std::string{"the text"} : "a message of type " + message.type + ":";
  return kind + " \"" + std::string{text.substr(0, shown)} + (text.size() > shown ? "…\"" : "\"");
}

/// `kind` may be BOT/KIND; otherwise it is one of `usual`.
conversation& find_actor(node& in, bot_at_work& usual, std::string_view kind, const bots::typed_key& key) {
  const auto end = kind.find('/');
  return in.actor(end == std::string_view::npos ? usual : in.bot(kind.substr(0, end)), std::string{kind.substr(end + 1)} + "/" + key.encoded());
}

} // namespace

// ---- person ----------------------------------------------------------------------------------------------------------

void person::sends(std::string_view type, std::string_view body, std::string_view content_type) {
  bots::outgoing message;
  message.to = bot_;
  message.type = type;
  message.content_type = content_type;
  message.body = to_bytes(as_bytes(body));
  node_.send(id_, bot_, std::move(message));
}

void person::sends(const bots::any_object& value, const bots::object_type& type) {
  const auto body = bots::write_object(value, type, bots::content_type_json);
  sends(bots::name_of(type), as_text(body), bots::content_type_json);
}

void person::sends_file(std::string_view name, std::string_view content) { node_.send(id_, bot_, node_.attachments.put(name, content), 0); }

std::string person::got_file() {
  const auto came = next("a file");
  if (came.type != "signet.file")
    throw failure{name_ + " expects a file but received the " + came.type + " " + std::string{came.text()}};
  return node_.attachments.content_of(came.body);
}

void person::connects() { node_.connect(id_, 1); }
void person::disconnects() { node_.connect(id_, -1); }

received person::got_message() { return next("a message"); }

received person::next(const std::string& expected) {
  node_.settle();
  auto& inbox = node_.inbox(id_, bot_);
  if (inbox.empty()) {
    const auto trouble = node_.trouble_of(id_, bot_);
    throw failure{name_ + " expects " + expected + " of " + node_.name_of(bot_) + ", but received nothing" +
                  (trouble.empty() ? "" : "; " + trouble)};
  }
  auto out = std::move(inbox.front());
  inbox.pop_front();
  return out;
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
  node_.settle();
  if (const auto& inbox = node_.inbox(id_, bot_); !inbox.empty())
    throw failure{name_ + " expects no more messages from " + node_.name_of(bot_) + " but received " + describe(inbox.front())};
}

std::string person::query(std::string_view name, std::string_view text) { return query(name, "user", id_, text); }

std::string person::query(std::string_view name, std::string_view kind, const bots::typed_key& key, std::string_view text) {
  const auto& actor = find_actor(node_, *node_.find_bot(bot_), kind, key);
  const auto has_name = [&](const std::string& client) { return client == name_; };
  const auto refusal = bots::check_client(node_.find_bot(actor.bot)->program->manifest(), {kind.substr(kind.find('/') + 1), name}, has_name);
  if (refusal && actor.user != id_)
    throw failure{refusal->sentence};
  return node_.reply_to_query(actor, name, text, id_);
}

// ---- world -----------------------------------------------------------------------------------------------------------

world::world(const bots::program& bot, std::uint64_t seed) : world{{std::cref(bot)}, seed} {}
world::world(std::initializer_list<std::reference_wrapper<const bots::program>> bots, std::uint64_t seed)
  : world{std::make_unique<node>(listed(bots), seed)} {}
world::world(std::unique_ptr<node> of) : node_{std::move(of)} {}
world::~world() = default;

person& world::user(std::string_view name, std::string_view bot) {
  const auto& talks_with = node_->bot(bot).id;
  for (const auto& known : people_)
    if (known->name_ == name && known->bot_ == talks_with)
      return *known;
  for (const auto& each : node_->bots())
    if (each.name == name)
      throw failure{std::string{name} + " is the name of a bot in this test environment; choose another name for the person"};
  const auto id = node_->know(name);
  return *people_.emplace_back(new person{*node_, std::string{name}, id, talks_with});
}

const permalink& world::bot(std::string_view name) const { return node_->bot(name).id; }

time_point world::now() const { return time_point{milliseconds{node_->now_ms()}}; }
void world::advance(milliseconds by) {
  if (by < milliseconds{0})
    throw failure{"cannot advance time by a negative duration"};
  node_->advance(static_cast<std::uint64_t>(by.count()));
}
void world::settle() { node_->settle(); }

void world::crash_everything() { node_->crash(); }
void world::deploys(const bots::program& next, std::string_view in_place_of) { node_->bot(in_place_of).program = &next; }
void world::moves(std::string_view bot) { node_->move_invocations(node_->bot(bot)); }
void world::erases(const person& who) { node_->erase(who.id()); }

std::string world::query(std::string_view name, std::string_view kind, const bots::typed_key& key, std::string_view text) {
  return node_->reply_to_query(find_actor(*node_, node_->bot({}), kind, key), name, text, {});
}
std::string world::query(std::string_view name, const person& of, std::string_view text) {
  return query(name, node_->name_of(of.bot_) + "/user", of.id(), text);
}

void world::cancel(std::string_view kind, const bots::typed_key& key) {
  node_->settle();
  node_->cancel(find_actor(*node_, node_->bot({}), kind, key));
}
void world::cancel(const person& of) { cancel(node_->name_of(of.bot_) + "/user", of.id()); }

void world::answers(std::string_view effect, std::string answer) {
  answers(effect, [answer = std::move(answer)](const std::string&) { return answer; });
}
void world::answers(std::string_view effect, std::function<std::string(const std::string&)> service) {
  node_->effects[std::string{effect}].service = std::move(service);
}
void world::fails(std::string_view effect, std::uint32_t times) { node_->effects[std::string{effect}].failures = times; }
void world::away(std::string_view effect, milliseconds time) {
  node_->effects[std::string{effect}].away_until_ms = node_->now_ms() + static_cast<std::uint64_t>(time.count());
}

void world::serves(std::string_view effect, std::function<bots::http_response(const bots::http_request&)> server) {
  node_->effects[std::string{effect}].server = std::move(server);
}

void world::configures(std::string_view name, std::string_view text, std::string_view bot) { node_->bot(bot).config[std::string{name}] = text; }

std::vector<std::pair<bots::typed_key, bots::any_object>> world::remembered(std::string_view kind, const bots::typed_key& key,
                                                                            std::string_view table, const bots::object_type& type) {
  node_->settle();
  const auto& actor = find_actor(*node_, node_->bot({}), kind, key);
  const auto& bot = *node_->find_bot(actor.bot);
  std::vector<std::pair<bots::typed_key, bots::any_object>> out;
  if (table.empty())
    out.emplace_back(key, open_as(actor.state, type, bot.program->inside()));
  for (const auto& [name, row] : actor.rows)
    if (name.starts_with(std::string{table} + "/"))
      out.emplace_back(bots::typed_key::decode(name.substr(table.size() + 1)), open_as(row.value, type, bot.program->inside()));
  return out;
}

std::vector<std::string> world::calls(std::string_view effect) const {
  const auto found = node_->effects.find(effect);
  return found == node_->effects.end() ? std::vector<std::string>{} : found->second.keys;
}

std::vector<dead_letter> world::dead_letters() {
  node_->settle();
  std::vector<dead_letter> out;
  for (const auto& bot : node_->bots())
    out.insert(out.end(), bot.letters.begin(), bot.letters.end());
  return out;
}
void world::retry(std::uint64_t letter, std::string_view bot) { node_->retry(node_->bot(bot), letter); }
void world::drop(std::uint64_t letter, std::string_view bot) { node_->drop(node_->bot(bot), letter); }

} // namespace signet::testing
