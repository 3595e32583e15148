// The client's listings. Callers delete what a listing lacks, so any doubt about a page fails the whole listing.
#include "storage/s3/client.hpp"

#include <charconv>
#include <set>

namespace signet::storage::s3 {
namespace {

/// A key as a page gives it. Keys are requested URL-encoded, because XML cannot carry every character.
std::string key_in(const xml_element& page, std::string_view text) {
  if (page.text_of("EncodingType") != "url")
    return std::string{text};
  std::string out;
  for (std::size_t at = 0; at < text.size(); ++at) {
    const auto byte = text[at] == '%' ? from_hex(text.substr(at + 1, 2)).value_or(bytes{}) : bytes{};
    out += !byte.empty() ? static_cast<char>(byte[0]) : text[at] == '+' ? ' ' : text[at];
    at += 2 * byte.size();
  }
  return out;
}

std::optional<listed_object> object_in(const xml_element& entry, std::string name, bool versions) {
  listed_object out{std::move(name), 0, versions ? entry.text_of("VersionId") : "", entry.name == "DeleteMarker"};
  const auto size = entry.text_of("Size");
  const bool has_size = std::from_chars(size.data(), size.data() + size.size(), out.size_bytes).ec == std::errc{};
  if ((!has_size && !out.is_delete_marker) || (versions && out.version.empty()))
    return std::nullopt;
  return out;
}

/// The parameters that ask for the page after this one; empty if the page does not give them.
fields next_page(const xml_element& page, bool versions) {
  const auto position = page.text_of(versions ? "NextKeyMarker" : "NextContinuationToken");
  if (position.empty())
    return {};
  if (!versions)
    return {{"continuation-token", position}};
  fields out{{"key-marker", key_in(page, position)}};
  if (const auto version = page.text_of("NextVersionIdMarker"); !version.empty())
    out["version-id-marker"] = version;
  return out;
}

} // namespace

tl::unexpected<error> client::bad_listing(const std::string& prefix, const char* why) const {
  return fail(ec::io, "cannot list " + where_.url_of(prefix) + ": " + why);
}

result<std::vector<listed_object>> client::list_pages(const std::string& prefix, bool versions) {
  std::vector<listed_object> out;
  std::set<fields> visited;
  for (fields position; visited.insert(position).second;) {
    auto query = position;
    query.insert({{"prefix", where_.prefix + prefix}, {"encoding-type", "url"}});
    query.emplace(versions ? "versions" : "list-type", versions ? "" : "2");
    const auto got = send({.method = "GET",
                           .name = {},
                           .query = query,
                           .xml_root = versions ? "ListVersionsResult" : "ListBucketResult"});
    if (!got)
      return tl::make_unexpected(got.error());
    for (const auto& entry : got->xml.children) {
      if (entry.name != "Contents" && entry.name != "Version" && entry.name != "DeleteMarker")
        continue;
      const auto key = key_in(got->xml, entry.text_of("Key"));
      auto object = key.starts_with(where_.prefix + prefix)
                        ? object_in(entry, key.substr(where_.prefix.size()), versions)
                        : std::nullopt;
      if (!object)
        return bad_listing(prefix, "the server sent an invalid entry");
      out.push_back(std::move(*object));
    }
    const auto is_truncated = got->xml.text_of("IsTruncated");
    if (is_truncated == "false") {
      std::ranges::stable_sort(out, {}, &listed_object::name);
      return out;
    }
    position = is_truncated == "true" ? next_page(got->xml, versions) : fields{};
  }
  return bad_listing(prefix, "the listing is incomplete, and the server does not say where it continues");
}

result<std::vector<listed_object>> client::list(const std::string& prefix) { return list_pages(prefix, false); }

result<std::vector<listed_object>> client::list_versions(const std::string& prefix) {
  return is_versioned().and_then([&](bool versions) { return list_pages(prefix, versions); });
}

result<std::vector<unfinished_upload>> client::list_uploads(const std::string& prefix) {
  const fields query{{"uploads", ""}, {"prefix", where_.prefix + prefix}, {"encoding-type", "url"}};
  const auto got = send({.method = "GET", .name = {}, .query = query, .xml_root = "ListMultipartUploadsResult"});
  if (!got)
    return tl::make_unexpected(got.error());
  std::vector<unfinished_upload> out;
  for (const auto& entry : got->xml.children)
    if (const auto key = key_in(got->xml, entry.text_of("Key"));
        key.starts_with(where_.prefix + prefix) && !entry.text_of("UploadId").empty())
      out.push_back({key.substr(where_.prefix.size()), entry.text_of("UploadId")});
  return out;
}

} // namespace signet::storage::s3
