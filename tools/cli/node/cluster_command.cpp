// signet cluster status | add | promote | remove | transfer: asks any running node of this machine; the leader answers.

#include "messages/admin/cluster.hpp"
#include "tools/cli/ask_node.hpp"
#include "tools/cli/commands.hpp"

#include <algorithm>
#include <chrono>
#include <functional>
#include <iostream>
#include <nlohmann/json.hpp>
#include <thread>

namespace signet::cli {
namespace {
using namespace std::chrono_literals;
using cluster_state = admin::cluster::state;
using moment = std::chrono::steady_clock::time_point;

struct cluster_flags {
  std::string data = "signet-data", node, accepted_loss;
  bool standby = false, removes = false;
  unsigned wait_s = 120;
};

/// A request that brings the cluster nearer to a goal.
struct cluster_step {
  admin::endpoint<admin::cluster::node_request, admin::cluster::started> to;
  admin::cluster::node_request request;
};

const admin::cluster::member* find_member(const cluster_state& status, const std::string& node) {
  const auto found = std::ranges::find(status.members, node, &admin::cluster::member::node);
  return found == status.members.end() ? nullptr : &*found;
}

/// What stands in the log about this node and is not done; empty: nothing.
std::string order_about(const cluster_state& status, const std::string& node) {
  for (const auto& each : status.orders)
    if (each.node == node)
      return each.what;
  return {};
}

std::string contact(const admin::cluster::member& member) {
  if (!member.heard_ms_ago)
    return member.linked ? "" : "no contact yet";
  const auto ms = *member.heard_ms_ago;
  return ms < 1'000 ? "last contact <1 s ago" : "last contact " + std::to_string(ms / 1'000) + " s ago";
}

int show(const cluster_flags& flags, const common_flags& common) {
  auto status = ask_node(flags.data, admin::cluster::show, {}, without_leader::fail);
  if (!status)
    return report(status.error(), common);
  if (common.json) {
    print(status->raw);
    return exit_good;
  }
  if (status->removed) {
    std::cout << "cluster " << status->cluster << "\n  " << paint(colour::red, admin::cluster::removed_node_error().context) << "\n";
    return exit_good;
  }
  const auto leader = status->leader;
  const auto level = status->level;
  std::cout << "cluster " << status->cluster << "  term " << status->term << "  leader "
            << (leader.empty() ? paint(colour::red, "none") : harmless(leader)) << "  committed "
            << status->committed_index << " of " << status->last_index << "  feature level " << level << "\n";
  if (status->joining)
    std::cout << paint(colour::yellow, "  this node is waiting to join; on a node of the cluster, run: signet cluster add NAME --data DATA") << "\n";
  else if (status->stale)
    std::cout << paint(colour::red, "  stale: ") << "the leader could not be reached; this is what node "
              << harmless(status->answered_by) << " knows\n";
  for (const auto& each : status->members) {
    const bool linked = each.linked;
    std::cout << "  " << harmless(each.node) << "  id " << each.id << "  " << each.role
              << (each.leader ? ", leader" : "") << "  "
              << (!linked      ? paint(colour::red, "not linked")
                  : each.alive ? paint(colour::green, "linked")
                               : paint(colour::red, "linked, does not answer"));
    if (each.lag_entries)
      std::cout << "  lag " << *each.lag_entries;
    if (const auto room = each.room; room == "full")
      std::cout << "  " << paint(colour::red, "disk full: accepts no entries");
    else if (room == "low")
      std::cout << "  " << paint(colour::yellow, "disk nearly full");
    if (const auto zone = each.zone.value_or(""); !zone.empty())
      std::cout << "  zone " << harmless(zone);
    if (const auto reads = each.reads_level.value_or(level); reads != 0 && reads < level)
      std::cout << "  " << paint(colour::red, "runs an older release, and is sent nothing");
    else if (reads > level)
      std::cout << "  supports feature level " << reads;
    if (!each.leader)
      std::cout << "  " << contact(each);
    std::cout << "\n";
  }
  for (const auto& each : status->waiting_to_join)
    std::cout << "  " << harmless(each) << "  is waiting to join: signet cluster add "
              << harmless(each) << " --data " << flags.data << "\n";
  if (const auto& change = status->change)
    std::cout << "  in progress: " << change->what << " " << harmless(change->node) << ", "
              << change->step.value_or("") << "\n";
  for (const auto& each : status->orders)
    std::cout << "  pending: " << harmless(each.what) << " " << harmless(each.node) << "\n";
  const auto all_voters = std::ranges::count(status->members, "voter", &admin::cluster::member::role);
  const auto short_of_space = std::ranges::count_if(
    status->members, [](const auto& each) { return each.role == "voter" && (each.room == "low" || each.room == "full"); });
  const bool any_lacks_space = short_of_space > 0;
  const auto& zones = status->domains.zones;
  if (zones.size() > 1) {
    std::cout << "  any one " << (status->domains.zones_named ? "zone" : "node") << " may fail: "
              << (status->domains.survives_any ? paint(colour::green, "yes") : paint(colour::red, "no")) << "\n";
    for (const auto& each : zones)
      if (!each.survives) {
        const auto voters = each.voters;
        std::cout << "    losing " << harmless(each.zone);
        if (status->domains.zones_named)
          std::cout << ", which has " << voters << (voters == 1 ? " voter," : " voters,");
        std::cout << " would leave the cluster without a quorum" << (any_lacks_space ? " that has free space" : "") << "\n";
      }
  }
  if (any_lacks_space)
    std::cout << "  " << (short_of_space * 2 >= all_voters ? paint(colour::red, "new messages are refused") + "; " : "")
              << "next: free some space on the nodes whose disk is full or nearly full; signet status there gives the details\n";
  return exit_good;
}

/// What an operator must know about a removal that has not completed.
std::string pending_removal(const std::string& node) {
  return "The removal of " + node + " is pending, even if this command ends. It takes effect as soon as it can, for example when a node "
         "that is down returns, and it blocks other changes until then. It is abandoned after 60 s without progress";
}

/// Works towards a goal that can be read from the status, whatever happens in between: another order under way, a leader
/// that is lost, a node that is not linked yet. `next`: the request that brings it nearer; nothing: reached.
int pursue(const cluster_flags& flags, const common_flags& common, const std::string& done,
           const std::function<std::optional<cluster_step>(const cluster_state& status)>& next) {
  const auto until = std::chrono::steady_clock::now() + std::chrono::seconds(flags.wait_s);
  std::string told;
  const auto tell = [&](const std::string& what) {
    if (!common.json && what != told)
      std::cerr << paint(colour::dim, what, 2) << "\n";
    told = what;
  };
  const std::string retrying = "the command is retrying after this answer: ";
  const auto see_status = "see signet cluster status --data " + flags.data;
  const auto timed_out = "cannot complete the change within " + std::to_string(flags.wait_s) + " s";
  error last{ec::unknown_outcome, timed_out + "; " + see_status, error_cause::explained};
  std::optional<std::pair<std::string, std::uint64_t>> begun;  // leader, number of the order
  for (bool first = true; first || std::chrono::steady_clock::now() < until; first = false) {
    if (!first)
      std::this_thread::sleep_for(200ms);
    auto status = ask_node(flags.data, admin::cluster::show, {}, without_leader::fail);
    if (!status) {
      if (status.error().code == ec::not_found)
        return report(status.error(), common);  // no node here
      last = status.error();
      tell(retrying + render(last));
      continue;
    }
    const auto succeed = [&] {
      if (common.json)
        print({{"done", true}, {"leader", status->leader}});
      else if (!done.empty())
        std::cout << done << "\n";
      return exit_good;
    };
    if (status->removed)
      return flags.removes && status->answered_by == flags.node ? succeed() : report(admin::cluster::removed_node_error(), common);
    if (status->stale) {
      tell("waiting for a leader");
      continue;
    }
    const auto leader = status->leader;
    if (const auto& change = status->change) {
      const auto step = change->step.value_or("");
      const bool removal_waits = change->what == "remove" && step.find("(waits: ") != std::string::npos;
      tell(change->what + " " + change->node + ": " + step + (removal_waits ? "\n" + pending_removal(change->node) : ""));
      last = {ec::unknown_outcome, timed_out + "; still in progress: " + told, error_cause::explained};
      if (!begun && !flags.node.empty() && change->node != flags.node)
        last.context += ". This command has not begun; repeat it when that change has ended";
      if (!flags.accepted_loss.empty())  // again each time, because a new leader does not know it
        (void)ask_node(flags.data, admin::cluster::accept_file_loss, {flags.node, flags.accepted_loss}, without_leader::fail);
      continue;
    }
    if (begun && begun->first == leader)
      for (const auto& each : status->ended)
        if (const auto outcome = each.outcome.value_or("");
            each.number == begun->second && outcome != "done" && !outcome.starts_with(describe(ec::not_leader)))
          return report({ec::unknown_outcome, "cannot complete the change: " + outcome + "; " + see_status, error_cause::explained}, common);
    const auto step = next(*status);
    if (!step)
      return succeed();
    auto answer = ask_node(flags.data, step->to, step->request, without_leader::fail);
    if (answer) {
      if (answer->number)
        begun = {leader, *answer->number};
      continue;
    }
    last = answer.error();
    if (last.code == ec::configuration || last.code == ec::malformed)
      return report(last, common);
    tell(retrying + render(last));
  }
  return report(last, common);
}

int add(const cluster_flags& flags, const common_flags& common) {
  // Beside a sole voter a new one is never made online: it becomes a standby, and `signet node grow` gives it its vote.
  bool grows = false;
  return pursue(flags, common, "", [&](const cluster_state& status) -> std::optional<cluster_step> {
    std::size_t voters = 0;
    for (const auto& each : status.members)
      voters += each.role == "voter";
    const bool votes = !flags.standby && voters > 1;
    grows = !flags.standby && voters == 1;
    const auto* standing = find_member(status, flags.node);
    const auto waiting = status.waiting_to_join;
    const bool blank = std::find(waiting.begin(), waiting.end(), flags.node) != waiting.end();
    if (standing && !blank && order_about(status, flags.node) != "remove" && (!grows || order_about(status, flags.node).empty()) && (!votes || standing->role == "voter")) {
      if (!common.json) {
        std::cout << flags.node << " is a " << standing->role << " with id " << standing->id << "\n";
        if (grows && standing->role != "voter")
          std::cout << "next:  when all nodes are added, stop the only voter and run there:  signet node grow --config FILE --name NAME\n";
        else if (votes && voters % 2 == 0)
          std::cout << "note:  " << voters << " voters tolerate no more failures than " << voters - 1 << "; add another one, or remove the node that this one replaces\n";
      }
      return std::nullopt;
    }
    return cluster_step{admin::cluster::add, {.node = flags.node, .votes = votes}};
  });
}

int remove(cluster_flags flags, const common_flags& common) {
  flags.removes = true;
  bool has_asked = false;  // the node is asked at least once, because only it can tell a mistyped name from a removed node
  const auto done = flags.node + " has been removed from the cluster\nnext:  stop it, and delete [nodes." + flags.node +
                    "] and its subsections from cluster.conf on every node";
  return pursue(flags, common, done, [&](const cluster_state& status) -> std::optional<cluster_step> {
    const auto* standing = find_member(status, flags.node);
    if (std::exchange(has_asked, true) && !standing && order_about(status, flags.node).empty())
      return std::nullopt;
    if (standing && standing->leader)
      return cluster_step{admin::cluster::transfer, {}};  // a leader is not removed: another one first
    return cluster_step{admin::cluster::remove, {.node = flags.node}};
  });
}

int transfer(const cluster_flags& flags, const common_flags& common) {
  std::string before;
  return pursue(flags, common, "leadership has been transferred", [&](const cluster_state& status) -> std::optional<cluster_step> {
    const auto leader = status.leader;
    if (before.empty())
      before = leader;
    if (flags.node.empty() ? leader != before : leader == flags.node)
      return std::nullopt;
    return cluster_step{admin::cluster::transfer, {.node = flags.node}};
  });
}

} // namespace

