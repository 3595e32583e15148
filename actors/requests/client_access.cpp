#include "actors/requests/client_access.hpp"

#include "storage/tables/tables.hpp"

namespace signet {

std::string grant_of_client(std::string_view name, const permalink& who) {
  return std::string{client_grant}.append(name).append("=").append(who.hex());
}

status check_client_access(const storage::read_txn& txn, const permalink& bot, const bots::program_manifest& program,
                           const permalink& client, const bots::client_attempt& attempt) {
  const auto refusal = bots::check_client(program, attempt, [&](const std::string& name) {
    if (const auto who = permalink::parse(name))
      return *who == client;
    return storage::get<storage::table::bot_settings>(txn, {bot, grant_of_client(name, client)}).has_value();
  });
  if (!refusal)
    return {};
  return fail(refusal->is_closed ? ec::not_found : ec::not_authorized, refusal->sentence);
}

} // namespace signet
