#include "actors/bots/http/http_fetcher.hpp"
#include "actor_rules.hpp"
#include "actors/bots/http/fair_queue.hpp"
#include "net/curl.hpp"
#include "net/download_rules.hpp"

#include <mutex>
#include <thread>

namespace signet {
namespace {

using fetch_end = bot_fetched::kind;

/// Fields that describe the content, which a redirect to GET drops (RFC 9110, section 15.4).
bool describes_content(const std::string& name) {
  const auto lower = ascii_lowercase(name);
  return lower.starts_with("content-") || lower == "digest" || lower == "last-modified";
}

bool is_form_encoded(std::string_view body) {
  return body.find('=') != std::string_view::npos && std::ranges::all_of(body, [](unsigned char c) {
           return c > ' ' && std::string_view{"{}<>\""}.find(static_cast<char>(c)) == std::string_view::npos;
         });
}

/// One request, through its redirects.
class transfer {
public:
  transfer(fetch_for_bot order, http_grants grants, const std::string& bot)
      : order_{std::move(order)}, grants_{std::move(grants)}, command_{"signet bot config " + bot} {
    auto& request = order_.wanted.request;
    origin_ = host_of_url(request.url).value_or("");
    add_header("Idempotency-Key", order_.wanted.key);
    if (!order_.trace.origin.is_zero() && !has_header("traceparent"))
      for (const auto& [name, text] : trace_headers(order_.trace, order_.tracestate))
        add_header(name, text);
    if (is_form_encoded(request.body))
      add_header("Content-Type", "application/x-www-form-urlencoded");
    progress_ = order_.progress.value_or(request_progress{request.method});
    if (progress_.url.empty())
      progress_.method = request.method;
  }
  CURL* handle() const { return easy_.get(); }
  /// The host that the handler named. The request counts towards its share through all redirects.
  const std::string& origin() const { return origin_; }

  /// Nothing: handle() is ready to be sent.
  std::optional<bot_fetched> prepare() {
    auto& request = order_.wanted.request;
    if (!progress_.url.empty())
      follow_redirect();
    const auto host = host_of_url(request.url);
    if (!host)
      return end(fetch_end::refused, "a request, or its redirect, names no URL of the form https://HOST/PATH");
    host_ = *host;
    if (!grants_.hosts.contains(host_))
      return end(fetch_end::refused, host_ + " is not granted; if it shall be: " + command_ + " --allow-host " + host_);
    if (auto wrong = bots::judge_request(request))
      return end(fetch_end::refused, std::move(*wrong));
    write_headers();
    set_options();
    return std::nullopt;
  }

  /// Returns nullopt if the request continues at another address; call prepare() again.
  std::optional<bot_fetched> finish(CURLcode code) {
    if (code != CURLE_OK && !addresses_.barred.empty() && !addresses_.has_allowed)
      return end(fetch_end::refused, host_ + " is at " + addresses_.barred + ", which is private; if that is meant: " +
                                         command_ + " --allow-address " + addresses_.barred);
    const auto status = net::status_of(handle());
    const char* next = nullptr;
    curl_easy_getinfo(handle(), CURLINFO_REDIRECT_URL, &next);
    if (bots::is_outage_status(status))
      return outage(status);
    if (size_bytes_ > bots::turn_outside_bytes_max)
      return reject_answer(host_ + " answers with more than " + std::to_string(bots::turn_outside_bytes_max) +
                           " bytes");
    if (code != CURLE_OK)
      return end(fetch_end::away, host_ + ": " + curl_easy_strerror(code));
    const auto next_method = bots::method_after_redirect(status, progress_.method);
    if (next == nullptr || !next_method)
      return end(fetch_end::answered, bots::to_answer(response(static_cast<int>(status))));
    progress_.url = next;
    progress_.has_left_origin = progress_.has_left_origin || host_of_url(next) != origin_;
    progress_.method = *next_method;
    if (++progress_.redirects > bots::redirects_max)
      return reject_answer(host_ + " redirects more than " + std::to_string(bots::redirects_max) + " times");
    return std::nullopt;
  }

private:
  bot_fetched end(fetch_end how, std::string text) const { return {order_.id, how, std::move(text), progress_}; }

