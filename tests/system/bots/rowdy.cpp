// Bots that do what a handler should not, for the tests of program mode. Three in one program.
#include <signet/bot.hpp>

#include <atomic>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <iostream>
#include <random>
#include <thread>

namespace {

/// Uses up any stack: `volatile` keeps the compiler from knowing that it never ends, and from making a loop of it.
volatile bool go_on = true;
int descend(int from) {
  volatile int frame[1024] = {from};
  return go_on ? descend(frame[0]) + frame[0] : 0;
}

std::atomic<int> waiting = 0;

} // namespace

SIGNET_BOT(rowdy) {
  parallel(4);
  on_text([](context& c) {
    const auto said = c.text();
    if (said == "print") {
      std::printf("printed\n");
      std::cout << "streamed\n";
      c.reply(std::getchar() == EOF ? "no input" : "input");
    } else if (said == "segfault") {
      std::raise(SIGSEGV);
    } else if (said == "descend") {
      c.reply(std::to_string(descend(1)));
    } else if (said == "abort") {
      std::abort();
    } else if (said == "gorge") {
      for (;;)
        std::memset(new char[1 << 20], 1, 1 << 20);
    } else if (said == "together") {  // answered when four turns run at once
      ++waiting;
      while (waiting < 4)
        std::this_thread::sleep_for(1ms);
      c.reply("met");
    } else if (said == "system clock") {
      c.reply(std::to_string(std::chrono::system_clock::now().time_since_epoch().count()));
    } else if (said == "C library") {
      c.reply(std::to_string(std::rand()));
    } else if (said == "random_device") {
      c.reply(std::to_string(std::random_device{}()));
    } else if (said == "not UTF-8") {
      c.send({c.user(), "\xff", "", {}, {}, {}});
    }
  });
}

/// Runs two steps. Between them, it does what the text says.
SIGNET_BOT(stepper) {
  on_text([](context& c) -> dialogue {
    const auto id = c.uuid();
    const auto echo = [&](const std::string&) { return id; };
    c.reply(co_await c.run("first", echo));
    while (c.text() == "hang")
      std::this_thread::sleep_for(1s);
    c.reply(std::to_string(std::chrono::system_clock::now().time_since_epoch() / 1ms));
    c.reply(co_await c.run("second", echo));
  });
}

SIGNET_BOT(quiet) { version("2"); }
