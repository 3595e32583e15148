#include "messages/entries/entry_builder.hpp"
#include "messages/entries/entry_kinds.hpp"

namespace signet {

bytes push_changed_entry(const push_change& what) {
  return entry_builder::build(256 + what.secret.size(), [&](auto& entry) {
    auto out = entry.initPushChanged();
    out.setWho(entry_builder::octets(what.who.view()));
    out.setDeviceKey(entry_builder::octets(what.device.view()));
    out.setIsSubscribed(what.is_subscribed);
    out.setSecret(entry_builder::octets(what.secret));
    out.setOnlyIf(value(what.only_if));
  });
}

} // namespace signet
