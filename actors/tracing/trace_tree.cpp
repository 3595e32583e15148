#include "actors/tracing/trace_tree.hpp"

#include "actors/tracing/traced_turns.hpp"
#include "storage/views/invocation_states.hpp"

namespace signet {
namespace {

using admin::invocations::trace_row;

struct trace_node {
  trace_row row;
  std::vector<std::size_t> children{};
};

trace_row gap_row(std::string label, std::uint64_t time_ms) {
  return {.kind = "gap", .label = std::move(label), .time_ms = time_ms};
}

class trace_forest {
public:
  /// Parents come first, so there is no cycle.
  void add(const traced_turn& turn, bool is_joined) {
    const auto parent = is_joined ? turn.span.joined.span : turn.span.parent;
    auto under = top;
    if (!turn.span.is_root && !parent.is_zero()) {
      if (!by_span_.contains(parent))
        by_span_[parent] = add_row(top, gap_row("retention has removed the turns that led here", turn.row.time_ms));
      under = by_span_.at(parent);
    }
    const auto own = by_span_[turn.span.context.span] = add_row(under, turn.row);
    for (const auto& each : turn.results)
      add_row(own, each);
  }

  void add_below(const span_id& span, trace_row row) { add_row(by_span_.at(span), std::move(row)); }

  /// A chain of tells can be as deep as the trace is long, so this does not recurse.
  std::vector<trace_row> flatten() {
    std::vector<trace_row> out;
    for (std::vector<std::pair<std::size_t, std::uint32_t>> open{{top, 0}}; !open.empty();) {
      const auto [number, depth] = open.back();
      open.pop_back();
      auto& node = nodes_[number];
      if (number != top)
        out.emplace_back(node.row).depth = depth - 1;
      std::ranges::stable_sort(node.children, {}, [&](std::size_t each) { return nodes_[each].row.time_ms; });
      for (; !node.children.empty(); node.children.pop_back())
        open.emplace_back(node.children.back(), depth + 1);
    }
    return out;
  }

private:
  static constexpr std::size_t top = 0;

  std::size_t add_row(std::size_t parent, trace_row row) {
    nodes_[parent].children.push_back(nodes_.size());
    nodes_.push_back({std::move(row)});
    return nodes_.size() - 1;
  }

  std::vector<trace_node> nodes_{1};
  std::map<span_id, std::size_t> by_span_;
};

/// The log shows the last turn of such an invocation as unfinished, although the invocation has ended.
void mark_missing_ends(const storage::read_txn& txn, const trace_filter& filter, const std::vector<traced_turn>& turns,
                       trace_forest& forest) {
  std::map<span_id, const traced_turn*> last_turns;
  for (const auto& each : turns)
    if (filter.matches(each.span.context))
      last_turns[each.span.invocation_context().span] = &each;
  for (const auto& [first, last] : last_turns) {
    const auto status = storage::read_invocation_status(txn, {last->bot, last->user});
    if (last->is_open && status.turn.trace.span != first && status.wait.trace.span != first)
      forest.add_below(first, gap_row("the rest of this invocation was removed by retention, erasure or an operator",
                                      value(last->span.ended)));
  }
}

/// False: no turn remains.
bool hide_other_bots(std::vector<traced_turn>& turns, const std::function<bool(const permalink&)>& shows) {
  for (auto& each : turns)
    if (!shows(each.bot)) {
      each.row = gap_row("a turn of a bot that is not granted", each.row.time_ms);
      each.results.clear();
      each.is_open = false;
    }
  return std::ranges::any_of(turns, shows, &traced_turn::bot);
}

} // namespace

result<admin::invocations::trace_tree> build_trace_tree(const storage::read_txn& txn,
                                                        admin::invocations::trace_search found,
                                                        const std::function<bool(const permalink& bot)>& shows) {
  const auto filter = trace_filter::parse(found.id);
  if (!filter)
    return std::unexpected(filter.error());
  if (found.records.size() > trace_records_max)
    return fail(ec::too_large, "a trace has at most " + std::to_string(trace_records_max) + " records");
  add_newer_records(txn, *filter, found);
  auto turns = read_traced_turns(txn, *filter, found);
  if (shows && !hide_other_bots(turns.all, shows))
    return fail(ec::not_found, "the log has no turn of this trace by a bot that is granted to this identity");
  if (turns.all.empty())
    return fail(ec::not_found, "the log has no turn of this trace: no bot has handled the message yet, it was handled "
                               "before the upgrade to release 0.4.0, or retention has removed its turns");
  trace_forest forest;
  for (const auto& each : turns.all)
    forest.add(each, !filter->matches(each.span.context));
  if (!turns.is_truncated)
    mark_missing_ends(txn, *filter, turns.all, forest);
  admin::invocations::trace_tree out{public_id(turns.all.front().span.context).hex(), forest.flatten()};
  if (turns.is_truncated)
    out.rows.push_back(
        gap_row("the trace is too long, so its later turns are not shown", turns.all.back().row.time_ms));
  return out;
}

} // namespace signet
