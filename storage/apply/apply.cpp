#include "storage/apply/apply.hpp"

#include "messages/util/hooks.hpp"
#include "storage/log/times.hpp"
#include "storage/retention/copies.hpp"
#include "storage/retention/earlier_deletions.hpp"
#include "storage/retention/erasure.hpp"
#include "storage/retention/mentions.hpp"
#include "storage/seals/sealing.hpp"
#include "storage/snapshot/earlier_rows.hpp"
#include "storage/views/batch_plan.hpp"
#include "storage/views/files.hpp"
#include "storage/views/invocation_states.hpp"
#include "storage/views/invocations.hpp"
#include "storage/views/level.hpp"
#include "storage/views/member_orders.hpp"
#include "storage/views/pruned.hpp"
#include "storage/views/readers.hpp"
#include "storage/views/roster.hpp"
#include "storage/views/vouchers.hpp"
#include "storage/views/watchers.hpp"

#include <algorithm>

namespace signet::storage {

namespace {

/// Gathers every write of one entry, in order, for the state hash. Bytes of one write:
///   1 ‖ slot u8 ‖ key size u16 ‖ key ‖ value size u32 ‖ value      a put
///   0 ‖ slot u8 ‖ key size u16 ‖ key                               an erasure
class state_hasher : public write_observer {
public:
  /// From level 2 on, contents are left out: a node may never have had them.
  void clear(std::uint32_t level) {
    writes_.clear();
    // Stored data: logs at level 1.
    with_contents_ = level == level_first;
  }
  bytes_view writes() const { return writes_; }

