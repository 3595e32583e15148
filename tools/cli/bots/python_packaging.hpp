#pragma once
// The module signet_bot, which this binary contains and deploys together with each Python bot.
//
// The sandbox is read-only, so Python cannot cache what it compiles. The program therefore holds the bytecode that the
// build has made, beside the source, which a node with another version of Python compiles instead.

#include "actors/bots/sandbox/program_archive.hpp"

namespace signet::cli {

/// One script that contains the module and runs `source`. `file_name` is what tracebacks show.
bytes package_python_script(bytes_view source, const std::string& file_name);

/// Adds the module to a directory bot, unless the directory contains its own copy. Files of such a copy
/// that equal those of this release get their bytecode too.
void add_python_module(archive_entries& entries);

} // namespace signet::cli
