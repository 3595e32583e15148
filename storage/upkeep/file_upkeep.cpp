#include "storage/upkeep/file_upkeep.hpp"

#include "storage/views/files.hpp"

namespace signet::storage {
namespace {

constexpr std::size_t files_part_bytes = 4 << 20, file_row_bytes = 89;

/// No transaction is open meanwhile. Until `visit` says false.
void each_stored_file(const environment& store, const std::function<bool(const file_row&)>& visit) {
  for (bytes from;;) {
    std::optional<file_row> found;
    scan<table::files>(store.read(), from, [&](const id_key<digest>&, const file_row& row) {
      found = row;
      return false;
    });
    if (!found || (found->stored && !visit(*found)))
      return;
    from = to_bytes(found->name.id().view());
    from.push_back(0);
  }
}

/// Empty: it is whole, or has gone meanwhile. Else what is wrong.
std::string read_through(const environment& store, file_store& files, const file_row& row, const std::function<void(std::uint32_t, bytes_view)>& take) {
  stored_file file{files, row};
  std::string problem = file.held() == row.name.blocks() ? "" : "it is missing, or a part of it";
  for (std::uint32_t first = 0; problem.empty() && first < file.held(); first += piece_blocks_max) {
    if (const auto blocks = file.read(first, std::min(piece_blocks_max, file.held() - first)))
      take(first, *blocks);
    else
      problem = render(blocks.error());
  }
  return find_file(store.read(), row.name.id()) ? problem : "";
}

} // namespace

result<std::uint64_t> pack_files(const environment& store, file_store& files, log_index up_to, const std::function<status(bytes_view part)>& add) {
  std::uint64_t missing = 0;
  bytes part;
  status good;
  const auto flush = [&] {
    good = good.and_then([&] { return part.empty() ? status{} : add(part); });
    part.clear();
  };
  each_stored_file(store, [&](const file_row& row) {
    const auto take = [&](std::uint32_t first, bytes_view blocks) {
      append_u32(part, static_cast<std::uint32_t>(blocks.size()));
      row.encode(part);
      append_u32(part, first);
      append(part, blocks);
      if (part.size() >= files_part_bytes)
        flush();
    };
    if (row.since <= up_to && !read_through(store, files, row, take).empty())
      ++missing;
    return good.has_value();
  });
  flush();
  return good.map([&] { return missing; });
}

status unpack_files(const backup_reader& from, file_store& into) {
  constexpr std::size_t head_bytes = 4 + file_row_bytes + 4;
  std::optional<stored_file> file;
  for (std::size_t number = 0; number < from.manifest().parts.size(); ++number) {
    const auto part = from.manifest().parts[number].kind == backup_part_kind::files ? from.read(number) : bytes{};
    if (!part)
      return tl::make_unexpected(part.error());
    for (bytes_view rest = *part; !rest.empty();) {
      const bool fits = rest.size() >= head_bytes && rest.size() - head_bytes >= read_u32(rest.data());
      const auto row = fits ? file_row::decode(rest.subspan(4, file_row_bytes)) : std::nullopt;
      if (row && (!file || file->name() != row->name))
        file.emplace(into, *row);
      if (!row || read_u32(&rest[head_bytes - 4]) > file->held())
        return fail(ec::corrupt, "part " + std::to_string(number + 1) + " of the backup holds no files");
      const auto blocks = rest.subspan(head_bytes, read_u32(rest.data()));
      if (auto added = file->add(read_u32(&rest[head_bytes - 4]), blocks); !added)
        return added;
      rest = rest.subspan(head_bytes + blocks.size());
    }
  }
  return {};
}

status verify_files(const std::filesystem::path& data, const verify_options& options, verify_report& report) {
  const auto store = environment::open({.directory = data, .read_only = true, .encrypted_by = options.encrypted_by}, all_tables());
  if (!store)
    return tl::make_unexpected(store.error());
  file_store files{data, options.encrypted_by};
  each_stored_file(**store, [&](const file_row& row) {
    ++report.files;
    if (const auto problem = read_through(**store, files, row, [](std::uint32_t, bytes_view) {}); !problem.empty()) {
      report.level = verify_level::repairable;
      if (++report.findings_total <= options.findings_max)
        report.findings.push_back({verify_level::repairable, "file", "files", row.name.id().hex(), problem});
    }
    return true;
  });
  return {};
}

} // namespace signet::storage
