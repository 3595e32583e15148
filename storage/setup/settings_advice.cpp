#include "storage/setup/settings_advice.hpp"

#include <algorithm>
#include <sstream>

namespace signet {
namespace {

void warn_of_listeners(const node_settings& settings, std::vector<std::string>& out) {
  for (const auto& [key, text] : settings.listeners()) {
    const auto at = parse_listener(text);
    if (!at || at->is_loopback())
      continue;
    if (key == "admin.listen")
      out.push_back(key + " = " + text + " is not loopback: anybody who can reach it can read the status of this node");
    else if (key == "listen.mqtt" || key == "listen.ws")
      out.push_back(
          key + " = " + text +
          " is not encrypted and not loopback: anybody on the network can read messages and connect tokens; use " +
          key + "s");
  }
  for (const auto& each : settings.listen.proxies)
    if (each.ends_with("/0"))
      out.push_back("listen.proxies contains " + each +
                    ": any client can forge its address and evade the per-address limits; list only your proxies");
}

std::string trimmed(const std::string& text, const char* of = " \t\r") {
  const auto first = text.find_first_not_of(of);
  return first == std::string::npos ? std::string{} : text.substr(first, text.find_last_not_of(of) + 1 - first);
}

/// Up to line `last`, without comments and the blanks around them.
std::vector<std::string> bare_lines(std::string_view text, std::size_t last) {
  std::vector<std::string> out(std::max<std::size_t>(last, 1));
  std::istringstream in{std::string(text)};
  for (auto& line : out)
    if (std::getline(in, line))
      line = trimmed(line.substr(0, line.find('#')));
  return out;
}

std::string advice_on_value(const std::string& key, std::string written) {
  const auto keys = settings_keys();
  const auto known = std::ranges::find_if(keys, [&](const auto& each) { return each.path.ends_with("." + key); });
  const auto type = known != keys.end() ? known->type : key == "founder" ? "yes/no" : "text";
  if (type == "number")
    return key + " takes a whole number without a unit, such as: " + key + " = " + known->default_text;
  if (type == "yes/no")
    return "write " + key + " = true or " + key + " = false";
  if (type == "list")
    return "write a list in brackets, with each string in quotes: " + key + " = [\"one\", \"two\"]";
  for (const std::string_view curly : {"“", "”", "„", "‘", "’"})
    for (auto at = written.find(curly); at != std::string::npos; at = written.find(curly))
      written.erase(at, curly.size());
  const auto* quote = written.find('\\') == std::string::npos ? "\"" : "'";
  return "a string needs straight quotes around it; write: " + key + " = " + quote + trimmed(written, " \t\"'") + quote;
}

/// Once other nodes have joined a running cluster, its founders say nothing about the number or the zones of its
/// voters.
bool has_outgrown_founders(const node_settings& settings) {
  if (std::ranges::all_of(settings.nodes, &cluster_node::founder))
    return false;
  std::error_code ignored;
  return std::filesystem::exists(settings.data / "data.mdb", ignored);
}

} // namespace

std::string advice_on_line(std::string_view text, std::size_t number, std::string_view complaint) {
  const auto lines = bare_lines(text, number);
  const auto& line = lines.back();
  if (const auto at = line.find("\xc2\xa0"); at != std::string::npos && line.find_first_of("\"'") > at)
    return "this line contains a no-break space (U+00A0), as copied from a web page; replace it with a normal space";
  const auto equals = line.find('=');
  const auto key = trimmed(line.substr(0, equals));
  if (complaint.find("redefine") != std::string_view::npos) {
    if (equals != std::string::npos)
      return key + " appears twice in its section; keep one of them";
    if (const auto first = std::ranges::find(lines, line); first + 1 != lines.end())
      return line + " appears in line " + std::to_string(first - lines.begin() + 1) +
             " already; move the keys below this line there, in place of "
             "those of the same name, and delete this line";
  }
  if (std::ranges::any_of(key, [](unsigned char c) { return c > '~'; }))
    return "names of nodes, sections and keys may contain only A-Z a-z 0-9 _ -; write ue for ü, e for é";
  if (equals != std::string::npos)
    return advice_on_value(key, line.substr(equals + 1));
  return std::string(complaint) + "; a line is [section], key = value, or # a comment";
}

std::vector<std::string> settings_warnings(const node_settings& settings) {
  std::vector<std::string> out;
  warn_of_listeners(settings, out);
  if (const auto& file = settings.storage.key_file; std::filesystem::path(file).lexically_normal().string().starts_with(
          (settings.data / "").lexically_normal().string()))
    out.push_back("storage.key_file = " + file +
                  " is inside the directory that it protects: anybody who copies the directory also "
                  "gets the key");
  std::vector<cluster_node> linked;
  for (const auto& node : settings.nodes)
    if (!node.link.empty())
      linked.push_back(node);
  if (linked.empty())
    return out;
  for (const auto& node : settings.nodes) {
    if (node.link.empty())
      out.push_back("nodes." + node.name + " has no link: it runs as a single node, outside the cluster");
    else if (!node.link_key)
      out.push_back("nodes." + node.name +
                    " has no link_key: no node can connect to it; on that node: signet node init");
  }
  if (settings.cluster.empty())
    out.push_back("cluster.id is empty: nodes link only within a named cluster; signet node init prints one");
  if (has_outgrown_founders(settings))
    return out;
  std::size_t founders = 0;
  std::map<std::string, std::size_t> zones; // of founders, they vote
  for (const auto& node : linked)
    if (node.founder) {
      ++founders;
      ++zones[node.zone];
    }
  if (founders == 0)
    out.push_back("no node is a founder: a new cluster cannot be bootstrapped");
  else if (founders % 2 == 0)
    out.push_back(std::to_string(founders) + " founders: an even number tolerates no more failures than " +
                  std::to_string(founders - 1) +
                  "; use 1, 3 or 5 for a new cluster. A running cluster is not affected");
  const bool zones_given = zones.size() > 1 || (zones.size() == 1 && !zones.begin()->first.empty());
  if (founders > 1 && zones_given) {
    const auto majority = founders / 2 + 1;
    if (zones.contains(""))
      out.push_back("some founders have a zone and others none: set the zone of each");
    if (zones.size() == 1)
      out.push_back("all founders are in zone " + zones.begin()->first + ": its loss stops the cluster");
    else
      for (const auto& [zone, count] : zones)
        if (!zone.empty() && founders - count < majority)
          out.push_back("zone " + zone + " holds " + std::to_string(count) + " of " + std::to_string(founders) +
                        " founders: if it fails, the cluster loses its quorum");
  }
  return out;
}

} // namespace signet
