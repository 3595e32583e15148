#pragma once
// The cutoff of a removed device (docs/protocol.md, 2.6): what the device had sent, according to the identity version
// that removed it. It is for clients; nodes do not interpret it.

#include "messages/envelope/identity.hpp"

namespace signet {

/// The sign keys of a recipient. A cutoff tags a lane to a person with a secret that only these keys can compute.
struct cutoff_reader {
  permalink who;
  std::vector<signing_key> keys{};
  /// Whether these are all that it has ever had. Only then does a missing entry prove that there was no lane.
  bool has_all_keys = false;
};

/// A cutoff as it applies to the lane from the removed device to one recipient.
class lane_cutoff {
public:
  /// `chain`: the verified versions of the author. If the removal has no well-formed cutoff, nothing is excluded.
  lane_cutoff(std::span<const identity_version> chain, const public_key& device, const cutoff_reader& reader);

  /// Whether the message was signed after the removal. False does not prove that it was signed before.
  bool excludes(lane_number n, const link& message) const;

private:
  struct entry {
    std::uint64_t tag = 0;
    lane_number n{};
    std::array<std::uint8_t, 16> link_prefix{};
    bool names(const link& message) const;
  };
  std::optional<entry> find(bytes_view secret) const;

  public_key device_;
  std::vector<entry> entries_;
  std::optional<entry> last_sent_; // unknown if empty; n is 0 if the device had sent nothing
};

} // namespace signet
