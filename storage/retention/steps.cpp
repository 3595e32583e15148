#include "storage/retention/steps.hpp"

#include "storage/retention/copies.hpp"
#include "storage/retention/erasure.hpp"
#include "storage/retention/mentions.hpp"
#include "storage/retention/redaction_plan.hpp"
#include "storage/retention/sweep.hpp"
#include "storage/seals/stored_tree.hpp"
#include "storage/snapshot/earlier_rows.hpp"
#include "storage/views/actors.hpp"
#include "storage/views/audiences.hpp"
#include "storage/views/invocations.hpp"
#include "storage/views/level.hpp"
#include "storage/views/pruned.hpp"
#include "storage/views/quota.hpp"
#include "storage/views/runs.hpp"

namespace signet::storage {
namespace {

std::optional<row> first_old_cursor(const read_txn& txn, std::uint32_t life_s, wall_ms until) {
  const auto first = txn.at_or_after(table::old_cursors::ref, {});
  return first && is_over(decode_key<table::old_cursors>(*first).time, life_s, until) ? first : std::nullopt;
}

std::optional<due_key> first_due(const read_txn& txn, wall_ms until) {
  const auto first = txn.at_or_after(table::dues::ref, {});
  return first && decode_key<table::dues>(*first).time <= until ? std::optional{decode_key<table::dues>(*first)}
                                                                : std::nullopt;
}

class step {
public:
  step(redaction_plan& work, retention_row& standing, wall_ms until)
      : work_{work}, txn_{work.at.txn}, standing_{standing}, until_{until} {}

  void pass_read(const past_record& record) {
    if (const auto* moves = std::get_if<std::vector<cursor_moved>>(&record.entry.what))
      for (const auto& each : *moves)
        if (was_taken(txn_, each, record.index))
          age({each.identity, each.device}, each.position);
    if (const auto version = version_of(record.entry);
        version && !version->is_first()) // the device that was waited for may be gone
      clear_read(version->permalink());
    pass_handled(record);
    delete_copies_in(work_, record, until_, standing_.rules.read);
    for (const auto& [leaf, header] : accepted_of(record))
      if (header.recipient == to_many && !is_held_by_many(txn_, record.index, leaf))
        work_.parts_of(record).leaves.insert(leaf);
  }

  void pass_unread(const past_record& record) {
    std::map<permalink, inbox_position> positions; // of the message before, in this record
    std::map<permalink, inbox_position> read, gone;
    const auto many = audiences_of(record.entry);
    for (const auto& [leaf, header] : accepted_of(record)) {
      const auto& who = header.recipient;
      if (who == to_many) {
        if (is_unread(many.at(leaf), record.index, leaf))
          work_.parts_of(record).leaves.insert(leaf);
        continue;
      }
      if (!positions.contains(who)) {
        work_.spend(4);
        positions[who] = inbox_head_before(txn_, who, record.index);
        if (!find_bot(txn_, who))
          read[who] = read_by_all(txn_, who);
      }
      const auto position = positions[who] =
          many.empty() ? next(positions[who]) : position_of(txn_, who, record.index, leaf);
      if (read.contains(who) ? position > read[who] : work_.waits_for_bot(who, header.author, position)) {
        work_.parts_of(record).leaves.insert(leaf);
        gone[who] = position;
      }
    }
    for (const auto& [who, position] : gone)
      count_read(txn_, who, position);
    if (const auto* entry = std::get_if<committed_content>(&record.entry.what))
      for (const auto& turn : entry->turns)
        if (turn.what == bot_turn::outcome::set_aside)
          erase_journals_set_aside_by(record.index, entry->bot, turn.user);
  }

  void pass_events(const past_record& record) {
    using enum security_kind;
    work_.drop_events(record, [](const event_row& event) {
      return std::ranges::count(
                 std::array{backup, restore, watch_granted, watch_revoked, roster_changed, remote_command},
                 find_security_kind(event.kind)) == 0;
    });
  }

