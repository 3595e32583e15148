// GET /v1/files/{token}
#include "gateway/http/exchange.hpp"
#include "gateway/http/spool.hpp"
#include "net/download_rules.hpp"

#include <fcntl.h>

namespace signet::gateway {
namespace {

/// The whole file is verified before its first byte is served. It has no name any more when this returns.
result<descriptor> fetch_file(const exchange& at, const client_core::attachment_metadata& metadata) {
  const auto reserved = at.shared.disk->reserve_space(metadata.size_bytes);
  const auto spool = reserved.and_then(
      [&](const std::shared_ptr<void>&) { return spooled_transfer::open(at.shared, at.user.config->name); });
  if (!spool)
    return std::unexpected(spool.error());
  const auto path =
      run_file_job(at.shared, [&] { return (*spool)->files().download(metadata, (*spool)->directory()); });
  if (!path && path.error().code == ec::not_found)
    return fail(ec::not_found, "the file has expired or was erased");
  if (!path)
    return std::unexpected(cluster_unavailable(path.error()));
  descriptor out{::open(path->c_str(), O_RDONLY | O_CLOEXEC)};
  if (!out)
    return io_failure("cannot read the spooled file");
  return out;
}

void write_range(http_connection& to, const descriptor& file, const download_plan& plan) {
  constexpr std::uint64_t part_bytes = 256 << 10;
  for (auto at = plan.first; at < plan.end; at += part_bytes) {
    const auto part = read_exactly(file, at, std::min(part_bytes, plan.end - at));
    if (!part || !to.write_body(*part))
      return to.close_after_response();
  }
}

} // namespace

status download_file(const exchange& at, const std::string& token) {
  using kind = download_plan::kind;
  const auto metadata = open_file_token(*at.user.config, token);
  if (!metadata)
    return fail(ec::not_found, "this is not the path of a file that this account has received");
  const auto file = fetch_file(at, *metadata);
  if (!file)
    return std::unexpected(file.error());
  const auto& request = at.request;
  const auto etag = "\"" + metadata->stored().id().hex() + "\"", size = std::to_string(metadata->size_bytes);
  const auto plan = plan_download({request.method,
                                   {},
                                   request.header("range"),
                                   request.header("if-range"),
                                   request.header("if-match"),
                                   request.header("if-none-match")},
                                  etag, metadata->size_bytes);
  http_headers headers{{"ETag", etag}, {"Accept-Ranges", "bytes"}};
  if (plan.what == kind::not_modified) {
    at.connection.respond(304, headers, {});
  } else if (plan.what == kind::precondition_failed) {
    at.connection.respond_with_problem(412, {ec::version_conflict, "the file has another ETag"}, headers);
  } else if (plan.what == kind::not_satisfiable) {
    headers.emplace_back("Content-Range", "bytes */" + size);
    at.connection.respond_with_problem(416, {ec::configuration, "the file has " + size + " bytes"}, headers);
  } else {
    headers.emplace_back("Content-Type", content_type_for(metadata->text));
    headers.emplace_back("Content-Disposition", content_disposition_for(metadata->name));
    if (plan.what == kind::partial)
      headers.emplace_back("Content-Range",
                           "bytes " + std::to_string(plan.first) + "-" + std::to_string(plan.end - 1) + "/" + size);
    if (at.connection.begin_response(plan.what == kind::partial ? 206 : 200, headers, plan.end - plan.first) &&
        !at.connection.is_head())
      write_range(at.connection, *file, plan);
  }
  return {};
}

} // namespace signet::gateway
