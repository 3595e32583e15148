// Tells a handler who has sent a signal, and answers them.
#include "context_parts.hpp"
#include "objects.hpp"
#include "turn_limits.hpp"

namespace signet::bots {
namespace {

const actor_mail& received_by(const wait_state& signal) {
  if (signal.answer == nullptr)
    throw error{"a signal has no sender before it has arrived"};
  return *signal.answer;
}

} // namespace

bool answer_signal(context::parts& turn, const actor_mail& signal, mail_kind kind, const parcel& what) {
  if (signal.from.call != 0) {
    turn.post({{.kind = kind,
                .bot = signal.from.bot,
                .actor = signal.from.actor,
                .call = signal.from.call,
                .about = signal.about,
                .type = what.type,
                .body = what.body,
                .personal = signal.personal}});
    return true;
  }
  if (signal.about.is_zero())
    return false;
  const std::string content_type{what.type == "text" ? "" : content_type_json};
  turn.result.messages.push_back({signal.about, what.type, content_type, what.body, {}, signal.reply_to});
  if (const auto excess = find_excess(turn.result)) {
    turn.result.messages.pop_back();
    throw_excess(*excess);
  }
  return true;
}

const permalink& wait_handle::user_of_signal() const { return received_by(of_->parts_.course.waits.at(number_)).about; }

std::string wait_handle::sender_of_signal() const {
  const auto& from = received_by(of_->parts_.course.waits.at(number_)).from;
  return from.bot.empty() ? from.actor : from.bot + "/" + from.actor;
}

void wait_handle::reply_to_signal(const parcel& what) const {
  need_no_step();
  auto& turn = of_->parts_;
  auto& wait = turn.course.waits.at(number_);
  const auto& signal = received_by(wait);
  if (signal.from.call != 0 && (wait.has_reply || &signal != std::get_if<actor_mail>(&turn.request.cause)))
    throw error{"this signal has had its answer, which is empty unless the handler replies before its next wait; to "
                "write to the person later, use c.send(signal.user(), …)"};
  wait.has_reply = true;
  if (!answer_signal(turn, signal, mail_kind::answer, what) && signal.personal)
    throw error{"no person is behind this signal"};
}

} // namespace signet::bots
