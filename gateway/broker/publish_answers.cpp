#include "gateway/broker/publish_answers.hpp"

#include "gateway/runtime/monitoring.hpp"

namespace signet::gateway {

mqtt::reason_code reason_code_for(ec code) {
  switch (code) {
    case ec::not_authorized:
    case ec::banned:
    case ec::not_invited: return mqtt::reason_code::not_authorized;
    case ec::malformed:
    case ec::unknown_identity: return mqtt::reason_code::topic_name_invalid;
    case ec::quota:
    case ec::disk_full:
    case ec::overloaded: return mqtt::reason_code::quota_exceeded;
    case ec::configuration: return mqtt::reason_code::payload_format_invalid;
    default: return mqtt::reason_code::implementation_specific_error;
  }
}

std::uint64_t publish_answers::expect(const mqtt::publish& packet) {
  expected_.push_back({packet.id, packet.quality});
  return first_ticket_ + expected_.size() - 1;
}

void publish_answers::note_submission(std::uint64_t ticket, std::uint64_t submission) {
  if (ticket >= first_ticket_)
    expected_.at(ticket - first_ticket_).submission = submission;
}

void publish_answers::decide(std::uint64_t ticket, const status& outcome) {
  auto& decided = expected_.at(ticket - first_ticket_);
  decided.outcome = outcome;
  if (!outcome && !can_refuse(decided.quality) && !closing_refusal_)
    closing_refusal_ = outcome.error();
}

std::set<std::uint64_t> publish_answers::undecided_submissions(std::uint64_t from_ticket) const {
  std::set<std::uint64_t> out;
  for (auto ticket = first_ticket_; const auto& each : expected_)
    if (ticket++ >= from_ticket && !each.outcome && each.submission != 0)
      out.insert(each.submission);
  return out;
}

std::optional<mqtt::packet> publish_answers::take_next() {
  while (!expected_.empty() && expected_.front().outcome) {
    const auto first = std::move(expected_.front());
    expected_.pop_front();
    ++first_ticket_;
    const auto& outcome = *first.outcome;
    // Without an answer, the client sends a withdrawn publish again.
    const bool is_withdrawn = !outcome && outcome.error().code == ec::not_found;
    if (first.quality == mqtt::qos::at_most_once || (!outcome && !can_refuse(first.quality)) || is_withdrawn)
      continue;
    const auto code = outcome ? mqtt::reason_code::success : reason_code_for(outcome.error().code);
    auto reason = outcome ? mqtt::properties{} : reason_properties(reason_of(outcome.error()));
    if (first.quality == mqtt::qos::at_least_once)
      return mqtt::puback{first.id, code, std::move(reason)};
    return mqtt::pubrec{first.id, code, std::move(reason)};
  }
  return std::nullopt;
}

} // namespace signet::gateway
