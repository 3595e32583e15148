#include "actors/session/reader_requests.hpp"

#include "storage/views/readers.hpp"

namespace signet {
namespace {

question::json show_reader(const storage::read_txn& txn, const permalink& who) {
  question::json out{{"who", who.hex()},
                     {"versions", question::json::array()},
                     {"records", question::json::array()},
                     {"bot", storage::find_bot(txn, who).has_value()}};
  for (const auto& version : storage::read_identity_chain(txn, who).versions)
    out["versions"].push_back(to_base64url(version));
  for (const auto& record : storage::read_readers(txn, who))
    out["records"].push_back(to_base64url(encode(record)));
  return out;
}

} // namespace

question::json show_readers(const storage::read_txn& txn, const question& asked) {
  question::json out{{"index", value(storage::read_applied(txn).index)},
                     {"inbox_end", value(storage::read_inbox_head(txn, asked.who))}};
  if (asked.has("since")) {
    const auto changed = storage::readers_changed(txn, log_index{asked.number("since")});
    out["changed"] = changed ? question::json(*changed) : question::json("all");
  }
  if (const auto bot =
          asked.has("bot") ? storage::find_bot_named(txn, json_fields::text(asked.fields, "bot")) : std::nullopt)
    out["bot"] = bot->hex();
  for (const auto& to : asked.people("lanes")) {
    const auto lane = storage::read_lane(txn, {asked.device, to});
    out["lanes"].push_back({{"n", value(lane.n)}, {"link", lane.link.hex()}});
  }
  auto size = out.dump().size() + 64;
  for (const auto& who : asked.people("people")) {
    auto one = show_reader(txn, who);
    size += one.dump().size() + 1;
    if (size > asked.answer_bytes_max && out.contains("people"))
      break;
    out["people"].push_back(std::move(one));
  }
  return out;
}

} // namespace signet
