#include "tools/cli/bots/ignore_rules.hpp"

#include <algorithm>
#include <cwctype>
#include <fnmatch.h>

namespace signet::cli {
namespace {

constexpr std::string_view any_names = "**";

std::vector<std::string_view> split_ignore_text(std::string_view text, char separator) {
  std::vector<std::string_view> out;
  for (std::size_t at = 0; at <= text.size(); at += out.back().size() + 1)
    out.push_back(text.substr(at, text.find(separator, at) - at));
  return out;
}

std::string_view without_unescaped_padding(std::string_view line) {
  const auto size = line.find_last_not_of(" \t") + 1;
  return line.substr(0, size > 0 && line[size - 1] == '\\' ? size + 1 : size);
}

/// Returns the size of the bracket expression with which `text` begins.
result<std::size_t> measure_brackets(std::string_view text) {
  const std::size_t first = text.starts_with("[!") || text.starts_with("[^") ? 2 : 1;
  for (auto at = first; at < text.size(); ++at) {
    const auto rest = text.substr(at);
    if (rest.starts_with(']') && at > first)
      return at + 1;
    if (rest.starts_with('\\')) {
      ++at;
    } else if (rest.starts_with("[:") || rest.starts_with("[.") || rest.starts_with("[=")) {
      const auto end = rest.find(":]", 2);
      if (end == std::string_view::npos || rest[1] != ':' ||
          std::wctype(std::string{rest.substr(2, end - 2)}.c_str()) == 0)
        return fail(ec::configuration, "has an unknown character class; write one such as [[:digit:]] or [0-9]");
      at += end + 1;
    } else if (static_cast<unsigned char>(rest.front()) > 0x7F) {
      return fail(ec::configuration, "has a character beyond ASCII in brackets; write a line for each name");
    }
  }
  return fail(ec::configuration, "has a [ that is not closed; write \\[ for the character itself");
}

status check_name_pattern(std::string_view part) {
  if (part.empty() || part == "." || part == "..")
    return fail(ec::configuration, "contains ./, ../ or //; write the path from the directory of this file, as in "
                                   "/conf/token.txt");
  for (auto rest = part; !rest.empty();) {
    result<std::size_t> size = 1;
    if (rest.starts_with('[')) {
      size = measure_brackets(rest);
    } else if (rest.starts_with('\\')) {
      // conf\*.pem is a Windows path far more often than the name of a file with an asterisk.
      if (rest.find_first_of("#! []?{", 1) != 1)
        return fail(ec::configuration, "has a backslash; separate directories with /, and write [*] for an asterisk");
      size = 2;
    } else if (rest.starts_with(" #") || rest.starts_with("\t#")) {
      return fail(ec::configuration, "ends in a comment; put the comment on its own line, or write \\# in a name");
    } else if (rest.starts_with('{') && rest.find('}', rest.find(',')) != std::string_view::npos) {
      return fail(ec::configuration, "has alternatives in braces; write a line for each, or \\{ in a name");
    }
    if (!size)
      return std::unexpected(size.error());
    rest.remove_prefix(*size);
  }
  return {};
}

status check_pattern_start(std::string_view line, const std::string& directory) {
  const auto pattern = line.substr(line.starts_with('!') ? 1 : 0);
  if (pattern.starts_with(' ') || pattern.starts_with('\t'))
    return fail(ec::configuration, "begins with a space; remove it");
  if (pattern.starts_with('"') || pattern.starts_with('\''))
    return fail(ec::configuration, "is in quotation marks; remove them");
  // With a directory such as /app, the pattern /app/x more likely names its subdirectory app.
  const bool is_absolute = std::ranges::count(directory, '/') > 1 && pattern.starts_with(directory + "/");
  if (is_absolute || pattern.starts_with("~/"))
    return fail(ec::configuration, "is an absolute path; write the path from the directory of this file");
  return {};
}

/// After a mismatch it returns only to the last "**", so the time is at most the product of both lengths.
bool matches_names(std::span<const std::string> parts, std::span<const std::string> names) {
  std::size_t part = 0, resume_part = 0, resume_name = 0;
  for (std::size_t name = 0; name < names.size();) {
    if (part < parts.size() && parts[part] == any_names) {
      resume_part = ++part;
      resume_name = name;
    } else if (part < parts.size() && ::fnmatch(parts[part].c_str(), names[name].c_str(), 0) == 0) {
      ++part;
      ++name;
    } else if (resume_part > 0) {
      part = resume_part;
      name = ++resume_name;
    } else {
      return false;
    }
  }
  return part == parts.size();
}

} // namespace

result<ignore_rules::rule> ignore_rules::parse_rule(std::string_view pattern) {
  rule out{.parts = {}, .is_negated = pattern.starts_with('!'), .needs_directory = pattern.ends_with('/')};
  pattern.remove_prefix(out.is_negated ? 1 : 0);
  pattern.remove_suffix(out.needs_directory ? 1 : 0);
  if (pattern.empty())
    return fail(ec::configuration, "names no file; remove the line");
  if (pattern.find('/') == std::string_view::npos)
    out.parts.emplace_back(any_names);
  pattern.remove_prefix(pattern.starts_with('/') ? 1 : 0);
  for (const auto part : split_ignore_text(pattern, '/')) {
    if (auto checked = check_name_pattern(part); !checked)
      return std::unexpected(checked.error());
    const bool is_any_names = part.size() > 1 && part.find_first_not_of('*') == std::string_view::npos;
    out.parts.emplace_back(is_any_names ? any_names : part);
  }
  // "a/**" matches what is in a, and not a itself.
  if (out.parts.back() == any_names)
    out.parts.emplace_back("*");
  return out;
}

result<ignore_rules> ignore_rules::parse(std::string_view text, const std::string& directory) {
  ignore_rules out;
  std::size_t number = 0;
  for (const auto each : split_ignore_text(text, '\n')) {
    ++number;
    const auto line = without_unescaped_padding(each);
    if (line.empty() || line[line.find_first_not_of(" \t")] == '#')
      continue;
    auto parsed = check_pattern_start(line, directory).and_then([&] { return parse_rule(line); });
    if (!parsed)
      return fail(parsed.error(), "line " + std::to_string(number) + ": the pattern " + std::string{line} + " " +
                                      parsed.error().context);
    out.rules_.push_back(std::move(*parsed));
  }
  return out;
}

std::optional<bool> ignore_rules::excludes(std::span<const std::string> path, bool is_directory) const {
  for (auto each = rules_.rbegin(); each != rules_.rend(); ++each)
    if ((is_directory || !each->needs_directory) && matches_names(each->parts, path))
      return !each->is_negated;
  return std::nullopt;
}

} // namespace signet::cli
