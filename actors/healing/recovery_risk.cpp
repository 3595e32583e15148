#include "actors/healing/recovery_risk.hpp"

#include "actors/healing/ask_leader.hpp"
#include "messages/admin/cluster.hpp"
#include "messages/util/descriptor.hpp"
#include "storage/log/event_log.hpp"
#include "storage/views/ask_store.hpp"
#include "storage/views/read.hpp"

#include <sys/wait.h>
#include <thread>
#include <unistd.h>

namespace signet {
namespace {

struct last_write {
  log_index index{};
  digest hash;
};

last_write read_last_write(const storage::read_txn& txn) {
  const auto index = storage::read_applied(txn).index;
  const auto record = index == log_index{} ? std::nullopt : storage::event_log::find_linked(txn, index);
  return record ? last_write{index, record->hash} : last_write{};
}

/// A damaged store can crash its reader, and must still be recoverable, so a child process reads it.
last_write find_last_write(const node_settings& settings) {
  std::array<int, 2> ends{};
  if (::pipe(ends.data()) != 0)
    return {};
  descriptor in{ends[0]}, out{ends[1]};
  last_write found;
  const auto child = ::fork();
  if (child == 0) {
    ::alarm(10);
    found = storage::ask_store(settings.data, settings.encrypted_by, read_last_write).value_or(last_write{});
    ::_exit(::write(out.get(), &found, sizeof found) < 0 ? 1 : 0);
  }
  out.close();
  const bool is_read = ::read(in.get(), &found, sizeof found) == sizeof found;
  if (child > 0)
    ::waitpid(child, nullptr, 0);
  return is_read ? found : last_write{};
}

std::string find_leader(leader_asked& others, const node_settings& settings) {
  const auto election_s = 6 + 4 * settings.consensus.election_ms / 1'000;
  for (int waited_s = 0; waited_s < (others.reaches_any() ? election_s : 3); ++waited_s)
    if (auto answer = others.ask(R"({"do":"ping"})", std::chrono::seconds{1}); !answer.node.empty())
      return answer.node;
  return {};
}

/// Nodes hand out only records that they have applied, which can take a moment after an election.
result<bytes> wait_for_record(leader_asked& others, log_index index) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds{3};
  for (std::string from;; std::this_thread::sleep_for(std::chrono::milliseconds{100}))
    if (auto raw = fetch_record(others, index, index, from); raw || std::chrono::steady_clock::now() >= deadline)
      return raw;
}

/// Nothing: their log is long enough, but the record could not be compared.
std::optional<bool> have_write(leader_asked& others, const last_write& own) {
  const auto raw = wait_for_record(others, own.index);
  if (const auto record = raw ? storage::log_record::decode(*raw) : std::nullopt)
    return storage::record_hash(own.index, *record) == own.hash;
  const auto state = others.ask(admin::request_text(admin::cluster::show), std::chrono::seconds{6}).what;
  const bool is_shorter = state && read_json_text<admin::cluster::state>(*state).last_index < value(own.index);
  return is_shorter ? std::optional{false} : std::nullopt;
}

} // namespace

std::optional<recovery_risk> find_recovery_risk(const node_settings& settings) {
  const auto own = find_last_write(settings);
  if (value(own.index) <= 1) // the first record only names the founders
    return std::nullopt;
  const auto holds = "this store has acknowledged writes up to index " + to_string(own.index);
  const auto others = leader_asked::open(settings, cluster_id::parse(settings.cluster).value());
  const auto leader = others ? find_leader(**others, settings) : "";
  const auto is_held = leader.empty() ? false : have_write(**others, own);
  if (!is_held)
    return recovery_risk{holds + ", which cannot be compared with the leader's log, probably because that is pruned",
                         false};
  if (*is_held)
    return std::nullopt;
  if (!leader.empty())
    return recovery_risk{holds + ", and the leader, " + leader + ", lacks some of them", true};
  if (others && (*others)->reaches_any())
    return recovery_risk{holds + ", and the other nodes have no leader. If a majority of the voters has empty stores, "
                                 "the cluster cannot continue",
                         true};
  return recovery_risk{
      holds +
          ", and no other node can be reached to confirm that they have them. Never recover a majority of the voters",
      false};
}

} // namespace signet
