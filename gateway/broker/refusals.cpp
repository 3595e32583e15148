#include "gateway/broker/refusals.hpp"

#include "gateway/accounts/credentials.hpp"
#include "messages/util/hooks.hpp"

namespace signet::gateway {

namespace {
constexpr std::chrono::seconds first_retry_pause{5}, retry_pause_max{300};
} // namespace

refusals::refusals(account_context& context) : context_{context} {
  scan_prefix(context.shared.disk.read(), table::refused, context.key({}), [&](const storage::row& each) {
    kept_[row_reader{each.key.subspan(account_id::size)}.number()] = {decode_refused(each.value).expires(),
                                                                      each.value.size()};
    kept_bytes_ += each.value.size();
  });
}

bool refusals::is_lasting(const error& why) {
  constexpr std::array lasting{ec::malformed,        ec::configuration, ec::not_authorized,
                               ec::unknown_identity, ec::too_large,     ec::not_private};
  return std::ranges::count(lasting, why.code) > 0;
}

bool refusals::note_attempt(const std::string& client_id, const mqtt::publish& packet, const error& why) {
  constexpr std::size_t remembered_max = 10'000;
  constexpr std::chrono::hours quota_wait_max{25}; // a daily quota has been renewed by then
  // A script that runs again starts with packet id 1 and no DUP flag, and must fail each time.
  const bool may_be_repeat = packet.id == 0 ? !client_id.empty() : packet.dup || packet.id != 1;
  if (attempts_.size() >= remembered_max)
    attempts_.clear();
  const auto payload = packet.id == 0 ? std::string_view{} : as_text(packet.payload);
  auto& seen = attempts_[keyed_hash(*context_.config, "refusal",
                                    {client_id, std::to_string(packet.id), packet.topic, payload, name(why.code)})];
  seen.last = context_.now();
  if (++seen.count == 1)
    seen.first = seen.last;
  const bool lasts = is_lasting(why) || (why.code == ec::quota && seen.last - seen.first > quota_wait_max);
  return may_be_repeat && lasts && seen.count >= 3 && !SIGNET_BUG("REFUSAL_LOOPS");
}

bool refusals::set_aside(const refused_publish& what) {
  constexpr std::size_t kept_bytes_max = 8 << 20;
  if (!context_.shared.disk.check_space())
    return false;
  const auto number = std::max(last_tried_, kept_.empty() ? 0 : kept_.rbegin()->first) + 1;
  auto row = encode_refused(what);
  if (kept_.empty())
    next_round_ = context_.now() + (pause_ = first_retry_pause);
  kept_[number] = {what.expires(), row.size(), context_.last_commit() + 1};
  kept_bytes_ += row.size();
  context_.put(table::refused, context_.key(big_endian(number)), std::move(row));
  ++context_.shared.counts.messages_set_aside;
  log_warning("publish_set_aside", context_.subject(),
              log_field("topic", what.message->packet.topic) + log_field("reason", what.reason) +
                  log_field("next", "it is sent once the cause is corrected; see it with: signet gateway refused " +
                                        context_.config->name));
  while (kept_bytes_ > kept_bytes_max) {
    log_warning("refused_publish_deleted", context_.subject(),
                log_field("reason", "an account keeps the newest 8 MiB"));
    erase_row(kept_.begin()->first);
  }
  return true;
}

void refusals::retry_now() {
  next_round_ = {};
  pause_ = {};
  last_tried_ = retries_in_progress_ == 0 ? 0 : last_tried_;
}

std::optional<refusals::retry> refusals::take_due() {
  while (!kept_.empty() && !context_.shared.is_stopping && (last_tried_ != 0 || context_.is_due(next_round_))) {
    const auto next = kept_.upper_bound(last_tried_);
    if (next == kept_.end()) {
      if (retries_in_progress_ > 0)
        break;
      last_tried_ = 0;
      pause_ = std::clamp(2 * pause_, first_retry_pause, retry_pause_max);
      next_round_ = context_.now() + pause_;
      continue;
    }
    if (!context_.is_durable(next->second.commit))
      break;
    last_tried_ = next->first;
    const auto txn = context_.shared.disk.read();
    const auto row = find_row(txn, table::refused, context_.key(big_endian(last_tried_)));
    if (!row || context_.wall() >= next->second.expires) { // it was erased with its recipient, or is damaged
      erase_row(last_tried_);
      continue;
    }
    const auto stored = decode_refused(*row);
    ++retries_in_progress_;
    return retry{last_tried_, stored.message, refusal_key(*context_.config, last_tried_, stored.time)};
  }
  return std::nullopt;
}

void refusals::finish(std::uint64_t number, const status& outcome) {
  --retries_in_progress_;
  if (!outcome || !kept_.contains(number))
    return;
  erase_row(number);
  log_frequent("refused_publish_sent", context_.subject(), {}, false);
}

void refusals::erase_row(std::uint64_t number) {
  kept_bytes_ -= kept_.extract(number).mapped().size_bytes;
  context_.erase(table::refused, context_.key(big_endian(number)));
}

void refusals::erase_expired() {
  std::erase_if(attempts_, [&](const auto& each) { return context_.now() > each.second.last + std::chrono::days{2}; });
  for (auto each = kept_.begin(); each != kept_.end();)
    if (const auto [number, row] = *each++; context_.wall() >= row.expires)
      erase_row(number);
}

} // namespace signet::gateway
