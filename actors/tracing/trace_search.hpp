#pragma once
// Finds the log records of a trace. There is no index, which would cost each turn a write, so it reads the log from its
// end back to the first turn of the trace.

#include "messages/admin/invocations.hpp"
#include "messages/entries/turn_span.hpp"
#include "storage/lmdb/environment.hpp"

namespace signet {

/// A link, or the id from a traceparent header.
class trace_filter {
public:
  static result<trace_filter> parse(std::string_view id);
  bool matches(const trace_context& context) const;
  bool matches(const turn_span& span) const { return matches(span.context) || matches(span.joined); }
  /// A quick test of the raw bytes, which has no false negatives.
  bool may_be_in(bytes_view record) const;

private:
  bytes id_;
};

inline constexpr std::size_t trace_records_max = 2'000;
/// Continues the search for a fraction of a second.
result<admin::invocations::trace_search> search_trace(const storage::read_txn& txn,
                                                      admin::invocations::trace_search state);
/// Searches what was applied after the search had begun, so that the records agree with the tables.
void add_newer_records(const storage::read_txn& txn, const trace_filter& filter,
                       admin::invocations::trace_search& state);

} // namespace signet
