// Entries of bots, where they touch identities and lanes. What they do to the tables of bots: bots.hpp.

#include "messages/util/hooks.hpp"
#include "storage/views/batch_plan.hpp"
#include "storage/views/bot_removal.hpp"
#include "storage/views/bots.hpp"
#include "storage/views/level.hpp"
#include "storage/views/operator_turns.hpp"

#include <algorithm>

namespace signet::storage {

static ec code_of(outcome_code code) {
  switch (code) {
    case outcome_code::accepted:
    case outcome_code::duplicate: return ec::ok;
    case outcome_code::fork:
    case outcome_code::gap: return ec::version_conflict;
    case outcome_code::not_for_here: return ec::unknown_identity;
    case outcome_code::revoked_key: return ec::revoked_key;
    case outcome_code::wrong_key_purpose: return ec::wrong_key_purpose;
    case outcome_code::too_large: return ec::too_large;
    case outcome_code::rate_limited: return ec::rate_limited;
    case outcome_code::bad_signature: return ec::bad_signature;
    case outcome_code::file_missing: return ec::not_found;
    case outcome_code::object_fork: return ec::already_exists;
    case outcome_code::malformed: return ec::malformed;
  }
  return ec::malformed;
}

/// Nothing has happened, so no message may say that it was accepted.
static void refuse_all(entry_result& out) {
  for (auto& each : out.outcomes)
    if (each.code == outcome_code::accepted)
      each = {};
}

/// The runner then runs the turn again, and it fails visibly.
static bool writes_to_removed_bot(const read_txn& txn, const committed_content& what) {
  const auto is_lost = [&](const bot_mail& mail) {
    return mail.bot != what.bot && !mail.head.answers() && is_removed_bot(txn, mail.bot);
  };
  return std::ranges::any_of(what.turns, [&](const bot_turn& turn) { return std::ranges::any_of(turn.mail, is_lost); });
}

void apply_program_stored(applying& at, const program_content& what, entry_result& out) {
  out.code = store_program_part(at.txn, what.program, what.size_bytes, what.part, what.data);
}

void apply_bot_deployed(applying& at, const bot_deployment& what, entry_result& out) {
  const auto cluster = find_cluster(at.txn);
  auto publish = judge_publication(at, what.identity, out);
  if (!publish || !cluster)
    return;
  out.code = publish->version.permalink() == what.bot ? judge_deployment(at.txn, *cluster, what, publish->version)
                                                      : ec::not_authorized;
  if (out.code != ec::ok)
    return;
  write_publication(at, *publish, out);
  out.epoch = value(write_deployment(at.txn, at.index, at.now, what));
  watch_presence(at.txn, at.index, what.bot);
}

void apply_bot_started(applying& at, const started_content& what, entry_result& out) {
  out.identity = what.bot;
  auto bot = find_bot(at.txn, what.bot);
  out.code = bot && value(bot->release) != 0 ? ec::ok : ec::not_found;
  if (out.code != ec::ok)
    return;
  bot->epoch = out.epoch = value(at.index);
  put<table::bots>(at.txn, {what.bot}, *bot);
  judge_by(at.txn, what.bot, what.rules);
  watch_presence(at.txn, at.index, what.bot);
}

void apply_bot_ordered(applying& at, const bot_order_given& what, entry_result& out) {
  out.identity = what.bot;
  // Stored data: logs below level 4, which refuse the orders of later levels.
  if (at.level == level_first && what.what == bot_order_given::kind::configure)
    return;
  if (at.level < level_of_journals && what.what >= bot_order_given::kind::move)
    return;
  if (at.level < level_of_spans && what.what == bot_order_given::kind::kill)
    return;
  if (at.level < level_of_outcomes && what.what == bot_order_given::kind::interrupt)
    return;
  out.code = obey_order(at.txn, at.index, what);
  watch_presence(at.txn, at.index, what.bot);
}

void apply_bot_committed(applying& at, const committed_content& what, entry_result& out) {
  out.identity = what.bot;
  if (what.is_of_operator()) {
    out.code = apply_operator_turn(at, what);
    return;
  }
  auto bot = find_bot(at.txn, what.bot);
  out.epoch = bot ? bot->epoch : 0;
  out.code = !bot                                                   ? ec::not_found
             : bot->epoch != what.epoch && !SIGNET_BUG("BOT_EPOCH") ? ec::taken_over
                                                                    : ec::malformed;
  // Stored data: logs below level 4, which refuse the turns of later levels.
  if (out.code != ec::malformed || (at.level == level_first && std::ranges::any_of(what.turns, &bot_turn::has_more)))
    return;
  if (at.level < level_of_journals && std::ranges::any_of(what.turns, [](const bot_turn& turn) {
        return turn.marks != turn_marks{} || turn.is_checkpoint();
      }))
    return;
  if (at.level < level_of_checkpoints && std::ranges::any_of(what.turns, [](const bot_turn& turn) {
        return (!turn.is_final() && !turn.rows.empty()) || turn.span ||
               std::ranges::any_of(turn.timers, &timer_name::is_of_step, &bot_timer::name);
      }))
    return;
  if (at.level < level_of_continued_steps && std::ranges::any_of(what.turns, &bot_turn::continues_step))
    return;
  std::optional<stored_batch> batch;
  if (!what.batch.empty()) {
    auto opened = open_batch(at, what.batch);
    if (!opened)
      return;
    batch.emplace(std::move(*opened));
  }
  std::size_t announced = 0;
  for (const auto& turn : what.turns)
    announced += turn.messages;
  if (announced != (batch ? batch->size() : 0))
    return;
  if (batch)
    at.batches.judge_batch(at, *batch, out);
  out.identity = what.bot;

  const auto turns = judge_turns(at.txn, what.bot, *bot, what.turns);
  if (turns == turns_verdict::repeated && std::all_of(out.outcomes.begin(), out.outcomes.end(), [](const auto& each) {
        return each.code == outcome_code::duplicate;
      })) {
    out.code = ec::ok;
    return;
  }
  const auto bad = std::find_if(out.outcomes.begin(), out.outcomes.end(),
                                [](const outcome& each) { return each.code != outcome_code::accepted; });
  const auto signer = batch ? find_key(at.txn, batch->signer()) : std::nullopt;
  if (turns != turns_verdict::fine || writes_to_removed_bot(at.txn, what))
    out.code = ec::version_conflict;
  else if (bad != out.outcomes.end())
    out.code = bad->code == outcome_code::duplicate ? ec::version_conflict : code_of(bad->code);
  else if (batch && (!signer || signer->identity != what.bot))
    out.code = ec::bad_signature;
  else
    out.code = ec::ok;
  if (out.code != ec::ok) {
    refuse_all(out);
    return;
  }
  write_turns(at.txn, at.index, at.now, what.bot, *bot, what.turns);
  for (const auto& turn : what.turns)
    // Stored data: logs at level 1.
    if (turn.state && at.level > level_first)
      put<table::memory_sources>(at.txn, {what.bot, turn.user}, {at.index});
  if (batch)
    at.batches.write_messages(at, *batch, what.batch.size(), what.bot);
}

} // namespace signet::storage
