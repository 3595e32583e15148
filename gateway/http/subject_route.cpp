// DELETE /v1/subjects/{name}
#include "gateway/http/actor_call.hpp"
#include "gateway/store/subject_copies.hpp"
#include "messages/entries/subjects.hpp"

namespace signet::gateway {

status erase_subject(const exchange& at, const std::string& name) {
  const auto& account = *at.user.config;
  const auto owner = permalink::parse(account.settings.permalink).value();
  const auto subject = at.request.allow_parameters({}).and_then([&] { return subject_id(owner, name); });
  if (!subject)
    return std::unexpected(subject.error());
  return at.shared.lookups.erase_subject(account, name).transform_error(lookup_failure).transform([&] {
    at.shared.disk->write_and_wait(
        [&](storage::write_txn& txn) { erase_subject_copies(txn, account.id, owner, {*subject}); });
    at.connection.respond(202, json_headers, nlohmann::json{{"subject", subject->hex()}}.dump() + "\n");
  });
}

} // namespace signet::gateway
