#include "storage/views/read.hpp"

#include "storage/views/erased.hpp"
#include "storage/views/pruned.hpp"
#include "storage/views/runs.hpp"

namespace signet::storage {
namespace {

[[noreturn]] void throw_hole(std::string_view where, const std::string& at) {
  throw storage_failure(ec::corrupt, std::string{where} + " has a hole at " + at + "; run: signet verify DATA");
}

} // namespace

// ---- the cluster -----------------------------------------------------------------------------------------------------

std::optional<cluster_id> find_cluster(const read_txn& txn) {
  auto stored = get<table::state>(txn, {"cluster"});
  if (!stored)
    return std::nullopt;
  auto cluster = cluster_id::from(stored->raw);
  if (!cluster)
    detail::throw_undecodable(table::state::ref, as_bytes("cluster"));
  return cluster;
}

applied_state read_applied(const read_txn& txn) {
  auto stored = get<table::state>(txn, {"applied"});
  if (!stored)
    return {};
  auto applied = applied_row::decode(stored->raw);
  if (!applied)
    detail::throw_undecodable(table::state::ref, as_bytes("applied"));
  return {applied->index, applied->state_hash, applied->last_time};
}

// ---- identities ------------------------------------------------------------------------------------------------------

std::optional<identity_row> find_identity(const read_txn& txn, const permalink& who) {
  return get<table::identities>(txn, {who});
}
std::optional<key_row> find_key(const read_txn& txn, const public_key& key) { return get<table::keys>(txn, {key}); }
std::optional<link_row> find_version(const read_txn& txn, const link& version) {
  return get<table::links>(txn, {version});
}

ec judge_key(const read_txn& txn, const permalink& who, const public_key& key, key_purpose purpose) {
  auto found = find_key(txn, key);
  if (!found || found->identity != who)
    return ec::unknown_identity;
  if (found->purpose != purpose)
    return ec::wrong_key_purpose;
  return found->stands() ? ec::ok : ec::revoked_key;
}

identity_chain read_identity_chain(const read_txn& txn, const permalink& who, std::size_t size_bytes_max) {
  identity_chain out;
  auto newest = find_identity(txn, who);
  if (!newest || is_erased(txn, who))
    return out;
  out.index = newest->index;
  std::size_t size_bytes = 0;
  scan<table::identity_versions>(txn, encode_key(identity_version_key{who, 1}),
                                 [&](const identity_version_key& key, const identity_version_row& version) {
                                   if (key.identity != who)
                                     return false;
                                   size_bytes += version.published.size();
                                   if (size_bytes > size_bytes_max) {
                                     out.complete = false;
                                     return false;
                                   }
                                   out.versions.push_back(to_bytes(version.published));
                                   return true;
                                 });
  if (out.complete && out.versions.size() != newest->version)
    throw_hole("the chain of identity " + who.hex(), "version " + std::to_string(out.versions.size() + 1));
  return out;
}

// ---- lanes -----------------------------------------------------------------------------------------------------------

lane_state read_lane(const read_txn& txn, const lane_id& lane) {
  std::uint8_t prefix[64];
  std::copy(lane.signer.raw.begin(), lane.signer.raw.end(), prefix);
  std::copy(lane.recipient.raw.begin(), lane.recipient.raw.end(), prefix + 32);
  auto found = txn.last_with_prefix(table::lanes::ref, prefix);
  if (!found)
    return {};
  auto key = decode_key<table::lanes>(*found);
  auto run = decode_value<table::lanes>(*found);
  return {key.last, run.last_link, run.index};
}

std::optional<standing_message> find_message(const read_txn& txn, const lane_id& lane, lane_number n) {
  const auto place = find_place(txn, lane, n);
  if (!place)
    return std::nullopt;
  if (place->is_pruned())
    return standing_message{{}, {}, true};
  if (!place->link.is_zero())
    return standing_message{place->link, place->index};
  const auto loaded = load_batch(txn, place->index);
  if (place->leaf >= loaded.batch.size())
    throw_hole("log record " + to_string(place->index), "leaf " + std::to_string(place->leaf));
  return standing_message{loaded.batch.link(place->leaf), place->index};
}

link find_link(const read_txn& txn, const lane_id& lane, lane_number n) {
  const auto tail = read_lane(txn, lane);
  return n == tail.n ? tail.link : find_message(txn, lane, n).value_or(standing_message{}).own;
}

// ---- inboxes ---------------------------------------------------------------------------------------------------------

inbox_position read_inbox_head(const read_txn& txn, const permalink& who) {
  auto found = txn.last_with_prefix(table::inbox::ref, who.view());
  return found ? decode_key<table::inbox>(*found).last : inbox_position{};
}

std::vector<inbox_slice> read_inbox(const read_txn& txn, const permalink& who, inbox_position from,
                                    std::size_t messages_max, std::size_t size_bytes_max) {
  std::vector<inbox_slice> out;
  std::size_t messages = 0, size_bytes = 0;
  auto expected = std::max(from, inbox_position{1});
  scan_inbox(txn, who, expected, [&](const inbox_run& run) {
    if (const auto end = is_pruned(txn, run.index) ? next(last_of(run)) : run.first; end > expected && has_pruned(txn)) {
      const auto count = std::min<std::uint64_t>(value(end) - value(expected), std::max<std::size_t>(messages_max - messages, 1));
      out.push_back({std::exchange(expected, end), {}, std::vector<std::uint32_t>(count)});
      if (messages += count; messages >= messages_max || end > run.first)
        return messages < messages_max;
    }
    // Only the first run may begin before what was asked for; all others join without a hole.
    if (run.first > expected || (!out.empty() && run.first != expected))
      throw_hole("the inbox of " + who.hex(), "position " + to_string(expected));
    const auto skipped = value(expected) - value(run.first);
    const auto size_each = run.size_bytes / run.leaves.size();
    inbox_slice slice{expected, run.index, {}};
    std::size_t at = 0;
    for (const auto& range : run.leaves)
      for (std::uint32_t leaf = range.first; leaf < std::uint32_t{range.first} + range.count; ++leaf, ++at) {
        if (at < skipped)
          continue;
        if (messages > 0 && (messages >= messages_max || size_bytes + size_each > size_bytes_max)) {
          if (!slice.leaves.empty())
            out.push_back(std::move(slice));
          return false;
        }
        slice.leaves.push_back(leaf);
        ++messages;
        size_bytes += size_each;
      }
    out.push_back(std::move(slice));
    expected = next(last_of(run));
    return messages < messages_max && size_bytes < size_bytes_max;
  });
  return out;
}

inbox_position read_cursor(const read_txn& txn, const permalink& who, const public_key& device) {
  auto found = get<table::cursors>(txn, {who, device});
  return found ? found->position : inbox_position{};
}

// ---- sessions --------------------------------------------------------------------------------------------------------

std::optional<session_row> find_session(const read_txn& txn, const permalink& who, std::string_view client_id) {
  if (client_id.empty() || client_id.size() > client_id_bytes_max)
    return std::nullopt;
  return get<table::sessions>(txn, {who, std::string{client_id}});
}

std::vector<session_found> read_sessions(const read_txn& txn, const permalink& who) {
  std::vector<session_found> out;
  scan<table::sessions>(txn, who.view(), [&](session_row_key key, const session_row& row) {
    if (key.identity != who)
      return false;
    out.push_back({std::move(key.client_id), row});
    return true;
  });
  return out;
}

std::vector<session_closing> read_ended_sessions(const read_txn& txn, wall_ms now, std::size_t max) {
  std::vector<session_row_key> ended;
  scan<table::session_ends>(txn, {}, [&](session_end_key key, empty_value) {
    if (key.expires > now || ended.size() >= max)
      return false;
    ended.push_back(std::move(key.session));
    return true;
  });
  std::vector<session_closing> out;
  out.reserve(ended.size());
  for (auto& key : ended) {
    auto row = get<table::sessions>(txn, key);
    if (!row)
      throw_hole("table sessions", "client id " + key.client_id);
    out.push_back({{key.identity, row->device, std::move(key.client_id)}, row->epoch, "expired"});
  }
  return out;
}

// ---- security events -------------------------------------------------------------------------------------------------

std::vector<event_found> read_events(const read_txn& txn, log_index from, std::size_t max) {
  std::vector<event_found> out;
  scan<table::security_events>(txn, encode_key(event_key{from, 0}), [&](const event_key& key, event_row event) {
    if (out.size() >= max)
      return false;
    out.push_back({key, std::move(event)});
    return true;
  });
  return out;
}

std::optional<event_found> find_newest_event(const read_txn& txn, security_kind kind) {
  std::optional<event_found> out;
  const auto counter = get<table::event_counters>(txn, {std::string{name(kind)}});
  if (counter)
    scan<table::security_events>(txn, encode_key(event_key{counter->last, 0}), [&](const event_key& key, event_row event) {
      if (event.kind == name(kind))
        out = event_found{key, std::move(event)};
      return !out && key.index == counter->last;
    });
  return out;
}

std::vector<event_count> read_event_counts(const read_txn& txn) {
  std::vector<event_count> out;
  scan<table::event_counters>(txn, {}, [&](name_key key, const counter_row& counter) {
    out.push_back({std::move(key.name), counter});
    return true;
  });
  return out;
}

// ---- bots ------------------------------------------------------------------------------------------------------------

std::optional<bot_row> find_bot(const read_txn& txn, const permalink& bot) { return get<table::bots>(txn, {bot}); }

charter_row read_charter(const read_txn& txn, const permalink& bot) {
  return get<table::bot_charters>(txn, {bot}).value_or(charter_row{});
}

std::vector<bot_found> read_bots(const read_txn& txn) {
  std::vector<bot_found> out;
  scan<table::bots>(txn, {}, [&](const id_key<permalink>& key, bot_row row) {
    out.push_back({key.id, std::move(row)});
    return true;
  });
  return out;
}

std::optional<permalink> find_bot_named(const read_txn& txn, std::string_view name) {
  std::optional<permalink> out;
  scan<table::bots>(txn, {}, [&](const id_key<permalink>& key, const bot_row& row) {
    if (row.name == name)
      out = key.id;
    return !out;
  });
  return out;
}

std::optional<release_row> find_release(const read_txn& txn, const permalink& bot, log_index index) {
  if (value(index) == 0) {
    const auto row = find_bot(txn, bot);
    if (!row)
      return std::nullopt;
    index = row->release;
  }
  return get<table::bot_releases>(txn, {bot, value(index)});
}

std::vector<release_found> read_releases(const read_txn& txn, const permalink& bot) {
  std::vector<release_found> out;
  scan<table::bot_releases>(txn, encode_key(bot_number_key{bot, 0}), [&](const bot_number_key& key, release_row row) {
    if (key.bot != bot)
      return false;
    out.push_back({log_index{key.number}, std::move(row)});
    return true;
  });
  return out;
}

std::optional<bytes> read_program(const read_txn& txn, const digest& program) {
  const auto row = get<table::programs>(txn, {program});
  if (!row || !row->complete())
    return std::nullopt;
  bytes out;
  out.reserve(row->size_bytes);
  for (std::uint32_t part = 0; part < row->parts; ++part)
    append(out, get<table::program_parts>(txn, {program, part})->raw);
  return out;
}

conversation_row read_conversation(const read_txn& txn, const permalink& bot, const permalink& user) {
  return get<table::conversations>(txn, {bot, user}).value_or(conversation_row{});
}

std::optional<bot_memory> find_bot_memory(const read_txn& txn, const permalink& bot, const permalink& user) {
  auto row = get<table::bot_states>(txn, {bot, user});
  return row ? std::optional{std::move(row->state)} : std::nullopt;
}

std::vector<permalink> read_users_waiting(const read_txn& txn, const permalink& bot, const permalink& after, std::size_t max) {
  std::vector<permalink> out;
  auto user = after;
  while (out.size() < max) {
    // Behind everything of this user stands the first run of the next one.
    const auto found = txn.at_or_after(table::bot_queue::ref, encode_key(bot_queue_key{bot, user, inbox_position{UINT64_MAX}}));
    if (!found)
      break;
    const auto key = decode_key<table::bot_queue>(*found);
    if (key.bot != bot)
      break;
    out.push_back(user = key.user);
  }
  return out;
}

std::vector<queued_message> read_bot_queue(const read_txn& txn, const permalink& bot, const permalink& user, inbox_position after,
                                           std::size_t max) {
  std::vector<queued_message> out;
  scan<table::bot_queue>(txn, encode_key(bot_queue_key{bot, user, next(after)}),
                         [&](const bot_queue_key& key, const bot_queue_row& run) {
                           if (key.bot != bot || key.user != user)
                             return false;
                           for (std::size_t i = 0; i < run.leaves.size() && out.size() < max; ++i)
                             if (const inbox_position at{value(run.first) + i}; at > after)
                               out.push_back({at, run.index, run.leaves.at(i)});
                           return out.size() < max;
                         });
  return out;
}

std::optional<presence_row> find_presence(const read_txn& txn, const permalink& bot, const permalink& user) {
  const auto watch = get<table::presence_watches>(txn, {bot});
  auto row = watch ? get<table::presence_changes>(txn, {bot, user}) : std::nullopt;
  return row && row->since == watch->since ? row : std::nullopt;
}

std::vector<permalink> read_users_moved(const read_txn& txn, const permalink& bot, const permalink& after, std::size_t max) {
  std::vector<permalink> out;
  const auto watch = get<table::presence_watches>(txn, {bot});
  if (!watch)
    return out;
  scan<table::presence_changes>(txn, encode_key(bot_user_key{bot, after}), [&](const bot_user_key& key, const presence_row& row) {
    if (key.bot != bot || out.size() >= max)
      return false;
    if (key.user != after && row.since == watch->since)
      out.push_back(key.user);
    return true;
  });
  return out;
}

std::vector<timer_found> read_due_timers(const read_txn& txn, const permalink& bot, const std::optional<bot_timer_key>& from,
                                         wall_ms until, std::size_t max) {
  std::vector<timer_found> out;
  const auto first = from ? encode_key(*from) : encode_key(bot_user_key{bot, {}});
  txn.scan(table::bot_timers::ref, first, [&](const row& found) {
    auto key = decode_key<table::bot_timers>(found);
    if (key.bot != bot || key.due > until || out.size() >= max)
      return false;
    out.push_back({std::move(key), found.value.size()});
    return true;
  });
  return out;
}

std::optional<wall_ms> find_next_due(const read_txn& txn, const permalink& bot, wall_ms after) {
  const auto found = txn.at_or_after(table::bot_timers::ref, encode_key(bot_number_key{bot, value(after) + 1}));
  if (!found)
    return std::nullopt;
  const auto key = decode_key<table::bot_timers>(*found);
  return key.bot == bot ? std::optional{key.due} : std::nullopt;
}

std::vector<dead_letter_found> read_dead_letters(const read_txn& txn, const permalink& bot, std::uint64_t from, std::size_t max) {
  std::vector<dead_letter_found> out;
  scan<table::dead_letters>(txn, encode_key(bot_number_key{bot, from}), [&](const bot_number_key& key, dead_letter_row row) {
    if (key.bot != bot || out.size() >= max)
      return false;
    out.push_back({key.number, std::move(row)});
    return true;
  });
  return out;
}

std::optional<dead_letter_row> find_dead_letter(const read_txn& txn, const permalink& bot, std::uint64_t number) {
  return get<table::dead_letters>(txn, {bot, number});
}

std::vector<dead_letter_found> read_letter_retries(const read_txn& txn, const permalink& bot, std::size_t max, std::uint64_t first) {
  std::vector<dead_letter_found> out;
  scan<table::letter_retries>(txn, encode_key(bot_number_key{bot, first}), [&](const bot_number_key& key, empty_value) {
    if (key.bot != bot || out.size() >= max)
      return false;
    if (auto letter = find_dead_letter(txn, bot, key.number))
      out.push_back({key.number, std::move(*letter)});
    return true;
  });
  return out;
}

// ---- watchers --------------------------------------------------------------------------------------------------------

std::optional<watcher_row> find_watcher(const read_txn& txn, const permalink& who) { return get<table::watchers>(txn, {who}); }

std::vector<watcher_found> read_watchers(const read_txn& txn) {
  std::vector<watcher_found> out;
  scan<table::watchers>(txn, {}, [&](const id_key<permalink>& key, const watcher_row& row) {
    out.push_back({key.id, row});
    return true;
  });
  return out;
}

// ---- status ----------------------------------------------------------------------------------------------------------

std::vector<table_count> count_rows(const read_txn& txn) {
  std::vector<table_count> out;
  for (auto where : all_tables())
    out.push_back({where.name, txn.count(where)});
  return out;
}

loaded_batch load_batch(const read_txn& txn, log_index index) {
  auto record = get<table::log>(txn, {index});
  auto found = record && record->type == 1 ? load_batch(record->payload) : std::nullopt;
  if (!found)
    throw storage_failure(ec::corrupt, "views refer to a batch in log record " + to_string(index) +
                                         ", which holds none; run: signet verify DATA");
  return std::move(*found);
}

} // namespace signet::storage
