#include "gateway/core/webhook_delivery.hpp"

#include "actors/supervision/backoff.hpp"

namespace signet::gateway {

void webhook_delivery::configure() {
  leave_inbox();
  failures_ = 0;
  if (context_.config->settings.webhook_url.empty())
    return inbox_.readers().follow(webhook_reader, {});
  inbox_.readers().follow(webhook_reader, {"#"});
  joins_at_ = context_.now();
}

void webhook_delivery::leave_inbox() {
  joins_at_.reset();
  queued_.clear();
  inbox_.remove(this);
}

void webhook_delivery::take(std::vector<received_ptr> messages) {
  queued_.insert(queued_.end(), messages.begin(), messages.end());
}

std::vector<message_id> webhook_delivery::give_back() { return ids_of(std::exchange(queued_, {})); }

void webhook_delivery::advance() {
  if (posted_ || context_.shared.is_stopping)
    return;
  if (joins_at_ && context_.is_due(*joins_at_)) {
    joins_at_.reset();
    inbox_.add_from_start(shared_from_this());
  }
  if (queued_.empty())
    return;
  posted_ = std::move(queued_.front());
  queued_.pop_front();
  context_.out.post_webhook(posted_);
}

void webhook_delivery::finish(const std::optional<webhook_failure>& failure) {
  using namespace std::chrono_literals;
  const auto message = std::exchange(posted_, nullptr);
  if (!failure && !message->may_become_readable()) {
    inbox_.acknowledge(webhook_reader, message->id);
    failures_ = 0;
  }
  const bool has_new_settings = joins_at_ || context_.config->settings.webhook_url.empty();
  if (!failure || has_new_settings)
    return;
  leave_inbox();
  ++context_.shared.counts.webhook_failures;
  const auto details = " message=" + id_text(message->id) + log_field("reason", failure->reason);
  if (failure->is_gone)
    return log_warning(
        "webhook_disabled", context_.subject(),
        details + log_field("next", "messages stay in the inbox; resume with signet gateway set --webhook URL"));
  log_warning("webhook_failed", context_.subject(), details);
  const auto delay = std::max<std::chrono::milliseconds>(
      failure->retry_after, supervision::backoff_delay({1s, 10min, 500ms}, ++failures_, context_.shared.random));
  joins_at_ = context_.now() + delay;
}

} // namespace signet::gateway
