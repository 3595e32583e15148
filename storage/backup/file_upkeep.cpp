#include "storage/backup/file_upkeep.hpp"

#include "storage/backup/log_continuation.hpp"
#include "storage/retention/redaction_plan.hpp"
#include "storage/views/files.hpp"
#include "storage/views/read.hpp"

namespace signet::storage {
namespace {

constexpr std::size_t files_part_bytes = 4 << 20, file_row_bytes = 89;

struct packed_chunk {
  file_name name;
  std::uint32_t first = 0;
  bytes_view blocks;
};

status each_packed_chunk(bytes_view part, const std::function<status(const packed_chunk&)>& visit) {
  constexpr std::size_t head_bytes = 4 + file_row_bytes + 4;
  for (auto rest = part; !rest.empty();) {
    const bool fits = rest.size() >= head_bytes && rest.size() - head_bytes >= read_u32(rest.data());
    const auto row = fits ? file_row::decode(rest.subspan(4, file_row_bytes)) : std::nullopt;
    if (!row)
      return fail(ec::corrupt, "a part of the backup holds no files");
    const packed_chunk piece{row->name, read_u32(&rest[head_bytes - 4]),
                             rest.subspan(head_bytes, read_u32(rest.data()))};
    if (auto taken = visit(piece); !taken)
      return taken;
    rest = rest.subspan(head_bytes + piece.blocks.size());
  }
  return {};
}

status each_files_part(const backup_reader& from, const std::function<status(bytes_view)>& visit) {
  for (std::size_t number = 0; number < from.manifest().parts.size(); ++number)
    if (from.manifest().parts[number].kind == backup_part_kind::files)
      if (auto taken = from.read(number).and_then([&](const bytes& part) { return visit(part); }); !taken)
        return taken;
  return {};
}

} // namespace

std::vector<file_row> files_of_backup(const read_txn& txn, log_index end) {
  std::map<digest, file_row> rows;
  std::map<digest, file_name> known; // announced, and not stored in the applied state
  for (const auto& row : read_files(txn, std::nullopt, SIZE_MAX))
    if (row.stored)
      rows.emplace(row.name.id(), row);
    else
      known.emplace(row.name.id(), row.name);
  // A stopped node may hold acknowledged entries that it has not applied.
  for (auto index = next(read_applied(txn).index); index <= end; index = next(index)) {
    const auto record = read_past(txn, index);
    if (const auto* change = std::get_if<file_change>(&record.entry.what)) {
      known.emplace(change->file.id(), change->file);
      if (change->what == file_change::kind::stored)
        rows.emplace(change->file.id(), file_row{change->file, index, true});
    } else if (const auto* object = std::get_if<file_bucket_change>(&record.entry.what);
               object && object->what == file_bucket_change::kind::stored && known.contains(object->file)) {
      rows.emplace(object->file, file_row{known.at(object->file), index, true});
    }
  }
  std::vector<file_row> out;
  for (const auto& [id, row] : rows)
    out.push_back(row);
  return out;
}

result<std::vector<file_row>> pack_files(std::span<const file_row> rows, file_source& files,
                                         const std::function<status(bytes_view part)>& add) {
  std::vector<file_row> missing;
  bytes part;
  status good;
  const auto flush = [&] {
    good = good.and_then([&] { return part.empty() ? status{} : add(part); });
    part.clear();
  };
  for (auto row = rows.begin(); good && row != rows.end(); ++row) {
    const auto whole = files.read(*row, [&](const copy_check::piece& piece) {
      append_u32(part, static_cast<std::uint32_t>(piece.blocks.size()));
      row->encode(part);
      append_u32(part, piece.first);
      append(part, piece.blocks);
      if (part.size() >= files_part_bytes)
        flush();
    });
    if (!whole)
      missing.push_back(*row);
  }
  flush();
  return good.transform([&] { return std::move(missing); });
}

result<std::vector<file_row>> restore_files(const backup_reader& from, const log_continuation* later,
                                            const environment& restored, file_store& into) {
  each_stored_file(restored, [&](const file_row& row) {
    if (into.has(row.name.id()) && !check_copy(into, row))
      stored_file{into, row}.distrust();
    return true;
  });
  std::optional<stored_file> file;
  const auto write_piece = [&](const packed_chunk& piece) -> status {
    if (!file || file->name() != piece.name) {
      const auto row = find_file(restored.read(), piece.name.id());
      if (!row)
        return {}; // it was deleted while the backup was taken
      file.emplace(into, *row);
    }
    if (piece.first > file->held())
      return fail(ec::corrupt, "the backup lacks a part of file " + piece.name.id().hex());
    return file->add(piece.first, piece.blocks);
  };
  const auto write_part = [&](bytes_view part) { return each_packed_chunk(part, write_piece); };
  return each_files_part(from, write_part)
      .and_then([&] { return later != nullptr ? later->read_files(write_part) : status{}; })
      .transform([&] { return find_missing_files(restored, into); });
}

std::vector<file_row> find_missing_files(const environment& store, file_store& files) {
  std::vector<file_row> missing;
  each_stored_file(store, [&](const file_row& row) {
    if (!check_copy(files, row))
      missing.push_back(row);
    return true;
  });
  return missing;
}

status verify_files(const std::filesystem::path& data, const verify_options& options, verify_report& report) {
  const auto store =
      environment::open({.directory = data, .read_only = true, .encrypted_by = options.encrypted_by}, all_tables());
  if (!store)
    return std::unexpected(store.error());
  file_source files{**store, data, options.encrypted_by};
  each_stored_file(**store, [&](const file_row& row) {
    ++report.files;
    if (const auto whole = files.check(row); !whole && !files.bucket_problem()) {
      const auto problem = whole.error().code == ec::not_found ? whole.error().context : render(whole.error());
      report.level = verify_level::repairable;
      if (++report.findings_total <= options.findings_max)
        report.findings.push_back({verify_level::repairable, "file", "files", row.name.id().hex(), problem});
    }
    return !files.bucket_problem();
  });
  if (const auto& why = files.bucket_problem())
    return fail_explained(why->code, "cannot verify the files in the bucket: " + why->context +
                                         ". To verify only the store, use --without-files");
  return {};
}

} // namespace signet::storage
