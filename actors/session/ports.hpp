#pragma once
// What goes into session_core and what comes out. Everything the core knows of the world stands here: the time is
// numbers, storage is an interface of reads, network and actors are lists of things to do.

#include "actors/bridge/link.hpp"
#include "actors/session/payloads.hpp"
#include "actors/session/signatures.hpp"
#include "actors/session/state.hpp"
#include "messages/entries/entries.hpp"
#include "messages/outcome.hpp"
#include "messages/proofs.hpp"
#include "messages/security_events.hpp"
#include "messages/seams.hpp"

#include <variant>

namespace signet {

// ---- storage, read only ---------------------------------------------------------------------------------------------

/// Whose a key is, and whether it may speak for them now.
struct key_standing {
  permalink owner;
  bool signs = false;    ///< published for signing
  bool revoked = false;
  bool banned = false;   ///< its owner
};
struct session_standing {
  std::uint64_t epoch = 0;
  wall_ms expires{};
};
/// The rows that decide whether a connection may continue.
struct connection_standing {
  std::optional<session_standing> row;
  std::optional<key_standing> key;
};
/// One payload for signet/v1/inbox.
struct pulled {
  bytes payload;          ///< encoded Delivery
  inbox_position last{};  ///< positions from the one asked for up to here are in it
};

/// The views, as one step sees them. A storage_failure goes through: the process must stop.
class session_reads {
public:
  virtual ~session_reads() = default;
  virtual std::optional<key_standing> find_key(const public_key& key) = 0;
  /// As storage::find_invitation_expiry.
  virtual std::optional<wall_ms> find_invitation_expiry(const permalink&, const public_key&, wall_ms) { return std::nullopt; }
  /// The row of this client id, whichever device opened it last.
  virtual std::optional<session_standing> find_session(const permalink& identity, const std::string& client_id) = 0;
  virtual connection_standing find_standing(const session_key& of) { return {find_session(of.identity, of.client_id), find_key(of.device)}; }
  /// 0: nothing acknowledged yet.
  virtual inbox_position cursor_of(const permalink& identity, const public_key& device) = 0;
  /// Last position; 0: empty.
  virtual inbox_position inbox_end(const permalink& identity) = 0;
  /// Packs from `first` on, up to `last` or as much as fits. Nothing: there is nothing from `first` on.
  virtual std::optional<pulled> pull(const permalink& identity, inbox_position first, inbox_position last,
                                     std::size_t payload_bytes_max) = 0;
  /// The last position from `first` on within about so many bytes: `first` at least.
  virtual inbox_position last_within(const permalink& identity, inbox_position /* first */, std::size_t) { return inbox_end(identity); }
  virtual std::optional<identity_chain> chain_of(const permalink& who) = 0;
  virtual std::optional<permalink> owner_of(const signet::link& version) = 0;
  /// Until when this identity may read status and metrics; 0: it may not.
  virtual wall_ms watches_until(const permalink& who) = 0;
  /// Whether an identity that is not published yet would be let in.
  virtual bool admits(const permalink&, const digest& /* invitation */, wall_ms) { return true; }
  /// Also if a restore has erased the identity without ever having it.
  virtual bool is_banned(const permalink&) { return false; }
  virtual bool is_authorized_gateway(const public_key&) { return false; }
  virtual std::vector<voucher> vouchers(wall_ms) { return {}; }
  /// As storage::resolve_erasure.
  virtual std::expected<std::optional<retention_command>, ec> settle(retention_command wish) { return std::optional{std::move(wish)}; }
  virtual bool is_pruned(log_index) { return false; }
  virtual bool is_spent(const public_key&, const token_nonce&) { return false; }
  /// What the machine's clock says while the node does not go by it; 0: it does.
  virtual wall_ms doubted_time() { return {}; }
};

/// Limits shared with other connections; see admission. The core asks before it spends.
class session_gate {
public:
  virtual ~session_gate() = default;
  virtual bool may_try(steady_ms now) = 0;            ///< not too many failed logins from this address
  virtual bool may_verify(steady_ms now) = 0;         ///< one attempt: at most a signature and a verification
  virtual bool may_create_identity(steady_ms now) = 0;
  virtual void login_failed(steady_ms now) = 0;
  /// See admission::note_stale.
  virtual void note_stale(const digest&, steady_ms) {}
  virtual bool is_stale(const digest&, steady_ms) { return false; }
  /// See admission::ticket.
  virtual void claim_gateway(const public_key&) {}
  virtual void note_gateway_proof(const public_key&, bool /* holds */) {}
  virtual void authenticated() = 0;
  virtual std::uint64_t storm_wait_ms(const session_key& key, steady_ms now) = 0;
};

// ---- inputs ---------------------------------------------------------------------------------------------------------

/// What the replica said of an entry, or that it is not known (unknown_outcome), or that nothing happened (any other
/// error).
struct entry_outcome {
  ec problem = ec::ok;   ///< no answer of apply: overloaded, disk_full, not_leader, unknown_outcome
  entry_result answer;   ///< if there is no problem
  bool no_room = false;  ///< disk_full, and this node has all that is written
};

namespace in {
struct started {};
struct packet_came { mqtt::packet packet; };
/// The last packet of one read has been handed in: this credit is ours to give back.
struct read_done { std::size_t credit = 0; };
struct malformed { mqtt::reason_code reason{}; std::optional<mqtt::protocol_version> answer_as; };
struct lost {};
struct ticked {};
struct output_refused {};                     ///< client_link::offer said false
/// What was found out for verify. Nothing: more strangers wait than there is room for.
struct verified { std::optional<signature_findings> found; };
struct opening_answered { entry_outcome outcome; };
struct renewal_answered { entry_outcome outcome; };
struct identity_answered { std::uint64_t slot = 0; entry_outcome outcome; };
struct erasure_answered { std::uint64_t slot = 0; ec code = ec::ok; bool was_unseen = false; };
struct batch_answered {
  std::uint64_t slot = 0;
  std::uint32_t attempt = 0;
  ec problem = ec::ok;                        ///< no answer: overloaded, disk_full, not_leader, unknown_outcome
  batch_answer answer;
  bool maybe = false;                         ///< no answer, and the same messages were sent before and may stand
};
struct proof_answered {
  std::uint64_t slot = 0;
  proof_request asked;
  std::expected<std::string, proof_problem> proof;  ///< as a document
};
struct picture_came { node_picture picture; };  ///< empty: the node cannot say now how it is
struct attached { bool accepted = false; std::optional<parked_state> state; };
struct inbox_answered { bool yours = false; };
struct inbox_grew {};
struct identity_moved {};
struct stale { bool stale = false; };         ///< the node has (no longer) been without a majority for a while
struct close { close_reason reason{}; };
struct yield {};
} // namespace in
using session_input =
  std::variant<in::started, in::packet_came, in::read_done, in::malformed, in::lost, in::ticked, in::output_refused,
               in::verified, in::opening_answered, in::renewal_answered, in::identity_answered, in::erasure_answered, in::batch_answered,
               in::proof_answered, in::picture_came, in::attached, in::inbox_answered, in::inbox_grew, in::identity_moved,
               in::stale, in::close, in::yield, service_reply>;

// ---- outputs, to be done in order -----------------------------------------------------------------------------------

namespace out {
struct allow { link_state state{}; std::size_t packet_bytes_max = 0; };
struct limit_output { std::size_t packet_bytes_max = 0; };
struct send { mqtt::packet packet; };
struct give_credit { std::size_t credit = 0; };
struct close_link {};
struct verify { signature_task task; };                  ///< for a stranger: see verifier.hpp; answer: verified
struct open_session { session_opening opening; };        ///< propose; answer: opening_answered
struct renew_session { session_renewal renewal; };       ///< propose; answer: renewal_answered
struct publish_identity { std::uint64_t slot = 0; bytes version; bool own = false; };  ///< propose; answer: identity_answered
struct erase { std::uint64_t slot = 0; retention_command wish; };  ///< propose; answer: erasure_answered
struct find_proof { std::uint64_t slot = 0; proof_request asked; };  ///< of the prover; answer: proof_answered
struct service_request { topic_role role{}; bytes payload; std::size_t answer_bytes_max = 0; bool has_credit = true; };  ///< answer: service_reply
struct ask_picture {};                                   ///< of the reporter; answer: picture_came
struct submit { std::uint64_t slot = 0; std::uint32_t attempt = 0; submit_batch batch; };
struct attach {
  session_key key;
  std::uint64_t epoch = 0, replaced_epoch = 0;
  bool clean_start = true;
};
struct follow { permalink who; };
struct ask_inbox {};
struct leave_inbox {};
struct move_cursor { cursor_moved to; };
struct report { security_kind kind{}; bytes subject, object; std::string_view detail; };
/// The core has finished, and the connection continues as the session of this gateway.
struct serve_gateway { public_key key; };
/// Answer to yield; the connection is being closed.
struct hand_over { std::optional<parked_state> state; };
/// The session of this epoch is over for this connection.
struct leave { std::string_view reason; std::uint32_t park_s = 0; parked_state state; };
} // namespace out
using session_output = std::variant<out::allow, out::limit_output, out::send, out::give_credit, out::close_link,
                                    out::verify, out::open_session, out::renew_session, out::publish_identity, out::find_proof,
                                    out::ask_picture, out::submit, out::attach, out::follow, out::ask_inbox, out::leave_inbox,
                                    out::erase, out::service_request, out::move_cursor, out::report, out::hand_over, out::leave,
                                    out::serve_gateway>;
using session_outputs = std::vector<session_output>;

} // namespace signet
