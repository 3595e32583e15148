#include "clients/cpp/failover_connection.hpp"

#include <algorithm>

namespace signet::client_core {

namespace {

/// The general sentence of a code tells a caller to log in or send again, which this class does itself.
std::string cause_of(const error& problem) { return problem.context.empty() ? render(problem) : problem.context; }

/// The advice for an unreachable node is wrong while another one may work. The final error still has it.
std::string without_advice(const std::string& cause, const std::string& advice) {
  const auto suffix = "; " + advice;
  return cause.ends_with(suffix) ? cause.substr(0, cause.size() - suffix.size()) : cause;
}

bool is_exclusion(const error& problem) { return problem.code == ec::banned || problem.code == ec::not_invited; }

} // namespace

std::vector<std::string> with_members(const home& where, std::vector<std::string> urls,
                                      std::optional<cluster_id> cluster) {
  for (const auto& url : urls)
    if (const auto pinned = cluster ? std::nullopt : where.find_pin(url))
      cluster = pinned->cluster;
  // A client that was told to use TLS must not be led to a listener without it.
  const auto scheme = urls.front().substr(0, urls.front().find(':') + 1);
  for (auto& each : cluster ? where.member_urls(*cluster) : std::vector<std::string>{})
    if (each.starts_with(scheme) && !std::ranges::contains(urls, each))
      urls.push_back(std::move(each));
  return urls;
}

failover_connection::failover_connection(const home& where, const own_identity& who, std::vector<std::string> urls,
                                         client_options options, warning_handler warn)
    : where_{where}, who_{who},
      given_urls_{std::move(urls)}, urls_{given_urls_}, options_{std::move(options)}, warn_{std::move(warn)} {
  // Lanes and the read history belong to one cluster, so a failover must not leave it.
  for (const auto& url : urls_)
    if (const auto pinned = options_.cluster ? std::nullopt : where_.find_pin(url))
      options_.cluster = pinned->cluster;
}

failover_connection::~failover_connection() {
  if (node_)
    node_->leave();
}

result<std::unique_ptr<client>> failover_connection::connect_any() {
  if (options_.follows_members)
    urls_ = with_members(where_, given_urls_, options_.cluster);
  preferred_ %= urls_.size();
  error problem;
  std::vector<std::string> skipped;
  for (std::size_t tried = 0; tried < urls_.size(); ++tried, preferred_ = (preferred_ + 1) % urls_.size()) {
    options_.url = urls_[preferred_];
    const auto log_in = [&] { return client::connect(where_, who_, options_); };
    auto node = options_.schedule_login ? options_.schedule_login(options_.url, log_in) : log_in();
    if (node) {
      options_.cluster = (*node)->node().cluster;
      for (const auto& each : skipped)
        warn_("connected to " + options_.url + " instead of " + each);
      return node;
    }
    auto failure = node.error();
    if (failure.code == ec::not_authorized && !is_login_denied(failure))
      failure.code = failure.cause == error_cause::login_limited ? ec::overloaded : ec::not_leader;
    if (urls_.size() > 1 && !is_exclusion(failure))
      skipped.push_back(options_.url + ": " + without_advice(cause_of(failure), options_.advice.unreachable));
    // One misconfigured node must not end the retries while another one may recover.
    // A ban or a missing invitation holds at every node, so no other failure replaces it.
    if (tried == 0 || is_exclusion(failure) || (is_transient(failure.code) && !is_exclusion(problem)))
      problem = std::move(failure);
  }
  for (const auto& each : skipped)
    warn_("cannot use " + each);
  return std::unexpected(std::move(problem));
}

status failover_connection::ensure_connected() {
  if (node_)
    return {};
  return connect_any().transform([&](std::unique_ptr<client> node) { adopt(std::move(node)); });
}

void failover_connection::adopt(std::unique_ptr<client> node) {
  options_.cluster = node->node().cluster;
  node_ = std::move(node);
  ++generation_;
}

void failover_connection::drop() {
  if (node_)
    preferred_ = (preferred_ + 1) % urls_.size();
  close();
}

void failover_connection::close() {
  if (!node_)
    return;
  node_.reset();
  ++generation_;
}

status failover_connection::run(const std::function<status(client&)>& work) {
  constexpr std::chrono::milliseconds first_pause{50}, pause_max{1'000};
  std::optional<deadline> gives_up_at;
  for (auto pause = first_pause;; pause = std::min(2 * pause, pause_max)) {
    auto done = ensure_connected().and_then([&] { return work(*node_); });
    if (done)
      return done;
    drop();
    // A denied login is not repeated, because nodes limit the failed logins of an address.
    const bool is_last = gives_up_at && (retries_once_ || in({}) > *gives_up_at);
    if (!is_transient(done.error().code) || is_login_denied(done.error()) || is_last)
      return done;
    if (gives_up_at) {
      pause_for(pause);
    } else {
      warn_("reconnecting: " + cause_of(done.error()));
      gives_up_at = in(timeout());
    }
  }
}

} // namespace signet::client_core
