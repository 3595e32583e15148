#pragma once
// A request of an account that has logged in, and the means to wait for the account's actor.

#include "gateway/http/http_connection.hpp"
#include "gateway/service/logins.hpp"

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

  void post(account_input what) const { user.handle->post(std::move(what)); }
  /// False once the actor that got the request's inputs has ended, so that no answer will come.
  bool has_actor() const { return user.handle->actors_ended == actors_ended; }
  /// Whether there is still somebody to whom messages may be shown.
  bool is_wanted() const { return user.is_valid() && has_actor() && !connection.has_ended(); }
  /// The parameter `wait`: 0 if it is absent, and 30 s if it is empty.
  result<std::chrono::seconds> wait_time() const {
    if (request.query.contains("wait") && request.parameter("wait").empty())
      return std::chrono::seconds{30};
    return request.number("wait", wait_s_max, 0).transform([](std::uint32_t count) {
      return std::chrono::seconds{count};
    });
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

/// Posts an input to the account when it goes out of scope.
class posted_at_exit {
public:
  posted_at_exit(const exchange& of, account_input what) : of_{of}, what_{std::move(what)} {}
  posted_at_exit(const posted_at_exit&) = delete;
  ~posted_at_exit() { of_.post(std::move(what_)); }

private:
  const exchange& of_;
  account_input what_;
};

/// Runs a file transfer on the threads for those, and waits for its result.
template <class Work>
auto run_file_job(services& shared, Work work) {
  using outcome = decltype(work());
  handoff<outcome> done;
  // It is put when the job is destroyed, which also happens to a job that never runs.
  std::shared_ptr<outcome> result{new outcome{fail(ec::unavailable, "the transfer was interrupted")},
                                  [&done](outcome* last) { done.put(std::move(*std::unique_ptr<outcome>{last})); }};
  shared.file_jobs.run([&work, result = std::move(result)] {
    try {
      *result = work();
    } catch (const std::exception& problem) {
      log_warning("request_failed", {}, log_field("reason", problem.what()));
    }
  });
  return done.take();
}

// The routes of an account, which get the last segment of the path. They answer the request, or return the error with
// which it must be answered.
status send_message(const exchange& at, const std::string& recipient);
status read_inbox(const exchange& at, const std::string&);
status acknowledge_messages(const exchange& at, const std::string& ids);
status download_file(const exchange& at, const std::string& token);
status send_to_actor(const exchange& at, const std::string&);
status fetch_request(const exchange& at, const std::string& id);
status cancel_request(const exchange& at, const std::string& action);
status query_actor(const exchange& at, const std::string& name);
status erase_subject(const exchange& at, const std::string& name);
/// The secret must belong to a hook of the account.
status take_hook(const exchange& at, const std::string& secret);
status take_callback(const exchange& at, const std::string& token);
/// A browser gets a page. Nobody has logged in, so the cause of an outage is not shown.
void refuse_callback(http_connection& connection, const http_request& request, error why);

} // namespace signet::gateway
