#pragma once
// The decisions of one account. It is built from the store, and its outputs depend only on its inputs and its
// environment, so the simulation runs the same code as the gateway.

#include "gateway/broker/mqtt_broker.hpp"
#include "gateway/core/webhook_delivery.hpp"
#include "gateway/service/account_input.hpp"

namespace signet::gateway {

class account {
public:
  /// The store must have committed the changes of the account's last instance.
  account(const account_environment& environment, account_config_ptr config, account_outputs& outputs);

  void handle(account_input what);

private:
  void on(input::client_connected& what);
  void on(input::client_refused& what) { device_.note_refusal(what.reason); }
  void on(input::packets_received& what) { broker_.receive(what.peer, std::move(what.packets), what.credit); }
  void on(input::connection_ended& what) { broker_.disconnect(what.peer, what.code, what.reason); }
  void on(input::key_queried& what) { what.is_known->put(outbox_.knows_key(what.name)); }
  void on(input::reply_awaited& what) { what.request->await_reply(inbox_, what.from); }
  void on(input::send_repeated& what) { what.request->repeat(outbox_, inbox_, what.key); }
  void on(input::send_submitted& what);
  void on(input::send_withdrawn& what) { what.request->withdraw(outbox_); }
  void on(input::send_ended& what) { what.request->finish(inbox_); }
  void on(input::reply_delivered& what) { inbox_.acknowledge(every_reader, what.id); }
  void on(input::feed_opened& what);
  static void on(input::feed_drained& what) { what.feed->release(what.taken); }
  void on(input::feed_closed& what) { inbox_.remove(what.feed.get()); }
  void on(input::messages_acknowledged& what);
  void on(input::settings_changed& what);
  void on(input::cluster_restored& what) { outbox_.note_restore(what.time); }
  void on(input::recipient_erased& what) { broker_.erase_recipient(what.who); }
  void on(send_round& what) { outbox_.finish_round(std::move(what)); }
  void on(read_result& what) { inbox_.finish_step(std::move(what)); }
  void on(presence_shown& what) { device_.finish_presence(what); }
  void on(input::topics_readable&) { broker_.take_topics(); }
  void on(input::inbox_readable&) { inbox_.note_readable(); }
  void on(input::webhook_answered& what) { webhook_->finish(what.failure); }
  void on(input::commit_finished&) { context_.finish_commit(); }
  void on(input::timer_fired& what) { context_.note_timer(what.time); }
  static void on(input::job_failed& what) { std::rethrow_exception(what.why); }
  /// Starts the work that is due.
  void advance();

  account_context context_;
  send_queue outbox_;
  inbox_window inbox_;
  device_state device_{context_};
  mqtt_broker broker_;
  std::shared_ptr<webhook_delivery> webhook_;
  deadline next_expiry_check_{};
};

} // namespace signet::gateway
