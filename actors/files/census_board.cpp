#include "actors/files/census_board.hpp"

namespace signet {
namespace {

constexpr std::uint64_t census_fresh_ms = 1'000;

} // namespace

census_board::report census_board::ask(steady_ms since, steady_ms now) {
  const std::lock_guard lock{mutex_};
  auto out = newest_;
  if (since_ < since)
    out.census = nullptr;
  out.is_fresh = out.census && now <= finished_ + census_fresh_ms;
  if (!out.is_fresh)
    wanted_ = std::max(wanted_.value_or(since), since);
  return out;
}

storage::file_answer census_board::judge(const storage::file_guard_request& question, std::uint64_t files,
                                         steady_ms now) {
  if (files == 0)
    return {};
  const auto found = ask(question.ordered, now);
  const auto was_asked = [&](const raft::member& each) { return found.census->asked.contains(each.address); };
  if (!found.census || !std::ranges::all_of(question.next, was_asked))
    return {"the nodes are verifying their copies of files: " + std::to_string(found.files_done) + " of " +
                std::to_string(files),
            found.blocks_done};
  auto objection = found.census->objection(question.members, question.next, question.accepted_loss);
  if (objection.empty() && !found.is_fresh)
    return {"the nodes are recounting their copies of files", found.blocks_done};
  return {std::move(objection),
          found.census->partial_blocks + (found.census->endangered(question.members, question.next).count << 32)};
}

std::optional<steady_ms> census_board::wanted() const {
  const std::lock_guard lock{mutex_};
  return wanted_;
}

void census_board::show_progress(std::uint64_t files, std::uint64_t blocks) {
  const std::lock_guard lock{mutex_};
  newest_.files_done = files;
  newest_.blocks_done = blocks;
}

void census_board::publish(storage::file_census census, steady_ms since, steady_ms now) {
  const std::lock_guard lock{mutex_};
  newest_ = {std::make_shared<const storage::file_census>(std::move(census))};
  since_ = since;
  finished_ = now;
  if (wanted_ <= since)
    wanted_.reset();
}

} // namespace signet
