#include "actors/tracing/span_exporter.hpp"

#include "actors/tracing/otlp.hpp"
#include "messages/envelope/saved_text.hpp"
#include "messages/util/bounded_input.hpp"
#include "messages/util/json_input.hpp"
#include "storage/retention/erasure.hpp"
#include "storage/retention/redaction_plan.hpp"
#include "storage/views/pruned.hpp"
#include "storage/views/read.hpp"

#include <spdlog/spdlog.h>
#include <sstream>

namespace signet {
namespace {

constexpr std::chrono::seconds export_period{1}, export_timeout{10}, export_backoff_max{30}, export_overlap{30},
    export_backlog_max{3'600}, export_retry_after_max{600};
constexpr std::size_t export_spans_max = 1'000, export_record_bytes_max = 16U << 20;

/// Returns the values, which are secret.
result<std::string> add_collector_headers(const std::string& file, net::curl_headers& to) {
  const auto raw = file.empty() ? bytes{} : read_file(file, 16UL * 1024);
  if (!raw)
    return fail(raw.error(), "tracing.headers_file: " + raw.error().context);
  std::string values;
  std::istringstream lines{std::string{signet::as_text(without_utf8_mark(*raw))}};
  for (std::string line; std::getline(lines, line);) {
    line.erase(line.find_last_not_of(" \t\r") + 1);
    const auto end = line.find_first_of(":=");
    if (line.empty() || line.starts_with('#'))
      continue;
    if (end == 0 || end == std::string::npos || line.find_first_of(" \t") < end || line.contains('\r'))
      return fail(ec::configuration, "each line of tracing.headers_file must be NAME: VALUE");
    net::append_header(to, line.replace(end, 1, ":"));
    values += line.substr(end) + " ";
  }
  return values;
}

/// A collector that has rejected only some spans, or has a warning, still answers with status 200.
std::optional<std::string> find_partial_success(const std::string& answer, std::string_view secrets) {
  const auto partial = parse_json(answer);
  if (!partial.contains("partialSuccess") || !partial["partialSuccess"].is_object())
    return std::nullopt;
  const auto& fields = partial["partialSuccess"];
  const auto rejected = net::reason_in(fields.value("rejectedSpans", nlohmann::json(0)).dump(), {});
  const auto reason = net::reason_in(fields.value("errorMessage", nlohmann::json("")).dump(), secrets);
  if (rejected == "0" && reason.empty())
    return std::nullopt;
  return "the collector has rejected " + rejected + " spans: " + reason;
}

int abort_if_stopping(void* stopping, curl_off_t, curl_off_t, curl_off_t, curl_off_t) {
  return static_cast<const std::atomic<bool>*>(stopping)->load() ? 1 : 0;
}

} // namespace

span_exporter::span_exporter(const storage::environment& store, span_collector to, const std::atomic<bool>& stopping)
    : store_{store}, to_{std::move(to)}, stopping_{stopping} {
  auto& url = to_.url;
  // Collectors are often named without the path, as in OTEL_EXPORTER_OTLP_ENDPOINT.
  if (const auto path = url.find('/', url.find("//") + 2); path == std::string::npos || path + 1 == url.size())
    url = url.substr(0, path) + "/v1/traces";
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
  return !is_done ? std::max(backoff_, retry_after_) : has_more ? backoff_ : export_period;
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
  const auto secrets = add_collector_headers(to_.headers_file, headers).transform([&](const std::string& values) {
    return values + (to_.url.contains('@') || to_.url.contains('?') ? to_.url : "");
  });
  if (!secrets) {
    warn(secrets.error().context);
    return false;
  }
  net::append_header(headers, "Content-Type: application/json");
  net::append_header(headers, "Expect:");
  net::set_target(easy, to_.url, "http,https", to_.ca_file);
  curl_easy_setopt(easy, CURLOPT_HTTPHEADER, headers.get());
  curl_easy_setopt(easy, CURLOPT_POSTFIELDS, body.c_str());
  curl_easy_setopt(easy, CURLOPT_TIMEOUT, static_cast<long>(export_timeout.count()));
  net::answer_excerpt answer;
  answer.collect(easy);
  curl_easy_setopt(easy, CURLOPT_NOPROGRESS, 0L);
  curl_easy_setopt(easy, CURLOPT_XFERINFOFUNCTION, abort_if_stopping);
  curl_easy_setopt(easy, CURLOPT_XFERINFODATA, &stopping_);
  const auto code = curl_easy_perform(easy);
  const auto status = net::status_of(easy);
  retry_after_ = net::retry_after_of(easy, export_retry_after_max);
  // OTLP forbids repeating a request after any other status.
  const bool is_retryable = status == 0 || status == 429 || (status >= 502 && status <= 504);
  if (status / 100 != 2)
    warn(net::describe_outcome(easy, code, answer, *secrets) + (is_retryable ? "" : "; the spans are dropped"));
  else if (const auto partial = find_partial_success(answer.text(), *secrets))
    warn(*partial);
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
