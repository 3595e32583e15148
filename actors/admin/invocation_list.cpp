#include "actors/admin/invocation_list.hpp"

#include "actors/admin/invocation_details.hpp"
#include "messages/util/actor_keys.hpp"
#include "storage/tables/row_reader.hpp"

namespace signet {
namespace {

using storage::invocation_order_key;

constexpr std::size_t invocation_page_max = 1'000, invocations_searched_max = 20'000;

/// It sorts as the list does.
bytes list_position_of(const invocation_order_key& key) {
  bytes out;
  append_u64(out, value(key.since));
  append(out, key.user.view());
  append_u64(out, key.letter);
  append(out, key.bot.view());
  return out;
}

std::optional<invocation_order_key> seek_invocation(const storage::read_txn& txn, const invocation_order_key& from) {
  const auto found = txn.at_or_after(storage::table::invocation_order::ref, storage::encode_key(from));
  return found ? std::optional{storage::decode_key<storage::table::invocation_order>(*found)} : std::nullopt;
}

result<invocation_state> parse_invocation_state(const std::string& text) {
  using enum invocation_state;
  for (const auto each : {running, calling, sleeping, waiting, retrying, dead})
    if (name(each) == text)
      return each;
  if (!text.empty())
    return fail(ec::configuration, "the state must be running, calling, sleeping, waiting, retrying or dead, or else "
                                   "done, refused, cancelled or failed");
  return none;
}

class range_merger {
public:
  range_merger(const storage::read_txn& txn, bytes after) : txn_{txn}, after_{std::move(after)} {}

  /// Adds the range of this key, from the first row behind position().
  void add_range(invocation_order_key from) {
    storage::reader in{after_};
    from.since = in.as<wall_ms>();
    from.user = in.as<permalink>();
    from.letter = in.u64();
    if (list_position_of(from) <= after_)
      ++from.letter;
    const auto first = seek_invocation(txn_, from);
    if (first && std::tie(first->bot, first->kind, first->state) == std::tie(from.bot, from.kind, from.state))
      heads_.emplace(list_position_of(*first), *first);
  }
  bool has_more(wall_ms newest) const { return !heads_.empty() && heads_.begin()->second.since <= newest; }
  invocation_order_key take() {
    auto next = heads_.extract(heads_.begin());
    after_ = next.key();
    add_range(next.mapped());
    return next.mapped();
  }
  const bytes& position() const { return after_; }

private:
  const storage::read_txn& txn_;
  bytes after_;
  std::map<bytes, invocation_order_key> heads_;
};

} // namespace

result<admin::invocations::page> list_invocations(const storage::read_txn& txn, const permalink& bot,
                                                  const admin::invocations::list_request& asked, wall_ms now) {
  const auto state = parse_invocation_state(asked.state);
  if (!state)
    return std::unexpected(state.error());
  const auto start = list_position_of({});
  const auto after = asked.after.empty() ? start : from_base64url(asked.after).value_or(bytes{});
  if (after.size() != start.size())
    return fail(ec::configuration, "\"after\" must be the value that the previous page has given");
  const bool takes_any_state = *state == invocation_state::none;
  range_merger ranges{txn, after};
  for (auto range = seek_invocation(txn, {bot, {}}); range && (bot.is_zero() || range->bot == bot);
       range = seek_invocation(txn, {range->bot, range->kind, range->state, wall_ms{UINT64_MAX}, to_many, UINT64_MAX}))
    if ((asked.kind.empty() || range->kind == asked.kind) &&
        (takes_any_state || range->state == *state || range->state == invocation_state::unknown))
      ranges.add_range(*range);

  admin::invocations::page out{value(now)};
  const wall_ms newest{asked.older_than_ms == 0 ? UINT64_MAX : value(now) - std::min(value(now), asked.older_than_ms)};
  const auto limit = std::clamp<std::size_t>(asked.limit, 1, invocation_page_max);
  for (std::size_t seen = 0;
       ranges.has_more(newest) && out.invocations.size() < limit && seen < invocations_searched_max; ++seen) {
    const auto next = ranges.take();
    const storage::invocation_key key{next.bot, next.user, next.letter};
    if (!matches_search(shown_actor_name(txn, key.bot, key.user), asked.search) ||
        !(takes_any_state || find_invocation_state(txn, key) == *state))
      continue;
    if (auto entry = describe_invocation(txn, key)) // the removal of a bot deletes the two tables one after the other
      out.invocations.push_back(std::move(*entry));
  }
  if (ranges.has_more(newest))
    out.after = to_base64url(ranges.position());
  return out;
}

} // namespace signet
