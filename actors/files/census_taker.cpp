#include "actors/files/census_taker.hpp"

#include "storage/file_bucket/placement.hpp"
#include "storage/metadata/rows.hpp"
#include "storage/views/files.hpp"

namespace signet {
namespace {

constexpr std::size_t census_page_files = 256;
constexpr std::uint64_t census_repeat_ms = 50, census_silent_ms = 3'000;

} // namespace

void census_taker::hear(const std::string& node, const file_frame& frame) {
  if (frame.what == file_word::check) {
    const auto found = scrub_.check(frame.id, frame.number);
    const std::array state{static_cast<std::uint8_t>(found.state)};
    service_.ports().say(file_frame{file_word::checked, frame.id, found.blocks, state}.encode(), node);
  } else if (frame.what == file_word::checked && frame.rest.size() == 1) {
    take(node, frame.id, {copy_state{frame.rest[0]}, frame.number});
  }
}

void census_taker::take(const std::string& node, const digest& id, file_scrub::finding found) {
  const auto file = page_.find(id);
  if (file == page_.end() || !file->second.open.contains(node))
    return;
  heard_[node] = now();
  blocks_done_ += found.blocks - std::min(found.blocks, std::exchange(file->second.blocks[node], found.blocks));
  if (found.state == copy_state::verifying)
    return;
  file->second.open.erase(node);
  if (found.state == copy_state::verified)
    file->second.holders.insert(node);
  else
    census_->partial_blocks += found.blocks;
}

void census_taker::begin(steady_ms since, std::string bucket_problem) {
  const auto txn = service_.ports().disk.read();
  const auto members = storage::find_members(txn).value_or(storage::placed_configuration{}).members;
  census_.emplace().bucket_problem = std::move(bucket_problem);
  for (const auto& each : members)
    census_->asked.insert(each.address);
  self_ = members.size() == 1 ? members.front().address : service_.rules().node;
  since_ = since;
  after_.reset();
  files_done_ = 0;
}

bool census_taker::turn_page() {
  const auto txn = service_.ports().disk.read();
  for (const auto& [id, file] : std::exchange(page_, {})) {
    const auto row = storage::find_file(txn, id); // it may have been deleted or moved meanwhile
    const auto object = row && file.holders.empty() ? storage::find_file_object(txn, *row) : std::nullopt;
    if ((object && object->row.is == storage::file_object_row::state::stored) ||
        (row && storage::is_safe_in_bucket(txn, *row)))
      ++census_->in_bucket;
    else if (row)
      census_->by_holders[file.holders].add(file.name);
  }
  storage::node_set answering;
  std::ranges::set_difference(census_->asked, census_->silent, std::inserter(answering, answering.end()));
  const auto rows = storage::read_files(txn, after_, census_page_files);
  for (const auto& row : rows) {
    after_ = row.name.id();
    if (storage::is_safe_in_bucket(txn, row))
      ++census_->in_bucket;
    else if (row.stored)
      page_.emplace(*after_, asked_file{row.name, answering});
  }
  files_done_ += rows.size();
  for (const auto& node : answering)
    heard_[node] = now();
  ask_at_ = now();
  return !rows.empty();
}

void census_taker::ask_open() {
  ask_at_ = now() + census_repeat_ms;
  const auto age_ms = static_cast<std::uint32_t>(std::min<std::uint64_t>(value(now()) - value(since_), UINT32_MAX));
  const auto& say = service_.ports().say;
  for (auto& [id, file] : page_) {
    for (const auto& node : storage::node_set{file.open}) {
      if (node == self_) {
        take(node, id, scrub_.check(id, age_ms));
      } else if (!say || heard_[node] + census_silent_ms < now()) {
        census_->silent.insert(node);
        file.open.erase(node);
      } else {
        say(file_frame{file_word::check, id, age_ms}.encode(), node);
      }
    }
  }
}

void census_taker::step() {
  if (const auto since = census_ ? std::nullopt : board_.wanted()) {
    auto audited = bucket_.audit_since(*since);
    audited ? begin(*since, std::move(*audited)) : board_.show_progress(0, ++blocks_done_);
  }
  if (!census_)
    return;
  if (std::ranges::all_of(page_, [](const auto& each) { return each.second.open.empty(); }) && !turn_page())
    return board_.publish(*std::exchange(census_, std::nullopt), since_, now());
  if (ask_at_ <= now())
    ask_open();
  board_.show_progress(files_done_ - page_.size(), blocks_done_);
}

} // namespace signet
