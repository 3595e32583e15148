#include "storage/snapshot/chunks.hpp"

#include "storage/snapshot/earlier_rows.hpp"
#include "storage/tables/row_reader.hpp"
#include "storage/views/pruned.hpp"

namespace signet::storage {
namespace {

/// Stretches only grow: if the one that holds it now is younger than the cut, those that it was made of are among the
/// earlier rows.
bool was_pruned(const read_txn& txn, log_index index, log_index cut) {
  const auto now = find_pruned(txn, index);
  if (!now)
    return false;
  for (unsigned level = now->root.level + 1U; level-- > 0;) {
    const log_index last{((value(index) - 1) | ((std::uint64_t{1} << level) - 1)) + 1};
    const auto key = earlier_key(table::pruned::ref, encode_key(index_key{last}));
    const auto then = version_at({key, txn.get(table::earlier::ref, key).value_or(bytes_view{})}, cut);
    if (then ? then->how == row_version::form::whole &&
                   pruned_range{last, decode_value<table::pruned>({key, then->value})}.first() <= index
             : last == now->last)
      return true;
  }
  return false;
}

class chunk_reader {
public:
  chunk_reader(const read_txn& txn, log_index cut, std::size_t size_bytes) : txn_{txn}, cut_{cut}, left_{size_bytes} {}

  void read_log(bytes_view from) {
    const auto first = log_key::decode(from).value_or(log_key{log_index{1}}).index;
    const bool as_now = !read_pruning(txn_).sweeps && read_pruning(txn_).cut == cut_;
    row_cursor records{txn_, table::log::ref};
    for (auto found = records.seek(encode_key(log_key{first})); found && !stops_at(table::log::ref, found->key);) {
      const auto index = decode_key<table::log>(*found).index;
      if (index > cut_)
        return;
      const bool pruned = as_now ? is_pruned(txn_, index) : was_pruned(txn_, index, cut_);
      if (!pruned)
        add({table::log::ref, *found, {}});
      found = pruned && as_now ? records.seek(encode_key(log_key{next_kept(txn_, index)})) : records.next();
    }
  }

  void read_view(table_ref where, bytes_view from) {
    row_cursor standing{txn_, where}, changed{txn_, table::earlier::ref};
    const auto own = [&](std::optional<row> found) {
      return found && found->key.front() == where.slot ? found : std::nullopt;
    };
    for (auto now = standing.seek(from), old = own(changed.seek(earlier_key(where, from))); now || old;) {
      const int order = !old ? -1 : !now ? 1 : as_text(now->key).compare(as_text(old->key.subspan(1)));
      const auto key = order < 0 ? now->key : old->key.subspan(1);
      if (stops_at(where, key))
        return;
      const auto then = order >= 0 ? version_at(*old, cut_) : std::nullopt;
      if (then && then->how != row_version::form::absent)
        add({where,
             {key, then->value},
             then->how == row_version::form::whole ? std::nullopt : std::optional{then->whole_hash}});
      else if (!then && order <= 0)
        add({where, *now, {}});
      now = order <= 0 ? standing.next() : now;
      old = order >= 0 ? own(changed.next()) : old;
    }
  }

  snapshot_chunk out;

private:
  bool stops_at(table_ref where, bytes_view key) {
    constexpr std::size_t row_cost_bytes = 128;
    if (left_ == 0)
      out.next = earlier_key(where, key);
    left_ -= std::min(left_, row_cost_bytes + key.size());
    return !out.next.empty();
  }

  void add(const chunk_row& one) {
    if (came_after(one.where, one.what, cut_))
      return;
    out.rows.push_back(one.where.slot);
    append_field(out.rows, one.what.key);
    out.rows.push_back(one.whole_hash ? 1 : 0);
    if (one.whole_hash)
      append(out.rows, one.whole_hash->view());
    append_u32(out.rows, static_cast<std::uint32_t>(one.what.value.size()));
    append(out.rows, one.what.value);
    left_ -= std::min(left_, one.what.value.size());
  }

  const read_txn& txn_;
  const log_index cut_;
  std::size_t left_;
};

} // namespace

snapshot_chunk read_chunk(const read_txn& txn, log_index cut, bytes_view from, std::size_t size_bytes) {
  const auto rows = txn.rows_so_far();
  chunk_reader work{txn, cut, size_bytes};
  for (const auto where : all_tables()) {
    if (!work.out.next.empty() || (!from.empty() && where.slot < from.front()))
      continue;
    const auto key = !from.empty() && where.slot == from.front() ? from.subspan(1) : bytes_view{};
    if (where.slot == table::log::ref.slot)
      work.read_log(key);
    else if (is_replicated(where))
      work.read_view(where, key);
  }
  txn.forget_rows(rows);
  return std::move(work.out);
}

bool each_chunk_row(bytes_view rows, const std::function<bool(const chunk_row&)>& visit) {
  constexpr std::size_t key_bytes_max = 510;
  for (reader in{rows}; !in.done();) {
    const auto slot = in.u8();
    const auto key = in.raw(in.u16());
    const auto whole_hash = in.flag() ? std::optional{in.as<digest>()} : std::nullopt;
    const auto content = in.raw(in.u32());
    if (!in.good() || slot >= all_tables().size() || key.empty() || key.size() > key_bytes_max ||
        !visit({all_tables()[slot], {key, content}, whole_hash}))
      return false;
  }
  return true;
}

} // namespace signet::storage
