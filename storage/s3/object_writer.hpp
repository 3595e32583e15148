#pragma once
// Streams one object of unknown length. A small one is a single PUT, and a larger one is a multipart upload, in which
// one part is sent by another thread while the caller fills the next.

#include "storage/s3/client.hpp"

#include <future>

namespace signet::storage::s3 {

/// A client for cleaning up after a failure or an interruption. It tries once, and briefly.
client client_for_cleanup(const client& failed);

/// All parts of an upload except the last have this size, because R2 refuses unequal ones.
std::size_t part_bytes_for(std::uint64_t expected_bytes);

class object_writer {
public:
  /// `bucket` outlives the writer, and must not be used otherwise between write() and finish().
  object_writer(client& bucket, std::string name, std::uint64_t expected_bytes = 0)
      : bucket_{bucket}, upload_{std::move(name), {}}, part_bytes_{part_bytes_for(expected_bytes)} {}
  object_writer(const object_writer&) = delete;
  /// Aborts an unfinished upload, whose parts would be billed.
  ~object_writer();

  /// After an error, the writer can only be destroyed.
  status write(bytes_view content);
  /// The object exists once this has succeeded, and not before it is called.
  status finish();

private:
  status send_part();
  status wait_for_part();

  client& bucket_;
  unfinished_upload upload_;
  const std::size_t part_bytes_;
  bytes filling_, sending_;
  std::future<result<std::string>> sent_;
  std::vector<std::string> etags_;
  std::uint64_t size_bytes_ = 0;
};

} // namespace signet::storage::s3
