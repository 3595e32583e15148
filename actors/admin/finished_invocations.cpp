#include "actors/admin/finished_invocations.hpp"

#include "actors/admin/awaited_letters.hpp"
#include "actors/admin/invocation_details.hpp"
#include "actors/bots/scheduler/actor_turns.hpp"
#include "actors/tracing/failures.hpp"
#include "messages/util/actor_keys.hpp"
#include "storage/retention/redaction_plan.hpp"
#include "storage/tables/row_reader.hpp"
#include "storage/views/erased.hpp"
#include "storage/views/failed_invocations.hpp"
#include "storage/views/pruned.hpp"

#include <set>

namespace signet {
namespace {

constexpr std::uint64_t finished_listed_ms = 7ULL * 24 * 3'600'000;
constexpr std::size_t finished_page_max = 1'000, finished_budget_bytes = 32U << 20, finished_record_cost_bytes = 1'024;

/// The search continues with the turn before `position` in the record `index`, and then with earlier records.
struct finished_cursor {
  log_index index{};
  std::uint32_t position = 0;
  std::set<permalink> removed{}; ///< bots whose removal the search has passed
};

std::string cursor_text(const finished_cursor& cursor) {
  bytes out;
  append_u64(out, value(cursor.index));
  append_u32(out, cursor.position);
  for (const auto& bot : cursor.removed)
    append(out, bot.view());
  return to_base64url(out);
}

std::optional<finished_cursor> parse_finished_cursor(const storage::read_txn& txn, const std::string& text) {
  const auto end = next(storage::read_applied(txn).index);
  if (text.empty())
    return finished_cursor{end};
  const auto raw = from_base64url(text).value_or(bytes{});
  storage::reader in{raw};
  finished_cursor out{in.as<log_index>(), in.u32()};
  while (in.good() && !in.done())
    out.removed.insert(in.as<permalink>());
  return in.good() && value(out.index) != 0 && out.index < end ? std::optional{out} : std::nullopt;
}

class finished_search {
public:
  finished_search(const storage::read_txn& txn, const permalink& bot, invocation_end ending,
                  const admin::invocations::list_request& asked, wall_ms now)
      : txn_{txn}, bot_{bot}, ending_{ending}, asked_{asked}, bots_{storage::read_bots(txn)}, out_{value(now)} {}

  admin::invocations::page run(finished_cursor at) {
    const auto rows = txn_.rows_so_far();
    for (std::size_t spent = 0; spent < finished_budget_bytes && !is_full(); txn_.forget_rows(rows)) {
      if (at.position == 0) {
        at.index = find_earlier_record(at.index);
        at.position = UINT32_MAX;
      }
      if (value(at.index) == 0)
        return out_;
      const auto record = storage::read_past(txn_, at.index);
      if (value(record.entry.time) != 0 && value(record.entry.time) + finished_listed_ms < out_.now_ms)
        return out_;
      spent += finished_record_cost_bytes + record.raw.view().size();
      search(record, at);
    }
    out_.after = cursor_text(at);
    return out_;
  }

private:
  bool is_full() const {
    return out_.invocations.size() >= std::clamp<std::size_t>(asked_.limit, 1, finished_page_max);
  }
  bool is_selected(const permalink& bot) const { return bot_.is_zero() || bot == bot_; }

  log_index find_earlier_record(log_index before) const {
    if (ending_ != invocation_end::failed)
      return storage::previous_kept(txn_, before);
    log_index newest{};
    for (const auto& each : bots_)
      if (is_selected(each.bot))
        newest = std::max(newest, storage::find_failed_record(txn_, each.bot, before));
    return newest;
  }

  void search(const storage::past_record& record, finished_cursor& at) {
    if (const auto* order = std::get_if<bot_order_given>(&record.entry.what);
        order != nullptr && order->what == bot_order_given::kind::remove && is_selected(order->bot))
      at.removed.insert(order->bot);
    const auto* committed = std::get_if<committed_content>(&record.entry.what);
    if (committed == nullptr || !is_selected(committed->bot) || at.removed.contains(committed->bot)) {
      at.position = 0;
      return;
    }
    at.position = std::min(at.position, static_cast<std::uint32_t>(committed->turns.size()));
    while (at.position > 0 && !is_full())
      if (const auto& turn = committed->turns[--at.position]; matches(committed->bot, turn))
        out_.invocations.push_back(describe_finished_invocation(txn_, committed->bot, {at.index, at.position, turn}));
  }

