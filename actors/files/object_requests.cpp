#include "actors/files/object_requests.hpp"

#include "messages/envelope/delivery.hpp"
#include "storage/views/attachments.hpp"

namespace signet {

void attend_to_object(const storage::read_txn& txn, const client_request& request) {
  const auto object = request.id<permalink>("permalink");
  const auto up_to =
      request.has("up_to") ? static_cast<std::uint32_t>(request.number("up_to", UINT32_MAX)) : UINT32_MAX;
  if (request.has("index") && request.number("index") > value(storage::read_applied(txn).index))
    return request.answer(ec::behind);
  const auto found = storage::find_version_for(txn, object, request.who, up_to);
  if (!found)
    return request.answer(ec::not_found);
  const auto loaded = storage::load_batch(txn, found->message.index);
  if (loaded.batch.is_gone(found->message.ordinal)) // a node that catches up meets redacted records before their time
    return request.answer(ec::behind);
  delivery_builder message{delivery_bytes_max};
  if (!message.add(inbox_position{1}, found->message.index, loaded.batch, found->message.ordinal))
    return request.answer(ec::too_large);
  const auto newest = storage::get<storage::table::objects>(txn, {found->what}).value_or(storage::object_row{});
  request.answer({{"version", found->version}, {"newest", newest.version}, {"newest_link", newest.own.hex()}},
                 message.finish());
}

} // namespace signet
