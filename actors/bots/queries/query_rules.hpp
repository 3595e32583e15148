#pragma once
// The rules of read-only queries, without processes or threads: what a query reads, which results are valid, and how a
// handler's c.query becomes one.

#include "actors/requests/bot_query.hpp"
#include "actors/requests/bot_request.hpp"
#include "storage/lmdb/environment.hpp"

namespace signet {

template <class T>
using or_query_outcome = std::expected<T, query_outcome>;

/// The current release of the bot that a query names.
struct query_target {
  std::string bot_name;
  log_index release{};
  bots::program_manifest manifest;
};
/// Fails unless that release declares the query for this actor or conversation, and the asker may run it.
or_query_outcome<query_target> find_query_target(const storage::read_txn& txn, const bot_query& query);

/// The request for one run of the handler. `reads` are those that earlier runs have asked for; they are all read again,
/// so that the state and the rows are of one transaction. The caller adds the id, the time, the seed and the settings.
or_query_outcome<bots::turn_request> make_query_request(const storage::read_txn& txn, const bot_query& query,
                                                        std::span<const bots::rows_wanted> reads);
/// Nothing: the handler needs the rows of `result.read`, and must run again. `state` is that of the request.
std::optional<query_outcome> outcome_of_query(const bots::turn_result& result, const bots::state_value& state);

/// The query of a request whose URL begins with bots::query_url.
or_query_outcome<bot_query> query_of_request(const permalink& bot, const bots::http_request& request);
/// The answer to that request. `id` is that of its fetch_for_bot.
bot_fetched answer_of_query(std::uint64_t id, query_outcome outcome);

} // namespace signet
