#pragma once
// When the log is sealed: what a sealer does next, from what the log says and when it did something last. Plain C++.

#include "messages/seams.hpp"
#include "storage/seals/sealing.hpp"

namespace signet {

/// After the newest tree head, unless so many entries wait: then every node has to compute much at once.
inline constexpr std::uint64_t seal_every_ms = 2'000;
inline constexpr std::uint64_t seal_entries_full = 1'024;
/// After a refusal, by ourselves or by the log: somebody must look.
inline constexpr std::uint64_t seal_again_ms = 60'000;

class seal_rules {
public:
  enum class deed : std::uint8_t {
    nothing,
    name_key,   ///< the log does not know that this key seals
    sign_head,  ///< over `size` records
  };
  struct decision {
    deed what = deed::nothing;
    std::uint64_t size = 0;
  };
  /// Of a sealer that may write and is not waiting for an answer. Idle clusters are left alone: a tree head is no reason for
  /// the next one.
  decision decide(const storage::sealing_picture& log, steady_ms now) const;
  /// A tree head has been proposed.
  void proposed(steady_ms now) { not_before_ = now + seal_every_ms; }
  /// Nothing could be signed, or the log has not taken it.
  void refused(steady_ms now) {
    not_before_ = now + seal_again_ms;
    stopped_ = true;
  }
  void went_well() { stopped_ = false; }

private:
  steady_ms not_before_{};
  bool stopped_ = false;  ///< also if much waits
};

} // namespace signet
