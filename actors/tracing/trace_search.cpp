#include "actors/tracing/trace_search.hpp"

#include "storage/log/event_log.hpp"
#include "storage/retention/redaction_plan.hpp"
#include "storage/views/pruned.hpp"
#include "storage/views/read.hpp"

namespace signet {
namespace {

/// A turn that acts outside has several records, and its checkpoints are numbered from 0.
bool is_first_record_of(const bot_turn& turn) {
  const auto is_first = [](const bot_row_change& row) {
    return is_checkpoint_key(row.key) && row.key.ends_with("00000000");
  };
  return !turn.marks.begun || std::ranges::any_of(turn.rows, is_first);
}

void search_record(const storage::past_record& record, const trace_filter& filter,
                   admin::invocations::trace_search& state) {
  const auto* committed = std::get_if<committed_content>(&record.entry.what);
  if (committed == nullptr)
    return;
  for (const auto& turn : committed->turns) {
    if (!turn.span || !filter.matches(*turn.span))
      continue;
    if (state.records.empty() || state.records.back() != value(record.index))
      state.records.push_back(value(record.index));
    state.is_complete = state.is_complete || (turn.span->is_root && is_first_record_of(turn));
  }
}

} // namespace

result<trace_filter> trace_filter::parse(std::string_view id) {
  trace_filter out;
  out.id_ = from_hex(id).value_or(bytes{});
  if (link::from(out.id_).value_or(link{}).is_zero() && trace_id::from(out.id_).value_or(trace_id{}).is_zero())
    return fail(ec::configuration, "name a trace by the link of its message (64 hexadecimal digits), or by its trace "
                                   "id (32 digits)");
  return out;
}

bool trace_filter::matches(const trace_context& context) const {
  return id_.size() == link::size ? std::ranges::equal(id_, context.origin.view())
                                  : !context.origin.is_zero() && std::ranges::equal(id_, public_id(context).view());
}

bool trace_filter::may_be_in(bytes_view record) const {
  if (id_.size() != link::size) // it may be the hash of a link
    return true;
  return !record.empty() && ::memmem(record.data(), record.size(), id_.data(), id_.size()) != nullptr;
}

result<admin::invocations::trace_search> search_trace(const storage::read_txn& txn,
                                                      admin::invocations::trace_search state) {
  constexpr std::size_t budget_bytes = 64U << 20, record_cost_bytes = 1'024;
  const auto filter = trace_filter::parse(state.id);
  if (!filter)
    return std::unexpected(filter.error());
  const auto end = next(storage::read_applied(txn).index);
  auto at = state.before == 0 ? end : std::min(log_index{state.before}, end);
  if (state.before == 0)
    state.end = value(end);
  const auto rows = txn.rows_so_far();
  for (std::size_t spent = 0; spent < budget_bytes && !state.is_complete; txn.forget_rows(rows)) {
    at = storage::previous_kept(txn, at);
    state.is_complete = value(at) == 0;
    const auto record = storage::event_log::find(txn, at);
    spent += record_cost_bytes + (record ? record->payload.size() : 0);
    if (record && filter->may_be_in(record->payload))
      search_record(storage::read_past(txn, at), *filter, state);
  }
  state.before = value(at);
  if (state.records.size() > trace_records_max) {
    state.records.erase(state.records.begin(), state.records.end() - trace_records_max);
    state.is_truncated = true;
  }
  return state;
}

void add_newer_records(const storage::read_txn& txn, const trace_filter& filter,
                       admin::invocations::trace_search& state) {
  constexpr std::uint64_t newer_max = 10'000;
  const auto last = value(storage::read_applied(txn).index);
  state.is_truncated = state.is_truncated || last > state.end + newer_max;
  for (auto at = std::max<std::uint64_t>(state.end, 1); at <= last && !state.is_truncated; ++at)
    search_record(storage::read_past(txn, log_index{at}), filter, state);
}

} // namespace signet
