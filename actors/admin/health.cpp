#include "actors/admin/health.hpp"

#include "storage/views/level.hpp"

#include <algorithm>
#include <cmath>

namespace signet {
namespace {

/// A node this far behind what it knows to be committed shows its clients a state of some moments ago.
constexpr std::uint64_t fresh_entries = 1'000;
constexpr std::uint64_t peer_lag_max = 10'000;
constexpr double map_used_max = 0.8, seal_lag_s_max = 60;
/// A node tells of a jump of its clock for so long after it is right again.
constexpr std::int64_t jump_told_s = 3'600;
/// Of another node, whose word may be late: below it connect tokens are not refused for it either.
constexpr double other_clock_s_max = 60;

class problems {
public:
  void urgent(std::string what, std::string next) { add(true, std::move(what), std::move(next)); }
  void notice(std::string what, std::string next) { add(false, std::move(what), std::move(next)); }
  std::vector<admin::problem> take() {
    std::stable_partition(all_.begin(), all_.end(), [](const auto& each) { return each.urgent; });
    return std::move(all_);
  }

private:
  void add(bool is_urgent, std::string what, std::string next) {
    all_.push_back({is_urgent, std::move(what), std::move(next)});
  }
  std::vector<admin::problem> all_;
};

std::ptrdiff_t other_voters_with_space(const admin::replica_status& replica) {
  return std::ranges::count_if(replica.members, [](const auto& each) { return each.voter && !each.self && each.linked && each.room == "fine"; });
}

bool others_accept_messages(const admin::replica_status& replica) {
  return other_voters_with_space(replica) > std::ranges::count(replica.members, true, &admin::replica_member::voter) / 2;
}

void judge_store(const admin::node_status& status, problems& out) {
  const auto& replica = status.replica.values;
  const auto file = replica.map_used_bytes, live = status.store ? status.store->live_bytes : file;
  if (replica.disk_low && live < file / 4 * 3)
    out.notice(std::to_string((file - live) >> 20) + " MiB inside the store are free", "signet compact --data DIR");
  if (replica.map_low)
    return out.urgent(std::string{"the store has reached storage.map_bytes: "} +
                        (others_accept_messages(replica) ? "the other nodes still accept messages" : "new messages are refused"),
                      "raise it in cluster.conf and restart the node; the disk has enough free space");
  if (replica.disk_low)
    out.urgent(others_accept_messages(replica) ? "the disk is nearly full: the other nodes still accept messages"
                                               : "the disk is nearly full: new messages are refused",
               "free some space on the disk of the data directory; no restart is needed");
  const auto used = static_cast<double>(live), whole = static_cast<double>(replica.map_bytes);
  if (used > map_used_max * whole)
    out.urgent("the store has nearly reached storage.map_bytes", "raise it in cluster.conf and restart the node");
}

/// Whether the cluster goes on when one more voter is lost.
void judge_majority(const admin::replica_status& replica, problems& out) {
  std::size_t voters = 0, alive = 0;
  std::string gone;
  for (const auto& each : replica.members) {
    if (!each.voter)
      continue;
    ++voters;
    if (each.alive)
      ++alive;
    else
      gone += (gone.empty() ? "" : ", ") + each.node;
  }
  if (alive == voters / 2 + 1 && alive < voters)
    out.urgent(std::to_string(alive) + " of " + std::to_string(voters) + " voters are alive (without " + gone +
                 "): if one more fails, the cluster loses its quorum and refuses writes",
               "start the nodes that are down; replace a permanently lost node with signet cluster remove NAME and signet cluster add "
               "NAME");
}

/// What a disk did once it may do again: a day long its operator is told.
void judge_damage(const admin::node_status& status, problems& out) {
  constexpr std::uint64_t told_ms = 24ULL * 3'600 * 1'000;
  if (const auto& damage = status.damage; !damage.empty())
    out.urgent("the store is damaged and not replaced yet: " + damage.back().what,
               "the repair waits until the other nodes have a quorum without this one; check signet cluster status and the node's log");
  const auto& healed = status.healed;
  if (!healed.empty() && healed.back().time_ms + told_ms > status.time_ms)
    out.notice("the store was damaged (" + healed.back().damage + "); " + healed.back().healed + " was restored from node " +
                 healed.back().from,
               "check the disk: dmesg, smartctl");
}

void judge_peers(const admin::node_status& status, problems& out) {
  for (const auto& peer : status.cluster_members) {
    const auto name = peer.node;
    if (!peer.linked)
      out.notice("no link to " + name, "check that it is running and that its link port is reachable: signet cluster status");
    else if (const auto room = peer.room; room == "full" || room == "low")
      out.notice("the disk of " + name + (room == "full" ? " is full: it accepts no new entries" : " is nearly full"),
                 "free some disk space on that node; it then catches up automatically");
    else if (peer.lag.value_or(0) > peer_lag_max)
      out.notice(name + " is " + std::to_string(peer.lag.value_or(0)) + " entries behind",
                 "wait if it has just joined; otherwise check its disk and network");
  }
  for (const auto& node : status.replica.values.waiting_to_join)
    out.notice(node + " waits to join", "signet cluster add " + node);
}

std::string span(auto seconds) {
  const auto s = std::abs(static_cast<double>(seconds));
  const auto rounded = [](double count) { return std::to_string(std::llround(count)); };
  return s < 120 ? rounded(s) + " s" : s < 7'170 ? rounded(s / 60) + " min" : s < 172'800 ? rounded(s / 3'600) + " h" : rounded(s / 86'400) + " days";
}
std::string away(auto seconds) { return span(seconds) + (seconds < 0 ? " behind" : " ahead"); }
std::string away_from(double seconds) { return away(seconds) + (seconds < 0 ? " " : " of "); }

/// Whether the system clocks of a majority of the voters, including this node's, show the same time.
bool majority_shares_clock(const admin::node_status& status, const admin::clock::state& clock) {
  const auto voters = std::ranges::count(status.replica.values.members, true, &admin::replica_member::voter);
  const auto agreeing = std::ranges::count_if(clock.others, [&](const auto& other) {
    return std::abs(other.machine_ahead_s - clock.machine_ahead_s) <= other_clock_s_max;
  });
  return agreeing > 0 && agreeing + 1 > voters / 2;
}

void judge_clock(const admin::node_status& status, problems& out) {
  const auto clock = status.clock.value_or(admin::clock::state{});
  const auto node = status.node;
  const auto by = clock.machine_ahead_s;
  const auto& past = clock.last_jump;
  if (by != 0 && clock.asks)
    out.urgent("the clock of " + node + " is " + away_from(by) + "cluster time: expiry and timers ignore the system clock until you "
                                                                 "confirm or correct it",
               "if `date` is correct on this machine, run signet clock accept; otherwise set the clock with timedatectl");
  else if (by != 0 && majority_shares_clock(status, clock))
    out.notice("the clock of " + node + " is " + away(by) + ", since a jump " + span(clock.since_s.value_or(0)) +
                 " ago; a majority of the nodes has the same jump, so the cluster follows it once it has lasted 10 min",
               "if `date` is wrong, correct the clocks with timedatectl before then, or data may expire early; otherwise wait");
  else if (by != 0)
    out.notice("the clock of " + node + " is " + away(by) + ", since a jump " + span(clock.since_s.value_or(0)) + " ago; the node does not follow it" +
                 (clock.alone ? " until it has been stable for 10 min" : ", because the clocks of the other nodes disagree"),
               "correct the system clock: timedatectl");
  else if (past && past->ended_s_ago < jump_told_s)
    out.notice("the clock of " + node + " was " + away(past->by_s) + " for " + span(past->for_s) + ", until " +
                 span(past->ended_s_ago) + " ago",
               "find out what changed the clock (timedatectl); expiry and timers were affected only if the node has logged clock_moved");
  // The notice above covers the clocks that have the majority's jump, and they may well be correct.
  const bool is_common_jump = by != 0 && !clock.asks && majority_shares_clock(status, clock);
  for (const auto& other : clock.others)
    if (const auto ahead = other.machine_ahead_s;
        std::abs(ahead) > other_clock_s_max && !(is_common_jump && std::abs(ahead - by) <= other_clock_s_max))
      out.notice("the clock of " + other.node + " is " + away_from(ahead) + "this cluster's time",
                 "correct the clock on that machine: timedatectl");
}

void judge_readers(const admin::node_status& status, problems& out) {
  for (const auto& reader : status.long_readers) {
    const auto pid = std::to_string(reader.pid), program = reader.program;
    out.notice("process " + pid + (program.empty() ? "" : " (" + program + ")") + " has held the store open for " +
                 span(reader.for_s) + ": the file grows faster meanwhile",
               "resume it (kill -CONT " + pid + "), or terminate it");
  }
}

std::string files_are(std::uint64_t count) { return std::to_string(count) + (count == 1 ? " file is" : " files are"); }

void report_unusable_bucket(const admin::file_bucket_status& bucket, problems& out) {
  const bool is_fenced = bucket.cause == "not_owner";
  const auto* next = is_fenced ? "see Ownership and takeover in docs/operate/object-storage.md" : "signet doctor --config FILE --name NODE";
  if (bucket.mode != "bucket")
    out.notice("the bucket for files cannot be used: " + bucket.problem, next);
  else if (is_fenced)
    out.urgent("file uploads are refused: " + bucket.problem, next);
  else
    out.urgent("file uploads are refused, and reads of files that no node has cached may fail: " + bucket.problem, next);
}

void judge_file_bucket(const admin::file_bucket_status& bucket, problems& out) {
  const bool is_in_use = bucket.mode == "bucket";
  if (!bucket.problem.empty())
    report_unusable_bucket(bucket, out);
  if (bucket.to_move > 0)
    out.notice(files_are(bucket.to_move) + " still to be moved " + (is_in_use ? "into " : "out of ") + bucket.location,
               is_in_use && bucket.cause == "not_owner"
                 ? "they move once this cluster owns the prefix; see Ownership and takeover in docs/operate/object-storage.md"
                 : "wait. A lost file cannot be moved, so if the number does not fall, run: signet cluster files");
  if (!bucket.deletion_problem.empty())
    out.notice("deleted files may remain in the bucket: " + bucket.deletion_problem,
               "the cluster keeps trying. If the cause cannot be removed, see If the bucket is lost in docs/operate/object-storage.md");
  else if (!is_in_use && bucket.pending_deletions > 0)
    out.notice(std::to_string(bucket.pending_deletions) + (bucket.pending_deletions == 1 ? " object is" : " objects are") +
                 " still to be deleted from " + bucket.location,
               "wait");
  if (bucket.object_lock)
    out.notice("the bucket for files has Object Lock, so retention and erasure cannot delete locked files",
               "move the files to a bucket without it: signet cluster files --move-to local, then --abandon-bucket");
}

void judge_files(const admin::files_status& files, bool has_peers, problems& out) {
  if (files.bucket)
    judge_file_bucket(*files.bucket, out);
  if (files.ignored_location)
    out.notice("files.location is ignored, because the cluster has chosen another location for files",
               "change it in cluster.conf, or run: signet cluster files --move-to " + *files.ignored_location);
  if (const auto missing = files.missing; missing > 0)
    out.notice(files_are(missing) + " missing on this node",
               has_peers ? "the node fetches missing files from the other nodes. If the number does not fall, run: signet cluster files"
                         : "run signet cluster files, and see Lost files in docs/operate/files.md");
  if (files.full && files.count > 0)
    out.notice("the disk has no free space for more files", "free some disk space, or let old messages expire: signet retention set");
}

void judge_retention(const admin::node_status& status, problems& out) {
  const auto retention = status.retention.value_or(admin::retention::state{});
  if (const auto late = static_cast<double>(retention.waits_for_clock_s); late > other_clock_s_max)
    out.notice("contents expire " + span(late) + " late: this node was off, or its clock has jumped",
               "if `date` is correct on this machine, run signet clock accept");
  for (const auto& each : retention.leftovers)
    out.notice(each.what, each.next);
  for (const auto& each : status.replica.values.beginning_waits_for) {
    const auto node = each.node, why = each.why, waits = "log pruning is blocked by node " + node;
    if (why == "away")
      out.notice(waits + ", which is unreachable", "start it; if it is permanently lost, replace it: signet cluster remove " + node);
    else if (why == "other_rows")
      out.urgent(waits + ", whose state differs from that of the other nodes", "stop it, run signet verify, then signet recover");
    else if (why == "other_contents")
      out.notice(waits + ", whose stored message contents differed from those of the other nodes", "this clears once the node has caught up; otherwise stop it, run signet "
                                                        "verify, then signet recover");
  }
}

void judge_certificate(const admin::node_status& status, problems& out) {
  constexpr std::int64_t soon_s = 14 * 86'400;
  const auto left = status.certificate ? status.certificate->left_s : soon_s;
  const auto* next = "renew the files of listen.certificate and listen.key; the node serves them within seconds";
  if (left < 0)
    out.urgent("the certificate expired " + span(left) + " ago", next);
  else if (left < soon_s)
    out.notice("the certificate expires in " + span(left), next);
}

void judge_bots(const admin::node_status& status, problems& out) {
  if (std::ranges::any_of(status.bots, [](const auto& bot) { return bot.here && bot.here->phase == "no keys"; }))
    out.urgent("no bot can run on this node, because it lacks the cluster secret (keys/cluster.seed)",
               "start a node that has it, and this node receives it. If no node has it, see Keys in docs/operate/backup.md");
  for (const auto& bot : status.bots) {
    const auto name = bot.name;
    const auto runner = bot.here.value_or(admin::runner_summary{});
    const auto& here = runner.cluster ? runner.cluster->activity : runner.activity;
    if (const auto letters = bot.dead_letters; letters > 0)
      out.notice("bot " + name + " has dead letters for " + std::to_string(letters) + (letters == 1 ? " message" : " messages"),
                 "signet bot dead-letters " + name);
    if (const auto waiting = here.in_outage; waiting > 0)
      out.notice("bot " + name + " is retrying a failing step or request in " + std::to_string(waiting) + " of its conversations",
                 "after an outage it resumes automatically; after a bug, deploy a fix and move the invocations to it. They are listed by: "
                 "signet invocation list " + name + " --state retrying");
    if (here.never_rests)
      out.notice("bot " + name + " is continuously replying to itself or to another bot", "if that is a loop: signet bot pause " + name);
    const auto nodes = runner.cluster ? runner.cluster->nodes : std::vector<admin::executor_status>{};
    if (std::ranges::count(nodes, "ready", &admin::executor_status::host) > 0) {
      for (const auto& each : nodes)
        if (each.host != "unavailable" && !each.reason.empty())  // a node that is down is reported as such
          out.notice("bot " + name + " is not running on node " + each.node + ": " + each.reason, "signet bot tail " + name);
    } else if ((runner.phase == "working" || runner.cluster) && here.host != "ready" && !here.last_cause.empty()) {
      out.notice("bot " + name + " is not running: " + here.last_cause, "signet bot tail " + name);
    }
  }
}

void judge_tree(const std::vector<admin::supervised_child>& children, const std::string& path, problems& out) {
  for (const auto& child : children) {
    const auto id = path + child.id;
    if (child.state == "backing_off")
      out.notice(id + " has failed and is waiting to be restarted: " + child.last_reason,
                 "wait; if it keeps failing, report the problem with the node's log");
    else if (!child.answered.value_or(true))
      out.notice(id + " does not answer", "check the node's log");
    judge_tree(child.children, id + "/", out);
  }
}

} // namespace

readiness readiness_of(const admin::node_status& status) {
  const auto& replica = status.replica.values;
  if (status.stopping)
    return {false, "stopping", "meanwhile, clients connect to the other nodes"};
  if (!replica.is_present)
    return {false, "the replica does not answer", "check the node's log; restart the node if this persists"};
  if (status.joining)
    return {false, "joining", "on a node of the cluster: signet cluster add " + status.node};
  const auto role = replica.role;
  if (role == "removed")
    return {false, "removed from the cluster",
            "stop this node, and delete [nodes." + status.node + "] from cluster.conf on every node"};
  if (replica.leader.empty() || (role == "leader" && !replica.leads_surely))
    return {false, role + " without a leader or a majority", "check which nodes are running and connected: signet cluster status"};
  if (replica.level < storage::level_served_min)
    return {false, "the log is at cluster feature level " + std::to_string(replica.level),
            "wait; if this persists, install this release on the leader, node " + replica.leader};
  if (const auto waits_for = status.restore_waits_for; !waits_for.empty())
    return {false, status.on_hold ? "restored, and on hold" : "restored, and not serving yet", waits_for};
  if (const auto committed = replica.committed_index, applied = replica.applied_index;
      committed > applied + fresh_entries)
    return {false, std::to_string(committed - applied) + " entries behind", "wait; if the lag persists, check the disk"};
  // If no voter has space, a load balancer must not drop every node: clients still read, acknowledge and delete.
  if (replica.room == "full" && other_voters_with_space(replica) > 0)
    return replica.map_low
             ? readiness{false, "the map is full", "raise storage.map_bytes and restart the node; meanwhile, clients connect to the "
                                                   "other nodes"}
             : readiness{false, "the disk is full", "free some space on the disk of the data directory; meanwhile, clients connect to "
                                                    "the other nodes"};
  if (status.listening.empty())
    return {false, "not listening", "check the node's log"};
  return {true, {}, {}};
}

std::vector<admin::problem> problems_of(const admin::node_status& status) {
  problems out;
  if (auto now = readiness_of(status); !now.ready)
    out.urgent("clients are not served here: " + now.reason, now.next);
  judge_store(status, out);
  judge_readers(status, out);
  judge_certificate(status, out);
  judge_damage(status, out);
  judge_majority(status.replica.values, out);
  judge_peers(status, out);
  judge_clock(status, out);
  judge_retention(status, out);
  auto files = values_of(status.services.files);
  if (status.on_hold)  // it does not use the bucket yet
    files.bucket.reset();
  judge_files(files, !status.cluster_members.empty(), out);
  if (status.seals && status.seals->lag_s > seal_lag_s_max)
    out.notice("new entries are not sealed",
               "check the leader's log; if it shows seal_refused, stop that node and run signet verify");
  judge_bots(status, out);
  judge_tree(supervised_services(status), {}, out);
  return out.take();
}

std::vector<admin::supervised_child> supervised_services(const admin::node_status& status) {
  std::vector<admin::supervised_child> out;
  if (!status.supervision)
    return out;
  for (const auto& child : status.supervision->children)
    if (child.id == "bots" || child.children.empty())
      out.push_back(child);
    else
      out.insert(out.end(), child.children.begin(), child.children.end());
  return out;
}

} // namespace signet
