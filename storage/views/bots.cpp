// One file, because deployments, turns and orders keep the same rows of a bot consistent.

#include "storage/views/bots.hpp"

#include "messages/entries/presence.hpp"
#include "messages/envelope/keys.hpp"
#include "messages/envelope/labels.hpp"
#include "messages/util/json_input.hpp"
#include "storage/views/actors.hpp"
#include "storage/views/bot_removal.hpp"
#include "storage/views/bot_seals.hpp"
#include "storage/views/erased.hpp"
#include "storage/views/failed_invocations.hpp"
#include "storage/views/invocation_states.hpp"
#include "storage/views/invocations.hpp"
#include "storage/views/letters.hpp"
#include "storage/views/level.hpp"
#include "storage/views/pending_erasures.hpp"
#include "storage/views/read.hpp"
#include "storage/views/timers.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>

namespace signet::storage {
namespace {

using kind = bot_cause::kind;

void add_presence(write_txn& txn, log_index index, const permalink& bot, log_index since, const permalink& user, bool online) {
  auto row = get<table::presence_changes>(txn, {bot, user});
  if (!row || row->since != since)  // an entry changes a user once at most: no number from an index on has been used before
    row = presence_row{since, value(index), value(index), !online};
  ++row->newest;
  row->online = online;
  put<table::presence_changes>(txn, {bot, user}, *row);
}

/// The bot has been told up to here.
void told_presence(write_txn& txn, const permalink& bot, const permalink& user, std::uint64_t change) {
  auto row = find_presence(txn, bot, user);
  if (!row)
    return;
  row->told = change;
  if (row->told == row->newest)
    erase<table::presence_changes>(txn, {bot, user});
  else
    put<table::presence_changes>(txn, {bot, user}, *row);
}

void write_charter(write_txn& txn, const permalink& bot, const charter_row& charter) {
  if (charter != read_charter(txn, bot))
    put<table::bot_charters>(txn, {bot}, charter);
}

bool is_what_its_name_says(const read_txn& txn, const digest& program, std::uint32_t parts) {
  hasher all{label::program};
  for (std::uint32_t part = 0; part < parts; ++part)
    all.add(get<table::program_parts>(txn, {program, part})->raw);
  return all.finish() == program;
}

void forget_program(write_txn& txn, const digest& program, std::uint64_t size_bytes) {
  for (std::uint32_t part = 0; part < program_parts_of(size_bytes); ++part)
    erase<table::program_parts>(txn, {program, part});
  erase<table::programs>(txn, {program});
}

/// From feature level 5 on, `replaced` stays, so that a rollback can return to it.
void forget_old_releases(write_txn& txn, const permalink& bot, log_index replaced) {
  const auto all = read_releases(txn, bot);
  const auto kept = find_level(txn) >= level_of_operators ? replaced : log_index{};
  const auto pins = all.size() > bot_releases_kept ? read_pins(txn, bot) : std::map<log_index, std::vector<permalink>>{};
  for (std::size_t i = 0, forgotten = 0; i + bot_releases_kept < all.size() && forgotten < bot_releases_forgotten_max; ++i)
    if (!pins.contains(all[i].index) && all[i].index != kept) {
      forget_release(txn, bot, all[i].index);
      ++forgotten;
    }
}

/// Whose sign key this is. `fresh`: published with the same entry.
std::pair<ec, permalink> find_speaker(const read_txn& txn, const public_key& signer, const identity_version* fresh = nullptr) {
  if (const auto row = find_key(txn, signer))
    return {judge_key(txn, row->identity, signer, key_purpose::sign), row->identity};
  if (fresh && fresh->find_purpose(signer) == key_purpose::sign)
    return {ec::ok, fresh->permalink()};
  return {ec::unknown_identity, {}};
}

/// Whether he may say what this bot runs, and says it now.
ec judge_step(const charter_row& charter, const std::pair<ec, permalink>& speaker, std::uint64_t step) {
  if (speaker.first != ec::ok)
    return speaker.first;
  if (!charter.owner.is_zero() && charter.owner != speaker.second)
    return ec::not_authorized;
  return step == charter.steps + 1 ? ec::ok : ec::version_conflict;
}

/// Said again, perhaps by somebody who has got no answer.
bool runs_already(const read_txn& txn, const charter_row& charter, const bot_deployment& what) {
  const auto runs = find_release(txn, what.bot);
  return runs && runs->program == what.program && runs->signer == what.signer && runs->manifest == what.manifest &&
         (what.step == 0 || !charter.owner.is_zero());
}

/// A handler that is suspended without a journal cannot be told, so it counts as not found.
ec request_cancellation(write_txn& txn, const permalink& bot, const permalink& user, bool is_forced = false) {
  const auto suspended = read_open_work(txn, bot, user).suspended;
  if (!suspended || suspended->steps == 0)
    return ec::not_found;
  const timer_name name = timers::cancellation{};
  const wall_ms due{suspended->id};  // long past, because the time of the log may be ahead of the runner's clock
  // Its turn may be running, and would be refused if the timer moved. Apply cannot read the payload, which may be redacted.
  if (const auto pending = get<table::bot_timer_names>(txn, {bot, user, name.stored()}); pending && (!is_forced || pending->due != due))
    return ec::already_exists;
  const auto payload = std::to_string(suspended->id).append(is_forced ? forced_cancellation : "");
  put_timer(txn, bot, user, {name, due, to_bytes(as_bytes(payload))});
  return ec::ok;
}

} // namespace

// ---- programs and releases -------------------------------------------------------------------------------------------

ec store_program_part(write_txn& txn, const digest& program, std::uint64_t size_bytes, std::uint32_t part, bytes_view data) {
  auto row = get<table::programs>(txn, {program}).value_or(program_row{size_bytes, 0});
  if (row.size_bytes != size_bytes)
    return ec::version_conflict;
  const program_part_key key{program, part};
  if (txn.get(table::program_parts::ref, encode_key(key)))
    return ec::ok;
  put<table::program_parts>(txn, key, {data});
  ++row.parts;
  if (row.complete() && !is_what_its_name_says(txn, program, row.parts)) {
    forget_program(txn, program, size_bytes);  // so that it can be stored again
    return ec::corrupt;
  }
  put<table::programs>(txn, {program}, row);
  return ec::ok;
}

ec judge_deployment(const read_txn& txn, const cluster_id& cluster, const bot_deployment& what, const identity_version& bot) {
  if (auto standing = get<table::bots>(txn, {what.bot})) {
    if (standing->name != what.name)
      return ec::already_exists;
    if (is_removal_unfinished(txn, what.bot))
      return ec::version_conflict;
  } else {
    bool taken = false;
    scan<table::bots>(txn, {}, [&](const id_key<permalink>&, const bot_row& row) {
      taken = row.name == what.name;
      return !taken;
    });
    if (taken)
      return ec::already_exists;
  }
  if (what.signer.is_zero() && !what.program.is_zero())
    return ec::bad_signature;
  if (!what.signer.is_zero() && !verify(what.signer, label::deployment, deployment_content(cluster, what), what.signature))
    return ec::bad_signature;
  const auto charter = read_charter(txn, what.bot);
  if (what.step == 0 && !charter.owner.is_zero())
    return ec::not_authorized;
  if (what.step != 0 && !runs_already(txn, charter, what))
    if (const auto may = judge_step(charter, find_speaker(txn, what.signer, &bot), what.step); may != ec::ok)
      return may;
  const auto program = get<table::programs>(txn, {what.program});
  return what.program.is_zero() || (program && program->complete()) ? ec::ok : ec::not_found;
}

log_index write_deployment(write_txn& txn, log_index index, wall_ms now, const bot_deployment& what) {
  auto row = get<table::bots>(txn, {what.bot}).value_or(bot_row{});
  auto charter = read_charter(txn, what.bot);
  if (runs_already(txn, charter, what))
    return row.release;
  if (what.step != 0) {
    if (charter.owner.is_zero())
      charter.owner = find_speaker(txn, what.signer).second;
    charter.steps = what.step;
    put<table::bot_charters>(txn, {what.bot}, charter);
  }
  row.name = what.name;
  const auto replaced = std::exchange(row.release, index);
  put<table::bots>(txn, {what.bot}, row);
  put<table::bot_releases>(txn, {what.bot, value(index)}, {what.program, now, what.signer, what.manifest});
  if (what.step != 0)
    forget_old_releases(txn, what.bot, replaced);
  return index;
}

void forget_release(write_txn& txn, const permalink& bot, log_index release) {
  const auto program = get<table::bot_releases>(txn, {bot, value(release)}).value_or(release_row{}).program;
  erase<table::bot_releases>(txn, {bot, value(release)});
  erase<table::rolled_back_releases>(txn, {bot, value(release)});
  bool runs_elsewhere = false;  // or in a newer release
  scan<table::bot_releases>(txn, {}, [&](const bot_number_key&, const release_row& row) {
    runs_elsewhere = row.program == program;
    return !runs_elsewhere;
  });
  if (const auto stored = get<table::programs>(txn, {program}); stored && !runs_elsewhere)
    forget_program(txn, program, stored->size_bytes);
}

// ---- conversations ---------------------------------------------------------------------------------------------------

std::optional<std::pair<bot_queue_key, bot_queue_row>> first_queued(const read_txn& txn, const permalink& bot,
                                                                    const permalink& user, inbox_position after) {
  std::optional<std::pair<bot_queue_key, bot_queue_row>> out;
  scan<table::bot_queue>(txn, encode_key(bot_queue_key{bot, user, next(after)}),
                         [&](const bot_queue_key& key, bot_queue_row row) {
                           if (key.bot == bot && key.user == user)
                             out.emplace(key, std::move(row));
                           return false;
                         });
  return out;
}

void queue_for_bot(write_txn& txn, const permalink& bot, const permalink& user, inbox_position last, const bot_queue_row& run) {
  put<table::bot_queue>(txn, {bot, user, last}, run);
}

void write_effects(write_txn& txn, const permalink& bot, const bot_turn& turn) {
  if (turn.state && turn.state->data.empty())
    erase<table::bot_states>(txn, {bot, turn.user});
  else if (turn.state)
    put<table::bot_states>(txn, {bot, turn.user}, {*turn.state});
  for (const auto& timer : turn.timers) {
    erase_timer(txn, bot, turn.user, timer.name);
    if (value(timer.due) != 0)
      put_timer(txn, bot, turn.user, timer);
  }
}

void forget_user(write_txn& txn, const permalink& bot, const permalink& user) {
  const auto prefix = encode_key(bot_user_key{bot, user});
  while (const auto timer = txn.last_with_prefix(table::bot_timer_names::ref, prefix))
    erase_timer(txn, bot, user, decode_key<table::bot_timer_names>(*timer).name);
  for (const auto where : {table::bot_queue::ref, table::bot_states::ref, table::memory_sources::ref, table::presence_changes::ref})
    while (const auto last = txn.last_with_prefix(where, prefix))
      txn.erase(where, last->key);
  erase_invocations_of(txn, bot, user);
  write_invocation_status(txn, {bot, user}, {});
  // Stored data: logs below level 3.
  if (find_level(txn) >= level_of_journals)
    cancel_seals(txn, bot, user);
  if (const auto stood = get<table::conversations>(txn, {bot, user})) {
    erase_rows_of_turn(txn, bot, user, stood->turn + 1);
    conversation_row bare;
    bare.turn = stood->turn;
    bare.handled = stood->handled;
    put<table::conversations>(txn, {bot, user}, bare);
  }
  auto row = get<table::bots>(txn, {bot}).value_or(bot_row{});
  auto charter = read_charter(txn, bot);
  for (const auto letter : find_letters_of(txn, {bot, user})) {
    wake_letter(txn, bot, charter, letter);
    forget_letter(txn, bot, row, letter);
    put<table::bots>(txn, {bot}, row);
  }
  write_charter(txn, bot, charter);
}

void move_on(conversation_row& row, const bot_turn& turn, std::uint64_t new_letter) {
  if (turn.is_checkpoint()) {
    row.cause = turn.cause;
    return;
  }
  if (turn.what == bot_turn::outcome::failed) {
    row.attempts = turn.attempt;
    row.cause = turn.cause;
    row.outside = turn.outside;
    return;
  }
  row.turn = turn.number;
  row.attempts = 0;
  row.cause = {};
  row.outside.clear();
  if (turn.cause.what == kind::message && turn.cause.letter == 0)
    row.handled = turn.cause.position;
  // A conversation stands at one letter; another one that is tried meanwhile neither moves it there nor lets it go on.
  if (turn.what == bot_turn::outcome::done && turn.cause.letter != 0)
    go_on_behind(row, turn.cause.letter);
  if (turn.makes_letter() && turn.pause && row.letter == 0) {
    row.letter = turn.what == bot_turn::outcome::set_aside && turn.cause.letter != 0 ? turn.cause.letter : new_letter;
    if (row.status == conversation_status::running)
      row.status = conversation_status::stopped;
  }
}

void write_turns(write_txn& txn, log_index index, wall_ms now, const permalink& bot, bot_row& row, std::span<const bot_turn> turns) {
  auto charter = read_charter(txn, bot);
  std::uint32_t sent = 0;  // by the turns before
  auto item = turns.size();
  // Stored data: logs below level 4.
  const bool has_spans = find_level(txn) >= level_of_spans;
  const bool has_journals = find_level(txn) >= level_of_journals;
  for (const auto& turn : turns) {
    const bot_user_key who{bot, turn.user};
    auto conversation = get<table::conversations>(txn, who).value_or(conversation_row{});
    const auto attempts = conversation.attempts;
    if (!turn.is_final()) {
      row.failures += turn.is_checkpoint() ? 0 : 1;
      move_on(conversation, turn);
      put<table::conversations>(txn, who, conversation);
      if (has_journals) {
        write_actor_parts(txn, index, bot, turn, item);
        write_invocation(txn, bot, turn, 0);
      }
      if (has_spans)
        write_status_of_turn(txn, index, bot, turn);
      continue;
    }
    // The cause is dealt with, one way or the other.
    bytes payload;
    if (turn.cause.letter != 0) {
      payload = get<table::dead_letters>(txn, {bot, turn.cause.letter})->payload;
    } else if (turn.cause.what == kind::message) {
      if (auto queued = first_queued(txn, bot, turn.user, conversation.handled); queued && queued->first.last == turn.cause.position)
        erase<table::bot_queue>(txn, queued->first);
    } else if (turn.cause.what == kind::timer && !turn.marks.keeps_wait) {
      payload = take_timer(txn, bot, turn);
    } else if (turn.cause.change != 0) {
      told_presence(txn, bot, turn.user, turn.cause.change);
    } else if (turn.cause.what == kind::sealed) {
      end_seal(txn, bot, turn.user, turn.cause.seal);
    } else if (turn.cause.what == kind::mail) {
      take_mail(txn, bot, turn);
    }

    auto number = turn.cause.letter;
    write_effects(txn, bot, turn);
    if (turn.letter && turn.letter->what == letter_kind::step)  // the turn has set the timer for a new attempt, which the letter holds back
      payload = take_timer(txn, bot, turn);
    ask_for_seals(txn, index, bot, turn, sent);
    sent += turn.messages;
    if (has_journals) {  // turn by turn, because a later turn of this entry may delete the journal or the timer
      write_actor_parts(txn, index, bot, turn, item);
      write_invocation(txn, bot, turn, number != 0 ? number : row.letters + 1);
      erase_cancellations_without_letter(txn, bot, turn);
      for (const auto& written : turn.rows)  // the person may have been erased while the turn ran
        if (is_key_of_node(written.key) && is_erased(txn, written.about))
          end_wait_without_step(txn, {bot, turn.user, written.key});
    }
    if (has_spans)
      write_status_of_turn(txn, index, bot, turn);
    // A kill that arrived during this turn has relied on the timer that the turn has used up.
    if (has_spans && turn.cause.timer.is<timers::cancellation>() && read_invocation_status(txn, {bot, turn.user}).killed != 0)
      request_cancellation(txn, bot, turn.user);
    cancel_for_erasure(txn, bot, turn);
    if (turn.what == bot_turn::outcome::done) {
      ++row.turns;
      if (number != 0)
        forget_letter(txn, bot, row, number);
    } else {
      ++row.failures;
    }
    if (ending_of(turn) == invocation_end::failed)
      add_failed_invocation(txn, index, bot);
    if (turn.makes_letter())
      number = write_letter(txn, index, now, bot, row, turn, attempts, std::move(payload));
    move_on(conversation, turn, number);
    put<table::conversations>(txn, who, conversation);
    if (turn.what == bot_turn::outcome::set_aside && conversation.letter != number)
      rest_letter(txn, bot, row, charter, number);
    if (conversation.turn == 1 && turn.cause.what != kind::mail)  // he may have gone before it
      if (const auto watch = get<table::presence_watches>(txn, {bot});
          watch && !is_present(txn, turn.user) && !txn.get(table::bots::ref, turn.user.view()))
        add_presence(txn, index, bot, watch->since, turn.user, false);
  }
  for (const auto& turn : has_journals ? std::span<const bot_turn>{} : turns)
    write_actor_parts(txn, index, bot, turn, item);
  put<table::bots>(txn, {bot}, row);
  write_charter(txn, bot, charter);
}

// ---- presence --------------------------------------------------------------------------------------------------------

bool is_online(const read_txn& txn, const permalink& user) { return txn.last_with_prefix(table::sessions::ref, user.view()).has_value(); }

bool is_present(const read_txn& txn, const permalink& user) {
  if (find_level(txn) < level_of_operators)
    return is_online(txn, user);
  return std::ranges::any_of(read_sessions(txn, user), [](const session_found& each) {
    return !each.client_id.starts_with(background_session_prefix);
  });
}

void note_presence(write_txn& txn, log_index index, const permalink& user, bool online) {
  std::vector<std::pair<permalink, log_index>> watches;
  scan<table::presence_watches>(txn, {}, [&](const id_key<permalink>& bot, const presence_watch_row& watch) {
    watches.emplace_back(bot.id, watch.since);
    return true;
  });
  for (const auto& [bot, since] : watches)
    if (read_conversation(txn, bot, user).turn > 0)
      add_presence(txn, index, bot, since, user, online);
}

void watch_presence(write_txn& txn, log_index index, const permalink& bot) {
  // Stored data: early logs, whose bots were started with rules 0.
  if (read_charter(txn, bot).rules == 0)
    return;
  const auto release = find_release(txn, bot);
  const auto manifest = parse_json(release ? release->manifest : "");
  const auto says = manifest.is_object() ? manifest.find("wants_presence") : manifest.end();
  const bool wants = says != manifest.end() && says->is_boolean() && says->get<bool>();
  const bool watches = get<table::presence_watches>(txn, {bot}).has_value();
  if (wants && !watches)
    put<table::presence_watches>(txn, {bot}, {index});
  else if (!wants && watches)
    erase<table::presence_watches>(txn, {bot});
}

// ---- orders ----------------------------------------------------------------------------------------------------------

namespace {

ec judge_rollback(const read_txn& txn, const charter_row& charter, const std::string& name, const bot_order_given& order) {
  const auto cluster = find_cluster(txn);
  if (order.signer.is_zero())
    return ec::not_authorized;
  if (!cluster ||
      !verify(order.signer, label::deployment, rollback_content(*cluster, name, order.step, log_index{order.number}), order.signature))
    return ec::bad_signature;
  return judge_step(charter, find_speaker(txn, order.signer), order.step);
}

/// The runner gives up the next turn of that invocation. A cancellation causes such a turn if the handler is waiting.
ec request_kill(write_txn& txn, const bot_order_given& order) {
  auto status = read_invocation_status(txn, {order.bot, order.user});
  if (order.number == 0 || (status.turn.id != order.number && status.wait.id != order.number))
    return ec::not_found;
  if (status.wait.id == order.number)
    request_cancellation(txn, order.bot, order.user);
  status.killed = order.number;
  write_invocation_status(txn, {order.bot, order.user}, status);
  return ec::ok;
}

} // namespace

void end_wait_without_step(write_txn& txn, const actor_row_key& row) {
  const auto suspended = read_open_work(txn, row.bot, row.actor).suspended;
  if (suspended && suspended->calls && is_journal_step(row.key, suspended->id))
    request_cancellation(txn, row.bot, row.actor);
}

void judge_by(write_txn& txn, const permalink& bot, std::uint16_t rules) {
  auto charter = read_charter(txn, bot);
  charter.rules = rules;
  write_charter(txn, bot, charter);
}

ec obey_order(write_txn& txn, log_index index, const bot_order_given& order) {
  using todo = bot_order_given::kind;
  auto bot = get<table::bots>(txn, {order.bot});
  if (!bot || (value(bot->release) == 0 && order.what != todo::remove && order.what != todo::hand_over))
    return ec::not_found;
  auto charter = read_charter(txn, order.bot);
  const bot_user_key who{order.bot, order.user};
  switch (order.what) {
    case todo::pause:
    case todo::resume: {
      const bool pause = order.what == todo::pause;
      if (order.user.is_zero()) {
        bot->paused = pause;
        break;
      }
      if (!txn.get(table::identities::ref, order.user.view()) && !get<table::actors>(txn, who))
        return ec::not_found;
      auto conversation = get<table::conversations>(txn, who).value_or(conversation_row{});
      // Stored data: early logs, whose bots were started with rules 0.
      const bool stands = conversation.letter != 0 && charter.rules > 0;
      const auto letter = conversation.letter;
      if (pause)
        conversation.status = conversation_status::paused;
      else if (conversation.status == conversation_status::paused && stands)
        conversation.status = conversation_status::stopped;
      else
        conversation.status = conversation_status::running;
      if (conversation.status == conversation_status::running || !stands)
        conversation.letter = 0;
      put<table::conversations>(txn, who, conversation);
      if (stands && conversation.letter == 0 && !get<table::letter_retries>(txn, {order.bot, letter})) {
        rest_letter(txn, order.bot, *bot, charter, letter);
        break;
      }
      return ec::ok;
    }
    case todo::retry: {
      const auto code = retry_letter(txn, order, *bot, charter);
      write_charter(txn, order.bot, charter);
      return code;
    }
    case todo::drop:
      if (const auto code = drop_letter(txn, index, order, *bot, charter); code != ec::ok)
        return code;
      break;
    case todo::release: {
      if (!get<table::bot_releases>(txn, {order.bot, order.number}))
        return ec::not_found;
      if (!charter.owner.is_zero()) {
        if (bot->release == log_index{order.number})
          return ec::ok;
        if (const auto may = judge_rollback(txn, charter, bot->name, order); may != ec::ok)
          return may;
        charter.steps = order.step;
      }
      erase<table::rolled_back_releases>(txn, {order.bot, order.number});
      for (const auto& each : read_releases(txn, order.bot))
        if (order.number < value(each.index) && each.index <= bot->release && find_level(txn) >= level_of_operators)
          put<table::rolled_back_releases>(txn, {order.bot, value(each.index)}, {});
      bot->release = log_index{order.number};
      break;
    }
    case todo::configure: write_settings(txn, order.bot, order.settings); return ec::ok;
    case todo::move: return move_invocations(txn, order);
    case todo::cancel:
      // Stored data: logs below level 4.
      if (order.step != 0 && find_level(txn) >= level_of_checkpoints)
        return request_abort(txn, order.bot, order.user, order.step);
      return request_cancellation(txn, order.bot, order.user);
    case todo::interrupt: return request_cancellation(txn, order.bot, order.user, true);
    case todo::kill: return request_kill(txn, order);
    case todo::remove:
      remove_bot(txn, order.bot, *bot);
      charter.resting_letters = charter.letters_dropped = 0;
      break;
    case todo::hand_over:
      charter.owner = order.user.is_zero() ? order.bot : order.user;
      if (!find_identity(txn, charter.owner))
        return ec::not_found;
      write_charter(txn, order.bot, charter);
      return ec::ok;
  }
  put<table::bots>(txn, {order.bot}, *bot);
  write_charter(txn, order.bot, charter);
  return ec::ok;
}

} // namespace signet::storage
