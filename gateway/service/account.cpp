#include "gateway/service/account.hpp"

namespace signet::gateway {

account::account(const account_environment& environment, account_config_ptr config, account_outputs& outputs)
    : context_{environment, std::move(config), outputs}, outbox_{context_}, inbox_{context_},
      broker_{context_, outbox_, inbox_, device_}, webhook_{std::make_shared<webhook_delivery>(context_, inbox_)} {
  webhook_->configure();
  advance();
}

void account::handle(account_input what) {
  std::visit([this](auto& each) { this->on(each); }, what);
  advance();
}

void account::on(input::client_connected& what) {
  if (accepts(*context_.config, what.peer->proof))
    return broker_.connect(what.peer, std::move(what.hello));
  what.peer->refuse(what.hello.version, mqtt::reason_code::not_authorized, reason_for_ending(what.peer->proof));
}

void account::on(input::send_submitted& what) {
  if (what.awaits_reply)
    what.request->await_reply(inbox_, what.message.to);
  what.request->submit(outbox_, inbox_, std::move(what.message), what.key);
}

void account::on(input::feed_opened& what) {
  inbox_.readers().follow(http_reader, {"#"});
  inbox_.add_from_start(what.feed);
  if (what.finds_end)
    inbox_.find_end(what.feed.get());
}

void account::on(input::messages_acknowledged& what) {
  const auto& reader = !what.is_for_all && inbox_.readers().has(http_reader) ? http_reader : every_reader;
  inbox_.acknowledge_durably(reader, what.ids, [saved = what.saved](const status& how) { saved->put(how); });
}

void account::on(input::settings_changed& what) {
  context_.config = std::move(what.config);
  broker_.follow_settings();
  webhook_->configure();
  inbox_.follow_settings();
}

void account::advance() {
  while (context_.is_due(next_expiry_check_)) {
    next_expiry_check_ = context_.now() + std::chrono::minutes{1};
    broker_.erase_expired();
    inbox_.expire_readers();
  }
  do {
    broker_.advance();
    inbox_.save();
    context_.commit();
    broker_.write_output();
    webhook_->advance();
    inbox_.advance();
  } while (broker_.has_work() || context_.has_changes());
  device_.advance();
  // It comes after the commit, so that the row of a will is never later than its message.
  outbox_.advance();
  context_.commit();
  context_.set_timer();
}

} // namespace signet::gateway
