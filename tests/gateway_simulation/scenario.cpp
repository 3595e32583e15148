#include "tests/gateway_simulation/scenario.hpp"

#include "tests/gateway_simulation/http_clients.hpp"

namespace signet::gateway::simulation {
namespace {

constexpr std::size_t source = 0, sink = 1, hook = 2;

} // namespace

scenario::scenario(event_loop& loop, const std::ostringstream& log) : loop_{loop}, log_{log} {}

device_settings scenario::draw_settings(std::size_t account, const std::string& client_id) {
  return {home_.accounts().at(account), client_id,
          loop_.one_in(2) ? mqtt::protocol_version::v5 : mqtt::protocol_version::v311,
          loop_.one_in(2) ? mqtt::qos::exactly_once : mqtt::qos::at_least_once, !loop_.one_in(4)};
}

void scenario::add_reader(const device_settings& settings, const std::string& filter, bool is_stuck) {
  const milliseconds work_time = loop_.one_in(2) ? 20ms : 1500ms;
  readers_.emplace_back(world_, settings, filter, is_stuck ? std::nullopt : std::optional{work_time}).start();
}

void scenario::add_clients() {
  for (const auto* name : {"first-publisher", "second-publisher"})
    publishers_.emplace_back(world_, draw_settings(source, name)).start();
  auto local = draw_settings(source, "local-reader");
  local.is_persistent = true;
  local.quality = mqtt::qos::exactly_once;
  add_reader(local, "+/+/reading");
  local.account = home_.accounts().at(hook);
  local.client_id = "reader-across";
  add_reader(local, "local/+/reading");
  // Until the end, most seeds have no reader for commands, which then hold the cursor.
  const std::array<std::string, 4> filters{"#", "from/+/reading", "from/+/reading", "$share/workers/from/+/reading"};
  const auto& filter = filters.at(loop_.below(filters.size()));
  add_reader(draw_settings(sink, "first-reader"), filter);
  if (loop_.one_in(3) || filter.starts_with('$'))
    add_reader(draw_settings(sink, "second-reader"), filter);
  if (loop_.one_in(3))
    add_reader(draw_settings(sink, "stuck-reader"), "from/#", true);
  if (loop_.one_in(6))
    poll_inbox(world_, "sink");
}

void scenario::send(const std::string& topic, std::size_t count, std::size_t padding, std::uint32_t ttl_s) {
  const auto sender = loop_.below(publishers_.size() + (topic == "to/sink/reading" && count < 10 ? 1 : 0));
  message_record record{topic, loop_.cluster_time(), ttl_s, true};
  record.is_owed_locally =
      sender < publishers_.size() && readers_.front().is_subscribed() && ttl_s == 0 && topic.ends_with("/reading");
  record.is_owed_across = topic.starts_with("local/") && readers_.at(1).is_subscribed();
  for (const auto& each : readers_)
    if (topic == "to/sink/reading" && ttl_s == 0 && &each != &readers_.front() && each.is_owed("from/source/reading"))
      record.owed_to.insert(&each);
  const auto& account = home_.accounts().at(source);
  for (std::size_t i = 0; i < count; ++i)
    if (sender < publishers_.size())
      publishers_[sender].publish(record, padding);
    else
      post_until_answered(world_, account, account->names.at("sink"), records_.add(record, padding));
}

void scenario::send_something() {
  switch (loop_.below(16)) {
    case 0: return send(loop_.one_in(2) ? "to/erased/reading" : "to/unknown/reading", 1);
    case 1: return send("to/sink/command", 1);
    case 2:
    case 3: return send("local/own/reading", 1 + loop_.below(3));
    case 4:
    case 5: return send("to/hook/reading", 1 + loop_.below(3));
    case 6: return send(loop_.one_in(2) ? "to/hook/reading" : "to/sink/reading", 1, 0, loop_.one_in(2) ? 2 : 900);
    case 7:
      return loop_.one_in(20) ? send("to/sink/reading", 4, 80'000) : send("to/sink/reading", 2, loop_.below(6'000));
    default: return send("to/sink/reading", loop_.one_in(150) ? 80 : 1 + loop_.below(3));
  }
}

