#include "actors/gateway/broker/waiting_wills.hpp"

namespace signet::gateway {

// The numbers start at random, because the deduplication key of a will outlives its row.
waiting_wills::waiting_wills(account_context& context, publisher& to, const session_table& sessions)
    : context_{context}, publisher_{to}, last_number_{read_u64(random_id<digest>(system_random()).raw.data()) / 2} {
  struct stored_will {
    std::uint64_t number, token, due_ms;
    local_message_ptr message;
  };
  std::vector<stored_will> stored;
  scan_prefix(context.shared.disk->read(), table::wills, context.config->id.view(), [&](const storage::row& each) {
    row_reader key{each.key.subspan(account_id::size)}, fields{each.value};
    stored.push_back({key.number(), fields.number(), fields.number(), decode_local_message(fields.rest())});
  });
  if (stored.empty())
    return;
  constexpr std::uint64_t gap_max = 1ULL << 44;
  last_number_ = stored.back().number + last_number_ % gap_max;

  std::map<std::uint64_t, session_ptr> by_token;
  for (const auto& each : sessions.find_disconnected())
    by_token[each->token] = each;
  const auto now_ms = value(system_clock().wall());
  for (const auto& [number, token, due_ms, message] : stored)
    if (const auto session = by_token.find(token); session != by_token.end() && due_ms > now_ms)
      schedule(session->second, {number, message}, std::chrono::milliseconds{due_ms - now_ms});
    else
      publish(std::make_shared<mqtt_session>(), {number, message});
}

void waiting_wills::add(const session_ptr& session, local_message_ptr message, std::chrono::seconds delay) {
  will added{++last_number_, std::move(message)};
  const bool is_delayed = delay.count() > 0;
  if (const auto space = context_.shared.disk->check_space()) {
    auto row = to_bytes(big_endian(session->token));
    append_u64(row, is_delayed ? value(system_clock().wall()) + static_cast<std::uint64_t>(delay.count()) * 1'000 : 0);
    append(row, encode_local_message(*added.message));
    context_.shared.disk->write([key = row_key(context_.config->id, big_endian(added.number)),
                                 row](storage::write_txn& txn) { txn.put(table::wills, key, row); });
  } else {
    log_warning("will_not_stored", context_.subject(),
                log_field("topic", added.message->packet.topic) + log_field("reason", reason_of(space.error())));
  }
  is_delayed ? schedule(session, std::move(added), delay) : publish(session, added);
}

void waiting_wills::schedule(const session_ptr& session, will what, std::chrono::milliseconds delay) {
  publish_now(session); // after the clock was set back, a stored will that was already due can look delayed
  what.due = in(delay);
  delayed_[session->token] = std::move(what);
  // A timer cannot be cancelled, so longer delays are left to the broker's periodic check.
  if (delay <= std::chrono::minutes{5})
    context_.post(
        [this, weak = std::weak_ptr{session}] {
          if (const auto waiting = weak.lock())
            publish_if_due(waiting);
        },
        delay);
}

void waiting_wills::cancel(const mqtt_session& session) {
  if (const auto found = delayed_.extract(session.token))
    erase_row(found.mapped().number);
}

void waiting_wills::publish_now(const session_ptr& session) {
  if (const auto found = delayed_.extract(session->token))
    publish(session, found.mapped());
}

void waiting_wills::publish_if_due(const session_ptr& session) {
  if (const auto found = delayed_.find(session->token); found != delayed_.end() && in({}) >= found->second.due)
    publish_now(session);
}

void waiting_wills::publish(const session_ptr& session, const will& what) {
  constexpr std::size_t published_bytes_max = 8 << 20;
  if (published_bytes_ > published_bytes_max) {
    publisher_.report_refusal(*what.message, {ec::overloaded, "8 MiB of wills are waiting already"});
    return erase_row(what.number);
  }
  published_bytes_ += what.message->size_bytes();
  const auto on_outcome = [this, size = what.message->size_bytes(), number = what.number](const status&) {
    published_bytes_ -= size;
    erase_row(number);
  };
  publisher_.publish(make_local_message(what.message->packet), session, on_outcome,
                     will_key(*context_.config, what.number));
}

void waiting_wills::erase_row(std::uint64_t number) {
  context_.shared.disk->write([key = row_key(context_.config->id, big_endian(number))](storage::write_txn& txn) {
    txn.erase(table::wills, key);
  });
}

} // namespace signet::gateway
