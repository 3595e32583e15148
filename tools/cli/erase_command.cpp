// signet erase: a person lets one message go, or an inbox.

#include "clients/cpp/unsent.hpp"
#include "messages/entries/forgetting.hpp"
#include "messages/envelope/canonical.hpp"
#include "messages/schema/session.capnp.h"
#include "tools/cli/messages.hpp"

#include <iostream>
#include <nlohmann/json.hpp>

namespace signet::cli {
namespace {

error erasure_refused(const std::string& reason) {
  if (reason == name(ec::acknowledged))
    return {ec::acknowledged, "ask its recipient to erase it: the same command with --ask WHO and --link"};
  if (reason == name(ec::not_found))
    return {ec::not_found, "no such message of yours at this index; where several stand there, add --link, as send and "
                           "inbox print it with --json"};
  return {ec::unknown_outcome, "the node says " + reason + "; try again later"};
}

} // namespace

int erase(const message_flags& flags, const common_flags& common) {
  const auto which = link::parse(flags.reply_to);
  if ((!flags.whole_inbox && flags.index == 0) || (!which && !flags.reply_to.empty()))
    return report(
        {ec::configuration,
         "name a message with --index N, and --link with 64 hexadecimal digits if you have it; or say --inbox"},
        common);
  if (!flags.to.empty()) {
    auto plea = flags;
    plea.type = erase_type;
    plea.text = std::to_string(flags.index);
    return send(plea, common);
  }
  outer_builder<schema::SessionRequest> request;
  if (flags.whole_inbox) {
    request.root().setEmptyInbox(flags.up_to);
  } else {
    request.root().initErase().setIndex(flags.index);
    if (which)
      request.root().getErase().setLink(data_of(which->view()));
  }
  const auto where = home::find(common.home);
  const auto own = where.load(flags.as);
  const auto node =
      own.and_then([&](const own_identity& who) { return client::connect(where, who, options_from(flags, common)); });
  const auto acked = node.and_then([&](const auto& to) { return to->publish("signet/v1/session", request.finish()); });
  if (!acked)
    return report(acked.error(), common);
  (*node)->leave();
  if (acked->code != mqtt::reason_code::success)
    return report(erasure_refused(acked->reason), common);
  if (const auto noted = flags.whole_inbox ? status{} : note_unsent(*own, which, log_index{flags.index}); !noted)
    return report({noted.error().code, "the message is erased, but this home could send it again after a restore: " +
                                           noted.error().context},
                  common);
  common.json ? print({{"erased", flags.whole_inbox ? "inbox" : "message"}}) : void(std::cout << "erased\n");
  return exit_good;
}

} // namespace signet::cli
