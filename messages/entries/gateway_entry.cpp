#include "messages/entries/entry_builder.hpp"
#include "messages/entries/entry_kinds.hpp"

namespace signet {

bytes gateway_changed_entry(const gateway_change& what) {
  return entry_builder::build(0, [&](auto& entry) {
    auto out = entry.initGatewayChanged();
    out.setKey(entry_builder::octets(what.key.view()));
    out.setIsAuthorized(what.is_authorized);
  });
}

} // namespace signet
