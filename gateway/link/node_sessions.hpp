#pragma once
// The gateway's sessions with all nodes. Only an authorized gateway can have them. The accounts of any other connect
// one by one, within the limits of its address.

#include "gateway/link/node_session.hpp"
#include "gateway/relay/node_access.hpp"

namespace signet::gateway {

/// Thread-safe. It must outlive the transports that it has opened.
class node_sessions final : public state_link {
public:
  /// `is_replicated`: every batch needs a fence, so no account may connect by itself.
  node_sessions(node_access access, bool is_replicated);

  /// For client_options::open_transport.
  result<std::unique_ptr<client_core::client_transport>> open_transport(const client_core::node_url& url);
  bool is_open(const std::string& url) const;
  bool is_any_open() const;

  result<state_answer> ask(gateway_frame::kind what, const bytes& content) override;
  void post(gateway_frame::kind what, const bytes& content, answer_handler then) override;
  void set_fence(gateway_fence fence) override { fence_ = fence; }

  socket_watcher sockets;

private:
  struct node {
    std::shared_ptr<node_session> session;
    bool is_connecting = false;
    error problem{};     // of the last attempt
    deadline retry_at{}; // until then, that is the answer
  };

  result<std::shared_ptr<node_session>> find(const std::string& url);
  result<std::shared_ptr<node_session>> connect(const std::string& url);
  result<state_answer> ask_at(const std::string& url, gateway_frame::kind what, const bytes& content, bool has_others);

  const node_access access_;
  const bool is_replicated_;
  std::atomic<gateway_fence> fence_{};
  mutable std::mutex mutex_;
  std::map<std::string, node> nodes_;
  std::string state_url_; // of the node that has last answered with a quorum
};

} // namespace signet::gateway
