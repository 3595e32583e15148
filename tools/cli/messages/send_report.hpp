#pragma once
// What signet send prints about its messages.

#include "clients/cpp/lane_delivery.hpp"
#include "tools/cli/messages/messages.hpp"

namespace signet::cli {

/// `is_quiet`: a progress line is shown, so accepted messages are not listed.
void print_outcome(const message_outcome& said, bool is_quiet, const common_flags& common);
/// Returns the exit code.
int report_delivery(const lane_delivery::delivery_result& ended, const common_flags& common);

} // namespace signet::cli
