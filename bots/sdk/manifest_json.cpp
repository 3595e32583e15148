#include "signet/turn_json.hpp"

#include "actor_json.hpp"
#include "client_rules.hpp"

#include <algorithm>

namespace signet::bots {
namespace {

constexpr std::size_t manifest_bytes_max = 64 * 1024;
constexpr std::size_t version_bytes_max = 128;

bool is_name(std::string_view name) {
  return !name.empty() && name.size() <= 64 && std::all_of(name.begin(), name.end(), [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '-' || c == '_';
  });
}

std::uint32_t number(json_fields& fields, const char* name, std::uint32_t usual, std::uint32_t min, std::uint32_t max) {
  return static_cast<std::uint32_t>(fields.find_number(name, min, max).value_or(usual));
}

void check_opened(json_fields& fields, const char* field, const std::string& entry, const program_manifest& manifest) {
  const auto slash = entry.find('/');
  if (slash == std::string::npos || slash + 1 == entry.size() || std::ranges::count(manifest.actors, entry.substr(0, slash)) == 0)
    fields.refuse(field, "has an entry that is not KIND/TYPE or KIND/QUERY with a declared kind");
}

void read_named_clients(json_fields& fields, program_manifest& into) {
  constexpr auto field = "open_to_named_clients";
  const auto* entries = fields.find(field);
  if (entries == nullptr)
    return;
  if (!entries->is_object() || entries->empty())
    fields.refuse(field, "is not an object with at least one entry");
  for (const auto& item : entries->items()) {
    const auto& entry = item.key();
    check_opened(fields, field, entry, into);
    if (std::ranges::count(into.open_to_clients, entry) > 0)
      fields.refuse(field, "names clients for " + entry + ", which is also open to everybody");
    auto& names = into.open_to_named_clients[entry];
    each(&item.value(), field, [&](const json& name) {
      if (!name.is_string() || !is_client_name(name.get<std::string>()))
        fields.refuse(field, "gives " + entry + " a client whose name is not " + std::string{client_name_rule});
      names.push_back(name.get<std::string>());
    });
  }
}

void read_state_versions(json_fields& fields, program_manifest& into) {
  constexpr auto field = "state_versions";
  const auto* entries = fields.find(field);
  if (entries == nullptr)
    return;
  json_fields versions{*entries, field};
  for (const auto& kind : into.actors)
    if (const auto version = versions.find_number(kind.c_str(), 2, UINT32_MAX))
      into.state_versions[kind] = static_cast<std::uint32_t>(*version);
  versions.end();
}

} // namespace

std::string to_text(const program_manifest& manifest) {
  json out{{"name", manifest.name}, {"version", manifest.version}, {"wants_presence", manifest.wants_presence},
           {"parallel", manifest.parallel}, {"attempts_max", manifest.attempts_max},
           {"pause_on_dead_letter", manifest.pause_on_dead_letter}, {"turn_timeout_ms", manifest.turn_timeout_ms},
           {"memory_mib", manifest.memory_mib}, {"network", manifest.network}};
  // Stored data: the text is compared with that of the deployed release, which omits these unless they are set.
  if (!manifest.actors.empty())
    out["actors"] = manifest.actors;
  if (manifest.last_word)
    out["last_word"] = true;
  if (manifest.wants_signatures)
    out["wants_signatures"] = true;
  if (!manifest.queries.empty())
    out["queries"] = manifest.queries;
  if (!manifest.open_to_clients.empty())
    out["open_to_clients"] = manifest.open_to_clients;
  if (!manifest.open_to_named_clients.empty())
    out["open_to_named_clients"] = manifest.open_to_named_clients;
  if (!manifest.state_versions.empty())
    out["state_versions"] = manifest.state_versions;
  return out.dump(2);
}

program_manifest read_manifest(std::string_view text) {
  const auto object = parse_object(text, manifest_bytes_max);
  json_fields fields{object, "manifest"};
  program_manifest out;
  out.name = fields.get_text("name");
  if (!is_name(out.name))
    fields.refuse("name", "is not 1 to 64 characters from a-z 0-9 - _");
  if (const auto* version = fields.find_text("version"))
    out.version = *version;
  if (out.version.size() > version_bytes_max)
    fields.refuse("version", "is longer than " + std::to_string(version_bytes_max) + " bytes");
  out.wants_presence = fields.find_bool("wants_presence").value_or(out.wants_presence);
  out.parallel = number(fields, "parallel", out.parallel, 1, 64);
  out.attempts_max = number(fields, "attempts_max", out.attempts_max, 1, 100);
  out.pause_on_dead_letter = fields.find_bool("pause_on_dead_letter").value_or(out.pause_on_dead_letter);
  out.turn_timeout_ms = number(fields, "turn_timeout_ms", out.turn_timeout_ms, 10, 600'000);
  out.memory_mib = number(fields, "memory_mib", out.memory_mib, 16, 16'384);
  out.network = fields.find_bool("network").value_or(out.network);
  each(fields.find("actors"), "actors", [&](const json& kind) {
    if (!kind.is_string() || !is_name(kind.get<std::string>()) || kind == "user")
      fields.refuse("actors", "has a kind that is not 1 to 64 characters from a-z 0-9 - _, or is \"user\"");
    out.actors.push_back(kind.get<std::string>());
  });
  out.last_word = fields.find_bool("last_word").value_or(false);
  out.wants_signatures = fields.find_bool("wants_signatures").value_or(false);
  each(fields.find("queries"), "queries", [&](const json& query) {
    const auto name = query.is_string() ? query.get<std::string>() : "";
    const auto slash = name.find('/');
    if (!is_name(name.substr(slash + 1)) || (slash != std::string::npos && std::ranges::count(out.actors, name.substr(0, slash)) == 0))
      fields.refuse("queries", "has an entry that is not NAME or KIND/NAME, with 1 to 64 characters from a-z 0-9 - _ and a declared kind");
    out.queries.push_back(name);
  });
  each(fields.find("open_to_clients"), "open_to_clients", [&](const json& entry) {
    const auto name = entry.is_string() ? entry.get<std::string>() : "";
    check_opened(fields, "open_to_clients", name, out);
    out.open_to_clients.push_back(name);
  });
  read_named_clients(fields, out);
  read_state_versions(fields, out);
  fields.end();
  return out;
}

} // namespace signet::bots
