#include "actors/node.hpp"

#include "actors/admin/draining.hpp"
#include "actors/admin/initial_admission.hpp"
#include "actors/admin/metrics.hpp"
#include "actors/admin/routes.hpp"
#include "actors/bots/sandbox/sandbox.hpp"
#include "actors/healing/healing.hpp"
#include "actors/node_state.hpp"
#include "messages/util/test_values.hpp"
#include "actors/replica/replica.hpp"
#include "actors/supervision/supervisor.hpp"
#include "messages/envelope/keys.hpp"
#include "messages/envelope/token.hpp"
#include "storage/log/times.hpp"
#include "storage/replica/store.hpp"
#include "storage/retention/restores.hpp"
#include "storage/setup/founding.hpp"
#include "storage/setup/logging.hpp"
#include "storage/backup/restore_note.hpp"
#include "storage/views/read.hpp"

#include <future>
#include <malloc.h>
#include <pthread.h>
#include <signal.h>
#include <spdlog/spdlog.h>
#include <sys/stat.h>

namespace signet {

using namespace std::chrono_literals;

namespace {

/// Batches and deliveries take buffers of about a MiB. With the allocator's defaults, their pages go back to the
/// kernel after each burst, and the next burst faults them in again.
void keep_freed_buffers() {
  ::mallopt(M_MMAP_THRESHOLD, 2 << 20);
  ::mallopt(M_TRIM_THRESHOLD, 2 << 20);
}

} // namespace

node::node(std::unique_ptr<state> s) : state_{std::move(s)} {}
node::~node() { stop(); }

result<std::unique_ptr<node>> node::start(const node_settings& settings, const node_options& options) {
  if (settings.unconfined_bots)  // their processes read no file
    ::setenv(unconfined_bots_variable, "true", 1);
  keep_freed_buffers();
  auto s = std::make_unique<state>(settings);
  if (auto made = make_private_directory(settings.data); !made)
    return std::unexpected(made.error());

  // 1. the node's own key, and the store
  const auto how = replica_options_from(settings);
  auto standing = storage::replica_store::founded(settings.data, settings.encrypted_by);
  if (!standing)
    return std::unexpected(standing.error());
  if (!*standing && !options.found_if_absent)
    return fail(ec::configuration, "no store in " + settings.data.string() +
                                     "; create one with: signet node init --config FILE --name " + settings.name +
                                     ". If this node has had a store, recover or restore it instead (docs/operate/restore.md)");
  if (*standing)
    if (auto good = check_restored(settings); !good)
      return std::unexpected(good.error());
  auto key = load_node_key(settings, !*standing);
  if (!key)
    return std::unexpected(key.error());
  s->key = std::make_shared<const signing_key>(std::move(*key));
  auto sealing_key = settings.keys().load_or_make("sealing.seed");
  if (!sealing_key)
    return std::unexpected(sealing_key.error());
  s->sealing_key = std::make_shared<const signing_key>(std::move(*sealing_key));
  if (!*standing)
    if (auto founded = found_alone(settings); !founded)
      return std::unexpected(founded.error());
  storage::replicator_options replicating;
  replicating.store = how;
  replicating.store.tail_bytes = test_value("SIGNET_TEST_TAIL_BYTES", 8U << 20);
  replicating.store.commit_every_ms = test_value("SIGNET_TEST_COMMIT_MS", static_cast<std::uint32_t>(how.commit_every_ms));
  replicating.has_clients = [counts = s->sessions] { return counts->running > 0; };
  const auto policy = founding_policy(settings, options.is_open_by_default);
  if (policy)
    replicating.store.first_entries.founding_policy = admission_policy_entry(settings, *policy);
  replicating.is_on_hold = storage::is_on_hold;
  replicating.node = settings.name;
  replicating.process = random_id<peer::process_id>(system_random());
  std::array<std::uint8_t, 8> drawn;
  system_random().fill(drawn);
  replicating.first_forward = read_u64(drawn.data());
  replicating.files = [at = s.get()](const storage::file_guard_request& asked) { return at->files->judge(asked, at->store->store(), at->clock->steady()); };
  auto opened = storage::replicator::open(replicating, system_clock().steady(), system_clock().wall());
  if (!opened)
    return std::unexpected(opened.error());
  s->store = std::move(*opened);
  s->cluster = s->store->picture().cluster;
  s->door.joining = s->store->joining();
  if (const auto* own = settings.own(); own && !own->link.empty()) {
    auto link_key = load_link_key(settings);
    if (!link_key)
      return std::unexpected(link_key.error());
    s->peers = std::make_unique<peering>(settings, s->cluster, replicating.process);
    s->peers->listen(aside::signal, [to = s->signals](const std::string&, bytes_view signal, const link_credit_ptr&) { to->pass_on(signal); });
    s->files->listen_to(*s->peers);
    listen_for_bots(*s->peers, s->bot_runners);
    if (auto opened_port = s->peers->open(*link_key); !opened_port)
      return std::unexpected(opened_port.error());
  } else if (s->store->picture().role != raft::role::leader) {
    return fail(ec::configuration, "the store in " + settings.data.string() + " belongs to a cluster of several nodes; set nodes." +
                                     settings.name + ".link");
  }
  if (heals_itself(settings) && settings.storage.look_through_every_s > 0)
    s->disk_watch = std::make_unique<store_watch>(s->store->store(), settings.data,
                                                  std::chrono::seconds{settings.storage.look_through_every_s});
  if (auto marked = remember_founding(settings, s->cluster); !marked)
    return std::unexpected(marked.error());
  auto note = storage::read_restore_note(settings.data);
  if (!note)
    return std::unexpected(note.error());
  const auto log_time = storage::read_applied(s->store->store().read()).last_time;
  auto restore_time = *note ? (*note)->time : wall_ms{};
  if (settings.nodes.size() > 1)  // the clock may have been corrected since; a single node asks its operator about that
    restore_time = std::min(restore_time, system_clock().wall());
  s->clock = std::make_unique<node_clock>(settings.name, settings.data, log_time, restore_time);
  s->awaits_admission = awaits_admission_policy(settings, s->store->store());
  const bool lacks_invitations = !s->store->joining() && awaits_first_invitation(s->store->store(), policy);
  s->door.restoring = s->restored.emplace(settings.data, std::move(*note), s->key, s->store->store()).is_closed() || s->awaits_admission ||
                      s->store->level() < storage::level_served_min;
  s->look_at_clocks();

  // 2. the secret of the cluster, and from it the keys of the bots
  if (settings.nodes.size() <= 1)  // a node alone, founded before there was a secret
    if (auto secret = load_or_make_cluster_secret(settings.keys(), system_random()); !secret)
      return std::unexpected(secret.error());
  if (auto loaded = load_trusted_bots(settings.trusted_bots, s->trusted); !loaded)
    return std::unexpected(loaded.error());
  for (const auto& bot : s->wanted_bots()) {
    auto here = find_bot_identity(settings.keys(), bot);
    if (here)
      s->hosted.push_back({bot, here->who});
    else if (here.error().code != ec::not_found)
      return std::unexpected(here.error());
  }

  if (auto free = prepare_gateway(settings); !free)
    return std::unexpected(free.error());

  // 3. the actors; the last of them listens
  (void)process_picture();  // its start time
  s->gate = std::make_shared<admission>(admission_settings_from(settings));
  s->live.emplace(settings, options.config, s->door, s->peers.get());
  s->system.emplace(s->config);
  supervision::supervisor_options rules;
  rules.rules.how = supervision::strategy::rest_for_one;
  s->root = s->system->spawn(supervision::supervisor, rules, s->tree());
  auto out = std::unique_ptr<node>(new node(std::move(s)));  // from here on its destructor stops the actors
  out->lacks_invitations_ = lacks_invitations;
  if (auto listening = out->state_->door.wait_for_first(); !listening)
    return std::unexpected(listening.error());

  auto* at = out->state_.get();
  // A node that stands alone is mostly done at once, and can then say where it listens.
  for (int i = 0; i < 500 && !at->peers && at->door.restoring && !out->is_on_hold(); ++i)
    std::this_thread::sleep_for(10ms);
  // 4. the operator's window
  auto admin = admin_server::start(settings.data / "admin.sock", settings.admin_listen, node_routes(at->running()));
  if (!admin)
    return std::unexpected(admin.error());
  at->admin = std::move(*admin);
  at->remote.emplace(at->running(), *at->commands);
  if (!settings.admin_listen.empty())
    at->links.set_listener(parse_endpoint(settings.admin_listen)->host, at->admin->port());
  at->root->attach_functor([at] {
    if (at->stopping)
      return;
    at->gave_up = true;
    ::kill(::getpid(), SIGTERM);  // wakes wait()
  });
  at->manager.ready();
  return out;
}

/// By the thread that owns the replicator: once before it starts, then by the replica, every second at least.
void node::state::look_at_clocks() {
  store->machine_shows(system_clock().wall());
  const auto voters = store->clocks(system_clock().steady());
  std::vector<node_clock::named_reading> others;
  for (const auto& each : voters.others)
    others.push_back({each.node, {each.machine, each.judged}});
  clock->look(voters.all, std::move(others), [&](wall_ms time) {
    return storage::knows_time(store->store().read(), time, wall_ms{value(time) + token_life_s_max * 1'000 + token_skew_ms});
  });
}

std::vector<node::listening_at> node::listening() const {
  std::vector<listening_at> out;
  for (const auto& [url, port] : state_->door.listening())
    out.push_back({url, port});
  return out;
}
std::string node::console() const {
  if (state_->settings.admin_listen.empty() || !state_->admin)
    return {};
  const auto host = parse_endpoint(state_->settings.admin_listen)->host;
  return "http://" + (host.find(':') == std::string::npos ? host : "[" + host + "]") + ":" + std::to_string(state_->admin->port()) + "/";
}
std::string node::console_link() { return state_->links.make().value_or(admin::invocations::console_link{}).url; }
bool node::is_on_hold() const { return storage::is_on_hold(state_->store->store().read()); }
bool node::joining() const { return state_->door.joining; }
std::vector<node::hosted_bot> node::bots() const { return state_->hosted; }
const cluster_id& node::cluster() const { return state_->cluster; }
const public_key& node::node_key() const { return state_->key->public_half(); }

int node::wait() {
  const int got = wait_for_stop_signal([this] { (void)state_->live->reload(); });
  if (state_->gave_up) {
    spdlog::critical("actors_gave_up exit=70 next=\"report the lines above; start the node again\"");
    return 70;
  }
  spdlog::info("stopping signal=SIG{}", ::sigabbrev_np(got));
  return 0;
}

void node::stop() {
  auto& s = *state_;
  if (s.stopped || !s.system)
    return;
  s.stopped = true;
  s.manager.stopping();
  s.gateway.stop();
  s.stopping = true;
  drain(s.running());
  s.admin.reset();
  s.remote.reset();
  s.exports.expire(never);
  s.replays.expire(never);  // they hold handles of actors, for which the actor system would wait
  // Not as a blocking actor: those wait by the clock of the machine, and would wait for a day when it was set back by one.
  const auto ended = std::make_shared<std::promise<void>>();
  const auto over = ended->get_future();
  s.root->attach_functor([ended] { ended->set_value(); });
  caf::anon_send_exit(s.root, caf::exit_reason::user_shutdown);
  over.wait();
  s.root = nullptr;
  s.backups.stop();
  s.door.close();
  if (s.peers)
    s.peers->stop();
  s.files->lead_to({});
  s.system.reset();
  s.disk_watch.reset();
  try {
    s.store->close();
  } catch (const storage::storage_failure& why) {
    spdlog::error("tail_not_closed reason=\"{}\" next=\"the next start replays it\"", why.what());
  }
  s.store.reset();  // first: the links wait for a name that is being looked up, and the next node for this lock
  s.peers.reset();
  spdlog::info("stopped");
}

} // namespace signet
