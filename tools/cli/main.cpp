#include "actors/bots/sandbox/sandbox.hpp"
#include "storage/lmdb/damage.hpp"
#include "tools/cli/run.hpp"

#include <string_view>

int main(int argc, char** argv) {
  signet::storage::remember_start(argc, argv);
  if (argc > 1 && std::string_view{argv[1]} == signet::sandbox_word)
    return signet::enter_sandbox(argc, argv);
  return signet::cli::run(argc, argv);
}
