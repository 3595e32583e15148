#pragma once

#include "storage/views/read.hpp"

namespace signet {

/// In words, and without contents. It is empty for a report.
std::string describe_cause_of_letter(const storage::read_txn& txn, const permalink& bot,
                                     const storage::dead_letter_found& letter);

} // namespace signet
