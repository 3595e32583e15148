#include "storage/s3/access.hpp"

#include "messages/util/bounded_input.hpp"
#include "storage/s3/credentials.hpp"

#include <algorithm>
#include <cstring>
#include <unistd.h>

namespace signet::storage::s3 {
namespace {

std::string first_set(const variables& from, std::initializer_list<const char*> names, const char* otherwise = "") {
  for (const auto* name : names)
    if (const auto found = from.find(name); found != from.end() && !found->second.empty())
      return found->second;
  return otherwise;
}

/// The first file with credentials for the profile, in the order of the AWS command line. Otherwise the first that is
/// named or exists.
std::string choose_credentials_file(const variables& from, const std::string& profile) {
  std::vector<std::string> files;
  for (const auto& [variable, usual] :
       {std::pair{"AWS_SHARED_CREDENTIALS_FILE", "/.aws/credentials"}, {"AWS_CONFIG_FILE", "/.aws/config"}}) {
    const auto named = first_set(from, {variable}), in_home = first_set(from, {"HOME"}) + usual;
    if (!named.empty() || ::access(in_home.c_str(), F_OK) == 0)
      files.push_back(named.empty() ? in_home : named);
  }
  const auto found =
      std::ranges::find_if(files, [&](const std::string& file) { return has_credentials(file, profile); });
  return found != files.end() ? *found : files.empty() ? "" : files.front();
}

status read_endpoint(const std::string& url, access& out) {
  if (url.empty())
    return fail(ec::configuration, "no S3 endpoint is configured; set AWS_ENDPOINT_URL_S3, for example to "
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
             ? check_credentials(fixed, "the environment; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or "
                                        "AWS_SHARED_CREDENTIALS_FILE")
             : read_credentials(credentials_file, profile);
}

result<access> read_access(const variables& from, std::string_view bucket) {
  access out;
  if (auto read = read_endpoint(first_set(from, {"AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"}), out); !read)
    return std::unexpected(read.error());
  out.region = first_set(from, {"AWS_REGION", "AWS_DEFAULT_REGION"}, "us-east-1");
  if (!is_one_word(out.region))
    return fail(ec::configuration, "the S3 region contains a space or a special character");
  // A dot in the bucket's name would not match the wildcard certificate.
  const bool prefers_virtual = out.host.ends_with(".amazonaws.com") && bucket.find_first_of("._") == bucket.npos;
  const auto addressing = first_set(from, {"SIGNET_S3_ADDRESSING"}, prefers_virtual ? "virtual" : "path");
  if (addressing != "virtual" && addressing != "path")
    return fail(ec::configuration, "the S3 addressing style must be path or virtual, not \"" + addressing + "\"");
  out.virtual_hosted = addressing == "virtual";
  out.ca_file = first_set(from, {"SIGNET_S3_CA_FILE", "AWS_CA_BUNDLE"});
  if (auto checked = check_pem_file_size(out.ca_file); !checked)
    return std::unexpected(checked.error());
  out.fixed = {first_set(from, {"AWS_ACCESS_KEY_ID"}), first_set(from, {"AWS_SECRET_ACCESS_KEY"}),
               first_set(from, {"AWS_SESSION_TOKEN"})};
  out.profile = first_set(from, {"SIGNET_S3_PROFILE", "AWS_PROFILE"}, "default");
  if (out.fixed.key_id.empty())
    out.credentials_file = choose_credentials_file(from, out.profile);
  return out.current_credentials().transform([&](const credentials&) { return out; });
}

} // namespace signet::storage::s3
