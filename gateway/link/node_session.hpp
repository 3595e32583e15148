#pragma once
// The gateway's own session with one node. It carries the connections of all accounts as channels, and the requests for
// the gateway's state. One thread reads and writes its socket.

#include "clients/cpp/transport.hpp"
#include "gateway/link/state_link.hpp"
#include "gateway/runtime/handoff.hpp"
#include "gateway/runtime/socket_watcher.hpp"
#include "messages/mqtt/codec.hpp"

namespace signet::gateway {

/// Thread-safe.
class node_session : public std::enable_shared_from_this<node_session> {
public:
  /// The transport has logged in. The references must outlive the session.
  node_session(std::unique_ptr<client_core::client_transport> transport, std::string url, socket_watcher& sockets,
               const std::atomic<gateway_fence>& fence);
  ~node_session();

  bool is_open() const { return is_open_; }
  bool has_channels() const;
  result<std::unique_ptr<client_core::client_transport>> open_channel();
  void request(gateway_frame::kind what, bytes_view content, answer_handler then);
  /// Ends all channels and requests.
  void close();

private:
  class channel;
  struct channel_input {
    handoff<bytes> parts; // an empty one is the end
    int handle = 0;
  };

  /// False: the session has ended.
  bool send(const gateway_frame& frame);
  void add_frame(const gateway_frame& frame);
  void remove_channel(std::uint32_t number);

  void work();
  status write_output();
  status read_input();
  status take(const gateway_frame& frame);
  void end(const error& why);
  error ending() const;

  const std::unique_ptr<client_core::client_transport> transport_;
  const std::string url_;
  const std::optional<bytes> exporter_;
  socket_watcher& sockets_;
  const std::atomic<gateway_fence>& fence_;
  const descriptor signal_;
  std::atomic<bool> is_open_{true};

  mutable std::mutex mutex_;  // for the next group
  std::vector<bytes> output_; // payloads
  std::map<std::uint32_t, std::shared_ptr<channel_input>> channels_;
  std::map<std::uint32_t, answer_handler> requests_;
  std::uint32_t last_number_ = 0;
  bool is_signalled_ = false; // for the present output
  gateway_fence sent_fence_;
  error problem_{ec::io, "the gateway has closed its session"};

  mqtt::decoder decoder_{mqtt::role::server, mqtt::limits::none(), mqtt::protocol_version::v5};
  deadline last_sent_ = in({}), last_heard_ = in({});
  std::jthread thread_;
};

} // namespace signet::gateway
