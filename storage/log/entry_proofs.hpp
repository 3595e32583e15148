#pragma once
// ENTRY PROOFS: what authors have signed in a log entry, checked again. Whoever proposes an entry has verified it before;
// these checks are for who has it from somebody else: a follower that gets it from its leader, and `signet verify`.
//
// What is checked: the signature of a batch over the Merkle root of its messages (also of a bot's), and that every key of an
// identity version has signed it. What is not, because it depends on the state, and apply judges it on every node: whether a
// key may speak for an author, and whether an update key of the version before has signed the next one. What cannot be,
// because it is not in the log: the proof behind the opening of a session. So a leader that lies can open and close
// sessions, move cursors and write security events; it cannot say anything in an author's name, or publish an identity.
// Of a redacted record the signature is checked over its links; what else it says is held by state hashes and `verify` (decision 0023).
//
// Cost: one signature is about 60 µs; a batch costs that and two short hashes a message, an identity version that for each
// of its keys; every other entry less than 1 µs. So a follower checks 15,000 batches a second on one core, of any size up to
// 1,024 messages.

#include "messages/envelope/batch.hpp"
#include "messages/errors.hpp"

#include <list>
#include <map>
#include <mutex>

namespace signet::storage {

/// Batches that this process has opened and verified, from then until they are applied: whoever meets the same bytes again need not parse,
/// hash or verify them. What is never applied goes when there is no room, the oldest first. Thread-safe.
class proven_batches {
public:
  explicit proven_batches(std::size_t bytes_max = 16U << 20) : bytes_max_{bytes_max} {}

  void keep(std::shared_ptr<const verified_batch> batch);
  bool contains(bytes_view batch) const { return find(batch) != nullptr; }
  /// Null: these bytes are not known.
  std::shared_ptr<const verified_batch> find(bytes_view batch) const;
  /// The same, and forgets them.
  std::shared_ptr<const verified_batch> take(bytes_view batch);
  std::size_t size() const;

private:
  std::shared_ptr<const verified_batch> remove(bytes_view batch);

  mutable std::mutex mutex_;
  using batch_list = std::list<std::shared_ptr<const verified_batch>>;
  std::size_t bytes_max_, size_bytes_ = 0;
  batch_list order_;
  std::map<std::string_view, batch_list::iterator> places_;  ///< by their bytes
};

struct proofs_checked {
  std::uint32_t verified = 0;  ///< signatures that hold
  std::uint32_t known = 0;     ///< batches that were proven before
};
/// `payload`: of a log record of type command. Errors: bad_signature (a batch), no_possession (an identity version), with a
/// sentence. What cannot be read as an entry, or holds a batch that cannot be read as one, claims nothing and is fine here:
/// apply refuses it. A batch that is verified here is kept in `known`.
result<proofs_checked> check_proofs(bytes_view payload, proven_batches* known = nullptr);

} // namespace signet::storage
