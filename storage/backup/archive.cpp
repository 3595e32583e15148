#include "storage/backup/archive.hpp"

#include "storage/apply/apply.hpp"
#include "storage/log/entry_proofs.hpp"
#include "storage/seals/sealing.hpp"
#include "storage/tables/row_reader.hpp"
#include "storage/views/pruned.hpp"

namespace signet::storage {
namespace {

enum class archived : std::uint8_t { subtree, record, head };

void add_subtree(bytes& out, unsigned level, const digest& root) {
  out.push_back(static_cast<std::uint8_t>(archived::subtree));
  out.push_back(static_cast<std::uint8_t>(level));
  append(out, root.view());
}

void add_record(bytes& out, const read_txn& txn, log_index index, bool contents) {
  const auto sealed = find_sealed_batch(txn, index);
  auto record = get<table::log>(txn, {index}).value();
  bytes redacted;
  if (!contents && record.type == 1)
    record.payload = redacted = fully_redacted(record.payload, record_hash(index, record), log_index{UINT64_MAX});
  out.push_back(static_cast<std::uint8_t>(archived::record));
  append_to_log_part(out, record);
  append_field(out, sealed ? encode(sealed->accepted) : bytes{});
}

/// Reads one file, part by part. Throws storage_failure.
class archive_check {
public:
  archive_check(const cluster_id& cluster, archive_reading& how) : how_{how} { found.head.cluster = cluster; }

  /// False: the visitor has had enough.
  bool take(bytes_view part) {
    for (reader in{part}; !in.done(); compare_roots()) {
      const auto what = static_cast<archived>(in.u8());
      insist(in.good() && found.head.size == 0 && what <= archived::head, "cannot be read");
      if (what == archived::subtree)
        take_subtree(in);
      else if (what == archived::head)
        take_head(in);
      else if (!take_record(in))
        return false;
    }
    return true;
  }

  archive_summary found;

private:
  void insist(bool holds, const char* what) const {
    if (!holds)
      throw storage_failure(ec::corrupt, "what follows log record " + std::to_string(tree_.size()) + " " + what);
  }

  void take_subtree(reader& in) {
    const unsigned level = in.u8();
    insist(level < 62 && tree_.size() >> 62 == 0 && tree_.size() % (std::uint64_t{1} << level) == 0,
           "is not a valid subtree");
    tree_.add(in.as<digest>(), level);
    chain_.reset();
  }

  bool take_record(reader& in) {
    const log_index index{tree_.size() + 1};
    const auto record = log_record::decode(in.raw(in.u32()));
    const auto accepted = in.raw(in.u16());
    insist(record && in.good(), "is not a valid record");
    insist(!chain_ || record->previous == *chain_, "does not contain its hash");
    const auto proven = record->type == 1 ? check_proofs(record->payload) : proofs_checked{};
    insist(proven.has_value(), "contains data without a valid signature");
    chain_ = record_hash(index, *record);
    std::erase_if(how_.heads, [&](const known_head& each) {
      insist(each.index != index || each.hash == *chain_, "has changed since this head was recorded");
      return each.index == index;
    });
    const auto loaded = record->type == 1 ? load_batch(record->payload) : std::nullopt;
    tree_.add(loaded ? event_log_tree::leaf(*chain_, loaded->batch.signer(), loaded->batch.proof(), accepted)
                     : event_log_tree::leaf(*chain_));
    found.signatures += proven->verified;
    found.first = found.records++ == 0 ? index : found.first;
    return !how_.visit || how_.visit(index, *record);
  }

  void take_head(reader& in) {
    const auto head = tree_head_row::decode(in.raw(in.u16()));
    insist(head && tree_.size() > 0, "is not a valid tree head");
    found.head = {found.head.cluster, tree_.size(), tree_.root(), head->time, head->key, head->proof};
    insist(signet::verify(found.head), "is a tree head that does not match the log records");
  }

  void compare_roots() {
    std::erase_if(how_.checkpoints, [&](const tree_head& each) {
      insist(each.size != tree_.size() || (each.root == tree_.root() && each.cluster == found.head.cluster),
             "does not extend the log of the saved tree head");
      return each.size == tree_.size();
    });
  }

