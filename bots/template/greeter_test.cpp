// Needs the program signet on PATH, but no running node and no network.
#include <signet/testing.hpp>

#include <iostream>

using namespace std::chrono_literals;

const signet::bots::program& greeter_program();

int main() {
  try {
    signet::testing::world world{greeter_program()};
    world.explore(100, [](signet::testing::world& w) {  // nodes die and people come in another order: it must hold all the same
      auto& alice = w.user("alice");
      auto& bob = w.user("bob");
      alice.sends("hi");
      alice.got("Hello! This is greeting 1.");
      alice.sends("hi again");
      bob.sends("good morning");
      alice.got("Hello! This is greeting 2.");
      bob.got("Hello! This is greeting 1.");
      w.advance(25h);
      alice.got("How are you today?");
      alice.got_nothing();
      w.check_replay();
    });
  } catch (const std::exception& why) {
    std::cerr << why.what() << "\n";
    return 1;
  }
}
