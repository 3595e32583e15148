#pragma once
// Validation rules for actors, mail and requests.

#include "signet/turn.hpp"

#include <functional>

namespace signet::bots {

std::optional<std::string> find_excess_of_actors(const turn_result& result);

/// Whether this failed attempt is the last. `excused`: how many before it were outages.
bool is_last_attempt(const failure_rule& rule, const program_manifest& manifest, std::uint32_t attempt,
                     std::uint32_t excused);

/// An HTTP status that a handler never sees.
inline bool is_outage_status(long status) { return status == 429 || (status >= 502 && status <= 504); }
inline constexpr std::uint32_t redirects_max = 5;
/// The method of the request that follows this status. Nothing: it is no redirect that is followed (RFC 9110,
/// section 15.4).
std::optional<std::string> method_after_redirect(long status, const std::string& method);
/// Why a node refuses to send this; nothing: it sends it, if the host is granted.
std::optional<std::string> judge_request(const http_request& request);

/// Why a program with these kinds takes no such mail; nothing: it does. Null: there is no such bot.
std::optional<std::string> validate_mail_address(const actor_mail& mail, const std::vector<std::string>* kinds);

struct actor_address {
  std::string bot, actor;
  bool operator==(const actor_address&) const = default;
};
/// Whether a payload has the form that call_timer has with a call.
bool names_callee(std::string_view payload);
/// The sentence that lists the cycle, if this call of `result` would deadlock. `waits_for`: whose answers have yet to
/// be sent.
std::optional<std::string> find_cycle(const actor_address& self, const actor_mail& call, const turn_result& result,
                                      const std::function<std::vector<actor_address>(const actor_address&)>& waits_for);

/// Gathers the answer to one read, of rows that are offered in order.
class range_reader {
public:
  range_reader(const rows_wanted& wanted, const std::vector<row_range>& before);
  /// False: it has enough.
  bool take(table_row row);
  /// Adds it, or says which limit the turn has broken.
  std::optional<std::string> finish(std::vector<row_range>& into);

private:
  row_range range_;
  std::size_t max_, bytes_ = 0;
};

} // namespace signet::bots