  void pass_turns(const past_record& record) {
    const auto* entry = std::get_if<committed_content>(&record.entry.what);
    for (std::uint16_t i = 0; entry && i < entry->turns.size(); ++i)
      if (is_needed(entry->bot, entry->turns[i], record.index)) {
        look_again(record, due_kind::turns, standing_.rules.turns);
      } else {
        work_.parts_of(record).items.insert(i);
        redact_earlier_rows(entry->bot, entry->turns[i], record.index);
      }
    if (!entry)
      return;
    bool some_stay = false;
    each_actor_part(entry->turns, [&](std::uint16_t item, const bot_turn& turn, const auto& part) {
      work_.spend(1);
      if (is_in_use(txn_, {entry->bot, {record.index, item}}, turn, part))
        some_stay = true;
      else
        work_.parts_of(record).items.insert(item);
    });
    if (some_stay)
      look_again(record, due_kind::turns, standing_.rules.turns);
  }

  void walk(std::uint32_t life_s, log_index& passed, void (step::*pass)(const past_record&)) {
    for (log_index index{}; life_s != 0 && work_.may_go_on() && (index = next_kept(txn_, passed)) < work_.at.index;
         passed = index) {
      const auto record = work_.read(index);
      if (!is_over(record.entry.time, life_s, until_))
        return;
      (this->*pass)(record);
    }
  }

  void take_old_cursors() {
    for (std::optional<row> first;
         work_.may_go_on() && (first = first_old_cursor(txn_, standing_.rules.read, until_));) {
      const auto key = decode_key<table::old_cursors>(*first);
      age(key.whose, decode_value<table::old_cursors>(*first).position);
      erase<table::old_cursors>(txn_, key);
    }
  }

  void clear_inboxes() {
    for (std::optional<row> first; work_.may_go_on() && (first = txn_.at_or_after(table::clearing::ref, {}));) {
      const auto who = decode_key<table::clearing>(*first).id;
      const auto goal = decode_value<table::clearing>(*first).position;
      auto done = get<table::cleared>(txn_, {who}).value_or(cursor_row{}).position;
      work_.spend(2);
      std::vector<std::pair<log_index, std::uint16_t>> shared;
      scan_inbox(txn_, who, next(done), [&](const inbox_run& run) {
        done = std::clamp(inbox_position{value(run.first) - 1}, done, goal);
        for (; done < std::min(goal, last_of(run)); done = next(done))
          if (const auto leaf = run.leaves.at(value(next(done)) - value(run.first));
              is_held_by_many(txn_, run.index, leaf)) {
            work_.spend(1);
            shared.emplace_back(run.index, leaf);
          } else {
            work_.parts_of(run.index).leaves.insert(leaf);
          }
        return done < goal && work_.may_go_on();
      });
      for (const auto& [index, leaf] : shared)
        if (release_holder(txn_, index, leaf))
          work_.parts_of(index).leaves.insert(leaf);
      put<table::cleared>(txn_, {who}, {done});
      if (done == goal)
        erase<table::clearing>(txn_, {who});
    }
  }

  void take_dues() {
    for (std::optional<due_key> due; work_.may_go_on() && (due = first_due(txn_, until_));) {
      erase<table::dues>(txn_, *due);
      const auto record = work_.read(due->index);
      if (is_pruned(txn_, due->index))
        continue;
      const auto life_s = due->what == due_kind::turns ? standing_.rules.turns : standing_.rules.read;
      if (due->what == due_kind::expiry)
        pass_ends(record);
      else if (due->what == due_kind::copies)
        delete_copies_in(work_, record, until_, standing_.rules.read);
      else if (!is_over(record.entry.time, life_s, until_)) // the rule has changed
        look_again(record, due->what, life_s);
      else if (due->what == due_kind::turns)
        pass_turns(record);
      else
        pass_handled(record);
    }
  }

