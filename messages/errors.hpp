#pragma once
// What can go wrong, once: one enum, a sentence each, and results that carry it.
//
// Errors of the world are values. Outcomes of messages (accepted, gap, fork…) are not errors: see outcome.hpp.

#include <cstdint>
#include <expected>
#include <string>
#include <string_view>

namespace signet {

enum class ec : std::uint8_t {
  ok = 0,
  // bytes and their form
  malformed,          ///< bytes that do not follow their grammar
  not_canonical,      ///< a body that is not in canonical form
  too_large,          ///< above a stated limit
  // signatures and keys
  bad_signature,      ///< the signature does not belong to these bytes and this key
  no_possession,      ///< a key of an identity version does not prove its possession
  wrong_key_purpose,  ///< a key used for what it was not published for
  revoked_key,        ///< a key that the newest version of its identity no longer holds
  key_collision,      ///< a key that belongs, or once belonged, to another identity
  // identities
  unknown_identity,   ///< no identity under that permalink, key or link
  version_conflict,   ///< the previous version is not the newest: what stands is in the context
  // login and sessions
  not_authorized,     ///< the one answer to every failed login
  token_spent,        ///< a connect token whose nonce has been claimed
  token_expired,      ///< a connect token outside its life
  session_expired,    ///< the proof behind this session has run out
  taken_over,         ///< another connection of the same identity has taken this client id
  // capacity
  rate_limited,       ///< too many in too short a time; try again later
  overloaded,         ///< the node has as much in flight as it may; send again
  disk_full,          ///< writes are refused until space is free again
  // cluster
  unknown_outcome,    ///< it may have happened: send the identical bytes again
  not_leader,         ///< this node cannot decide now
  // storage
  corrupt,            ///< a stored row does not match its check
  io,                 ///< the disk or the network failed
  locked,             ///< another process uses this
  wrong_format,       ///< written by a version that this one cannot read
  not_found,          ///< nothing under that name
  already_exists,     ///< refused: it would overwrite what stands
  // people
  configuration,      ///< a configuration file or a command line that makes no sense
  internal,           ///< a defect of this program
  // who is in; nodes tell each other these numbers, so new ones stand last
  not_invited,        ///< a newcomer whom nobody has let in
  banned,             ///< an identity that the operator has shut out
  acknowledged,       ///< too late to take it back
  not_private,        ///< of clients: the recipient cannot read private messages
  // files and objects
  wrong_hash,         ///< a block that is not the one which the file's tree names
  unavailable,        ///< no node that can be reached has this part of the file
  quota,              ///< more than is left of the bytes of this day
  behind,             ///< this node has not applied so much of the log
};

/// A sentence for people; ends without a full stop so that context can follow.
std::string_view describe(ec code);
/// The identifier, as it stands above: for JSON and logs.
std::string_view name(ec code);

/// What a caller may need to know beyond the code. It is not public, and does not leave the process.
enum class error_cause : std::uint8_t {
  unspecified,
  maybe_written,     ///< the batch was refused this time, but an earlier attempt may be in the log
  takes_no_entries,  ///< with disk_full: this node accepts nothing, not even from the reserve
  login_denied,      ///< with not_authorized: the node has checked the proof and rejected it, so a retry would fail too
  login_limited,     ///< with not_authorized: the node limits the logins of this address, and has not checked the proof
  no_space,          ///< with io: a local disk is full
  mqtt_listener,     ///< the address in listen.mqtt cannot be used
  ws_listener,       ///< the address in listen.ws cannot be used
  explained,         ///< the context says what failed, so the general sentence of the code would add nothing
};

/// A code and what it was about: numbers, names, the next command to type. Never a secret, never message content.
/// The context is for people. A decision uses the code and the cause, which stay the same when context is added.
struct error {
  ec code = ec::internal;
  std::string context;
  error_cause cause = error_cause::unspecified;
  bool operator==(const error&) const = default;
};
/// "sentence: context"
std::string render(const error& what);

template <class T>
using result = std::expected<T, error>;
/// Success, or why not.
using status = result<void>;

inline std::unexpected<error> fail(ec code, std::string context = {}, error_cause cause = error_cause::unspecified) {
  return std::unexpected(error{code, std::move(context), cause});
}
/// The same failure with another context.
inline std::unexpected<error> fail(const error& original, std::string context) {
  return fail(original.code, std::move(context), original.cause);
}
/// For a context that is a complete statement, such as "cannot read photo.jpg: no such file".
inline std::unexpected<error> fail_explained(ec code, std::string context) {
  return fail(code, std::move(context), error_cause::explained);
}
/// A failed system call, with the code io: "`doing`: the text of the errno value".
std::unexpected<error> fail_with_errno(const std::string& doing, int number);

} // namespace signet
