#include "messages/errors.hpp"

#include <cerrno>
#include <system_error>

namespace signet {
namespace {
struct row {
  std::string_view name, sentence;
};
row about(ec code) {
  switch (code) {
    case ec::ok: return {"ok", "success"};
    case ec::malformed: return {"malformed", "the input is malformed"};
    case ec::not_canonical: return {"not_canonical", "this body is not in canonical form"};
    case ec::too_large: return {"too_large", "the size limit is exceeded"};
    case ec::bad_signature: return {"bad_signature", "the signature is invalid"};
    case ec::no_possession: return {"no_possession", "a key has no valid proof of possession"};
    case ec::wrong_key_purpose: return {"wrong_key_purpose", "this key was published for another purpose"};
    case ec::revoked_key: return {"revoked_key", "this key was revoked by a newer version of the identity"};
    case ec::key_collision: return {"key_collision", "a key of this version belongs to another identity"};
    case ec::unknown_identity: return {"unknown_identity", "this identity is not published here, or was erased"};
    case ec::version_conflict: return {"version_conflict", "the update is not based on the newest version"};
    case ec::not_authorized: return {"not_authorized", "login refused"};
    case ec::token_spent: return {"token_spent", "this connect token has been used; make a new one with: signet token"};
    case ec::token_expired: return {"token_expired", "this connect token has expired or is not yet valid; make a new one with: signet token"};
    case ec::session_expired: return {"session_expired", "the session has expired; log in again"};
    case ec::taken_over: return {"taken_over", "another connection with this client id has taken over"};
    case ec::rate_limited: return {"rate_limited", "the rate limit is exceeded; try again later"};
    case ec::overloaded: return {"overloaded", "the node is busy; retry the same request"};
    case ec::disk_full: return {"disk_full", "the disk is nearly full; writes are refused until space is free"};
    case ec::unknown_outcome: return {"unknown_outcome", "the outcome is unknown; retry the identical request"};
    case ec::not_leader: return {"not_leader", "no leader is available through this node; retry, or use another node"};
    case ec::corrupt: return {"corrupt", "stored data is corrupt"};
    case ec::io: return {"io", "input or output failed"};
    case ec::locked: return {"locked", "locked by another process"};
    case ec::wrong_format: return {"wrong_format", "written in a format that this version does not read"};
    case ec::not_found: return {"not_found", "not found"};
    case ec::already_exists: return {"already_exists", "it already exists and was not overwritten"};
    case ec::configuration: return {"configuration", "the configuration is not valid"};
    case ec::not_invited: return {"not_invited", "this cluster requires an invitation"};
    case ec::banned: return {"banned", "this identity is banned or erased"};
    case ec::acknowledged: return {"acknowledged", "the recipient has already acknowledged the message"};
    case ec::not_private: return {"not_private", "this message cannot be private"};
    case ec::wrong_hash: return {"wrong_hash", "a part of the file does not match its hash"};
    case ec::unavailable: return {"unavailable", "no reachable node or bucket can supply this file now"};
    case ec::quota: return {"quota", "the file is larger than what is left of today's quota"};
    case ec::behind: return {"behind", "this node has not caught up yet; try again"};
    case ec::internal: return {"internal", "internal error"};
  }
  return {"internal", "internal error"};
}
} // namespace

std::string_view describe(ec code) { return about(code).sentence; }
std::string_view name(ec code) { return about(code).name; }

std::unexpected<error> fail_with_errno(const std::string& doing, int number) {
  return fail(ec::io, doing + ": " + std::generic_category().message(number),
              number == ENOSPC || number == EDQUOT ? error_cause::no_space : error_cause::unspecified);
}

std::string render(const error& what) {
  std::string out{describe(what.code)};
  if (!what.context.empty())
    out.append(": ").append(what.context);
  return out;
}

} // namespace signet
