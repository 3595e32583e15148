#include "actors/bots/scheduler/signals.hpp"

#include "actors/bots/records/delayed_tells.hpp"
#include "actors/bots/scheduler/cancellations.hpp"
#include "actors/bots/scheduler/client_requests.hpp"

namespace signet {
namespace {

class signal_search {
public:
  signal_search(scheduler_context& context, conversation_queue& queue, const permalink& user, signal_cursor& cursor)
      : context_{context}, queue_{queue}, user_{user}, cursor_{cursor} {}

  std::optional<bot_cause> in_mailbox(std::uint64_t invocation) {
    for (bool has_more = true; has_more;) {
      const auto places = context_.reads.mailbox(user_, cursor_.after, context_.rules.tasks_read);
      has_more = places.size() == context_.rules.tasks_read;
      for (const auto& place : places) {
        const bot_cause cause{.what = bot_cause::kind::mail, .timer = {}, .seal = {}, .mail = place};
        const auto content = context_.reads.content_of(user_, cause, false);
        if (matches(cause, std::get<bots::actor_mail>(content.what), place) &&
            !is_callback_of_other_invocation(content, invocation))
          return cause;
        cursor_.after = place;
        ++cursor_.skipped;
      }
    }
    return std::nullopt;
  }

  std::optional<bot_cause> among_delayed_tells() {
    std::optional<bot_cause> out;
    for (const auto& timer : context_.reads.timers_of(user_, context_.now.wall)) {
      if (!timer.name.is<timers::delayed_tell>() || (out && out->due <= timer.at))
        continue;
      const auto parked = find_parked_tell(timer.name, queue_.rows_of(user_));
      if (auto cause = cause_of_timer(timer.name, timer.at); matches(cause, parked.mail, parked.place))
        out = std::move(cause);
    }
    return out;
  }

private:
  bool matches(const bot_cause& cause, const bots::actor_mail& mail, const mail_place& place) {
    return cursor_.signals.include(mail, context_.now.wall) && !queue_.has_handled(user_, cause) &&
           !was_cancelled(queue_, user_, mail, place);
  }

  scheduler_context& context_;
  conversation_queue& queue_;
  const permalink& user_;
  signal_cursor& cursor_;
};

} // namespace

std::optional<bot_cause> find_signal(scheduler_context& context, conversation_queue& queue, const permalink& user,
                                     loaded_conversation& where) {
  const auto& signals = where.party.awaited.value().signals;
  if (signals.types.empty())
    return std::nullopt;
  auto& cursor = where.cursors.signal;
  if (cursor.signals != signals)
    cursor = {signals};
  signal_search search{context, queue, user, cursor};
  auto mail = search.in_mailbox(where.party.status.wait.id);
  auto delayed = search.among_delayed_tells();
  return delayed && (!mail || delayed->due < context.reads.arrival_of(*mail)) ? delayed : mail;
}

} // namespace signet
