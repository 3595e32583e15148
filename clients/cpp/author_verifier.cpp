#include "clients/cpp/author_verifier.hpp"

#include <thread>

namespace signet::client_core {

authorship author_verifier::verify(const delivered_message& message) {
  const auto& author = message.header.author;
  auto [found, is_new] = known_.try_emplace(author);
  if (is_new || (node_ && !found->second.contains(message.signer))) // the author may have added a device
    found->second = fetch_keys(author);
  if (found->second.empty())
    return authorship::unknown_author;
  return found->second.contains(message.signer) ? authorship::verified : authorship::foreign_key;
}

std::set<public_key> author_verifier::fetch_keys(const permalink& who) {
  constexpr int tries_when_busy = 50;
  for (int i = 0; node_ && i < tries_when_busy; ++i) {
    const auto answer = node_->lookup(who);
    last_lookup_ = answer.map([](const client::identity_answer&) {});
    if (answer && answer->code == "ok")
      (void)where_.save_contact(who, answer->versions);
    if (!answer || (answer->code != "rate_limited" && answer->code != "overloaded"))
      break;
    last_lookup_ = fail(ec::overloaded, "the node is too busy to look up " + who.hex());
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
  }
  std::set<public_key> out;
  if (const auto chain = where_.load_chain(who))
    for (const auto& version : *chain)
      for (const auto& key : version.keys())
        if (key.purpose == key_purpose::sign)
          out.insert(key.key);
  return out;
}

} // namespace signet::client_core