  void purge_people() {
    if (work_.at.level >= level_of_mentions)
      return purge_mentioned(work_, standing_.people);
    // Stored data: logs below level 3, whose steps read the whole log.
    for (auto& people = standing_.people; work_.may_go_on() && people.done < people.wanted;) {
      if (people.end == people.done)
        people.at = people.end = people.wanted;
      purge_record(work_, work_.read(people.at));
      people.at = previous_kept(txn_, people.at);
      if (value(people.at) == 0)
        people.done = people.end;
    }
  }

private:
  /// What was refused in it goes: forks, and what level 1 has kept.
  std::vector<std::pair<std::uint16_t, message_header>> accepted_of(const past_record& record) {
    std::vector<std::pair<std::uint16_t, message_header>> out;
    if (const auto batch = batch_of(record.entry))
      each_header(*batch, [&, accepted = find_sealed_batch(txn_, record.index).value().accepted](
                              std::uint16_t leaf, const message_header& header) {
        if (out.size() < accepted.size() && accepted.at(out.size()) == leaf)
          out.emplace_back(leaf, header);
        else
          work_.parts_of(record).leaves.insert(leaf);
      });
    return out;
  }

  void erase_journals_set_aside_by(log_index index, const permalink& bot, const permalink& user) {
    const auto& numbers = work_.letters_of(bot, user).numbers;
    if (const auto found = numbers.find(index); found != numbers.end())
      for (const auto number : found->second)
        erase_journal_of_letter(txn_, {bot, user, number});
  }

  bool is_unread(std::span<const permalink> people, log_index index, std::uint16_t leaf) {
    return std::ranges::any_of(people, [&](const permalink& who) {
      work_.spend(4);
      const auto position = position_of(txn_, who, index, leaf);
      return position > inbox_gone(txn_, who) && position > read_by_all(txn_, who);
    });
  }

  void pass_ends(const past_record& record) {
    each_header(batch_of(record.entry).value(), [&](std::uint16_t leaf, const message_header& header) {
      if (value(header.expires) == 0 || header.expires > until_)
        return;
      work_.parts_of(record).leaves.insert(leaf);
      erase<table::dues>(txn_, {header.expires, record.index, due_kind::expiry});
    });
  }

  void age(const cursor_key& key, inbox_position position) {
    work_.spend(8);
    if (position <= get<table::aged_cursors>(txn_, key).value_or(cursor_row{}).position)
      return;
    put<table::aged_cursors>(txn_, key, {position});
    clear_read(key.identity);
  }

  void clear_read(const permalink& who) { clear_inbox(txn_, who, read_by_all(txn_, who, table::aged_cursors::ref)); }

  void pass_handled(const past_record& record) {
    const auto* entry = std::get_if<committed_content>(&record.entry.what);
    if (entry)
      mark_for_revisit(txn_, record.index);
    for (std::size_t i = 0; entry && i < entry->turns.size(); ++i) {
      const auto& turn = entry->turns[i];
      if (turn.cause.what != bot_cause::kind::message || !turn.is_final() || is_erased(txn_, turn.user))
        continue;
      if (work_.waits_for_bot(entry->bot, turn.user, turn.cause.position))
        look_again(record, due_kind::handled, standing_.rules.read);
      else
        for (const auto& came : read_inbox(txn_, entry->bot, turn.cause.position, 1, 1))
          if (!came.is_pruned())
            work_.parts_of(came.index).leaves.insert(static_cast<std::uint16_t>(came.leaves.front()));
    }
  }

  /// What a turn had put into rows that have changed since the snapshot.
  void redact_earlier_rows(const permalink& bot, const bot_turn& turn, log_index index) {
    auto& earlier = work_.at.earlier;
    for (const auto& timer : turn.timers)
      earlier.let_go(
          table::bot_timers::ref, encode_key(bot_timer_key{bot, timer.due, turn.user, timer.name.stored()}),
          [name = timer.name.stored()](const row& found) { return decode_key<table::bot_timers>(found).name == name; });
    if (turn.what != bot_turn::outcome::done)
      earlier.let_go(table::conversations::ref, encode_key(bot_user_key{bot, turn.user}),
                     [](const row&) { return true; });
    if (turn.makes_letter())
      earlier.let_go(table::dead_letters::ref, bot.view(), [index, user = turn.user](const row& found) {
        const auto letter = decode_value<table::dead_letters>(found);
        return letter.index == index && letter.user == user;
      });
  }

