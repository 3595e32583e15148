#pragma once
// What a run counts. The rules are those of `signet bench`, so that the figures of the two can be compared.
#include "tools/cli/bench/bench_counts.hpp"

#include <chrono>

namespace jetstream_load {

using steady = std::chrono::steady_clock;

/// The acknowledgements or the deliveries of a run.
class measurement {
public:
  measurement(steady::time_point begin, steady::time_point end) : begin_{begin}, end_{end} {}

  /// The rate counts what arrives within the measured time, and the latency what was sent within it.
  void add(steady::time_point sent, steady::time_point arrived) {
    ++total_;
    if (is_measured(arrived))
      ++measured_;
    if (is_measured(sent))
      latencies_.add(static_cast<std::uint64_t>(std::chrono::nanoseconds{arrived - sent}.count()));
  }

  std::uint64_t total() const { return total_; }
  double per_second() const {
    return static_cast<double>(measured_) / std::chrono::duration<double>{end_ - begin_}.count();
  }
  double latency_us(double quantile) const { return static_cast<double>(latencies_.quantile(quantile)) / 1e3; }

private:
  bool is_measured(steady::time_point time) const { return begin_ <= time && time < end_; }

  steady::time_point begin_, end_;
  std::uint64_t total_ = 0, measured_ = 0;
  signet::cli::latency_histogram latencies_;
};

} // namespace jetstream_load
