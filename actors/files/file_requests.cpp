#include "actors/files/file_requests.hpp"

#include "actors/files/download.hpp"
#include "storage/views/files.hpp"

namespace signet {
namespace {

void begin_upload(file_keeper& keeper, const question& asked) {
  const file_name name{asked.who, asked.id<digest>("begin"), asked.number("size")};
  if (name.root.is_zero())
    throw json_fields::wrong_field{"begin"};
  keeper.begin(name, [asked, id = name.id()](const result<upload_standing>& now) {
    now ? asked.answer({{"file", id.hex()}, {"have", now->held}, {"stored", now->stored}}) : asked.refuse(now.error());
  });
}

void give_blocks(file_keeper& keeper, const storage::file_row& row, const question& asked) {
  constexpr std::size_t line_bytes_max = 64;
  const auto first = static_cast<std::uint32_t>(asked.number("first", row.name.blocks() - 1));
  const auto fit = (asked.answer_bytes_max - std::min(asked.answer_bytes_max, line_bytes_max)) / chunk_bytes;
  const auto count = static_cast<std::uint32_t>(std::clamp<std::uint64_t>(
      std::min(asked.number("count"), fit), 1, std::min(piece_blocks_max, row.name.blocks() - first)));
  keeper.get(row, first, count, [asked, count](const result<bytes>& blocks) {
    blocks ? asked.answer({{"count", count}}, *blocks) : asked.refuse(blocks.error());
  });
}

} // namespace

void attend_to_file(file_keeper& keeper, const file_door& door, const question& asked) {
  if (asked.has("limit"))
    return asked.answer({{"limit", keeper.rules().file_bytes_max}});
  if (asked.has("begin"))
    return begin_upload(keeper, asked);
  if (asked.has("put")) {
    const auto held = keeper.put(asked.who, asked.id<digest>("put"),
                                 static_cast<std::uint32_t>(asked.number("first", UINT32_MAX)), asked.data);
    return held ? asked.answer({{"have", *held}}) : asked.refuse(held.error());
  }
  const auto id = asked.id<digest>(asked.has("ticket") ? "ticket" : "get");
  const auto row = storage::find_file_for(keeper.ports().disk.read(), id, asked.who);
  if (!row)
    return asked.answer(ec::not_found);
  if (!asked.has("ticket"))
    return give_blocks(keeper, *row, asked);
  const std::string type{asked.has("type") ? json_fields::text(asked.fields, "type") : ""};
  asked.answer(
      {{"path", path_of(door, {id, asked.who, asked.device, keeper.ports().clock.steady() + ticket_life_ms, type})},
       {"life_ms", ticket_life_ms}});
}

} // namespace signet
