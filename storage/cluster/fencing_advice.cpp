#include "storage/cluster/fencing_advice.hpp"

namespace signet::storage {

std::string fencing_advice(const store_dispute& facts) {
  const auto other = "node " + facts.other, recover = "signet recover --config FILE --name " + facts.self;
  const auto theirs = std::max(facts.applied_by_other, facts.said.index_seen);
  const auto observed = other + " remembers this store with term " + to_string(facts.said.term_seen) +
                        " and log index " + to_string(facts.said.index_seen) + ", and it shows term " +
                        to_string(facts.term) + " and " + to_string(facts.last) + ": ";
  // The first record only names the founders.
  const bool has_own_writes = facts.applied > facts.restored.value_or(log_index{1});
  const std::string choice =
      "Next: stop every node whose store is from before the latest restore, and start the restored nodes again. "
      "Do not recover a restored node. See When stores disagree in docs/operate/restore.md";
  if (facts.said.knows_another_store && has_own_writes && facts.restored)
    return observed + "this store was restored from a backup that ends at index " + to_string(*facts.restored) +
           ", and has since acknowledged writes up to index " + to_string(facts.applied) + " that " + other +
           " lacks. That node has " +
           (theirs > *facts.restored
                ? "acknowledged writes up to index " + to_string(theirs) + " that this store lacks. "
                : "nothing newer than the backup. ") +
           choice;
  if (facts.said.knows_another_store && has_own_writes)
    return observed + "this store is from before a restore of the cluster. It lacks the writes that " + other +
           " has acknowledged since, and may be the only copy of those between the backup and index " +
           to_string(facts.applied) + ". " + choice;
  const auto outdated = observed + "the disk was rolled back to an older state, or this is a copy. " +
                        (theirs > facts.applied ? "That node has acknowledged writes up to index " + to_string(theirs) +
                                                      " that this store lacks. "
                                                : "");
  if (!facts.restored)
    return outdated + "Next: " + recover;
  return outdated + "If you have restored the cluster and " + other +
         " still has its old store, stop that node, and see When stores disagree in "
         "docs/operate/restore.md. Only if the other nodes have a leader, run: " +
         recover;
}

} // namespace signet::storage
