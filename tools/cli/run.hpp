#pragma once
// Apart from commands.hpp, so that main.cpp does not compile the argument parser.

namespace signet::cli {

/// All of signet.
int run(int argc, char** argv);

} // namespace signet::cli
