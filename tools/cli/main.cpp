#include "actors/bots/sandbox/sandbox.hpp"
#include "messages/util/parent_process.hpp"
#include "storage/lmdb/damage.hpp"
#include "tools/cli/run.hpp"
#include "tools/cli/world/world_command.hpp"

#include <string_view>

int main(int argc, char** argv) {
  signet::end_with_parent_if_asked();
  signet::storage::remember_start(argc, argv);
  if (argc > 1 && std::string_view{argv[1]} == signet::sandbox_word)
    return signet::enter_sandbox(argc, argv);
  if (argc == 3 && std::string_view{argv[1]} == "bot" && std::string_view{argv[2]} == "world")
    return signet::world::serve_tests();
  return signet::cli::run(argc, argv);
}
