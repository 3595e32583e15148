// What the runner reports to the admin API.
#include "actors/bots/bot_runner.hpp"

#include <numeric>

namespace signet {
namespace {

admin::runner_activity activity_of(const bot_picture& picture) {
  return {.host = std::string{picture.host},
          .conversations = picture.conversations,
          .running = picture.running,
          .backing_off = picture.backing_off,
          .hosts_lost = picture.hosts_lost,
          .in_outage = std::accumulate(picture.outages.begin(), picture.outages.end(), std::size_t{0},
                                       [](std::size_t sum, const auto& each) { return sum + each.second; }),
          .calls = picture.calls,
          .never_rests = !picture.restless.empty(),
          .last_cause = picture.last_cause};
}

admin::runner_details details_of(const bot_picture& picture, const permalink& bot) {
  return {.identity = bot.hex(),
          .epoch = picture.epoch,
          .release = value(picture.release),
          .unwritten = picture.unwritten,
          .turns = picture.turns,
          .messages = picture.messages,
          .failures = picture.failures,
          .dead_letters = picture.dead_letters,
          .in_doubt = picture.in_doubt,
          .outages = {picture.outages.begin(), picture.outages.end()},
          .restless = picture.restless,
          .last_failure = picture.last_failure,
          .process_failed = picture.process_failed};
}

} // namespace

bot_picture bot_state::status_with_loading_host() const {
  auto picture = core_->picture();
  if (const auto host = hosts_.find(picture.host_id); host != hosts_.end() && host->second.is_loading())
    picture.host = picture.nodes.front().host = "starting";
  return picture;
}

std::string bot_state::status() const {
  if (!core_)
    return to_json_text(admin::runner_status{.bot = name_, .phase = "no keys", .reason = waits_because_});
  const auto picture = status_with_loading_host();
  admin::runner_status out{.bot = name_,
                           .phase = std::string{picture.phase},
                           .activity = activity_of(picture),
                           .details = details_of(picture, who_)};
  if (remote_ && leads_.surely)
    out.cluster = cluster_status(picture);
  else if (executor_ && !executor_->leader_status().empty())
    out.cluster = read_json_text<admin::cluster_runner_status>(executor_->leader_status());
  return to_json_text(out);
}

admin::cluster_runner_status bot_state::cluster_status(const bot_picture& picture) const {
  admin::cluster_runner_status out{services_.node, activity_of(picture), details_of(picture, who_)};
  auto reasons = remote_->reasons();
  reasons.try_emplace(services_.node);
  for (const auto& [node, reason] : reasons) {
    admin::executor_status shown{.node = node, .host = reason.empty() ? "none" : "unavailable", .reason = reason};
    const auto known = std::ranges::find(picture.nodes, node == services_.node ? "" : node, &bot_picture::node::name);
    if (known != picture.nodes.end()) {
      shown.running = known->running;
      shown.runs = known->runs;
      if (reason.empty()) {
        shown.host = known->host;
        shown.reason = known->failure;
      }
    }
    out.nodes.push_back(std::move(shown));
  }
  return out;
}

} // namespace signet