  earlier_rows earlier;
  void changes(const read_txn& txn, table_ref where, bytes_view key, std::optional<bytes_view> to) override {
    earlier.note(txn, where, key, to);
  }
  void put(table_ref where, bytes_view key, bytes_view value) override {
    if (!is_replicated(where))
      return;
    if (where.perishable && !with_contents_)
      value = {};
    begin(1, where, key);
    append_u32(writes_, static_cast<std::uint32_t>(value.size()));
    append(writes_, value);
  }
  void erased(table_ref where, bytes_view key) override { begin(0, where, key); }

private:
  void begin(std::uint8_t what, table_ref where, bytes_view key) {
    writes_.push_back(what);
    writes_.push_back(where.slot);
    append_u16(writes_, static_cast<std::uint16_t>(key.size()));
    append(writes_, key);
  }
  bytes writes_;
  bool with_contents_ = true;
};

/// Reports the transaction's changes to the state hasher while this object exists.
class observed {
public:
  observed(write_txn& txn, state_hasher& hashing, std::uint32_t level) : txn_{txn} {
    hashing.clear(level);
    txn_.observe(&hashing);
  }
  ~observed() { txn_.observe(nullptr); }
  observed(const observed&) = delete;

private:
  write_txn& txn_;
};

void apply_content(applying& at, entry_result& out) {
  switch (at.entry.kind) {
#define SIGNET_ROW(kind, Member, Content, level, priority, personal, prune, read, apply, describe)                     \
  case entry_kind::kind: return apply(at, std::get<Content>(at.entry.what), out);
    SIGNET_ENTRY_KINDS(SIGNET_ROW)
#undef SIGNET_ROW
    case entry_kind::unreadable: break;
  }
}

} // namespace

void apply_founded(applying& at, const founded_content& what, entry_result& out) {
  auto stands = find_cluster(at.txn);
  if (stands && *stands != what.cluster) {
    out.code = ec::already_exists;
    return;
  }
  if (!stands)
    put<table::state>(at.txn, {"cluster"}, {what.cluster.view()});
  out.code = ec::ok;
}

void apply_security_events(applying& at, const std::vector<security_event>& what, entry_result& out) {
  for (const auto& event : what)
    at.write_event({{},
                    event.count,
                    event.what.kind,
                    event.what.subject,
                    event.what.object,
                    event.what.detail,
                    event.what.source});
  out.code = ec::ok;
}

void apply_sealing_key_named(applying& at, const sealing_key_claim& what, entry_result& out) {
  if (const auto cluster = find_cluster(at.txn))
    out.code = name_sealing_key(at.txn, at.index, *cluster, what);
}
void apply_tree_head_signed(applying& at, const tree_head& what, entry_result& out) {
  if (const auto cluster = find_cluster(at.txn))
    out.code = take_tree_head(at.txn, at.index, *cluster, what);
}

void apply_clock_set(applying& at, const clock_content&, entry_result& out) {
  if (at.now < read_applied(at.txn).last_time)
    put_clock_set(at.txn, {at.index, at.now});
  out.code = ec::ok;
}

void apply_watch_granted(applying& at, const watch_grant& what, entry_result& out) {
  out.identity = what.watcher;
  const auto cluster = find_cluster(at.txn);
  if (!cluster)
    return;
  const auto before = find_grant(at.txn, {what.watcher, what.bot});
  out.code = take_grant(at.txn, at.index, at.now, *cluster, what);
  if (out.code == ec::ok && (!before || before->standing.step != what.step))
    at.note(value(what.ends) == 0 ? security_kind::watch_revoked : security_kind::watch_granted, what.watcher.view(),
            what.node.view(), what.bot);
}

void apply_roster_changed(applying& at, const roster_change& what, entry_result& out) {
  out.identity = what.who;
  out.code = change_roster(at.txn, at.index, what);
  if (out.code != ec::ok)
    return;
  at.note(security_kind::roster_changed, what.who.is_zero() ? bytes_view{} : what.who.view(), {}, name(what.what));
  if (what.what == roster_change::kind::ban)
    erase_sessions(at, what.who);
}

void apply_node_vouched(applying& at, const node_vouched& what, entry_result& out) {
  if (const auto cluster = find_cluster(at.txn))
    out.code = take_voucher(at.txn, *cluster, at.now, what);
}

void apply_reader_named(applying& at, const reader_record& what, entry_result& out) {
  out.code = take_reader(at.txn, at.index, what);
}
void apply_file_changed(applying& at, const file_change& what, entry_result& out) { out.code = change_file(at, what); }
void apply_member_ordered(applying& at, const member_ordered& what, entry_result& out) {
  out.code = take_member_order(at.txn, at.index, what);
}
void apply_level_raised(applying& at, const level_content& what, entry_result& out) {
  out.code = raise_level(at.txn, what.level);
  // Stored data: logs below level 4, which these migrations convert.
  if (at.level == level_first && what.level > level_first) { // operators get one round's time to set their rules
    pruning_row first;
    first.began = at.now;
    put_pruning(at.txn, first);
  }
  if (at.level < level_of_journals && what.level >= level_of_journals)
    pin_waiting_calls(at.txn);
  if (at.level < level_of_copies && what.level >= level_of_copies)
    release_earlier_deletions(at);
  if (at.level < level_of_mentions && what.level >= level_of_mentions)
    begin_mentions(at);
  if (at.level < level_of_spans && what.level >= level_of_spans)
    list_earlier_invocations(at.txn, at.now);
}

void applying::write_event(event_row event) {
  event.time = SIGNET_BUG("APPLY_NONDET") ? system_clock().wall() : now;
  auto counter = get<table::event_counters>(txn, {event.kind}).value_or(counter_row{});
  counter.count += event.count;
  counter.last = index;
  put<table::event_counters>(txn, {event.kind}, counter);
  put<table::security_events>(txn, {index, event_ordinal++}, event);
}
void applying::note(security_kind kind, bytes_view subject, bytes_view object, std::string_view detail,
                    std::uint32_t count) {
  event_row event;
  event.count = count;
  event.kind = name(kind);
  event.subject = to_bytes(subject);
  event.object = to_bytes(object);
  event.detail = detail;
  write_event(std::move(event));
}

struct applier::state {
  state_hasher hashing;
  batch_plan batches;
  redaction_listener on_redaction;
  digest state_hash; ///< after the newest entry