  /// Whether a node that replays the log would get a row wrong without it.
  bool is_needed(const permalink& bot, const bot_turn& turn, log_index index) {
    work_.spend(1);
    if ((turn.what != bot_turn::outcome::done || turn.letter) &&
        (read_conversation(txn_, bot, turn.user).attempts > 0 ||
         work_.letters_of(bot, turn.user).has_letter_since(index)))
      return true;
    // Stored data: a state that was written at level 1 does not name its turn.
    if (turn.state && get<table::bot_states>(txn_, {bot, turn.user}) &&
        get<table::memory_sources>(txn_, {bot, turn.user}).value_or(index_row{index}).index == index)
      return true;
    return std::ranges::any_of(turn.timers, [&](const bot_timer& timer) {
      return get<table::bot_timers>(txn_, {bot, timer.due, turn.user, timer.name.stored()}) ||
             work_.letters_of(bot, turn.user).timers.contains({timer.name, timer.due});
    });
  }

  void look_again(const past_record& record, due_kind what, std::uint32_t life_s) {
    constexpr std::uint32_t wait_s_max = 7 * 86'400;
    put<table::dues>(txn_, {after(until_, life_s == 0 ? wait_s_max : std::min(life_s, wait_s_max)), record.index, what},
                     {});
  }

  redaction_plan& work_;
  write_txn& txn_;
  retention_row& standing_;
  const wall_ms until_;
};

struct rule_walk {
  std::uint32_t retention_ttls::*life;
  log_index retention_row::*passed;
  void (step::*pass)(const past_record&);
};
constexpr std::array<rule_walk, 4> rule_walks{{{&retention_ttls::read, &retention_row::read, &step::pass_read},
                                               {&retention_ttls::unread, &retention_row::unread, &step::pass_unread},
                                               {&retention_ttls::events, &retention_row::events, &step::pass_events},
                                               {&retention_ttls::turns, &retention_row::turns, &step::pass_turns}}};

} // namespace

inbox_position read_by_all(const read_txn& txn, const permalink& who, table_ref cursors) {
  const auto newest = find_identity(txn, who);
  const auto published = newest ? get<table::identity_versions>(txn, {who, newest->version}) : std::nullopt;
  if (!published)
    return {};
  // Somebody must have read it, if only on a device that is gone.
  inbox_position out{};
  std::map<public_key, inbox_position> acknowledged;
  txn.scan(cursors, who.view(), [&](const row& found) {
    const auto key = decode_key<table::cursors>(found);
    if (key.identity == who)
      out = std::max(out, acknowledged[key.device] = decode_value<table::cursors>(found).position);
    return key.identity == who;
  });
  for (const auto version = identity_version::open_stored(published->published).value();
       const auto& device : version.devices())
    if (device != version.recovery_key() && acknowledged[device] < out &&
        judge_key(txn, who, device, key_purpose::sign) == ec::ok)
      out = std::min(out,
                     std::max(acknowledged[device], inbox_head_before(txn, who, find_key(txn, device).value().since)));
  return out;
}

bool is_step_due(const read_txn& txn, wall_ms until) {
  const auto standing = read_retention(txn);
  if (standing.people.done < standing.people.wanted || txn.count(table::clearing::ref) > 0 || first_due(txn, until))
    return true;
  if (first_old_cursor(txn, standing.rules.read, until) || is_sweep_due(txn, standing.rules, until))
    return true;
  return std::ranges::any_of(rule_walks, [&, end = next(read_applied(txn).index)](const rule_walk& rule) {
    return has_work(txn, standing.*rule.passed, end, standing.rules.*rule.life, until);
  });
}

void take_step(redaction_plan& work, retention_row& standing, wall_ms until) {
  step one{work, standing, until};
  std::vector<std::function<void()>> jobs{[&] { one.purge_people(); }, [&] { one.take_dues(); },
                                          [&] { one.take_old_cursors(); }};
  for (const auto& rule : rule_walks)
    jobs.emplace_back([&] { one.walk(standing.rules.*rule.life, standing.*rule.passed, rule.pass); });
  jobs.emplace_back([&] { one.clear_inboxes(); });
  jobs.emplace_back([&] { sweep(work, standing, until); });
  for (std::size_t i = 0; i < jobs.size(); ++i) // each is first in its turn, so a long one holds up no other
    jobs[(value(work.at.index) + i) % jobs.size()]();
}

} // namespace signet::storage
