#include "actors/gateway/broker/account.hpp"

namespace signet::gateway {

account::account(account_context from)
    : context{std::move(from)}, outbox{context}, inbox{context}, broker{context, outbox, inbox},
      webhook_{std::make_shared<webhook_delivery>(context, inbox)} {
  webhook_->configure();
  erase_expired();
}

void account::reconfigure(account_config_ptr config) {
  const auto earlier = std::exchange(context.config, std::move(config));
  if (earlier->password_hash != context.config->password_hash)
    broker.disconnect_all(mqtt::reason_code::not_authorized, "the password of the account has changed");
  broker.follow_settings();
  webhook_->configure();
}

void account::advance() {
  broker.advance();
  outbox.advance();
  inbox.advance();
  if (is_tick_scheduled_ || (!outbox.is_connected() && !inbox.is_connected()))
    return;
  is_tick_scheduled_ = true;
  context.post(
      [this] {
        is_tick_scheduled_ = false;
        outbox.tick();
        inbox.tick();
      },
      std::chrono::seconds{5});
}

void account::erase_expired() {
  broker.erase_expired();
  context.post([this] { erase_expired(); }, std::chrono::minutes{1});
}

void account_handle::post(account_task what) {
  const std::lock_guard lock{mutex_};
  if (send_)
    send_(std::move(what));
  else if (config())
    waiting_.push_back(std::move(what));
}

void account_handle::set_actor(std::function<void(account_task)> send) {
  const std::lock_guard lock{mutex_};
  send_ = std::move(send);
  if (!send_) {
    ++actors_ended;
    return;
  }
  for (auto& each : std::exchange(waiting_, {}))
    send_(std::move(each));
}

} // namespace signet::gateway
