#include "actors/files/file_requests.hpp"

#include "actors/files/download.hpp"
#include "storage/views/files.hpp"

namespace signet {
namespace {

void begin_upload(file_service& service, const client_request& request) {
  const file_name name{request.who, request.id<digest>("begin"), request.number("size")};
  if (name.root.is_zero())
    throw json_fields::wrong_field{"begin"};
  service.begin(name, [request, id = name.id()](const result<upload_standing>& now) {
    now ? request.answer({{"file", id.hex()}, {"have", now->held}, {"stored", now->stored}})
        : request.refuse(now.error());
  });
}

void give_blocks(file_service& service, const storage::file_row& row, const client_request& request) {
  constexpr std::size_t line_bytes_max = 64;
  const auto first = static_cast<std::uint32_t>(request.number("first", row.name.blocks() - 1));
  const auto fit = (request.answer_bytes_max - std::min(request.answer_bytes_max, line_bytes_max)) / chunk_bytes;
  const auto count = static_cast<std::uint32_t>(std::clamp<std::uint64_t>(
      std::min(request.number("count"), fit), 1, std::min(piece_blocks_max, row.name.blocks() - first)));
  service.get(row, first, count, [request, count](const result<bytes>& blocks) {
    blocks ? request.answer({{"count", count}}, *blocks) : request.refuse(blocks.error());
  });
}

} // namespace

void attend_to_file(file_service& service, const file_service_handle& handle, const client_request& request) {
  if (request.has("limit"))
    return request.answer({{"limit", service.rules().file_bytes_max}});
  if (request.has("begin"))
    return begin_upload(service, request);
  if (request.has("put")) {
    const auto held = service.put(request.who, request.id<digest>("put"),
                                  static_cast<std::uint32_t>(request.number("first", UINT32_MAX)), request.data);
    return held ? request.answer({{"have", *held}}) : request.refuse(held.error());
  }
  const auto id = request.id<digest>(request.has("ticket") ? "ticket" : "get");
  const auto row = storage::find_file_for(service.ports().disk.read(), id, request.who);
  if (!row)
    return request.answer(ec::not_found);
  if (!request.has("ticket"))
    return give_blocks(service, *row, request);
  const std::string type{request.has("type") ? json_fields::text(request.fields, "type") : ""};
  const std::string name{request.has("name") ? json_fields::text(request.fields, "name") : ""};
  request.answer({{"path", path_of(handle, {id, request.who, request.device,
                                            service.ports().clock.steady() + ticket_ttl_ms, type, name})},
                  {"life_ms", ticket_ttl_ms}});
}

} // namespace signet
