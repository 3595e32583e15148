#pragma once
// What an unused device invitation may not do to its identity.

#include "actors/session/ports.hpp"

namespace signet {

/// The reason with which a login by an expired invitation is refused.
inline constexpr std::string_view invitation_expired = "invitation_expired";

/// Whether every signer of this version that its identity already has is an expired invitation. An invitation contains
/// the update key, so its holder could otherwise add a new key without logging in with the expired one.
inline bool rests_on_expired_invitation(session_reads& reads, const identity_version& version, wall_ms now) {
  bool has_expired_signer = false;
  for (const auto& [purpose, key] : version.keys()) {
    if (purpose != key_purpose::sign || !reads.find_key(key))
      continue;
    const auto expiry = reads.find_invitation_expiry(version.permalink(), key, now);
    if (!expiry || now < *expiry)
      return false;
    has_expired_signer = true;
  }
  return has_expired_signer;
}

/// Whether `device` removes itself with this version, and leaves nothing but unused invitations.
inline bool leaves_only_invitations(session_reads& reads, const identity_version& version, const public_key& device,
                                    wall_ms now) {
  return std::ranges::all_of(version.devices(), [&](const public_key& key) {
    return key != device && reads.find_invitation_expiry(version.permalink(), key, now);
  });
}

} // namespace signet
