#pragma once
// What the doctor knows of a machine: gathered here, judged in checks.hpp. Nothing is changed and nothing is left behind; the data
// directory is written to for a moment, to see how long its disk takes.

#include "tools/cli/doctor/checks.hpp"

#include <functional>

namespace signet {

/// Opens an encrypted data directory as its node would, with the rights of the node's user: into settings.encrypted_by.
using unlock_data_directory = std::function<status(node_settings& settings)>;

/// `settings` name the data directory by its whole path; the process ignores SIGPIPE. May take some seconds. Root sees what the node
/// will not: if root asks, this process takes the rights of the node's user, for good. bot_sandbox and libraft are left to the caller. io:
/// those rights cannot be had.
result<machine_facts> gather_facts(node_settings settings, const unlock_data_directory& unlock);

} // namespace signet
