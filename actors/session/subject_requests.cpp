// Handles the topic `subject`, by which an identity erases one of its subjects (docs/protocol.md, 22).
#include "actors/session/request_context.hpp"
#include "storage/views/erased.hpp"
#include "storage/views/pending_erasures.hpp"
#include "storage/views/subjects.hpp"

namespace signet {
namespace {

/// A bot learns the subject of a request only when it handles that.
bool has_unhandled_messages(const storage::read_txn& txn, const permalink& sender) {
  return std::ranges::any_of(storage::read_bots(txn), [&](const auto& each) {
    return txn
        .last_with_prefix(storage::table::bot_queue::ref, storage::encode_key(storage::bot_user_key{each.bot, sender}))
        .has_value();
  });
}

} // namespace

void handle_subject_request(request_context& context, const client_request& request) {
  const auto subject = subject_id(request.who, json_fields::text(request.fields, "erase"));
  if (!subject)
    throw json_fields::wrong_field{"erase"};
  if (!context.admit(context.lookups, request))
    return;
  const auto txn = context.services.disk->read();
  if (storage::is_erased(txn, *subject) || storage::is_being_erased(txn, *subject))
    return request.answer();
  if (!storage::is_subject(txn, *subject) && !has_unhandled_messages(txn, request.who))
    return request.refuse({ec::not_found, "no request of this identity has named this subject"});
  if (context.admit(context.subject_erasures, request))
    context.propose(retention_entry(erasure_of_subject(*subject)), request);
}

} // namespace signet
