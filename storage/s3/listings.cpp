// The client's listings.
#include "storage/s3/listing_page.hpp"

#include <charconv>
#include <ctime>
#include <set>

namespace signet::storage::s3 {
namespace {

/// A key as a page gives it. Keys are requested URL-encoded, because XML cannot carry every character.
std::string decoded_key(std::string_view text, std::string_view encoding) {
  if (encoding != "url")
    return std::string{text};
  std::string out;
  for (std::size_t at = 0; at < text.size(); ++at) {
    const auto byte = text[at] == '%' ? from_hex(text.substr(at + 1, 2)).value_or(bytes{}) : bytes{};
    out += !byte.empty() ? static_cast<char>(byte[0]) : text[at] == '+' ? ' ' : text[at];
    at += 2 * byte.size();
  }
  return out;
}

wall_ms modification_time(const xml_element& entry) {
  std::tm parts{};
  if (::strptime(entry.text_of("LastModified").c_str(), "%Y-%m-%dT%H:%M:%S", &parts) == nullptr)
    return {};
  return wall_ms{static_cast<std::uint64_t>(std::max<std::time_t>(::timegm(&parts), 0)) * 1'000};
}

std::optional<listed_object> object_in(const xml_element& entry, std::string name, bool versions) {
  listed_object out{std::move(name), 0, versions ? entry.text_of("VersionId") : "", entry.name == "DeleteMarker"};
  if (const auto generation = entry.text_of("Generation"); versions && out.version.empty() && !generation.empty())
    out.version = std::string{generation_prefix} + generation;
  out.modified = modification_time(entry);
  const auto size = entry.text_of("Size");
  const auto read = std::from_chars(size.data(), size.data() + size.size(), out.size_bytes);
  const bool has_size = read.ec == std::errc{} && read.ptr == size.data() + size.size();
  if ((!has_size && !out.is_delete_marker) || (versions && out.version.empty()))
    return std::nullopt;
  return out;
}

fields next_page(const xml_element& page, bool versions) {
  if (const auto generation = page.text_of("NextGenerationMarker"); versions && !generation.empty())
    return {{"marker", decoded_key(page.text_of("NextMarker"), page.text_of("EncodingType"))},
            {"generation-marker", generation}};
  const auto position = page.text_of(versions ? "NextKeyMarker" : "NextContinuationToken");
  if (position.empty())
    return {};
  if (!versions)
    return {{"continuation-token", position}};
  fields out{{"key-marker", decoded_key(position, page.text_of("EncodingType"))}};
  if (const auto version = page.text_of("NextVersionIdMarker"); !version.empty())
    out["version-id-marker"] = version;
  return out;
}

} // namespace

std::optional<listing_page> read_listing_page(const xml_element& page, const std::string& prefix, bool versions) {
  const auto is_truncated = page.text_of("IsTruncated"), encoding = page.text_of("EncodingType");
  listing_page out{{}, is_truncated == "false", is_truncated == "true" ? next_page(page, versions) : fields{}};
  for (const auto& entry : page.children) {
    if (entry.name != "Contents" && entry.name != "Version" && entry.name != "DeleteMarker")
      continue;
    auto object = object_in(entry, decoded_key(entry.text_of("Key"), encoding), versions);
    if (!object || !object->name.starts_with(prefix))
      return std::nullopt;
    out.objects.push_back(std::move(*object));
  }
  return out;
}

std::unexpected<error> client::bad_listing(const std::string& prefix, const char* why) const {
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
      return std::unexpected(got.error());
    auto page = read_listing_page(got->xml, where_.prefix + prefix, versions);
    if (!page)
      return bad_listing(prefix, "the server sent an invalid entry");
    for (auto& each : page->objects)
      out.emplace_back(std::move(each)).name.erase(0, where_.prefix.size());
    if (page->is_last) {
      std::ranges::stable_sort(out, {}, &listed_object::name);
      return out;
    }
    position = std::move(page->next);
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
    return std::unexpected(got.error());
  const auto encoding = got->xml.text_of("EncodingType");
  std::vector<unfinished_upload> out;
  for (const auto& entry : got->xml.children)
    if (const auto key = decoded_key(entry.text_of("Key"), encoding);
        key.starts_with(where_.prefix + prefix) && !entry.text_of("UploadId").empty())
      out.push_back({key.substr(where_.prefix.size()), entry.text_of("UploadId")});
  return out;
}

} // namespace signet::storage::s3
