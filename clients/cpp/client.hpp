#pragma once
// A client of a node: MQTT 5 with enhanced authentication, one thread, deadlines. What commands are made of.

#include "clients/cpp/home.hpp"
#include "clients/cpp/transport.hpp"
#include "messages/mqtt/codec.hpp"

#include <deque>
#include <functional>
#include <set>

#include <nlohmann/json.hpp>

namespace signet::client_core {

class client;
using login_result = result<std::unique_ptr<client>>;

struct client_options {
  std::string url = "mqtt://127.0.0.1:1883";
  tls_trust trust;
  std::string client_id;                       ///< empty: drawn at random
  std::chrono::milliseconds patience{10'000};  ///< for connecting, for each login step, for an answer
  std::uint32_t packet_bytes_max = 1 << 20;    ///< Maximum Packet Size
  std::string invitation{};                    ///< the word, for an identity that is handed in
  std::optional<cluster_id> cluster{};         ///< a node of another cluster is neither pinned nor logged in to
  connection_advice advice{};
  bool needs_newest_keys = false;              ///< the login is denied if the home has rotated the identity since it was loaded
  std::shared_ptr<const signing_key> gateway_key{};  ///< is proved in each login, for the budget of an authorized gateway
  /// Lets a program with many identities decide when a failover_connection logs in. Null: at once.
  std::function<login_result(const std::string& url, const std::function<login_result()>& log_in)> schedule_login{};
  bool follows_members = true;                 ///< a failover_connection also uses the nodes that it has learned of
  /// Is called before a new key of this identity is published, which happens only if it succeeds. It may be null.
  std::function<status(const own_identity&)> secure_keys{};
  /// Null: client_transport::connect.
  std::function<result<std::unique_ptr<client_transport>>(const node_url&)> open_transport{};
  std::uint32_t session_expiry_s = 0;          ///< above 0, its session outlives a connection that ends without leave()
  bool shows_presence = true;                  ///< false: bots do not see its identity as online because of it
};

/// Receives what the user should know although the operation continues. The text may contain words from a node.
using warning_handler = std::function<void(const std::string&)>;

/// The file whose existence records that this cluster has accepted a login of the identity.
std::filesystem::path known_marker(const own_identity& who, const cluster_id& cluster);
/// Random, so that a connection does not take over another one of the same identity.
std::string random_client_id(const own_identity& who);

/// Whether the same request may succeed on a new connection.
bool is_transient(ec code);
/// Whether the node refused the credentials, as opposed to being unable to decide now. Both are not_authorized.
bool is_login_denied(const error& problem);

class client {
public:
  /// Connects, checks the node against the pin in `where` (and pins it at first use), logs in with the device key of
  /// `who`. Hands the identity in if this cluster has not seen it.
  /// not_authorized: refused (the node says no more than that), not_invited, banned; configuration: it is another node than the pinned one.
  static result<std::unique_ptr<client>> connect(const home& where, const own_identity& who, const client_options& options);
  /// Asks who the node is, without logging in, and pins it.
  static result<pinned_node> probe(const home& where, const own_identity& who, const client_options& options);

  /// Logs in with `options.gateway_key`, and returns the connection, on which the gateway's own session continues.
  static result<std::unique_ptr<client_transport>> connect_gateway(const home& where, const client_options& options);
  /// As probe(), for a gateway.
  static status probe_as_gateway(const home& where, const client_options& options);
  /// See client_options::secure_keys.
  status secure_keys(const own_identity& who) const { return options_.secure_keys ? options_.secure_keys(who) : status{}; }

  /// QoS 1.
  status subscribe(const std::vector<std::string>& topics);
  /// What the PUBACK said.
  struct acknowledged {
    mqtt::reason_code code = mqtt::reason_code::success;
    std::string reason;  ///< for people; may be empty
  };
  /// QoS 1. What arrives meanwhile waits for next().
  result<acknowledged> publish(const std::string& topic, bytes payload);
  /// The same in two halves, for several at a time.
  result<mqtt::packet_id> start_publish(const std::string& topic, bytes payload);
  result<acknowledged> finish_publish(mqtt::packet_id id);
  /// The next publish from the node; nothing until the deadline. Acknowledge it with ack().
  /// With a topic, publishes on other topics stay queued.
  result<std::optional<mqtt::publish>> next(deadline until, std::string_view topic = {});
  /// The same among the publishes that are queued already.
  std::optional<mqtt::publish> take_queued(std::string_view topic);
  bool has_queued(std::string_view topic) const;
  /// Queues everything that has arrived, without waiting, and keeps the connection alive. io: the node answers no ping.
  status poll();
  /// After poll(), this socket becomes readable when there is more.
  int socket() const { return transport_->native_handle(); }
  status ack(const mqtt::publish& what);
  /// For who does something else for long.
  status keep_alive();
  /// DISCONNECT and close.
  void leave();

