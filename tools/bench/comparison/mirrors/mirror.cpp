// Replies with the text of each message.
#include <signet/bot.hpp>

SIGNET_BOT(mirror_cpp) {
  on_text([](context& c) { c.reply(c.text()); });
}
