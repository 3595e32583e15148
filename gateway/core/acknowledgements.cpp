#include "gateway/core/acknowledgements.hpp"

namespace signet::gateway {

stored_acknowledgements::stored_acknowledgements(account_context& context) : context_{context} {
  scan_prefix(context.shared.disk.read(), table::acknowledged, context.key({}), [&](const storage::row& each) {
    ids_.insert(parse_message_id(as_text(each.key.subspan(account_id::size))).value());
  });
}

void stored_acknowledgements::add(const message_id& id) {
  if (ids_.insert(id).second)
    context_.put(table::acknowledged, context_.key(as_bytes(id_text(id))), {});
}

void stored_acknowledgements::remove(const message_id& id) {
  if (ids_.erase(id) > 0)
    context_.erase(table::acknowledged, context_.key(as_bytes(id_text(id))));
}

} // namespace signet::gateway
