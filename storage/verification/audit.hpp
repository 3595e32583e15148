#pragma once
// AUDIT: a replayed log must lack exactly the content that its entries have deleted. A redacted record cannot be
// hashed, so the hash chain does not prove this.

#include "messages/entries/redaction.hpp"
#include "storage/apply/apply.hpp"

namespace signet::storage {

struct redaction_problem {
  enum class kind : std::uint8_t { still_there, unasked, ahead, bare_row, unsealed };
  kind what{};
  log_index index{}, by{};
  /// Completes a sentence that starts with "the record".
  std::string text() const;
};

/// Keeps what waits for its entry in rows of the store that is made, since that may be all messages of a year. finish()
/// leaves none.
class redaction_audit {
public:
  using listener = std::function<void(const redaction_problem&)>;
  redaction_audit(applier& apply, listener tell);
  redaction_audit(const redaction_audit&) = delete;

  /// For a record of a snapshot: later entries must account for everything redacted from it since the snapshot.
  void expect(write_txn& txn, log_index index, bytes_view entry, log_index base_snapshot);
  void applied(write_txn& txn, bytes_view entry, const entry_result& outcome);
  void finish(write_txn& txn);

private:
  struct wanted {
    log_index index;
    redacted_parts parts;
    bool was_there;
  };
  listener tell_;
  std::vector<wanted> wanted_; // by the entry at work
  bool met_redacted_ = false;
};

} // namespace signet::storage