/// More messages than the gateway keeps copies of, and than a reader knows by their links.
void scenario::send_across_restore() {
  inject(fault::backup);
  send("to/sink/bulk", 270);
  add_reader(draw_settings(sink, "bulk-reader"), "from/+/bulk");
  loop_.run_for(20s);
  inject(fault::cluster_restore);
  send("to/sink/command", 1);
  loop_.run_for(5s);
  send("to/sink/bulk", 270);
  loop_.run_for(20s);
}

/// Fills the queue of a reader that answers nothing. No fault is in progress, so the other reader must not wait long.
void scenario::send_past_stuck_reader() {
  auto stuck = draw_settings(sink, "full-reader");
  stuck.version = mqtt::protocol_version::v311;
  stuck.quality = mqtt::qos::exactly_once;
  add_reader(stuck, "from/+/large", true);
  readers_.emplace_back(world_, draw_settings(sink, "quick-reader"), "from/+/large", 20ms).start();
  loop_.run_for(60s);
  send("to/sink/large", 70, 6'000);
  for (int round = 0; round < 3; ++round) {
    loop_.run_for(3s);
    send("to/sink/large", 1);
  }
  loop_.run_for(15s);
  if (const auto unfinished = find_unfinished())
    require(false, *unfinished + " while another reader is stuck");
}

void scenario::kill_gateway() {
  loop_.trace("the gateway is killed");
  world_.gateway.reset();
  for (auto& each : publishers_)
    each.lose_connection(true);
  for (auto& each : readers_)
    each.lose_connection(true);
}

void scenario::start_gateway() {
  if (is_replicated_ && (holder_.empty() || loop_.one_in(2))) {
    holder_ = "machine-" + std::to_string(loop_.below(1'000));
    home_.forget_histories();
  }
  world_.gateway = std::make_unique<gateway_process>(cluster_, home_.access(), home_.accounts(), holder_);
}

void scenario::restart(const std::function<void()>& meanwhile) {
  kill_gateway();
  meanwhile();
  loop_.run_for(10ms + loop_.up_to(1s));
  start_gateway();
}

/// A former holder keeps serving for a while, which must do no harm.
void scenario::watch_lease() {
  if (const auto& process = world_.gateway;
      process && process->replica && (process->has_failed || !process->replica->is_current())) {
    kill_gateway();
    start_gateway();
  }
  loop_.after(loop_.up_to(4s), [this] { watch_lease(); });
}

void scenario::inject(fault what) {
  loop_.trace("fault " + std::to_string(static_cast<int>(what)));
  auto& reader = readers_.at(loop_.below(readers_.size()));
  const auto set_disk_full = [&](bool is_full) {
    world_.gateway->disk.is_full = is_full;
    world_.gateway->disk.measure_space();
  };
  const bool is_silent = loop_.one_in(3);
  if (is_replicated_ && (what == fault::gateway_restore || what == fault::damaged_row))
    what = fault::takeover;
  switch (what) {
    case fault::takeover: return cluster_.state.lease.claim("another machine");
    case fault::lost_connection:
      return loop_.one_in(2) ? reader.lose_connection(is_silent)
                             : publishers_.at(loop_.below(publishers_.size())).lose_connection(is_silent);
    case fault::reboot: return reader.reboot();
    case fault::crash: return restart();
    case fault::failover:
      cluster_.away_until = std::max(cluster_.away_until, loop_.now() + (loop_.one_in(2) ? 0ms : loop_.up_to(5s)));
      return cluster_.fail_connections(is_silent);
    case fault::backup: backup_ = cluster_.state; return;
    case fault::cluster_restore: return cluster_.restore(backup_);
    case fault::gateway_restore: return restart([&] { home_.restore(loop_.one_in(2)); });
    case fault::wrong_clock: loop_.clock_error = loop_.up_to(4h) - 2h; return;
    case fault::damaged_row: return restart([&] { home_.damage_row(); });
    case fault::packet_limit:
      cluster_.packet_bytes_max = loop_.one_in(2) ? 8'192 : 65'536;
      return cluster_.fail_connections(false);
    case fault::quota: cluster_.over_quota_until = loop_.now() + loop_.up_to(2s); return;
    case fault::full_disk:
      set_disk_full(true);
      send_something();
      loop_.run_for(loop_.up_to(1s));
      return set_disk_full(false);
    case fault::count: return;
  }
}

void scenario::run() {
  restart();
  watch_lease();
  add_clients();
  // Each seed has only some kinds of faults, so that those which excuse a duplicate do not hide the others.
  std::vector faults{fault::lost_connection, fault::crash};
  for (std::uint8_t each = 0; each < static_cast<std::uint8_t>(fault::count); ++each)
    if (loop_.one_in(3))
      faults.push_back(fault{each});
  const auto bulk_step = loop_.below(600);
  for (std::size_t step = 0; step < 20; ++step) {
    step == bulk_step ? send_across_restore() : send_something();
    loop_.run_for(loop_.up_to(loop_.one_in(2) ? 60ms : 250ms));
    if (loop_.one_in(3))
      inject(faults.at(loop_.below(faults.size())));
    loop_.run_for(loop_.up_to(loop_.one_in(30) ? 60s : 1500ms));
  }
  if (home_.return_keys() || loop_.one_in(2))
    restart();
  add_reader(draw_settings(sink, "last-reader"), "from/+/command");
  loop_.run_for(2s);
  wait_until_finished();
  // The next message to a recipient resends what a restore has lost.
  send("to/sink/reading", 1);
  send("to/hook/reading", 1);
  wait_until_finished();
  if (loop_.one_in(10))
    send_past_stuck_reader();
  check_outcomes();
}

std::optional<std::string> scenario::find_unfinished() const {
  for (std::size_t i = 0; i < records_.all.size(); ++i) {
    const auto& each = records_.all[i];
    if (!each.is_answered)
      return "message " + std::to_string(i) + " gets no answer";
    if (each.is_owed_locally && !each.is_refused && each.local_deliveries == 0 && !records_.has_lost_store)
      return "message " + std::to_string(i) + " does not reach the session in its own account";
    if (each.is_owed_across && !each.is_refused && each.deliveries_across == 0 && !records_.has_lost_store)
      return "message " + std::to_string(i) + " does not reach the session in another account";
    if (each.was_accepted && !each.owed_to.empty() && !records_.has_lost_store && !records_.has_restored_cluster)
      return "message " + std::to_string(i) + " does not reach each persistent session";
  }
  for (const auto& [who, person] : cluster_.state.people)
    for (const auto& each : person.inbox)
      if (!records_.all[each.message].is_processed && !cluster_.has_expired(each))
        return "message " + std::to_string(each.message) + " reaches no reader";
  return std::nullopt;
}

void scenario::wait_until_finished() {
  for (const auto until = loop_.now() + 10min; const auto unfinished = find_unfinished(); loop_.run_for(2s))
    require(loop_.now() < until, *unfinished);
}

void scenario::check_outcomes() const {
  std::vector<unsigned> copies(records_.all.size());
  for (const auto& [who, person] : cluster_.state.people)
    for (const auto& each : person.inbox)
      ++copies[each.message];
  const bool is_loss_known = records_.has_lost_store || log_.str().find("cluster_lost_messages") != std::string::npos;
  for (std::size_t i = 0; i < copies.size(); ++i) {
    const auto& each = records_.all[i];
    const auto name = "message " + std::to_string(i);
    require(copies[i] <= (each.is_exactly_once ? 1 : each.attempts), name + " is in the cluster too often");
    require(copies[i] == 0 || !each.is_refused || !(each.is_exactly_once || each.attempts == 1),
            name + " was refused, and is in the cluster");
    require(copies[i] > 0 || !each.was_accepted || each.is_refused || is_loss_known,
            name + " was rolled back, and is neither resent nor reported");
    require(each.local_deliveries <= 1 || !each.is_exactly_once || records_.has_lost_store,
            name + " reaches the session in its own account twice");
    require(each.deliveries_across <= 1 || !each.is_exactly_once || records_.has_lost_store,
            name + " reaches the session in another account twice");
  }
}

} // namespace signet::gateway::simulation
