#include "actors/admin/health.hpp"

#include <algorithm>
#include <cmath>

namespace signet {
namespace {
using nlohmann::json;

/// A node this far behind what it knows to be committed shows its clients a state of some moments ago.
constexpr std::uint64_t fresh_entries = 1'000;
constexpr std::uint64_t peer_lag_max = 10'000;
constexpr double map_used_max = 0.8, seal_lag_s_max = 60;
/// A node tells of a jump of its clock for so long after it is right again.
constexpr double jump_told_s = 3'600;
/// Of another node, whose word may be late: below it connect tokens are not refused for it either.
constexpr double other_clock_s_max = 60;

const json& part_of(const json& from, const char* key) {
  static const json nothing = json::object();
  const auto found = from.find(key);
  return found != from.end() && found->is_object() ? *found : nothing;
}
const json& list(const json& from, const char* key) {
  static const json nothing = json::array();
  const auto found = from.find(key);
  return found != from.end() && found->is_array() ? *found : nothing;
}
std::string text(const json& from, const char* key) { return from.value(key, std::string{}); }
std::uint64_t number_in(const json& from, const char* key) { return from.value(key, std::uint64_t{0}); }

class problems {
public:
  void urgent(std::string what, std::string next) { add(true, std::move(what), std::move(next)); }
  void notice(std::string what, std::string next) { add(false, std::move(what), std::move(next)); }
  json take() {
    std::stable_partition(all_.begin(), all_.end(), [](const json& each) { return each["urgent"].get<bool>(); });
    return std::move(all_);
  }

private:
  void add(bool is_urgent, std::string what, std::string next) {
    all_.push_back({{"urgent", is_urgent}, {"what", std::move(what)}, {"next", std::move(next)}});
  }
  json all_ = json::array();
};

/// Members that are linked and have room for what this node has no room for.
bool others_have_room(const json& status) {
  const auto& others = list(status, "cluster_members");
  return std::any_of(others.begin(), others.end(),
                     [](const json& each) { return each.value("linked", false) && text(each, "room") == "fine"; });
}

void judge_store(const json& status, problems& out) {
  const auto& replica = part_of(status, "replica");
  const auto file = number_in(replica, "map_used_bytes"), live = part_of(status, "store").value("live_bytes", file);
  if (replica.value("disk_low", false) && live < file / 4 * 3)
    out.notice(std::to_string((file - live) >> 20) + " MiB inside the store are free", "signet compact --data DIR");
  if (replica.value("map_low", false))
    return out.urgent(std::string{"the store has reached storage.map_bytes: "} +
                        (others_have_room(status) ? "the other nodes take the messages" : "new messages are refused"),
                      "raise it in cluster.conf and restart the node; the disk has room");
  if (replica.value("disk_low", false))
    out.urgent(others_have_room(status) ? "the disk is nearly full: the other nodes take the messages"
                                        : "the disk is nearly full: new messages are refused",
               "make space where the data directory lies; nothing else is needed");
  const auto used = static_cast<double>(live), whole = replica.value("map_bytes", 0.0);
  if (used > map_used_max * whole)
    out.urgent("the store has nearly reached storage.map_bytes", "raise it in cluster.conf and restart the node");
}

/// Whether the cluster goes on when one more voter is lost.
void judge_majority(const json& replica, problems& out) {
  std::size_t voters = 0, alive = 0;
  std::string gone;
  for (const auto& each : list(replica, "members")) {
    if (!each.value("voter", false))
      continue;
    ++voters;
    if (each.value("alive", true))
      ++alive;
    else
      gone += (gone.empty() ? "" : ", ") + text(each, "node");
  }
  if (alive == voters / 2 + 1 && alive < voters)
    out.urgent(std::to_string(alive) + " of " + std::to_string(voters) + " voters are alive (without " + gone +
                 "): if one more fails, nothing is written any more",
               "start what is down; a node whose machine is gone for good: signet cluster remove NAME, and add another one");
}

/// What a disk did once it may do again: a day long its operator is told.
void judge_damage(const json& status, problems& out) {
  constexpr std::uint64_t told_ms = 24ULL * 3'600 * 1'000;
  if (const auto& damage = list(status, "damage"); !damage.empty())
    out.urgent("the store is damaged and not replaced yet: " + text(damage.back(), "what"),
               "the other nodes must be able to do without this one: signet cluster status; the node's log says what it waits for");
  const auto& healed = list(status, "healed");
  if (!healed.empty() && number_in(healed.back(), "time_ms") + told_ms > number_in(status, "time_ms"))
    out.notice("the store was damaged (" + text(healed.back(), "damage") + "); " + text(healed.back(), "healed") + " came back from node " +
                 text(healed.back(), "from"),
               "look at the disk: dmesg, smartctl");
}

void judge_peers(const json& status, problems& out) {
  for (const auto& peer : list(status, "cluster_members")) {
    const auto name = text(peer, "node");
    if (!peer.value("linked", false))
      out.notice("no link to " + name, "is it running, and does the network let it through? signet cluster status");
    else if (const auto room = text(peer, "room"); room == "full" || room == "low")
      out.notice("the disk of " + name + (room == "full" ? " is full: it takes no new entries" : " is nearly full"),
                 "make space there; it catches up by itself");
    else if (number_in(peer, "lag") > peer_lag_max)
      out.notice(name + " is " + std::to_string(number_in(peer, "lag")) + " entries behind",
                 "wait, if it has just joined; else look at its disk and its network");
  }
  for (const auto& node : list(part_of(status, "replica"), "waiting_to_join"))
    if (node.is_string())
      out.notice(node.get<std::string>() + " waits to join", "signet cluster add " + node.get<std::string>());
}

std::string span(double seconds) {
  const auto s = std::abs(seconds);
  const auto rounded = [](double count) { return std::to_string(std::llround(count)); };
  return s < 120 ? rounded(s) + " s" : s < 7'170 ? rounded(s / 60) + " min" : s < 172'800 ? rounded(s / 3'600) + " h" : rounded(s / 86'400) + " days";
}
std::string away(double seconds) { return span(seconds) + (seconds < 0 ? " behind" : " ahead"); }
std::string away_from(double seconds) { return away(seconds) + (seconds < 0 ? " " : " of "); }

void judge_clock(const json& status, problems& out) {
  const auto& clock = part_of(status, "clock");
  const auto node = text(status, "node");
  const auto by = clock.value("machine_ahead_s", 0.0);
  const auto& past = part_of(clock, "last_jump");
  if (by != 0 && clock.value("asks", false))
    out.urgent("the clock of " + node + " is " + away_from(by) + "what this node goes by: nothing ends or is due by it before you say which is right",
               "is `date` right on this machine? Then signet clock accept; else set it: timedatectl");
  else if (by != 0)
    out.notice("the clock of " + node + " is " + away(by) + ", since a jump " + span(clock.value("since_s", 0.0)) + " ago; the node does not follow it" +
                 (clock.value("alone", true) ? " before it has stood for 10 min" : ", since the clocks of the others say something else"),
               "set it right: timedatectl");
  else if (past.contains("by_s") && past.value("ended_s_ago", 0.0) < jump_told_s)
    out.notice("the clock of " + node + " was " + away(past.value("by_s", 0.0)) + " for " + span(past.value("for_s", 0.0)) + ", until " +
                 span(past.value("ended_s_ago", 0.0)) + " ago; nothing ended or was due by it",
               "who sets it? timedatectl; another jump is met in the same way");
  for (const auto& other : list(clock, "others"))
    if (const auto ahead = other.value("machine_ahead_s", 0.0); std::abs(ahead) > other_clock_s_max)
      out.notice("the clock of " + text(other, "node") + " is " + away_from(ahead) + "this cluster's time",
                 "set it right on that machine: timedatectl");
}

void judge_readers(const json& status, problems& out) {
  for (const auto& reader : list(status, "long_readers")) {
    const auto pid = std::to_string(number_in(reader, "pid")), program = text(reader, "program");
    out.notice("process " + pid + (program.empty() ? "" : " (" + program + ")") + " has held the store open for " +
                 span(reader.value("for_s", 0.0)) + ": the file grows faster meanwhile",
               "let it go on (kill -CONT " + pid + "), or end it");
  }
}

void judge_files(const json& files, problems& out) {
  if (const auto missing = files.value("missing", 0ULL); missing > 0)
    out.notice(std::to_string(missing) + " files are missing on this node", "it fetches them from the other nodes. If the number stays: signet cluster files");
  if (files.value("full", false) && files.value("count", 0ULL) > 0)
    out.notice("the disk has no room for more files", "make room, or let old messages go: signet retention set");
}

void judge_retention(const json& status, problems& out) {
  const auto& retention = part_of(status, "retention");
  if (const auto late = retention.value("waits_for_clock_s", 0.0); late > other_clock_s_max)
    out.notice("contents expire " + span(late) + " late: this node was off, or its clock has jumped",
               "is `date` right on this machine? Then signet clock accept");
  for (const auto& each : list(retention, "leftovers"))
    out.notice(text(each, "what"), text(each, "next"));
  for (const auto& each : list(part_of(status, "replica"), "beginning_waits_for")) {
    const auto node = text(each, "node"), why = text(each, "why"), waits = "old records stay because of node " + node;
    if (why == "away")
      out.notice(waits + ", which is away", "start it; if it is gone for good, replace it: signet cluster remove " + node);
    else if (why == "other_rows")
      out.urgent(waits + ", which holds other rows than the others", "stop it, signet verify, then signet recover");
    else if (why == "other_contents")
      out.notice(waits + ", which held other contents", "after catching up this passes; else stop it, signet verify, then signet recover");
  }
}

void judge_certificate(const json& status, problems& out) {
  constexpr double soon_s = 14 * 86'400;
  const auto left = part_of(status, "certificate").value("left_s", soon_s);
  const auto* next = "renew the files of listen.certificate and listen.key; the node serves them within seconds";
  if (left < 0)
    out.urgent("the certificate has ended " + span(left) + " ago", next);
  else if (left < soon_s)
    out.notice("the certificate ends in " + span(left), next);
}

void judge_bots(const json& status, problems& out) {
  for (const auto& bot : list(status, "bots")) {
    const auto name = text(bot, "name");
    const auto& here = part_of(bot, "here");
    if (const auto letters = number_in(bot, "dead_letters"); letters > 0)
      out.notice("bot " + name + " has given up " + std::to_string(letters) + (letters == 1 ? " message" : " messages"),
                 "signet bot dead-letters " + name);
    if (const auto waiting = number_in(here, "in_outage"); waiting > 0)
      out.notice("bot " + name + " waits for a service that is away, in " + std::to_string(waiting) + " of its conversations",
                 "it goes on by itself; signet bot stats " + name + " names the service");
    if (here.is_object() && here.value("never_rests", false))
      out.notice("bot " + name + " answers itself or another bot without a rest", "if that is a loop: signet bot pause " + name);
    if (text(here, "phase") == "working" && text(here, "host") != "ready" && !text(here, "last_cause").empty())
      out.notice("bot " + name + " does not run: " + text(here, "last_cause"), "signet bot tail " + name);
  }
}

void judge_tree(const json& supervisor, const std::string& path, problems& out) {
  for (const auto& child : list(supervisor, "children")) {
    const auto id = path + text(child, "id");
    if (text(child, "state") == "backing_off")
      out.notice(id + " has failed and waits to be started again: " + text(child, "last_reason"),
                 "wait; if it goes on, keep and report the lines of the node's log");
    else if (!child.value("answered", true))
      out.notice(id + " does not answer", "look at the node's log");
    judge_tree(child, id + "/", out);
  }
}

} // namespace

readiness readiness_of(const json& status) {
  const auto& replica = part_of(status, "replica");
  if (status.value("stopping", false))
    return {false, "stopping", "clients attach to the other nodes meanwhile"};
  if (!replica.contains("role"))
    return {false, "the replica does not answer", "look at the node's log; restart the node if this lasts"};
  if (status.value("joining", false))
    return {false, "joining", "on a node of the cluster: signet cluster add " + text(status, "node")};
  const auto role = text(replica, "role");
  if (text(replica, "leader").empty() || (role == "leader" && !replica.value("leads_surely", false)))
    return {false, role + " without a leader or a majority", "which nodes run, and are linked? signet cluster status"};
  if (const auto waits_for = text(status, "restore_waits_for"); !waits_for.empty())
    return {false, "restored, and not serving yet", waits_for};
  if (const auto committed = number_in(replica, "committed_index"), applied = number_in(replica, "applied_index");
      committed > applied + fresh_entries)
    return {false, std::to_string(committed - applied) + " entries behind", "wait; if it goes on, look at the disk"};
  if (text(replica, "room") == "full" && others_have_room(status))
    return replica.value("map_low", false)
             ? readiness{false, "the map is full", "raise storage.map_bytes and restart the node; clients attach to the other nodes meanwhile"}
             : readiness{false, "the disk is full", "make space where the data directory lies; clients attach to the other nodes meanwhile"};
  if (list(status, "listening").empty())
    return {false, "not listening", "look at the node's log"};
  return {true, {}, {}};
}

json problems_of(const json& status) {
  problems out;
  if (auto now = readiness_of(status); !now.ready)
    out.urgent("clients are not served here: " + now.reason, now.next);
  judge_store(status, out);
  judge_readers(status, out);
  judge_certificate(status, out);
  judge_damage(status, out);
  judge_majority(part_of(status, "replica"), out);
  judge_peers(status, out);
  judge_clock(status, out);
  judge_retention(status, out);
  judge_files(part_of(status, "files"), out);
  if (part_of(status, "seals").value("lag_s", 0.0) > seal_lag_s_max)
    out.notice("new entries are not sealed",
               "look at the log of the node that leads; at seal_refused stop that node and run signet verify");
  judge_bots(status, out);
  judge_tree(part_of(status, "tree"), {}, out);
  return out.take();
}

} // namespace signet
