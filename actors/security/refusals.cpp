#include "actors/security/refusals.hpp"

#include <chrono>
#include <map>
#include <mutex>

#include <spdlog/spdlog.h>

namespace signet {
namespace {

struct advice_row {
  std::string_view kind, detail, next; ///< empty: any. A detail stands for all that begin with it
};

/// The first that fits. What has none is no refusal.
constexpr advice_row advice_rows[] = {
    {"", "banned", "this identity is banned or erased; signet member unban lifts a ban, but an erasure is permanent"},
    {"", "not_invited",
     "a new identity needs an invitation that is neither expired nor used up, and the cluster must not be closed: "
     "signet member "
     "invite, or signet member add"},
    {"", "revoked_key", "this key is revoked; use a key from the newest version of the identity"},
    {"", "invitation_expired", "this device invitation has expired; make a new one on a device of the identity"},
    {"", "wrong_key_purpose", "use a key that was published for signing"},
    {"login_failed", "will",
     "connect without a will: a message that is signed in advance would have a stale sequence number"},
    {"login_failed", "client_id", "use a client identifier of 1 to 128 bytes"},
    {"login_failed", "method", "the authentication method is signet-ed25519, or none with a token as password"},
    {"login_failed", "first_packet", "send CONNECT within 5 s"},
    {"login_failed", "malformed_identity", "submit the first version of the identity, with a proof for each key"},
    {"login_failed", "malformed",
     "the user name is the permalink, the password a token (signet token --as NAME --options); a hello names the "
     "channel of the listener"},
    {"login_failed", "unknown_key", "publish the identity first (signet id publish NAME), or include it in the login"},
    {"login_failed", "foreign_cluster", "make the token with the id of this cluster, which signet status prints"},
    {"login_failed", "foreign_client_id",
     "connect with the client identifier for which the token was made: signet token --client-id ID"},
    {"login_failed", "token_life",
     "make a token with a shorter lifetime, or raise sessions.token_s or sessions.reusable_token_s"},
    {"login_failed", "token_", "make a new token, and check the client's clock"},
    {"login_failed", "reusable_token", "reusable tokens need TLS or loopback, and sessions.reusable_tokens"},
    {"login_failed", "", "sign with a key of the identity that the login names: docs/protocol.md, sections 4 and 5"},
    {"replayed_login", "",
     "a token is valid for one connection; make a new one, or for a client that reconnects: signet token --reusable"},
    {"challenge_expired", "", "answer the challenge within 10 s"},
    {"takeover_storm", "", "two clients use one client identifier; give each its own"},
    {"permission_denied", "qos_2", "publish with QoS 1: the lane's sequence numbers deduplicate messages"},
    {"permission_denied", "retain", "publish without retain: inboxes keep messages"},
    {"permission_denied", "publish",
     "publish batches to signet/v1/outbox; the other topics are ack, session, identity and seal"},
    {"permission_denied", "subscribe",
     "subscribe without wildcards to signet/v1/inbox, receipts, session, identity or seal; status and metrics need a "
     "grant"},
    {"permission_denied", "position", "acknowledge only positions that were delivered"},
    {"permission_denied", "", "sign batches with a key of the identity that has logged in"},
    {"bad_signature", "", "compare what is signed with tests/vectors/envelope; docs/protocol.md, sections 2 and 3"},
    {"malformed_payload", "",
     "payloads must follow docs/protocol.md, section 7, and are never plain text; signet encode makes a batch"},
    {"malformed_packet", "", "the packet violates MQTT or a limit of docs/protocol.md, section 12"},
    {"rate_limit", "",
     "wait; if the traffic is legitimate, raise the limit under [limits] or list your proxy in listen.proxies, and "
     "reload"},
    {"quota", "inbox_bytes",
     "the recipient must read and acknowledge messages; or raise the quota: signet member quota"},
    {"quota", "dead_letters",
     "too many messages of this sender have failed at one bot; fix the bot, then use signet bot retry or signet bot "
     "drop"},
    {"quota", "", "the quota resets at midnight UTC; or raise it: signet member quota"},
    {"slow_consumer", "", "the client must read faster; it can reconnect and loses no messages"},
    {"message", "not_for_here", "the recipient is not published here, or the body names another cluster id"},
    {"message", "gap", "resend from the sequence number that the receipt expects"},
    {"message", "fork",
     "another message already has this sequence number: persist the number and link of each lane, and use a key in one "
     "place only"},
    {"message", "too_large", "a body has at most 196,608 bytes"},
    {"message", "",
     "a body must be canonical and name its signer's identity as author: docs/protocol.md, sections 1.1 and 3.2"},
    {"connection", "tls", "connect with TLS 1.2 or newer, and trust the authority of this node's certificate"},
    {"connection", "origin", "add the origin of the page to listen.origins"},
    {"connection", "websocket", "open a WebSocket at /mqtt with the subprotocol mqtt, and send binary frames"},
    {"connection", "proxy_header", "let the proxy send the PROXY protocol 1 or 2, or addresses in X-Forwarded-For"},
    {"connection", "",
     "the first packet is not an MQTT 3.1.1 or 5 CONNECT; check for TLS or WebSocket on a plain port, or a proxy that "
     "is not in "
     "listen.proxies"},
};

struct refusal_book {
  struct count {
    std::chrono::steady_clock::time_point until;
    std::uint64_t all = 0;
    security_event_seen last;
    std::string_view next;
  };
  std::mutex mutex;
  std::map<std::pair<std::string, std::string>, count> reasons;
  std::uint64_t told_singly = 1;
  std::chrono::seconds period{10};
};

refusal_book& the_book() {
  static refusal_book one;
  return one;
}

void write_refusal(const refusal_book::count& of, std::uint64_t count) {
  const auto field = [](const char* name, const std::string& text) {
    return text.empty() ? "" : fmt::format(" {}={}", name, text);
  };
  spdlog::info("refused kind={}{} count={}{}{} next=\"{}\"", of.last.kind, field("reason", of.last.detail), count,
               field("identity", to_hex(of.last.subject)), field("from", of.last.source), of.next);
}

} // namespace

void tell_refusal(const security_event_seen& what) {
  const auto* advice = std::ranges::find_if(advice_rows, [&](const advice_row& row) {
    return (row.kind.empty() || row.kind == what.kind) && what.detail.starts_with(row.detail);
  });
  if (advice == std::end(advice_rows))
    return;
  auto& book = the_book();
  const std::lock_guard lock{book.mutex};
  auto& count = book.reasons[{what.kind, what.detail}];
  if (count.all++ == 0)
    count.until = std::chrono::steady_clock::now() + book.period;
  count.last = what;
  count.next = advice->next;
  if (count.all <= book.told_singly)
    write_refusal(count, 1);
}

void tell_counted_refusals() {
  auto& book = the_book();
  const std::lock_guard lock{book.mutex};
  std::erase_if(book.reasons, [&, now = std::chrono::steady_clock::now()](const auto& each) {
    const auto& count = each.second;
    if (now >= count.until && count.all > book.told_singly)
      write_refusal(count, count.all - book.told_singly);
    return now >= count.until;
  });
}

void tell_each_refusal() {
  auto& book = the_book();
  const std::lock_guard lock{book.mutex};
  book.told_singly = 20;
  book.period = std::chrono::seconds{1};
}

} // namespace signet