  archive_reading& how_;
  log_tree::accumulator<event_log_tree> tree_;
  std::optional<digest> chain_;
};

/// The first `size` leaves, or up to the end of the stretch in which that lies.
bytes earlier_leaves(const read_txn& txn, std::uint64_t& size, const digest& root) {
  stored_tree tree;
  if (!has_root(txn, size))
    size = value(find_pruned(txn, log_index{size})->last);
  else if (size > value(read_applied(txn).index) || (size != 0 && tree.root(txn, size) != root))
    throw storage_failure(ec::version_conflict,
                          "cannot continue the archive, because its newest file has records that this node's log "
                          "lacks. If the cluster was restored from a backup, keep that archive, and start another one "
                          "in a new directory or prefix. If the node is only behind, wait",
                          error_cause::explained);
  bytes out;
  for (unsigned level = 64; level-- > 0;)
    if ((size >> level & 1) != 0)
      add_subtree(out, level, tree.subtree(txn, level, (size >> level) - 1));
  return out;
}

void add_leaves(bytes& out, const read_txn& txn, std::uint64_t& size, std::uint64_t end, bool contents) {
  for (constexpr std::size_t part_bytes = 4U << 20; size < end && out.size() < part_bytes; txn.forget_rows()) {
    const log_index index{++size};
    const auto pruned = find_pruned(txn, index);
    if (!pruned) {
      add_record(out, txn, index, contents);
      continue;
    }
    size = value(pruned->last);
    if (pruned->first() != index || size > end)
      throw storage_failure(
          ec::overloaded,
          "records were pruned while they were read; repeat the command, and archive earlier in future");
    add_subtree(out, pruned->root.level, pruned->root.hash);
  }
}

} // namespace

result<archive_summary> write_archive(const backup_options& options, log_index after, const digest& root,
                                      bool contents) try {
  const auto store = environment::open(
      {.directory = options.data, .read_only = true, .encrypted_by = options.encrypted_by}, all_tables());
  auto manifest = store.and_then([&](const auto& opened) { return begin_manifest(opened->read(), options); });
  if (!manifest)
    return std::unexpected(manifest.error());
  (*store)->hold_snapshot();
  auto size = value(after);
  auto part = earlier_leaves((*store)->read(), size, root);
  const auto head = find_tree_head((*store)->read()).value_or(tree_head{});
  if (head.size <= size)
    return archive_summary{};
  const auto opened = open_sink(options);
  if (!opened)
    return std::unexpected(opened.error());
  const auto& out = *opened;
  archive_reading plain;
  archive_check check{manifest->cluster, plain};
  for (; size < head.size; part.clear()) {
    add_leaves(part, (*store)->read(), size, head.size, contents);
    if (size == head.size) {
      bytes row;
      tree_head_row{head.root, head.time, head.key, head.proof}.encode(row);
      part.push_back(static_cast<std::uint8_t>(archived::head));
      append_field(part, row);
    }
    check.take(part);
    if (auto added = out->add(backup_part_kind::tree, part); !added)
      return std::unexpected(added.error());
    if (options.progress)
      options.progress(size, head.size);
  }
  manifest->index = manifest->applied = log_index{head.size};
  manifest->head = head.root;
  manifest->base_snapshot = {};
  return out->finish(*manifest).transform([&] { return check.found; });
} catch (const storage_failure& failure) {
  return std::unexpected(failure.why());
}

result<archive_summary> read_archive(const cluster_id& cluster, std::size_t parts,
                                     const std::function<result<bytes>(std::size_t)>& part, archive_reading& how) try {
  archive_check check{cluster, how};
  for (std::size_t number = 0; number < parts; ++number) {
    const auto content = part(number);
    if (!content)
      return std::unexpected(content.error());
    if (!check.take(*content))
      return check.found;
  }
  if (check.found.head.size == 0)
    return fail(ec::corrupt, "it ends without a tree head");
  return check.found;
} catch (const storage_failure& failure) {
  return std::unexpected(failure.why());
}

} // namespace signet::storage
