// The client's calls on single objects, on multipart uploads, and on the bucket's configuration.
#include "storage/s3/listing_page.hpp"

namespace signet::storage::s3 {
namespace {

constexpr auto ignore_answer = [](const auto&) {};

status unless_absent(const error& why) { return why.code == ec::not_found ? status{} : std::unexpected(why); }

fields version_query(const std::string& version) {
  if (version.starts_with(generation_prefix))
    return {{"generation", version.substr(generation_prefix.size())}};
  return version.empty() ? fields{} : fields{{"versionId", version}};
}

} // namespace

status client::put(const std::string& name, bytes_view content) {
  return send({.method = "PUT", .name = name, .body = content}).transform(ignore_answer);
}

status client::put_new(const std::string& name, bytes_view content) {
  const auto done = send({.method = "PUT", .name = name, .headers = {{"if-none-match", "*"}}, .body = content});
  return !done && done.error().code == ec::wrong_format ? put(name, content) : done.transform(ignore_answer);
}

result<bytes> client::get(const std::string& name, std::size_t bytes_max, const std::string& version) {
  auto got = send({.method = "GET", .name = name, .query = version_query(version), .answer_bytes_max = bytes_max});
  if (!got)
    return std::unexpected(got.error());
  if (got->body.size() > bytes_max)
    return fail(ec::too_large, "cannot read " + where_.url_of(name) + ": it is larger than expected");
  return std::move(got->body);
}

result<bytes> client::get_range(const std::string& name, std::uint64_t offset, std::size_t size) {
  const auto first = std::to_string(offset) + "-";
  auto got = send({.method = "GET",
                   .name = name,
                   .headers = {{"range", "bytes=" + first + std::to_string(offset + size - 1)}},
                   .answer_bytes_max = size});
  if (!got)
    return std::unexpected(got.error());
  if (got->status == 206 ? !got->content_range.starts_with("bytes " + first) : offset != 0)
    return fail(ec::io, "cannot read " + where_.url_of(name) + ": the server did not send the requested range");
  if (got->body.size() != size)
    return fail(ec::corrupt, "cannot read " + where_.url_of(name) + ": the object has the wrong length");
  return std::move(got->body);
}

status client::remove(const std::string& name, const std::string& version) {
  const auto done = send({.method = "DELETE", .name = name, .query = version_query(version)});
  return done ? status{} : unless_absent(done.error());
}

status client::purge(const std::string& name) {
  const auto versions = list_versions(name);
  if (!versions)
    return std::unexpected(versions.error());
  for (const auto& each : *versions)
    if (auto removed = each.name == name ? remove(name, each.version) : status{}; !removed)
      return removed;
  return {};
}

result<std::string> client::begin_upload(const std::string& name) {
  return send({.method = "POST", .name = name, .query = {{"uploads", ""}}, .xml_root = "InitiateMultipartUploadResult"})
      .and_then([&](const answer& got) -> result<std::string> {
        if (auto id = got.xml.text_of("UploadId"); !id.empty())
          return id;
        return fail(ec::io, "cannot write " + where_.url_of(name) + ": the server sent no upload id");
      });
}

result<std::string> client::upload_part(const unfinished_upload& upload, std::size_t number, bytes_view content) {
  const fields query{{"partNumber", std::to_string(number)}, {"uploadId", upload.id}};
  return send({.method = "PUT", .name = upload.name, .query = query, .body = content}).transform([](const answer& got) {
    return got.etag;
  });
}

status client::complete_upload(const unfinished_upload& upload, std::span<const std::string> etags,
                               std::uint64_t size_bytes) {
  std::string parts = "<CompleteMultipartUpload>";
  for (std::size_t i = 0; i < etags.size(); ++i)
    parts +=
        "<Part><PartNumber>" + std::to_string(i + 1) + "</PartNumber><ETag>" + xml_escaped(etags[i]) + "</ETag></Part>";
  parts += "</CompleteMultipartUpload>";
  const auto done = send({.method = "POST",
                          .name = upload.name,
                          .query = {{"uploadId", upload.id}},
                          .body = as_bytes(parts),
                          .xml_root = "CompleteMultipartUploadResult"});
  if (done || done.error().code != ec::not_found)
    return done.transform(ignore_answer);
  // An earlier attempt may have completed the upload, and only its answer was lost.
  return list(upload.name).and_then([&](const std::vector<listed_object>& found) {
    const bool is_there = !found.empty() && found[0].name == upload.name && found[0].size_bytes == size_bytes;
    return is_there ? status{} : fail(ec::io, done.error().context);
  });
}

status client::abort_upload(const unfinished_upload& upload) {
  const auto done = send({.method = "DELETE", .name = upload.name, .query = {{"uploadId", upload.id}}});
  return done ? status{} : unless_absent(done.error());
}

result<bool> client::is_versioned() {
  if (is_versioned_)
    return *is_versioned_;
  const auto got =
      send({.method = "GET", .name = {}, .query = {{"versioning", ""}}, .xml_root = "VersioningConfiguration"});
  if (!got && got.error().code != ec::wrong_format)
    return std::unexpected(got.error());
  return is_versioned_.emplace(got && !got->xml.text_of("Status").empty());
}

result<bool> client::has_object_lock() {
  const auto got =
      send({.method = "GET", .name = {}, .query = {{"object-lock", ""}}, .xml_root = "ObjectLockConfiguration"});
  if (!got && got.error().code != ec::not_found && got.error().code != ec::wrong_format)
    return std::unexpected(got.error());
  return got && got->xml.text_of("ObjectLockEnabled") == "Enabled";
}

} // namespace signet::storage::s3