void add_cluster_commands(CLI::App& app, invocation& call) {
  auto flags = std::make_shared<cluster_flags>();
  auto* cluster = app.add_subcommand("cluster", "Set up a cluster, show its status, add and remove nodes, and transfer leadership");
  cluster->require_subcommand(1);
  const auto common = [&](CLI::App& command) {
    add_data_of_running_node(command, flags->data);
    add_json(command, call);
  };
  const auto patient = [&](CLI::App& command) {
    command.add_option("--wait", flags->wait_s, "Seconds to wait for the change to complete")->capture_default_str()->option_text("S");
  };

  const auto may_lose_files = [&](CLI::App& command) {
    command.add_option("--accept-file-loss", flags->accepted_loss,
                       "Proceed even if some files would not be on a majority of the voters; the refusal lists them and prints TOKEN")
      ->option_text("TOKEN");
  };

  auto* status = cluster->add_subcommand("status", "Show the nodes, the leader, replication lag and fault tolerance");
  common(*status);
  example(*status, "signet cluster status --data signet-data");
  status->callback([flags, &call] { call.code = show(*flags, call.flags); });

  auto* added = cluster->add_subcommand("add", "Add a node that is running with an empty store; it becomes a voter once it has caught up");
  added->add_option("NAME", flags->node, "Name of the node in cluster.conf")->required();
  added->add_flag("--standby", flags->standby, "Add the node as a standby, which replicates the log but does not vote");
  common(*added);
  patient(*added);
  may_lose_files(*added);
  example(*added, "signet cluster add node-4");
  added->callback([flags, &call] { call.code = add(*flags, call.flags); });

  auto* removed = cluster->add_subcommand("remove", "Remove a node from the cluster, transferring leadership first if it is the leader");
  removed->add_option("NAME", flags->node, "Name of the node in cluster.conf")->required();
  common(*removed);
  patient(*removed);
  may_lose_files(*removed);
  example(*removed, "signet cluster remove node-2");
  removed->callback([flags, &call] { call.code = remove(*flags, call.flags); });

  auto* transferred = cluster->add_subcommand("transfer", "Transfer leadership to another voter");
  transferred->add_option("NAME", flags->node, "Name of the new leader (default: the most up-to-date voter)");
  common(*transferred);
  patient(*transferred);
  example(*transferred, "signet cluster transfer node-1");
  transferred->callback([flags, &call] { call.code = transfer(*flags, call.flags); });
  add_files_command(*cluster, call);
  add_cluster_init_command(*cluster, call);
  add_invite_command(*cluster, call);
  add_go_live_command(*cluster, call);
}

} // namespace signet::cli
