#include "clients/cpp/upload_source.hpp"

#include "messages/util/file_io.hpp"

namespace signet::client_core {
namespace {

result<bytes> read_plain_chunks(const descriptor& file, const attachment_metadata& metadata, std::uint32_t first,
                                std::uint32_t count) {
  const std::uint64_t each = metadata.plain_chunk_bytes(), at = first * each;
  return read_exactly(file, at, std::min(count * each, metadata.size_bytes - at));
}

result<bytes> read_stored_chunk(const descriptor& file, const attachment_metadata& metadata, std::uint32_t chunk) {
  return read_plain_chunks(file, metadata, chunk, 1).transform([&](bytes plain) {
    return metadata.lock(chunk, std::move(plain));
  });
}

bytes_view tag_of_chunk(bytes_view encrypted) { return encrypted.last(chunk_bytes - private_chunk_bytes); }

} // namespace

std::unexpected<error> file_has_changed() {
  return fail(ec::wrong_hash, "the file has changed while it was sent; send it again");
}

upload_source::upload_source(const descriptor& file, attachment_metadata metadata, file_tree tree,
                             std::shared_ptr<chunk_tags> tags)
    : file_{&file}, metadata_{std::move(metadata)}, tree_{std::move(tree)}, tags_{std::move(tags)} {}

result<upload_source> upload_source::make(const descriptor& file, const attachment_metadata& metadata) {
  const auto tags = std::make_shared<chunk_tags>(metadata.key.is_zero() ? 0 : metadata.stored().chunks());
  const auto read_and_keep_tag = [&file, metadata, tags](std::uint32_t chunk) {
    auto stored = read_stored_chunk(file, metadata, chunk);
    if (stored && !tags->empty())
      std::ranges::copy(tag_of_chunk(*stored), tags->at(chunk).begin());
    return stored;
  };
  return file_tree::make(metadata.owner, metadata.stored().size_bytes, read_and_keep_tag)
      .transform([&](file_tree tree) {
        return upload_source{file, metadata, std::move(tree), tags};
      });
}

result<bytes> upload_source::read_chunks(std::uint32_t first, std::uint32_t count) const {
  if (tags_->empty())
    return read_plain_chunks(*file_, metadata_, first, count);
  bytes out;
  out.reserve(std::size_t{count} * chunk_bytes);
  for (auto chunk = first; chunk < first + count; ++chunk) {
    auto encrypted = read_stored_chunk(*file_, metadata_, chunk);
    if (!encrypted)
      return encrypted;
    if (!std::ranges::equal(tag_of_chunk(*encrypted), tags_->at(chunk)))
      return file_has_changed();
    append(out, *encrypted);
  }
  return out;
}

result<bytes> upload_source::read(std::uint32_t first, std::uint32_t count) const {
  bytes out;
  for (auto at = first, end = first + count; at < end;) {
    const auto in_a_row = is_chunk(at) ? std::min(end - at, page_chunks - chunk_of(at) % page_chunks) : 1;
    auto blocks = is_chunk(at) ? read_chunks(chunk_of(at), in_a_row) : tree_.read(at, 1);
    if (!blocks || in_a_row == count)
      return blocks;
    append(out, *blocks);
    at += in_a_row;
  }
  return out;
}

} // namespace signet::client_core
