// signet monitor: a look at a node from elsewhere, over MQTT; and, at a node, who may have it.

#include "actors/admin/routes.hpp"
#include "messages/admin/watchers.hpp"
#include "messages/util/json_input.hpp"
#include "tools/cli/ask_node.hpp"
#include "tools/cli/client_library.hpp"
#include "tools/cli/commands.hpp"
#include "tools/cli/show_status.hpp"

#include <iostream>
#include <mutex>
#include <nlohmann/json.hpp>
#include <thread>

namespace signet::cli {
namespace {
using namespace std::chrono_literals;

const std::string status_topic = "signet/v1/status", metrics_topic = "signet/v1/metrics";

struct monitor_flags {
  std::string data = "signet-data", who, as, listen;
  std::uint64_t days = 30;
  bool metrics = false, tree = false;
  tls_trust trust;
};

// ---- at a node: who may watch ----------------------------------------------------------------------------------------

std::string until(const admin::watchers::permission& grant, bool watches = true) {
  return !grant.ends_ms ? "revoked" : (watches ? "until " : "ended ") + utc_text(*grant.ends_ms);
}

int say(const monitor_flags& flags, const common_flags& common, bool grants) {
  const auto who = home::find(common.home).resolve(flags.who);
  if (!who)
    return report(who.error(), common);
  const auto done = grants ? ask_node(flags.data, admin::watchers::grant, {.who = who->hex(), .days = flags.days})
                           : ask_node(flags.data, admin::watchers::revoke, {.who = who->hex()});
  if (!done)
    return report(done.error(), common);
  if (common.json)
    print(done->raw);
  else if (!done->ends_ms)
    std::cout << flags.who << " may watch no longer\n";
  else
    std::cout << flags.who << " may watch " << until(*done) << "\nnext, where their keys are:  signet monitor --as NAME --node URL\n";
  return exit_good;
}

int list(const monitor_flags& flags, const common_flags& common) {
  const auto all = ask_node(flags.data, admin::watchers::list);
  if (!all)
    return report(all.error(), common);
  if (common.json) {
    print(all->raw);
    return exit_good;
  }
  if (all->empty())
    std::cout << "nobody may watch\n";
  for (const auto& each : *all) {
    const auto who = permalink::parse(each.granted.who);
    std::cout << (who ? home::find(common.home).name_of(*who) : "?") << "  " << until(each.granted, each.watches) << "\n";
  }
  return exit_good;
}

// ---- elsewhere: watching ---------------------------------------------------------------------------------------------

/// not_authorized: there is no grant.
status subscribe(client& node, const monitor_flags& flags, const common_flags& common, const std::vector<std::string>& topics) {
  const auto done = node.subscribe(topics);
  if (done || done.error().code != ec::not_authorized)
    return done;
  const auto who = home::find(common.home).resolve(flags.as);
  return fail(ec::not_authorized, "this node shows you nothing of itself; who runs the cluster lets you watch with: signet monitor grant " +
                                    (who ? who->hex() : flags.as));
}

/// A node that says nothing for so long has lost this connection, or cannot say how it is.
result<mqtt::publish> next_picture(client& node) {
  auto got = node.next(in(30s));
  if (!got)
    return tl::make_unexpected(got.error());
  if (!*got)
    return fail(ec::unknown_outcome, "the node says nothing of itself; the connection may be dead, or some of its actors may not answer");
  return std::move(**got);
}

int look(const monitor_flags& flags, const common_flags& common) {
  const auto node = connect_as(flags.as, flags.trust, common);
  if (!node)
    return report(node.error(), common);
  const auto may = subscribe(**node, flags, common, {flags.metrics ? metrics_topic : status_topic});
  const auto picture = may ? next_picture(**node) : tl::make_unexpected(may.error());
  if (!picture)
    return report(picture.error(), common);
  (*node)->leave();
  const auto text = as_text(picture->payload);
  if (flags.metrics) {
    std::cout << harmless_lines(text) << std::flush;
    return exit_good;
  }
  const auto status = parse_json(text);
  if (!status.is_object())
    return report({ec::malformed, "the node's status is no JSON"}, common);
  if (common.json)
    print(status);
  else
    show_status(read_json<admin::node_status>(status), flags.tree);
  return exit_good;
}

/// What came last, for the threads of the HTTP server.
class latest {
public:
  void came(const mqtt::publish& what) {
    const std::lock_guard lock{mutex_};
    (what.topic == metrics_topic ? metrics_ : status_) = as_text(what.payload);
    came_ = std::chrono::steady_clock::now();
    why_.clear();
  }
  /// What came stays good for a while: connections end with their proof, and are made anew.
  void lost(const error& why) {
    const std::lock_guard lock{mutex_};
    why_ = render(why);
  }
  result<std::string> status() const { return if_fresh(status_); }
  result<std::string> metrics() const { return if_fresh(metrics_); }
  result<std::string> ready() const {
    const auto now = status();
    if (now && read_json_text<admin::node_status>(*now).ready)
      return "ready\n";
    return fail(ec::unavailable, "not ready: " + (now ? "/status says why" : now.error().context));
  }

private:
  /// A node that is silent must look so: old numbers would look well.
  result<std::string> if_fresh(const std::string& picture) const {
    const std::lock_guard lock{mutex_};
    if (picture.empty() || std::chrono::steady_clock::now() - came_ > 10s)
      return fail(ec::not_found, why_.empty() ? "no news from the node" : why_);
    return picture;
  }
  mutable std::mutex mutex_;
  std::string status_, metrics_, why_;
  std::chrono::steady_clock::time_point came_{};
};

result<std::unique_ptr<admin_server>> open_window(const latest& now, const monitor_flags& flags, const common_flags& common) {
  auto server = admin_server::start({}, flags.listen,
                                    {relayed_route(admin::status_path, [&] { return now.status(); }),
                                     relayed_route("/healthz", [] { return "alive\n"; }),
                                     relayed_route("/readyz", [&] { return now.ready(); }),
                                     relayed_route("/metrics", [&] { return now.metrics(); })});
  if (!server)
    return server;
  const auto url = "http://" + flags.listen.substr(0, flags.listen.rfind(':') + 1) + std::to_string((*server)->port()) + "/";
  if (common.json)
    print({{"console", url}, {"metrics", url + "metrics"}});
  else
    std::cout << "console at " << url << "\nfor Prometheus: " << url << "metrics" << std::endl;
  return server;
}

/// Comes back whenever the connection is lost, and ends when this watcher may watch no longer.
int serve(const monitor_flags& flags, const common_flags& common) {
  latest now;
  std::unique_ptr<admin_server> window;
  for (auto pause = 1s;; pause = std::min(2 * pause, 60s)) {
    const auto node = connect_as(flags.as, flags.trust, common);
    auto ended = node ? subscribe(**node, flags, common, {status_topic, metrics_topic}) : tl::make_unexpected(node.error());
    if (!ended && (!window || (node && ended.error().code == ec::not_authorized)))
      return report(ended.error(), common);
    if (!window) {
      auto opened = open_window(now, flags, common);
      if (!opened)
        return report(opened.error(), common);
      window = std::move(*opened);
    }
    while (ended) {
      const auto got = next_picture(**node);
      if (!got) {
        ended = tl::make_unexpected(got.error());
      } else {
        now.came(*got);
        pause = 1s;
      }
    }
    now.lost(ended.error());
    std::cerr << "signet: " << harmless(render(ended.error())) << "\n";
    std::this_thread::sleep_for(pause);
  }
}

} // namespace

void add_monitor_commands(CLI::App& app, invocation& call) {
  auto flags = std::make_shared<monitor_flags>();
  auto* monitor = app.add_subcommand("monitor", "Show the status or metrics of a remote node over MQTT; read-only, and requires a grant");
  monitor->require_subcommand(0, 1);
  monitor->add_option("--as", flags->as, "Name of the local identity to use")->option_text("NAME");
  auto* metrics = monitor->add_flag("--metrics", flags->metrics, "Print the metrics in the Prometheus text format instead of the status");
  auto* tree = monitor->add_flag("--tree", flags->tree, "Include the supervision tree");
  monitor->add_option("--listen", flags->listen,
                      "Keep running, and serve the web console, /status and /metrics over HTTP; there is no authentication, so use a "
                      "loopback address")
    ->option_text("HOST:PORT")->excludes(metrics)->excludes(tree);
  add_network(*monitor, call, flags->trust);
  add_json(*monitor, call);
  example(*monitor, "signet monitor --as carol --node mqtts://node-1.example:8883\n"
                    "  signet monitor --as carol --node mqtts://node-1.example:8883 --listen 127.0.0.1:9100");

  const auto at_node = [&](const char* name, const char* about, const std::string& shown) {
    auto* command = monitor->add_subcommand(name, about);
    command->add_option("--data", flags->data, "Data directory of a node that is running on this machine")
      ->capture_default_str()->option_text("DIR");
    add_home(*command, call);
    add_json(*command, call);
    example(*command, shown);
    return command;
  };
  auto* granted = at_node("grant", "Allow an identity to monitor all nodes remotely", "signet monitor grant carol --days 14");
  granted->add_option("WHO", flags->who, "Identity name, alias or permalink of the person")->required();
  granted->add_option("--days", flags->days, "Days until the grant expires")->capture_default_str()->option_text("N");
  auto* revoked = at_node("revoke", "Revoke a monitoring grant immediately, including on open connections", "signet monitor revoke carol");
  revoked->add_option("WHO", flags->who, "Identity name, alias or permalink of the person")->required();
  auto* listed = at_node("list", "List current and past monitoring grants", "signet monitor list");

  monitor->callback([=, &call] {
    if (granted->parsed())
      call.code = say(*flags, call.flags, true);
    else if (revoked->parsed())
      call.code = say(*flags, call.flags, false);
    else if (listed->parsed())
      call.code = list(*flags, call.flags);
    else if (flags->as.empty())
      call.code = report({ec::configuration, "as whom? --as NAME; signet id new NAME makes an identity"}, call.flags);
    else
      call.code = flags->listen.empty() ? look(*flags, call.flags) : serve(*flags, call.flags);
  });
}

} // namespace signet::cli
