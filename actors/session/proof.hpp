#pragma once
// Proving a device key, in both ways: enhanced authentication and connect tokens; at login and at renewal.
//
// The problem: whoever has not proved anything must learn nothing, neither from bytes nor from time, about which
// identities, devices and sessions exist. So the order of work is fixed and depends on the client's own input only:
//   1. the form of what it sent; what cannot be read is replaced by a dummy and refused at the end,
//   2. one signature verification, always, under the device key that was presented,
//   3. one look-up, always, of that device key (never of the claimed permalink: a stranger's key has the same answer
//      whether or not the identity it claims exists),
//   4. one verdict, one refusal.
// What follows (identity hand-in, proposal) happens only behind a signature that verified.
//
// Signatures cost, and anybody may ask for them: so an attempt only says which task is next, and goes on with what was
// found (see signatures.hpp).

#include "actors/session/ports.hpp"
#include "actors/session/settings.hpp"
#include "messages/envelope/login.hpp"
#include "messages/envelope/token.hpp"

namespace signet {

/// A proof that holds, as the log wants it.
struct proven {
  session_key key;
  wall_ms expires{};
  token_claim token;
  bytes identity;      ///< of a first-time client, opened and found to hold the key
  digest invitation{};  ///< that it has shown
  /// The key is that of an authorized gateway, which has no identity.
  bool is_gateway() const { return key.identity.is_zero(); }
};

/// Why not, for the operator; the client is told one thing only.
struct disproved {
  security_kind kind = security_kind::login_failed;
  std::string_view detail;   ///< closed set of words
  /// Identity and device key as claimed, only if the key's signature verified: strangers put no names into the log.
  bytes subject, object;
  bool rate_limited = false; ///< refused before any work: may be said
  bool blameless = false;    ///< nobody guesses here, so it does not count against others at its address
};

/// A gateway asks whether it is authorized by trying to log in, so this refusal is no security event.
inline constexpr std::string_view unauthorized_gateway = "unauthorized_gateway";
using proof_verdict = std::expected<proven, disproved>;

/// What both sides of a connection know.
struct proof_context {
  const session_settings& settings;
  const signing_key& node_key;
  cluster_id cluster;
  channel_kind channel = channel_kind::tcp;
  std::optional<tls_exporter> exporter;
  bool loopback = false;
};

/// One proof on its way from what the client sent to the verdict.
class proof_attempt {
public:
  /// The answer to the challenge of this transcript.
  proof_attempt(login_transcript transcript, bytes_view answer, std::string_view invitation);
  /// User name and password of a CONNECT, or a token published for renewal.
  proof_attempt(std::string_view user_name, std::string_view token, std::string client_id);

  struct means {
    const proof_context& context;
    moment now;
    session_reads& reads;
    session_gate& gate;
  };
  using next = std::variant<signature_task, proof_verdict>;

  signature_task first_task() const;
  /// `found`: of the task it asked for last. Not to be called after the verdict.
  next go_on(const signature_findings& found, const means& with);
  /// All of it, here and now.
  proof_verdict judge_at_once(const means& with);

private:
  struct by_login {
    login_transcript transcript;
    std::optional<login_proof> given;
    digest invitation;
  };
  struct by_token {
    std::optional<permalink> who;
    std::optional<unverified_token> token;
    std::string client_id;
  };
  next judge(by_login& it, const signature_findings& found, const means& with);
  next judge(by_token& it, const signature_findings& found, const means& with);
  next hand_in(proven who, const means& with);
  proof_verdict judge_identity(const signature_findings& found, const means& with);
  std::variant<by_login, by_token> how_;
  std::optional<proven> newcomer_;  // the proof holds; what is looked at now is the identity
};

/// A challenge in the air. Single use: an answer consumes it, right or wrong.
class login_challenger {
public:
  /// The node's part. `hello`: authentication data of CONNECT or AUTH 0x19. Nothing: it is malformed, or names another
  /// channel than this one.
  std::optional<task::sign_challenge> challenge(const proof_context& context, bytes_view hello,
                                                const std::string& client_id, random_source& random);
  bool waiting() const { return transcript_.has_value(); }
  /// Only while waiting().
  const login_transcript& transcript() const { return *transcript_; }
  proof_attempt take_answer(bytes_view answer, std::string_view invitation = {});

private:
  std::optional<login_transcript> transcript_;
};

} // namespace signet
