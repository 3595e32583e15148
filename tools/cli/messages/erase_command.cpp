// signet erase: erases one message, or empties an inbox.

#include "clients/cpp/erasure.hpp"
#include "clients/cpp/unsent.hpp"
#include "messages/entries/retention_command.hpp"
#include "tools/cli/messages/messages.hpp"

#include <iostream>
#include <nlohmann/json.hpp>

namespace signet::cli {
namespace {

error with_erasure_advice(const error& problem) {
  if (problem.code == ec::acknowledged)
    return {ec::acknowledged, "to ask its recipient to erase it, repeat this command with --ask WHO and --link"};
  if (problem.code == ec::not_found)
    return {ec::not_found,
            "no such message of yours at this index; if the entry holds several, add --link, as send and "
            "inbox print it with --json"};
  return problem;
}

} // namespace

int erase(const message_flags& flags, const common_flags& common) {
  const auto which = link::parse(flags.reply_to);
  if ((!flags.whole_inbox && flags.index == 0) || (!which && !flags.reply_to.empty()))
    return report(
        {ec::configuration,
         "name a message with --index N, and --link with 64 hexadecimal digits if you have it; or use --inbox"},
        common);
  if (!flags.to.empty()) {
    auto request = flags;
    request.type = erase_type;
    request.text = std::to_string(flags.index);
    return send(request, common);
  }
  const auto where = home::find(common.home);
  const auto own = where.load(flags.as);
  const auto node =
      own.and_then([&](const own_identity& who) { return client::connect(where, who, options_from(flags, common)); });
  if (!node)
    return report(node.error(), common);
  const auto erased = flags.whole_inbox ? empty_inbox(**node, inbox_position{flags.up_to})
                                        : erase_message(**node, log_index{flags.index}, which);
  (*node)->leave();
  if (!erased)
    return report(with_erasure_advice(erased.error()), common);
  if (const auto noted = flags.whole_inbox ? status{} : note_unsent(*own, which, log_index{flags.index}); !noted)
    return report(fail(noted.error(), "the message is erased, but this home could send it again after a restore: " +
                                          noted.error().context)
                      .error(),
                  common);
  if (*erased == erasure_outcome::pruned)
    std::cerr << "signet: warning: the nodes had already deleted this message, and no longer know whether it was read. "
                 "If you sent it, ask its recipient to erase it by adding --link LINK --ask WHO\n";
  common.json ? print({{"erased", flags.whole_inbox ? "inbox" : "message"}}) : void(std::cout << "erased\n");
  return exit_good;
}

} // namespace signet::cli
