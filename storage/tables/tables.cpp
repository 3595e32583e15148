#include "storage/tables/tables.hpp"

#include "messages/entries/redaction.hpp"
#include "messages/envelope/labels.hpp"
#include "storage/tables/row_codec.hpp"

#include <algorithm>

namespace signet::storage {

// ---- bytes of keys and values
// ----------------------------------------------------------------------------------------

void key_bytes::raw(bytes_view x) {
  if (x.size() > raw_.size() - size_)
    throw storage_failure(ec::internal, "a key that is longer than any table allows");
  std::copy(x.begin(), x.end(), raw_.begin() + static_cast<std::ptrdiff_t>(size_));
  size_ += x.size();
}
void key_bytes::u16(std::uint16_t x) {
  const std::uint8_t big_endian[] = {static_cast<std::uint8_t>(x >> 8), static_cast<std::uint8_t>(x)};
  raw(big_endian);
}
void key_bytes::u32(std::uint32_t x) {
  u16(static_cast<std::uint16_t>(x >> 16));
  u16(static_cast<std::uint16_t>(x));
}
void key_bytes::u64(std::uint64_t x) {
  u32(static_cast<std::uint32_t>(x >> 32));
  u32(static_cast<std::uint32_t>(x));
}

void leaf_list::add(std::uint16_t leaf) {
  ++size_;
  if (!ranges_.empty() && ranges_.back().first + ranges_.back().count == leaf)
    ++ranges_.back().count;
  else
    ranges_.push_back({leaf, 1});
}
std::uint16_t leaf_list::at(std::size_t i) const {
  for (const auto& range : ranges_) {
    if (i < range.count)
      return static_cast<std::uint16_t>(range.first + i);
    i -= range.count;
  }
  throw storage_failure(ec::internal, "a leaf beyond the end of its run");
}
void leaf_list::encode(bytes& out) const {
  append_u16(out, static_cast<std::uint16_t>(ranges_.size()));
  for (const auto& range : ranges_) {
    append_u16(out, range.first);
    append_u16(out, range.count);
  }
}
std::optional<leaf_list> leaf_list::decode(bytes_view raw) {
  reader in{raw};
  leaf_list out;
  std::size_t end = 0;
  for (auto left = in.u16(); left > 0; --left) {
    leaf_range range{in.u16(), in.u16()};
    // Rising, not touching (touching ranges would have been one), not beyond what a leaf number can say.
    if (!in.good() || range.count == 0 || range.first + range.count > 0x10000 ||
        (!out.ranges_.empty() && range.first <= end))
      return std::nullopt;
    end = static_cast<std::size_t>(range.first) + range.count;
    out.size_ += range.count;
    out.ranges_.push_back(range);
  }
  return whole(in, std::move(out));
}

// ---- keys
// ------------------------------------------------------------------------------------------------------------

static bool is_client_id(std::string_view id) { return !id.empty() && id.size() <= client_id_bytes_max; }

SIGNET_KEY(name_key, !row.name.empty() && row.name.size() <= 64)

void log_key::encode(key_bytes& out) const {
  out.u16(log_group);
  out.u64(value(index));
}
std::optional<log_key> log_key::decode(bytes_view raw) {
  reader in{raw};
  if (in.u16() != log_group)
    return std::nullopt;
  log_key out{in.as<log_index>()};
  return whole(in, std::move(out));
}

SIGNET_KEY(identity_version_key)
SIGNET_KEY(lane_run_key)
SIGNET_KEY(inbox_run_key)
SIGNET_KEY(session_row_key, is_client_id(row.client_id))
SIGNET_KEY(session_end_key, is_client_id(row.session.client_id))
SIGNET_KEY(nonce_key)
SIGNET_KEY(nonce_end_key)
SIGNET_KEY(cursor_key)
SIGNET_KEY(event_key)
SIGNET_KEY(fork_key)

// ---- values
// ----------------------------------------------------------------------------------------------------------

template <>
inline constexpr bool ends_open<event_row> = false;
static_assert(sizeof(key_purpose) == 1);

/// One behind the other, to the end.
template <>
struct own_field<std::vector<peer::store_id>> {
  static void write(bytes& out, const std::vector<peer::store_id>& what) {
    for (const auto& each : what)
      append(out, each.view());
  }
  static void read(reader& in, std::vector<peer::store_id>& what) {
    while (in.good() && !in.done())
      what.push_back(in.as<peer::store_id>());
  }
};

template <>
struct own_field<std::vector<pruned_run>> {
  static void write(bytes& out, const std::vector<pruned_run>& what) {
    for (const auto& each : what)
      codec::write(out, each, false);
  }
  static void read(reader& in, std::vector<pruned_run>& what) {
    while (in.good() && !in.done()) {
      codec::read(in, what.emplace_back(), false);
      in.insist(what.back().count > 0);
    }
  }
};

SIGNET_VALUE(log_record)
digest record_hash(log_index index, const log_record& record) {
  if (const auto left = record.type == 1 ? trailer_of(record.payload) : std::nullopt)
    return left->hash;
  bytes head;
  head.reserve(8 + 8 + 1 + 32);
  append_u64(head, value(index));
  append_u64(head, value(record.term));
  head.push_back(record.type);
  append(head, record.previous.view());
  return hash(label::log_record, {head, record.payload});
}

SIGNET_VALUE(format_row)
SIGNET_VALUE(applied_row)
SIGNET_VALUE(identity_row)
SIGNET_VALUE(identity_version_row)
SIGNET_VALUE(key_row, row.purpose <= key_purpose::encrypt)
SIGNET_VALUE(link_row)
SIGNET_VALUE(lane_run)
SIGNET_VALUE(inbox_run)
SIGNET_VALUE(session_row)
SIGNET_VALUE(nonce_row)
SIGNET_VALUE(cursor_row)
SIGNET_VALUE(event_row)
SIGNET_VALUE(counter_row)
SIGNET_VALUE(fork_row)
SIGNET_VALUE(member_seen_row, row.older_stores.size() <= older_stores_max)
SIGNET_VALUE(watcher_row)

// ---- the tables
// ------------------------------------------------------------------------------------------------------

template <class... Tables>
static constexpr std::array<stored_table, sizeof...(Tables)> definitions_of(table_list<Tables...>) {
  return {Tables::ref...};
}
template <class... Tables>
static constexpr std::array<table_ref, sizeof...(Tables)> references_of(table_list<Tables...>) {
  return {Tables::ref...};
}

static constexpr auto table_definitions = definitions_of(table::every{});
static_assert(
    [] {
      for (std::size_t i = 0; i < table_definitions.size(); ++i)
        if (table_definitions[i].slot != i)
          return false;
      return true;
    }(),
    "a table's slot is its place in table::every");

std::span<const table_ref> all_tables() {
  static constexpr auto all = references_of(table::every{});
  return all;
}

bool is_replicated(table_ref where) { return table_definitions[where.slot].replicated; }

namespace detail {
void throw_undecodable(table_ref where, bytes_view key) {
  throw storage_failure(ec::corrupt, "table " + std::string{where.name} + ", key " + to_hex(key) +
                                         ": the row does not match the format of its table; run: signet verify DATA");
}
bytes& value_buffer() {
  thread_local bytes buffer;
  buffer.clear();
  return buffer;
}
} // namespace detail

} // namespace signet::storage
