#pragma once
// BACKUP ARCHIVE: the event log up to one index in one file, and what it takes to know that it is whole.
//
// The log and its snapshot are all there is to keep: views are computed from them. Records never change, so they can be read from a running node a
// few MiB at a time, and all of them together are the state at one index.
//
// Grammar (integers big-endian; hash: BLAKE2b-256, label "backup"):
//   archive  = version ‖ parts ‖ manifest ‖ size of the manifest u32 ‖ hash of the manifest 32
//   version  = "signet-backup-1\n": in the clear | "signet-backup-2\n": locked
//   part     = as many bytes as the manifest says of it, and of the hash that it says
//   log      = records { size u32 ‖ value }: the values of table log (storage/log/event_log.hpp), from behind the snapshot on, over all parts
//   rows     = of the snapshot (storage/snapshot/chunks.hpp), before the log
//   tree     = only in files of `signet archive`, which hold nothing else: archive.hpp
//   files    = behind the log: file_upkeep.hpp
//   keys     = secrets of the node (storage/setup/kept_keys.hpp); only in a locked archive
//   manifest = JSON, see backup_manifest. `signet backups FILE` shows it
// The manifest stands last because it names the hashes of what is in front of it: an archive that broke off has none.
//
// In a locked archive every part is a box (messages/envelope/data_key.hpp) of what it would be, about "backup part " ‖ its number from 0
// on, under a key of this archive alone; the manifest holds that key's lock. It stands in the clear itself, so that anybody can tell whose
// backup this is and how far it goes: it names nodes, hashes and times, and nothing that people have said.

#include "messages/util/descriptor.hpp"
#include "messages/entries/retention_command.hpp"
#include "messages/envelope/operator_key.hpp"
#include "storage/backup/backup_scope.hpp"
#include "storage/raft/types.hpp"
#include "storage/tables/tables.hpp"

#include <filesystem>
#include <functional>

namespace signet::storage {

enum class backup_part_kind : std::uint8_t { log, keys, rows, tree, files };
struct backup_part {
  backup_part_kind kind = backup_part_kind::log;
  std::uint64_t size_bytes = 0;
  digest hash;
  bool operator==(const backup_part&) const = default;
};
/// What reading one takes in memory. A record alone has about 1 MiB at most.
inline constexpr std::uint64_t backup_part_bytes_max = 64U << 20;

struct backup_manifest {
  std::string written_by;       ///< version of signet
  format_row store;             ///< of the store whose log it is
  cluster_id cluster;
  std::string node;             ///< from whose store it was taken
  wall_ms time{};               ///< when it was begun
  log_index index{};            ///< of the last record
  digest head;                  ///< hash of that record, and so of the whole log
  signet::term term{};          ///< of that record
  log_index applied{};          ///< what the node had applied: `index`, or less if it was stopped with entries behind
  digest state_hash;            ///< of its views then
  raft::configuration members;  ///< likewise
  snapshot_mark base_snapshot;     ///< of the log; none in an archive
  bool encrypted_store = false; ///< whether the node's own disk was encrypted
  std::uint64_t files_missing = 0;  ///< that it should hold, and its node did not have
  std::string lock;             ///< of the key of the parts; empty: they are in the clear
  std::vector<backup_part> parts;
  std::optional<backup_scope> stated_scope{};
  // Stored data: manifests up to 0.3.0 lack the following fields, which then have their defaults.
  digest lineage{};             ///< changed by every restore (bucket_claim.hpp)
  wall_ms restored{};           ///< the time of the newest restore in its log, or 0
  retention_ttls retention{};   ///< the rules at `applied`
  bool operator==(const backup_manifest&) const = default;

  std::uint64_t size_bytes(backup_part_kind kind) const;
  bool holds_keys() const { return stated_scope ? stated_scope->keys : size_bytes(backup_part_kind::keys) > 0; }  ///< of its node
  backup_scope scope() const { return stated_scope.value_or(backup_scope{size_bytes(backup_part_kind::files) > 0, holds_keys(), holds_keys()}); }
};
std::string to_text(const backup_manifest& what);
/// malformed: names the field. wrong_format: a newer version of the archive or of the store. Fields that are not known are passed over.
result<backup_manifest> read_backup_manifest(std::string_view text);

/// The newest entry that has redacted this record; 0: none.
log_index redacted_by(const log_record& record);
/// The record goes behind `part`.
void append_to_log_part(bytes& part, const log_record& record);
/// Calls visit(record) for each, until it says false; then, or when the part ends within a record or holds none: false.
bool read_log_part(bytes_view part, const std::function<bool(const log_record&)>& visit);

/// Where a backup or an archive is written. Nothing is visible there before finish().
class backup_sink {
public:
  virtual ~backup_sink() = default;
  virtual status add(backup_part_kind kind, bytes_view content) = 0;
  /// If so, no part holds more than one file, and such parts are added only within add_file().
  virtual bool stores_files_separately() const { return false; }
  /// Calls `add_parts` unless the sink has this file already. That returns whether the whole file could be read.
  virtual status add_file(const digest&, const std::function<result<bool>()>& add_parts) { return add_parts().transform([](bool) {}); }
  /// `manifest` gets its parts here.
  virtual status finish(backup_manifest& manifest) = 0;
};

/// Writes FILE.partial, and gives it its name when it is whole and synced. Without finish() nothing is left behind, but by a kill.
class backup_writer final : public backup_sink {
public:
  /// already_exists; locked (another backup writes there); io, disk_full: with the file's name and what to do. `locked_with`: null: in
  /// the clear; errors of operator_key::lock.
  static result<backup_writer> create(const std::filesystem::path& file, const operator_key* locked_with = nullptr);
  backup_writer(backup_writer&& other) noexcept;
  backup_writer& operator=(backup_writer&&) = delete;
  ~backup_writer() override;

  /// Synced when it returns: what waits to be written stays little, so that the node's own syncs do not wait for it.
  status add(backup_part_kind kind, bytes_view content) override;
  status finish(backup_manifest& manifest) override;

private:
  backup_writer() = default;
  status write(bytes_view content);

  std::filesystem::path file_, partial_;
  descriptor out_;
  std::vector<backup_part> parts_;
  std::optional<data_key> key_;
  std::string lock_;
};

class backup_reader {
public:
  /// Reads the manifest. not_found, io; malformed (no archive, or cut short), corrupt, wrong_format.
  static result<backup_reader> open(const std::filesystem::path& file);
  /// `read_part` verifies and decrypts a part, so this reader needs no unlock().
  static backup_reader of_remote(backup_manifest manifest, std::function<result<bytes>(std::size_t)> read_part);
  bool is_remote() const { return read_remote_ != nullptr; }
  const backup_manifest& manifest() const { return manifest_; }
  bool locked() const { return !manifest_.lock.empty(); }
  /// For locked ones, before read(). Errors of operator_key::unlock.
  status unlock(const operator_key& with);
  /// The part at this place of manifest().parts. corrupt: it is not what the manifest says. configuration: it is locked.
  result<bytes> read(std::size_t part) const;

private:
  backup_reader() = default;
  std::filesystem::path file_;
  descriptor in_;
  backup_manifest manifest_;
  std::vector<std::uint64_t> offsets_;
  std::function<result<bytes>(std::size_t)> read_remote_;
  std::optional<data_key> key_;
};

} // namespace signet::storage
