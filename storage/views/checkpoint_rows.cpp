#include "storage/views/checkpoint_rows.hpp"

#include "storage/tables/row_reader.hpp"

#include <cassert>
#include <charconv>

namespace signet::storage {
namespace {

constexpr std::size_t checkpoint_turn_digits = 16, checkpoint_sequence_digits = 8;
static_assert(bot_outside_bytes_max + bot_error_bytes_max + 64 <= actor_content_bytes_max);

bot_row_change start_checkpoint_row(const checkpoint_row& what, std::uint64_t owner, std::size_t part) {
  bytes place, head;
  append_u64(place, what.turn);
  append_u32(place, static_cast<std::uint32_t>(what.sequence + part));
  append_u64(head, value(what.now));
  append(head, what.seed.view());
  head.push_back(what.is_given_up ? 1 : 0);
  head.push_back(what.pause ? 1 : 0);
  append_field(head, as_bytes(what.error));
  return {checkpoint_prefix(owner) + to_hex(place), {}, {false, std::move(head)}};
}

} // namespace

std::vector<bot_row_change> encode_checkpoint(const checkpoint_row& what, std::uint64_t owner, const permalink& about) {
  std::vector out{start_checkpoint_row(what, owner, 0)};
  for (const auto& result : what.results) {
    assert(result.answer.size() <= UINT16_MAX);
    bytes fields;
    append_field(fields, as_bytes(result.name));
    append_field(fields, result.answer);
    if (out.back().value.data.size() + fields.size() > actor_content_bytes_max)
      out.push_back(start_checkpoint_row(what, owner, out.size()));
    append(out.back().value.data, fields);
  }
  for (auto& row : out)
    row.about = about;
  return out;
}

std::optional<checkpoint_row> decode_checkpoint(const bot_row_change& row) {
  const auto prefix_size = checkpoint_prefix(0).size();
  if (!is_checkpoint_key(row.key) ||
      row.key.size() != prefix_size + checkpoint_turn_digits + checkpoint_sequence_digits)
    return std::nullopt;
  reader in{row.value.data};
  checkpoint_row out{0, 0, in.as<wall_ms>(), in.as<digest>(), in.flag(), in.flag(), text_field(in)};
  const auto* sequence = row.key.data() + prefix_size + checkpoint_turn_digits;
  std::from_chars(row.key.data() + prefix_size, sequence, out.turn, 16);
  std::from_chars(sequence, sequence + checkpoint_sequence_digits, out.sequence, 16);
  while (in.good() && !in.done())
    out.results.push_back({text_field(in), to_bytes(in.raw(in.u16()))});
  return in.good() ? std::optional{std::move(out)} : std::nullopt;
}

} // namespace signet::storage
