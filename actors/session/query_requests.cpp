// Handles the topic `query` (docs/protocol.md, 21). The work is done by the query service in actors/bots.

#include "actors/requests/bot_query.hpp"
#include "actors/session/request_context.hpp"
#include "messages/entries/subjects.hpp"
#include "storage/views/erased.hpp"
#include "storage/views/roster.hpp"

namespace signet {
namespace {

constexpr std::size_t query_cost = 2;

/// Why a handler has failed is for the operator, because it may quote the bot's data.
void answer_query(const client_request& request, const query_outcome& outcome) {
  switch (outcome.how) {
    case query_outcome::kind::answered: return request.answer({{"type", outcome.type}, {"text", outcome.text}});
    case query_outcome::kind::refused: return request.answer({{"refusal", outcome.text}});
    case query_outcome::kind::failed: return request.answer({{"failed", true}});
    case query_outcome::kind::unknown: return request.refuse({ec::not_found, outcome.text});
    case query_outcome::kind::denied: return request.refuse({ec::not_authorized, outcome.text});
    case query_outcome::kind::unavailable: return request.answer(ec::overloaded);
  }
}

} // namespace

void handle_query_request(request_context& context, const client_request& request) {
  const auto text_or = [&](const char* field, std::string_view usual) {
    return std::string{request.has(field) ? json_fields::text(request.fields, field) : usual};
  };
  bot_query query{.bot = request.id<permalink>("bot"),
                  .actor = text_or("actor", actor_of_user(request.who)),
                  .name = std::string{json_fields::text(request.fields, "name")},
                  .asker = request.who,
                  .text = text_or("text", ""),
                  .is_from_client = true};
  if (request.has("subject")) {
    const auto subject = subject_id(request.who, json_fields::text(request.fields, "subject"));
    if (!subject)
      throw json_fields::wrong_field{"subject"};
    query.subject = *subject;
  }
  if (!context.admit(context.lookups, request, query_cost))
    return;
  // The session of such an identity is about to be closed.
  if (const auto txn = context.services.disk->read();
      storage::is_erased(txn, request.who) || storage::read_person(txn, request.who).banned)
    return request.answer(ec::banned);
  if (!context.services.queries)
    return request.answer(ec::overloaded);
  context.services.queries->ask(std::move(query),
                                [request](const query_outcome& outcome) { answer_query(request, outcome); });
}

} // namespace signet
