#pragma once
// What a node and the world of tests must judge alike.

#include "signet/turn.hpp"

#include <functional>

namespace signet::bots {

std::optional<std::string> find_excess_of_actors(const turn_result& result);

/// Whether this failed attempt is the last. `excused`: how many before it were outages.
bool is_last_attempt(const failure_rule& rule, const program_manifest& manifest, std::uint32_t attempt, std::uint32_t excused);

/// Why a program with these kinds takes no such mail; nothing: it does. Null: there is no such bot.
std::optional<std::string> judge_address(const actor_mail& mail, const std::vector<std::string>* kinds);

struct actor_address {
  std::string bot, actor;
  bool operator==(const actor_address&) const = default;
};
/// Of the payload of call_timer.
actor_address read_callee(std::string_view payload, const std::string& own_bot);
/// The sentence that names the ring which a call in this result would close. `waits_for`: whose answer has yet to be sent.
std::optional<std::string> find_ring(const actor_address& self, const turn_result& result,
                                     const std::function<std::optional<actor_address>(const actor_address&)>& waits_for);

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