  /// Publishes on signet/v1/identity and waits for the answer (subscribe to it first).
  struct identity_answer {
    std::string code;
    std::vector<bytes> versions;
    log_index index{};
    std::uint64_t correlation = 0;
  };
  result<identity_answer> publish_identity(const identity_version& version);
  result<identity_answer> lookup(const permalink& who);

  /// The topics that speak JSON (docs/protocol.md, 16.2), by their last word. A refusal is an error.
  struct json_answer {
    nlohmann::json fields;
    bytes data;
  };
  result<json_answer> ask_json(const std::string& topic, const nlohmann::json& request);
  /// The same in two halves, for several at a time.
  result<std::uint64_t> post(const std::string& topic, nlohmann::json request, bytes_view data = {});
  result<json_answer> answer_to(std::uint64_t id);
  /// Subscribes to the progress of steps. take_progress() gives the newest 1,000 that have arrived.
  status follow_progress();
  std::deque<nlohmann::json> take_progress() { return std::exchange(progress_, {}); }

  /// The time by which the cluster expires messages. It is this machine's time if that is about the same, or the node does not tell.
  result<wall_ms> cluster_time();

  const pinned_node& node() const { return node_; }
  const public_key& device() const { return device_; }
  std::size_t packet_bytes_max() const { return packet_bytes_max_; }  ///< that the node takes
  std::size_t publishes_max() const { return publishes_max_; }        ///< that may be unanswered
  std::chrono::milliseconds timeout() const { return options_.patience; }

private:
  client(client_options options);
  static result<std::unique_ptr<client>> open(const home& where, const own_identity& who, const client_options& options,
                                              const signing_key& key, bool hand_in, bool probe_only);
  /// Returns `denial` if no earlier key can log in, unless the identity is banned.
  static result<std::unique_ptr<client>> open_with_earlier_keys(const home& where, const own_identity& who, const client_options& options,
                                                                const signing_key& newest, bool known, const error& denial);
  status send(const mqtt::packet& what);
  /// Without `waits` the deadline is ignored, and only what has arrived is read.
  result<std::optional<mqtt::packet>> receive(deadline until, bool waits = true);
  mqtt::packet_id next_packet_id();
  /// Receives until `wanted` says yes; publishes that come meanwhile are kept.
  result<mqtt::packet> await(const std::function<bool(const mqtt::packet&)>& wanted, const char* what);
  /// Puts a publish where next() or ask() finds it.
  status keep(mqtt::packet what);
  status subscribe_to_json(const std::string& topic);
  void keep_json_answer(bytes_view payload);
  result<identity_answer> ask(bytes request, std::uint64_t correlation);

  client_options options_;
  std::unique_ptr<client_transport> transport_;
  mqtt::decoder decoder_;
  std::deque<mqtt::publish> arrived_;
  std::deque<mqtt::publish> answers_;  // on signet/v1/identity
  std::map<std::uint64_t, std::optional<json_answer>> posted_;
  std::deque<nlohmann::json> progress_;
  std::set<std::string> json_topics_;  // those of topics_ that carry JSON
  std::size_t unread_bytes_ = 0;       // of arrived_ and answers_
  std::set<std::string> topics_;       // subscribed to
  pinned_node node_;
  public_key device_;
  std::map<mqtt::packet_id, std::optional<acknowledged>> published_;
  std::optional<std::pair<wall_ms, deadline>> told_time_;  // and when it was told
  std::size_t packet_bytes_max_ = 0, publishes_max_ = 1;
  mqtt::packet_id last_id_ = 0;
  std::uint64_t last_correlation_ = 0;
  bool has_pinged_ = false;
  deadline moving_until_{};            // a long packet has made progress: no answer is late before
  std::chrono::steady_clock::time_point last_sent_{}, last_received_{}, pinged_at_{};
};

} // namespace signet::client_core
