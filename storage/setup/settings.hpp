#pragma once
// cluster.conf: every key with its unit, default and range, once, in one table. Unknown keys are errors with a
// suggestion. What a flag says wins over the environment, the environment over the file, the file over the default.

#include "messages/envelope/key_folder.hpp"
#include "messages/errors.hpp"
#include "messages/ids.hpp"
#include "storage/setup/addresses.hpp"

#include <cstdint>
#include <filesystem>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace signet {

struct listener_settings {
  std::string mqtt = "127.0.0.1:1883";
  std::string mqtts, ws, wss;              ///< empty: not listening
  std::string certificate, key;            ///< PEM files, for mqtts and wss
  std::vector<std::string> origins;        ///< for ws and wss; empty: see cluster.conf
  std::vector<std::string> proxies;        ///< ranges of addresses that may say for whom they connect
  std::string link;                        ///< for other nodes; empty: see listener_for_link
};

/// For unmodified MQTT and HTTP clients. TLS uses the certificate of `listener_settings`.
struct gateway_listeners {
  std::string mqtt, mqtts, ws, wss, http, https;  ///< empty: not listening
  std::vector<std::string> origins;
  std::string client_ca;                          ///< PEM file; empty: clients have only passwords
  std::int64_t link_port = 0;                     ///< for the gateways of other nodes; 0: that of the node's link + 1000

  /// The scheme and the address of each that is set.
  std::vector<std::pair<std::string, std::string>> all() const;
};

struct limit_settings {
  std::int64_t connections = 20'000;
  std::int64_t unauthenticated_per_address = 256;
  std::int64_t unauthenticated_loopback = 4'096;
  std::int64_t verifications_per_address = 5;      ///< a second, before authentication
  std::int64_t verifications_loopback = 2'000;
  std::int64_t verifications_total = 500;          ///< a second, before authentication, loopback not counted
  std::int64_t failed_logins_per_address = 10;     ///< a minute
  std::int64_t identities_per_second = 1;          ///< for an address
  std::int64_t identities_loopback = 100;
  std::int64_t batches_per_second = 2'000;         ///< for an attached session
  std::int64_t inbound_packet_bytes = 1 << 20;
  std::int64_t outbound_packet_bytes = 256 << 10;
  std::int64_t receive_maximum = 32;
  std::int64_t output_buffer_bytes = 1 << 20;
};

struct session_life_settings {
  std::int64_t idle_s = 3'600;
  std::int64_t absolute_s = 12 * 3'600;
  std::int64_t token_s = 300;
  std::int64_t reusable_token_s = 12 * 3'600;
  bool reusable_tokens = true;
  std::int64_t keep_alive_s = 300;
  std::int64_t parked_s = 7 * 86'400;   ///< longest MQTT session expiry granted
  std::int64_t parked_max = 10'000;
};

struct storage_settings {
  std::int64_t map_bytes = 64LL << 30;
  std::int64_t free_bytes_min = 256LL << 20;
  std::int64_t free_percent_min = 5;
  std::int64_t file_bytes_max = 100 << 20;
  std::int64_t unnamed_file_s = 86'400;
  std::int64_t heal_every_s = 3'600;    ///< how often a damaged store may be replaced from the other nodes; 0: never
  std::int64_t look_through_every_s = 86'400;  ///< how often all of it is read, to find damage; 0: never
  std::string key_file;                 ///< what opens the data key; empty: nothing is encrypted
};

/// Scheduled backups.
struct backup_settings {
  std::string location;                 ///< s3://BUCKET/PREFIX or a directory; empty: none are taken
  std::int64_t interval_s = 86'400;
  std::int64_t continuous_interval_s = 20;  ///< 0: the log is only in the full backups
  std::string passphrase_file;          ///< empty: storage.key_file
  bool with_keys = false;
  bool verify = false;
};

/// Contents of files in a bucket.
struct files_settings {
  std::string location;                 ///< s3://BUCKET/PREFIX; it counts only until the log names a location
  std::int64_t cache_bytes = 1LL << 30;
};

/// How to reach the object store. An empty value leaves the AWS_ variable of the same meaning in effect.
struct s3_settings {
  std::string endpoint, region, credentials_file, profile, addressing, ca_file;
  std::int64_t max_attempts = 0;
};

/// How fast a cluster notices that its leader is gone. The same on all nodes.
struct cluster_settings {
  std::int64_t election_ms = 300;    ///< a follower that hears nothing for one to two times this asks for votes
  std::int64_t heartbeat_ms = 50;    ///< at most a third of election_ms
};

/// One line of the node table, [nodes.NAME]: what every node must know of every other.
struct cluster_node {
  std::string name;                     ///< 1 to 64 of A-Z a-z 0-9 . _ -
  std::string link;                     ///< host:port that peers dial and the node listens on; empty: no cluster
  std::optional<public_key> link_key;   ///< pinned: peers talk to nobody else at that address
  std::string zone;                     ///< [nodes.NAME] zone, else [node] zone
  bool founder = true;                  ///< votes from the founding on
  bool operator==(const cluster_node&) const = default;
};

