#include "tools/cli/doctor/checks.hpp"

#include "actors/bots/sandbox/sandbox.hpp"
#include "storage/replica/disk_reserve.hpp"
#include "storage/setup/settings_advice.hpp"

#include <algorithm>
#include <cerrno>
#include <cstring>

namespace signet {
namespace {

constexpr std::int64_t day_s = 86'400;
constexpr std::int64_t certificate_warning_days = 21;
/// File systems and clocks that are read one after the other.
constexpr std::int64_t clock_slack_s = 5;
/// Where the runbook's alarm about a slow disk begins.
constexpr std::uint32_t slow_commit_us = 100'000;
/// What a node has open beside its connections.
constexpr std::uint64_t other_files = 256;

class findings {
public:
  explicit findings(std::string check) : check_{std::move(check)} {}
  void good(std::string says) { add(severity::good, std::move(says)); }
  void warning(std::string says) { add(severity::warning, std::move(says)); }
  void problem(std::string says) { add(severity::problem, std::move(says)); }
  /// `good`: what to say when nothing has been found.
  std::vector<finding> take(std::string good = {}) {
    if (all_.empty() && !good.empty())
      add(severity::good, std::move(good));
    return std::move(all_);
  }

private:
  void add(severity how, std::string says) { all_.push_back({how, check_, std::move(says)}); }
  std::string check_;
  std::vector<finding> all_;
};

std::string joined(const std::vector<std::string>& all) {
  std::string out;
  for (const auto& each : all)
    out += (out.empty() ? "" : ", ") + each;
  return out;
}

std::string gib(std::uint64_t bytes) {
  const auto tenths = bytes / ((1ULL << 30) / 10);
  return std::to_string(tenths / 10) + "." + std::to_string(tenths % 10) + " GiB";
}

std::string ms(std::uint64_t us) { return std::to_string(us / 1'000) + "." + std::to_string(us / 100 % 10) + " ms"; }

std::vector<finding> check_configuration(const node_settings& settings) {
  findings out{"configuration"};
  for (auto& each : settings_warnings(settings))
    out.warning(std::move(each));
  return out.take("valid for node " + settings.name);
}

/// What `signet status` says.
std::vector<finding> check_running(const std::optional<admin::node_status>& status) {
  findings out{"node"};
  if (!status)
    return {};
  for (const auto& each : status->problems) {
    const auto says = each.what + "; next: " + each.next;
    each.urgent ? out.problem(says) : out.warning(says);
  }
  return out.take("running and serving clients");
}

std::vector<finding> check_data(const machine_facts& facts) {
  findings out{"data"};
  if (facts.hidden)
    out.problem(facts.data + " is accessible only to " + facts.owner + ", so its contents cannot be checked. Next: run this command as "
        "root, or as " + facts.owner);
  if (!facts.foreign_files.empty())
    out.problem(joined(facts.foreign_files) + ": not owned by " + facts.user + ", who runs the node. Next: chown -R " + facts.user + ": " +
                facts.data + "; and run signet's commands for this directory as " + facts.user);
  if (facts.in_memory)
    out.warning(facts.data + " is on a memory file system, so its data is lost when this machine restarts");
  return out.take(facts.data + (facts.stands ? " belongs to " : " will contain the data directory and belongs to ") + facts.user);
}

std::vector<finding> check_store(const node_settings& settings, const machine_facts& facts) {
  findings out{"store"};
  if (facts.founded.value_or(true))
    return {};
  if (!settings.nodes.empty())
    out.warning("there is none yet. Next, as " + facts.user + ": signet node init --config FILE --name " + settings.name);
  return out.take("there is none yet; signet dev creates it");
}

std::vector<finding> check_space(const node_settings& settings, const machine_facts& facts) {
  findings out{"space"};
  const auto reserve = storage::disk_reserve_bytes(facts.disk_bytes, static_cast<std::uint64_t>(settings.storage.free_bytes_min),
                                                   static_cast<unsigned>(settings.storage.free_percent_min));
  const auto found = gib(facts.disk_free_bytes) + " of " + gib(facts.disk_bytes) + " are free";
  const auto limit = "; below " + gib(reserve) + " new messages are refused (storage.free_bytes_min, free_percent_min)";
  if (facts.disk_free_bytes < reserve)
    out.problem(found + limit + ". Next: free disk space");
  else if (facts.disk_free_bytes / 2 < reserve)
    out.warning(found + limit + ". Next: free disk space soon");
  return out.take(found);
}

std::vector<finding> check_disk(const node_settings& settings, const machine_facts& facts) {
  findings out{"disk"};
  auto times = facts.commits_us;
  if (facts.hidden)
    return {};
  if (times.empty()) {
    if (facts.foreign_files.empty())  // else they say it
      out.problem(facts.user + " cannot write in " + facts.data + ", which belongs to " + facts.owner + ". Next: run this command as " +
                  facts.owner + ", or name another data directory");
    return out.take();
  }
  std::sort(times.begin(), times.end());
  const auto median = std::max<std::uint32_t>(1, times[times.size() / 2]), slowest = times.back();
  const auto found = "a synced commit takes " + ms(median) + ", the slowest of " + std::to_string(times.size()) + " took " + ms(slowest);
  if (slowest >= slow_commit_us)
    out.warning(found + ": every acknowledgement waits for one. Next: use a faster disk, or find what else keeps this one busy");
  else if (!settings.own() || settings.own()->link.empty() || slowest / 1'000 * 2 < static_cast<std::uint64_t>(settings.consensus.election_ms))
    out.good(found + ": about " + std::to_string(1'000'000 / median) + " commits per second, each with all pending messages");
  else
    out.warning(found + ": such delays can cause unnecessary leader elections. Next: use a faster disk, or raise cluster.election_ms on "
        "all nodes");
  return out.take();
}

std::vector<finding> check_clock(const machine_facts& facts) {
  findings out{"clock"};
  if (facts.written_s > facts.now_s + clock_slack_s)
    out.problem("it is " + std::to_string(facts.written_s - facts.now_s) + " s behind the last write of the store: a starting node does "
        "not follow it without confirmation. Next: correct it with timedatectl");
  if (!facts.clock_synchronised)
    out.warning("not synchronised; connect tokens expire after five minutes, so the clocks of client and node must agree. Next: apt "
        "install systemd-timesyncd, or chrony");
  return out.take("synchronised");
}

std::vector<finding> check_certificate(const machine_facts& facts) {
  findings out{"certificate"};
  if (facts.certificate_until_s == 0)
    return {};
  const auto days = (facts.certificate_until_s - facts.now_s) / day_s;
  if (facts.certificate_until_s <= facts.now_s)
    out.problem("listen.certificate has expired: clients refuse it. Next: renew it, restart the node");
  else if (facts.certificate_from_s > facts.now_s)
    out.problem("listen.certificate is not valid yet. Next: check this machine's clock");
  else if (days < certificate_warning_days)
    out.warning("listen.certificate expires in " + std::to_string(days) + " days. Next: renew it, restart the node");
  return out.take("valid for " + std::to_string(days) + " more days");
}

std::vector<finding> check_ports(const machine_facts& facts) {
  findings out{"port"};
  std::vector<std::string> free;
  for (const auto& each : facts.ports) {
    const auto at = each.key + " = " + each.address;
    if (each.problem == 0)
      free.push_back(each.address);
    else if (each.problem == EADDRINUSE)
      out.problem(at + " is in use by " + (each.holder.empty() ? "another program" : each.holder) + ". Next: stop it, or name another port");
    else if (each.problem == EACCES)
      out.problem(at + ": " + facts.user + " may not bind ports below 1024. Next: configure a higher one, and forward this one to it");
    else if (each.problem == EADDRNOTAVAIL)
      out.problem(at + ": no interface of this machine has that address. Next: `ip address` lists them");
    else
      out.problem(at + ": " + std::strerror(each.problem));
  }
  return out.take(free.empty() ? "" : joined(free) + (free.size() == 1 ? " is free" : " are free"));
}

std::vector<finding> check_links(const machine_facts& facts) {
  findings out{"link"};
  std::vector<std::string> good;
  for (const auto& [node, probe] : facts.peers) {
    const auto at = node.name + " (" + node.link + ")";
    if (!probe.key)
      out.warning(at + " does not answer: " + probe.problem + ". Next: check that it is running and that no firewall blocks the port");
    else if (node.link_key && *probe.key != *node.link_key)
      out.problem(at + " answers with a key that differs from the one in the configuration: " + probe.key->hex() +
                  ". Next: if signet node init prints this key on that node, set it in cluster.conf on all nodes");
    else if (probe.refused)
      out.problem(at + " does not know this node's key. Next: use the same cluster.conf on all nodes");
    else
      good.push_back(node.name);
  }
  return out.take(good.empty() ? "" : joined(good) + (good.size() == 1 ? " answers" : " answer"));
}

std::vector<finding> check_limits(const node_settings& settings, const machine_facts& facts) {
  findings out{"limits"};
  const auto wanted = static_cast<std::uint64_t>(settings.limits.connections) + other_files;
  if (facts.files_max < wanted)
    out.warning("a process may have " + std::to_string(facts.files_max) + " files open here, and limits.connections = " +
                std::to_string(settings.limits.connections) + " needs " + std::to_string(wanted) +
                ". Next: raise ulimit -n, or LimitNOFILE of the service");
  if (facts.address_space_max < static_cast<std::uint64_t>(settings.storage.map_bytes))
    out.problem("the address space of a process is limited to " + gib(facts.address_space_max) + ", less than storage.map_bytes. Next: ulimit -v "
                "unlimited");
  return out.take("enough files and address space");
}

std::vector<finding> check_secrecy(const machine_facts& facts) {
  findings out{"secrecy"};
  if (!facts.plain_swap.empty())
    out.warning("messages may be written to " + joined(facts.plain_swap) + " unencrypted. Next: run the node as the service signet@NODE, "
        "which is never swapped; or encrypt or disable the swap space");
  if (!facts.core_handler.empty())
    out.warning("when a process crashes, " + facts.core_handler + " gets its memory, messages included. Next: change kernel.core_pattern, "
        "unless this handler discards the dumps of processes that disable them");
  return out.take("neither swap nor core dumps write messages to a disk");
}

std::vector<finding> check_bots(const node_settings& settings, const machine_facts& facts) {
  findings out{"bots"};
  if (facts.bot_sandbox == sandbox_failed && settings.unconfined_bots)
    out.warning("the bot sandbox is unavailable on this machine, and node.unconfined_bots lets bots read the node's keys and everybody's "
        "messages");
  else if (facts.bot_sandbox == sandbox_failed)
    out.warning("bot programs cannot be started on this machine; the line above says why");
  else if (facts.bot_sandbox != 0)
    out.warning("a test program in the bot sandbox exited with status " + std::to_string(facts.bot_sandbox));
  else if (settings.unconfined_bots)
    out.warning("node.unconfined_bots is set, but may be unnecessary, because the bot sandbox works here");
  return out.take("the sandbox works");
}

/// An upgrade can exchange the library under a program that was built with another one.
std::vector<finding> check_libraft(const machine_facts& facts) {
  findings out{"libraft"};
  if (!facts.libraft.empty() && !facts.libraft.starts_with("0.22."))
    out.problem(facts.libraft + " is installed, and storage/raft is written for 0.22. Next: apt install -t bookworm-backports libraft0=0.22*");
  return out.take(facts.libraft);
}

} // namespace

std::string_view name(severity how) {
  switch (how) {
    case severity::good: return "ok";
    case severity::warning: return "warning";
    case severity::problem: return "problem";
  }
  return "?";
}

std::vector<finding> examine(const node_settings& settings, const machine_facts& facts) {
  std::vector<finding> out;
  const auto add = [&](std::vector<finding> found) { std::move(found.begin(), found.end(), std::back_inserter(out)); };
  add(check_configuration(settings));
  add(check_running(facts.status));
  add(check_data(facts));
  add(check_store(settings, facts));
  for (const auto& each : facts.answers)
    out.push_back(each.said ? finding{severity::good, each.check, each.good}
                            : finding{severity::problem, each.check, render(each.said.error())});
  add(check_space(settings, facts));
  add(check_disk(settings, facts));
  add(check_certificate(facts));
  add(check_ports(facts));
  add(check_links(facts));
  add(check_clock(facts));
  add(check_limits(settings, facts));
  add(check_secrecy(facts));
  add(check_bots(settings, facts));
  add(check_libraft(facts));
  return out;
}

} // namespace signet
