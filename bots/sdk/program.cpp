// What a bot declares.
#include "context_parts.hpp"
#include "objects.hpp"
#include "signet/turn_json.hpp"


#include <cstdlib>
#include <typeinfo>

namespace signet::bots {
namespace {

void set(program::handler& hook, program::handler handle, const char* what) {
  if (hook)
    throw std::logic_error{std::string{"declared twice: "} + what};
  hook = std::move(handle);
}

template <class Map, class Key, class Value>
void add(Map& map, Key key, Value value, std::string_view what) {
  if (!map.emplace(std::move(key), std::move(value)).second)
    throw std::logic_error{"declared twice: " + std::string{what}};
}

} // namespace

const program::handler* program::parts::find_timer(std::string_view name) const {
  const auto own = timers.find(name);
  if (own != timers.end())
    return &own->second;
  return any_timer ? &any_timer : nullptr;
}

program::program(std::string_view name) : parts_{std::make_unique<parts>()} {
  parts_->manifest.name = name;
  check();
}
program::~program() = default;

/// As the node will judge it; better at once than at deployment.
void program::check() const { read_manifest(to_text(parts_->manifest)); }

const program_manifest& program::manifest() const { return parts_->manifest; }

void program::on_text(handler handle) { add(parts_->messages, "text", std::move(handle), "on_text"); }
void program::on_object(const object_type& type, handler handle) {
  add(parts_->messages, name_of(type), std::move(handle), "on<" + name_of(type) + ">");
}
void program::on_message(handler handle) { set(parts_->any_message, std::move(handle), "on_message"); }
void program::on_timer(std::string_view name, handler handle) {
  add(parts_->timers, std::string{name}, std::move(handle), "on_timer(\"" + std::string{name} + "\")");
}
void program::on_timer(handler handle) { set(parts_->any_timer, std::move(handle), "on_timer without a name"); }
void program::on_sealed(handler handle) { set(parts_->sealed, std::move(handle), "on_sealed"); }
void program::on_online(handler handle) {
  set(parts_->online, std::move(handle), "on_online");
  parts_->manifest.wants_presence = true;
}
void program::on_offline(handler handle) {
  set(parts_->offline, std::move(handle), "on_offline");
  parts_->manifest.wants_presence = true;
}

void program::on(query_name query, handler handle) {
  const auto name = query.text;
  if (name.find('/') != std::string_view::npos)
    throw std::invalid_argument{"the name of a query has 1 to 64 of a-z 0-9 - _"};
  add(parts_->queries, std::string{name}, std::move(handle), "on_query(\"" + std::string{name} + "\")");
  auto& whole = *parts_->whole;
  whole.manifest.queries.push_back((&whole == parts_.get() ? "" : parts_->manifest.name + "/") + std::string{name});
  read_manifest(to_text(whole.manifest));
}

void program::version(std::string_view text) {
  parts_->manifest.version = text;
  check();
}
void program::parallel(std::uint32_t turns) {
  parts_->manifest.parallel = turns;
  check();
}
void program::attempts(std::uint32_t max) {
  parts_->attempts = parts_->manifest.attempts_max = max;
  check();
}
void program::on_dead_letter(after_dead_letter then) { parts_->pause = parts_->manifest.pause_on_dead_letter = then == pause; }

void program::on_dead_letter(handler handle) {
  set(parts_->last_word, std::move(handle), "on_dead_letter");
  parts_->manifest.last_word = true;
}

void program::retry_for(milliseconds outage) { parts_->retry = outage; }

kind_of_actors& program::actor_kind(std::string_view name) {
  const auto [at, is_new] = parts_->kinds.try_emplace(std::string{name}, name);
  if (is_new)
    parts_->manifest.actors.emplace_back(name);
  parts_->manifest.last_word = true;  // who has called must hear of it
  at->second.parts_->whole = parts_.get();
  check();
  return at->second;
}

void kind_of_actors::open_to(std::string_view bot) { parts_->open_to.emplace_back(bot); }
void kind_of_actors::open_to_clients(std::string_view type_or_query) {
  parts_->whole->manifest.open_to_clients.push_back(parts_->manifest.name + "/" + std::string{type_or_query});
}
void kind_of_actors::open_to_clients(std::string_view type_or_query, const std::vector<std::string>& names) {
  if (names == std::vector<std::string>{"*"})
    return open_to_clients(type_or_query);
  auto& manifest = parts_->whole->manifest;
  auto& named = manifest.open_to_named_clients[parts_->manifest.name + "/" + std::string{type_or_query}];
  named.insert(named.end(), names.begin(), names.end());
  read_manifest(to_text(manifest));
}
void program::timeout(milliseconds of_a_turn) {
  parts_->manifest.turn_timeout_ms = static_cast<std::uint32_t>(of_a_turn.count());
  check();
}
void program::memory_mib(std::uint32_t max) {
  parts_->manifest.memory_mib = max;
  check();
}
void program::signatures() { parts_->manifest.wants_signatures = true; }

void program::network() { parts_->manifest.network = true; }

void program::add_migration(const object_type& from, const object_type& to, std::function<void(any_object&, any_object&)> move) {
  add(parts_->migrations, from.id, parts::migration{to, std::move(move)}, "migrate from " + name_of(from));
}

std::vector<program_getter>& registration::all() {
  static std::vector<program_getter> programs;  // here, because files declare bots before this one is initialised
  return programs;
}
registration::registration(program_getter get) { all().push_back(get); }

} // namespace signet::bots
