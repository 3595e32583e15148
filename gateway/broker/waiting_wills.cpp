#include "gateway/broker/waiting_wills.hpp"

namespace signet::gateway {

// The numbers start at random, because the deduplication key of a will outlives its row.
waiting_wills::waiting_wills(account_context& context, publisher& to, refusals& refused, const session_table& sessions)
    : context_{context}, publisher_{to}, refused_{refused}, last_number_{context.random_number()} {
  struct stored_will {
    std::uint64_t number, token, due;
    local_message_ptr message;
  };
  std::vector<stored_will> stored;
  scan_prefix(context.shared.disk.read(), table::wills, context.config->id.view(), [&](const storage::row& each) {
    row_reader key{each.key.subspan(account_id::size)}, fields{each.value};
    stored.push_back({key.number(), fields.number(), fields.number(), decode_local_message(fields.rest())});
  });
  if (stored.empty())
    return;
  constexpr std::uint64_t gap_max = 1ULL << 36;
  last_number_ = stored.back().number + last_number_ % gap_max;

  std::map<std::uint64_t, session_ptr> by_token;
  for (const auto& each : sessions.list())
    by_token[each->token] = each;
  const auto now_ms = value(context.wall());
  for (const auto& [number, token, due, message] : stored) {
    const auto& session = by_token[token];
    const auto delay_ms = due <= UINT32_MAX ? due * 1'000 : std::max(due, now_ms) - now_ms;
    schedule({session, message, number}, session ? delay_ms : 0);
  }
}

void waiting_wills::write_row(will& what, std::uint64_t due) {
  what.number = ++last_number_;
  auto row = to_bytes(big_endian(what.session->token));
  append_u64(row, due);
  append(row, encode_local_message(*what.message));
  if (const auto space = context_.shared.disk.check_space())
    context_.put(table::wills, context_.key(big_endian(what.number)), std::move(row));
  else
    log_warning("will_not_stored", context_.subject(),
                log_field("topic", what.message->packet.topic) + log_field("reason", reason_of(space.error())));
}

void waiting_wills::add(const session_ptr& session, local_message_ptr message, std::uint32_t delay_s) {
  auto& added = by_token_[session->token] = {session, std::move(message), 0, delay_s};
  write_row(added, std::min(delay_s, session->expiry_s));
}

std::optional<waiting_wills::will> waiting_wills::take(std::uint64_t token) {
  auto found = by_token_.extract(token);
  if (!found)
    return std::nullopt;
  delayed_.erase({found.mapped().due, token});
  return std::move(found.mapped());
}

void waiting_wills::start_delay(const mqtt_session& session) {
  auto found = take(session.token);
  if (!found || context_.shared.is_stopping) // its row remains for the next start
    return;
  // A new number keeps the wills in the order in which their connections have ended.
  const auto delay_ms = std::uint64_t{std::min(found->delay_s, session.expiry_s)} * 1'000;
  context_.erase(table::wills, context_.key(big_endian(found->number)));
  write_row(*found, delay_ms == 0 ? 0 : value(context_.wall()) + delay_ms);
  schedule(std::move(*found), delay_ms);
}

void waiting_wills::schedule(will what, std::uint64_t delay_ms) {
  if (what.session) // after the clock was set back, a stored will that was already due can look delayed
    publish_now(*what.session);
  if (delay_ms == 0)
    return publish(what);
  const auto token = what.session->token;
  what.due = context_.now() + std::chrono::milliseconds{delay_ms};
  delayed_.emplace(what.due, token);
  by_token_[token] = std::move(what);
}

void waiting_wills::cancel(const mqtt_session& session) {
  if (const auto found = take(session.token))
    finish(*found, {});
}

void waiting_wills::publish_now(const mqtt_session& session) {
  if (const auto found = take(session.token))
    publish(*found);
}

void waiting_wills::advance() {
  while (!delayed_.empty() && context_.is_due(delayed_.begin()->first))
    publish(take(delayed_.begin()->second).value());
}

void waiting_wills::publish(const will& what) {
  constexpr std::size_t published_bytes_max = 8 << 20;
  if (published_bytes_ > published_bytes_max) {
    const error why{ec::overloaded, "8 MiB of wills are waiting already"};
    publisher_.report_refusal(*what.message, why);
    return finish(what, std::unexpected(why));
  }
  published_bytes_ += what.message->size_bytes();
  const auto on_outcome = [this, what](const status& outcome) {
    published_bytes_ -= what.message->size_bytes();
    finish(what, outcome);
  };
  publisher_.publish(make_local_message(what.message->packet, context_.wall()), what.session, on_outcome,
                     will_key(*context_.config, what.number));
}

void waiting_wills::finish(const will& what, const status& outcome) {
  context_.erase(table::wills, context_.key(big_endian(what.number)));
  if (!outcome)
    refused_.set_aside(
        publisher_.describe_refusal(what.message, what.session ? what.session->client_id : "", outcome.error()));
}

} // namespace signet::gateway
