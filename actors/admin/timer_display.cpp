#include "actors/admin/timer_display.hpp"

#include "actors/bots/records/delayed_tells.hpp"
#include "invocation_rules.hpp"
#include "messages/util/typed_values.hpp"
#include "storage/views/actors.hpp"

namespace signet {
namespace {

constexpr std::size_t timers_shown_max = 100;

std::string rule_text(const bots::recurrence& rule) {
  if (!rule.cron.empty())
    return "cron " + rule.cron + " in " + (rule.zone.empty() ? "UTC" : rule.zone);
  const bool is_in_seconds = rule.every_ms % 1'000 == 0 && rule.every_ms / 1'000 <= UINT32_MAX;
  return "every " + (is_in_seconds ? span_text(static_cast<std::uint32_t>(rule.every_ms / 1'000))
                                   : std::to_string(rule.every_ms) + " ms");
}

admin::bots::timer describe_timer(const timer_name& name, wall_ms due, const row_scan& rows) {
  admin::bots::timer out{.name = shown_timer_name(name), .due_ms = value(due)};
  if (name.is<timers::delayed_tell>()) {
    if (const auto mail = find_parked_tell(name, rows).mail; !mail.actor.empty()) // otherwise it was erased
      out.from = (mail.bot.empty() ? "" : mail.bot + "/") + mail.actor;
  } else if (const auto origin = find_timer_origin(name, due, rows); origin && origin->repeat) {
    out.repeats = rule_text(*origin->repeat);
  }
  return out;
}

} // namespace

std::string shown_timer_name(const timer_name& name) {
  if (!name.is_of_node())
    return name.stored();
  if (name.is<timers::question_timeout>())
    return "signet:ask";
  if (name.is<timers::cancellation>())
    return "signet:cancel";
  if (name.is<timers::delayed_tell>())
    return "signet:tell";
  return name.is_of_step() ? "signet:step" : std::string{bots::call_timer};
}

void add_timers(const storage::read_txn& txn, const permalink& bot, const permalink& user,
                admin::bots::conversation_state& to) {
  const row_scan rows = [&](const std::string& from, const auto& visit) {
    storage::scan_actor_rows(txn, {bot, user, from}, visit);
  };
  std::size_t tells = 0, others = 0;
  storage::scan<storage::table::bot_timer_names>(
      txn, storage::encode_key(storage::bot_user_key{bot, user}), [&](const auto& key, const storage::due_row& timer) {
        if (key.bot != bot || key.user != user)
          return false;
        const timer_name name{key.name};
        if (name.is<timers::wait_deadline>() && timer.due == bots::no_deadline)
          return true;
        if (++(name.is<timers::delayed_tell>() ? tells : others) <= timers_shown_max)
          to.timers.push_back(describe_timer(name, timer.due, rows));
        return others <= timers_shown_max;
      });
  if (std::max(tells, others) > timers_shown_max)
    to.truncated.emplace_back("timers");
}

} // namespace signet
