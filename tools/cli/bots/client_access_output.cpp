#include "tools/cli/bots/client_access_output.hpp"

#include "signet/turn_json.hpp"

#include <iostream>
#include <map>
#include <set>

namespace signet::cli {
namespace {

using entries_by_client = std::map<std::string, std::set<std::string>>;

entries_by_client group_by_client(const bots::program_manifest& manifest) {
  entries_by_client out;
  for (const auto& [entry, names] : manifest.open_to_named_clients)
    for (const auto& name : names)
      out[name].insert(entry);
  return out;
}

void print_open_entries(const std::string& to, const std::set<std::string>& entries,
                        const bots::program_manifest& manifest) {
  std::string list;
  for (const auto& entry : entries)
    list.append(list.empty() ? "" : ", ").append(std::ranges::count(manifest.queries, entry) > 0 ? "query " : "") +=
        entry;
  if (!list.empty())
    std::cout << "  open to " << to << ":  " << harmless(list) << "\n";
}

} // namespace

std::vector<std::string> of_bots::find_unbound_clients(const bot_flags& flags, const bots::program_manifest& manifest) {
  std::vector<std::string> out;
  if (manifest.open_to_named_clients.empty())
    return out;
  const auto settings = ask(flags, admin::bots::settings);
  for (const auto& [name, entries] : group_by_client(manifest)) {
    const auto binds = [prefix = name + "="](const std::string& binding) { return binding.starts_with(prefix); };
    if (!permalink::parse(name) && !(settings && std::ranges::any_of(settings->clients, binds)))
      out.push_back(name);
  }
  return out;
}

std::vector<std::string> of_bots::find_reopened_entries(const bots::program_manifest& current,
                                                        const bots::program_manifest& earlier) {
  const auto is_restricted = [&](const std::string& entry) {
    return std::ranges::count(current.open_to_clients, entry) == 0 &&
           (current.open_to_named_clients.contains(entry) || std::ranges::count(current.queries, entry) > 0);
  };
  std::set<std::string> opened{earlier.open_to_clients.begin(), earlier.open_to_clients.end()};
  auto allowed = group_by_client(current);
  for (const auto& [name, entries] : group_by_client(earlier))
    std::ranges::set_difference(entries, allowed[name], std::inserter(opened, opened.end()));
  std::vector<std::string> out;
  std::ranges::copy_if(opened, std::back_inserter(out), is_restricted);
  return out;
}

void of_bots::warn_of_misplaced_names(const bot_flags& flags, const admin::bots::configure_request& request) {
  const auto shown = ask(flags, admin::bots::show);
  if (!shown || !shown->deployed.is_present)
    return;
  const auto clients = group_by_client(bots::read_manifest(shown->deployed.manifest.text));
  for (const auto& binding : request.clients)
    if (const auto name = binding.substr(0, binding.find('=')); !clients.contains(name))
      std::cerr << "signet: warning: the current release of " << flags.bot << " opens nothing to the name " << name
                << "; compare it with open_to_clients\n";
  for (const auto& [name, value] : request.set)
    if (clients.contains(name))
      std::cerr << "signet: warning: " << name
                << " is now a setting. To bind the client of that name, use: --allow-client " << name << "=WHO\n";
}

void of_bots::print_client_access(const bot_flags& flags, const bots::program_manifest& manifest) {
  print_open_entries("every client", {manifest.open_to_clients.begin(), manifest.open_to_clients.end()}, manifest);
  for (const auto& [name, entries] : group_by_client(manifest))
    print_open_entries(name, entries, manifest);
  for (const auto& name : find_unbound_clients(flags, manifest))
    std::cout << "  nobody has the name " << name << " yet; bind it with:  signet bot config " << flags.bot
              << " --allow-client " << name << "=WHO\n";
}

} // namespace signet::cli
