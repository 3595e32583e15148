// The brake on a real process that never ends.
#include "actors/bots/process/cpu_brake.hpp"

#include <boost/test/unit_test.hpp>
#include <csignal>
#include <sys/wait.h>
#include <unistd.h>

using namespace signet;
using namespace std::chrono_literals;

namespace {

struct spinning {
  pid_t pid = ::fork();
  spinning() {
    if (pid == 0)
      for (volatile bool forever = true; forever;) {}
  }
  ~spinning() {
    ::kill(pid, SIGKILL);
    ::waitpid(pid, nullptr, 0);
  }
};

} // namespace

BOOST_AUTO_TEST_SUITE(cpu_brake_on_a_process)

BOOST_AUTO_TEST_CASE(it_leaves_a_fraction_of_a_core_and_tells_how_long_it_held) {
  const spinning process;
  cpu_brake brake;
  const auto begun = std::chrono::steady_clock::now();
  brake.put_on(process.pid);
  std::this_thread::sleep_for(1s);
  const auto used = cpu_time_of(process.pid);
  const auto held = brake.held();
  const auto passed = std::chrono::steady_clock::now() - begun;
  BOOST_TEST((used < passed / 2));  // a sixth, and some more if this thread had to wait
  BOOST_TEST((held > passed / 4));
  BOOST_TEST((held <= passed));
  brake.take_off();
  BOOST_TEST(brake.held() < 100ms);
}

BOOST_AUTO_TEST_CASE(without_it_the_process_goes_on) {
  const spinning process;
  cpu_brake brake;
  for (int i = 0; i < 20; ++i) {  // at whatever moment it is taken off
    brake.put_on(process.pid);
    std::this_thread::sleep_for(25ms + i * 500us);
    brake.take_off();
    const auto before = cpu_time_of(process.pid);
    while (cpu_time_of(process.pid) < before + 3ms)
      std::this_thread::sleep_for(1ms);
  }
}

BOOST_AUTO_TEST_SUITE_END()