  /// Last of all, not part of the hash that it holds.
  void write_applied(write_txn& txn, log_index index, wall_ms now, const digest& before, bytes_view writes,
                     bool known) {
    bytes head;
    head.reserve(32 + 8 + 8);
    append(head, before.view());
    append_u64(head, value(index));
    append_u64(head, value(now));
    bytes row;
    row.reserve(8 + 32 + 8);
    state_hash = known ? hash(label::state, {head, writes}) : digest{};
    applied_row{index, state_hash, now}.encode(row);
    hashing.earlier.note(txn, table::state::ref, as_bytes("applied"), row);
    put<table::state>(txn, {"applied"}, {row});
    hashing.earlier.finish(txn);
  }

  static bool is_known(const applied_state& at) { return value(at.index) == 0 || !at.state_hash.is_zero(); }

  applied_state expect(const write_txn& txn, log_index index) {
    hashing.earlier.begin(txn);
    auto before = read_applied(txn);
    if (index != next(before.index))
      throw storage_failure(ec::internal,
                            "entry " + to_string(index) + " cannot be applied after entry " + to_string(before.index));
    return before;
  }
};

applier::applier() : state_{std::make_unique<state>()} {}
applier::~applier() = default;
applier::applier(applier&&) noexcept = default;

entry_result applier::apply(write_txn& txn, log_index index, bytes_view entry, const verified_batch* verified) {
  const auto before = state_->expect(txn, index);
  std::optional<aligned_bytes> copy;
  if (!is_word_aligned(entry) && bare_entry(entry).size() <= entry_bytes_max)
    entry = copy.emplace(entry).view();
  auto content = read_entry(entry);
  if (!content && content.error().code == ec::wrong_format)
    throw storage_failure(ec::wrong_format, content.error().context + " at index " + to_string(index) +
                                                ": this version cannot apply the entry; upgrade this node");

  entry_result out;
  out.index = index;
  const bool sets_clock = content && content->kind == entry_kind::clock_set;
  const auto now = sets_clock ? content->time : content ? std::max(content->time, before.last_time) : before.last_time;
  const entry_content unreadable;
  applying at{txn,
              index,
              now,
              state_->batches,
              verified,
              content ? *content : unreadable,
              find_level(txn),
              state_->on_redaction,
              state_->hashing.earlier};
  {
    observed while_applying{txn, state_->hashing, at.level};
    if (content) {
      out.kind = content->kind;
      apply_content(at, out);
      tell_bots(at);
      keep_acceptance(txn, index, *content, out.outcomes);
      // Stored data: logs at level 1.
      if (at.level > level_first)
        keep_only_what_counts(at, out);
      delete_row_secrets(at);
    }
    drop_nonces(at);
  }
  // Stored data: logs at level 1.
  // At level 1 the state hash covered contents. A replay without them has no hash until raising the level resets it.
  const auto& left = at.entry.left;
  const bool rises = at.level == level_first && out.kind == entry_kind::level_raised && out.code == ec::ok;
  const bool lacks = at.level == level_first && left && (!left->items.empty() || left->batch_bytes == 0);
  state_->write_applied(txn, index, now, rises ? digest{} : before.state_hash, state_->hashing.writes(),
                        rises || (state::is_known(before) && !lacks));
  return out;
}

void applier::pass(write_txn& txn, log_index index) {
  const auto before = state_->expect(txn, index);
  state_->write_applied(txn, index, before.last_time, before.state_hash, {}, state::is_known(before));
}

void applier::listen(redaction_listener to) { state_->on_redaction = std::move(to); }

const digest& applier::state_hash() const { return state_->state_hash; }

} // namespace signet::storage
