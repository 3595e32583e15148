#include "actors/bots/queries/query_rules.hpp"

#include "actor_rules.hpp"
#include "actors/bots/scheduler/actor_turns.hpp"
#include "actors/bots/scheduler/turn_judge.hpp"
#include "actors/requests/client_access.hpp"
#include "messages/entries/subjects.hpp"
#include "messages/envelope/canonical.hpp"
#include "signet/turn_json.hpp"
#include "storage/views/actors.hpp"
#include "storage/views/erased.hpp"
#include "storage/views/pending_erasures.hpp"
#include "storage/views/read.hpp"

#include <algorithm>

namespace signet {
namespace {

constexpr std::string_view conversation_prefix = "user/";
constexpr std::size_t quoted_name_bytes_max = 80;

auto no_such_query(std::string why) {
  return std::unexpected(query_outcome{query_outcome::kind::unknown, std::move(why)});
}

query_outcome query_failed(std::string why) { return {query_outcome::kind::failed, std::move(why)}; }

/// A tab separates the parts of a key.
bool is_one_line(std::string_view text, std::size_t size_bytes_max) {
  return is_clean_text(as_bytes(text), size_bytes_max) &&
         std::ranges::none_of(text, [](unsigned char c) { return (c < ' ' && c != '\t') || c == 0x7F; });
}

status check_asker(const storage::read_txn& txn, const bot_query& query, const bots::program_manifest& program) {
  if (!query.is_from_client || query.actor == actor_of_user(query.asker))
    return {};
  if (query.actor.starts_with(conversation_prefix))
    return fail(ec::not_authorized, "a client can query only its own conversation");
  return check_client_access(txn, query.bot, program, query.asker, {query.actor, query.name});
}

/// Empty: the result only reads.
std::string_view find_side_effect(const bots::turn_result& result, const bots::state_value& state) {
  const auto is_reply = [](const bots::actor_mail& mail) { return mail.answers() && !mail.cancels; };
  if (result.state && *result.state != state)
    return "changed the state";
  if (!result.rows.empty())
    return "changed a table";
  if (!result.messages.empty() || !result.seals.empty())
    return "sent or sealed a message";
  if (!std::ranges::all_of(result.mail, is_reply))
    return "told, called or cancelled an actor";
  if (!result.timers.empty())
    return "changed a timer";
  if (result.http || result.begin || !result.outside.empty())
    return "made a request or ran an effect";
  return result.journal ? "returned a journal" : "";
}

} // namespace

or_query_outcome<query_target> find_query_target(const storage::read_txn& txn, const bot_query& query) {
  const auto bot = storage::find_bot(txn, query.bot);
  const auto release = bot ? storage::find_release(txn, query.bot, bot->release) : std::nullopt;
  if (!release || value(bot->release) == 0)
    return no_such_query("there is no bot " + query.bot.hex());
  query_target out{bot->name, bot->release, bots::read_manifest(release->manifest)};
  const auto slash = query.actor.find('/');
  if (slash == std::string::npos || !is_one_line(query.actor, bots::key_bytes_max))
    return no_such_query("an actor is named KIND/KEY, on one line of at most " + std::to_string(bots::key_bytes_max) +
                         " bytes");
  const bool is_conversation = query.actor.starts_with(conversation_prefix);
  if (is_conversation && !permalink::parse(query.actor.substr(slash + 1)))
    return no_such_query("a conversation is named user/PERMALINK");
  const auto kind = query.actor.substr(0, slash);
  if (!is_conversation && std::ranges::count(out.manifest.actors, kind) == 0)
    return no_such_query("bot " + bot->name + " has no actors of the kind \"" + kind + "\"");
  if (query.name.find('/') != std::string::npos ||
      std::ranges::count(out.manifest.queries, is_conversation ? query.name : kind + "/" + query.name) == 0)
    return no_such_query("bot " + bot->name + " has no query \"" + clean(query.name, quoted_name_bytes_max) +
                         "\" for " + (is_conversation ? "conversations" : "the kind " + kind));
  if (const auto allowed = check_asker(txn, query, out.manifest); !allowed)
    return std::unexpected(query_outcome{allowed.error().code == ec::not_found ? query_outcome::kind::unknown
                                                                               : query_outcome::kind::denied,
                                         allowed.error().context});
  return out;
}

or_query_outcome<bots::turn_request> make_query_request(const storage::read_txn& txn, const bot_query& query,
                                                        std::span<const bots::rows_wanted> reads) {
  if (query.text.size() > bots::mail_bytes_max)
    return std::unexpected(query_failed("its text has more than " + std::to_string(bots::mail_bytes_max) + " bytes"));
  // Without its subject, a handler could take the query for that of an operator.
  if (!query.subject.is_zero() &&
      (storage::is_erased(txn, query.subject) || storage::is_being_erased(txn, query.subject)))
    return std::unexpected(query_outcome{query_outcome::kind::refused, std::string{erased_subject_sentence}});
  bots::turn_request out;
  out.bot = query.bot;
  out.user = id_of_actor(query.actor);
  out.contract = bots::contract_of_journals;
  out.actor = query.actor.starts_with(conversation_prefix) ? "" : query.actor;
  out.query = query.name;
  const auto& person = query.subject.is_zero() ? query.asker : query.subject;
  out.cause = bots::actor_mail{.kind = bots::mail_kind::call,
                               .about = storage::is_erased(txn, person) ? permalink{} : person,
                               .type = "text",
                               .body = to_bytes(as_bytes(query.text))};
  if (auto memory = storage::find_bot_memory(txn, query.bot, out.user))
    out.state = {memory->json, std::move(memory->data)};
  for (const auto& wanted : reads) {
    bots::range_reader range{wanted, out.rows};
    storage::scan_actor_rows(txn, {query.bot, out.user, wanted.from}, [&](bot_row_change row) {
      return is_key_of_node(row.key) ? row.key < wanted.before : range.take(seen_row(std::move(row)));
    });
    if (auto excess = range.finish(out.rows))
      return std::unexpected(query_failed(std::move(*excess)));
  }
  return out;
}

std::optional<query_outcome> outcome_of_query(const bots::turn_result& result, const bots::state_value& state) {
  if (result.error)
    return query_failed(clean(*result.error, bots::error_bytes_max));
  if (result.read) {
    bots::turn_result only_read;
    only_read.read = result.read;
    const auto wrong = bots::find_excess_of_actors(only_read);
    return wrong ? std::optional{query_failed(*wrong)} : std::nullopt;
  }
  if (const auto effect = find_side_effect(result, state); !effect.empty())
    return query_failed("a query is read-only, but its handler " + std::string{effect});
  if (result.mail.size() != 1)
    return query_failed("its result must have exactly one mail, of the kind answer or refusal");
  const auto& reply = result.mail.front();
  if (!is_clean_text(reply.body, bots::mail_bytes_max))
    return query_failed("its reply is not UTF-8 text of at most " + std::to_string(bots::mail_bytes_max) + " bytes");
  if (reply.type.empty() || !is_one_line(reply.type, bots::message_type_bytes_max))
    return query_failed("the type of its reply is not a name");
  if (reply.kind == bots::mail_kind::refusal)
    return query_outcome{query_outcome::kind::refused, std::string{as_text(reply.body)}};
  return query_outcome{query_outcome::kind::answered, std::string{as_text(reply.body)}, reply.type};
}

or_query_outcome<bot_query> query_of_request(const permalink& bot, const bots::http_request& request) {
  const auto header = [&](std::string_view name) {
    const auto found = request.headers.find(name);
    return found == request.headers.end() ? std::string{} : found->second;
  };
  auto actor = request.url.substr(bots::query_url.size());
  if (actor.starts_with(conversation_prefix))
    return no_such_query("a handler can query actors, but not conversations");
  const auto asker = header("about").empty() ? permalink{} : permalink::parse(header("about"));
  if (!asker)
    return no_such_query("the header \"about\" is not a permalink");
  return bot_query{
      .bot = bot, .actor = std::move(actor), .name = header("name"), .asker = *asker, .text = request.body};
}

bot_fetched answer_of_query(std::uint64_t id, query_outcome outcome) {
  using kind = query_outcome::kind;
  switch (outcome.how) {
    case kind::answered:
      return {id, bot_fetched::kind::answered,
              bots::to_answer({200, std::move(outcome.text), {{"type", std::move(outcome.type)}}})};
    case kind::refused: return {id, bot_fetched::kind::answered, bots::to_answer({400, std::move(outcome.text)})};
    case kind::unavailable: return {id, bot_fetched::kind::away, std::move(outcome.text)};
    case kind::unknown:
    case kind::denied:
    case kind::failed: break;
  }
  return {id, bot_fetched::kind::refused, "a query has failed: " + outcome.text};
}

} // namespace signet
