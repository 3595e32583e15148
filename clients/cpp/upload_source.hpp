#pragma once
// The blocks of a local file, as they are uploaded. The file is read twice, because its root hash is sent first, but
// it is hashed only once.
//
// A private chunk that has changed since then must not be sent, because it would reuse its key and nonce. Encrypting
// it again yields its authentication tag, which shows the change at no cost. A plaintext chunk that has changed is
// sent, and the node refuses it, because the node checks every block against its hash.

#include "clients/cpp/attachment_metadata.hpp"
#include "messages/util/descriptor.hpp"

#include <memory>

namespace signet::client_core {

/// wrong_hash, with advice for the user.
std::unexpected<error> file_has_changed();

class upload_source {
public:
  /// Hashes the file. It must stay open as long as the result is used.
  static result<upload_source> make(const descriptor& file, const attachment_metadata& metadata);

  const file_name& name() const { return tree_.name(); }
  /// Blocks of name(). wrong_hash: a private file has changed since it was hashed.
  result<bytes> read(std::uint32_t first, std::uint32_t count) const;

private:
  using chunk_tags = std::vector<std::array<std::uint8_t, chunk_bytes - private_chunk_bytes>>;

  upload_source(const descriptor& file, attachment_metadata metadata, file_tree tree, std::shared_ptr<chunk_tags> tags);
  result<bytes> read_chunks(std::uint32_t first, std::uint32_t count) const;

  const descriptor* file_;
  attachment_metadata metadata_;
  file_tree tree_;
  std::shared_ptr<chunk_tags> tags_; // empty for a plaintext file
};

} // namespace signet::client_core
