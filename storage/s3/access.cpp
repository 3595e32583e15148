#include "storage/s3/access.hpp"

#include "messages/envelope/saved_text.hpp"

#include <algorithm>
#include <cstring>
#include <fstream>
#include <sstream>
#include <unistd.h>

namespace signet::storage::s3 {
namespace {

std::string first_set(const variables& from, std::initializer_list<const char*> names, const char* otherwise = "") {
  for (const auto* name : names)
    if (const auto found = from.find(name); found != from.end() && !found->second.empty())
      return found->second;
  return otherwise;
}

std::string trimmed(std::string_view text) {
  const auto first = text.find_first_not_of(" \t");
  return first == text.npos ? "" : std::string{text.substr(first, text.find_last_not_of(" \t") + 1 - first)};
}

/// Whether it can be part of a header line.
bool is_one_word(std::string_view text) {
  return std::ranges::all_of(text, [](char c) { return c > ' ' && c < 0x7f; });
}

result<credentials> checked(credentials found, const std::string& source) {
  if (found.key_id.empty() || found.secret.empty())
    return fail(ec::configuration, "there is no access key id or no secret access key in " + source);
  if (!is_one_word(found.key_id) || !is_one_word(found.session_token))
    return fail(ec::configuration,
                "the access key id or the session token in " + source + " contains a space or a special character");
  return found;
}

result<credentials> read_profile(const std::string& file, const std::string& profile) {
  constexpr std::streamsize file_bytes_max = 64 << 10;
  std::ifstream in{file};
  if (!in)
    return fail(ec::configuration, "cannot read the credentials file " + file + ": " + std::strerror(errno));
  std::string text(file_bytes_max, '\0');
  text.resize(static_cast<std::size_t>(in.read(text.data(), file_bytes_max).gcount()));
  std::istringstream lines{with_unix_line_ends(as_text(as_utf8(as_bytes(text)).view()))};
  variables values;
  bool is_selected = false;
  for (std::string line; std::getline(lines, line);) {
    line = trimmed(line);
    if (line.starts_with('['))
      is_selected = line == "[" + profile + "]";
    else if (const auto equals = line.find('='); is_selected && equals != line.npos)
      values[trimmed(line.substr(0, equals))] = trimmed(line.substr(equals + 1));
  }
  return checked({values["aws_access_key_id"], values["aws_secret_access_key"], values["aws_session_token"]},
                 "section [" + profile + "] of " + file);
}

status read_endpoint(const std::string& url, access& out) {
  if (url.empty())
    return fail(ec::configuration, "no S3 endpoint is configured; set AWS_ENDPOINT_URL, for example to "
                                   "https://s3.eu-west-1.amazonaws.com");
  const auto separator = std::min(url.find("://"), url.size());
  out.scheme = url.substr(0, separator);
  out.host = url.substr(std::min(separator + 3, url.size()));
  if (out.host.ends_with('/'))
    out.host.pop_back();
  const auto is_of_host = [](unsigned char c) { return std::isalnum(c) != 0 || std::strchr("._-:[]", c) != nullptr; };
  if ((out.scheme != "https" && out.scheme != "http") || out.host.empty() || !std::ranges::all_of(out.host, is_of_host))
    return fail(ec::configuration,
                "the S3 endpoint must be https://HOST[:PORT] or http://HOST[:PORT], without a user or a path");
  return {};
}

} // namespace

variables process_variables() {
  variables out;
  for (char** each = environ; *each != nullptr; ++each)
    if (const auto* equals = std::strchr(*each, '='))
      out.emplace(std::string_view{*each, equals}, equals + 1);
  return out;
}

result<credentials> access::current_credentials() const {
  return credentials_file.empty()
             ? checked(fixed, "the environment; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or "
                              "AWS_SHARED_CREDENTIALS_FILE")
             : read_profile(credentials_file, profile);
}

result<access> read_access(const variables& from, std::string_view bucket) {
  access out;
  if (auto read = read_endpoint(first_set(from, {"AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"}), out); !read)
    return tl::make_unexpected(read.error());
  out.region = first_set(from, {"AWS_REGION", "AWS_DEFAULT_REGION"}, "us-east-1");
  if (!is_one_word(out.region))
    return fail(ec::configuration, "the S3 region contains a space or a special character");
  // A dot in the bucket's name would not match the wildcard certificate.
  const bool prefers_virtual = out.host.ends_with(".amazonaws.com") && bucket.find_first_of("._") == bucket.npos;
  const auto addressing = first_set(from, {"SIGNET_S3_ADDRESSING"}, prefers_virtual ? "virtual" : "path");
  if (addressing != "virtual" && addressing != "path")
    return fail(ec::configuration, "the S3 addressing style must be path or virtual, not \"" + addressing + "\"");
  out.virtual_hosted = addressing == "virtual";
  out.ca_file = first_set(from, {"AWS_CA_BUNDLE"});
  out.fixed = {first_set(from, {"AWS_ACCESS_KEY_ID"}), first_set(from, {"AWS_SECRET_ACCESS_KEY"}),
               first_set(from, {"AWS_SESSION_TOKEN"})};
  if (out.fixed.key_id.empty())
    out.credentials_file = first_set(from, {"AWS_SHARED_CREDENTIALS_FILE"});
  out.profile = first_set(from, {"AWS_PROFILE"}, "default");
  return out.current_credentials().map([&](const credentials&) { return out; });
}

} // namespace signet::storage::s3
