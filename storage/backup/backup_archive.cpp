#include "storage/backup/backup_archive.hpp"

#include "messages/entries/redaction.hpp"
#include "messages/envelope/labels.hpp"
#include "messages/util/json_fields.hpp"
#include "messages/util/json_input.hpp"
#include "messages/util/sync_directory.hpp"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

namespace signet::storage {
namespace {

namespace fs = std::filesystem;
using json_fields::get;
using nlohmann::ordered_json;
using json_fields::number;
using json_fields::read;
using json_fields::text;
using json_fields::wrong_field;

constexpr std::string_view magic = "signet-backup-1\n", magic_of_locked = "signet-backup-2\n";
static_assert(magic.size() == magic_of_locked.size());
constexpr std::size_t footer_bytes = 4 + digest::size;
/// A TiB of log needs 30 MiB.
constexpr std::uint32_t manifest_bytes_max = 1U << 30;

// ---- the manifest ----------------------------------------------------------------------------------------------------

constexpr std::array<std::string_view, 5> part_names{"log", "keys", "rows", "tree", "files"};
constexpr std::string_view name(backup_part_kind kind) { return part_names.at(static_cast<std::size_t>(kind)); }

std::string about_part(std::size_t number) { return "backup part " + std::to_string(number); }

const ordered_json& list(const ordered_json& from, const char* name) {
  const auto& found = get(from, name);
  if (!found.is_array() || !std::all_of(found.begin(), found.end(), [](const ordered_json& each) { return each.is_object(); }))
    throw wrong_field{name};
  return found;
}

backup_manifest manifest_of(const ordered_json& from) {
  backup_manifest out;
  out.written_by = text(from, "signet");
  out.store = {static_cast<std::uint32_t>(number(from, "store_format", UINT32_MAX)),
               static_cast<std::uint32_t>(number(from, "store_min_reader", UINT32_MAX))};
  read(from, "cluster", out.cluster);
  out.node = text(from, "node");
  for (const auto& each : list(from, "members"))
    out.members.push_back({raft::server_id{number(each, "id")}, std::string{text(each, "node")},
                           static_cast<raft::member_role>(number(each, "role", 2))});
  if (!raft::check(out.members))
    throw wrong_field{"members"};
  out.time = wall_ms{number(from, "time_ms")};
  out.index = log_index{number(from, "index")};
  out.applied = log_index{number(from, "applied", value(out.index))};
  if (out.applied == log_index{})  // then nothing would hold the state
    throw wrong_field{"applied"};
  read(from, "head", out.head);
  out.term = term{number(from, "term")};
  read(from, "state_hash", out.state_hash);
  if (from.contains("beginning")) {
    out.base_snapshot.index = log_index{number(from, "beginning", value(out.applied))};
    read(from, "beginning_rows", out.base_snapshot.rows);
    read(from, "beginning_contents", out.base_snapshot.contents);
  }
  if (from.contains("lock"))
    out.lock = text(from, "lock");
  out.files_missing = from.contains("files_missing") ? number(from, "files_missing") : 0;
  out.stated_scope = scope_in(from);
  if (from.contains("lineage"))
    read(from, "lineage", out.lineage);
  out.restored = wall_ms{from.contains("restored_ms") ? number(from, "restored_ms") : 0};
  if (from.contains("retention_s"))
    for (const auto& [rule, ttl] : ttl_fields)
      out.retention.*ttl = static_cast<std::uint32_t>(number(get(from, "retention_s"), std::string{rule}.c_str(), UINT32_MAX));
  out.encrypted_store = from.contains("encrypted_store");
  for (const auto& each : list(from, "parts")) {
    const auto kind = std::ranges::find(part_names, text(each, "kind"));
    if (kind == part_names.end())
      throw wrong_field{"kind"};
    auto& part = out.parts.emplace_back();
    part.kind = static_cast<backup_part_kind>(kind - part_names.begin());
    part.size_bytes = number(each, "size_bytes", backup_part_bytes_max);
    read(each, "hash", part.hash);
  }
  return out;
}

// ---- the file --------------------------------------------------------------------------------------------------------

std::unexpected<error> refused(const fs::path& file, const char* doing, int code) {
  const bool full = code == ENOSPC || code == EDQUOT || code == EFBIG;
  return fail(full ? ec::disk_full : ec::io, std::string("cannot ") + doing + " " + file.string() + ": " + std::strerror(code) +
                                               (full ? "; free some space there, or choose another location" : ""));
}

result<bytes> read_at(const descriptor& in, const fs::path& file, std::uint64_t at, std::size_t size) {
  bytes out(size);
  for (std::size_t got = 0; got < size;) {
    const auto more = ::pread(in.get(), out.data() + got, size - got, static_cast<off_t>(at + got));
    if (more < 0 && errno == EINTR)
      continue;
    if (more < 0)
      return refused(file, "read", errno);
    if (more == 0)
      return fail(ec::malformed, file.string() + " is truncated");
    got += static_cast<std::size_t>(more);
  }
  return out;
}

} // namespace

std::uint64_t backup_manifest::size_bytes(backup_part_kind kind) const {
  std::uint64_t out = 0;
  for (const auto& each : parts)
    out += each.kind == kind ? each.size_bytes : 0;
  return out;
}

std::string to_text(const backup_manifest& what) {
  ordered_json out{{"signet", what.written_by},      {"store_format", what.store.version}, {"store_min_reader", what.store.min_reader},
           {"cluster", what.cluster.hex()},  {"node", what.node},                  {"members", ordered_json::array()},
           {"time_ms", value(what.time)},    {"index", value(what.index)},         {"head", what.head.hex()},
           {"term", value(what.term)},       {"applied", value(what.applied)},     {"state_hash", what.state_hash.hex()},
           {"parts", ordered_json::array()}};
  if (what.base_snapshot != snapshot_mark{})
    out.update({{"beginning", value(what.base_snapshot.index)}, {"beginning_rows", what.base_snapshot.rows.hex()}, {"beginning_contents", what.base_snapshot.contents.hex()}});
  if (what.files_missing > 0)
    out["files_missing"] = what.files_missing;
  if (what.stated_scope)
    out["scope"] = what.stated_scope->names();
  if (!what.lineage.is_zero())
    out["lineage"] = what.lineage.hex();
  if (what.restored != wall_ms{})
    out["restored_ms"] = value(what.restored);
  if (what.retention != retention_ttls{})
    for (const auto& [rule, ttl] : ttl_fields)
      out["retention_s"][std::string{rule}] = what.retention.*ttl;
  if (what.encrypted_store)
    out["encrypted_store"] = true;
  if (!what.lock.empty())
    out["lock"] = what.lock;
  for (const auto& each : what.members)
    out["members"].push_back({{"id", value(each.id)}, {"node", each.address}, {"role", static_cast<unsigned>(each.role)}});
  for (const auto& each : what.parts)
    out["parts"].push_back({{"kind", name(each.kind)}, {"size_bytes", each.size_bytes}, {"hash", each.hash.hex()}});
  return out.dump(-1, ' ', false, ordered_json::error_handler_t::replace);
}

result<backup_manifest> read_backup_manifest(std::string_view text) {
  const auto from = parse_json<ordered_json>(text);
  if (!from.is_object())
    return fail(ec::malformed, "the manifest is not a JSON object");
  try {
    auto out = manifest_of(from);
    if (out.store.min_reader > format_version)
      return fail(ec::wrong_format, "it was written by signet " + out.written_by + "; restore it with that version or a newer one");
    return out;
  } catch (const wrong_field& field) {
    return fail(ec::malformed, std::string("the manifest has a missing or invalid field ") + field.name);
  }
}

log_index redacted_by(const log_record& record) {
  return record.type == 1 ? trailer_of(record.payload).value_or(redaction_trailer{}).by : log_index{};
}

void append_to_log_part(bytes& part, const log_record& record) {
  bytes value;
  record.encode(value);
  append_u32(part, static_cast<std::uint32_t>(value.size()));
  append(part, value);
}

bool read_log_part(bytes_view part, const std::function<bool(const log_record&)>& visit) {
  if (part.empty())
    return false;
  while (!part.empty()) {
    if (part.size() < 4)
      return false;
    const std::size_t size = read_u32(part.data());
    part = part.subspan(4);
    const auto record = size <= part.size() ? log_record::decode(part.first(size)) : std::nullopt;
    if (!record || !visit(*record))
      return false;
    part = part.subspan(size);
  }
  return true;
}

result<backup_writer> backup_writer::create(const fs::path& file, const operator_key* locked_with) {
  backup_writer out;
  out.file_ = file;
  if (locked_with != nullptr) {
    out.key_ = data_key::generate(system_random());
    auto lock = locked_with->lock(*out.key_, system_random());
    if (!lock)
      return std::unexpected(lock.error());
    out.lock_ = std::move(*lock);
  }
  auto partial = file;
  partial += ".partial";
  // What a killed backup has left is overwritten; one that runs holds the lock.
  out.out_ = descriptor{::open(partial.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600)};
  if (!out.out_)
    return refused(partial, "write", errno);
  if (::flock(out.out_.get(), LOCK_EX | LOCK_NB) != 0)
    return fail(ec::locked, partial.string() + " is being written by another backup");
  // Under the lock: the one that held it may just have given this very file its name.
  std::error_code failed;
  if (fs::exists(fs::symlink_status(file, failed)))
    return fail_explained(ec::already_exists, "cannot write " + file.string() + ": it already exists and was not overwritten; choose another name");
  // What stood there may have been made for this backup to write into, by somebody who wants to read it.
  struct stat about {};
  if (::fstat(out.out_.get(), &about) != 0)
    return refused(partial, "write", errno);
  if (about.st_uid != ::geteuid() || about.st_nlink != 1)
    return fail(ec::already_exists, partial.string() + " belongs to another user, or has a second hard link; remove it, or choose "
                                                       "another location");
  if (::fchmod(out.out_.get(), 0600) != 0)
    return refused(partial, "write", errno);
  out.partial_ = std::move(partial);
  if (::ftruncate(out.out_.get(), 0) != 0)
    return refused(out.partial_, "write", errno);
  if (auto begun = out.write(as_bytes(out.key_ ? magic_of_locked : magic)); !begun)
    return std::unexpected(begun.error());
  return out;
}

backup_writer::backup_writer(backup_writer&& other) noexcept
  : file_{std::move(other.file_)}, partial_{std::exchange(other.partial_, {})}, out_{std::move(other.out_)},
    parts_{std::move(other.parts_)}, key_{std::move(other.key_)}, lock_{std::move(other.lock_)} {}

backup_writer::~backup_writer() {
  if (!partial_.empty())
    ::unlink(partial_.c_str());
}

status backup_writer::write(bytes_view content) {
  while (!content.empty()) {
    const auto done = ::write(out_.get(), content.data(), content.size());
    if (done < 0 && errno == EINTR)
      continue;
    if (done < 0)
      return refused(partial_, "write", errno);
    content = content.subspan(static_cast<std::size_t>(done));
  }
  return {};
}

status backup_writer::add(backup_part_kind kind, bytes_view content) {
  bytes box;
  if (key_)
    content = box = key_->encrypt(as_bytes(about_part(parts_.size())), content, system_random());
  if (auto written = write(content); !written)
    return written;
  if (::fdatasync(out_.get()) != 0)
    return refused(partial_, "sync", errno);
  parts_.push_back({kind, content.size(), hash(label::backup, content)});
  return {};
}

status backup_writer::finish(backup_manifest& manifest) {
  manifest.parts = parts_;
  manifest.lock = lock_;
  const auto text = to_text(manifest);
  bytes footer;
  append_u32(footer, static_cast<std::uint32_t>(text.size()));
  append(footer, hash(label::backup, as_bytes(text)).view());
  for (const auto part : {as_bytes(text), bytes_view{footer}})
    if (auto written = write(part); !written)
      return written;
  if (::fsync(out_.get()) != 0)
    return refused(partial_, "sync", errno);
  if (::rename(partial_.c_str(), file_.c_str()) != 0)
    return refused(file_, "make", errno);
  partial_.clear();
  return sync_directory(file_.has_parent_path() ? file_.parent_path() : fs::path{"."});
}

result<backup_reader> backup_reader::open(const fs::path& file) {
  backup_reader out;
  out.file_ = file;
  out.in_ = descriptor{::open(file.c_str(), O_RDONLY | O_CLOEXEC)};
  if (!out.in_)
    return errno == ENOENT ? std::unexpected<error>(fail(ec::not_found, file.string())) : refused(file, "read", errno);
  struct stat about {};
  if (::fstat(out.in_.get(), &about) != 0)
    return refused(file, "read", errno);
  const auto size = static_cast<std::uint64_t>(about.st_size);
  const auto head = S_ISREG(about.st_mode) && size >= magic.size() ? read_at(out.in_, file, 0, magic.size()) : result<bytes>{bytes{}};
  if (!head)
    return std::unexpected(head.error());
  if (as_text(*head) != magic && as_text(*head) != magic_of_locked)
    return fail(ec::malformed, file.string() + " is not a Signet backup, or was written by a newer version");
  const auto incomplete = [&] { return fail(ec::malformed, file.string() + " has no manifest at its end: it is truncated or modified"); };
  if (size < magic.size() + footer_bytes)
    return incomplete();
  const auto footer = read_at(out.in_, file, size - footer_bytes, footer_bytes);
  if (!footer)
    return std::unexpected(footer.error());
  const auto manifest_bytes = read_u32(footer->data());
  if (manifest_bytes > manifest_bytes_max || manifest_bytes > size - magic.size() - footer_bytes)
    return incomplete();
  const auto parts_end = size - footer_bytes - manifest_bytes;
  const auto text = read_at(out.in_, file, parts_end, manifest_bytes);
  if (!text)
    return std::unexpected(text.error());
  if (hash(label::backup, *text) != *digest::from(bytes_view{*footer}.subspan(4)))
    return incomplete();
  auto manifest = read_backup_manifest(as_text(*text));
  if (!manifest)
    return fail(manifest.error(), file.string() + ": " + manifest.error().context);
  out.manifest_ = std::move(*manifest);
  if (out.locked() != (as_text(*head) == magic_of_locked))
    return fail(ec::malformed, file.string() + " has the manifest of another backup");
  std::uint64_t at = magic.size();
  for (const auto& part : out.manifest_.parts) {
    out.offsets_.push_back(at);
    at += part.size_bytes;
  }
  if (at != parts_end)
    return fail(ec::corrupt, file.string() + " has parts that do not match its manifest");
  return out;
}

backup_reader backup_reader::of_remote(backup_manifest manifest, std::function<result<bytes>(std::size_t)> read_part) {
  backup_reader out;
  out.manifest_ = std::move(manifest);
  out.read_remote_ = std::move(read_part);
  return out;
}

status backup_reader::unlock(const operator_key& with) {
  auto key = with.unlock(manifest_.lock);
  if (!key)
    return fail(key.error(), file_.string() + ": " + key.error().context);
  key_ = std::move(*key);
  return {};
}

result<bytes> backup_reader::read(std::size_t part) const {
  if (is_remote())
    return read_remote_(part);
  const auto& expected = manifest_.parts.at(part);
  auto out = read_at(in_, file_, offsets_.at(part), expected.size_bytes);
  if (out && hash(label::backup, *out) != expected.hash)
    return fail(ec::corrupt, file_.string() + ", part " + std::to_string(part + 1) + " of " + std::to_string(manifest_.parts.size()) +
                               ": the data is corrupt. Next: use another backup, or another copy of this one");
  if (!out || !locked())
    return out;
  if (!key_)
    return fail(ec::configuration, file_.string() + " is encrypted; specify its passphrase or key: --passphrase-file FILE or "
                                                    "--key-file FILE");
  bytes content(out->size() - std::min(out->size(), data_key::box_overhead));
  if (!key_->decrypt(as_bytes(about_part(part)), *out, content.data()))
    return fail(ec::corrupt, file_.string() + ", part " + std::to_string(part + 1) + " does not belong there. Next: use another copy "
        "of this backup");
  return content;
}

} // namespace signet::storage
