#include "storage/file_bucket/object_format.hpp"

#include "storage/s3/object_writer.hpp"

#include <charconv>

namespace signet::storage {
namespace {

constexpr std::size_t object_name_digits = 32;

file_name layout_of(const file_object& object) { return {{}, {}, object.row.size_bytes}; }

data_key key_of(const file_object& object) {
  return data_key::from_bytes(hash(label::derived_key, {object.secret.view(), as_bytes("file object key")}).raw);
}

/// Where a segment starts in the object; of segments_of(): the object's end.
std::uint64_t segment_offset(const file_object& object, std::uint32_t segment) {
  const auto layout = layout_of(object);
  return layout.offset_of(std::min(layout.blocks(), segment * segment_blocks)) +
         std::uint64_t{segment} * data_key::box_overhead;
}

std::string origin_text(const object_origin& origin) {
  return "-" + std::to_string(origin.epoch) + "-" + to_string(origin.begun);
}

} // namespace

std::string name_of(const file_object& object) {
  return std::string{file_objects_directory} + object.row.name.hex().substr(0, object_name_digits) +
         origin_text({object.row.epoch, object.key.begun});
}

std::uint32_t segments_of(const file_object& object) {
  return static_cast<std::uint32_t>(count_chunks(layout_of(object).blocks(), segment_blocks));
}

std::uint64_t stored_bytes_of(const file_object& object) { return segment_offset(object, segments_of(object)); }

std::optional<object_origin> parse_object_name(std::string_view name) {
  const auto origin_at = file_objects_directory.size() + object_name_digits;
  if (!name.starts_with(file_objects_directory) || name.size() <= origin_at ||
      !from_hex(name.substr(file_objects_directory.size(), object_name_digits)))
    return std::nullopt;
  const auto number_after = [&](std::size_t dash) {
    std::uint64_t number = 0;
    std::from_chars(name.data() + dash + 1, name.data() + name.size(), number);
    return number;
  };
  const object_origin out{number_after(origin_at), log_index{number_after(name.rfind('-'))}};
  return name.substr(origin_at) == origin_text(out) ? std::optional{out} : std::nullopt;
}

status write_object(s3::client& bucket, const file_object& object, copy_check& from) {
  static_assert(segment_blocks % piece_blocks_max == 0);
  const auto key = key_of(object);
  s3::object_writer out{bucket, name_of(object)};
  bytes blocks;
  for (std::uint32_t segment = 0; !from.is_done();) {
    const auto piece = from.read_next();
    if (!piece)
      return fail(ec::wrong_hash, render(piece.error()));
    append(blocks, piece->blocks);
    if (!from.is_done() && from.checked_blocks() % segment_blocks != 0)
      continue;
    if (auto written = out.write(key.encrypt(big_endian(segment++), blocks, system_random())); !written)
      return written;
    blocks.clear();
  }
  return out.finish();
}

result<bytes> read_segments(s3::client& bucket, const file_object& object, std::uint32_t first, std::uint32_t count) {
  const auto start = segment_offset(object, first);
  const auto boxes = bucket.get_range(name_of(object), start, segment_offset(object, first + count) - start);
  if (!boxes)
    return boxes;
  const auto key = key_of(object);
  bytes blocks(boxes->size() - count * data_key::box_overhead);
  auto* into = blocks.data();
  for (auto segment = first; segment < first + count; ++segment) {
    const auto at = segment_offset(object, segment);
    const auto box = bytes_view{*boxes}.subspan(at - start, segment_offset(object, segment + 1) - at);
    if (!key.decrypt(big_endian(segment), box, into))
      return fail(ec::corrupt, bucket.where().url_of(name_of(object)) + " has been modified");
    into += box.size() - data_key::box_overhead;
  }
  return blocks;
}

status delete_object(s3::client& bucket, const file_object& object) {
  const auto name = name_of(object);
  if (auto purged = bucket.purge(name); !purged || stored_bytes_of(object) <= small_object_bytes_max)
    return purged;
  const auto unfinished = bucket.list_uploads(name);
  if (!unfinished)
    return std::unexpected(unfinished.error());
  for (const auto& each : *unfinished)
    if (auto aborted = each.name == name ? bucket.abort_upload(each) : status{}; !aborted)
      return aborted;
  return {};
}

} // namespace signet::storage