struct push_settings {
  std::vector<std::string> hosts;      ///< HOST, HOST:PORT or *.DOMAIN; empty: Web Push is off
  std::vector<std::string> addresses;  ///< private addresses at which those hosts may be reached
  std::string contact;                 ///< a mailto: or https: URL of the operator
  std::int64_t delay_ms = 3'000;
};

struct node_settings {
  std::string name = "node-1";
  std::filesystem::path data = "signet-data";
  std::string cluster;                  ///< 32 hex digits; empty: drawn at founding
  std::string zone;
  std::string admission;                ///< it counts only until the log has an admission policy; see initial_admission.hpp
  cluster_settings consensus;
  std::vector<cluster_node> nodes;      ///< in the order of the file; empty: the file names none
  std::string admin_listen;             ///< host:port for health and metrics over HTTP; empty: not listening
  listener_settings listen;
  gateway_listeners gateway;
  std::vector<std::string> member_urls;  ///< at which the clients of other machines reach the nodes of the file
  limit_settings limits;
  session_life_settings sessions;
  storage_settings storage;
  backup_settings backup;
  files_settings files;
  s3_settings s3;
  bool echo_bot = false;
  std::vector<std::string> trusted_bots;  ///< files of modules, see actors/bots/process/trusted_bots.hpp
  bool unconfined_bots = false;           ///< see actors/bots/sandbox/sandbox.hpp
  bool bot_error_messages = false;        ///< failures keep the messages of exceptions, which may quote users
  push_settings push;
  std::string tracing_endpoint;           ///< the URL of an OTLP/HTTP collector; empty: no spans are exported
  std::string tracing_headers_file, tracing_ca_file;
  std::string log_level = "info";
  std::string log_format = "text";
  std::int64_t threads = 0;             ///< pooled actors; 0: as many as cores, at least 2
  /// Not from the file: opened with storage.key_file, see storage/setup/encryption.hpp. Null: the data directory is in the clear.
  std::shared_ptr<const data_key> encrypted_by;

  /// Key → where its value comes from: "line 12", the name of a variable, a flag. Absent: the default.
  std::map<std::string, std::string> sources;

  /// Empty: it stands alone.
  std::string link_listener() const;
  /// The same host as `node_link`, with the port of this node's gateway. Empty: there is no gateway or no link.
  std::string gateway_link(const std::string& node_link) const;
  /// Key and address of everything on which it listens.
  std::vector<std::pair<std::string, std::string>> listeners() const;
  key_folder keys() const { return {data / "keys", encrypted_by}; }

  const cluster_node* find_node(std::string_view node) const;  ///< nullptr: the file does not name it
  /// This node's own line; nullptr in a file without a node table.
  const cluster_node* own() const { return find_node(name); }
  /// Those that found the cluster together with this one, in the order of the file: all founders that have a link, or
  /// this node alone if it has none. Empty: this node is no founder.
  std::vector<cluster_node> founders() const;
};

/// One key of cluster.conf, for `signet config check`, its documentation and its tests.
struct settings_key {
  std::string path;        ///< for example "sessions.idle_s"
  std::string type;        ///< "text", "number", "yes/no", "list"
  std::string default_text;
  std::int64_t min = 0, max = 0;  ///< numbers
};
std::vector<settings_key> settings_keys();

struct setting {
  std::string path, value, source;  ///< `value`: as the file would say it, which is JSON, too
};
/// All of them, then the node table.
std::vector<setting> list_settings(node_settings settings);
/// Gives `into` what `from` says of the keys that are `wanted`.
void take_settings(node_settings& into, node_settings from, const std::function<bool(const std::string& path)>& wanted);

/// The keys of the node table, [nodes.NAME]: "link" and so on. Beside them a node's section takes every other key.
std::vector<settings_key> node_table_keys();
/// The environment variable that overrides a key: SIGNET_SESSIONS_IDLE_S, or SIGNET_NODES_NODE_1_LINK.
std::string variable_of(const std::string& path);

/// Reads the file for the node called `name`, then applies the environment (SIGNET_SESSIONS_IDLE_S for sessions.idle_s).
/// Every mistake of the file is reported, one a line, each with what to do about it.
result<node_settings> load_settings(const std::filesystem::path& file, const std::string& name,
                                    const std::map<std::string, std::string>& environment);
/// The file must be UTF-8. Its lines are returned with LF.
result<std::string> read_settings_text(const std::filesystem::path& file);
/// The same over text; `origin` names it in errors.
result<node_settings> parse_settings(std::string_view text, std::string_view origin, const std::string& name,
                                     const std::map<std::string, std::string>& environment);
/// Environment over defaults, for `signet dev`.
status apply_environment(node_settings& settings, const std::map<std::string, std::string>& environment);
/// The process's variables that start with SIGNET_.
std::map<std::string, std::string> signet_environment();

/// The word of `known` closest to `word`, when it is close enough to be meant.
std::optional<std::string> closest(std::string_view word, const std::vector<std::string>& known);

} // namespace signet
