#include "actors/node.hpp"

#include "actors/admin/draining.hpp"
#include "actors/admin/growth_watch.hpp"
#include "actors/admin/live_settings.hpp"
#include "actors/admin/metrics.hpp"
#include "actors/admin/node_orders.hpp"
#include "actors/admin/node_status.hpp"
#include "actors/admin/reader_watch.hpp"
#include "actors/admin/reporter.hpp"
#include "actors/admin/space_reclaimer.hpp"
#include "actors/bots/bots.hpp"
#include "actors/bots/sandbox.hpp"
#include "actors/listeners/front_door.hpp"
#include "actors/clock/node_clock.hpp"
#include "actors/delivery/cursors.hpp"
#include "actors/fanout/fanout.hpp"
#include "actors/files/files.hpp"
#include "actors/healing/healing.hpp"
#include "actors/healing/store_watch.hpp"
#include "actors/links/peering.hpp"
#include "actors/replica/replica.hpp"
#include "actors/retention/reaper.hpp"
#include "actors/sealing/prover.hpp"
#include "actors/sealing/sealer.hpp"
#include "actors/security/refusals.hpp"
#include "actors/security/security.hpp"
#include "actors/sender/sender.hpp"
#include "actors/session/admission.hpp"
#include "actors/session/registry.hpp"
#include "actors/session/session.hpp"
#include "actors/session/verifier.hpp"
#include "actors/supervision/service_manager.hpp"
#include "actors/supervision/supervisor.hpp"
#include "messages/envelope/keys.hpp"
#include "messages/envelope/token.hpp"
#include "storage/lmdb/damage.hpp"
#include "storage/log/times.hpp"
#include "storage/replica/store.hpp"
#include "storage/setup/founding.hpp"
#include "storage/setup/logging.hpp"
#include "storage/backup/restore_note.hpp"
#include "storage/views/read.hpp"

#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <caf/event_based_actor.hpp>
#include <caf/stateful_actor.hpp>
#include <caf/scoped_actor.hpp>
#include <future>
#include <pthread.h>
#include <signal.h>
#include <spdlog/spdlog.h>
#include <sys/stat.h>

namespace signet {
namespace {
using namespace std::chrono_literals;
using supervision::starting;
using supervision::worker;
constexpr auto look_period = 1s;

struct caf_config : caf::actor_system_config {
  explicit caf_config(std::int64_t threads) {
    // 300 messages a turn: a busy actor shares its worker. `sharing` wakes faster and idles quieter on few cores.
    set("scheduler.max-throughput", std::size_t{300});
    const auto cores = std::max(2U, std::thread::hardware_concurrency());
    const auto workers = threads > 0 ? static_cast<std::size_t>(threads) : std::size_t{cores};
    set("scheduler.max-threads", workers);
    set("scheduler.policy", workers <= 4 ? caf::atom("sharing") : caf::atom("stealing"));
  }
};

} // namespace

struct node::state {
  explicit state(const node_settings& from) : settings{from}, config{from.threads} {}

  node_settings settings;
  cluster_id cluster;
  std::shared_ptr<const signing_key> key, sealing_key;
  std::shared_ptr<storage::replicator> store;
  std::unique_ptr<node_clock> clock;
  std::optional<restore_gate> restored;
  space_reclaimer reclaimer;
  std::unique_ptr<peering> peers;  // null: this node stands alone
  std::unique_ptr<store_watch> disk_watch;  // null: nobody could heal what it finds
  reader_watch readers;
  growth_watch growth;
  std::shared_ptr<admission> gate;
  std::shared_ptr<session_counts> sessions = std::make_shared<session_counts>();
  std::shared_ptr<unwritten> beside_log = std::make_shared<unwritten>();
  std::shared_ptr<signal_board> signals = std::make_shared<signal_board>([this](bytes_view signal) {
    if (peers)
      peers->say(aside::signal, signal);
  });
  std::shared_ptr<file_door> files = std::make_shared<file_door>(settings);
  caf_config config;
  std::optional<caf::actor_system> system;
  supervision::supervisor_actor root;

  trusted_bots trusted = built_in_bots();
  std::vector<node::hosted_bot> hosted;
  front_door door;
  std::optional<live_settings> live;

  service_manager manager = service_manager::from_environment();
  std::unique_ptr<admin_server> admin;
  std::atomic<bool> stopping{false}, gave_up{false};
  bool stopped = false;
  std::thread watcher;

