// What others say of files: a card, a name, a range, blocks.
#include "actors/bridge/websocket.hpp"
#include "clients/cpp/attachment_metadata.hpp"
#include "net/download_rules.hpp"

#include <algorithm>
#include <cstdlib>

using namespace signet;

namespace {

void require(bool condition) {
  if (!condition)
    std::abort();
}

/// Of a true file only its own blocks pass, wherever `change` is laid over them.
void check_blocks(bytes_view change) {
  static const auto tree =
      *file_tree::make({}, chunk_bytes + 5, [](std::uint32_t chunk) { return bytes(chunk == 0 ? chunk_bytes : 5); });
  const auto whole = *tree.read(0, tree.name().blocks());
  auto blocks = whole;
  const auto at = read_u32(change.data()) % whole.size();
  blocks.resize(std::max(at + change.size() - 4, change[0] % 2 == 0 ? whole.size() : 0));
  std::copy(change.begin() + 4, change.end(), blocks.begin() + static_cast<std::ptrdiff_t>(at));
  const auto passed = block_checker{tree.name()}.check(
      0, blocks, [](std::uint32_t block, bytes_view content) { require(to_bytes(content) == *tree.read(block, 1)); });
  require(passed ? as_text(whole).starts_with(as_text(blocks)) : blocks != whole);
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const bytes_view input{data, size};
  if (const auto card = client_core::parse_attachment_metadata(input)) {
    require(client_core::parse_attachment_metadata(as_bytes(to_json_text(*card))).value().stored() == card->stored());
    const auto name = safe_file_name(card->name);
    require(!name.empty() && name.size() < 240 && name[0] != '.' && name[0] != '-' &&
            name.find_first_of(std::string{'/', '\n', '\0'}) == std::string::npos);
  }
  if (const auto request = websocket::read_plain_request(input)) {
    const auto plan = plan_download(*request, "\"tag\"", size);
    require(plan.first <= plan.end && plan.end <= size);
    require(request->target.ends_with(origin_form(request->target)));
  }
  for (const auto& header : {content_type_for(as_text(input)), content_disposition_for(as_text(input))})
    require(std::ranges::all_of(header, [](char c) { return c >= ' ' && c <= '~'; }));
  if (size >= 4)
    check_blocks(input);
  return 0;
}