  /// The service has acted, so no later attempt may send this request again.
  bot_fetched reject_answer(const std::string& why) {
    progress_.error = why;
    return end(fetch_end::refused, why);
  }

  bot_fetched outage(long status) const {
    auto out = end(fetch_end::away, host_ + " answers with " + std::to_string(status));
    out.retry_after_ms =
        static_cast<std::uint64_t>(net::retry_after_of(handle(), std::chrono::days{1}).count()) * 1'000;
    return out;
  }

  bool has_header(const std::string& name) const {
    return std::ranges::any_of(order_.wanted.request.headers,
                               [&](const auto& each) { return ascii_lowercase(each.first) == ascii_lowercase(name); });
  }

  /// Unless the program has set it.
  void add_header(const std::string& name, const std::string& text) {
    if (!has_header(name))
      order_.wanted.request.headers.emplace(name, text);
  }

  void follow_redirect() {
    auto& request = order_.wanted.request;
    request.url = progress_.url;
    if (std::exchange(request.method, progress_.method) != progress_.method) {
      request.body.clear();
      std::erase_if(request.headers, [](const auto& each) { return describes_content(each.first); });
    }
    if (progress_.has_left_origin) // credentials are for the first host
      std::erase_if(request.headers, [](const auto& each) {
        return !describes_content(each.first) && ascii_lowercase(each.first) != "idempotency-key";
      });
  }

  void write_headers() {
    headers_.reset();
    const auto add = [&](const std::string& line) { net::append_header(headers_, line); };
    add_header("Accept-Encoding", "identity"); // without it a server may use any content coding
    for (const auto& [name, text] : order_.wanted.request.headers)
      add(text.find_first_not_of(" \t") == std::string::npos ? name + ";"
                                                             : std::string{name}.append(": ").append(text));
    if (!has_header("Content-Type"))
      add("Content-Type:"); // libcurl would call every body a form
  }

  void set_options() {
    const auto& request = order_.wanted.request;
    const auto now = std::chrono::steady_clock::now();
    if (!easy_)
      until_ = now + std::chrono::milliseconds{request.timeout_ms};
    easy_ = net::make_curl_handle();
    body_.clear();
    size_bytes_ = 0;
    addresses_ = {[this](const std::string& address) { return grants_.allows_address(address); }};
    const auto set = [&](CURLoption option, auto to) { curl_easy_setopt(handle(), option, to); };
    net::set_untrusted_target(handle(), request.url, "https", addresses_);
    set(CURLOPT_FORBID_REUSE, 1L); // each connection is checked against the grants of its request
    set(CURLOPT_FRESH_CONNECT, 1L);
    set(CURLOPT_TIMEOUT_MS, std::max(1L, std::chrono::ceil<std::chrono::milliseconds>(until_ - now).count()));
    set(CURLOPT_HTTPHEADER, headers_.get());
    if (request.method == "HEAD")
      set(CURLOPT_NOBODY, 1L);
    else
      set(CURLOPT_CUSTOMREQUEST, request.method.c_str());
    // Content-Length is sent with content, and where the method expects some (RFC 9110, section 8.6).
    if (!request.body.empty() || request.method == "POST" || request.method == "PUT" || request.method == "PATCH") {
      set(CURLOPT_POSTFIELDSIZE, static_cast<long>(request.body.size()));
      set(CURLOPT_POSTFIELDS, request.body.data());
    }
    for (const auto option : {CURLOPT_WRITEDATA, CURLOPT_HEADERDATA})
      set(option, this);
    set(CURLOPT_WRITEFUNCTION, &take_body);
    set(CURLOPT_HEADERFUNCTION, &count_bytes);
  }

  static std::size_t count_bytes(char*, std::size_t, std::size_t size, void* self) {
    return (static_cast<transfer*>(self)->size_bytes_ += size) > bots::turn_outside_bytes_max ? 0 : size;
  }

