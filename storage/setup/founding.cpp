#include "storage/setup/founding.hpp"

#include "storage/setup/cluster_keys.hpp"

#include "messages/seams.hpp"
#include "messages/util/sync_directory.hpp"
#include "storage/replica/founding.hpp"

#include <algorithm>
#include <fcntl.h>
#include <fstream>
#include <sys/stat.h>
#include <unistd.h>

namespace signet {
namespace {
namespace fs = std::filesystem;

fs::path mark_of(const node_settings& settings) { return settings.keys().path / "founded"; }

std::uint32_t random_seed() {
  std::array<std::uint8_t, 4> raw;
  system_random().fill(raw);
  return read_u32(raw.data());
}

/// Of the last four bytes, from the twelve random ones in front of them.
std::uint32_t mark_of_one(const cluster_id& cluster) {
  const auto* raw = cluster.raw.data();
  return read_u32(raw) ^ read_u32(raw + 4) ^ read_u32(raw + 8) ^ 0x6f'6e'65'21U;
}
cluster_id draw_id(bool of_one) {
  auto out = random_id<cluster_id>(system_random());
  const auto mark = mark_of_one(out);
  if (of_one)
    for (std::size_t i = 0; i < 4; ++i)
      out.raw[12 + i] = static_cast<std::uint8_t>(mark >> (24 - 8 * i));
  return is_of_one(out) == of_one ? out : draw_id(of_one);
}

result<cluster_id> found_store(const node_settings& settings, const std::vector<cluster_node>& founders, raft::server_id self) {
  auto how = replica_options_from(settings);
  how.consensus.self = self;
  storage::founding what{how.expected_cluster.value_or(draw_id(founders.size() == 1)), {}};
  // The first founder makes the secret of the cluster and hands it to the others over the link. Nobody else ever makes one:
  // a node that lost its disk gets back the one that stands.
  if (self == raft::server_id{1})
    if (auto secret = load_or_make_cluster_secret(settings.keys(), system_random()); !secret)
      return std::unexpected(secret.error());
  for (const auto& founder : founders)
    what.members.push_back({raft::server_id{what.members.size() + 1}, founder.name, raft::member_role::voter});
  if (auto founded = storage::replica_store::found(how, what); !founded)
    return std::unexpected(founded.error());
  if (auto marked = remember_founding(settings, what.cluster); !marked)
    return std::unexpected(marked.error());
  return what.cluster;
}

bool links_others(const node_settings& settings) {
  return std::any_of(settings.nodes.begin(), settings.nodes.end(),
                     [&](const cluster_node& each) { return each.name != settings.name && !each.link.empty(); });
}

} // namespace

status make_private_directory(const fs::path& directory) {
  // Threads may call this together, so the mode must be right from the start. The next call reports a failure.
  (void)::mkdir(directory.c_str(), 0700);
  std::error_code problem;
  if (fs::create_directories(directory, problem))
    fs::permissions(directory, fs::perms::owner_all, problem);
  if (problem)
    return fail(ec::io, "cannot create " + directory.string() + ": " + problem.message());
  // One that was there already keeps its mode, but must not let others in: keys will stand below it.
  const auto mode = fs::status(directory, problem).permissions();
  if (problem || (mode & (fs::perms::group_all | fs::perms::others_all)) != fs::perms::none)
    return fail(ec::configuration, directory.string() + " is accessible to other users; choose another data directory, or: chmod 700 " +
                                     directory.string());
  return {};
}

raft::server_id founder_id(const node_settings& settings) {
  const auto founders = settings.founders();
  for (std::size_t i = 0; i < founders.size(); ++i)
    if (founders[i].name == settings.name)
      return raft::server_id{i + 1};
  return raft::server_id{};
}

storage::replica_options replica_options_from(const node_settings& settings) {
  storage::replica_options out;
  out.directory = settings.data;
  out.encrypted_by = settings.encrypted_by;
  out.map_bytes = static_cast<std::uint64_t>(settings.storage.map_bytes);
  out.reserve_bytes = static_cast<std::uint64_t>(settings.storage.free_bytes_min);
  out.reserve_percent = static_cast<unsigned>(settings.storage.free_percent_min);
  out.consensus.election_timeout_ms = static_cast<std::uint32_t>(settings.consensus.election_ms);
  out.consensus.heartbeat_ms = static_cast<std::uint32_t>(settings.consensus.heartbeat_ms);
  out.consensus.seed = random_seed();
  if (!settings.cluster.empty())
    out.expected_cluster = cluster_id::parse(settings.cluster);
  return out;
}

result<signing_key> load_node_key(const node_settings& settings, bool founding) {
  const auto keys = settings.keys();
  if (auto made = make_private_directory(keys.path); !made)
    return std::unexpected(made.error());
  if (founding)
    return keys.load_or_make("node.seed");
  auto key = keys.load("node.seed");
  if (!key && key.error().code == ec::not_found)
    return fail(ec::configuration, "the store in " + settings.data.string() + " has no node key; put " + (keys.path / "node.seed").string() +
                                     " back from where this store was copied");
  return key;
}

result<signing_key> load_link_key(const node_settings& settings) {
  const auto file = settings.keys().path / "link.seed";
  auto key = settings.keys().load("link.seed");
  if (!key)
    return key.error().code != ec::not_found
             ? std::move(key)
             : fail(ec::configuration, "no link key in " + file.string() + "; make one: signet node init --config FILE --name " +
                                         settings.name);
  if (const auto* own = settings.own(); own && own->link_key && *own->link_key != key->public_half())
    return fail(ec::configuration, "nodes." + settings.name + ".link_key is not the key in " + file.string() +
                                     "; that one is " + key->public_half().hex() +
                                     ". Put it in the file; or, if an initialized node has lost its disk: signet recover --config FILE "
                                     "--name " + settings.name);
  return key;
}

result<cluster_id> found_alone(const node_settings& settings) {
  return found_store(settings, {{settings.name, {}, {}, settings.zone, true}}, raft::server_id{1});
}

cluster_id new_cluster_id(std::size_t founders) { return draw_id(founders == 1); }

bool is_of_one(const cluster_id& cluster) { return read_u32(cluster.raw.data() + 12) == mark_of_one(cluster); }

status remember_founding(const node_settings& settings, const cluster_id& cluster) {
  const auto mark = mark_of(settings);
  std::error_code ignored;
  if (fs::exists(mark, ignored))
    return {};
  auto fresh = mark;
  fresh += ".new";
  std::ofstream out(fresh, std::ios::trunc);
  out << cluster.hex() << "\n";
  out.close();
  if (!out)
    return fail(ec::io, "cannot write " + fresh.string());
  fs::permissions(fresh, fs::perms::owner_read | fs::perms::owner_write, ignored);
  if (::rename(fresh.c_str(), mark.c_str()) != 0)
    return fail(ec::io, "cannot write " + mark.string());
  return sync_directory(settings.keys().path);
}

result<initialised> init_node(const node_settings& settings) {
  // 1. keys
  if (auto made = make_private_directory(settings.data); !made)
    return std::unexpected(made.error());
  auto standing = storage::replica_store::founded(settings.data, settings.encrypted_by);
  if (!standing)
    return std::unexpected(standing.error());
  auto node_key = load_node_key(settings, !*standing);
  if (!node_key)
    return std::unexpected(node_key.error());
  if (auto link_key = settings.keys().load_or_make("link.seed"); !link_key)
    return std::unexpected(link_key.error());
  auto link_key = load_link_key(settings);
  if (!link_key)
    return std::unexpected(link_key.error());
  initialised out;
  out.node_key = node_key->public_half();
  out.link_key = link_key->public_half();
  if (!settings.cluster.empty())
    out.cluster = cluster_id::parse(settings.cluster);

  // 2. what the file still needs
  const auto* own = settings.own();
  const auto founders = settings.founders();
  out.founders = founders.size();
  const bool linked = own && !own->link.empty();
  if (linked && !own->link_key)
    out.lines = {"[nodes." + settings.name + "]", "link_key = \"" + out.link_key.hex() + "\""};
  if (*standing) {
    if (out.lines.empty())
      return fail(ec::already_exists, "a store already exists in " + settings.data.string() + "; it is left unchanged");
    return out;
  }
  std::error_code ignored;
  if (fs::exists(mark_of(settings), ignored))
    return fail(ec::configuration,
                "the store of " + settings.data.string() + " is missing, and it held this node's votes and acknowledged entries; " +
                  (linked ? "let it join again: signet recover --config FILE --name " + settings.name
                          : std::string("restore a backup into another directory: signet restore BACKUP --data DIR; a new cluster also "
                                        "needs another directory")));
  if (founders.size() != 1) {
    const auto joins = founders.empty();
    const auto& known = joins ? settings.nodes : founders;
    for (const auto& other : known)
      if (!other.link_key && other.name != settings.name && !other.link.empty() && other.founder)
        out.missing.push_back("nodes." + other.name + ".link_key, printed by: signet node init --config FILE --name " + other.name);
    if (!linked)
      out.missing.push_back("nodes." + settings.name + ".link, the address on which the others reach this node");
    else if (!own->link_key)
      out.missing.push_back("nodes." + settings.name + ".link_key, printed above");
    if (!out.cluster && joins) {
      out.missing.insert(out.missing.begin(), "cluster.id, the one that the founders have");
    } else if (!out.cluster && founders.front().name == settings.name) {
      out.lines.insert(out.lines.begin(), {"[cluster]", "id = \"" + draw_id(false).hex() + "\""});
      out.missing.insert(out.missing.begin(), "cluster.id, printed above");
    } else if (!out.cluster) {
      out.missing.insert(out.missing.begin(),
                         "cluster.id, printed by: signet node init --config FILE --name " + founders.front().name);
    }
    if (out.cluster && !joins && is_of_one(*out.cluster))
      return fail(ec::configuration, "cluster.id belongs to a cluster that was bootstrapped by a single node; nodes that join it need "
                                     "founder = false. For a new cluster, leave cluster.id empty");
    if (!out.missing.empty())
      return out;
    if (joins) {
      if (auto made = storage::replica_store::make_blank(replica_options_from(settings), *out.cluster); !made)
        return std::unexpected(made.error());
      if (auto marked = remember_founding(settings, *out.cluster); !marked)
        return std::unexpected(marked.error());
      out.joining = true;
      return out;
    }
  }

  // 3. the store
  auto founded = found_store(settings, founders, founder_id(settings));
  if (!founded)
    return std::unexpected(founded.error());
  out.founded = true;
  if (settings.cluster.empty())
    out.lines.insert(out.lines.begin(), {"[cluster]", "id = \"" + founded->hex() + "\""});
  out.cluster = *founded;
  return out;
}

status may_recover(const node_settings& settings) {
  const auto* own = settings.own();
  if (!own || own->link.empty() || !links_others(settings))
    return fail(ec::configuration, "no other node could bring this one up to date; restore a single node from a backup: signet restore "
                                   "BACKUP --data DIR");
  if (!cluster_id::parse(settings.cluster))
    return fail(ec::configuration, "cluster.id is empty in the file; take it from another node: signet status");
  return {};
}

result<recovered> recover_node(const node_settings& settings) {
  if (auto may = may_recover(settings); !may)
    return std::unexpected(may.error());
  const auto* own = settings.own();
  const auto cluster = cluster_id::parse(settings.cluster);
  if (auto made = make_private_directory(settings.data); !made)
    return std::unexpected(made.error());
  if (auto made = make_private_directory(settings.keys().path); !made)
    return std::unexpected(made.error());
  auto node_key = settings.keys().load_or_make("node.seed");
  if (!node_key)
    return std::unexpected(node_key.error());
  auto link_key = settings.keys().load_or_make("link.seed");
  if (!link_key)
    return std::unexpected(link_key.error());
  recovered out;
  out.node_key = node_key->public_half();
  out.link_key = link_key->public_half();
  if (own->link_key != out.link_key)
    out.lines = {"[nodes." + settings.name + "]", "link_key = \"" + out.link_key.hex() + "\""};
  // A crash from here on leaves no store or a blank one: recover again.
  if (storage::replica_store::present(settings.data)) {
    const auto folder = "set-aside-" + std::to_string(value(system_clock().wall()));
    if (auto moved = storage::environment::set_aside(settings.data, folder); !moved)
      return std::unexpected(moved.error());
    out.aside = settings.data / folder;
  }
  if (auto made = storage::replica_store::make_blank(replica_options_from(settings), *cluster); !made)
    return fail(made.error(), made.error().context + (out.aside ? "; the old store is in " + out.aside->string() : "") + "; run this command again");
  if (auto marked = remember_founding(settings, *cluster); !marked)
    return std::unexpected(marked.error());
  return out;
}

status check_restored(const node_settings& settings) {
  if (!links_others(settings))
    return {};
  const auto alone = storage::restored_alone(settings.data, settings.encrypted_by);
  if (!alone)
    return std::unexpected(alone.error());
  if (!*alone)
    return {};
  return fail(ec::configuration,
              "the store in " + settings.data.string() + " is from a backup of node " + settings.name + " alone, and the file links "
                  "other nodes. If they have become voters and one of them survives, the cluster continues there; rejoin it with: "
                  "signet recover --config FILE --name " + settings.name + ". If they are still standbys, stop them, and restore "
                  "this node from a backup of the one with the newest log. Then, or if all of them are permanently lost, remove them "
                  "from the file, and start this node");
}

result<std::vector<std::string>> grow_node(const node_settings& settings) {
  std::vector<std::string> voters;
  for (const auto& each : settings.nodes)
    if (!each.link.empty())
      voters.push_back(each.name);
  if (auto grown = storage::grow(replica_options_from(settings), voters); !grown)
    return std::unexpected(grown.error());
  return voters;
}

} // namespace signet
