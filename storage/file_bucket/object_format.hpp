#pragma once
// One file as one object.
//
//   files/NAME-EPOCH-INDEX = segments, each a box (messages/envelope/data_key.hpp) of 60 blocks of the file, about
//                            the segment's number
//
// NAME is random, the key is derived from the object's secret, and INDEX is that of the entry that began the upload.
// Blocks are checked against their hashes before they are encrypted, so an authentic segment needs no other check.

#include "storage/files/inventory.hpp"
#include "storage/s3/client.hpp"
#include "storage/views/file_bucket.hpp"

namespace signet::storage {

inline constexpr std::string_view file_objects_directory = "files/";
inline constexpr std::uint32_t segment_blocks = 60;
/// Larger objects need a multipart upload.
inline constexpr std::uint64_t small_object_bytes_max = 8 << 20;

std::string name_of(const file_object& object);
std::uint64_t stored_bytes_of(const file_object& object);
std::uint32_t segments_of(const file_object& object);

struct object_origin {
  std::uint64_t epoch = 0;
  log_index begun{};
};
/// Nothing: name_of() has not made this name.
std::optional<object_origin> parse_object_name(std::string_view name);

/// wrong_hash: the local copy cannot be read. All other errors are those of the bucket.
status write_object(s3::client& bucket, const file_object& object, copy_check& from);
/// The blocks of these segments, with one request. corrupt: they are not what was written.
result<bytes> read_segments(s3::client& bucket, const file_object& object, std::uint32_t first, std::uint32_t count);
/// Whether an error of read_segments() is the object's rather than the server's.
inline bool is_object_damage(const error& why) { return why.code == ec::not_found || why.code == ec::corrupt; }
/// Deletes all versions, and the parts of an unfinished upload.
status delete_object(s3::client& bucket, const file_object& object);

} // namespace signet::storage
