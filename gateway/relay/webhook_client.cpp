#include "gateway/relay/webhook_client.hpp"

#include "gateway/accounts/credentials.hpp"
#include "gateway/accounts/webhook_target.hpp"
#include "messages/util/base64.hpp"
#include "net/curl.hpp"

#include <mutex>
#include <thread>

namespace signet::gateway {
namespace {

struct webhook_request {
  account_config_ptr account;
  received_ptr message;
  webhook_client::callback on_answer;
  std::string body{};
  net::curl_headers headers{};
  net::address_check check{};
  net::answer_excerpt answer{};
  net::curl_handle handle{};

  void sign();
  void prepare();
  std::optional<webhook_failure> find_failure(CURLcode code) const;
};

void webhook_request::sign() {
  // An endpoint that discards repeated ids must still take the message when it has become readable.
  const auto id = id_text(message->id) + (message->may_become_readable() ? "-unreadable" : "");
  const auto time = std::to_string(value(system_clock().wall()) / 1'000);
  const auto proof =
      hmac_sha256{webhook_signing_key(account->settings).value()}.add(id + "." + time + ".").add(body).finish();
  for (const auto& line :
       {"webhook-id: " + id, "webhook-timestamp: " + time, "webhook-signature: v1," + to_base64(proof.view()),
        std::string{"Content-Type: application/json"}, std::string{"Expect:"}})
    net::append_header(headers, line);
}

void webhook_request::prepare() {
  const auto& url = account->settings.webhook_url;
  body = message_json(*account, *message);
  sign();
  check.allows = [grants = webhook_grants(account->settings).value(), url](const std::string& address) {
    return may_connect(grants, url, address);
  };
  handle = net::make_curl_handle();
  net::set_untrusted_target(handle.get(), url, "http,https", check);
  const auto set = [&](CURLoption option, auto to) { curl_easy_setopt(handle.get(), option, to); };
  set(CURLOPT_TIMEOUT, 30L);
  set(CURLOPT_HTTPHEADER, headers.get());
  set(CURLOPT_POSTFIELDSIZE, static_cast<long>(body.size()));
  set(CURLOPT_POSTFIELDS, body.data());
  answer.collect(handle.get());
}

std::optional<webhook_failure> webhook_request::find_failure(CURLcode code) const {
  const auto status_code = net::status_of(handle.get());
  if (status_code / 100 == 2)
    return std::nullopt;
  if (code != CURLE_OK && !check.barred.empty())
    return webhook_failure{"the host is at " + check.barred +
                           ", which is not granted; if that is intended, run: signet gateway set " + account->name +
                           " --webhook-address " + check.barred};
  const auto outcome = net::describe_outcome(handle.get(), code, answer, account->settings.webhook_url + " " + body);
  return webhook_failure{(status_code == 0 ? "" : "the endpoint answers with ") + outcome,
                         net::retry_after_of(handle.get(), std::chrono::days{1}), status_code == 410};
}

} // namespace

struct webhook_client::state {
  /// Returns whether it has started any.
  bool start_requests();
  void finish_requests();
  void work(const std::stop_token& stop);

  net::curl_multi multi = net::make_curl_multi();
  std::mutex mutex;
  std::deque<std::unique_ptr<webhook_request>> waiting; // guarded by `mutex`
  std::map<CURL*, std::unique_ptr<webhook_request>> running;
  std::jthread thread{[this](const std::stop_token& stop) { work(stop); }};
};

bool webhook_client::state::start_requests() {
  constexpr std::size_t running_max = 2'048;
  constexpr std::ptrdiff_t lookups_max = 12; // libcurl has a thread for each
  auto lookups = std::ranges::count_if(running, [](const auto& each) { return !each.second->check.has_allowed; });
  const auto before = running.size();
  const std::lock_guard lock{mutex};
  for (; !waiting.empty() && running.size() < running_max && lookups++ < lookups_max; waiting.pop_front()) {
    waiting.front()->prepare();
    auto* const handle = waiting.front()->handle.get();
    curl_multi_add_handle(multi.get(), handle);
    running.emplace(handle, std::move(waiting.front()));
  }
  return running.size() > before;
}

void webhook_client::state::finish_requests() {
  int count = 0;
  curl_multi_perform(multi.get(), &count);
  while (const auto* ended = curl_multi_info_read(multi.get(), &count)) {
    const auto request = std::move(running.extract(ended->easy_handle).mapped());
    request->on_answer(request->find_failure(ended->data.result));
    curl_multi_remove_handle(multi.get(), request->handle.get());
  }
}

void webhook_client::state::work(const std::stop_token& stop) {
  curl_multi_setopt(multi.get(), CURLMOPT_MAXCONNECTS, 256L);
  const std::stop_callback wake{stop, [this] { curl_multi_wakeup(multi.get()); }};
  while (!stop.stop_requested()) {
    finish_requests();
    if (!start_requests())
      curl_multi_poll(multi.get(), nullptr, 0, 60'000, nullptr);
  }
  for (const auto& [handle, request] : running)
    curl_multi_remove_handle(multi.get(), handle);
}

webhook_client::webhook_client() : state_{std::make_unique<state>()} {}
webhook_client::~webhook_client() = default;

void webhook_client::post(account_config_ptr account, received_ptr message, callback on_answer) {
  const std::lock_guard lock{state_->mutex};
  state_->waiting.push_back(
      std::make_unique<webhook_request>(webhook_request{std::move(account), std::move(message), std::move(on_answer)}));
  curl_multi_wakeup(state_->multi.get());
}

} // namespace signet::gateway
