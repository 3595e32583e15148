// The supervision tree of a node. ARCHITECTURE.md draws it.
#include "actors/admin/initial_admission.hpp"
#include "actors/admin/log_upkeep.hpp"
#include "actors/admin/node_status.hpp"
#include "actors/admin/reporter.hpp"
#include "actors/bots/query_service.hpp"
#include "actors/delivery/cursors.hpp"
#include "actors/fanout/fanout.hpp"
#include "actors/node_state.hpp"
#include "actors/push/push_sender.hpp"
#include "actors/replica/replica.hpp"
#include "actors/sealing/prover.hpp"
#include "actors/sealing/sealer.hpp"
#include "actors/security/refusals.hpp"
#include "actors/security/security.hpp"
#include "actors/sender/sender.hpp"
#include "actors/session/registry.hpp"
#include "actors/session/verifier.hpp"
#include "actors/supervision/periodic.hpp"
#include "actors/tracing/span_exporter.hpp"
#include "storage/setup/logging.hpp"

#include <caf/event_based_actor.hpp>
#include <caf/stateful_actor.hpp>

namespace signet {

using namespace std::chrono_literals;
using supervision::starting;
using supervision::worker;

child_specs node::state::listed(child_specs specs) {
  for (auto& each : specs)
    each = services.list(std::move(each));
  return specs;
}

/// The core, and after it three branches that hold its handles. The first two never give up, so nothing in them
/// restarts the clients.
child_specs node::state::tree() {
  const auto* disk = &store->store();
  child_specs out;
  // Never restarted: its failure has ended the process already.
  out.push_back(worker("replica", "replica", [this](starting& at) {
    auto handle = at.self().spawn<caf::detached>(
        replica, replica_services{store, clock.get(), stop_process, peers ? peers->wire() : nullptr, settings.keys(),
                                  [this] {
                                    manager.alive();
                                    look_at_clocks();
                                  },
                                  [this] { return restored->is_closed() || awaits_admission; }});
    if (peers)
      peers->run(handle, *store);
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
  supervision::supervisor_options each_alone, in_order;
  each_alone.rules = {supervision::strategy::one_for_one, {SIZE_MAX, 60s}, {100ms, 10s, 50ms}};
  in_order.rules.how = supervision::strategy::rest_for_one;
  out.push_back(supervision::nested("background", each_alone, background()));
  out.push_back(bots());
  out.push_back(supervision::nested("clients", in_order, clients()));
  return listed(std::move(out));
}

/// Nobody keeps a handle of these, so each restarts alone.
child_specs node::state::background() {
  const auto* disk = &store->store();
  child_specs out;
  out.push_back(worker("files", "files", [this, disk](starting& at) {
    return spawn_files(at.self().system(), {settings, *disk, *clock, peers.get(), the_replica(), files, fail_stop});
  }));
  out.push_back(worker("prover", "prover", [this, disk](starting& at) {
    return at.self().spawn<caf::detached>(prover, disk, static_cast<const clock_source*>(clock.get()));
  }));
  out.push_back(worker("reporter", "reporter", [this](starting& at) {
    return at.self().spawn<caf::detached>(
        reporter, [this] { return status_json(running()); }, static_cast<const clock_source*>(clock.get()),
        session_settings_from(settings).picture_bytes_max());
  }));
  out.push_back(worker("sealer", "sealer", [this, disk](starting& at) {
    return at.self().spawn<caf::detached>(
        sealer, sealer_services{disk, the_replica(), the_security(), sealing_key, key, clock.get(), fail_stop});
  }));
  out.push_back(worker("reaper", "reaper", [this, disk](starting& at) {
    return at.self().spawn(reaper, reaper_services{disk, the_replica(), clock.get(), &*restored, fail_stop});
  }));
  out.push_back(worker("queries", "queries", [this](starting& at) {
    return spawn_query_service(at.self().system(), services_of_bots(), [this] { return services.find("bots"); });
  }));
  std::ranges::move(jobs(), std::back_inserter(out));
  return listed(std::move(out));
}

child_specs node::state::jobs() {
  static constexpr std::chrono::microseconds look_period = 1s;
  child_specs out;
  const auto every_second = [&](const char* id, auto job) {
    out.push_back(supervision::periodic(id, look_period, [job] {
      job();
      return look_period;
    }));
  };
  every_second("config-watch", [this] { live->follow_files(); });
  every_second("refusal-log", tell_counted_refusals);
  every_second("clock-correction", [this] { correct_log_time(running()); });
  every_second("node-keys", [this] { vouch_for_members(running()); });
  every_second("growth-watch",
               [this] { growth.poll(store->store().read().live_bytes(storage::all_tables()), clock->steady()); });
  every_second("compaction", [this] { reclaimer.poll(running()); });
  every_second("reader-watch", [this] { readers.poll(store->store(), clock->steady()); });
  every_second("deploy-expiry", [this] {
    loader.expire(clock->steady());
    replays.expire(clock->steady());
    uploads.expire(clock->steady());
    exports.expire(clock->steady());
  });
  if (!settings.gateway.all().empty())
    out.push_back(supervision::periodic("gateway", {}, [this] {
      gateway.poll(running());
      return std::chrono::microseconds{250ms};
    }));
  if (!settings.backup.location.empty())
    every_second("backups", [this] { backups.poll(running()); });
  if (awaits_admission)
    out.push_back(supervision::periodic("admission-policy", {}, [this, start = clock->steady()] {
      awaits_admission =
          !poll_admission_policy(running(), std::chrono::milliseconds{value(clock->steady()) - value(start)});
      return std::chrono::microseconds{awaits_admission ? 100ms : 24h};
    }));
  if (!settings.tracing_endpoint.empty()) {
    const span_collector collector{settings.tracing_endpoint, settings.tracing_headers_file, settings.tracing_ca_file};
    const auto exporter = std::make_shared<span_exporter>(store->store(), collector, stopping);
    out.push_back(supervision::periodic("span-export", look_period,
                                        [this, exporter] { return exporter->poll(leads_live_cluster()); }));
  }
  // It also runs while Web Push is off, so that earlier subscriptions expire.
  const auto pushes = std::make_shared<push_sender>(
      push_sender_services{store->store(), *push, *clock, [this] { return leads_live_cluster(); },
                           [this](bytes entry) {
                             caf::anon_send(the_replica(), propose_entry{share(std::move(entry)), false, true});
                           }});
  out.push_back(supervision::periodic("push", look_period, [pushes] { return pushes->poll(); }));
  if (disk_watch)
    out.push_back(supervision::periodic("store-scrub", {}, [this] { return disk_watch->step(); }));
  return out;
}

bool node::state::leads_live_cluster() { return !restored->is_closed() && query_replica(running()).leads_surely; }

bot_services node::state::services_of_bots() {
  bot_services shared;
  shared.store = &store->store();
  shared.replica = the_replica();
  shared.fanout = the_fanout();
  shared.keys = settings.keys();
  shared.trusted = &trusted;
  shared.clock = clock.get();
  shared.files = files;
  shared.queries = queries;
  shared.is_encrypted = settings.encrypted_by != nullptr;
  shared.node = settings.name;
  shared.runners = &bot_runners;
  if (peers)
    shared.send_to_peer = [this](const std::string& to, bytes_view frame) {
      return peers->say_in_background(aside::bots, frame, to);
    };
  shared.own_threads = true;
  shared.exports_spans = !settings.tracing_endpoint.empty();
  shared.keeps_error_messages = settings.bot_error_messages;
  shared.send_progress = std::bind_front(&signal_board::send_progress, signals);
  shared.fail_stop = fail_stop;
  return shared;
}

supervision::child_spec node::state::bots() {
  return bots_child(
      "bots", [this](starting&) { return services_of_bots(); }, wanted_bots());
}

/// In the order in which a message travels back from the log, so that each child may hold the handles of those in front
/// of it.
child_specs node::state::clients() {
  const auto* disk = &store->store();
  child_specs out;
  out.push_back(worker("cursors", "cursors",
                       [this](starting& at) { return at.self().spawn(cursors, the_replica(), beside_log); }));
  out.push_back(worker("senders", "senders", [this, disk](starting& at) {
    return at.self().spawn(senders, sender_services{disk, cluster, the_replica(), the_security(), clock.get()});
  }));
  out.push_back(worker("sessions", "registry", [this, disk](starting& at) {
    return spawn_session_registry(at.self().system(),
                                  registry_services{session_settings_from(settings), disk, the_replica(), the_fanout(),
                                                    the_security(), gate, clock.get(), sessions});
  }));
  out.push_back(
      worker("verifier", "verifier", [this](starting& at) { return at.self().spawn<caf::detached>(verifier, key); }));
  supervision::child_spec front;
  front.id = "front-door";
  front.kind = "bridge";
  front.start = [this](starting& at) { return open_listeners(at); };
  out.push_back(std::move(front));
  return listed(std::move(out));
}

caf::actor node::state::open_listeners(starting& at) {
  auto given = std::make_shared<session_services>();
  given->disk = &store->store();
  given->senders = at.get<senders_actor>("senders");
  given->replica = the_replica();
  given->fanout = the_fanout();
  given->cursors = at.get<cursors_actor>("cursors");
  given->security = the_security();
  given->registry = at.get<session_registry_actor>("sessions");
  given->verifier = at.get<verifier_actor>("verifier");
  given->prover = [this] { return services.find<prover_actor>("prover"); };
  given->reporter = [this] { return services.find<reporter_actor>("reporter"); };
  given->node_key = key;
  given->cluster = cluster;
  given->gate = gate;
  given->counts = sessions;
  given->beside_log = beside_log;
  given->files = files;
  given->queries = queries;
  given->commands = commands;
  given->push = push;
  given->signals = signals;
  given->clock = clock.get();
  given->doubted_time = [this] { return clock->doubted(); };
  return door.open(*system, live->now(), given);
}

} // namespace signet
