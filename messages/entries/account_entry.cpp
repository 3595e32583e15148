#include "messages/entries/entry_builder.hpp"
#include "messages/entries/entry_kinds.hpp"

namespace signet {

bytes account_saved_entry(const account_content& what) {
  return entry_builder::build(256, [&](auto& entry) {
    auto out = entry.initAccountSaved();
    out.setWho(entry_builder::octets(what.who.view()));
    out.setDeviceKey(entry_builder::octets(what.device.view()));
    out.setFile(entry_builder::octets(what.file.view()));
    out.setRevision(what.revision);
    out.setReplaces(what.replaces);
    out.setIdentityVersion(what.identity_version);
  });
}

} // namespace signet
