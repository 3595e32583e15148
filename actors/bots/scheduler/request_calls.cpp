#include "actors/bots/scheduler/request_calls.hpp"

#include "actors/bots/records/mail_content.hpp"
#include "actors/bots/scheduler/cancellations.hpp"
#include "actors/bots/scheduler/client_requests.hpp"

namespace signet {
namespace {

bool is_call_from(const bots::actor_mail& mail, const permalink& client) {
  return mail.kind == bots::mail_kind::call && is_call_of_client(mail.call) && mail.bot.empty() &&
         id_of_actor(mail.actor) == client;
}

std::optional<std::uint64_t> find_unwritten_call(const conversation_queue& queue, const permalink& client,
                                                 const permalink& actor, const link& request) {
  for (const auto& each : queue.ended())
    for (const auto& mail : each.turn.mail)
      if (each.turn.user == client && mail.head.what == mail_head::kind::call && is_call_of_client(mail.head.call) &&
          id_of_actor(mail.actor) == actor && decode_mail(mail.content).trace.origin == request)
        return mail.head.call;
  return std::nullopt;
}

std::optional<std::uint64_t> find_queued_call(bot_reads& reads, const permalink& client, const permalink& actor,
                                              const link& request) {
  constexpr std::size_t page_size = 256;
  for (auto page = reads.mailbox(actor, {}, page_size); !page.empty();
       page = reads.mailbox(actor, page.back(), page_size))
    for (const auto& place : page) {
      const auto content =
          reads.content_of(actor, {.what = bot_cause::kind::mail, .timer = {}, .seal = {}, .mail = place}, false);
      if (const auto& mail = std::get<bots::actor_mail>(content.what);
          content.trace.origin == request && is_call_from(mail, client))
        return mail.call;
    }
  return std::nullopt;
}

std::optional<std::uint64_t> find_suspended_call(scheduler_context& context, const permalink& client,
                                                 const permalink& actor, const link& request) {
  const auto party = context.reads.party(context.standing.id, actor);
  if (!party.work.suspended || party.status.wait.trace.origin != request)
    return std::nullopt;
  const auto origin = find_stored_origin(party.work.suspended->id, [&](const std::string& from, const auto& visit) {
    context.reads.rows(actor, from, visit);
  });
  return origin && is_call_from(origin->mail, client) ? std::optional{origin->mail.call} : std::nullopt;
}

std::optional<std::uint64_t> find_dead_call(scheduler_context& context, const permalink& client, const permalink& actor,
                                            const link& request) {
  for (const auto letter : context.reads.letters_of(actor)) {
    auto cause = context.reads.letter(letter).cause;
    cause.letter = letter;
    const bool is_of_mail_or_timer = cause.what == bot_cause::kind::mail || cause.what == bot_cause::kind::timer;
    if (!is_of_mail_or_timer || context.reads.content_of(actor, cause, false).letter.trace.origin != request)
      continue;
    if (const auto origin = find_origin_of_letter(context, actor, letter); origin && is_call_from(origin->mail, client))
      return origin->mail.call;
  }
  return std::nullopt;
}

} // namespace

std::optional<std::uint64_t> find_call_of_request(scheduler_context& context, const conversation_queue& queue,
                                                  const permalink& client, const permalink& actor,
                                                  const link& request) {
  // A call passes through these places in this order, so it is found even if it moves on during the search.
  if (const auto call = find_unwritten_call(queue, client, actor, request))
    return call;
  if (const auto call = find_queued_call(context.reads, client, actor, request))
    return call;
  if (const auto call = find_suspended_call(context, client, actor, request))
    return call;
  return find_dead_call(context, client, actor, request);
}

} // namespace signet
