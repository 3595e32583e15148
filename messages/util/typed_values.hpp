#pragma once
// Numbers, sizes and durations as people type and read them. A value is read as it was meant, or refused with
// `configuration` and a sentence that says what to type.

#include "messages/errors.hpp"

namespace signet {

/// Decimal digits with an optional sign. Leading zeros do not make it octal.
result<std::int64_t> read_whole_number(std::string_view text);
/// "2", "0.5". It refuses "1.000" and "1,5", whose meaning depends on the writer's country.
result<double> read_decimal(std::string_view text);
/// "5000", "20MB", "1.5 GiB". From 1 to below 10^18.
result<std::uint64_t> read_amount(std::string_view text);

/// "30d", "1.5 years", "forever". In seconds; 0 means forever.
result<std::uint32_t> read_span(std::string_view text);
std::string span_text(std::uint32_t seconds);

} // namespace signet
