#include "actors/bots/sandbox/program_archive.hpp"

#include <algorithm>
#include <charconv>
#include <optional>

namespace signet {
namespace {

constexpr std::size_t archive_path_bytes_max = 1'024, archive_path_depth_max = 48;

bool is_archive_path(std::string_view path) {
  const auto framed = "/" + std::string{path} + "/";
  const auto contains = [&](std::string_view part) { return framed.find(part) != std::string::npos; };
  return path.size() <= archive_path_bytes_max &&
         static_cast<std::size_t>(std::ranges::count(path, '/')) < archive_path_depth_max && !contains("//") &&
         !contains("/./") && !contains("/../") && path.find('\0') == std::string_view::npos;
}

bool has_parent_directory(const archive_entries& entries, std::string_view path) {
  const auto slash = path.rfind('/');
  if (slash == std::string_view::npos)
    return true;
  const auto parent = entries.find(std::string{path.substr(0, slash)});
  return parent != entries.end() && parent->second.kind == archive_entry::type::directory;
}

bool is_valid_entry(const archive_entry& entry) {
  switch (entry.kind) {
    case archive_entry::type::directory: return entry.content.empty();
    case archive_entry::type::file:
    case archive_entry::type::executable: return true;
    case archive_entry::type::link: return entry.content == "." || is_archive_path(entry.content);
  }
  return false;
}

/// Removes a NUL-terminated field from the front of `rest`.
std::optional<std::string_view> take_archive_field(std::string_view& rest) {
  const auto end = rest.find('\0');
  if (end == std::string_view::npos)
    return std::nullopt;
  const auto field = rest.substr(0, end);
  rest.remove_prefix(end + 1);
  return field;
}

std::optional<std::string_view> take_archive_content(std::string_view& rest) {
  const auto digits = take_archive_field(rest).value_or("");
  std::size_t size = 0;
  const auto [end, problem] = std::from_chars(digits.begin(), digits.end(), size);
  if (problem != std::errc{} || end != digits.end() || size > rest.size())
    return std::nullopt;
  const auto content = rest.substr(0, size);
  rest.remove_prefix(size);
  return content;
}

} // namespace

bool is_program_archive(bytes_view program) { return as_text(program).starts_with(program_archive_magic); }

bytes write_program_archive(const archive_entries& entries) {
  std::string out{program_archive_magic};
  for (const auto& [path, entry] : entries) {
    out += static_cast<char>(entry.kind);
    out += path + '\0' + std::to_string(entry.content.size()) + '\0';
    out += entry.content;
  }
  return to_bytes(as_bytes(out));
}

result<archive_entries> read_program_archive(bytes_view program) {
  const auto invalid = [](const std::string& why) {
    return fail(ec::malformed, "the archive of the bot's directory is invalid: " + why);
  };
  if (!is_program_archive(program))
    return invalid("its format is unknown");
  archive_entries entries;
  for (auto rest = as_text(program).substr(program_archive_magic.size()); !rest.empty();) {
    if (entries.size() == program_archive_entries_max)
      return invalid("it has more than " + std::to_string(program_archive_entries_max) + " entries");
    const auto kind = static_cast<archive_entry::type>(rest.front());
    rest.remove_prefix(1);
    const auto path = take_archive_field(rest);
    const auto content = take_archive_content(rest);
    if (!path || !content)
      return invalid("it is truncated");
    const auto quoted = '"' + std::string{path->substr(0, 200)} + '"';
    if (!is_archive_path(*path) || !has_parent_directory(entries, *path))
      return invalid("the path " + quoted + " is too long, too deep, or not inside the directory");
    archive_entry entry{kind, std::string{*content}};
    if (!is_valid_entry(entry))
      return invalid(quoted + " is not a file, a directory, or a link inside the directory");
    if (!entries.emplace(*path, std::move(entry)).second)
      return invalid(quoted + " occurs twice");
  }
  return entries;
}

} // namespace signet
