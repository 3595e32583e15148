#include "storage/retention/copy_search.hpp"

#include "messages/envelope/delivery.hpp"
#include "messages/util/json_input.hpp"
#include "storage/retention/copies.hpp"
#include "storage/retention/redaction_plan.hpp"
#include "storage/views/level.hpp"
#include "storage/views/pruned.hpp"
#include "storage/views/read.hpp"

#include <nlohmann/json.hpp>

namespace signet::storage {
namespace {

constexpr std::size_t searched_bytes_max = 8 << 20;
/// Without copies, progress is logged after so many records. A new leader searches at most so many again.
constexpr std::uint64_t unlogged_records_max = 100'000;

/// The bots whose records after `searched` may hold signed messages. A removal or a deployment deletes manifests, so a
/// bot is ruled out only if it was last deployed before those records.
std::set<permalink> bots_to_search(const read_txn& txn, log_index searched) {
  const auto wants_signatures = [](const release_found& release) {
    auto manifest = parse_json(release.row.manifest);
    return manifest.is_object() && manifest["wants_signatures"] == true;
  };
  std::set<permalink> out;
  for (const auto& each : read_bots(txn)) {
    const auto releases = read_releases(txn, each.bot);
    if (releases.empty() || releases.back().index > searched || std::ranges::any_of(releases, wants_signatures))
      out.insert(each.bot);
  }
  return out;
}

/// `text` begins with a Delivery in base64url, whose first eight bytes give its length.
std::optional<delivered_message> read_signed_message(std::string_view text) {
  const auto head = from_base64url(text.substr(0, 12));
  if (!head || head->size() < 8)
    return std::nullopt;
  const auto size = 8 + 8 * std::size_t{__builtin_bswap32(read_u32(head->data() + 4))};
  const auto characters = (4 * size + 2) / 3;
  const auto raw = characters <= text.size() ? from_base64url(text.substr(0, characters)) : std::nullopt;
  const auto items = raw ? open_delivery(*raw) : fail(ec::malformed);
  const auto* bundle = items && items->size() == 1 ? std::get_if<unverified_bundle>(&items->front()) : nullptr;
  auto messages = bundle ? verify_bundle(*bundle) : fail(ec::malformed);
  return messages && messages->size() == 1 ? std::optional{std::move(messages->front())} : std::nullopt;
}

/// Adds a copy like `where` for each message to `bot` that `content` holds.
void add_copies(bytes_view content, const permalink& bot, message_copy where, std::vector<message_copy>& out) {
  constexpr std::string_view start = "AAAAA",
                             alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
  auto rest = as_text(content);
  for (std::size_t at = 0; (at = rest.find(start)) != std::string_view::npos;) {
    rest.remove_prefix(at);
    const auto run = rest.substr(0, rest.find_first_not_of(alphabet));
    rest.remove_prefix(run.size());
    if (const auto message = read_signed_message(run); message && message->header.recipient == bot) {
      where.original = message->index;
      where.link = message->link;
      where.author = message->header.author;
      where.expires = message->header.expires;
      out.push_back(where);
    }
  }
}

std::vector<message_copy> find_copies_in(const past_record& record, const committed_content& entry) {
  std::vector<message_copy> out;
  if (const auto batch = batch_of(record.entry))
    each_header(*batch, [&](std::uint16_t leaf, const message_header& header) {
      add_copies(batch->body(leaf), entry.bot, {record.index, leaf, false, header.recipient == to_many}, out);
    });
  std::set<link> posted;
  for (const auto& each : out)
    if (each.is_post)
      posted.insert(each.link);
  each_actor_part(entry.turns, [&]<class Part>(std::uint16_t item, const bot_turn&, const Part& part) {
    if constexpr (std::is_same_v<Part, bot_mail>) {
      add_copies(part.content, entry.bot, {record.index, item, true}, out);
    } else {
      const auto first = out.size();
      add_copies(part.value.data, entry.bot, {record.index, item, true}, out);
      if (out.size() == first + 1 &&
          !is_key_of_node(part.key)) // a row of several messages is not deleted with one of them
        out.back().is_post = posted.contains(out.back().link);
    }
  });
  return out;
}

} // namespace

std::optional<found_copies> copy_search::step(const read_txn& txn) {
  const auto end = read_applied(txn).index, logged = read_copies_searched(txn);
  is_at_end_ = true;
  searched_ = std::max(searched_, logged);
  // Stored data: a log below level 3 cannot record what is found, so the search waits for the level.
  if (find_level(txn) < level_of_copies || searched_ >= end)
    return std::nullopt;
  const auto bots = bots_to_search(txn, searched_);
  if (bots.empty()) {
    searched_ = end;
    return std::nullopt;
  }
  found_copies out{searched_};
  for (std::size_t spent = 0; spent < searched_bytes_max && out.searched_up_to < end;) {
    const auto index = std::min(next_kept(txn, out.searched_up_to), end);
    const auto record = read_past(txn, index);
    spent += 1'024 + record.size_bytes;
    const auto* entry = std::get_if<committed_content>(&record.entry.what);
    for (const auto& copy :
         entry&& bots.contains(entry->bot) ? find_copies_in(record, *entry) : std::vector<message_copy>{}) {
      if (get<table::copies>(txn, {copy.index, copy.is_item, copy.place, copy.link}))
        continue;
      if (out.copies.size() == deletions_per_entry_max) { // the next entry names the rest of this record
        is_at_end_ = false;
        return out;
      }
      out.copies.push_back(copy);
    }
    out.searched_up_to = index;
  }
  is_at_end_ = out.searched_up_to == end;
  if (!out.copies.empty())
    return out;
  searched_ = out.searched_up_to;
  return value(searched_) - value(logged) >= unlogged_records_max ? std::optional{out} : std::nullopt;
}

} // namespace signet::storage
