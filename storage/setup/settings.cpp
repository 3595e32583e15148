// One file, because the table of keys is the only list of them: reading, checking and the environment all go by it.

#include "storage/setup/settings.hpp"

#include "messages/entries/roster.hpp"
#include "messages/envelope/keys.hpp"
#include "messages/envelope/saved_text.hpp"
#include "messages/util/typed_values.hpp"
#include "net/http_grants.hpp"
#include "storage/setup/bucket_variables.hpp"
#include "storage/setup/renamed_keys.hpp"
#include "storage/setup/settings_advice.hpp"
#include "storage/setup/toml_depth.hpp"

#include <algorithm>
#include <charconv>
#include <cstring>
#include <fstream>
#include <sstream>
#include <variant>
#include <nlohmann/json.hpp>
#include <toml++/toml.h>

extern char** environ;

namespace signet {
namespace {

using target = std::variant<std::string*, std::int64_t*, bool*, std::vector<std::string>*>;

struct binding {
  std::string path;
  target where;
  std::int64_t min = 0, max = 0;
  std::string source{};  ///< of what was assigned last
};

constexpr std::int64_t day_s = 86'400;

/// The table. `s` may be a scratch value when only the keys are wanted.
std::vector<binding> bind(node_settings& s, std::string& data) {
  auto& listen = s.listen;
  auto& limits = s.limits;
  auto& life = s.sessions;
  return {
    {"cluster.id", &s.cluster},
    {"cluster.admission", &s.admission},
    {"cluster.election_ms", &s.consensus.election_ms, 100, 60'000},
    {"cluster.heartbeat_ms", &s.consensus.heartbeat_ms, 10, 10'000},
    {"node.data", &data},
    {"node.zone", &s.zone},
    {"node.threads", &s.threads, 0, 256},
    {"node.echo_bot", &s.echo_bot},
    {"node.trusted_bots", &s.trusted_bots},
    {"node.unconfined_bots", &s.unconfined_bots},
    {"node.bot_error_messages", &s.bot_error_messages},
    {"listen.mqtt", &listen.mqtt},
    {"listen.mqtts", &listen.mqtts},
    {"listen.ws", &listen.ws},
    {"listen.wss", &listen.wss},
    {"listen.certificate", &listen.certificate},
    {"listen.key", &listen.key},
    {"listen.origins", &listen.origins},
    {"listen.proxies", &listen.proxies},
    {"listen.link", &listen.link},
    {"gateway.mqtt", &s.gateway.mqtt},
    {"gateway.mqtts", &s.gateway.mqtts},
    {"gateway.ws", &s.gateway.ws},
    {"gateway.wss", &s.gateway.wss},
    {"gateway.http", &s.gateway.http},
    {"gateway.https", &s.gateway.https},
    {"gateway.origins", &s.gateway.origins},
    {"gateway.client_ca", &s.gateway.client_ca},
    {"gateway.link_port", &s.gateway.link_port, 0, 65'535},
    {"sessions.idle_s", &life.idle_s, 10, 30 * day_s},
    {"sessions.absolute_s", &life.absolute_s, 10, 30 * day_s},
    {"sessions.token_s", &life.token_s, 10, 300},
    {"sessions.reusable_tokens", &life.reusable_tokens},
    {"sessions.reusable_token_s", &life.reusable_token_s, 10, 12 * 3'600},
    {"sessions.keep_alive_s", &life.keep_alive_s, 10, 300},
    {"sessions.disconnected_ttl_s", &life.parked_s, 0, 30 * day_s},
    {"sessions.disconnected_max", &life.parked_max, 0, 1'000'000},
    {"limits.connections", &limits.connections, 1, 1'000'000},
    {"limits.unauthenticated_per_address", &limits.unauthenticated_per_address, 1, 100'000},
    {"limits.unauthenticated_loopback", &limits.unauthenticated_loopback, 1, 100'000},
    {"limits.verifications_per_address", &limits.verifications_per_address, 1, 100'000},
    {"limits.verifications_loopback", &limits.verifications_loopback, 1, 100'000},
    {"limits.verifications_total", &limits.verifications_total, 1, 100'000},
    {"limits.failed_logins_per_address", &limits.failed_logins_per_address, 1, 100'000},
    {"limits.identities_per_second", &limits.identities_per_second, 1, 100'000},
    {"limits.identities_loopback", &limits.identities_loopback, 1, 100'000},
    {"limits.batches_per_second", &limits.batches_per_second, 1, 1'000'000},
    {"limits.inbound_packet_bytes", &limits.inbound_packet_bytes, 16 << 10, 1 << 20},
    {"limits.outbound_packet_bytes", &limits.outbound_packet_bytes, 4 << 10, 1 << 20},
    {"limits.receive_maximum", &limits.receive_maximum, 1, 32},
    {"limits.output_buffer_bytes", &limits.output_buffer_bytes, 64 << 10, 64 << 20},
    {"storage.map_bytes", &s.storage.map_bytes, 64 << 20, 16LL << 40},
    {"storage.free_bytes_min", &s.storage.free_bytes_min, 0, 1LL << 40},
    {"storage.free_percent_min", &s.storage.free_percent_min, 0, 50},
    {"storage.file_bytes_max", &s.storage.file_bytes_max, 0, std::int64_t{2} << 30},
    {"storage.upload_ttl_s", &s.storage.unnamed_file_s, 1, std::int64_t{30} * 86'400},
    {"storage.repair_min_interval_s", &s.storage.heal_every_s, 0, 365 * day_s},
    {"storage.scrub_interval_s", &s.storage.look_through_every_s, 0, 365 * day_s},
    {"storage.key_file", &s.storage.key_file},
    {"backup.location", &s.backup.location},
    {"backup.interval_s", &s.backup.interval_s, 1, 365 * day_s},
    {"backup.continuous_interval_s", &s.backup.continuous_interval_s, 0, day_s},
    {"backup.passphrase_file", &s.backup.passphrase_file},
    {"backup.with_keys", &s.backup.with_keys},
    {"backup.verify", &s.backup.verify},
    {"files.location", &s.files.location},
    {"files.cache_bytes", &s.files.cache_bytes, 0, 1LL << 50},
    {"s3.endpoint", &s.s3.endpoint},
    {"s3.region", &s.s3.region},
    {"s3.credentials_file", &s.s3.credentials_file},
    {"s3.profile", &s.s3.profile},
    {"s3.addressing", &s.s3.addressing},
    {"s3.ca_file", &s.s3.ca_file},
    {"s3.max_attempts", &s.s3.max_attempts, 0, 1'000},
    {"admin.listen", &s.admin_listen},
    {"push.hosts", &s.push.hosts},
    {"push.addresses", &s.push.addresses},
    {"push.contact", &s.push.contact},
    {"push.delay_ms", &s.push.delay_ms, 100, 3'600'000},
    {"tracing.endpoint", &s.tracing_endpoint},
    {"tracing.headers_file", &s.tracing_headers_file},
    {"tracing.ca_file", &s.tracing_ca_file},
    {"log.level", &s.log_level},
    {"log.format", &s.log_format},
  };
}

/// A line of the node table while it is read: the key still as text.
struct node_line {
  cluster_node node;
  std::string link_key;
};

std::vector<binding> bind_line(node_line& line) {
  const auto path = "nodes." + line.node.name + ".";
  return {{path + "link", &line.node.link},
          {path + "link_key", &line.link_key},
          {path + "zone", &line.node.zone},
          {path + "founder", &line.node.founder}};
}

std::string text_of(const target& where) {
  return std::visit(
    [](auto* at) -> std::string {
      using T = std::remove_pointer_t<decltype(at)>;
      if constexpr (std::is_same_v<T, std::string>)
        return *at;
      else if constexpr (std::is_same_v<T, std::int64_t>)
        return std::to_string(*at);
      else if constexpr (std::is_same_v<T, bool>)
        return *at ? "true" : "false";
      else {
        std::string out;
        for (const auto& item : *at)
          out += (out.empty() ? "" : ",") + item;
        return out;
      }
    },
    where);
}

std::string type_of(const target& where) {
  static constexpr const char* names[] = {"text", "number", "yes/no", "list"};
  return names[where.index()];
}

std::string type_in_words(const target& where) {
  static constexpr const char* names[] = {"string", "number", "boolean", "list"};
  return names[where.index()];
}

std::string out_of_range(const binding& key, std::int64_t got) {
  return key.path + " is " + std::to_string(got) + "; it must be " + std::to_string(key.min) + " to " +
         std::to_string(key.max);
}

std::string how_to_write(const binding& key) {
  if (std::holds_alternative<bool*>(key.where))
    return " (true or false), without quotes";
  if (std::holds_alternative<std::string*>(key.where))
    return ", in quotes";
  return ": an integer without quotes or a unit, such as " + text_of(key.where) +
         (key.path.ends_with("_s") ? " (seconds: 1.5 days are 129600)" : "");
}

void note_sources(const std::vector<binding>& keys, node_settings& out) {
  for (const auto& key : keys)
    if (!key.source.empty())
      out.sources[key.path] = key.source;
}

/// Nothing when it fits; else what is wrong.
std::string assign(binding& key, const toml::node& value) {
  key.source = "line " + std::to_string(value.source().begin.line);
  return std::visit(
    [&](auto* at) -> std::string {
      using T = std::remove_pointer_t<decltype(at)>;
      if constexpr (std::is_same_v<T, std::vector<std::string>>) {
        const auto* array = value.as_array();
        if (!array)
          return key.path + " must be a list of strings, such as [\"https://example.org\"]";
        at->clear();
        for (const auto& item : *array) {
          const auto* text = item.as_string();
          if (!text)
            return key.path + " must contain only strings";
          at->push_back(text->get());
        }
        return {};
      } else {
        const auto* typed = value.as<T>();
        if (!typed)
          return key.path + " must be a " + type_in_words(key.where) + how_to_write(key);
        if constexpr (std::is_same_v<T, std::int64_t>)
          if (typed->get() < key.min || typed->get() > key.max)
            return out_of_range(key, typed->get());
        *at = typed->get();
        return {};
      }
    },
    key.where);
}

std::string assign_text(binding& key, const std::string& value) {
  key.source = variable_of(key.path);
  return std::visit(
    [&](auto* at) -> std::string {
      using T = std::remove_pointer_t<decltype(at)>;
      if constexpr (std::is_same_v<T, std::string>)
        *at = value;
      else if constexpr (std::is_same_v<T, bool>) {
        if (value != "true" && value != "false")
          return key.path + " must be true or false, not \"" + value + "\"";
        *at = value == "true";
      } else if constexpr (std::is_same_v<T, std::int64_t>) {
        const auto number = read_whole_number(value);
        if (!number)
          return key.path + " must be a whole number, not \"" + value + "\"";
        if (*number < key.min || *number > key.max)
          return out_of_range(key, *number);
        *at = *number;
      } else {
        at->clear();
        std::istringstream items(value);
        for (std::string item; std::getline(items, item, ',');)
          at->push_back(item);
      }
      return {};
    },
    key.where);
}

void check_listeners(const node_settings& s, std::vector<std::string>& problems) {
  std::vector<std::pair<std::string, endpoint>> taken;
  for (const auto& [key, text] : s.listeners()) {
    const auto at = parse_listener(text);
    if (!at && !key.starts_with("nodes."))  // check_nodes says that
      problems.push_back(key + ": " + at.error().context);
    if (!at || at->port == 0)
      continue;
    const auto covers = [](const endpoint& a, const endpoint& b) {
      return a.port == b.port && (a.host == b.host || a.host == "::" || (a.is_wildcard() && b.host.find(':') == std::string::npos));
    };
    for (const auto& [other, there] : taken)
      if (covers(*at, there) || covers(there, *at))
        problems.push_back(key + " and " + other + " both use port " + std::to_string(at->port) + "; change one of them");
    taken.emplace_back(key, *at);
  }
  for (const auto& each : s.listen.proxies)
    if (const auto range = parse_address_range(each); !range)
      problems.push_back("listen.proxies: " + range.error().context);
}

/// What no single key can tell.
void check_whole(const node_settings& s, std::vector<std::string>& problems) {
  check_listeners(s, problems);
  check_bucket_settings(s, problems);
  if ((!s.listen.mqtts.empty() || !s.listen.wss.empty()) && (s.listen.certificate.empty() || s.listen.key.empty()))
    problems.push_back("listen.mqtts and listen.wss need listen.certificate and listen.key (PEM files)");
  if (!(s.gateway.mqtts + s.gateway.wss + s.gateway.https).empty() && (s.listen.certificate.empty() || s.listen.key.empty()))
    problems.emplace_back("gateway.mqtts, gateway.wss and gateway.https need listen.certificate and listen.key (PEM files)");
  if ((s.gateway.mqtts + s.gateway.wss + s.gateway.https).empty() && !s.gateway.client_ca.empty())
    problems.emplace_back("gateway.client_ca needs a listener with TLS; set gateway.mqtts, gateway.wss or gateway.https");
  if (s.listen.mqtt.empty() && s.listen.mqtts.empty() && s.listen.ws.empty() && s.listen.wss.empty())
    problems.push_back("no client listener is configured: set at least one of listen.mqtt, listen.mqtts, listen.ws, listen.wss");
  if (!s.cluster.empty() && !cluster_id::parse(s.cluster))
    problems.push_back("cluster.id must be 32 hexadecimal digits; leave it empty to generate one");
  if (!s.admission.empty() && std::ranges::count(admission_names, s.admission) == 0)
    problems.push_back("cluster.admission must be open, invitation or closed, not \"" + s.admission + "\"");
  if (s.consensus.heartbeat_ms * 3 > s.consensus.election_ms)
    problems.push_back("cluster.heartbeat_ms must be at most a third of cluster.election_ms, or followers start needless elections");
  if (s.sessions.idle_s > s.sessions.absolute_s)
    problems.push_back("sessions.idle_s is longer than sessions.absolute_s");
  static const std::vector<std::string> levels{"trace", "debug", "info", "warn", "error"};
  if (std::find(levels.begin(), levels.end(), s.log_level) == levels.end())
    problems.push_back("log.level must be one of trace, debug, info, warn, error, not \"" + s.log_level + "\"");
  for (const auto& host : s.push.hosts)
    if (!normal_host_pattern(host))
      problems.push_back("push.hosts: \"" + host + "\" must have the form HOST, HOST:PORT or *.DOMAIN, without https://");
  for (const auto& address : s.push.addresses)
    if (!normal_address(address))
      problems.push_back("push.addresses: \"" + address + "\" must be an IP address");
  if (!s.push.hosts.empty() && !s.push.contact.starts_with("mailto:") && !s.push.contact.starts_with("https://"))
    problems.emplace_back("push.contact must be a mailto: or https:// URL, at which push services can reach you");
  if (const auto& url = s.tracing_endpoint; !url.empty() && !url.starts_with("http://") && !url.starts_with("https://"))
    problems.emplace_back("tracing.endpoint must be a URL, such as http://127.0.0.1:4318/v1/traces");
  if (s.log_format != "text" && s.log_format != "json")
    problems.push_back("log.format must be text or json, not \"" + s.log_format + "\"");
}

bool is_node_name(std::string_view name) {
  return !name.empty() && name.size() <= 64 && std::all_of(name.begin(), name.end(), [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' || c == '_' || c == '-';
  });
}

/// From lines to nodes, and what is wrong between them.
std::vector<cluster_node> check_nodes(std::vector<node_line>& lines, std::vector<std::string>& problems) {
  std::vector<cluster_node> out;
  for (auto& line : lines) {
    const auto path = "nodes." + line.node.name;
    if (!is_node_name(line.node.name))
      problems.push_back(path + ": a node name must have 1 to 64 characters from A-Z a-z 0-9 . _ -; write ue for ü, e for é");
    if (!line.node.link.empty()) {
      if (auto parsed = parse_endpoint(line.node.link); !parsed)
        problems.push_back(path + ".link: " + parsed.error().context);
      else if (parsed->port == 0)
        problems.push_back(path + ".link: port 0 cannot be dialed; specify a port");
      else if (parsed->is_wildcard())
        problems.push_back(path + ".link: peers dial this address, so " + parsed->host + " is invalid; specify the node's own address");
    }
    if (!line.link_key.empty()) {
      line.node.link_key = public_key::parse(line.link_key);
      if (!line.node.link_key || !is_valid_public_key(*line.node.link_key)) {
        line.node.link_key.reset();
        problems.push_back(path + ".link_key is not a key (64 hexadecimal digits); node " + line.node.name +
                           " prints its own: signet node init --config FILE --name " + line.node.name);
      }
    }
    for (const auto& other : out) {
      if (!line.node.link.empty() && other.link == line.node.link)
        problems.push_back(path + ".link is the same as that of nodes." + other.name);
      if (line.node.link_key && other.link_key == line.node.link_key)
        problems.push_back(path + ".link_key is the same as that of nodes." + other.name + "; every node needs its own key");
    }
    out.push_back(line.node);
  }
  return out;
}

/// A listener on all addresses is reached under the host of the node's link. One on loopback has no use for others.
void add_member_urls(const std::string& link, const listener_settings& listen, std::vector<std::string>& urls) {
  for (const auto& [scheme, address] : {std::pair{"mqtt", listen.mqtt}, {"mqtts", listen.mqtts}, {"ws", listen.ws}, {"wss", listen.wss}}) {
    const auto at = parse_listener(address);
    if (!at || at->port == 0 || at->is_loopback() || link.empty())
      continue;
    const auto& host = at->is_wildcard() ? link : address;
    urls.push_back(scheme + ("://" + host.substr(0, host.rfind(':') + 1)) + std::to_string(at->port));
  }
}

status verdict(const std::vector<std::string>& problems) {
  if (problems.empty())
    return {};
  std::string all;
  for (const auto& problem : problems)
    all += "\n  " + problem;
  return fail(ec::configuration, all);
}

void take_environment(std::vector<binding>& keys, const std::map<std::string, std::string>& environment,
                      std::vector<std::string>& problems) {
  std::vector<std::string> known;
  for (auto& key : keys) {
    const auto variable = variable_of(key.path), former = variable_of(former_key_name(key.path));
    known.push_back(variable);
    if (former != variable && environment.contains(former)) {
      known.push_back(former);
      problems.push_back(former + " has been renamed; set " + variable + " instead");
    }
    if (auto found = environment.find(variable); found != environment.end())
      if (auto problem = assign_text(key, found->second); !problem.empty())
        problems.push_back(found->first + ": " + problem);
  }
  // A variable that names a section, but none of its keys, is a mistake like an unknown key of the file. Others, like
  // SIGNET_HOME, are not ours to judge.
  for (const auto& [name, value] : environment) {
    if (std::find(known.begin(), known.end(), name) != known.end())
      continue;
    for (const auto& key : keys)
      if (name.starts_with(variable_of(key.path.substr(0, key.path.find('.') + 1)))) {
        auto meant = closest(name, known);
        problems.push_back("unknown variable " + name +
                           (meant ? "; did you mean " + *meant + "?" : "; see cluster.conf for all keys"));
        break;
      }
  }
}

std::string where(const toml::node& value) {
  return "line " + std::to_string(value.source().begin.line) + ": ";
}

/// Where something begins in the file: tables are sorted by name, so that the order of the file is read from here.
std::pair<std::uint32_t, std::uint32_t> position(const toml::node& value) {
  auto first = std::pair(value.source().begin.line, value.source().begin.column);
  if (const auto* table = value.as_table())
    for (auto&& [name, inner] : *table)
      first = std::min(first, position(inner));
  return first;
}

/// Fills what the table holds. Sections are those of the paths.
void take_table(const toml::table& table, const std::string& prefix, std::vector<binding>& keys,
                std::vector<std::string>& problems) {
  std::vector<std::string> known;
  for (const auto& key : keys)
    if (key.path.starts_with(prefix + "."))
      known.push_back(key.path.substr(prefix.size() + 1));
  for (auto&& [name, value] : table) {
    const std::string path = prefix + "." + std::string(name.str());
    if (const auto found = std::ranges::find(keys, path, &binding::path); found != keys.end()) {
      if (auto problem = assign(*found, value); !problem.empty())
        problems.push_back(where(value) + problem);
      continue;
    }
    if (const auto current = current_key_name(path); current != path) {
      problems.push_back(where(value) + path + " has been renamed; set " + current + " instead");
      continue;
    }
    auto meant = closest(name.str(), known);
    problems.push_back(where(value) + "unknown key " + path +
                       (meant ? "; did you mean " + prefix + "." + *meant + "?" : "; see cluster.conf for all keys"));
  }
}

/// Fills what [nodes.NAME] holds: its line of the node table, keys of [node] and, below it, those of other sections.
void take_node(const toml::table& table, const node_line& line, std::vector<binding>& own, std::vector<binding>& keys,
               const std::vector<std::string>& sections, std::vector<std::string>& problems) {
  const auto prefix = "nodes." + line.node.name;
  for (auto&& [key, value] : table) {
    const std::string name{key.str()};
    auto assign_to = [&, &value = value](std::vector<binding>& bindings, const std::string& path) {
      auto found = std::find_if(bindings.begin(), bindings.end(), [&](const binding& each) { return each.path == path; });
      if (found == bindings.end())
        return false;
      if (auto problem = assign(*found, value); !problem.empty())
        problems.push_back(where(value) + problem);
      return true;
    };
    if (assign_to(own, prefix + "." + name) || assign_to(keys, "node." + name))
      continue;
    const bool section = std::find(sections.begin(), sections.end(), name) != sections.end();
    if (section && value.is_table()) {
      take_table(*value.as_table(), name, keys, problems);
      continue;
    }
    std::vector<std::string> known;
    for (const auto& each : own)
      known.push_back(each.path.substr(prefix.size() + 1));
    for (const auto& each : keys)
      if (each.path.starts_with("node."))
        known.push_back(each.path.substr(5));
    known.insert(known.end(), sections.begin(), sections.end());
    auto meant = closest(name, known);
    problems.push_back(where(value) + "unknown key " + prefix + "." + name +
                       (meant ? "; did you mean " + prefix + "." + *meant + "?" : "; see cluster.conf for all keys"));
  }
}

} // namespace

std::string variable_of(const std::string& path) {
  std::string out = "SIGNET_";
  for (char c : path) {
    const auto letter = static_cast<unsigned char>(c);
    out.push_back(std::isalnum(letter) ? static_cast<char>(std::toupper(letter)) : '_');
  }
  return out;
}

const cluster_node* node_settings::find_node(std::string_view node) const {
  auto found = std::find_if(nodes.begin(), nodes.end(), [&](const cluster_node& each) { return each.name == node; });
  return found == nodes.end() ? nullptr : &*found;
}

std::vector<cluster_node> node_settings::founders() const {
  const auto* self = own();
  if (!self)
    return {{name, {}, {}, zone, true}};
  if (!self->founder)
    return {};
  if (self->link.empty())
    return {*self};
  std::vector<cluster_node> out;
  std::copy_if(nodes.begin(), nodes.end(), std::back_inserter(out),
               [](const cluster_node& each) { return each.founder && !each.link.empty(); });
  return out;
}

std::string node_settings::link_listener() const {
  const auto* self = own();
  return !self || self->link.empty() ? std::string{} : listen.link.empty() ? listener_for_link(self->link) : listen.link;
}

std::vector<std::pair<std::string, std::string>> gateway_listeners::all() const {
  std::vector<std::pair<std::string, std::string>> out{{"mqtt", mqtt}, {"mqtts", mqtts}, {"ws", ws},
                                                       {"wss", wss},   {"http", http},   {"https", https}};
  std::erase_if(out, [](const auto& each) { return each.second.empty(); });
  return out;
}

std::string node_settings::gateway_link(const std::string& node_link) const {
  const auto at = parse_endpoint(node_link);
  if (!at || gateway.all().empty())
    return {};
  return node_link.substr(0, node_link.rfind(':') + 1) + std::to_string(gateway.link_port != 0 ? gateway.link_port : at->port + 1'000);
}

std::vector<std::pair<std::string, std::string>> node_settings::listeners() const {
  std::vector<std::pair<std::string, std::string>> out{
    {"listen.mqtt", listen.mqtt}, {"listen.mqtts", listen.mqtts}, {"listen.ws", listen.ws}, {"listen.wss", listen.wss},
    {"admin.listen", admin_listen}, {listen.link.empty() ? "nodes." + name + ".link" : "listen.link", link_listener()},
    {"gateway.link_port", gateway_link(link_listener())}};
  for (const auto& [scheme, address] : gateway.all())
    out.emplace_back("gateway." + scheme, address);
  std::erase_if(out, [](const auto& each) { return each.second.empty(); });
  return out;
}

std::vector<setting> list_settings(node_settings settings) {
  std::vector<setting> out;
  const auto add = [&](const std::vector<binding>& keys) {
    for (const auto& key : keys) {
      const auto written = std::visit([](auto* at) { return nlohmann::json(*at); }, key.where);
      out.push_back({key.path, written.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace),
                     settings.sources.try_emplace(key.path, "default").first->second});
    }
  };
  std::string data = settings.data.string();
  add(bind(settings, data));
  for (const auto& node : settings.nodes) {
    node_line line{node, node.link_key ? node.link_key->hex() : ""};
    add(bind_line(line));
  }
  return out;
}

void take_settings(node_settings& into, node_settings from, const std::function<bool(const std::string& path)>& wanted) {
  std::string data;  // it stays
  const auto ours = bind(into, data), theirs = bind(from, data);
  for (std::size_t i = 0; i < ours.size(); ++i)
    if (wanted(ours[i].path))
      std::visit([&](auto* at) { *at = *std::get<decltype(at)>(theirs[i].where); }, ours[i].where);
  std::erase_if(into.sources, [&](const auto& each) { return wanted(each.first); });
  std::erase_if(from.sources, [&](const auto& each) { return !wanted(each.first); });
  into.sources.merge(from.sources);
}

std::vector<settings_key> node_table_keys() {
  node_line defaults;
  std::vector<settings_key> out;
  for (const auto& key : bind_line(defaults))
    out.push_back({key.path.substr(key.path.rfind('.') + 1), type_of(key.where), text_of(key.where), 0, 0});
  return out;
}

std::vector<settings_key> settings_keys() {
  node_settings defaults;
  std::string data = defaults.data.string();
  std::vector<settings_key> out;
  for (const auto& key : bind(defaults, data))
    out.push_back({key.path, type_of(key.where), text_of(key.where), key.min, key.max});
  return out;
}

std::optional<std::string> closest(std::string_view word, const std::vector<std::string>& known) {
  std::optional<std::string> best;
  std::size_t best_distance = std::max<std::size_t>(2, word.size() / 3) + 1;
  for (const auto& candidate : known) {
    if (word.size() >= candidate.size() + best_distance)
      continue;
    // Levenshtein distance, one row at a time.
    std::vector<std::size_t> row(candidate.size() + 1);
    for (std::size_t j = 0; j < row.size(); ++j)
      row[j] = j;
    for (std::size_t i = 1; i <= word.size(); ++i) {
      std::size_t diagonal = row[0];
      row[0] = i;
      for (std::size_t j = 1; j < row.size(); ++j) {
        std::size_t replaced = diagonal + (word[i - 1] == candidate[j - 1] ? 0 : 1);
        diagonal = row[j];
        row[j] = std::min({replaced, row[j] + 1, row[j - 1] + 1});
      }
    }
    if (row.back() < best_distance) {
      best_distance = row.back();
      best = candidate;
    }
  }
  return best;
}

result<node_settings> parse_settings(std::string_view text, std::string_view origin, const std::string& name,
                                     const std::map<std::string, std::string>& environment) {
  if (const auto line = find_overlong_toml_key(text))
    return fail(ec::configuration, std::string(origin) + ", line " + std::to_string(*line) + ": a name has more than " +
                                     std::to_string(toml_key_parts_max) + " dotted parts; see cluster.conf for all sections and keys");
  toml::table parsed;
  try {
    parsed = toml::parse(text, origin);
  } catch (const toml::parse_error& problem) {
    return fail(ec::configuration, std::string(origin) + ", line " + std::to_string(problem.source().begin.line) + ": " +
                                     advice_on_line(text, problem.source().begin.line, problem.description()));
  }
  node_settings out;
  out.name = name;
  std::string data = out.data.string();
  auto keys = bind(out, data);
  std::vector<std::string> problems;
  std::vector<std::string> sections{"nodes"};
  for (const auto& key : keys)
    if (auto section = key.path.substr(0, key.path.find('.'));
        std::find(sections.begin(), sections.end(), section) == sections.end())
      sections.push_back(section);

  std::vector<std::pair<std::string, const toml::table*>> found_nodes;
  for (auto&& [key, value] : parsed) {
    std::string section{key.str()};
    const auto* table = value.as_table();
    if (std::find(sections.begin(), sections.end(), section) == sections.end()) {
      auto meant = closest(section, sections);
      problems.push_back(where(value) + "unknown section [" + section + "]" +
                         (meant ? "; did you mean [" + *meant + "]?" : "; see cluster.conf for all sections"));
    } else if (!table) {
      problems.push_back(where(value) + section + " must be a section: write [" + section + "]");
    } else if (section == "nodes") {
      for (auto&& [node_name, node_value] : *table) {
        const std::string node{node_name.str()};
        if (const auto* inner = node_value.as_table())
          found_nodes.emplace_back(node, inner);
        else
          problems.push_back(where(node_value) + "nodes." + node + " must be a section: write [nodes." + node + "]");
      }
    } else {
      take_table(*table, section, keys, problems);
    }
  }
  // The sections that a node's own one may repeat for itself: [nodes.n1.listen] and so on.
  std::erase_if(sections, [](const std::string& each) { return each == "nodes" || each == "cluster" || each == "node"; });
  std::sort(found_nodes.begin(), found_nodes.end(),
            [](const auto& a, const auto& b) { return position(*a.second) < position(*b.second); });
  std::vector<node_line> lines;
  std::vector<binding> node_keys;
  lines.reserve(found_nodes.size());
  const bool zone_in_environment = environment.contains(variable_of("node.zone"));
  node_line* own = nullptr;
  for (const auto& [node, table] : found_nodes) {
    auto& line = lines.emplace_back();
    line.node.name = node;
    line.node.zone = out.zone;
  }
  const auto common_listeners = out.listen;
  for (std::size_t i = 0; i < lines.size(); ++i) {
    // The values of others are checked and forgotten, but for their line.
    node_settings scratch;
    scratch.listen = common_listeners;
    std::string scratch_data;
    auto others = bind(scratch, scratch_data);
    const bool self = lines[i].node.name == name;
    auto of_line = bind_line(lines[i]);
    take_node(*found_nodes[i].second, lines[i], of_line, self ? keys : others, sections, problems);
    add_member_urls(lines[i].node.link, self ? out.listen : scratch.listen, out.member_urls);
    if (self)
      own = &lines[i];
    node_keys.insert(node_keys.end(), of_line.begin(), of_line.end());
  }
  if (!own && !lines.empty()) {
    std::string names;
    for (const auto& line : lines)
      names += (names.empty() ? "" : ", ") + line.node.name;
    problems.push_back("no section [nodes." + name + "]; give --name one of the nodes in this file: " + names);
  }
  std::vector<binding> all = keys;
  all.insert(all.end(), node_keys.begin(), node_keys.end());
  take_environment(all, environment, problems);
  note_sources(all, out);
  if (own && zone_in_environment)
    own->node.zone = out.zone;
  else if (own)
    out.zone = own->node.zone;
  if (const auto line = out.sources.find("nodes." + name + ".zone"); line != out.sources.end() && !zone_in_environment)
    out.sources["node.zone"] = line->second;
  out.nodes = check_nodes(lines, problems);
  out.data = data;
  check_whole(out, problems);
  if (auto good = verdict(problems); !good)
    return fail(ec::configuration, std::string(origin) + good.error().context);
  return out;
}

result<node_settings> load_settings(const std::filesystem::path& file, const std::string& name,
                                    const std::map<std::string, std::string>& environment) {
  return read_settings_text(file).and_then([&](const std::string& text) { return parse_settings(text, file.string(), name, environment); });
}

result<std::string> read_settings_text(const std::filesystem::path& file) {
  constexpr std::size_t file_bytes_max = 1 << 20;
  if (std::error_code ignored; std::filesystem::is_directory(file, ignored))
    return fail(ec::configuration, file.string() + " is a directory; specify the file itself. (A container gets a directory where the "
                                                   "file that was to be mounted is missing.)");
  std::ifstream in(file);
  if (!in)
    return fail(ec::configuration, "cannot read " + file.string() + " (" + std::strerror(errno) + "); copy cluster.conf from the source as a start");
  std::string text(file_bytes_max, '\0');
  text.resize(static_cast<std::size_t>(in.read(text.data(), file_bytes_max).gcount()));
  if (!in.eof())
    return fail(ec::configuration, file.string() + " cannot be read to its end, or has more than 1 MiB; specify a cluster.conf file");
  return read_utf8_text(as_bytes(text), file.string()).transform(with_unix_line_ends);
}

status apply_environment(node_settings& settings, const std::map<std::string, std::string>& environment) {
  std::string data = settings.data.string();
  auto keys = bind(settings, data);
  std::vector<std::string> problems;
  take_environment(keys, environment, problems);
  note_sources(keys, settings);
  settings.data = data;
  check_whole(settings, problems);
  return verdict(problems);
}

std::map<std::string, std::string> signet_environment() {
  std::map<std::string, std::string> out;
  for (char** at = environ; *at; ++at) {
    std::string_view pair{*at};
    if (auto equals = pair.find('='); pair.starts_with("SIGNET_") && equals != std::string_view::npos)
      out.emplace(pair.substr(0, equals), pair.substr(equals + 1));
  }
  return out;
}

} // namespace signet
