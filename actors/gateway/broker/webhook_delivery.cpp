#include "actors/gateway/broker/webhook_delivery.hpp"

#include "actors/supervision/backoff.hpp"

namespace signet::gateway {

void webhook_delivery::configure() {
  leave_inbox();
  client_.reset();
  failures_ = 0;
  if (!is_running_ && !context_.config->settings.webhook_url.empty())
    inbox_.add_from_start(shared_from_this());
}

void webhook_delivery::leave_inbox() {
  ++generation_;
  queued_.clear();
  inbox_.remove(this);
}

void webhook_delivery::take(std::vector<received_ptr> messages) {
  queued_.insert(queued_.end(), messages.begin(), messages.end());
  post_next();
}

std::vector<message_id> webhook_delivery::give_back() {
  std::vector<message_id> out;
  for (; queued_.size() > 1; queued_.pop_back()) // the first one is being posted
    out.push_back(queued_.back()->id);
  return out;
}

void webhook_delivery::post_next() {
  if (is_running_ || queued_.empty() || context_.shared.is_stopping)
    return;
  if (!client_)
    client_ = std::make_shared<webhook_client>();
  is_running_ = true;
  context_.run_blocking(
      context_.shared.webhook_threads,
      [client = client_, config = context_.config, message = queued_.front(),
       &is_stopping = context_.shared.is_stopping] { return client->post(*config, *message, is_stopping); },
      [this, message = queued_.front()](const std::optional<webhook_failure>& failure) { finish(message, failure); });
}

void webhook_delivery::finish(const received_ptr& message, const std::optional<webhook_failure>& failure) {
  using namespace std::chrono_literals;
  is_running_ = false;
  if (!failure)
    inbox_.acknowledge(message->id);
  if (queued_.empty()) // the settings have changed meanwhile
    return configure();
  if (!failure) {
    failures_ = 0;
    queued_.pop_front();
    return post_next();
  }
  leave_inbox();
  ++context_.shared.counts.webhook_failures;
  const auto details = " message=" + id_text(message->id) + log_field("reason", failure->reason);
  if (failure->is_gone)
    return log_warning(
        "webhook_disabled", context_.subject(),
        details + log_field("next", "messages stay in the inbox; resume with signet gateway set --webhook URL"));
  log_warning("webhook_failed", context_.subject(), details);
  const auto delay = std::max<std::chrono::milliseconds>(
      failure->retry_after, supervision::backoff_delay({1s, 10min, 500ms}, ++failures_, system_random()));
  context_.post(
      [this, generation = generation_] {
        if (generation == generation_)
          inbox_.add_from_start(shared_from_this());
      },
      delay);
}

} // namespace signet::gateway