  std::vector<supervision::child_spec> children();
  caf::actor open_door(starting& at);
  running_node running() {
    return {settings, cluster, *key, store->store(), trusted, *clock, door, peers.get(), disk_watch.get(), readers, growth, *live, stopping, *system, root,
            *files, *restored};
  }
  void look_at_clocks();
  /// Trusted programs that this node deploys by itself.
  std::vector<std::string> wanted_bots() const {
    std::vector<std::string> out;
    for (const auto& [name, bot] : trusted)
      if (name != "echo" || settings.echo_bot)
        out.push_back(name);
    return out;
  }
  void watch();
};

/// The tree, in the order in which a message travels, so that each child may hold the handles of those in front of it.
std::vector<supervision::child_spec> node::state::children() {
  const auto* disk = &store->store();
  std::vector<supervision::child_spec> out;
  // Never restarted: its failure has ended the process already.
  out.push_back(worker("replica", "replica", [this](starting& at) {
    auto handle = at.self().spawn<caf::detached>(
      replica, replica_services{store, clock.get(), stop_process, peers ? peers->wire() : nullptr,
                                settings.keys(), [this] {
                                  manager.alive();
                                  look_at_clocks();
                                }, [this] { return restored->is_closed(); }});
    if (peers)
      peers->run(handle);
    return handle;
  }));
  out.push_back(worker("security", "security", [this](starting& at) {
    auto handle = at.self().spawn(security, at.get<replica_actor>("replica"));
    if (peers)
      peers->report_to(handle);
    return handle;
  }));
  out.push_back(worker("fan-out", "fan-out", [disk](starting& at) {
    auto handle = at.self().spawn(fanout, disk);
    caf::anon_send(at.get<replica_actor>("replica"), follow_atom_v, caf::actor_cast<caf::actor>(handle));
    return handle;
  }));
  out.push_back(worker("cursors", "cursors", [this](starting& at) {
    return at.self().spawn(cursors, at.get<replica_actor>("replica"), beside_log);
  }));
  out.push_back(worker("senders", "senders", [this, disk](starting& at) {
    return at.self().spawn(senders, sender_services{disk, cluster, at.get<replica_actor>("replica"),
                                                    at.get<security_actor>("security"), clock.get()});
  }));
  out.push_back(worker("sessions", "registry", [this, disk](starting& at) {
    return spawn_session_registry(at.self().system(),
                                  registry_services{session_settings_from(settings), disk, at.get<replica_actor>("replica"),
                                                    at.get<fanout_actor>("fan-out"), at.get<security_actor>("security"),
                                                    gate, clock.get(), sessions});
  }));
  out.push_back(worker("files", "files", [this, disk](starting& at) {
    return spawn_files(at.self().system(), {settings, *disk, *clock, peers.get(), at.get<replica_actor>("replica"), files, fail_stop});
  }));
  // Bots fail for themselves, below a supervisor that never gives up: neither clients nor the node end because of one.
  out.push_back(bots_child("bots", [this, disk](starting& at) {
    bot_services shared;
    shared.store = disk;
    shared.replica = at.get<replica_actor>("replica");
    shared.fanout = at.get<fanout_actor>("fan-out");
    shared.keys = settings.keys();
    shared.trusted = &trusted;
    shared.clock = clock.get();
    shared.files = files;
    shared.own_threads = true;
    shared.fail_stop = fail_stop;
    return shared;
  }, wanted_bots()));
  out.push_back(worker("verifier", "verifier", [this](starting& at) {
    return at.self().spawn<caf::detached>(verifier, key);
  }));
  out.push_back(worker("prover", "prover", [this, disk](starting& at) {
    return at.self().spawn<caf::detached>(prover, disk, static_cast<const clock_source*>(clock.get()));
  }));
  out.push_back(worker("reporter", "reporter", [this](starting& at) {
    return at.self().spawn<caf::detached>(reporter, [this] { return status_json(running()); }, static_cast<const clock_source*>(clock.get()),
                                          session_settings_from(settings).picture_bytes_max());
  }));
  supervision::child_spec front;
  front.id = "front-door";
  front.kind = "bridge";
  front.start = [this](starting& at) { return open_door(at); };
  out.push_back(std::move(front));
  // Nobody waits for it: when it is started anew, the door stays open.
  out.push_back(worker("sealer", "sealer", [this, disk](starting& at) {
    return at.self().spawn<caf::detached>(sealer, sealer_services{disk, at.get<replica_actor>("replica"), at.get<security_actor>("security"),
                                                                  sealing_key, key, clock.get(), fail_stop});
  }));
  out.push_back(worker("reaper", "reaper", [this, disk](starting& at) {
    return at.self().spawn(reaper, reaper_services{disk, at.get<replica_actor>("replica"), clock.get(), &*restored, fail_stop});
  }));
  return out;
}

caf::actor node::state::open_door(starting& at) {
  auto services = std::make_shared<session_services>();
  services->disk = &store->store();
  services->senders = at.get<senders_actor>("senders");
  services->replica = at.get<replica_actor>("replica");
  services->fanout = at.get<fanout_actor>("fan-out");
  services->cursors = at.get<cursors_actor>("cursors");
  services->security = at.get<security_actor>("security");
  services->registry = at.get<session_registry_actor>("sessions");
  services->verifier = at.get<verifier_actor>("verifier");
  services->prover = at.get<prover_actor>("prover");
  services->reporter = at.get<reporter_actor>("reporter");
  services->node_key = key;
  services->cluster = cluster;
  services->gate = gate;
  services->counts = sessions;
  services->beside_log = beside_log;
  services->files = files;
  services->signals = signals;
  services->clock = clock.get();
  services->doubted_time = [this] { return clock->doubted(); };
  return door.open(*system, live->now(), services);
}

node::node(std::unique_ptr<state> s) : state_{std::move(s)} {}
node::~node() { stop(); }

result<std::unique_ptr<node>> node::start(const node_settings& settings, const node_options& options) {
  if (settings.unconfined_bots)  // their processes read no file
    ::setenv(unconfined_bots_variable, "true", 1);
  auto s = std::make_unique<state>(settings);
  if (auto made = make_private_directory(settings.data); !made)
    return tl::make_unexpected(made.error());

  // 1. the node's own key, and the store
  const auto how = replica_options_from(settings);
  auto standing = storage::replica_store::founded(settings.data, settings.encrypted_by);
  if (!standing)
    return tl::make_unexpected(standing.error());
  if (!*standing && !options.found_if_absent)
    return fail(ec::configuration, "no store in " + settings.data.string() +
                                     "; found one with: signet node init --config FILE --name " + settings.name);
  if (*standing)
    if (auto good = check_restored(settings); !good)
      return tl::make_unexpected(good.error());
  auto key = load_node_key(settings, !*standing);
  if (!key)
    return tl::make_unexpected(key.error());
  s->key = std::make_shared<const signing_key>(std::move(*key));
  auto sealing_key = settings.keys().load_or_make("sealing.seed");
  if (!sealing_key)
    return tl::make_unexpected(sealing_key.error());
  s->sealing_key = std::make_shared<const signing_key>(std::move(*sealing_key));
  if (!*standing)
    if (auto founded = found_alone(settings); !founded)
      return tl::make_unexpected(founded.error());
  storage::replicator_options replicating;
  replicating.store = how;
  replicating.node = settings.name;
  replicating.process = random_id<peer::process_id>(system_random());
  std::array<std::uint8_t, 8> drawn;
  system_random().fill(drawn);
  replicating.first_forward = read_u64(drawn.data());
  replicating.files = [at = s.get()](const storage::file_question& asked) { return at->files->judge(asked, at->store->store(), at->clock->steady()); };
  auto opened = storage::replicator::open(replicating, system_clock().steady(), system_clock().wall());
  if (!opened)
    return tl::make_unexpected(opened.error());
  s->store = std::move(*opened);
  s->cluster = s->store->picture().cluster;
  s->door.joining = s->store->joining();
  if (const auto* own = settings.own(); own && !own->link.empty()) {
    auto link_key = load_link_key(settings);
    if (!link_key)
      return tl::make_unexpected(link_key.error());
    s->peers = std::make_unique<peering>(settings, s->cluster, replicating.process);
    s->peers->listen(aside::signal, [to = s->signals](const std::string&, bytes_view signal, const link_credit_ptr&) { to->pass_on(signal); });
    s->files->listen_to(*s->peers);
    if (auto opened_port = s->peers->open(*link_key); !opened_port)
      return tl::make_unexpected(opened_port.error());
  } else if (s->store->picture().role != raft::role::leader) {
    return fail(ec::configuration, "the store in " + settings.data.string() + " belongs to a cluster of several nodes; set nodes." +
                                     settings.name + ".link");
  }
  if (heals_itself(settings) && settings.storage.look_through_every_s > 0)
    s->disk_watch = std::make_unique<store_watch>(s->store->store(), settings.data,
                                                  std::chrono::seconds{settings.storage.look_through_every_s}, fail_stop);
  if (auto marked = remember_founding(settings, s->cluster); !marked)
    return tl::make_unexpected(marked.error());
  auto note = storage::read_restore_note(settings.data);
  if (!note)
    return tl::make_unexpected(note.error());
  const auto log_time = storage::read_applied(s->store->store().read()).last_time;
  s->clock = std::make_unique<node_clock>(settings.name, settings.data, *note ? std::max(log_time, (*note)->time) : log_time);
  s->door.restoring = s->restored.emplace(settings.data, std::move(*note)).is_closed();
  s->look_at_clocks();

  // 2. the secret of the cluster, and from it the keys of the bots
  if (settings.nodes.size() <= 1)  // a node alone, founded before there was a secret
    if (auto secret = load_or_make_cluster_secret(settings.keys(), system_random()); !secret)
      return tl::make_unexpected(secret.error());
  if (auto loaded = load_trusted_bots(settings.trusted_bots, s->trusted); !loaded)
    return tl::make_unexpected(loaded.error());
  for (const auto& bot : s->wanted_bots()) {
    auto here = find_bot_identity(settings.keys(), bot);
    if (here)
      s->hosted.push_back({bot, here->who});
    else if (here.error().code != ec::not_found)
      return tl::make_unexpected(here.error());
  }

  // 3. the actors; the last of them listens
  (void)process_picture();  // its start time
  s->gate = std::make_shared<admission>(admission_settings_from(settings));
  s->live.emplace(settings, options.config, s->door, s->peers.get());
  s->system.emplace(s->config);
  supervision::supervisor_options rules;
  rules.rules.how = supervision::strategy::rest_for_one;
  s->root = s->system->spawn(supervision::supervisor, rules, s->children());
  auto out = std::unique_ptr<node>(new node(std::move(s)));  // from here on its destructor stops the actors
  if (auto listening = out->state_->door.wait_for_first(); !listening)
    return tl::make_unexpected(listening.error());

  auto* at = out->state_.get();
  // A restored node that stands alone is mostly done at once, and can then say where it listens.
  for (int i = 0; i < 500 && !at->peers && at->door.restoring; ++i)
    std::this_thread::sleep_for(10ms);
  // 4. the operator's window
  auto admin = admin_server::start(settings.data / "admin.sock", settings.admin_listen, answers_of(at->running()));
  if (!admin)
    return tl::make_unexpected(admin.error());
  tell_restored(at->running());
  at->admin = std::move(*admin);
  at->watcher = std::thread([at] { at->watch(); });
  at->manager.ready();
  return out;
}

void node::state::watch() {
  // Not as a blocking actor: those wait by the clock of the machine, and would wait for a day when it was set back by one.
  const auto ended = std::make_shared<std::promise<void>>();
  const auto over = ended->get_future();
  caf::actor_cast<caf::actor>(root)->attach_functor([ended] { ended->set_value(); });
  while (over.wait_for(look_period) == std::future_status::timeout) {
    live->follow_files();
    tell_counted_refusals();
    try {
      correct_log(running());
      vouch_for_members(running());
      growth.look(store->store().read().live_bytes(storage::all_tables()), clock->steady());
      reclaimer.look(running());
      readers.look(store->store(), clock->steady());
    } catch (const storage::storage_failure& why) {
      storage::note_damage(why);
      fail_stop(why.what());
    }
  }
  if (!stopping) {
    gave_up = true;
    ::kill(::getpid(), SIGTERM);  // wakes wait()
  }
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
  s.stopping = true;
  s.manager.stopping();
  drain(s.running());
  s.admin.reset();
  caf::anon_send_exit(s.root, caf::exit_reason::user_shutdown);
  if (s.watcher.joinable())
    s.watcher.join();
  s.root = nullptr;
  s.door.close();
  if (s.peers)
    s.peers->stop();
  s.files->lead_to({});
  s.system.reset();
  s.disk_watch.reset();
  s.store.reset();  // first: the links wait for a name that is being looked up, and the next node for this lock
  s.peers.reset();
  spdlog::info("stopped");
}

} // namespace signet
