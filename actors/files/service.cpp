#include "actors/files/service.hpp"

#include "actors/files/file_bucket.hpp"
#include "storage/file_bucket/placement.hpp"
#include "storage/metadata/rows.hpp"
#include "storage/replica/disk_reserve.hpp"
#include "storage/views/files.hpp"
#include "storage/views/member_orders.hpp"

#include <spdlog/spdlog.h>

namespace signet {
namespace {

constexpr std::size_t transfers_max = 512, fetched_at_once = 32;
constexpr std::uint64_t answer_within_ms = 5'000, repeat_after_ms = 500, lost_after_ms = 2'000, close_after_ms = 60'000;
constexpr std::uint64_t margin_bytes_min = 16 << 20;

bool is_wrong_block(const status& added) {
  return !added && (added.error().code == ec::wrong_hash || added.error().code == ec::malformed);
}

} // namespace

file_service::transfer& file_service::open(const storage::file_row& row) {
  const auto id = row.name.id();
  if (!transfers_.contains(id)) {
    if (transfers_.size() >= transfers_max)
      forget(
          digest{std::ranges::min_element(transfers_, {}, [](const auto& each) { return each.second.used; })->first});
    auto& file = transfers_.emplace(id, transfer{{files_, row}, id, row.since}).first->second.file;
    (void)file.add(file.held(), {}); // a crash may have come between its last block and its name
  }
  auto& out = transfers_.at(id);
  if (std::exchange(out.since, row.since) != row.since) // the file was deleted and announced again
    out.theirs.clear();
  if (out.file.is_whole() != files_.has(id))
    out.file.is_whole() ? out.file.distrust() : out.file.recheck();
  out.used = now();
  return out;
}

void file_service::forget(const digest& id) {
  if (auto gone = transfers_.extract(id))
    for (const auto& [until, look] : gone.mapped().waiting)
      look(gone.mapped(), true);
}

bool file_service::has_room(std::uint64_t size_bytes) const {
  std::error_code failed;
  auto disk = std::filesystem::space(files_.directory(), failed);
  if (failed)
    disk = std::filesystem::space(files_.directory().parent_path(), failed);
  const auto reserve = storage::disk_reserve_bytes(disk.capacity, rules_.reserve_bytes, rules_.reserve_percent);
  return disk.available >= reserve + std::max(reserve / 4, margin_bytes_min) + size_bytes;
}

bool file_service::is_majority(const std::function<bool(const std::string&)>& counts) const {
  const auto txn = ports_.disk.read();
  const auto orders = storage::read_member_orders(txn);
  // While a voter is being removed, the others need a majority as well: the check for that removal may have passed this
  // file already.
  int lead = 0, lead_of_staying = 0;
  for (const auto all = storage::find_members(txn).value_or(storage::placed_configuration{});
       const auto& each : all.members) {
    if (each.role != raft::member_role::voter)
      continue;
    const int vote = counts(all.members.size() == 1 ? rules_.node : each.address) ? 1 : -1;
    const auto order = orders.find(each.address);
    lead += vote;
    lead_of_staying += order != orders.end() && order->second.order.what == member_order::kind::remove ? 0 : vote;
  }
  return lead > 0 && lead_of_staying > 0;
}

status file_service::add(transfer& to, std::uint32_t first, bytes_view blocks) {
  if (bucket_)
    bucket_->cache.trim(blocks.size());
  if (!has_room(blocks.size()) || first > to.file.held())
    return first > to.file.held() ? status{} : fail(ec::disk_full); // the cache may have evicted this very copy
  auto added = to.file.add(first, blocks);
  if (!added && !is_wrong_block(added) && added.error().code != ec::disk_full) {
    spdlog::warn("file_not_written file={} reason=\"{}\"", to.id.hex(), render(added.error()));
    to.file.distrust();
  }
  touch(to);
  return added;
}

result<bytes> file_service::read(transfer& from, std::uint32_t first, std::uint32_t count) {
  auto out = from.file.read(first, count);
  if (!out)
    distrust(from, render(out.error()));
  return out;
}

result<bytes> file_service::read_for_peer(transfer& from, const storage::file_row& row, std::uint32_t first,
                                          std::uint32_t count) {
  if (first + count > from.file.held())
    return fail(ec::unavailable);
  // Later requests read the disk, so that they notice damage.
  auto recent = row.stored ? std::nullopt : uploaded_.find(row.name, first, count);
  return recent ? std::move(*recent) : read(from, first, count);
}

result<bytes> file_service::read_for_client(transfer& from, const storage::file_row& row, std::uint32_t first,
                                            std::uint32_t count) {
  if (auto recent = bucket_ ? bucket_->reads.find(row, first, count) : std::nullopt)
    return std::move(*recent);
  if (auto blocks = first + count <= from.file.held() ? read(from, first, count) : fail(ec::unavailable)) {
    touch(from);
    return blocks;
  }
  const auto fetched = bucket_ ? bucket_->reads.fetch(row, first, count) : ec::not_found;
  from.is_wanted = fetched != ec::overloaded;
  return fail(fetched);
}

void file_service::distrust(transfer& what, const std::string& reason) {
  spdlog::warn("file_damaged file={} reason=\"{}\" next=\"it is fetched again if another node has it\"", what.id.hex(),
               reason);
  what.file.distrust();
  tell(what, word::who);
}

void file_service::repair(const storage::file_row& row, const std::string& reason) {
  if (auto& copy = open(row); copy.file.is_whole())
    distrust(copy, reason);
  fetch(row);
}

// ---- the bucket -----------------------------------------------------------------------------------------------------

bool file_service::uses_bucket() const { return bucket_ && storage::read_file_bucket(ports_.disk.read()).is_in_use; }

bool file_service::is_in_bucket(const storage::file_row& row) const {
  return row.stored && storage::is_safe_in_bucket(ports_.disk.read(), row);
}

void file_service::touch(const transfer& used) {
  if (bucket_ && bucket_->link.setting().is_in_use)
    bucket_->cache.touch(used.id, used.file.name().offset_of(used.file.held()));
}

void file_service::wake(const digest& id) {
  if (const auto found = transfers_.find(id); found != transfers_.end())
    settle(found->second);
}

result<std::uint32_t> file_service::extend(const storage::file_row& row, const recent_blocks& from) {
  auto& copy = open(row);
  for (auto first = copy.file.held(); first < row.name.blocks(); first = copy.file.held()) {
    const auto blocks = from.piece_from(row.name, first);
    if (const auto added = blocks.empty() ? status{} : add(copy, first, blocks); !added)
      return std::unexpected(added.error());
    if (copy.file.held() <= first)
      break;
  }
  return copy.file.held();
}

void file_service::evict(const digest& id) {
  storage::file_store::shred(files_.path_of(id, files_.has(id)), log_index{UINT64_MAX});
  if (const auto found = transfers_.find(id); found != transfers_.end()) {
    found->second.file.distrust();
    found->second.is_wanted = false;
  }
}

bool file_service::is_pulled_for_reader(const digest& id) const {
  const auto found = transfers_.find(id);
  return found != transfers_.end() && found->second.is_wanted && now() < found->second.used + answer_within_ms;
}

// ---- clients --------------------------------------------------------------------------------------------------------

status file_service::admit(const file_name& name) {
  if (name.size_bytes > size_when_private(rules_.file_bytes_max))
    return fail(ec::too_large, "a file has at most " + std::to_string(rules_.file_bytes_max) +
                                   " bytes here; the operator can raise storage.file_bytes_max");
  if (const auto may =
          storage::validate_file_change(ports_.disk.read(), ports_.clock.wall(), {file_change::kind::announced, name});
      may != ec::ok)
    return fail(may);
  if (auto usable = bucket_ ? bucket_->link.admit_upload() : status{}; !usable)
    return usable;
  if (bucket_)
    bucket_->cache.trim(name.size_bytes);
  if (bucket_ && bucket_->cache.is_trimming() && !has_room(name.size_bytes))
    return fail(ec::overloaded, "the node is making room for the file");
  return has_room(name.size_bytes) ? status{} : fail(ec::disk_full);
}

void file_service::begin(const file_name& name, const answer<upload_standing>& then) {
  const auto row = storage::find_file(ports_.disk.read(), name.id());
  if (!row) {
    if (const auto may = admit(name); !may)
      return then(std::unexpected(may.error()));
    return ports_.propose(file_changed_entry({file_change::kind::announced, name, rules_.unnamed_s}), false,
                          [this, name, then](ec code) { code == ec::ok ? begin(name, then) : then(fail(code)); });
  }
  auto& upload = open(*row);
  upload.is_uploaded_here = true;
  wait(upload, [this, then](transfer& it, bool is_late) {
    const auto file = storage::find_file(ports_.disk.read(), it.id).value_or(storage::file_row{});
    const auto usable = bucket_ && !file.stored ? bucket_->link.admit_upload() : status{};
    if (usable && it.file.is_whole() && !file.stored && !is_late)
      return false;
    if (!usable)
      then(std::unexpected(usable.error()));
    else if (is_late && !file.stored && !uses_bucket() &&
             !is_majority([&](const std::string& node) { return !it.full.contains(node); }))
      then(fail(ec::disk_full, "on too many nodes"));
    else
      then(upload_standing{is_in_bucket(file) ? file.name.blocks() : it.file.held(), file.stored});
    return true;
  });
}

result<std::uint32_t> file_service::put(const permalink& owner, const digest& id, std::uint32_t first,
                                        bytes_view blocks) {
  const auto row = storage::find_file(ports_.disk.read(), id);
  if (!row || row->name.owner != owner)
    return fail(ec::not_found);
  if (is_in_bucket(*row))
    return row->name.blocks();
  auto& upload = open(*row);
  upload.is_uploaded_here = true;
  if (value(row->until) != 0 &&
      value(row->until) < value(ports_.clock.wall()) + std::uint64_t{rules_.unnamed_s} * 500 && !upload.file.is_whole())
    propose(upload, file_change::kind::announced); // half of its time is over, and it still moves
  const bool is_next = first == upload.file.held() && !upload.file.is_whole();
  const auto added = first <= upload.file.held() ? add(upload, first, blocks) : status{};
  if (ports_.say && !uses_bucket()) {
    if (is_next && added && !row->stored)
      uploaded_.add(id, first, to_bytes(blocks), now());
    tell(upload, word::have);
  }
  settle(upload);
  return added.transform([&] { return upload.file.held(); });
}

void file_service::get(const storage::file_row& row, std::uint32_t first, std::uint32_t count,
                       const answer<bytes>& then) {
  auto& download = open(row);
  wait(download, [this, row, first, count, then, had = download.file.held()](transfer& it, bool is_late) {
    auto blocks = read_for_client(it, row, first, count);
    if (!blocks && !is_late && (ports_.say || blocks.error().code != ec::not_found))
      return false;
    const bool is_coming = !blocks && (blocks.error().code == ec::overloaded || it.file.held() > had);
    then(blocks ? std::move(blocks) : fail(is_coming ? ec::overloaded : ec::unavailable));
    return true;
  });
}

void file_service::wait(transfer& at, std::function<bool(transfer&, bool)> look) {
  if (look(at, false))
    return;
  if (at.waiting.empty())
    tell(at, word::who);
  at.waiting.emplace_back(now() + answer_within_ms, std::move(look));
  settle(at);
}

void file_service::propose(transfer& of, file_change::kind what) {
  if (std::exchange(of.is_proposed, true))
    return;
  ports_.propose(file_changed_entry({what, of.file.name(), rules_.unnamed_s}), false, [this, id = of.id](ec code) {
    const auto found = transfers_.find(id);
    if (found == transfers_.end())
      return;
    found->second.is_proposed = false;
    if (code == ec::ok)
      settle(found->second);
  });
}

void file_service::settle(transfer& what) {
  const auto row =
      what.is_uploaded_here && what.file.is_whole() ? storage::find_file(ports_.disk.read(), what.id) : std::nullopt;
  const auto has_all = [&](const std::string& node) {
    return node == rules_.node || what.theirs[node] == what.file.name().blocks();
  };
  if (row && !row->stored && row->since == what.since) {
    if (uses_bucket())
      bucket_->uploads.request(*row, true);
    else if (is_majority(has_all))
      propose(what, file_change::kind::stored);
  }
  for (auto& each : std::exchange(what.waiting, {}))
    if (!each.second(what, each.first <= now()))
      what.waiting.push_back(std::move(each));
}

// ---- other nodes ----------------------------------------------------------------------------------------------------

void file_service::say(word what, const digest& id, std::uint32_t block, bytes_view rest,
                       const std::string& node) const {
  if (ports_.say)
    ports_.say(file_frame{what, id, block, rest}.encode(), node);
}

void file_service::tell(transfer& of, word what, const std::string& node) {
  of.said = what == word::who ? now() : of.said;
  say(what, of.id, of.file.is_whole() ? of.file.held() : std::min(of.file.held(), of.file.name().blocks() - 1), {},
      node);
}

void file_service::hear(const std::string& node, const file_frame& frame) {
  const auto& [what, id, block, rest] = frame;
  const auto row = what > word::blocks ? std::nullopt : storage::find_file(ports_.disk.read(), id);
  if (!row || block > row->name.blocks())
    return; // not applied here yet: it will be said again
  auto& it = open(*row);
  if (what == word::who || what == word::have) {
    it.theirs[node] = block;
    it.full.erase(node);
    if (what == word::who)
      tell(it, word::have, node);
    pull(it);
  } else if (what == word::full) {
    it.full.insert(node);
  } else if (what == word::get && rest.size() == 4) {
    const auto count = std::min(read_u32(rest.data()), piece_blocks_max);
    const auto blocks = read_for_peer(it, *row, block, count);
    blocks ? say(word::blocks, it.id, block, *blocks, node) : tell(it, word::have, node);
  } else if (what == word::blocks && node == it.source && !it.asked.empty() && it.asked.front().first == block) {
    paces_.at(node).answered(rest.size(), value(now()) - value(it.asked.front().at));
    it.asked.pop_front();
    if (block > it.file.held() || !add(it, block, rest)) {
      it.asked.clear();
      it.theirs.erase(node);
    }
    if (it.file.is_whole())
      tell(it, word::have);
    pull_all();
  }
  settle(it);
}

void file_service::pull(transfer& what) {
  const auto best = std::ranges::max_element(what.theirs, {}, [](const auto& each) { return each.second; });
  if (best == what.theirs.end() || best->second <= what.file.held() || (!what.is_wanted && uses_bucket()))
    return;
  const auto& name = what.file.name();
  if (!has_room(name.offset_of(name.blocks()) - name.offset_of(what.file.held()))) {
    what.theirs.clear();
    return say(word::full, what.id, 0, {}, {});
  }
  if (what.asked.empty())
    what.source = best->first;
  std::uint32_t under_way = 0;
  for (const auto& [id, each] : transfers_)
    for (const auto& one : each.asked)
      under_way += each.source == what.source ? one.count : 0;
  const auto& link = paces_.try_emplace(what.source, 8 * piece_blocks_max, 10).first->second;
  auto first = std::max(what.file.held(), what.asked.empty() ? 0 : what.asked.back().first + what.asked.back().count);
  for (const auto end = what.theirs[what.source]; first < end && link.room(under_way) > 0;) {
    const auto count = std::min(link.room(under_way), end - first);
    say(word::get, what.id, first, big_endian(count), what.source);
    what.asked.push_back({first, count, now()});
    first += count;
    under_way += count;
    pulled_last_ = what.id;
  }
}

/// In turns, so that a photo does not wait for a film.
void file_service::pull_all() {
  const auto next = transfers_.upper_bound(pulled_last_);
  const auto one = [&](auto& each) { pull(each.second); };
  std::for_each(next, transfers_.end(), one);
  std::for_each(transfers_.begin(), next, one);
}

bool file_service::fetch(const storage::file_row& row) {
  const auto downloading = bucket_ ? bucket_->reads.download(row) : ec::not_found;
  if (downloading == ec::ok || downloading == ec::overloaded)
    return downloading == ec::ok;
  const auto is_busy = [&](const auto& each) {
    return !each.second.file.is_whole() && now() < each.second.said + lost_after_ms;
  };
  if (ports_.say && static_cast<std::size_t>(std::ranges::count_if(transfers_, is_busy)) >= fetched_at_once)
    return false;
  auto& copy = open(row);
  copy.is_wanted = true;
  copy.file.recheck();
  tell(copy, word::who);
  return true;
}

/// Few requests to a node are open at a time. If each file waited for its own timeout, a dead node would delay them one
/// after another.
void file_service::abandon_source(const std::string& node) {
  for (auto& [id, each] : transfers_) {
    const bool was_asked = each.source == node && !each.asked.empty();
    if (was_asked)
      each.asked.clear();
    if (!each.file.is_whole() && (each.theirs.erase(node) > 0 || was_asked))
      tell(each, word::who);
  }
}

void file_service::tick() {
  for (auto& [id, each] : transfers_) {
    if (!each.asked.empty() && each.asked.front().at + lost_after_ms <= now())
      abandon_source(each.source);
    if (!each.waiting.empty() && each.said + (each.file.is_whole() ? 0 : repeat_after_ms) <= now())
      tell(each, word::who);
    if (!each.waiting.empty())
      settle(each);
  }
  pull_all();
  uploaded_.expire(now());
  std::erase_if(transfers_, [&](const auto& each) {
    return each.second.waiting.empty() && each.second.used + close_after_ms <= now();
  });
}

} // namespace signet
