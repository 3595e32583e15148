#include "group_members.hpp"

#include "invocation_rules.hpp"
#include "step_rules.hpp"
#include "turn_limits.hpp"

#include <charconv>

namespace signet::bots {
namespace {

using member_kind = wait_state::kind;

constexpr std::size_t calls_to_one_actor_max = 1'000, page_call_bytes = std::size_t{128} * 1024;
/// Each turn of a large group would otherwise write 4 KiB of names to the log.
constexpr std::size_t large_group_callees_max = 4;

} // namespace

group_members::group_members(const context::parts& turn, std::vector<wait_state*> members, bool is_race)
    : members_{std::move(members)} {
  std::map<std::string, std::size_t> calls_by_callee, steps_by_name;
  for (std::size_t index = 0; index < members_.size(); ++index) {
    auto& member = *members_[index];
    member.ends = turn.time_after(member.duration);
    by_deadline_.emplace(member.ends, index);
    if (member.what == member_kind::call) {
      const auto place = is_large() ? calls_by_callee[awaiting(member.call)]++ : index;
      if (place == calls_to_one_actor_max)
        throw_excess("a group has more than " + std::to_string(calls_to_one_actor_max) + " calls to one actor");
      member.call.call = turn.request.number + place * call_member_step + (is_race ? call_is_optional : 0);
      member.call.deadline = member.ends;
      calls_.emplace(std::pair{awaiting(member.call), member.call.call}, index);
      unsent_.insert(index);
    } else if (member.what == member_kind::step) {
      auto& step = *member.step;
      step.wanted.index = static_cast<std::uint32_t>(index);
      step.key = repetition_key(turn.request, std::string{step_sender} + std::to_string(steps_by_name[step.name]++) +
                                                  "/" + step.name);
      unstarted_steps_.push_back(index);
      ++steps_;
    } else if (member.what == member_kind::signal) {
      signals_[member.call.type].push_back(index);
    }
  }
}

wall_ms group_members::next_deadline() const {
  return by_deadline_.empty() ? no_deadline : by_deadline_.begin()->first;
}

std::string group_members::shape() const {
  std::string out;
  for (const auto* member : members_) {
    if (member->what == member_kind::step)
      out += " step " + member->step->name;
    else if (member->what == member_kind::signal)
      out += " signal " + member->call.type;
    else
      out += member->what == member_kind::call ? " call" : " sleep";
    if (is_large() && member->what == member_kind::call) // it is not in the mail of the first turn
      out += awaiting(member->call) + "\n" + member->call.type + plain_hash(as_text(member->call.body)).hex();
  }
  return out;
}

std::vector<actor_mail> group_members::send_calls() {
  std::vector<actor_mail> out;
  for (std::size_t size = 0;
       !unsent_.empty() && out.size() < turn_waits_max && (size < page_call_bytes || !is_large());) {
    size += out.emplace_back(members_[*unsent_.begin()]->call).body.size();
    open_calls_.insert(unsent_.extract(unsent_.begin()));
  }
  return out;
}

std::vector<step_wanted> group_members::start_steps() {
  std::vector<step_wanted> out;
  for (; !unstarted_steps_.empty() && running_steps_ < turn_waits_max; ++running_steps_) {
    out.push_back(members_[unstarted_steps_.front()]->step->wanted);
    unstarted_steps_.pop_front();
  }
  return out;
}

std::vector<actor_mail> group_members::cancel_calls() {
  std::vector<actor_mail> out;
  for (; !open_calls_.empty() && out.size() < turn_waits_max; open_calls_.erase(open_calls_.begin())) {
    const auto& call = members_[*open_calls_.begin()]->call;
    out.push_back(cancellation_to(call, call.call));
  }
  return out;
}

std::vector<std::string> group_members::callees() const {
  std::vector<std::string> out;
  for (auto next = open_calls_.begin();
       next != open_calls_.end() && (!is_large() || out.size() < large_group_callees_max); ++next)
    out.push_back(awaiting(members_[*next]->call));
  return out;
}

std::vector<std::string> group_members::signals() const {
  std::vector<std::string> out;
  for (const auto& [type, waiting] : signals_)
    if (!waiting.empty())
      out.push_back(type);
  return out;
}

std::optional<std::size_t> group_members::find_answered(const actor_mail& mail) {
  auto index = members_.size();
  if (mail.actor.starts_with(step_sender)) {
    std::from_chars(mail.actor.data() + step_sender.size(), mail.actor.data() + mail.actor.size(), index);
    --running_steps_;
  } else if (mail.actor == signal_sender && !signals_[mail.type].empty()) {
    index = signals_[mail.type].front();
    signals_[mail.type].pop_front();
  } else if (const auto found = calls_.find({awaiting(mail), mail.call}); found != calls_.end()) {
    index = found->second;
  }
  return index < members_.size() ? std::optional{index} : std::nullopt;
}

void group_members::take_answer(const actor_mail& mail, bool is_lone_call) {
  const auto index = is_lone_call ? 0 : find_answered(mail);
  // A callee that fails or is retried after its answer sends a second one, which does not count.
  if (!index || members_[*index]->answer != nullptr)
    return;
  members_[*index]->answer = &mail;
  settle(*index, mail.kind == mail_kind::answer && !mail.type.empty() ? wait_state::phase::succeeded
                                                                      : wait_state::phase::refused);
}

void group_members::take_deadline(wall_ms due) {
  while (!by_deadline_.empty() && next_deadline() <= due) {
    const auto index = by_deadline_.begin()->second;
    settle(index, members_[index]->what == member_kind::sleep ? wait_state::phase::succeeded : wait_state::phase::late);
  }
}

bool group_members::restart_failed_steps() {
  const auto before = unstarted_steps_.size();
  for (std::size_t index = 0; index < members_.size(); ++index)
    if (auto& member = *members_[index]; member.step && member.stands == wait_state::phase::refused) {
      member.stands = wait_state::phase::waiting;
      member.answer = nullptr;
      by_deadline_.emplace(member.ends, index);
      unstarted_steps_.push_back(index);
    }
  return unstarted_steps_.size() > before;
}

void group_members::settle(std::size_t index, wait_state::phase outcome) {
  members_[index]->stands = outcome;
  by_deadline_.erase({members_[index]->ends, index});
  unsent_.erase(index);
  open_calls_.erase(index);
}

} // namespace signet::bots
