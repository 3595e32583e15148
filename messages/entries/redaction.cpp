#include "messages/entries/redaction.hpp"

#include "messages/entries/entry_reader.hpp"

namespace signet {
namespace {

constexpr std::size_t trailer_head_bytes = 32 + 4 + 4 + 2 + 2, gone_message_bytes = 2 + 4 + 32 + 8,
                      gone_item_bytes = 2 + 8;

std::uint16_t u16_at(const std::uint8_t* at) { return static_cast<std::uint16_t>(at[0] << 8 | at[1]); }

bytes place_in_lane(const message_view& message) {
  if (message.problem)
    return {};
  const auto& header = message.header;
  message_draft bare;
  bare.cluster = header.cluster;
  bare.author = header.author;
  bare.recipient = header.recipient;
  bare.expires = header.expires;
  bare.file = header.file;
  bare.version = header.version;
  bare.type.clear();
  return make_message(bare, header.n, header.previous).value().body;
}

/// Takes parts out of one entry, and notes them.
struct entry_redactor {
  const entry_content& entry;
  redacted_parts& parts;
  redaction_trailer left;
  log_index by;
  bool changed = false;

  bool goes(std::size_t item) {
    const auto number = static_cast<std::uint16_t>(item);
    const bool is_new = parts.items.contains(number) && left.items.emplace(number, by).second;
    changed = changed || is_new;
    return is_new;
  }

  bytes batch(bytes_view raw) {
    if (!entry.left)
      left.batch_bytes = static_cast<std::uint32_t>(raw.size());
    const auto batch = batch_of(entry);
    if (!batch)
      return to_bytes(raw);
    std::size_t all_bytes = 0;
    for (std::uint16_t leaf = 0; leaf < batch->size(); ++leaf)
      all_bytes += (batch->size_of(leaf) + 15U) / 8 * 8;
    const bool overlap = all_bytes + 136 > batch_bytes_max; // bodies that share bytes would not fit side by side
    std::vector<bytes> bare(batch->size());
    std::vector<bytes_view> bodies;
    for (std::uint16_t leaf = 0; leaf < batch->size(); ++leaf) {
      if (overlap)
        parts.leaves.insert(leaf);
      bodies.push_back(batch->body(leaf));
      if (!parts.leaves.contains(leaf) || batch->is_gone(leaf))
        continue;
      changed = true;
      left.messages.push_back({leaf, batch->size_of(leaf), batch->link(leaf)});
      bodies.back() = bare[leaf] = place_in_lane(batch->message(leaf));
    }
    std::ranges::sort(left.messages, {}, &gone_message::leaf);
    return serialise_batch(batch->signer(), batch->proof(), bodies);
  }

  bytes identity(bytes_view published) {
    const auto version = identity_version::open_stored(published);
    if (!version || version->profile().empty() || !parts.leaves.contains(0))
      return {};
    auto bare = version->without_profile();
    changed = identity_version::open_stored(bare).has_value();
    left.messages = {{0, static_cast<std::uint32_t>(published.size()), version->link()}};
    return bare;
  }

  bytes operator()(const batch_content& what) { return batch_entry(batch(what.batch), what.fence); }
  bytes operator()(const identity_content& what) { return identity_entry(identity(what.published)); }
  bytes operator()(const opened_content& what) {
    return session_opened_entry({what.key, what.expires, what.token, identity(what.identity), what.invitation});
  }
  bytes operator()(const committed_content& what) {
    auto turns = what.turns;
    for (std::size_t i = 0; i < turns.size(); ++i) {
      if (!goes(i))
        continue;
      auto& turn = turns[i];
      turn.seed.raw.fill(1);
      turn.outside.clear();
      turn.reads.clear();
      turn.error = turn.trace = {};
      for (auto& timer : turn.timers)
        timer.payload.clear();
      if (turn.state && !turn.state->data.empty())
        turn.state = bot_memory{false, bytes(1)};
    }
    each_actor_part(turns, [&](std::uint16_t item, const bot_turn&, auto& part) {
      if (goes(item))
        drop_contents(part);
    });
    return bot_committed_entry(what.bot, what.epoch, turns, batch(what.batch));
  }
  bytes operator()(const std::vector<security_event>& what) {
    auto events = what;
    for (std::size_t i = 0; i < events.size(); ++i)
      if (goes(i))
        events[i].what.source.clear();
    return security_events_entry(events);
  }
  bytes operator()(file_bucket_change what) {
    if (what.what == file_bucket_change::kind::begun && goes(0))
      what.secret = {};
    return file_bucket_entry(what);
  }
  bytes operator()(push_change what) {
    if (goes(0))
      what.secret.clear();
    return push_changed_entry(what);
  }