  static std::size_t take_body(char* data, std::size_t, std::size_t size, void* self) {
    static_cast<transfer*>(self)->body_.append(data, size);
    return count_bytes(data, 1, size, self);
  }

  bots::http_response response(int status) {
    bots::http_response out{status, std::move(body_)};
    for (curl_header* each = nullptr; (each = curl_easy_nextheader(handle(), CURLH_HEADER, -1, each)) != nullptr;) {
      const auto name = ascii_lowercase(each->name);
      std::string line{each->value};
      std::ranges::replace(line, '\n', ' ');
      auto& text = out.headers[name];
      text.append(text.empty() ? "" : ", ").append(line);
      if (name == "set-cookie" && each->amount > 1) // these cannot be told apart in a list (RFC 9110, section 5.3)
        out.headers[name + " " + std::to_string(each->index + 1)] = line;
    }
    return out;
  }

  fetch_for_bot order_;
  http_grants grants_;
  std::string command_, origin_, host_, body_;
  std::size_t size_bytes_ = 0;
  net::address_check addresses_;
  request_progress progress_;
  std::chrono::steady_clock::time_point until_;
  net::curl_headers headers_;
  net::curl_handle easy_;
};

} // namespace

struct http_fetcher::state {
  std::string bot;
  std::function<void(bot_fetched)> done;
  net::curl_multi multi = net::make_curl_multi();
  std::mutex mutex;
  fair_queue<std::unique_ptr<transfer>> queue; // guarded by `mutex`
  std::map<CURL*, std::unique_ptr<transfer>> running;
  std::jthread thread;

  void complete(const transfer& one, bot_fetched outcome) {
    {
      const std::lock_guard lock{mutex};
      queue.finish(one.origin());
    }
    done(std::move(outcome));
  }

  void send(std::unique_ptr<transfer> one) {
    if (auto refused = one->prepare())
      return complete(*one, std::move(*refused));
    auto* handle = one->handle();
    curl_multi_add_handle(multi.get(), handle);
    running.emplace(handle, std::move(one));
  }

  void advance() {
    int count = 0;
    curl_multi_perform(multi.get(), &count);
    while (const auto* news = curl_multi_info_read(multi.get(), &count)) {
      auto one = std::move(running.extract(news->easy_handle).mapped());
      auto ended = one->finish(news->data.result);
      curl_multi_remove_handle(multi.get(), one->handle());
      if (ended)
        complete(*one, std::move(*ended));
      else
        send(std::move(one));
    }
  }

  std::vector<std::unique_ptr<transfer>> take_next() {
    const std::lock_guard lock{mutex};
    return queue.start_next();
  }

  /// Each round starts one request for each host, so that a burst for one host does not hold up the others.
  void work(const std::stop_token& stop) {
    while (!stop.stop_requested()) {
      advance();
      auto next = take_next();
      if (next.empty())
        curl_multi_poll(multi.get(), nullptr, 0, 60'000, nullptr);
      for (auto& one : next)
        send(std::move(one));
    }
    for (const auto& [handle, one] : running)
      curl_multi_remove_handle(multi.get(), handle);
    running.clear();
  }
};

http_fetcher::http_fetcher(std::string bot, std::function<void(bot_fetched)> done) : state_{std::make_unique<state>()} {
  state_->bot = std::move(bot);
  state_->done = std::move(done);
  state_->thread = std::jthread{[this](const std::stop_token& stop) { state_->work(stop); }};
}

http_fetcher::~http_fetcher() {
  state_->thread.request_stop();
  curl_multi_wakeup(state_->multi.get());
  state_->thread.join();
}

void http_fetcher::fetch(fetch_for_bot order, http_grants grants) {
  auto one = std::make_unique<transfer>(std::move(order), std::move(grants), state_->bot);
  const auto host = one->origin();
  const std::lock_guard lock{state_->mutex};
  state_->queue.push(host, std::move(one));
  curl_multi_wakeup(state_->multi.get());
}

} // namespace signet
