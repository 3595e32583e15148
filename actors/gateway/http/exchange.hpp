#pragma once
// A request of an account that has logged in, and the means to wait for the account's actor.

#include "actors/gateway/broker/logins.hpp"
#include "actors/gateway/http/http_connection.hpp"

#include <condition_variable>

namespace signet::gateway {

/// How long a request waits for the cluster.
inline constexpr std::chrono::seconds cluster_timeout{30};
inline constexpr std::uint32_t wait_s_max = 300;
inline const http_headers json_headers{{"Content-Type", "application/json"}};

struct exchange {
  http_connection& connection;
  const http_request& request;
  const login& user;
  services& shared;
  const std::uint64_t actors_ended = user.handle->actors_ended;

  void post(account_handle::account_task what) const { user.handle->post(std::move(what)); }
  /// False once the actor that got the request's tasks has ended, so that no answer will come.
  bool has_actor() const { return user.handle->actors_ended == actors_ended; }
  /// Whether there is still somebody to whom messages may be shown.
  bool is_wanted() const { return user.is_valid() && has_actor() && !connection.has_ended(); }
  /// The parameter `wait`: 0 if it is absent, and 30 s if it is empty.
  result<std::chrono::seconds> wait_time() const {
    if (request.query.contains("wait") && request.parameter("wait").empty())
      return std::chrono::seconds{30};
    return request.number("wait", wait_s_max, 0).map([](std::uint32_t count) { return std::chrono::seconds{count}; });
  }
};

/// The error for a request that has had no effect because the account's connection to the cluster has failed.
inline error cluster_unavailable(const error& cause) {
  if (cause.code == ec::banned || cause.code == ec::not_invited)
    return {cause.code, "the cluster does not admit this account: " + render(cause)};
  // The client library reports a failed write to the identity's files with the same code as a network failure.
  if (cause.cause == error_cause::no_space)
    return {ec::disk_full, "the gateway's disk is full; free some space there"};
  return {ec::unavailable, "the cluster cannot be used now; try again later. The cause: " + render(cause)};
}

/// Carries values from the actor to the thread of a request. Thread-safe.
template <class T>
class handoff {
public:
  void put(T item) {
    {
      const std::lock_guard lock{mutex_};
      items_.push_back(std::move(item));
    }
    has_item_.notify_one();
  }
  /// Nothing: the time has passed, or `goes_on`, which is asked a few times a second, has said no.
  std::optional<T> take(deadline until, const std::function<bool()>& goes_on) {
    std::unique_lock lock{mutex_};
    while (!has_item_.wait_until(lock, std::min(until, in(std::chrono::milliseconds{250})),
                                 [&] { return !items_.empty(); }))
      if (in({}) >= until || !goes_on())
        return std::nullopt;
    auto out = std::move(items_.front());
    items_.pop_front();
    return out;
  }
  /// Removes the items for which `selects` returns true.
  void erase_if(const std::function<bool(const T&)>& selects) {
    const std::lock_guard lock{mutex_};
    std::erase_if(items_, selects);
  }

private:
  std::mutex mutex_;
  std::condition_variable has_item_;
  std::deque<T> items_;
};

/// Posts a task to the account when it goes out of scope.
class posted_at_exit {
public:
  posted_at_exit(const exchange& of, account_handle::account_task what) : of_{of}, what_{std::move(what)} {}
  posted_at_exit(const posted_at_exit&) = delete;
  ~posted_at_exit() { of_.post(std::move(what_)); }

private:
  const exchange& of_;
  account_handle::account_task what_;
};

// The routes under /v1. They answer the request, or return the error with which it must be answered.
status send_message(const exchange& at, const std::string& recipient);
status read_inbox(const exchange& at, const std::string&);
status acknowledge_messages(const exchange& at, const std::string& ids);
status download_file(const exchange& at, const std::string& token);

} // namespace signet::gateway
