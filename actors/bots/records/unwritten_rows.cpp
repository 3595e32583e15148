#include "actors/bots/records/unwritten_rows.hpp"

namespace signet {

void unwritten_rows::add(const bot_turn& turn) {
  if (turn.rows.empty())
    return;
  const std::lock_guard lock{mutex_};
  auto& newest = rows_[turn.user];
  for (const auto& row : turn.rows) {
    newest.erase(row.key); // its key is a view of the earlier row
    newest.emplace(row.key, &row);
  }
}

void unwritten_rows::remove(const bot_turn& turn) {
  const auto of_user = turn.rows.empty() ? rows_.end() : rows_.find(turn.user);
  if (of_user == rows_.end())
    return;
  const std::lock_guard lock{mutex_};
  auto& newest = of_user->second;
  for (const auto& row : turn.rows)
    if (const auto found = newest.find(row.key); found != newest.end() && found->second == &row)
      newest.erase(found);
  if (newest.empty())
    rows_.erase(of_user);
}

void unwritten_rows::remove_all_of(const permalink& user) {
  const std::lock_guard lock{mutex_};
  rows_.erase(user);
}

void unwritten_rows::clear() {
  const std::lock_guard lock{mutex_};
  rows_.clear();
}

void unwritten_rows::scan(const permalink& user, const std::string& from, const row_scan& stored,
                          const std::function<bool(bot_row_change)>& visit) const {
  const auto of_user = rows_.find(user);
  if (of_user == rows_.end())
    return stored(from, visit);
  const auto& newer = of_user->second;
  auto next = newer.lower_bound(from);
  bool wants_more = true;
  const auto offer = [&](bot_row_change row) { return wants_more = row.value.data.empty() || visit(std::move(row)); };
  stored(from, [&](bot_row_change row) {
    for (; next != newer.end() && next->first <= row.key; ++next)
      if (!offer(*next->second))
        return false;
    return newer.contains(row.key) || offer(std::move(row));
  });
  for (; wants_more && next != newer.end(); ++next)
    offer(*next->second);
}

void unwritten_rows::scan_concurrently(const permalink& user, const std::string& from, const row_scan& stored,
                                       const std::function<bool(bot_row_change)>& visit) const {
  const std::lock_guard lock{mutex_};
  scan(user, from, stored, visit);
}

} // namespace signet
