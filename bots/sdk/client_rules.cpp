#include "client_rules.hpp"

#include <algorithm>

namespace signet::bots {

bool is_client_name(std::string_view name) {
  constexpr std::size_t bytes_max = 64;
  return !name.empty() && name.size() <= bytes_max && std::ranges::all_of(name, [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '_' || c == '-' || c == '.';
  });
}

std::optional<client_refusal> check_client(const program_manifest& program, const client_attempt& attempt,
                                           const std::function<bool(const std::string&)>& has_name) {
  const std::string kind{attempt.actor.substr(0, attempt.actor.find('/'))};
  const std::string name{attempt.name};
  const auto entry = kind + "/" + name;
  const auto subject = "\"" + name + "\" of the kind \"" + kind + "\" in bot " + program.name;
  if (std::ranges::count(program.actors, kind) == 0)
    return client_refusal{true, "bot " + program.name + " has no kind \"" + kind + "\" that lists \"" + name +
                                    "\" in open_to_clients"};
  if (attempt.is_type && std::ranges::count(program.queries, entry) > 0)
    return client_refusal{true, subject + " is a query, so open_to_clients does not open a type of that name"};
  if (std::ranges::count(program.open_to_clients, entry) > 0)
    return std::nullopt;
  const auto named = program.open_to_named_clients.find(entry);
  if (named == program.open_to_named_clients.end())
    return client_refusal{true, subject + " is closed to clients. To open it, add it to the kind, as in " +
                                    "open_to_clients=[\"" + name + "\"] for everybody or open_to_clients={\"" + name +
                                    "\": [\"NAME\"]} for named clients, and deploy the bot again"};
  if (std::ranges::any_of(named->second, has_name))
    return std::nullopt;
  auto sentence = "this identity may not use " + subject;
  const auto bindable =
      std::ranges::find_if(named->second, [](const std::string& client) { return !permalink::parse(client); });
  if (bindable != named->second.end())
    sentence +=
        ". An operator can permit it with: signet bot config " + program.name + " --allow-client " + *bindable + "=WHO";
  return client_refusal{false, sentence};
}

} // namespace signet::bots
