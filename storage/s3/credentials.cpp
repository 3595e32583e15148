#include "storage/s3/credentials.hpp"

#include "messages/envelope/saved_text.hpp"
#include "messages/util/bounded_input.hpp"
#include "storage/s3/credential_process.hpp"

#include <algorithm>
#include <sstream>

namespace signet::storage::s3 {
namespace {

std::string trimmed(std::string_view text) {
  const auto first = text.find_first_not_of(" \t");
  return first == text.npos ? "" : std::string{text.substr(first, text.find_last_not_of(" \t") + 1 - first)};
}

bool is_section_of(const std::string& line, const std::string& profile) {
  const auto name = trimmed(line.substr(1, line.find(']') - 1));
  return name == profile || split_words(name) == std::vector<std::string>{"profile", profile};
}

result<variables> read_profile(const std::string& file, const std::string& profile) {
  constexpr std::size_t file_bytes_max = 4 << 20;
  const auto saved = read_file(file, file_bytes_max);
  if (!saved)
    return fail(ec::configuration,
                "cannot read the credentials file " + file + ": " +
                    (saved.error().code == ec::not_found ? "No such file or directory" : saved.error().context));
  const auto text = read_utf8_text(*saved, "the credentials file " + file);
  if (!text)
    return fail(ec::malformed, text.error().context);
  return parse_profile(with_unix_line_ends(*text), profile);
}

} // namespace

bool is_one_word(std::string_view text) {
  return std::ranges::all_of(text, [](char c) { return c > ' ' && c < 0x7f; });
}

result<credentials> check_credentials(credentials found, const std::string& source) {
  if (found.key_id.empty() || found.secret.empty())
    return fail(ec::configuration, "there is no access key id or no secret access key in " + source);
  if (!is_one_word(found.key_id) || !is_one_word(found.session_token))
    return fail(ec::configuration,
                "the access key id or the session token in " + source + " contains a space or a special character");
  return found;
}

variables parse_profile(std::string_view text, const std::string& profile) {
  variables out;
  bool is_selected = false;
  auto parent_indent = std::string::npos; // of a key such as "s3 =", whose own keys are indented below it
  std::istringstream lines{std::string{text}};
  for (std::string line; std::getline(lines, line);) {
    const auto indent = line.find_first_not_of(" \t");
    line = trimmed(line);
    if (line.empty() || line.starts_with('#') || line.starts_with(';') || indent > parent_indent)
      continue;
    const auto separator = line.find_first_of("=:");
    parent_indent = separator == line.size() - 1 ? indent : std::string::npos;
    if (line.starts_with('[')) {
      is_selected = is_section_of(line, profile);
    } else if (is_selected && separator != line.npos) {
      auto key = trimmed(line.substr(0, separator));
      std::ranges::transform(key, key.begin(), [](unsigned char c) { return static_cast<char>(std::tolower(c)); });
      out[key] = trimmed(line.substr(separator + 1));
    }
  }
  return out;
}

bool has_credentials(const std::string& file, const std::string& profile) {
  const auto keys = read_profile(file, profile);
  if (!keys) // a file in another encoding is reported, and not replaced by other credentials
    return keys.error().code == ec::malformed;
  return keys->contains("aws_access_key_id") || keys->contains("credential_process");
}

result<credentials> read_credentials(const std::string& file, const std::string& profile) {
  const auto source = "section [" + profile + "] of " + file;
  auto section = read_profile(file, profile);
  if (!section)
    return fail(ec::configuration, section.error().context);
  return section.and_then([&](variables keys) -> result<credentials> {
    const auto& key_id = keys["aws_access_key_id"];
    if (key_id.empty() && keys.contains("credential_process"))
      return run_credential_process(keys["credential_process"], "the credential_process in " + source);
    if (key_id.empty() && (keys.contains("role_arn") || keys.contains("sso_role_name")))
      return fail(
          ec::configuration,
          source + " names a role, which Signet does not assume itself; use credential_process (docs/reference/s3.md)");
    const auto& token = keys[keys.contains("aws_session_token") ? "aws_session_token" : "aws_security_token"];
    return check_credentials({key_id, keys["aws_secret_access_key"], token}, source);
  });
}

} // namespace signet::storage::s3
