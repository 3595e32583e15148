#include "gateway/relay/recipient_checks.hpp"

#include "gateway/runtime/monitoring.hpp"
#include "gateway/store/deduplication.hpp"

#include <ranges>

namespace signet::gateway {

void recipient_checks::forget_old_answers() {
  if (client_core::in({}) < forgets_at_)
    return;
  forgets_at_ = client_core::in(std::chrono::seconds{10});
  open_.clear();
  not_watching_.clear();
}

status recipient_checks::refuse_closed(client_core::client& node, std::vector<submission>& messages,
                                       std::vector<send_outcome>& into) {
  forget_old_answers();
  std::map<actor_entry_point, error> closed;
  const auto target_of = [](const submission& each) {
    return actor_entry_point{each.to, each.routed_kind, each.routed_type};
  };
  for (const auto& each : messages) {
    if (each.routed_kind.empty() || open_.contains(target_of(each)) || closed.contains(target_of(each)))
      continue;
    const auto answer = node.ask_json("actor", target_of(each).to_request());
    if (answer)
      open_.insert(target_of(each));
    else if (answer.error().code == ec::not_found || answer.error().code == ec::not_authorized)
      closed.emplace(target_of(each),
                     error{ec::not_authorized, "the bot does not take this route; correct --route, or the bot: " +
                                                   reason_of(answer.error())});
    else
      return std::unexpected(answer.error());
  }
  if (!closed.empty())
    std::erase_if(messages, [&](const submission& each) {
      const auto found = closed.find(target_of(each));
      if (found != closed.end())
        into.push_back({submission_in(each.message.tag), found->second});
      return found != closed.end();
    });
  return {};
}

result<bool> recipient_checks::has_watcher(client_core::client& node, std::span<const submission> messages) {
  constexpr std::size_t asked_max = 100;
  forget_old_answers();
  std::set<permalink> unknown;
  for (const auto& each : messages)
    if (!not_watching_.contains(each.to))
      unknown.insert(each.to);
  for (const auto part : unknown | std::views::chunk(asked_max)) {
    nlohmann::json request;
    for (const auto& each : part)
      request["watchers"].push_back(each.hex());
    const auto answer = node.ask_json("readers", request);
    if (!answer || answer->fields.contains("is_watched"))
      return answer.transform([](const auto&) { return true; });
  }
  not_watching_.merge(unknown);
  return false;
}

} // namespace signet::gateway
