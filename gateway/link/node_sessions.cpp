#include "gateway/link/node_sessions.hpp"

#include <ranges>

namespace signet::gateway {
namespace {

/// A holder must reach another node well before its lease is in doubt.
constexpr std::chrono::seconds state_timeout{2};

} // namespace

node_sessions::node_sessions(node_access access, bool is_replicated)
    : access_{std::move(access)}, is_replicated_{is_replicated}, state_url_{access_.urls.front()} {}

bool node_sessions::is_open(const std::string& url) const {
  const std::lock_guard lock{mutex_};
  const auto found = nodes_.find(url);
  return found != nodes_.end() && found->second.session && found->second.session->is_open();
}

bool node_sessions::is_any_open() const {
  const std::lock_guard lock{mutex_};
  return std::ranges::any_of(nodes_ | std::views::values,
                             [](const node& each) { return each.session && each.session->is_open(); });
}

result<std::shared_ptr<node_session>> node_sessions::connect(const std::string& url) {
  auto options = access_.options;
  options.url = url;
  options.open_transport = nullptr;
  if (is_replicated_ && access_.options.follows_members)
    options.patience = state_timeout;
  return client_core::client::connect_gateway(client_core::home{access_.home.directory()}, options)
      .transform(
          [&](auto transport) { return std::make_shared<node_session>(std::move(transport), url, sockets, fence_); });
}

/// One caller connects, and the others share its result.
result<std::shared_ptr<node_session>> node_sessions::find(const std::string& url) {
  using namespace std::chrono_literals;
  std::unique_lock lock{mutex_};
  auto& known = nodes_[url];
  for (; known.is_connecting; lock.lock()) {
    lock.unlock();
    client_core::pause_for(5ms);
    if (client_core::runtime::current().is_interrupted())
      return fail(ec::io, "the gateway is stopping");
  }
  if (known.session && known.session->is_open())
    return known.session;
  if (in({}) < known.retry_at)
    return std::unexpected(known.problem);
  known.is_connecting = true;
  auto ended = std::move(known.session);
  lock.unlock();
  ended.reset();
  auto opened = connect(url);
  lock.lock();
  known.is_connecting = false;
  known.session = opened.value_or(nullptr);
  if (!opened) {
    known.problem = opened.error();
    known.retry_at = in(client_core::is_login_denied(known.problem) && !is_replicated_ ? 30s : 50ms);
  }
  return opened;
}

result<std::unique_ptr<client_core::client_transport>> node_sessions::open_transport(const client_core::node_url& url) {
  const auto session = find(url.given);
  if (session)
    return (*session)->open_channel();
  if (!client_core::is_login_denied(session.error()))
    return std::unexpected(session.error());
  if (is_replicated_)
    return fail(ec::io, "the node at " + url.given + " does not authorize this gateway");
  return client_core::client_transport::connect(url, access_.options.trust, in(access_.options.patience),
                                                access_.options.advice);
}

result<state_answer> node_sessions::ask_at(const std::string& url, gateway_frame::kind what, const bytes& content,
                                           bool has_others) {
  const auto session = find(url);
  if (!session && client_core::is_login_denied(session.error()))
    return fail(ec::not_authorized,
                "the cluster does not authorize this gateway; ask its operator to run: signet member "
                "add-gateway " +
                    access_.options.gateway_key->public_half().hex() + " --data DIR");
  if (!session)
    return std::unexpected(session.error());
  const auto answer = std::make_shared<handoff<result<state_answer>>>();
  (*session)->request(what, content, [answer](result<state_answer> given) { answer->put(std::move(given)); });
  const auto timeout = what == gateway_frame::kind::status ? state_timeout : access_.options.patience;
  auto given = answer->take(in(timeout), [] { return !client_core::runtime::current().is_interrupted(); });
  if (given && *given && (*given)->has_code(ec::wrong_format))
    return fail(ec::wrong_format, "the cluster cannot store a gateway yet; upgrade all its nodes first");
  if (given && (!*given || (*given)->status.has_quorum))
    return std::move(*given);
  if (has_others) // its saves and batches then continue at the next node
    (*session)->close();
  return fail_explained(ec::not_leader, (has_others ? "the node at " + url : "this node") +
                                            (given ? " has no quorum" : " does not answer") +
                                            "; see: signet cluster status");
}

result<state_answer> node_sessions::ask(gateway_frame::kind what, const bytes& content) {
  std::unique_lock lock{mutex_};
  const auto first = state_url_;
  lock.unlock();
  auto answer = ask_at(first, what, content, access_.options.follows_members);
  if (answer || !access_.options.follows_members)
    return answer;
  auto urls = client_core::with_members(client_core::home{access_.home.directory()}, access_.urls);
  std::ranges::rotate(urls, std::ranges::find(urls, first));
  for (const auto& url : urls) {
    auto other = url == first ? answer : ask_at(url, what, content, true);
    if (!other)
      continue;
    lock.lock();
    state_url_ = url;
    return other;
  }
  return answer;
}

void node_sessions::post(gateway_frame::kind what, const bytes& content, answer_handler then) {
  std::unique_lock lock{mutex_};
  const auto session = nodes_[state_url_].session;
  const auto may_carry_batch = [&](const node& other) {
    return other.session && other.session != session && other.session->has_channels();
  };
  if (what == gateway_frame::kind::write_before_batch &&
      std::ranges::any_of(nodes_ | std::views::values, may_carry_batch))
    what = gateway_frame::kind::write;
  lock.unlock();
  session ? session->request(what, content, std::move(then)) : then(fail(ec::io, "no node is connected"));
}

} // namespace signet::gateway
