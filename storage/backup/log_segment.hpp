#pragma once
// The segments of a continuous backup. A segment holds the log records after one index, and the files that they have
// stored. It ends only where none of its records is redacted by a later entry, so a restore can stop there.
//
//   log/CLUSTER-LINEAGE-AFTER-START-RANDOM-N.log              records
//   log/CLUSTER-LINEAGE-AFTER-START-RANDOM-N.files            files
//   log/CLUSTER-LINEAGE-AFTER-START-RANDOM-N-LAST-TIME.end    the last records; written last
//
// CLUSTER and LINEAGE are 16 hexadecimal digits of hashes (bucket_claim.hpp), so no history overwrites another. The
// other fields are decimal. N counts the objects of the segment from 0. TIME is that of the record LAST, in ms.
//
//   object  = encrypted document (encrypted_document.hpp) of the kind "signet-log"
//   content = size u32 ‖ manifest ‖ parts, both as in backup_archive.hpp, but without the hashes of the parts
//
// The last object has a part `rows` if the snapshot has moved: see export_deleted_hashes().

#include "storage/backup/backup_archive.hpp"
#include "storage/backup/backup_target.hpp"
#include "storage/backup/encrypted_document.hpp"

namespace signet::storage {

struct log_segment {
  log_index after{}, last{};
  wall_ms time{};
  std::vector<std::string> log_objects{}, file_objects{}; ///< in order
};

/// The start of the names of a new segment's objects. Append "N.log", "N.files" or "N-LAST-TIME.end".
std::string new_segment_prefix(const backup_manifest& of, log_index after, wall_ms now);

struct segment_chain {
  std::vector<log_segment> segments{}; ///< each continues the one before, and may overlap it
  bool has_gap = false;                ///< later segments exist, but none continues these
  log_segment newest_before{};         ///< of those that end within the backup
};
/// The complete segments that continue this backup in its history.
result<segment_chain> find_segment_chain(const backup_target& in, const backup_manifest& backup);
/// Deletes the objects of all of this cluster's histories that were begun before `time`.
status delete_segments_before(const backup_target& in, const cluster_id& cluster, wall_ms time);

using segment_parts = std::vector<std::pair<backup_part_kind, bytes_view>>;
/// It reuses its buffers, because new memory for each object costs more than the encryption.
class segment_encoder {
public:
  /// The result is valid until the next call.
  bytes_view encode(backup_manifest manifest, const segment_parts& parts, const data_key& key, const std::string& lock);

private:
  bytes content_, object_;
};

/// An object that has been read and authenticated.
struct segment_object {
  backup_manifest manifest;
  secret_bytes content;
  segment_parts parts; ///< views of `content`
};
result<segment_object> read_segment_object(const backup_target& from, const std::string& name,
                                           const document_unlocker& unlock);

} // namespace signet::storage
