#include "storage/views/attachments.hpp"

#include "storage/views/applying.hpp"
#include "storage/views/erased.hpp"
#include "storage/views/files.hpp"
#include "storage/views/level.hpp"
#include "storage/views/runs.hpp"

namespace signet::storage {
namespace {

/// Erasure hides a message at once, before its rows go.
bool is_party_to(const read_txn& txn, const event_key& message, const carrier_row& between, const permalink& who) {
  if (between.author == who)
    return !is_erased(txn, between.recipient);
  return (between.recipient == who || between.recipient == to_many) && !is_erased(txn, between.author) &&
         position_of(txn, who, message.index, message.ordinal) > inbox_gone(txn, who);
}

/// Rising, from this version on.
void each_carrier(const read_txn& txn, const digest& what, std::uint32_t from,
                  const std::function<bool(const carrier_key&, const carrier_row&)>& visit) {
  scan<table::carriers>(txn, encode_key(carrier_key{what, from}), [&](const carrier_key& key, const carrier_row& row) {
    return key.what == what && visit(key, row);
  });
}

/// 0: none.
std::uint32_t highest_carried(const read_txn& txn, const digest& object) {
  const auto last = txn.last_with_prefix(table::carriers::ref, object.view());
  return last ? decode_key<table::carriers>(*last).version : 0;
}

/// Whether this version follows the newest one that still exists, after later ones were deleted. Its author can have
/// read no other.
bool follows_deleted_head(const read_txn& txn, const message_header& message, const object_row& head) {
  const digest object{message.version.object.raw};
  const auto highest = highest_carried(txn, object);
  // Stored data: logs below level 3.
  if (highest == 0 || highest >= head.version || message.version.number != highest + 1 ||
      find_level(txn) < level_of_journals)
    return false;
  const auto carrier = find_carrier(txn, {object, highest}, message.author);
  return carrier &&
         load_batch(txn, carrier->index).batch.message(carrier->ordinal).header.version.own == message.version.previous;
}

} // namespace

std::optional<event_key> find_carrier(const read_txn& txn, const carrier_key& what, const permalink& who) {
  std::optional<event_key> out;
  each_carrier(txn, what.what, what.version, [&](const carrier_key& key, const carrier_row& row) {
    if (key.version == what.version && is_party_to(txn, key.message, row, who))
      out = key.message;
    return key.version == what.version && !out;
  });
  return out;
}

std::optional<carrier_key> find_version_for(const read_txn& txn, const permalink& object, const permalink& who,
                                            std::uint32_t up_to) {
  std::optional<carrier_key> out;
  // Rows are read forwards only: so ever longer stretches, back from the end.
  for (std::uint64_t last = std::min(up_to, highest_carried(txn, {object.raw})), stretch = 1; last > 0 && !out;
       stretch *= 2) {
    const auto before = last - std::min(last, stretch);
    each_carrier(
        txn, {object.raw}, static_cast<std::uint32_t>(before + 1), [&](const carrier_key& key, const carrier_row& row) {
          if (key.version <= last && (!out || out->version < key.version) && is_party_to(txn, key.message, row, who))
            out = key;
          return key.version <= last;
        });
    last = before;
  }
  return out;
}

void attachment_plan::clear() {
  taken_.clear();
  newest_.clear();
}

std::optional<outcome_code> attachment_plan::judge(const read_txn& txn, const message_header& message,
                                                   bool of_bot) const {
  if (!message.file.is_zero() && !of_bot && !find_file_for(txn, message.file, message.author))
    return outcome_code::file_missing;
  const auto& version = message.version;
  if (version.number == 0)
    return std::nullopt;
  if (version.object.is_zero() || version.own.is_zero())
    return outcome_code::malformed;
  const digest object{version.object.raw};
  const auto here = newest_.find(object);
  const auto newest = here != newest_.end() ? here->second : get<table::objects>(txn, {object}).value_or(object_row{});
  if (newest == object_row{version.number, version.own, version.previous, message.author})
    return std::nullopt; // the same, to one more recipient
  if (here == newest_.end() && follows_deleted_head(txn, message, newest))
    return std::nullopt;
  const bool may = newest.version == 0 || newest.author == message.author ||
                   find_carrier(txn, {object, highest_carried(txn, object)}, message.author);
  return may && version.number - 1 == newest.version && version.previous == newest.own
             ? std::nullopt
             : std::optional{outcome_code::object_fork};
}

std::uint64_t attachment_plan::take(const read_txn& txn, std::uint32_t leaf, const message_header& message) {
  const auto file = message.file.is_zero() ? std::nullopt : find_file_for(txn, message.file, message.author);
  const auto& version = message.version;
  if (version.number != 0)
    newest_[{version.object.raw}] = {version.number, version.own, version.previous, message.author};
  if (file || version.number != 0)
    taken_.emplace_back(leaf, attachment_row{file ? message.file : digest{}, {version.object.raw}, version.number},
                        carrier_row{message.author, message.recipient});
  return file ? file->name.size_bytes : 0;
}

void attachment_plan::write(write_txn& txn, log_index index) const {
  for (const auto& [object, row] : newest_)
    put<table::objects>(txn, {object}, row);
  for (const auto& [leaf, what, between] : taken_) {
    put<table::attachments>(txn, {index, leaf}, what);
    if (what.version != 0)
      put<table::carriers>(txn, {what.object, what.version, {index, leaf}}, between);
    hold_file(txn, what.file, {index, leaf}, between);
  }
}

std::uint64_t carried_file_bytes(const read_txn& txn, log_index index, std::uint16_t leaf) {
  return find_file(txn, get<table::attachments>(txn, {index, leaf}).value_or(attachment_row{}).file)
      .value_or(file_row{})
      .name.size_bytes;
}

void drop_attachments(applying& at, log_index index, const std::set<std::uint16_t>& leaves) {
  auto& txn = at.txn;
  if (txn.count(table::attachments::ref) == 0)
    return;
  for (const auto leaf : leaves) {
    const auto what = get<table::attachments>(txn, {index, leaf});
    if (!what)
      continue;
    erase<table::attachments>(txn, {index, leaf});
    if (erase<table::carriers>(txn, {what->object, what->version, {index, leaf}}) &&
        highest_carried(txn, what->object) == 0)
      erase<table::objects>(txn, {what->object});
    release_file(at, what->file, {index, leaf});
  }
}

void hold_file(write_txn& txn, const digest& id, const event_key& holder, const carrier_row& between) {
  if (auto file = find_file(txn, id)) {
    put<table::carriers>(txn, {id, 0, holder}, between);
    file->until = {};
    put<table::files>(txn, {id}, *file);
  }
}

void release_file(applying& at, const digest& id, const event_key& holder) {
  auto of_file = to_bytes(id.view());
  append_u32(of_file, 0);
  if (erase<table::carriers>(at.txn, {id, 0, holder}) && !at.txn.last_with_prefix(table::carriers::ref, of_file))
    delete_file(at, id);
}

} // namespace signet::storage
