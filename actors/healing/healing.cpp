#include "actors/healing/healing.hpp"

#include "actors/healing/ask_leader.hpp"
#include "actors/healing/compaction_request.hpp"
#include "actors/replica/operator_desk.hpp"
#include "actors/supervision/service_manager.hpp"
#include "messages/admin/cluster.hpp"
#include "messages/seams.hpp"
#include "messages/util/bounded_input.hpp"
#include "messages/util/json_input.hpp"
#include "storage/lmdb/damage.hpp"
#include "storage/lmdb/store_files.hpp"
#include "storage/repair/log_repair.hpp"
#include "storage/replica/disk_reserve.hpp"
#include "storage/setup/founding.hpp"

#include <algorithm>
#include <csignal>
#include <fstream>
#include <nlohmann/json.hpp>
#include <set>
#include <spdlog/spdlog.h>
#include <thread>
#include <utility>

namespace signet {
namespace {
namespace fs = std::filesystem;
using namespace std::chrono_literals;
using nlohmann::json;
using steady = std::chrono::steady_clock;

/// While it asks, the others go on without this node's vote.
constexpr auto ask_max = 3s, ask_max_unusable = 90s;
constexpr auto answer_max = 1s;
/// What was true when the leader said so may be over after this.
constexpr auto leave_max = 3s;
/// Damaged so often in this time, the node does not run.
constexpr std::size_t restarts_max = 5;
constexpr std::uint64_t restarts_s = 60;
constexpr std::size_t remembered_max = 16;
constexpr const char* whole_store = "the whole store";

bool stop_asked() {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGTERM);
  sigaddset(&signals, SIGINT);
  constexpr timespec now{};
  return ::sigtimedwait(&signals, nullptr, &now) > 0;
}

/// Each once.
std::string words_of(const std::vector<storage::damage_note>& notes) {
  constexpr std::size_t bytes_max = 1'000;
  std::set<std::string> said;
  std::string out;
  for (const auto& each : notes)
    if (out.size() < bytes_max && said.insert(each.what).second)
      out += (out.empty() ? "" : "; ") + each.what;
  return out;
}

std::optional<std::uint64_t> newest_replacement(const fs::path& data) {
  std::optional<std::uint64_t> out;
  for (const auto& each : healings_of(data))
    if (each.healed == whole_store)
      out = each.time_ms;
  return out;
}

/// Why the whole store may not be replaced again yet; empty if it may. Repairs of records have no such limit.
std::string why_too_early(const node_settings& settings) {
  const auto last = newest_replacement(settings.data);
  const auto now_s = value(system_clock().wall()) / 1'000;
  if (!last || now_s < *last / 1'000 ||
      now_s - *last / 1'000 >= static_cast<std::uint64_t>(settings.storage.heal_every_s))
    return {};
  return "it was replaced " + std::to_string((now_s - *last / 1'000) / 60) +
         " minutes ago, and storage.repair_min_interval_s is " + std::to_string(settings.storage.heal_every_s) +
         ". Next: replace the disk, then run signet recover --config FILE --name " + settings.name;
}

/// Records of this store have been put back for this very damage, and here it is again. So it is more than a record: a
/// row whose key was hit stays beside the one that is put back.
bool outlived_a_repair(const fs::path& data, const std::string& damage) {
  bool out = false;
  for (const auto& each : healings_of(data))
    out = each.healed != whole_store && (out || each.damage == damage);
  return out;
}

status remember(const fs::path& data, admin::store_repair what) {
  auto all = healings_of(data);
  all.push_back(std::move(what));
  while (all.size() > remembered_max)
    all.erase(all.begin());
  const auto fresh = data / "healed.new";
  std::ofstream out(fresh, std::ios::trunc);
  json list;
  write_json(list, all);
  out << list.dump(1, ' ', false, json::error_handler_t::replace) << "\n";
  out.close();
  std::error_code failed;
  if (out)
    fs::rename(fresh, data / "healed", failed);
  return out && !failed ? status{} : fail(ec::io, "cannot write " + (data / "healed").string());
}

/// Stores that this node has put aside by itself; those of an operator are his.
void forget_stores_aside(const fs::path& data) {
  std::error_code failed;
  std::vector<fs::path> old;
  for (const auto& each : fs::directory_iterator(data, failed))
    if (each.path().filename().string().starts_with("set-aside-") && fs::exists(each.path() / "damaged", failed))
      old.push_back(each.path());
  for (const auto& each : old)
    storage::remove_store_directory(each);
}

/// The new store will be as large.
bool has_space_beside(const node_settings& settings, const fs::path& aside) {
  std::error_code failed;
  const auto disk = fs::space(aside / "data.mdb", failed);
  const auto size = failed ? 0 : fs::file_size(aside / "data.mdb", failed);
  const auto& rules = settings.storage;
  return !failed && disk.available > size + storage::disk_reserve_bytes(
                                                disk.capacity, static_cast<std::uint64_t>(rules.free_bytes_min),
                                                static_cast<unsigned>(rules.free_percent_min));
}

status replace(const node_settings& settings, const std::string& damage, const std::string& from) {
  forget_stores_aside(settings.data);
  auto done = recover_node(settings);
  if (!done)
    return std::unexpected(done.error());
  std::string kept;
  std::error_code ignored;
  if (done->aside) {
    fs::copy_file(settings.data / "damaged", *done->aside / "damaged", ignored);
    if (has_space_beside(settings, *done->aside))
      kept = fs::absolute(*done->aside).string();
    else
      storage::remove_store_directory(*done->aside);
  }
  if (auto told = remember(settings.data, {.time_ms = value(system_clock().wall()),
                                           .damage = damage,
                                           .healed = std::string{whole_store},
                                           .from = from,
                                           .set_aside = kept});
      !told)
    spdlog::warn("healing_not_remembered reason=\"{}\"", render(told.error()));
  storage::forget_damage(settings.data);
  spdlog::warn("store_replaced damage=\"{}\" from={} set_aside=\"{}\" next=\"check the disk (dmesg, smartctl)\"",
               damage, from, kept);
  return {};
}

/// Why not: more is damaged than log records, or nobody could give them.
status repair_log(const node_settings& settings, const std::vector<storage::damage_note>& notes,
                  const std::string& damage, leader_asked& others) {
  if (outlived_a_repair(settings.data, damage))
    return fail(ec::corrupt, "restoring log records did not repair the store");
  std::set<log_index> which;
  for (const auto& each : notes) {
    const auto index = storage::find_damaged_record(each.what);
    if (!index)
      return fail(ec::corrupt, "the damage is not limited to log records");
    which.insert(*index);
  }
  // A damaged row keeps its key in a free page. The request comes first, so that no repair is left without a
  // compaction.
  if (const auto requested = request_compaction(settings.data); !requested)
    return requested;
  std::string from;
  const auto done = storage::repair_records(
      replica_options_from(settings), {which.begin(), which.end()},
      [&](log_index index, log_index applied) { return fetch_record(others, index, applied, from); });
  if (!done)
    return std::unexpected(done.error());
  std::string what = done->size() == 1 ? "log record" : "log records";
  for (const auto index : *done)
    what += " " + to_string(index);
  (void)remember(settings.data,
                 {.time_ms = value(system_clock().wall()), .damage = damage, .healed = what, .from = from});
  storage::forget_damage(settings.data);
  spdlog::warn("log_repaired records=\"{}\" from={} next=\"check the disk (dmesg, smartctl)\"", what, from);
  return {};
}

} // namespace

bool heals_itself(const node_settings& settings) {
  const auto linked =
      std::count_if(settings.nodes.begin(), settings.nodes.end(), [](const auto& each) { return !each.link.empty(); });
  return settings.storage.heal_every_s > 0 && linked >= 3 && settings.storage.key_file != "-" &&
         may_recover(settings).has_value();
}

result<healing> heal_store(const node_settings& settings, bool unusable) {
  const auto notes = storage::find_damage(settings.data);
  if (notes.empty())
    return healing::nothing;
  storage::environment::forget_own_readers(settings.data);
  const auto damage = words_of(notes);
  const auto now_s = value(system_clock().wall()) / 1'000;
  const auto lately =
      std::count_if(notes.begin(), notes.end(), [&](const auto& each) { return each.time_s + restarts_s > now_s; });
  unusable = unusable || static_cast<std::size_t>(lately) >= restarts_max;
  spdlog::error("store_damaged damage=\"{}\" next=\"the store is rebuilt from the other nodes as soon as they have a "
                "quorum without "
                "this one\"",
                damage);
  const auto cannot = [&](const std::string& why) -> result<healing> {
    spdlog::warn("store_not_replaced reason=\"{}\"", why);
    if (!unusable)
      return healing::later;
    return fail(ec::corrupt, "the store in " + settings.data.string() + " is damaged (" + damage +
                                 ") and cannot be replaced now: " + why);
  };
  // A crash in the middle of a replacement: the leave was granted, and the old store is aside.
  if (!storage::replica_store::present(settings.data)) {
    if (auto done = replace(settings, damage, "the leader"); !done)
      return std::unexpected(done.error());
    return healing::replaced;
  }
  const char* manager_socket = std::getenv("NOTIFY_SOCKET");
  service_manager manager{manager_socket ? manager_socket : ""};
  auto leader = leader_asked::open(settings, *cluster_id::parse(settings.cluster));
  if (!leader)
    return cannot(render(leader.error()));
  const auto question = admin::request_text(admin::cluster::leave, {.node = settings.name});
  const auto until = steady::now() + (unusable ? steady::duration{ask_max_unusable} : steady::duration{ask_max});
  std::string why;
  const auto waits = [&](const std::string& reason, const std::string& said_by) {
    if (std::exchange(why, reason) != reason)
      spdlog::warn("store_waits_for_others reason=\"{}\" said_by={}", reason, said_by.empty() ? "nobody" : said_by);
  };
  while (steady::now() < until) {
    manager.alive();
    if (stop_asked())
      return healing::stopped;
    const auto repaired = repair_log(settings, notes, damage, **leader);
    if (repaired)
      return healing::repaired;
    if (const auto limited = why_too_early(settings); !limited.empty()) {
      waits(render(repaired.error()) + "; " + limited, settings.name);
      std::this_thread::sleep_for(300ms);
      continue;
    }
    const auto asked = steady::now();
    const auto answer = (*leader)->ask(question, answer_max);
    if (answer.what && steady::now() - asked < leave_max) {
      if (auto done = replace(settings, damage, answer.node); !done)
        return std::unexpected(done.error());
      return healing::replaced;
    }
    if (!answer.what)
      waits(answer.what.error().context, answer.node);
    if (!answer.node.empty())
      std::this_thread::sleep_for(300ms);
  }
  return cannot(why);
}

std::vector<admin::store_repair> healings_of(const fs::path& data) {
  constexpr std::size_t note_bytes_max = 16 << 20;
  const auto note = read_file(data / "healed", note_bytes_max).value_or(bytes{});
  return read_json_text<std::vector<admin::store_repair>>(as_text(note));
}

} // namespace signet
