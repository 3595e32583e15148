#pragma once
// Backups and archives in a bucket: the names of their objects, and their manifests. Decision 0035 gives the reasons.
//
//   backups/RUN.backup, backups/RUN-incomplete.backup, archives/RUN.archive    a manifest, written last
//   data/RUN/N      the parts of one file, or all other parts of the run (backup_archive.hpp)
//   pending/RUN     an empty marker, while the run writes or deletes
//   RUN = sequence number (8 digits) ‖ "-" ‖ 20261226T175000Z ‖ "-" ‖ 16 random hexadecimal digits
//
//   manifest = "signet-bucket-1\n" ‖ size u32 ‖ header ‖ box ‖ hash of all that 32
//   header   = JSON: lock, epoch, index, record, objects, scope. Cleanup reads it without a key
//   box      = of size u32 ‖ backup_manifest ‖ for each object { key 32 ‖ file id 32 ‖ parts u32 }, under the key
//              in the lock, about the manifest's name ‖ header
//   object   = its parts, each a box under the object's key, about its name ‖ " " ‖ the part's number in it

#include "storage/backup/backup_archive.hpp"
#include "storage/s3/ownership.hpp"

namespace signet::storage {

enum class bucket_series : std::uint8_t { backups, archives };

/// What the name of a manifest says.
struct bucket_entry {
  std::string name, run;
  bool is_complete = true;
};

std::string new_run_name(std::uint64_t sequence, wall_ms start);
bool is_run_name(std::string_view text);
std::uint64_t sequence_of(std::string_view run);
/// Rounded down to a second.
wall_ms start_of(std::string_view run);
std::string directory_of(bucket_series series);
bucket_entry entry_of(bucket_series series, const std::string& run, bool is_complete);
/// Nothing: it is not the name of a manifest.
std::optional<bucket_entry> parse_entry(std::string_view name);
/// Oldest first, by sequence number and never by a clock.
result<std::vector<bucket_entry>> list_entries(s3::client& bucket, bucket_series series);

struct bucket_object {
  std::string name;
  std::array<std::uint8_t, data_key::size> key{};
  digest file{};                    ///< zero: it holds the parts that are not of a file
  std::vector<backup_part> parts{}; ///< without hashes, because each box is authenticated

  std::uint64_t size_bytes() const;
  std::string about_part(std::size_t number) const { return name + " " + std::to_string(number); }
};

struct bucket_header {
  std::string lock;
  std::uint64_t epoch = 0; ///< of the owner that wrote it
  s3::log_anchor anchor;
  std::vector<std::string> objects{};
  std::optional<backup_scope> scope{};
};

struct bucket_contents {
  backup_manifest manifest; ///< its parts are those of the objects, in order
  std::vector<bucket_object> objects;
};

/// `header` gets its objects and its scope from `contents`.
bytes encode_manifest(const std::string& name, bucket_header header, const bucket_contents& contents,
                      const data_key& key);

/// A manifest as it was downloaded.
class stored_manifest {
public:
  /// corrupt, wrong_format, and the errors of the client.
  static result<stored_manifest> fetch(s3::client& bucket, const std::string& name, const std::string& version = {});
  /// `url` names the manifest in errors: corrupt, wrong_format.
  static result<stored_manifest> decode(bytes_view whole, const std::string& name, std::string url);
  /// It is free of accidental damage, but only decrypt() authenticates it.
  const bucket_header& header() const { return header_; }
  /// configuration: it has another key. corrupt: it was modified or renamed. wrong_format.
  result<bucket_contents> decrypt(const operator_key& with) const;
  /// Stored data: a manifest of 0.3.0 does not state it. If `with` cannot decrypt that, the result is `otherwise`.
  backup_scope scope(const operator_key& with, const backup_scope& otherwise) const;

private:
  std::string url_;
  bucket_header header_;
  bytes about_, box_;
};

} // namespace signet::storage
