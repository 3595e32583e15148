#include "storage/snapshot/earlier_rows.hpp"

#include "messages/envelope/labels.hpp"
#include "messages/util/hooks.hpp"
#include "storage/snapshot/row_redaction.hpp"
#include "storage/tables/row_reader.hpp"
#include "storage/views/pruned.hpp"

namespace signet::storage {
namespace {

using form = row_version::form;
using row_versions = std::vector<row_version>;

row_versions versions_in(const row& found) {
  row_versions out;
  for (reader in{found.value}; !in.done();) {
    auto& one = out.emplace_back(row_version{in.as<log_index>(), static_cast<form>(in.u8())});
    if (one.how >= form::bare)
      one.whole_hash = in.as<digest>();
    one.value = to_bytes(in.raw(in.u32()));
    if (!in.good() || one.how > form::lacking)
      detail::throw_undecodable(table::earlier::ref, found.key);
  }
  return out;
}

row_versions read_versions(const read_txn& txn, bytes_view key) {
  return versions_in({key, txn.get(table::earlier::ref, key).value_or(bytes_view{})});
}

void put_versions(write_txn& txn, bytes_view key, const row_versions& all) {
  bytes raw;
  for (const auto& each : all) {
    append_u64(raw, value(each.cut));
    raw.push_back(static_cast<std::uint8_t>(each.how));
    if (each.how >= form::bare)
      append(raw, each.whole_hash.view());
    append_u32(raw, static_cast<std::uint32_t>(each.value.size()));
    append(raw, each.value);
  }
  if (all.empty())
    txn.erase(table::earlier::ref, key);
  else
    txn.put(table::earlier::ref, key, raw);
}

/// False: there is nothing to take away.
bool make_bare(table_ref where, row_version& what) {
  auto bare = what.how == form::whole ? without_contents(where, what.value) : std::nullopt;
  if (!bare || *bare == what.value)
    return false;
  what = {what.cut, form::bare, hash(label::base_snapshot, what.value), std::move(*bare)};
  return true;
}

bool is_carried_on(table_ref where) {
  return where.slot == table::conversations::ref.slot || where.slot == table::bot_timers::ref.slot ||
         where.slot == table::dead_letters::ref.slot;
}

} // namespace

snapshot_mark read_snapshot_mark(const read_txn& txn) {
  return read_named<table::meta, snapshot_mark_row>(txn, "beginning").mark;
}

void put_snapshot_mark(write_txn& txn, const snapshot_mark& mark) {
  put_named<table::meta>(txn, "beginning", snapshot_mark_row{mark});
}

bytes earlier_key(table_ref where, bytes_view key) {
  bytes out(1 + key.size(), where.slot);
  std::ranges::copy(key, out.begin() + 1);
  return out;
}

std::optional<row_version> version_at(const row& found, log_index cut) {
  for (auto& each : versions_in(found))
    if (each.cut >= cut)
      return std::move(each);
  return std::nullopt;
}

bool came_after(table_ref where, const row& found, log_index cut) {
  switch (where.slot) {
    case table::lanes::ref.slot: return decode_value<table::lanes>(found).index > cut;
    case table::inbox::ref.slot: return decode_value<table::inbox>(found).index > cut;
    case table::tree_heads::ref.slot: return decode_value<table::tree_heads>(found).index > cut;
    case table::security_events::ref.slot: return decode_key<table::security_events>(found).index > cut;
    case table::mentions::ref.slot: return decode_key<table::mentions>(found).index > cut;
    default: return false;
  }
}

void put_lacking(write_txn& txn, table_ref where, const row& bare, log_index cut, const digest& whole_hash) {
  put_versions(txn, earlier_key(where, bare.key), {{cut, form::lacking, whole_hash, to_bytes(bare.value)}});
}

bool lacks_contents(const read_txn& txn) {
  bool out = false;
  txn.scan(table::earlier::ref, {}, [&, rows = txn.rows_so_far()](const row& found) {
    out = version_at(found, {}).value_or(row_version{}).how == form::lacking;
    txn.forget_rows(rows);
    return !out;
  });
  return out;
}

bytes export_deleted_hashes(const read_txn& txn) {
  bytes out;
  const auto cut = read_snapshot_mark(txn).index;
  txn.scan(table::earlier::ref, {}, [&, rows = txn.rows_so_far()](const row& found) {
    if (const auto then = version_at(found, cut); then && then->how == form::bare) {
      append_u16(out, static_cast<std::uint16_t>(found.key.size()));
      append(out, found.key);
      append(out, then->whole_hash.view());
    }
    txn.forget_rows(rows);
    return true;
  });
  return out;
}

bool import_deleted_hashes(write_txn& txn, log_index cut, bytes_view hashes) {
  for (reader in{hashes}; !in.done();) {
    const auto key = in.raw(in.u16());
    const auto whole_hash = in.as<digest>();
    if (!in.good() || key.empty() || key.front() >= all_tables().size())
      return false;
    auto all = read_versions(txn, key);
    const auto then = std::ranges::find_if(all, [&](const row_version& each) { return each.cut >= cut; });
    if (then == all.end() || (then->how != form::whole && then->how != form::bare))
      continue;
    make_bare(all_tables()[key.front()], *then);
    then->how = form::bare;
    then->whole_hash = whole_hash;
    put_versions(txn, key, all);
  }
  return true;
}

void earlier_rows::begin(const read_txn& txn) {
  cut_ = has_pruned(txn) ? read_pruning(txn).cut : log_index{};
  changes_.clear();
  to_go_.clear();
}

void earlier_rows::note(const read_txn& txn, table_ref where, bytes_view key, std::optional<bytes_view> to) {
  if (value(cut_) == 0 || !is_replicated(where) || (to && came_after(where, {key, *to}, cut_)))
    return;
  const std::string name{as_text(earlier_key(where, key))};
  auto known = changes_.find(name);
  if (known == changes_.end()) {
    const auto was = txn.get(where, key);
    if (was ? came_after(where, {key, *was}, cut_) : !to)
      return;
    known =
        changes_
            .emplace(name, change{{cut_, was ? form::whole : form::absent, {}, to_bytes(was.value_or(bytes_view{}))}})
            .first;
  }
  known->second.stands = to.has_value();
}

void earlier_rows::let_go(table_ref where, bytes_view prefix, std::function<bool(const row&)> fits) {
  if (value(cut_) != 0)
    to_go_.push_back({earlier_key(where, prefix), std::move(fits)});
}

void earlier_rows::keep(write_txn& txn, bytes_view key, change what) const {
  if (what.was.how == form::absent && !what.stands)
    return;
  auto all = read_versions(txn, key);
  bool differs = !all.empty() && all.front().how == form::lacking;
  if (differs)
    all.front().how = form::bare;
  if (all.empty() || all.back().cut < cut_) {
    if (!all.empty())
      std::erase_if(all, [base_snapshot = read_snapshot_mark(txn).index](const row_version& each) {
        return each.cut < base_snapshot;
      });
    all.resize(all.empty() || SIGNET_BUG("EARLIER_LOST") ? 0 : 1);
    if (const auto where = all_tables()[key.front()]; !is_carried_on(where))
      make_bare(where, what.was);
    all.push_back(std::move(what.was));
    differs = true;
  } else if (all.back().how == form::absent && !what.stands) { // it is again as it was
    all.pop_back();
    differs = true;
  }
  if (differs)
    put_versions(txn, key, all);
}

void earlier_rows::finish(write_txn& txn) {
  for (auto& [key, what] : changes_)
    keep(txn, as_bytes(key), std::move(what));
  for (const auto& each : to_go_) {
    std::vector<std::pair<bytes, row_versions>> bared;
    txn.scan(table::earlier::ref, each.prefix, [&, rows = txn.rows_so_far()](const row& found) {
      if (!as_text(found.key).starts_with(as_text(each.prefix)))
        return false;
      auto all = versions_in(found);
      bool any = false;
      for (auto& one : all)
        any = (one.how == form::whole && each.fits({found.key.subspan(1), one.value}) &&
               make_bare(all_tables()[found.key.front()], one)) ||
              any;
      if (any)
        bared.emplace_back(to_bytes(found.key), std::move(all));
      txn.forget_rows(rows);
      return true;
    });
    for (const auto& [key, all] : bared)
      put_versions(txn, key, all);
  }
}

} // namespace signet::storage
