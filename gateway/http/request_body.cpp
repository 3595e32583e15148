#include "gateway/http/request_body.hpp"

#include "gateway/accounts/credentials.hpp"

#include <fcntl.h>

namespace signet::gateway {
namespace {

constexpr std::string_view spooled_name = "body";
/// GitHub sends up to 25 MB.
constexpr std::uint64_t hook_body_bytes_max = 25 << 20;

error upload_failure(const error& cause) {
  if (cause.code == ec::disk_full)
    return cluster_disk_full();
  const bool is_decided = cause.code == ec::not_private || cause.code == ec::unknown_identity ||
                          cause.code == ec::quota || cause.code == ec::too_large;
  return is_decided ? error{cause.code, render(cause)} : cluster_unavailable(cause);
}

std::unexpected<error> file_too_large(std::uint64_t limit) {
  if (limit == hook_body_bytes_max)
    return fail(ec::too_large, "the body may have at most 25 MiB; send a reference to larger contents");
  return fail(ec::too_large, "the cluster takes files of at most " + std::to_string(limit) +
                                 " bytes; its operator can raise storage.file_bytes_max");
}

} // namespace

result<request_body> request_body::read(const exchange& at, bool must_be_file, const std::function<bool()>& is_repeat) {
  request_body out;
  return out.read_all(at, must_be_file, is_repeat).transform([&] { return std::move(out); });
}

result<request_body> request_body::read_for_actor(const exchange& at, std::size_t text_bytes_max) {
  request_body out;
  out.text_bytes_max_ = text_bytes_max;
  out.file_bytes_max_ = hook_body_bytes_max;
  return out.read_all(at, false, [] { return false; }).transform([&] { return std::move(out); });
}

status request_body::read_all(const exchange& at, bool must_be_file, const std::function<bool()>& is_repeat) {
  hmac_sha256 hash{keyed_hash(*at.user.config, "body", {}).view()};
  auto done = must_be_file || at.request.content_length > text_bytes_max_ ? begin_file(at, is_repeat()) : status{};
  while (done) {
    const auto part = at.connection.read_body();
    if (!part)
      return std::unexpected(part.error());
    if (part->empty())
      break;
    hash.add(*part);
    if (is_file())
      done = append_to_file(at, *part);
    else if (text_.append(as_text(*part)).size() > text_bytes_max_)
      done =
          begin_file(at, is_repeat()).and_then([&] { return append_to_file(at, as_bytes(std::exchange(text_, {}))); });
  }
  hash_ = hash.finish();
  return done;
}

status request_body::begin_file(const exchange& at, bool is_repeat) {
  is_file_ = true;
  if (is_repeat)
    return {};
  auto opened =
      at.shared.disk->check_space().and_then([&] { return spooled_transfer::open(at.shared, at.user.config->name); });
  if (!opened)
    return std::unexpected(opened.error());
  spool_ = std::move(*opened);
  const auto limit = spool_->find_limit();
  if (!limit)
    return std::unexpected(upload_failure(limit.error()));
  file_bytes_max_ = std::min(file_bytes_max_, *limit);
  if (at.request.content_length > file_bytes_max_)
    return file_too_large(file_bytes_max_);
  const auto path = spool_->directory() / spooled_name;
  file_ = descriptor{::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600)};
  return file_ ? at.shared.disk->check_space(at.request.content_length.value_or(0))
               : io_failure("cannot spool the body");
}

status request_body::append_to_file(const exchange& at, bytes_view part) {
  const auto offset = std::exchange(file_bytes_, file_bytes_ + part.size());
  if (file_bytes_ > file_bytes_max_)
    return file_too_large(file_bytes_max_);
  if (!spool_)
    return {};
  at.shared.disk->measure_space();
  return at.shared.disk->check_space(part.size()).and_then([&] { return write_exactly(file_, offset, part); });
}

status request_body::put_into(submission& to, const std::string& file_name, const exchange& at) {
  if (!is_file()) {
    to.message.body = std::move(text_);
    return complete_message(to.message);
  }
  const auto spool = std::exchange(spool_, nullptr);
  if (!spool)
    return fail(ec::unavailable,
                "the Idempotency-Key has become free during this request, which sent nothing; repeat it");
  auto uploaded = spool->is_private_to(to.to, at.user.config->settings.privacy).and_then([&](bool is_private) {
    to.holds_file_key = is_private;
    return run_file_job(at.shared,
                        [&] { return spool->files().upload(spool->directory() / spooled_name, is_private); });
  });
  file_.close();
  if (!uploaded)
    return std::unexpected(upload_failure(uploaded.error()));
  uploaded->name = file_name;
  to.message.attach(std::move(*uploaded));
  return {};
}

result<digest> request_body::put_into(actor_request& to, const exchange& at) {
  if (!is_file()) {
    to.body = std::move(text_);
    return digest{};
  }
  to.body = body_in_file;
  const auto spool = std::exchange(spool_, nullptr);
  return run_file_job(at.shared, [&] { return spool->files().upload(spool->directory() / spooled_name, false); })
      .transform([](const auto& uploaded) { return uploaded.stored().id(); })
      .transform_error(upload_failure);
}

} // namespace signet::gateway
