#include "actors/push/push_requests.hpp"

#include <algorithm>

namespace signet {
namespace {

constexpr long push_timeout_s = 10, push_requests_per_host_max = 64;
constexpr std::size_t push_requests_max = 256, push_tokens_max = 1'000;
/// A token is reused, because push services cache their checks. RFC 8292 limits its lifetime to 24 hours.
constexpr std::uint64_t token_reuse_ms = 6 * 3'600'000ULL, token_lifetime_ms = 2 * token_reuse_ms;

} // namespace

bool push_requests::can_start(const push_subscription& to) const {
  return running_.size() < push_requests_max &&
         std::ranges::count(running_, host_of_url(to.endpoint).value(), &request::host) < push_requests_per_host_max;
}

const std::string& push_requests::authorization(const std::string& host, wall_ms now) {
  const auto period = value(now) / token_reuse_ms;
  if (std::exchange(token_period_, period) != period || tokens_.size() > push_tokens_max)
    tokens_.clear();
  auto& token = tokens_[host];
  if (token.empty()) {
    const auto origin = "https://" + (host.ends_with(":443") ? host.substr(0, host.rfind(':')) : host);
    token = vapid_authorization(service_.keys()->vapid, origin, service_.settings().contact,
                                wall_ms{value(now) + token_lifetime_ms});
  }
  return token;
}

void push_requests::start(const push_subscription& to, std::string_view text, wall_ms now,
                          std::function<void(const push_answer&)> done) {
  auto& made = running_.emplace_back();
  made.host = host_of_url(to.endpoint).value();
  made.secrets = to.endpoint + " " + authorization(made.host, now);
  made.done = std::move(done);
  made.body = encrypt_push(to, text, system_random());
  made.check.allows = std::bind_front(&push_service::allows_address, &service_);
  // With a constant topic, the service keeps only the newest push for a device that is offline.
  for (const auto* line :
       {"Content-Encoding: aes128gcm", "Content-Type: application/octet-stream", "Topic: messages", "Urgency: high"})
    net::append_header(made.headers, line);
  net::append_header(made.headers, "TTL: " + std::to_string(push_ttl.count()));
  net::append_header(made.headers, "Authorization: " + authorization(made.host, now));
  auto* easy = made.handle.get();
  net::set_untrusted_target(easy, to.endpoint, "https", made.check);
  curl_easy_setopt(easy, CURLOPT_HTTPHEADER, made.headers.get());
  curl_easy_setopt(easy, CURLOPT_POSTFIELDS, made.body.data());
  curl_easy_setopt(easy, CURLOPT_POSTFIELDSIZE, static_cast<long>(made.body.size()));
  curl_easy_setopt(easy, CURLOPT_TIMEOUT, push_timeout_s);
  made.answer.collect(easy);
  curl_multi_add_handle(multi_.get(), easy);
}

void push_requests::poll() {
  int count = 0;
  curl_multi_perform(multi_.get(), &count);
  while (const auto* ended = curl_multi_info_read(multi_.get(), &count)) {
    auto* easy = ended->easy_handle;
    const auto found = std::ranges::find_if(running_, [&](const request& each) { return each.handle.get() == easy; });
    push_answer answer{net::status_of(easy), net::retry_after_of(easy, push_ttl)};
    answer.is_barred = !found->check.has_allowed && !found->check.barred.empty();
    if (answer.is_barred)
      answer.reason = found->host + " has the address " + found->check.barred + ", which is not in push.addresses";
    else
      answer.reason =
          found->host + ": " + net::describe_outcome(easy, ended->data.result, found->answer, found->secrets);
    curl_multi_remove_handle(multi_.get(), easy);
    const auto done = std::move(found->done);
    running_.erase(found);
    done(answer);
  }
}

void push_requests::cancel_all() {
  for (const auto& each : running_)
    curl_multi_remove_handle(multi_.get(), each.handle.get());
  running_.clear();
}

} // namespace signet
