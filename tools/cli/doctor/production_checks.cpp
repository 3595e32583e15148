#include "tools/cli/doctor/production_checks.hpp"

#include "storage/metadata/rows.hpp"
#include "storage/retention/erasure.hpp"
#include "storage/views/ask_store.hpp"
#include "storage/views/read.hpp"
#include "storage/views/roster.hpp"

namespace signet {
namespace {

struct logged_setup {
  std::size_t voters = 0;
  bool is_open = true, backups_expire = false;
};

/// What the store does not say yet is taken from the file.
logged_setup read_logged_setup(const bucket_user& node) {
  const auto& settings = node.settings;
  const auto has_link = [](const cluster_node& each) { return !each.link.empty(); };
  logged_setup out{static_cast<std::size_t>(std::ranges::count_if(settings.nodes, has_link)),
                   settings.admission == "open"};
  const auto read = [&](const storage::read_txn& txn) {
    const auto votes = [](const auto& each) { return each.role == raft::member_role::voter; };
    if (const auto all = storage::find_members(txn); all && !all->members.empty())
      out.voters = static_cast<std::size_t>(std::ranges::count_if(all->members, votes));
    if (storage::has_roster_rules(txn))
      out.is_open = storage::read_roster_rules(txn).admission == admission_rule::open;
    else if (settings.admission.empty()) // only a new cluster gets the default policy
      out.is_open = storage::find_cluster(txn).has_value();
    out.backups_expire = storage::read_retention(txn).rules.backups != 0;
    return out;
  };
  return node.facts.founded.value_or(false) ? storage::ask_store(settings.data, node.encrypted_by, read).value_or(out)
                                            : out;
}

} // namespace

std::vector<finding> find_production_gaps(const bucket_user& node) {
  const auto& settings = node.settings;
  const auto logged = read_logged_setup(node);
  const auto data = " --data " + settings.data.string();
  const bool has_schedule = !settings.backup.location.empty();
  std::vector<finding> out;
  const auto add_if = [&](bool is_lacking, const char* check, const std::string& says) {
    if (is_lacking)
      out.push_back({severity::warning, check, says});
  };
  add_if(
      logged.voters < 3, "voters",
      "with fewer than three voters, the loss of a node stops the cluster. Next: add nodes (docs/operate/cluster.md)");
  add_if(settings.listen.mqtts.empty() && settings.listen.wss.empty() && settings.listen.proxies.empty(), "tls",
         "no listener has TLS. Next: set listen.mqtts, listen.certificate and listen.key");
  add_if(logged.is_open, "admission",
         "anybody who can reach a node can join. Next: signet member admission invitation" + data);
  add_if(settings.admin_listen.empty(), "metrics",
         "the node serves no metrics. Next: set admin.listen, or use signet monitor");
  add_if(!has_schedule, "backups",
         "no backups are scheduled, and there is no recovery record. Next: set backup.location");
  add_if(has_schedule && node.facts.status && !node.facts.status->backup, "backups",
         "no backup has succeeded yet. Next: signet status on the leader");
  add_if(has_schedule && !settings.backup.verify, "verification",
         "backups are not read back. Next: set backup.verify = true");
  add_if(has_schedule && !logged.backups_expire, "expiry",
         "backups keep erased data for ever. Next: signet retention set --backups 30d" + data);
  return out;
}

} // namespace signet