  bool matches(const permalink& bot, const bot_turn& turn) {
    // If apply has refused a record, a later one has a turn with the same number.
    if (!turn.is_final() || !seen_.emplace(bot, turn.user, turn.number).second)
      return false;
    if (storage::ending_of(turn) != ending_ || !turn.span || storage::is_erased(txn_, turn.user) ||
        (asked_.older_than_ms != 0 && value(turn.span->ended) + asked_.older_than_ms > out_.now_ms))
      return false;
    const auto actor = shown_actor_name(txn_, bot, turn.user);
    return (asked_.kind.empty() || actor.starts_with(asked_.kind + "/")) && matches_search(actor, asked_.search);
  }

  const storage::read_txn& txn_;
  permalink bot_;
  invocation_end ending_;
  const admin::invocations::list_request& asked_;
  std::vector<storage::bot_found> bots_;
  std::set<std::tuple<permalink, permalink, std::uint64_t>> seen_;
  admin::invocations::page out_;
};

} // namespace

std::optional<invocation_end> parse_ending(std::string_view state) {
  using enum invocation_end;
  for (const auto each : {done, refused, cancelled, failed})
    if (name(each) == state)
      return each;
  return std::nullopt;
}

result<admin::invocations::page> list_finished_invocations(const storage::read_txn& txn, const permalink& bot,
                                                           invocation_end ending,
                                                           const admin::invocations::list_request& asked, wall_ms now) {
  const auto cursor = parse_finished_cursor(txn, asked.after);
  if (!cursor)
    return fail(ec::configuration, "\"after\" must be the value that the previous page has given");
  return finished_search{txn, bot, ending, asked, now}.run(*cursor);
}

result<last_turn> find_last_turn(const storage::read_txn& txn, const permalink& bot, const std::string& record) {
  const log_index index{number_in(as_bytes(record))};
  const std::size_t position = number_in(as_bytes(std::string_view{record}.substr(record.find('.') + 1)));
  const auto missing = fail(ec::not_found, "this record has no finished invocation of the bot, or it was deleted; to "
                                           "list records, run signet invocation list with --state done or failed");
  if (record != to_string(index) + "." + std::to_string(position) || value(index) == 0 ||
      index > storage::read_applied(txn).index)
    return missing;
  const auto found = storage::read_past(txn, index);
  const auto* committed = std::get_if<committed_content>(&found.entry.what);
  if (committed == nullptr || committed->bot != bot || position >= committed->turns.size())
    return missing;
  const auto& turn = committed->turns[position];
  if (storage::ending_of(turn) == invocation_end::none || !turn.span || storage::is_erased(txn, turn.user))
    return missing;
  return last_turn{index, position, turn};
}

admin::invocations::entry describe_finished_invocation(const storage::read_txn& txn, const permalink& bot,
                                                       const last_turn& last) {
  const auto& turn = last.turn;
  const auto& span = turn.span.value();
  admin::invocations::entry out{.bot = storage::find_bot(txn, bot).value_or(storage::bot_row{}).name,
                                .actor = shown_actor_name(txn, bot, turn.user),
                                .id = span.invocation,
                                .state = std::string{name(storage::ending_of(turn))},
                                .since_ms = value(span.ended),
                                .started_ms = value(span.invocation_started),
                                .release = value(turn.release),
                                .attempts = turn.attempt,
                                .record = to_string(last.index) + "." + std::to_string(last.position)};
  if (!span.context.origin.is_zero())
    out.trace = span.context.origin.hex();
  if (!turn.error.empty())
    out.last_failure = describe_bot_failure(turn.error, turn.trace);
  if (const auto letters = turn.makes_letter() ? find_letters_of_invocation(txn, bot, turn.user, span.invocation)
                                               : std::vector<std::uint64_t>{};
      !letters.empty())
    out.letter = letters.back();
  return out;
}

} // namespace signet
