#include "storage/backup/log_segment.hpp"

#include "storage/backup/bucket_claim.hpp"

#include <charconv>
#include <format>
#include <ranges>
#include <sys/stat.h>

namespace signet::storage {
namespace {

constexpr std::string_view segment_kind = "signet-log";
constexpr std::size_t segment_id_digits = 16;

std::string segments_of(const cluster_id& cluster) {
  return "log/" + claimed_cluster(cluster).hex().substr(0, segment_id_digits) + "-";
}

std::string segments_of(const backup_manifest& history) {
  return segments_of(history.cluster) + history.lineage.hex().substr(0, segment_id_digits) + "-";
}

struct segment_name {
  std::uint64_t after = 0, start_ms = 0, random = 0, number = 0, last = 0, time_ms = 0;
  std::string_view suffix{};
  bool is_end() const { return suffix == ".end"; }
};

std::optional<segment_name> parse_segment_name(std::string_view name) {
  constexpr std::size_t prefix_size = 4 + 2 * (segment_id_digits + 1);
  const auto dot = name.rfind('.');
  if (dot == name.npos || dot < prefix_size)
    return std::nullopt;
  std::vector<std::uint64_t> fields;
  for (const auto each : name.substr(prefix_size, dot - prefix_size) | std::views::split('-')) {
    const auto [end, problem] = std::from_chars(each.data(), each.data() + each.size(), fields.emplace_back());
    if (problem != std::errc{} || end != each.data() + each.size())
      return std::nullopt;
  }
  const auto suffix = name.substr(dot);
  if (fields.size() != (suffix == ".end" ? 6U : 4U))
    return std::nullopt;
  fields.resize(6);
  return segment_name{fields[0], fields[1], fields[2], fields[3], fields[4], fields[5], suffix};
}

/// In the order of `after`. One that lacks an object between its others is listed without any.
std::vector<log_segment> group_segments(const std::vector<std::string>& names) {
  using numbered_objects = std::map<std::uint64_t, std::pair<segment_name, const std::string*>>;
  std::map<std::array<std::uint64_t, 3>, numbered_objects> by_segment;
  for (const auto& each : names)
    if (const auto name = parse_segment_name(each))
      by_segment[{name->after, name->start_ms, name->random}][name->number] = {*name, &each};
  std::vector<log_segment> out;
  for (const auto& objects : by_segment | std::views::values) {
    const auto& end = objects.rbegin()->second.first;
    if (!end.is_end())
      continue;
    auto& added = out.emplace_back(log_index{end.after}, log_index{end.last}, wall_ms{end.time_ms});
    if (objects.size() == end.number + 1)
      for (const auto& [name, text] : objects | std::views::values)
        (name.suffix == ".files" ? added.file_objects : added.log_objects).push_back(*text);
  }
  return out;
}

/// A writer that is killed leaves the temporary file of write_secret_file() in a directory.
void delete_temporary_files_before(const backup_target& in, wall_ms time) {
  for (const auto& name : in.list("log/.signet-seed-", "").value_or(std::vector<std::string>{}))
    if (struct stat about{};
        ::stat(in.url_of(name).c_str(), &about) == 0 && about.st_mtime < static_cast<std::int64_t>(value(time) / 1'000))
      (void)in.remove(name);
}

} // namespace

std::string new_segment_prefix(const backup_manifest& of, log_index after, wall_ms now) {
  const auto random = read_u32(random_id<digest>(system_random()).raw.data());
  return std::format("{}{:020}-{}-{}-", segments_of(of), value(after), value(now), random);
}

result<segment_chain> find_segment_chain(const backup_target& in, const backup_manifest& backup) {
  return in.list(segments_of(backup), "").transform([&](const std::vector<std::string>& names) {
    segment_chain out;
    auto reached = backup.index, newest = reached;
    for (auto& each : group_segments(names)) {
      newest = std::max(newest, each.last);
      if (each.last <= backup.index && each.last > out.newest_before.last)
        out.newest_before = each;
      if (each.after <= reached && each.last > reached && !each.log_objects.empty())
        reached = out.segments.emplace_back(std::move(each)).last;
    }
    out.has_gap = newest > reached;
    return out;
  });
}

status delete_segments_before(const backup_target& in, const cluster_id& cluster, wall_ms time) {
  if (in.bucket() == nullptr)
    delete_temporary_files_before(in, time);
  return in.list(segments_of(cluster), "").and_then([&](const std::vector<std::string>& names) -> status {
    for (const auto& each : names)
      if (const auto name = parse_segment_name(each); name && name->start_ms < value(time))
        if (auto removed = in.remove(each); !removed)
          return removed;
    return {};
  });
}

bytes_view segment_encoder::encode(backup_manifest manifest, const segment_parts& parts, const data_key& key,
                                   const std::string& lock) {
  for (const auto& [kind, part] : parts)
    manifest.parts.push_back({kind, part.size(), {}});
  const auto text = to_text(manifest);
  content_.clear();
  append_u32(content_, static_cast<std::uint32_t>(text.size()));
  append(content_, as_bytes(text));
  for (const auto part : parts | std::views::values)
    append(content_, part);
  encrypt_document(object_, segment_kind, content_, key, lock);
  return object_;
}

result<segment_object> read_segment_object(const backup_target& from, const std::string& name,
                                           const document_unlocker& unlock) {
  auto content = from.get(name).and_then(
      [&](const bytes& document) { return decrypt_document(segment_kind, document, unlock, from.url_of(name)); });
  if (!content)
    return std::unexpected(content.error());
  const auto too_short = [&] { return fail(ec::corrupt, from.url_of(name) + " is shorter than its manifest says"); };
  segment_object out{{}, std::move(*content), {}};
  auto rest = out.content.view();
  if (rest.size() < 4 || rest.size() - 4 < read_u32(rest.data()))
    return too_short();
  const auto text = rest.subspan(4, read_u32(rest.data()));
  auto manifest = read_backup_manifest(as_text(text));
  if (!manifest)
    return std::unexpected(manifest.error());
  out.manifest = std::move(*manifest);
  rest = rest.subspan(4 + text.size());
  for (const auto& each : out.manifest.parts) {
    if (rest.size() < each.size_bytes)
      return too_short();
    out.parts.emplace_back(each.kind, std::exchange(rest, rest.subspan(each.size_bytes)).first(each.size_bytes));
  }
  return out;
}

} // namespace signet::storage
