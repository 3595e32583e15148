// signet cluster go-live

#include "messages/admin/restore.hpp"
#include "storage/lmdb/map_fault.hpp"
#include "tools/cli/ask_node.hpp"
#include "tools/cli/backup/bucket_command.hpp"
#include "tools/cli/commands.hpp"
#include "tools/cli/unlocking.hpp"

#include <iostream>
#include <thread>

namespace signet::cli {
namespace {

using admin::restore::plan;

struct go_live_flags {
  std::string data = "signet-data";
  bool yes = false, no_takeover = false;
  std::uint32_t wait_s = 60;
};

struct location_to_take {
  std::string name;
  storage::backup_target target;
  std::optional<std::int64_t> owner_idle_s{};
};

/// `ask` returns what the node still waits for, or an empty text.
status wait_for_node(const go_live_flags& flags, const std::string& outcome,
                     const std::function<result<std::string>()>& ask) {
  const auto until = std::chrono::steady_clock::now() + std::chrono::seconds{flags.wait_s};
  for (;; std::this_thread::sleep_for(std::chrono::milliseconds{50})) {
    const auto obstacle = ask();
    if (!obstacle || obstacle->empty())
      return obstacle.transform([](const auto&) {});
    if (std::chrono::steady_clock::now() >= until)
      return fail_explained(ec::unavailable, outcome + "; " + *obstacle);
  }
}

result<plan> await_plan(const go_live_flags& flags) {
  plan out;
  // A script runs this command right after it has started the node.
  const auto started_by = std::chrono::steady_clock::now() + std::chrono::seconds{std::min(flags.wait_s, 10u)};
  std::error_code ignored;
  while (std::filesystem::is_directory(flags.data, ignored) && !ask_status(flags.data) &&
         std::chrono::steady_clock::now() < started_by)
    std::this_thread::sleep_for(std::chrono::milliseconds{50});
  const auto ask = [&] {
    return ask_node(flags.data, admin::restore::show).transform([&](const plan& said) {
      return (out = said).waits_for;
    });
  };
  return wait_for_node(flags, "the cluster cannot go live yet, and nothing was changed", ask).transform([&] {
    return out;
  });
}

status await_serving(const go_live_flags& flags) {
  return wait_for_node(flags, "the cluster is live, but this node does not serve yet", [&] {
    return ask_status(flags.data).transform([](const admin::node_status& said) {
      return said.listening.empty() && said.restore_waits_for.empty() ? "check signet status" : said.restore_waits_for;
    });
  });
}

/// It only reads, so that a location which cannot be used stops the command before anything has changed.
result<std::vector<location_to_take>> open_locations(const plan& said) {
  if (said.variables.contains("AWS_SHARED_CREDENTIALS_FILE"))
    ::unsetenv("AWS_ACCESS_KEY_ID");
  for (const auto& [name, content] : said.variables)
    ::setenv(name.c_str(), content.c_str(), 1);
  std::vector<location_to_take> out;
  for (const auto& name : said.locations) {
    const auto target = storage::backup_target::open(name);
    const auto idle_s = target.and_then([](const auto& opened) {
      return opened.bucket() ? storage::find_owner_idle_s(*opened.bucket()) : std::nullopt;
    });
    if (!idle_s)
      return fail_explained(idle_s.error().code, "cannot use " + name +
                                                     ", and nothing was changed: " + idle_s.error().context +
                                                     ". To go live without it, add --no-takeover");
    out.push_back({name, *target, *idle_s});
  }
  return out;
}

std::string counted_text(std::uint64_t count) {
  return (count >= admin::restore::counted_max ? "at least " : "") + std::to_string(count);
}

void describe_plan(const plan& said, const std::vector<location_to_take>& locations) {
  std::cerr << "This cluster was restored to " << utc_text(said.restored_to_ms) << ". When it goes live, it will:\n"
            << "  serve clients and gateways, and send push notifications\n";
  for (const auto& each : said.bots)
    std::cerr << "  run the bot " << harmless(each.name)
              << ", which may call outside services (due timers: " << counted_text(each.due_timers)
              << "; users with waiting messages: " << counted_text(each.users_waiting) << ")\n";
  std::cerr << "  delete expired messages, and the files on its disks that were sent after that time\n";
  for (const auto& [rule, ttl] : said.retention)
    std::cerr << "  apply the retention rule --" << harmless(rule) << " " << harmless(ttl) << "\n";
  for (const auto& each : locations) {
    std::cerr << "  take over " << harmless(each.name) << ", so that no other copy of the cluster can write there";
    if (each.owner_idle_s)
      std::cerr << "; its owner last wrote there " << *each.owner_idle_s << " s ago";
    std::cerr << "\n";
  }
  std::cerr << "If the original cluster still runs, both will act on the same work.\n";
}

status confirm_going_live(const go_live_flags& flags) {
  if (flags.yes)
    return {};
  std::string answer;
  if (is_terminal(0) && is_terminal(2)) {
    std::cerr << "Type yes to go live: " << std::flush;
    std::getline(std::cin, answer);
  }
  if (CLI::detail::to_lower(CLI::detail::trim_copy(answer)) == "yes")
    return {};
  return fail_explained(ec::unavailable, "nothing was changed. To go live, repeat this command with --yes");
}

status take_over_all(const go_live_flags& flags, const std::vector<location_to_take>& locations,
                     const std::shared_ptr<const data_key>& key) {
  std::string problems;
  for (const auto& each : locations)
    if (const auto taken = take_over_location(each.target, flags.data, key, true); !taken)
      problems += ". It does not own " + each.name + ": " + taken.error().context + ". Next: signet bucket take-over " +
                  each.name + " --yes --data " + flags.data;
  return problems.empty() ? status{} : fail_explained(ec::unavailable, "the cluster is live" + problems);
}

status end_hold_of_cluster(const go_live_flags& flags, const plan& said, common_flags common) {
  storage::exit_on_map_fault(flags.data);
  if (key_file_of(common).empty())
    common.key_file = said.key_file;
  const auto locations = open_locations(said);
  const auto unlocked = locations.and_then(
      [&](const auto& all) { return all.empty() ? unlocked_data{} : unlock_data(flags.data, common); });
  if (!unlocked)
    return std::unexpected(unlocked.error());
  describe_plan(said, *locations);
  if (auto confirmed = confirm_going_live(flags); !confirmed)
    return confirmed;
  if (const auto ended = ask_node(flags.data, admin::restore::go_live); !ended)
    return std::unexpected(ended.error());
  // Another process sees the event only once the node has committed it to its store.
  const auto is_event_stored = [&] {
    const auto claim = locations->empty() || storage::claimant_of(flags.data, unlocked->key).has_value();
    return result<std::string>{claim ? "" : "check signet status, and then run signet bucket take-over"};
  };
  return wait_for_node(flags, "the cluster is live, but has not taken its locations over", is_event_stored)
      .and_then([&] { return take_over_all(flags, *locations, unlocked->key); })
      .and_then([&] { return await_serving(flags); });
}

int go_live(const go_live_flags& flags, const common_flags& common) {
  auto said = await_plan(flags);
  if (said && flags.no_takeover)
    said->locations.clear();
  // Backups and files may share a prefix.
  if (said && said->locations.size() == 2 &&
      std::filesystem::path{said->locations[0]} / "" == std::filesystem::path{said->locations[1]} / "")
    said->locations.pop_back();
  const auto done = said.and_then(
      [&](const plan& it) { return it.on_hold ? end_hold_of_cluster(flags, it, common) : await_serving(flags); });
  if (!done)
    return report(done.error(), common);
  if (common.json)
    print({{"live", true}, {"changed", said->on_hold}, {"taken_over", said->locations}});
  else
    std::cout << paint(colour::green, "live")
              << (said->on_hold ? "  the cluster serves clients and runs its bots\n"
                                : "  this cluster is not on hold; nothing was changed\n");
  return exit_good;
}

} // namespace

void add_go_live_command(CLI::App& cluster, invocation& call) {
  auto flags = std::make_shared<go_live_flags>();
  auto* command = cluster.add_subcommand(
      "go-live", "End the hold of a restored cluster, so that it serves clients, runs bots and owns its backups");
  add_data_of_running_node(*command, flags->data);
  command->add_flag("--yes", flags->yes, "Do not ask for confirmation");
  command->add_flag("--no-takeover", flags->no_takeover,
                    "Leave the backup location and the file bucket to their present owner");
  command->add_option("--wait", flags->wait_s, "Seconds to wait for the node")->capture_default_str()->option_text("S");
  add_key_file(*command, call);
  add_json(*command, call);
  example(*command, "signet cluster go-live --data signet-data");
  command->callback([flags, &call] { call.code = go_live(*flags, call.flags); });
}

} // namespace signet::cli
