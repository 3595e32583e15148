// Contents that go while everything else happens, and what must hold of what is left.

#include "storage/retention/erasure.hpp"
#include "storage/retention/redaction_plan.hpp"
#include "storage/retention/steps.hpp"
#include "tests/simulation/world.hpp"
#include "tests/support/living_keys.hpp"
#include "tests/support/test_sealer.hpp"

namespace signet::simulation {

using namespace storage;

void world::let_go_until(micros end) {
  for (auto when = now_ + 100 * ms; when < end; when += 100 * ms)
    at(when, [this] { quiet_ ? void() : let_go(); });
}

/// Nothing: there is nothing to seal.
static bytes next_sealing(const environment& store) {
  static chance random{0x5ea1};
  static const testing::test_sealer sealer{random};
  const auto log = read_sealing(store.read(), sealer.key.public_half());
  return log.cluster.is_zero() || !log.waits_since ? bytes{}
         : log.key_stands                          ? tree_head_entry(sealer.head(store))
                                                   : sealer.name(log.cluster);
}

/// What operator, reaper and people do.
void world::let_go() {
  using kind = retention_command::kind;
  const auto leader = find_leader();
  if (!leader || nodes_[*leader].paused_until > now_)
    return;
  chance dice{frame_.seed, 15, now_};
  const auto& who = cast::get().who(dice.below(cast::get().size()));
  std::vector<retention_command> wanted{
      {.what = kind::step, .place = dice.percent(50) ? small_step_budget : step_budget, .until = true_time()}};
  if (const auto txn = store(*leader).read(); read_retention(txn).rules == retention_ttls{}) {
    wanted.push_back({.what = kind::rules, .node = node_name(*leader), .rules = {1, 2, 1, 1, 0, prunes() ? 1U : 0U}});
  } else {
    const auto place = dice.below(value(read_applied(txn).index));
    if (const auto command = resolve_erasure(txn, {.what = dice.percent(20) ? kind::inbox : kind::message,
                                                   .who = who.id(),
                                                   .device = who.device(),
                                                   .place = place});
        command && *command)
      wanted.push_back(**command);
  }
  if (const auto sealing = prunes() ? next_sealing(store(*leader)) : bytes{}; !sealing.empty())
    ask(*leader, {sealing, true, true}, [](std::size_t, const result<entry_result>&) {});
  if (auto& x = nodes_[dice.below(nodes())]; prunes() && x.software && dice.percent(4))
    x.software->compact();
  for (const auto& each : wanted)
    ask(*leader, {retention_entry(each), true, true}, [](std::size_t, const result<entry_result>&) {});
}

/// When all have applied the same.
void world::check_trailer() {
  std::vector<bytes> payloads;
  for (const auto& x : nodes_) {
    if (!x.software)
      continue;
    if (testing::count_stray_keys(x.directory) > 0)
      throw finding("erased contents come back from free pages of " + node_name(x.number));
    const auto txn = store(x.number).read();
    const bool first = payloads.empty();
    std::set<signet::link> gone;
    bool risen = false;
    for (log_index index{1}; index <= judge_.committed(); index = next(index)) {
      const auto record = read_past(txn, index);
      if (first)
        payloads.push_back(to_bytes(record.raw.view()));
      if (as_text(payloads[value(index) - 1]) != as_text(record.raw.view()))
        throw finding("two nodes leave different remains of record " + to_string(index));
      count(happening::trailer_bytes, first && record.entry.left);
      risen = risen || record.entry.kind == entry_kind::level_raised;
      const auto batch = first ? batch_of(record.entry) : std::nullopt;
      for (std::uint32_t leaf = 0; batch && leaf < batch->size(); ++leaf) {
        const auto message = batch->message(leaf);
        const auto stands = find_message(txn, {batch->signer(), message.header.recipient}, message.header.n);
        if (batch->is_gone(leaf) && stands && stands->index == index)
          gone.insert(message.link);
        else if (risen && !batch->is_gone(leaf) && gone.contains(message.link))
          throw finding("a message that is gone was sent again, and stands in record " + to_string(index));
      }
    }
  }
}

} // namespace signet::simulation
