#pragma once
// The Signet client library: signed and private messages and files, with failover. The guide is
// docs/clients/cpp-client.md.

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

namespace signet::clients {

class error : public std::runtime_error {
public:
  error(std::string code, const std::string& text) : std::runtime_error{text}, code_{std::move(code)} {}
  /// An error name of docs/protocol.md, such as "not_private", or "bad_delivery".
  const std::string& code() const noexcept { return code_; }

private:
  std::string code_;
};

enum class privacy_mode {
  required,  ///< Sending fails if the recipient cannot read private messages. Bots cannot.
  preferred, ///< The same, but bots and people who have asked for plaintext get it, and on_warning is called.
  off,       ///< Nothing is encrypted. An identity that has announced no key asks for plaintext.
};

struct options {
  /// The identity in the home. It is created if it does not exist.
  std::string name{};
  /// The directory for keys, outbox and read history. Empty: $SIGNET_HOME, or else ~/.signet.
  std::filesystem::path home{};
  /// Nodes of one cluster (mqtt://, mqtts://, ws:// or wss://), tried in this order.
  std::vector<std::string> nodes{"mqtt://127.0.0.1:1883"};
  /// The invitation word, for a new identity in a cluster that requires one.
  std::string invitation{};
  /// The authority that signed the nodes' TLS certificates. Empty: those of the system.
  std::filesystem::path ca_file{};
  privacy_mode privacy = privacy_mode::required;
  /// The limit for each answer of a node, and for finding another node after a failure.
  std::chrono::milliseconds timeout{10'000};
  /// Called for events that do not stop an operation, such as a failover. It must not throw or call the client.
  std::function<void(const std::string&)> on_warning{};
};

struct outgoing {
  std::string body{};
  /// A file to upload and attach. `body` is then the text that goes with it, and `type` is not used.
  std::filesystem::path file{};
  std::string type = "text";
  std::string content_type{};
  /// The link of the message that this one answers.
  std::string reply_to{};
  /// Nodes delete the contents after this time. Zero: never.
  std::chrono::seconds ttl{};
};

enum class send_status {
  accepted, ///< The message is durable on a majority of the nodes.
  queued,   ///< The message is durable in the outbox and may have arrived. Call flush(); do not send it again.
  refused,  ///< The message was not delivered and has left the outbox.
};

struct receipt {
  send_status status = send_status::refused;
  std::string recipient;
  /// Identifies the message. That of a queued message changes if one before it is refused.
  std::string link;
  bool is_private = false;
  /// Why the message is queued or refused.
  std::string reason;
};

struct attachment {
  /// As the author gave it. Do not use it as a path.
  std::string name;
  std::uint64_t size_bytes = 0;
  /// What download() needs. It may be stored; it contains the key of a private file.
  std::string handle;
};

/// A message whose signature, author, recipient and order have been verified.
struct message {
  std::uint64_t position = 0;
  std::string link;
  /// The author's permalink. Empty if the node sent only a notice that a message was here.
  std::string author;
  std::string type, content_type, reply_to, body;
  /// By the author's clock.
  std::chrono::system_clock::time_point time;
  bool is_private = false;
  std::optional<attachment> file;
  /// If not empty, there are no contents: "gone" (expired or erased), "too_large", "sent_after_removal", or why
  /// decryption failed.
  std::string unreadable;
  /// The author has since removed or rotated the key that signed it, so it may have been signed with a stolen key.
  bool from_removed_device = false;
  /// In a bot's message to a subject of this identity, it is the id of that subject.
  std::string thread{};
};

/// One identity with its connection. It starts no thread. Use each client from one thread at a time.
/// Every function reconnects and fails over as needed, and reports a failure by throwing `error`.
class client {
public:
  /// Connects, publishes a new identity, and announces its encryption key.
  explicit client(options settings);
  client(client&&) noexcept;
  client& operator=(client&&) noexcept;
  ~client();

  /// The permalink by which others address this identity.
  std::string id() const;

  /// Stores the message in the outbox and delivers it. `to` is a permalink, or a name or alias in the home.
  /// Once the message is stored, a failure is reported in the receipt and not thrown.
  [[nodiscard]] receipt send(const std::string& to, const outgoing& what);
  /// The same for many messages, with one signature and one round trip for up to 1,024. Receipts are in the same order.
  [[nodiscard]] std::vector<receipt> send_batch(const std::string& to, std::span<const outgoing> what);
  /// Delivers what is queued, also by an earlier process. Returns a receipt for each message that is still queued, and
  /// for each queued message that was accepted or refused since the last call.
  [[nodiscard]] std::vector<receipt> flush();

  /// The next messages in inbox order, or none after the timeout. A client returns each message once.
  [[nodiscard]] std::vector<message> receive(std::chrono::milliseconds timeout);
  /// Durably marks this message and all before it as processed. Others are received again after a restart.
  void acknowledge(const message& up_to);
  /// Downloads and verifies a file, under a safe name that replaces no other file. Returns its path.
  std::filesystem::path download(const attachment& file, const std::filesystem::path& directory);

  /// Runs a read-only query of a bot at the connected node, and returns its reply. `bot` is named like a recipient.
  /// `actor` is KIND/KEY; empty: this identity's conversation. If the handler refuses, the error has the code
  /// "query_refused" and the handler's sentence as its text; if it fails, the code is "query_failed".
  std::string query(const std::string& bot, const std::string& name, const std::string& text = {},
                    const std::string& actor = {});

  /// Waits until some of the clients need a call of receive(), which may still return nothing. Returns those clients,
  /// or none after the timeout. It keeps all their connections alive.
  [[nodiscard]] static std::vector<client*> wait(std::span<client* const> clients, std::chrono::milliseconds timeout);

private:
  struct state;
  std::unique_ptr<state> state_;
};

} // namespace signet::clients
