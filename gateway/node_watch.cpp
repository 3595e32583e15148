#include "gateway/node_watch.hpp"

#include "messages/util/test_values.hpp"

#include <spdlog/spdlog.h>

namespace signet::gateway {

void node_watch::start() {
  thread_.run([this] {
    while (!client_core::runtime::current().is_interrupted()) {
      probe_all();
      client_core::pause_for(std::chrono::milliseconds{test_value("SIGNET_TEST_NODE_PROBE_MS", 15'000)});
    }
  });
}

std::vector<std::string> node_watch::urls() const {
  const auto& access = shared_.access;
  return access.options.follows_members
             ? client_core::with_members(client_core::home{access.home.directory()}, access.urls)
             : access.urls;
}

/// An open session proves as much as a new login would.
status node_watch::probe(const std::string& url) const {
  if (shared_.sessions->is_open(url))
    return {};
  auto options = shared_.access.options;
  options.url = url;
  options.patience = std::chrono::seconds{5};
  options.open_transport = nullptr;
  return client_core::client::probe_as_gateway(client_core::home{shared_.access.home.directory()}, options);
}

void node_watch::probe_all() {
  const auto all = urls();
  std::int64_t usable = 0;
  for (const auto& url : all) {
    const auto found = probe(url);
    if (client_core::runtime::current().is_interrupted())
      return;
    const bool is_usable = found || found.error().cause == error_cause::login_limited;
    usable += is_usable ? 1 : 0;
    const auto problem = is_usable ? "" : reason_of(found.error());
    if (std::exchange(problems_[url], problem) == problem)
      continue;
    if (is_usable)
      spdlog::info("node_usable{}", log_field("node", url));
    else
      spdlog::warn("node_unusable{}{}", log_field("node", url), log_field("reason", problem));
  }
  shared_.counts.nodes_known = std::ssize(all);
  shared_.counts.nodes_usable = usable;
}

status node_watch::check() {
  if (in({}) > valid_until_.load()) {
    has_usable_node_ = std::ranges::any_of(urls(), [this](const std::string& url) {
      return shared_.sessions->is_open(url) ||
             client_core::parse_node_url(url)
                 .and_then([&](const client_core::node_url& node) {
                   return client_core::client_transport::connect(node, shared_.access.options.trust,
                                                                 in(std::chrono::seconds{1}));
                 })
                 .has_value();
    });
    valid_until_ = in(std::chrono::seconds{1});
  }
  return has_usable_node_ ? status{}
                          : fail(ec::unavailable, "no node accepts a connection; check --node and the nodes");
}

} // namespace signet::gateway
