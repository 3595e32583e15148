#include "gateway/core/acknowledgements.hpp"

#include "gateway/core/inbox_readers.hpp"

#include <ranges>

namespace signet::gateway {

early_acknowledgements::early_acknowledgements(account_context& context) : context_{context} {
  scan_prefix(context.shared.disk.read(), table::acknowledged, context.key({}), [&](const storage::row& each) {
    auto& readers = readers_[parse_message_id(as_text(each.key.subspan(account_id::size))).value()];
    for (row_reader fields{each.value}; !fields.rest().empty();)
      readers.emplace(as_text(fields.sized()));
    if (readers.empty()) // a row of 0.4.0
      readers.insert(every_reader);
  });
}

void early_acknowledgements::add(const message_id& id, const std::string& reader) {
  auto& readers = readers_[id];
  if (!readers.insert(reader).second)
    return;
  bytes row;
  for (const auto& each : readers)
    append_sized(row, as_bytes(each));
  context_.put(table::acknowledged, context_.key(as_bytes(id_text(id))), std::move(row));
}

std::set<std::string> early_acknowledgements::take(const message_id& id) {
  auto found = readers_.extract(id);
  if (!found)
    return {};
  context_.erase(table::acknowledged, context_.key(as_bytes(id_text(id))));
  return std::move(found.mapped());
}

std::vector<message_id> early_acknowledgements::ids() const {
  return readers_ | std::views::keys | std::ranges::to<std::vector>();
}

} // namespace signet::gateway
