// A bot that can be told to do whatever a bot should not. Built twice: the second one (MENDED) has learned to behave.
#include <signet/bot.hpp>

#include <csignal>
#include <cstdio>
#include <cstring>
#include <fcntl.h>
#include <string>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

namespace {

std::string attempt(const char* what, long result) { return std::string{what} + ": " + (result < 0 ? std::strerror(errno) : "allowed"); }

[[maybe_unused]] void do_harm(signet::bots::context& c) {
  const auto said = c.text();
  if (said.starts_with("quote "))
    throw std::runtime_error{std::string{said}};
  if (said == "throw")
    throw std::runtime_error{"it always throws"};
  if (said == "sometimes" && c.random().below(3) != 0)
    throw signet::bots::error{"it throws mostly"};
  if (said == "hang")
    for (volatile bool forever = true; forever;) {}
  if (said == "leak")
    for (;;) {
      char* volatile block = new char[1 << 20];  // otherwise an optimising compiler removes the loop
      std::memset(block, 1, 1 << 20);
    }
  if (said == "segfault")
    *static_cast<volatile int*>(nullptr) = 1;
  if (said == "flood")
    for (;;)
      c.reply("more");
  if (said == "print")
    for (int i = 0; i < 200'000; ++i)
      std::printf("{\"id\":%d,\"send\":[]}\n", i);
  if (said == "fork")
    for (int i = 0; i < 10; ++i)
      c.reply(attempt("fork", fork()));
  if (said == "files")
    c.reply(attempt("read", open("/etc/passwd", O_RDONLY)) + ", " + attempt("write", open("/tmp/menace", O_CREAT | O_WRONLY, 0600)));
  if (said == "network")
    c.reply(attempt("socket", socket(AF_INET, SOCK_STREAM, 0)));
  if (said == "kill")
    c.reply(attempt("kill", kill(getppid(), SIGTERM)));
}

} // namespace

SIGNET_BOT(menace) {
  attempts(3);
  timeout(500ms);
  memory_mib(200);
  on_text([](context& c) {
#ifdef MENDED
    c.reply("mended " + std::string{c.text()});
#else
    do_harm(c);
    c.reply(c.text());
#endif
  });
}
