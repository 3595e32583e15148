#include "actors/tracing/span_exporter.hpp"

#include "actors/tracing/otlp.hpp"
#include "storage/retention/erasure.hpp"
#include "storage/retention/redaction_plan.hpp"
#include "storage/views/pruned.hpp"
#include "storage/views/read.hpp"

#include <spdlog/spdlog.h>

namespace signet {
namespace {

constexpr std::chrono::seconds export_period{1}, export_timeout{10}, export_backoff_max{30}, export_overlap{30},
    export_backlog_max{3'600};
constexpr std::size_t export_spans_max = 1'000, export_record_bytes_max = 16U << 20;

std::size_t discard_collector_answer(char*, std::size_t size, std::size_t count, void*) { return size * count; }

int abort_if_stopping(void* stopping, curl_off_t, curl_off_t, curl_off_t, curl_off_t) {
  return static_cast<const std::atomic<bool>*>(stopping)->load() ? 1 : 0;
}

} // namespace

span_exporter::span_exporter(const storage::environment& store, std::string url, const std::atomic<bool>& stopping)
    : store_{store}, url_{std::move(url)}, stopping_{stopping} {
  // Collectors are often named without the path, as in OTEL_EXPORTER_OTLP_ENDPOINT.
  if (const auto path = url_.find('/', url_.find("//") + 2); path == std::string::npos || path + 1 == url_.size())
    url_ = url_.substr(0, path) + "/v1/traces";
}

std::chrono::microseconds span_exporter::poll(bool leads) {
  if (!std::exchange(has_led_, leads) && leads)
    skip_older_than(export_overlap);
  if (!leads)
    return export_period;
  otlp_batch batch;
  auto read = exported_;
  bool has_more = false;
  {
    const auto txn = store_.read();
    const auto end = storage::read_applied(txn).index;
    for (std::size_t size = 0; read < end && batch.size() < export_spans_max && size < export_record_bytes_max;) {
      read = std::min(storage::next_kept(txn, read), end);
      const auto record = storage::read_past(txn, read);
      size += record.size_bytes;
      if (const auto* committed = std::get_if<committed_content>(&record.entry.what))
        batch.add(txn, *committed);
    }
    has_more = read < end;
  }
  const bool is_done = batch.size() == 0 || send(batch.encode());
  if (is_done)
    exported_ = read;
  backoff_ = is_done ? std::chrono::seconds{} : std::clamp(2 * backoff_, export_period, export_backoff_max);
  if ((has_more || !is_done) && skip_older_than(export_backlog_max))
    warn("the export is an hour behind, so older spans are skipped");
  return has_more || !is_done ? backoff_ : export_period;
}

bool span_exporter::skip_older_than(std::chrono::milliseconds age) {
  const auto txn = store_.read();
  const auto applied = storage::read_applied(txn);
  const auto now = value(applied.last_time);
  const auto first = storage::first_index_after(
      txn, wall_ms{now - std::min(now, static_cast<std::uint64_t>(age.count()))}, next(applied.index));
  const log_index skipped{value(first) - 1};
  return std::exchange(exported_, std::max(exported_, skipped)) < skipped;
}

bool span_exporter::send(const std::string& body) {
  auto* easy = handle_.get();
  net::curl_headers headers;
  net::append_header(headers, "Content-Type: application/json");
  net::append_header(headers, "Expect:");
  net::set_target(easy, url_, "http,https");
  curl_easy_setopt(easy, CURLOPT_HTTPHEADER, headers.get());
  curl_easy_setopt(easy, CURLOPT_POSTFIELDS, body.c_str());
  curl_easy_setopt(easy, CURLOPT_TIMEOUT, static_cast<long>(export_timeout.count()));
  curl_easy_setopt(easy, CURLOPT_WRITEFUNCTION, discard_collector_answer);
  curl_easy_setopt(easy, CURLOPT_NOPROGRESS, 0L);
  curl_easy_setopt(easy, CURLOPT_XFERINFOFUNCTION, abort_if_stopping);
  curl_easy_setopt(easy, CURLOPT_XFERINFODATA, &stopping_);
  if (const auto code = curl_easy_perform(easy); code != CURLE_OK) {
    warn(curl_easy_strerror(code));
    return false;
  }
  long answer = 0;
  curl_easy_getinfo(easy, CURLINFO_RESPONSE_CODE, &answer);
  // OTLP forbids repeating a request after any other status.
  const bool is_retryable = answer == 429 || (answer >= 502 && answer <= 504);
  if (answer / 100 != 2)
    warn("the collector has answered with status " + std::to_string(answer) +
         (is_retryable ? "" : ", so spans are dropped"));
  return !is_retryable;
}

/// The URL is left out, because it may contain a password.
void span_exporter::warn(const std::string& reason) {
  const auto now = std::chrono::steady_clock::now();
  if (now < next_warning_ || stopping_)
    return;
  next_warning_ = now + std::chrono::minutes{1};
  spdlog::warn(R"(span_export_failed reason="{}" next="check the collector and tracing.endpoint")", reason);
}

} // namespace signet
