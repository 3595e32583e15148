#include "clients/cpp/author_verifier.hpp"

namespace signet::client_core {

authorship author_verifier::verify(const delivered_message& message) {
  const auto& author = message.header.author;
  auto [found, is_new] = known_.try_emplace(author);
  auto& known = found->second;
  const bool must_fetch = is_new || (node_ && !known.sign_keys.contains(message.signer)); // it may have added a device
  if (must_fetch)
    fetch_chain(author);
  if (must_fetch || (up_to_date_.insert(author).second && where_.has_version(author, known.chain.size() + 1)))
    known = load_author(author);
  if (known.sign_keys.empty())
    return authorship::unknown_author;
  return known.sign_keys.contains(message.signer) ? authorship::verified : authorship::foreign_key;
}

device_status author_verifier::status_of_signer(const delivered_message& message) {
  const auto& header = message.header;
  auto& known = known_.at(header.author);
  if (!known.removed_keys.contains(message.signer))
    return device_status::not_removed;
  const std::pair lane{message.signer, header.recipient};
  if (!known.cutoffs.contains(lane))
    known.cutoffs.try_emplace(lane, known.chain, message.signer, load_reader(header.recipient));
  return known.cutoffs.at(lane).excludes(header.n, message.link) ? device_status::excluded : device_status::removed;
}

void author_verifier::fetch_chain(const permalink& who) {
  constexpr int tries_when_busy = 50;
  for (int i = 0; node_ && i < tries_when_busy; ++i) {
    const auto answer = node_->lookup(who);
    last_lookup_ = answer.transform([](const client::identity_answer&) {});
    if (answer && answer->code == "ok")
      (void)where_.save_contact(who, answer->versions);
    if (!answer || (answer->code != "rate_limited" && answer->code != "overloaded"))
      break;
    last_lookup_ = fail(ec::overloaded, "the node is too busy to look up " + who.hex());
    pause_for(std::chrono::milliseconds(100));
  }
}

author_verifier::known_author author_verifier::load_author(const permalink& who) const {
  known_author out;
  auto chain = where_.load_chain(who);
  if (!chain)
    return out;
  out.chain = std::move(*chain);
  for (const auto& version : out.chain)
    for (const auto& key : version.keys())
      if (key.purpose == key_purpose::sign)
        out.sign_keys.insert(key.key);
  out.removed_keys = out.sign_keys;
  for (const auto& device : out.chain.back().devices())
    out.removed_keys.erase(device);
  return out;
}

/// With the keys of all versions, because the recipient may have rotated its keys since the removal.
cutoff_reader author_verifier::load_reader(const permalink& who) const {
  cutoff_reader out{who};
  for (const auto& name : where_.names()) {
    const auto own = where_.load(name);
    if (!own || own->who() != who)
      continue;
    out.has_all_keys = true;
    for (const auto& version : own->versions) {
      auto key = where_.load_key(*own, version, key_purpose::sign);
      out.has_all_keys = out.has_all_keys && key && version.devices().size() == 1;
      if (key)
        out.keys.push_back(std::move(*key));
    }
  }
  return out;
}

} // namespace signet::client_core
