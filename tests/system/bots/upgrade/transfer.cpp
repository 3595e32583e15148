// A transfer of two calls. The test builds it with the SDK of the previous release, and with CHECKS_FIRST as a later
// version.
#include <signet/bot.hpp>

SIGNET_BOT(cpp_bank) {
  on_text([](context& c) -> dialogue {
#ifdef CHECKS_FIRST
    co_await c.call("account", "a", "check");
#endif
    co_await c.call("account", "a", "debit");
    co_await c.call("account", "b", "credit");
    c.reply("done");
  });
  actor_kind("account").on_text([](context& c) { c.send(c.user(), c.text()); });
}
