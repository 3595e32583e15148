#pragma once
// LANE GATE: judges a batch before it is proposed, knowing what is applied and what is still in flight. A courtesy with
// a purpose: what cannot be accepted does not reach the log. Apply judges again, for good.
//
// What stands here stands for good; what is missing here may have come in through another node a moment ago. So a gap and an
// unknown recipient are refused here only if this state surely holds all there is. Otherwise the log decides.
//
// A client sends its next batch before the last one is committed, so the gate remembers, for each lane with batches in
// flight, the tail it expects. When an answer is not as predicted, or not known, the lane is uncertain until all its
// batches are answered: a message that would be a gap then may well be the next one, so it is neither refused nor
// proposed; the session sends it again a little later.
//
// What was proposed and has no known outcome may stand in the log. The gate remembers of each lane which messages these
// are: if one of them comes again, and the log takes nothing now, nobody may say that it was not taken.

#include "messages/envelope/batch.hpp"
#include "messages/ids.hpp"
#include "messages/outcome.hpp"
#include "storage/views/lane_judge.hpp"

#include <algorithm>
#include <unordered_map>
#include <vector>

namespace signet {

/// What the gate asks of the applied state. One object serves one judge() call.
class lane_lookup {
public:
  virtual ~lane_lookup() = default;
  /// n = 0 and a zero link: nothing yet.
  virtual lane_tail tail(const lane_id& lane) = 0;
  /// 1 <= n <= tail.
  virtual storage::standing_message standing(const lane_id& lane, lane_number n) = 0;
  virtual bool recipient_known(const permalink& who) = 0;
  /// A quota of the author or of this recipient is used up.
  virtual bool is_over_quota(const permalink&) { return false; }
  /// The evidence of this fork stands in the log already.
  virtual bool fork_known(const lane_id& lane, lane_number n, const link& refused) = 0;
  /// Nothing is committed that this state lacks.
  virtual bool is_complete() { return true; }
};

class lane_gate {
public:
  lane_gate(const permalink& author, const cluster_id& cluster) : author_{author}, cluster_{cluster} {}

  struct verdict {
    /// What apply will say if nothing else happens; `index` of an accepted one is not known yet.
    std::vector<outcome> outcomes;
    /// True: nothing can be said now; ask again a little later.
    bool uncertain = false;
    /// False: answer with `outcomes`, nothing is to be written. True: propose the batch, then call settled().
    bool anything_to_write = false;
    /// Some of it was proposed before, and is not answered or has no known outcome.
    bool maybe = false;
    std::uint64_t ticket = 0;
  };
  /// `barred`: why this key may not send new messages (revoked_key, wrong_key_purpose); what stands is a duplicate even so.
  verdict judge(const public_key& signer, std::span<const message_view> messages,
                std::optional<outcome_code> barred, lane_lookup& applied);
  /// Before settled(): whether it came to the log ahead of a batch that was proposed before it, as happens when a leader or a frame is
  /// lost. Its author has left no gap, so it is to be submitted again.
  bool came_too_early(std::uint64_t ticket, std::span<const outcome> actual) const;
  /// The batch of that ticket has been answered. Empty `actual`: the outcome is unknown.
  void settled(std::uint64_t ticket, std::span<const outcome> actual);
  /// It was refused before it reached the log: nothing of it has happened.
  void refused(std::uint64_t ticket);
  /// Of the batch of that ticket, which was refused: whether an earlier sending of some of its messages may have written
  /// them, or will. `judged`: as it was proposed.
  bool may_stand(std::uint64_t ticket, const public_key& signer, std::span<const message_view> messages,
                 std::span<const outcome> judged, lane_lookup& applied) const;

  std::size_t lanes_in_flight() const { return in_flight_.size(); }

private:
  struct lane_here;
  void end(std::uint64_t ticket, std::span<const outcome> actual, bool unknown);

  struct lane_in_flight {
    lane_tail tail;
    std::size_t batches = 0;  // exactly those in batches_ that name this lane
    bool uncertain = false;
  };
  struct numbers {
    lane_number first{}, last{};      // [first, last]; 0: none
    bool hold(lane_number n) const { return first <= n && n <= last; }
    void add(const numbers& more) {
      first = value(first) == 0 ? more.first : std::min(first, more.first);
      last = std::max(last, more.last);
    }
  };
  struct lane_proposed {
    lane_id lane;
    numbers fresh;                    // its messages that stood nowhere
    bool moved = false;               // false: all of them are in flight already
  };
  struct batch_in_flight {
    std::vector<lane_proposed> lanes;
    std::vector<outcome> predicted;
  };

  permalink author_;
  cluster_id cluster_;
  std::unordered_map<lane_id, lane_in_flight, id_hash> in_flight_;
  std::unordered_map<std::uint64_t, batch_in_flight> batches_;
  /// Messages that may stand and are not applied. Until the log says something of their lane.
  std::unordered_map<lane_id, numbers, id_hash> in_doubt_;
  std::uint64_t last_ticket_ = 0;
};

} // namespace signet
