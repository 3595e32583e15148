// Payloads of log records: as plain data, as a batch, and as JSON for `signet log`. The turns of a bot come back the same
// when they are written again.
#include "storage/inspection/describe.hpp"
#include "messages/entries/entry_reader.hpp"

#include <cstdlib>
#include <nlohmann/json.hpp>

using namespace signet;
using namespace signet::storage;

namespace {
void insist(bool holds) {
  if (!holds)
    std::abort();
}

void write_again(const committed_content& what) {
  const aligned_bytes copy{bot_committed_entry(what.bot, what.epoch, what.turns, what.batch)};
  const auto again = read_entry(copy.view());
  insist(again.has_value());
  insist(std::get<committed_content>(again->what).turns == what.turns);
}
} // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const bytes_view raw{data, size};
  const aligned_bytes copy{raw};
  const auto content = read_entry(copy.view());
  const auto described = describe_entry(raw, {true});
  insist(described.is_object() && described.contains("kind"));
  insist((described["kind"] == name(entry_kind::unreadable)) == !content.has_value());
  // The text is valid UTF-8: dump() throws otherwise, and nobody catches it here.
  insist(!described.dump().empty());
  if (const auto* committed = content ? std::get_if<committed_content>(&content->what) : nullptr)
    write_again(*committed);
  const auto loaded = load_batch(raw);
  insist(!loaded || (content && loaded->batch.size() >= 1 && loaded->batch.size() <= batch_messages_max));
  return 0;
}