  bytes operator()(gateway_update what) {
    for (std::size_t i = 0; i < what.puts.size(); ++i)
      if (goes(i))
        what.puts[i].value.clear();
    return gateway_updated_entry(what);
  }
};

/// A kind with personal data does not compile without an overload above.
template <personal_data personal, class Content>
bytes redact(entry_redactor& work) {
  if constexpr (personal == personal_data::none)
    return {};
  else
    return work(std::get<Content>(work.entry.what));
}

bytes redact(entry_redactor& work) {
  switch (work.entry.kind) {
#define SIGNET_ROW(kind, Member, Content, level, priority, personal, ...)                                              \
  case entry_kind::kind: return redact<personal_data::personal, Content>(work);
    SIGNET_ENTRY_KINDS(SIGNET_ROW)
#undef SIGNET_ROW
    case entry_kind::unreadable: break;
  }
  return {};
}

std::set<std::uint16_t> numbers_below(std::size_t end) {
  std::set<std::uint16_t> out;
  for (std::size_t number = 0; number < end; ++number)
    out.insert(static_cast<std::uint16_t>(number));
  return out;
}

/// Everything in the entry that can be redacted.
redacted_parts parts_in(const entry_content& entry) {
  const auto batch = batch_of(entry);
  const auto leaves = numbers_below(batch ? batch->size() : 0);
  switch (properties_of(entry.kind).personal) {
    case personal_data::none: break;
    case personal_data::messages: return {.leaves = leaves};
    case personal_data::turns:
      return {.leaves = leaves, .items = numbers_below(count_items(std::get<committed_content>(entry.what).turns))};
    case personal_data::profile: return {.leaves = numbers_below(version_of(entry) ? 1 : 0)};
    case personal_data::addresses:
      return {.items = numbers_below(std::get<std::vector<security_event>>(entry.what).size())};
    case personal_data::row_secret: return {.items = {0}};
    case personal_data::row_values: return {.items = numbers_below(std::get<gateway_update>(entry.what).puts.size())};
  }
  return {};
}

} // namespace

bytes_view bare_entry(bytes_view payload) {
  if (payload.size() < 8 || read_u32(payload.data()) != 0)
    return payload;
  return payload.first(std::min(payload.size(), 8 + 8 * std::size_t{__builtin_bswap32(read_u32(payload.data() + 4))}));
}

std::optional<redaction_trailer> trailer_of(bytes_view payload) {
  const auto raw = payload.subspan(bare_entry(payload).size());
  if (raw.size() < trailer_head_bytes)
    return std::nullopt;
  const auto* at = raw.data();
  const std::size_t messages = u16_at(at + 40), items = u16_at(at + 42);
  if (messages + items == 0 ||
      raw.size() != (trailer_head_bytes + messages * gone_message_bytes + items * gone_item_bytes + 7) / 8 * 8)
    return std::nullopt;
  redaction_trailer out{*digest::from(raw.first(32)), {}, read_u32(at + 32), read_u32(at + 36)};
  for (at += trailer_head_bytes; out.messages.size() < messages; at += gone_message_bytes) {
    out.messages.push_back({u16_at(at), read_u32(at + 2), *link::from({at + 6, 32})});
    out.by = std::max(out.by, out.leaves[u16_at(at)] = log_index{read_u64(at + 38)});
  }
  for (std::size_t i = 0; i < items; ++i, at += gone_item_bytes)
    out.by = std::max(out.by, out.items[u16_at(at)] = log_index{read_u64(at + 2)});
  return out;
}

void append(bytes& entry, const redaction_trailer& what) {
  append(entry, what.hash.view());
  append_u32(entry, what.entry_bytes);
  append_u32(entry, what.batch_bytes);
  append_u16(entry, static_cast<std::uint16_t>(what.messages.size()));
  append_u16(entry, static_cast<std::uint16_t>(what.items.size()));
  for (const auto& each : what.messages) {
    append_u16(entry, each.leaf);
    append_u32(entry, each.size_bytes);
    append(entry, each.link.view());
    append_u64(entry, value(what.leaves.at(each.leaf)));
  }
  for (const auto& [item, by] : what.items) {
    append_u16(entry, item);
    append_u64(entry, value(by));
  }
  entry.resize((entry.size() + 7) / 8 * 8);
}

std::optional<bytes> redact_entry(bytes_view aligned, const digest& hash, log_index by, redacted_parts& parts) {
  const auto entry = read_entry(aligned);
  if (!entry)
    return std::nullopt;
  entry_redactor work{
      *entry, parts, entry->left.value_or(redaction_trailer{hash, by, static_cast<std::uint32_t>(aligned.size())}), by};
  auto out = redact(work);
  if (!work.changed || !set_entry_time(out, entry->time))
    return std::nullopt;
  for (const auto& each : work.left.messages)
    work.left.leaves.emplace(each.leaf, by);
  append(out, work.left);
  return out;
}

bytes fully_redacted(bytes_view payload, const digest& hash, log_index as_of) {
  const aligned_bytes whole{payload};
  auto parts = parts_in(read_entry(whole.view()).value_or(entry_content{}));
  auto redacted = parts.empty() ? std::nullopt : redact_entry(whole.view(), hash, {}, parts);
  auto out = redacted ? std::move(*redacted) : to_bytes(payload);
  if (auto left = trailer_of(out)) {
    for (auto* gone : {&left->leaves, &left->items})
      for (auto& [part, by] : *gone)
        by = by > as_of ? log_index{} : by;
    out.resize(bare_entry(out).size());
    append(out, *left);
  }
  return out;
}

} // namespace signet
