#include "storage/views/batch_plan.hpp"

#include "messages/util/hooks.hpp"
#include "storage/views/audiences.hpp"
#include "storage/views/bot_removal.hpp"
#include "storage/views/bots.hpp"
#include "storage/views/erased.hpp"
#include "storage/views/gateway_state.hpp"
#include "storage/views/level.hpp"
#include "storage/views/proven_links.hpp"
#include "storage/views/quota.hpp"
#include "storage/views/runs.hpp"

#include <algorithm>

namespace signet::storage {

/// The message that stands at `n`, which may be one that this very batch has just placed.
standing_message batch_plan::find_standing(applying& at, const stored_batch& batch, const lane_plan& plan,
                                           lane_number n) {
  if (value(plan.first) != 0 && n >= plan.first)
    return {batch.link(plan.leaves.at(value(n) - value(plan.first))), at.index};
  const lane_id lane{batch.signer(), plan.recipient};
  if (const auto place = find_place(at.txn, lane, n)) {
    if (place->is_pruned())
      return {{}, {}, true};
    if (!place->link.is_zero())
      return {place->link, place->index};
    if (!earlier_ || earlier_index_ != place->index) {
      earlier_ = load_batch(at.txn, place->index);
      earlier_index_ = place->index;
    }
    if (place->leaf < earlier_->batch.size())
      return {earlier_->batch.link(place->leaf), place->index};
  }
  throw storage_failure(ec::corrupt, "lane " + lane.signer.hex() + " to " + lane.recipient.hex() +
                                         " lacks n = " + to_string(n) + "; run: signet verify DATA");
}

/// Fills the plans and one outcome for each message; writes nothing.
void batch_plan::judge_batch(applying& at, const stored_batch& batch, entry_result& out) {
  plans_.clear();
  earlier_.reset();
  forks_.clear();
  ends_.clear();
  attachments_.clear();
  out.outcomes.assign(batch.size(), outcome{});
  const auto cluster = find_cluster(at.txn);
  const auto signer = find_key(at.txn, batch.signer());
  std::optional<outcome_code> barred;
  if (signer && signer->purpose != key_purpose::sign)
    barred = outcome_code::wrong_key_purpose;
  else if (signer && !signer->stands())
    barred = outcome_code::revoked_key;
  else if (out.code == ec::taken_over)
    barred = outcome_code::rate_limited; // like a quota, it leaves the lane open for a repeat
  if (signer)
    out.identity = signer->identity;
  // Stored data: logs at level 1.
  counts_ = signer && at.level > level_first;
  const auto many = audiences_of(at.entry);
  std::optional<proven_links> proven;
  std::optional<allowance> may;
  if (counts_ && out.kind == entry_kind::batch_accepted)
    may.emplace(at.txn, signer->identity, at.now);

  for (std::uint32_t leaf = 0; leaf < batch.size(); ++leaf) {
    const auto message = batch.message(leaf);
    auto& verdict = out.outcomes[leaf];
    if (message.problem) {
      verdict.code = *message.problem;
      continue;
    }
    if (!signer || message.header.author != signer->identity) {
      verdict.code = outcome_code::bad_signature;
      continue;
    }
    if (!cluster || message.header.cluster != *cluster ||
        (counts_ && (message.header.recipient == to_many) != many.contains(static_cast<std::uint16_t>(leaf)))) {
      verdict.code = outcome_code::not_for_here;
      continue;
    }
    const auto [place, is_new] = plans_.find_or_add(message.header.recipient);
    auto& plan = plans_.all()[place];
    if (is_new) {
      plan.stored = read_lane(at.txn, {batch.signer(), plan.recipient});
      plan.judge = lane_judge{plan.stored.n, plan.stored.link};
      plan.barred = barred;
      // Who has a lane is known: the row of an identity stays.
      if (!barred && value(plan.stored.n) == 0 && !many.contains(static_cast<std::uint16_t>(leaf)) &&
          !at.txn.get(table::identities::ref, plan.recipient.view()))
        plan.barred = outcome_code::not_for_here;
      if (!barred && may && is_erased(at.txn, plan.recipient))
        plan.barred = outcome_code::not_for_here;
      if (!barred && at.txn.count(table::bots::ref) > 0 && is_removed_bot(at.txn, plan.recipient))
        plan.barred = outcome_code::not_for_here;
    }
    // A batch that a ban has overtaken is put off like this, too: its client keeps it, and hears of the ban when it is
    // closed.
    if (may && !plan.barred &&
        (may->is_banned() || !may->used_up().empty() || (is_new && !may->used_up_at(plan.recipient).empty())))
      plan.barred = outcome_code::rate_limited;
    const auto n = message.header.n;
    const bool is_next = counts_ && !plan.barred && !plan.judge.stopped() && n == next(plan.judge.tail_n());
    const auto why_not =
        is_next ? attachments_.judge(at.txn, message.header, out.kind == entry_kind::bot_committed) : plan.barred;
    verdict =
        plan.judge.judge({n, message.header.previous, message.link}, at.index, why_not, [&](lane_number earlier_n) {
          const auto stands = find_standing(at, batch, plan, earlier_n);
          // Stored data: logs below level 3.
          if (!stands.pruned || at.level < level_of_copies || SIGNET_BUG("PRUNED_UNPROVEN"))
            return stands;
          if (!proven)
            proven.emplace(
                batch.size(), [&](std::size_t other) { return batch.message(static_cast<std::uint32_t>(other)); },
                [&](const permalink& to, lane_number number) {
                  return find_link(at.txn, {batch.signer(), to}, number);
                });
          return proven->under_number_of(message.link);
        });
    if (verdict.code == outcome_code::accepted) {
      if (value(plan.first) == 0)
        plan.first = n;
      plan.leaves.add(static_cast<std::uint16_t>(leaf));
      const auto file_bytes = counts_ ? attachments_.take(at.txn, leaf, message.header) : 0;
      plan.size_bytes = static_cast<std::uint32_t>(
          std::min<std::uint64_t>(file_bytes + plan.size_bytes + batch.size_of(leaf), UINT32_MAX));
      // Stored data: logs at level 1.
      if (value(message.header.expires) != 0 && at.level > level_first)
        ends_.insert(message.header.expires);
      if (may)
        may->spend(batch.size_of(leaf));
    } else if (verdict.code == outcome_code::gap) {
      ++plan.gaps;
    } else if (verdict.code == outcome_code::fork) {
      ++plan.forks;
      // What stands: the message of the same n, or, if it follows another one, the tail.
      const auto stands = n <= plan.judge.tail_n()          ? find_standing(at, batch, plan, n).index
                          : value(plan.judge.tail_n()) == 0 ? log_index{}
                                                            : find_standing(at, batch, plan, plan.judge.tail_n()).index;
      forks_.push_back({place, n, message.link, {at.index, static_cast<std::uint16_t>(leaf), stands}});
    }
  }
}

/// Only what is accepted. `author`: whose signing key it is.
void batch_plan::write_messages(applying& at, const stored_batch& batch, std::size_t batch_bytes,
                                const permalink& author) {
  attachments_.write(at.txn, at.index);
  for (const auto end : ends_)
    put<table::dues>(at.txn, {end, at.index, due_kind::expiry}, {});
  traffic sent{0, at.entry.left ? at.entry.left->batch_bytes : batch_bytes};
  std::map<permalink, std::set<std::uint16_t>> shared;
  if (const auto plan = std::ranges::find(plans_.all(), to_many, &lane_plan::recipient); plan != plans_.all().end())
    shared = share_out(at.txn, at.index, audiences_of(at.entry), plan->leaves);
  const auto with_shared = [&](const permalink& who, const leaf_list& own) { // an entry adds one run to an inbox
    auto found = shared.extract(who);
    if (!found)
      return own;
    for (std::size_t i = 0; i < own.size(); ++i)
      found.mapped().insert(own.at(i));
    leaf_list out;
    for (const auto leaf : found.mapped())
      out.add(leaf);
    return out;
  };
  for (const auto& plan : plans_.all()) {
    if (plan.leaves.size() == 0)
      continue;
    if (SIGNET_BUG("DEDUP_FORGET") && fresh_start_)
      continue;
    // Stored data: logs at level 1, whose runs of lanes and inboxes are not merged.
    add_run(at.txn, {batch.signer(), plan.recipient}, {at.index, plan.first, plan.judge.tail_link(), plan.leaves},
            at.level > level_first);
    sent.messages += plan.leaves.size();
    if (plan.recipient == to_many)
      continue;
    const auto head = value(read_inbox_head(at.txn, plan.recipient));
    add_run(at.txn, plan.recipient,
            {at.index, inbox_position{head + 1}, plan.size_bytes, with_shared(plan.recipient, plan.leaves)},
            at.level > level_first);
    const bool to_bot = at.txn.get(table::bots::ref, plan.recipient.view()).has_value();
    if (counts_)
      count_received(at.txn, plan.recipient, inbox_position{head}, plan.size_bytes, !to_bot);
    if (to_bot)
      queue_for_bot(at.txn, plan.recipient, author, inbox_position{head + plan.leaves.size()},
                    {at.index, inbox_position{head + 1}, plan.leaves});
  }
  while (!shared.empty()) {
    const auto who = shared.begin()->first;
    add_run(at.txn, who, {at.index, next(read_inbox_head(at.txn, who)), 0, with_shared(who, {})}, true);
  }
  if (counts_)
    count_sent(at.txn, author, at.now, sent);
}
/// What was refused: evidence and events.
void batch_plan::write_refusals(applying& at, const stored_batch& batch, const entry_result& out) {
  fresh_start_ = false;
  for (const auto& fork : forks_) {
    const fork_key key{{batch.signer(), plans_.all()[fork.plan].recipient}, fork.n, fork.refused};
    if (!get<table::forks>(at.txn, key))
      put<table::forks>(at.txn, key, fork.row);
  }
  const auto author = out.identity.is_zero() ? batch.signer().view() : out.identity.view();
  for (const auto& plan : plans_.all()) {
    if (plan.forks > 0)
      at.note(security_kind::fork, author, plan.recipient.view(), {}, plan.forks);
    if (plan.gaps > 0)
      at.note(security_kind::gap, author, plan.recipient.view(), {}, plan.gaps);
  }
  for (auto code : {outcome_code::bad_signature, outcome_code::revoked_key, outcome_code::wrong_key_purpose}) {
    const auto count =
        std::count_if(out.outcomes.begin(), out.outcomes.end(), [&](const outcome& each) { return each.code == code; });
    if (count > 0)
      at.note(security_kind::permission_denied, author, batch.signer().view(),
              code == outcome_code::bad_signature ? "foreign_author" : name(code), static_cast<std::uint32_t>(count));
  }
}

std::optional<stored_batch> open_batch(const applying& at, bytes_view raw) {
  if (at.verified != nullptr && as_text(at.verified->serialised()) == as_text(raw))
    return stored_batch{*at.verified};
  return batch_of(at.entry);
}

void apply_batch_accepted(applying& at, const batch_content& what, entry_result& out) {
  const auto batch = open_batch(at, what.batch);
  if (!batch)
    return;
  out.code = is_fence_met(at.txn, what.fence) ? ec::ok : ec::taken_over;
  at.batches.judge_batch(at, *batch, out);
  at.batches.write_messages(at, *batch, what.batch.size(), out.identity);
  at.batches.write_refusals(at, *batch, out);
}

} // namespace signet::storage
