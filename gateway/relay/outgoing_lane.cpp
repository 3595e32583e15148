#include "gateway/relay/outgoing_lane.hpp"

#include "clients/cpp/placeholders.hpp"
#include "clients/cpp/recipient_keys.hpp"
#include "clients/cpp/unsent.hpp"
#include "gateway/runtime/monitoring.hpp"
#include "messages/util/failpoints.hpp"

#include <cassert>

namespace signet::gateway {
namespace {

using namespace client_core;

constexpr std::chrono::seconds uncertainty{30};
/// The cluster has messages that this lane lacks. If a restore has brought them back, it has lost the lane's own.
constexpr std::string_view diverged = " diverged=true";

error refusal_for(outcome_code code) {
  switch (code) {
    case outcome_code::not_for_here:
      return {ec::unknown_identity,
              "the recipient is not published in this cluster, was erased, or is a bot that is not deployed; "
              "a new person must run: signet id publish NAME"};
    case outcome_code::rate_limited:
      return {ec::quota, "a quota of the account or of the recipient is used up, or the account has too many dead "
                         "letters at this bot, which an operator must retry or drop"};
    case outcome_code::file_missing:
      return {ec::unavailable, "the cluster no longer has the uploaded file; send it again"};
    case outcome_code::too_large:
      return {ec::too_large, "the message is too large for the cluster; see limits.inbound_packet_bytes of its nodes"};
    default: return {ec::not_authorized, "the cluster refuses the message: " + std::string{name(code)}};
  }
}

/// A message loses its tag when it is accepted, so one without a tag waits only because a restore has lost it.
bool is_resent(const lane_file::pending& message) { return message.tag.empty(); }

} // namespace

outgoing_lane::outgoing_lane(store& in, const lane_address& address, account_connection& connection,
                             std::shared_ptr<const signing_key> key, std::vector<send_outcome>& outcomes)
    : connection_{connection}, outcomes_{outcomes}, between_{connection.who, address.recipient, std::move(key)},
      stored_{in, address}, delivery_{{connection.where, between_, address.cluster, &stored_},
                                      [this](const message_outcome& said) { on_outcome(said); },
                                      connection.warn} {}

status outgoing_lane::load(client& node) {
  if (auto loaded = delivery_.load(); !loaded)
    return loaded;
  for (const auto& each : delivery_.waiting())
    if (!each.tag.empty())
      undecided_.insert(submission_in(each.tag));
  if (!delivery_.waiting().empty()) {
    uncertain_until_ = in(uncertainty);
    return {};
  }
  // The cluster is ahead if the account was restored from a backup, or removed and added again.
  const auto end = ask_lane_end(node, between_.recipient);
  if (!end || end->n <= delivery_.tail().n)
    return {};
  if (value(delivery_.tail().n) > 0)
    report_other_end("cluster_lost_messages", end->n, delivery_.tail().n, diverged);
  return delivery_.continue_after(*end);
}

status outgoing_lane::find_readers(client& node, const std::string& privacy) {
  if (readers_for_ == privacy)
    return {};
  auto found =
      choose_readers(connection_.where, node, between_.who.who(), between_.recipient, privacy, connection_.warn);
  if (!found && is_transient(found.error().code))
    return std::unexpected(found.error());
  const bool is_decided = found || found.error().code == ec::not_private;
  if (found)
    cannot_encrypt_.reset();
  else if (found.error().code == ec::unknown_identity)
    cannot_encrypt_ = refusal_for(outcome_code::not_for_here);
  else
    cannot_encrypt_ = error{is_decided ? ec::not_private : ec::unavailable, render(found.error())};
  stored_.readers = found.value_or(std::vector<encryption_key>{});
  stored_.shared_key.reset();
  readers_for_ = is_decided ? privacy : "";
  return {};
}

void outgoing_lane::sign(std::vector<submission> messages, wall_ms cluster_time) {
  assert(!needs_repair_);
  first_links_.clear();
  std::vector<unsigned_message> to_sign;
  for (auto& each : messages) {
    const auto id = submission_in(each.message.tag);
    if (cannot_encrypt_ || (each.holds_file_key && stored_.readers.empty())) {
      outcomes_.push_back({id, cannot_encrypt_.value_or(
                                   error{ec::not_private, "the recipient's keys have changed; send the file again"})});
      continue;
    }
    undecided_.insert(undecided_.end(), id);
    to_sign.push_back(std::move(each.message));
  }
  if (to_sign.empty())
    return;
  // Whoever is given a box key can read all messages that share it.
  constexpr std::size_t key_uses_max = 4'096;
  key_uses_ += to_sign.size();
  if (key_uses_ > key_uses_max || in({}) > key_expires_) {
    stored_.shared_key.reset();
    key_uses_ = to_sign.size();
    key_expires_ = in(std::chrono::seconds{10});
  }
  stored_.is_flushed_by_caller = true;
  if (const auto stored = delivery_.append(to_sign, stored_.readers, cluster_time); !stored) {
    last_refusal_ = stored.error();
    stored_.is_flushed_by_caller = false;
    stored_.shared_key.reset();
    (void)delivery_.load(); // a stored_lane always loads
    return report_refused();
  }
  unpublished_ += to_sign.size();
}

std::span<const lane_file::pending> outgoing_lane::take_unpublished() {
  return delivery_.waiting().last(std::exchange(unpublished_, 0));
}

void outgoing_lane::take_receipt(std::span<const receipt::line> lines) {
  const auto refused = std::ranges::find_if(lines, [](const receipt::line& each) { return !each.outcome.good(); });
  if (!needs_repair_ && refused != lines.begin())
    (void)delivery_.take_published({lines.begin(), refused}); // a stored_lane ends the process if it cannot save
  if (refused != lines.end())
    leave_pipeline(false);
}

void outgoing_lane::leave_pipeline(bool is_uncertain) {
  needs_repair_ = true;
  unpublished_ = 0;
  delivery_.note_published();
  if (is_uncertain)
    uncertain_until_ = in(uncertainty);
}

status outgoing_lane::send_waiting(client& node) {
  stored_.is_flushed_by_caller = false;
  stored_.shared_key.reset();
  // Each repair changes the lane, so a node that keeps asking for repairs is not answering consistently.
  constexpr int repairs_max = 3;
  status done;
  for (int repairs = 0; done && !delivery_.waiting().empty(); ++repairs) {
    if (repairs > repairs_max)
      done = fail(ec::unknown_outcome, "the node keeps refusing the sequence numbers of this lane");
    else if (const auto stopped = delivery_.deliver(node).stopped)
      done = resolve(node, *stopped);
  }
  report_refused();
  if (done) {
    uncertain_until_ = {};
    full_nodes_ = 0;
    needs_repair_ = false;
  }
  return done;
}

result<bool> outgoing_lane::send_lost(client& node) {
  const auto find_end = [&]() -> result<lane_tail> {
    const auto end = ask_lane_end(node, between_.recipient);
    return end ? result<lane_tail>{*end} : fail(ec::unknown_outcome, "the node does not say where the lane ends");
  };
  const auto end = find_end();
  if (!end || end->n >= delivery_.tail().n)
    return end.transform([](const lane_tail&) { return true; });
  const auto has_copies = delivery_.take_back_lost(node, *end);
  if (!has_copies)
    return has_copies;
  if (!*has_copies) {
    report_other_end("cluster_lost_messages", end->n, delivery_.tail().n);
    return delivery_.continue_after(*end).transform([] { return true; });
  }
  leave_pipeline(false);
  return send_waiting(node).and_then(find_end).transform(
      [&](const lane_tail& now) { return now.n >= delivery_.tail().n; });
}

void outgoing_lane::on_outcome(const message_outcome& said) {
  const auto& [message, outcome] = std::tie(said.message, said.line.outcome);
  if (!outcome.good() && is_placeholder(message))
    return report_placeholder(message);
  if (!outcome.good())
    last_refusal_ = refusal_for(outcome.code);
  if (is_resent(message) && is_about_contents(outcome.code))
    report_lost_contents(said);
  if (!outcome.good() || message.tag.empty() || undecided_.erase(submission_in(message.tag)) == 0)
    return;
  SIGNET_FAILPOINT("gateway_accepted");
  const bool was_private = is_private(message);
  outcomes_.push_back({submission_in(message.tag), std::nullopt, message.link, was_private});
  if (auto key = key_in(message.tag)) {
    outcomes_.back().has_packet_key = is_packet_key(*key);
    stored_.note_accepted(std::move(key->name), {key->fingerprint, message.link, was_private});
  }
}

/// One without an expiry was erased, so nobody needs it.
void outgoing_lane::report_placeholder(const lane_file::pending& message) const {
  if (value(read_header(message.body).value().expires) != 0)
    log_warning("cluster_lost_messages", subject() + " message=" + message.link.hex(),
                log_field("reason", "the gateway keeps no copy of a message that expires within 48 hours"));
}

/// A refusal renumbers the messages behind it, but the client knows them by their first ids.
void outgoing_lane::report_lost_contents(const message_outcome& said) {
  auto id = said.message.link;
  if (said.behind < first_links_.size()) {
    id = first_links_[first_links_.size() - 1 - said.behind];
  } else {
    first_links_.clear();
    for (const auto& each : delivery_.waiting().last(said.behind))
      if (!is_unsent(between_.who, each.link)) // an erased message gets no new number
        first_links_.push_back(each.link);
  }
  log_warning("cluster_lost_messages", subject() + " message=" + id.hex(),
              log_field("reason", reason_of(last_refusal_)));
}

status outgoing_lane::resolve(client& node, const delivery_stop& stop) {
  if (const auto* not_taken = std::get_if<batch_not_taken>(&stop);
      not_taken && not_taken->reason == name(ec::disk_full))
    return resolve_full_disk();
  const auto reason = classify_stop(stop);
  if (!reason && reason.error().code == ec::not_private)
    return refuse_waiting(reason.error());
  if (!reason) {
    if (!std::holds_alternative<batch_not_taken>(stop))
      uncertain_until_ = in(uncertainty);
    return std::unexpected(reason.error());
  }
  const auto* blocked = std::get_if<lane_blocked>(&stop);
  if (reason->starts_with("quota") || (blocked && blocked->code == outcome_code::rate_limited)) {
    const error why{ec::quota, blocked ? last_refusal_.context : "the cluster refuses more messages: " + *reason};
    return in({}) < uncertain_until_ ? std::unexpected(why) : refuse_waiting(why);
  }
  if (!blocked || (blocked->code == outcome_code::gap && value(blocked->lost_from) == 0))
    return fail(ec::overloaded, *reason);
  if (blocked->code == outcome_code::gap || blocked->code == outcome_code::fork)
    return continue_at_node(node, blocked->code == outcome_code::fork);
  return refuse_waiting(refusal_for(blocked->code));
}

/// Another node may have space, so each is tried first. A full node does not say whether it has taken an earlier
/// attempt.
status outgoing_lane::resolve_full_disk() {
  if (++full_nodes_ < connection_.node_count || uncertain_until_ != deadline{})
    return fail(ec::overloaded, cluster_disk_full().context);
  return refuse_waiting(cluster_disk_full());
}

status outgoing_lane::refuse_waiting(error why) {
  last_refusal_ = std::move(why);
  const auto waiting = delivery_.waiting();
  const auto resent = static_cast<std::size_t>(std::ranges::find_if_not(waiting, is_resent) - waiting.begin());
  return waiting.empty() ? status{} : delivery_.refuse_waiting(resent);
}

std::string outgoing_lane::subject() const {
  return log_field("account", between_.who.name) + " recipient=" + between_.recipient.hex();
}

void outgoing_lane::report_other_end(const char* event, lane_number cluster_has, lane_number gateway_had,
                                     std::string_view more) const {
  log_warning(event, subject() + std::string{more},
              " cluster_has=" + to_string(cluster_has) + " gateway_had=" + to_string(gateway_had));
}

status outgoing_lane::continue_at_node(client& node, bool has_forked) {
  const auto end = ask_lane_end(node, between_.recipient);
  if (!end)
    return fail(ec::unknown_outcome, "the node does not say where the lane ends");
  const lane_number had{value(delivery_.waiting().front().n) - 1};
  if (has_forked && end->n > had)
    report_other_end("lane_used_elsewhere", end->n, had);
  if (value(had) > 0)
    report_other_end("cluster_lost_messages", end->n, had, has_forked ? diverged : "");
  const auto continued = delivery_.continue_after(*end);
  return continued || continued.error().code == ec::io ? continued : refuse_waiting(continued.error());
}

void outgoing_lane::report_refused() {
  auto refused = undecided_;
  for (const auto& each : delivery_.waiting())
    if (!each.tag.empty())
      refused.erase(submission_in(each.tag));
  for (const auto each : refused) {
    undecided_.erase(each);
    outcomes_.push_back({each, last_refusal_});
  }
  if (!refused.empty())
    (void)delivery_.forget_refused(); // a stored_lane ends the process if it cannot save
}

} // namespace signet::gateway
