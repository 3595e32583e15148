#include "clients/cpp/lane_delivery.hpp"

#include "clients/cpp/key_renewal.hpp"
#include "clients/cpp/placeholders.hpp"
#include "clients/cpp/unsent.hpp"

namespace signet::client_core {
namespace {

/// Is this what the node has to say of these messages? Another receipt, or one that leaves some of them out, says
/// nothing of them.
bool is_about(const receipt& said, const built_batch& batch) {
  if (!said.problem.empty())
    return said.lines.empty() && (said.root.is_zero() || said.root == batch.root);
  return said.root == batch.root &&
         std::equal(said.lines.begin(), said.lines.end(), batch.links.begin(), batch.links.end(),
                    [](const auto& line, const auto& each) { return line.link.is_zero() || line.link == each; });
}

struct stop_classifier {
  result<std::string> operator()(const error& problem) const { return std::unexpected(problem); }
  result<std::string> operator()(const outcome_unknown& stop) const { return fail(ec::unknown_outcome, stop.detail); }
  result<std::string> operator()(const batch_not_taken& stop) const {
    if (stop.reason == "no_quorum" || stop.reason == name(ec::disk_full))
      return fail(ec::not_leader, stop.reason);
    return stop.reason.empty() ? std::string{mqtt::name(stop.code)} : stop.reason;
  }
  result<std::string> operator()(const batch_refused& stop) const { return stop.problem; }
  result<std::string> operator()(const lane_blocked& stop) const { return std::string{name(stop.code)}; }
};

} // namespace

result<std::string> classify_stop(const delivery_stop& stop) { return std::visit(stop_classifier{}, stop); }

bool is_about_contents(outcome_code code) {
  using enum outcome_code;
  return code == file_missing || code == object_fork || code == too_large || code == malformed;
}

status lane_delivery::load() {
  return place_.load().transform([&](lane_file loaded) { lane_ = std::move(loaded); });
}

status lane_delivery::append(std::span<const unsigned_message> messages, std::span<const encryption_key> readers,
                             std::optional<wall_ms> cluster_time) {
  auto stored =
      append_to_lane(lane_, place_, messages, readers, cluster_time).and_then([&] { return place_.save(lane_); });
  if (stored)
    counted_.kept = messages.size();
  has_delivered_ = false;
  return stored;
}

status lane_delivery::take_published(std::span<const receipt::line> lines) {
  take(lines);
  return place_.save(lane_);
}

lane_delivery::delivery_result lane_delivery::deliver(client& node) {
  went_back_ = false;
  stop stopped;
  if (std::exchange(has_delivered_, true) || lane_.waiting.size() > counted_.kept)
    if (const auto renewed = renew_keys(node); !renewed)
      stopped = renewed.error();
  while (!stopped && !lane_.waiting.empty())
    stopped = send_batch(node);
  return {std::move(stopped), place_.save(lane_)};
}

std::expected<receipt, delivery_stop> lane_delivery::publish(client& node, const built_batch& batch) {
  // A receipt that refused an earlier attempt with the same bytes must not be taken for the answer to this one.
  while (const auto stale = node.take_queued(receipts_topic))
    (void)node.ack(*stale);
  const auto id = node.start_publish(outbox_topic, batch.serialised);
  if (!id)
    return std::unexpected(outcome_unknown{id.error().context});
  return await_receipt(node, *id, batch, reason_);
}

std::expected<receipt, delivery_stop> await_receipt(client& node, mqtt::packet_id id, const built_batch& batch,
                                                    std::string& reason) {
  const auto acked = node.finish_publish(id);
  if (!acked)
    return std::unexpected(outcome_unknown{acked.error().context});
  reason = acked->reason;
  if (acked->code == mqtt::reason_code::quota_exceeded || reason == "no_quorum")
    return std::unexpected(batch_not_taken{acked->code, reason});
  for (const auto until = in(node.timeout());;) {
    const auto got = node.next(until, receipts_topic);
    if (!got)
      return std::unexpected(got.error());
    if (!*got)
      return std::unexpected(outcome_unknown{"timed out waiting for the receipt"});
    (void)node.ack(**got);
    auto answer = open_receipt((*got)->payload);
    if (!answer || !is_about(*answer, batch))
      continue;
    if (!answer->problem.empty())
      return std::unexpected(batch_refused{answer->problem, answer->retry_after_ms});
    return std::move(*answer);
  }
}

void lane_delivery::count_off(std::size_t still_waiting, std::size_t& into) {
  const auto ended = counted_.kept - std::min(counted_.kept, still_waiting);
  into += ended;
  counted_.kept -= ended;
}

void lane_delivery::notify(std::size_t index, const receipt::line& line) {
  const auto behind = lane_.waiting.size() - index - 1;
  on_outcome_({lane_.waiting[index], line, lane_.waiting.size(), behind, behind < counted_.kept, reason_});
}

void lane_delivery::take(std::span<const receipt::line> lines) {
  for (std::size_t i = 0; i < lines.size(); ++i) {
    lane_.waiting[i].index = lines[i].outcome.index;
    notify(i, lines[i]);
  }
  lane_.take(lines.size());
  count_off(lane_.waiting.size(), counted_.accepted);
}

/// A node closes the connection for a packet above its limit, so the message is refused here.
lane_delivery::stop lane_delivery::refuse_too_large(client& node) {
  // It may have been accepted before the limit was lowered.
  const auto end = ask_lane_end(node, place_.between.recipient);
  if (!end)
    return outcome_unknown{"a message exceeds the node's packet limit, and the node does not say whether it has it"};
  if (take_accepted(end))
    return std::nullopt;
  reason_ = "the node's limits.inbound_packet_bytes is " + std::to_string(node.packet_bytes_max());
  return refuse_first({{outcome_code::too_large, {}, {}}, lane_.waiting.front().link});
}

lane_delivery::stop lane_delivery::send_batch(client& node) {
  if (batched_size(lane_.waiting.front()) > batch_capacity(node.packet_bytes_max()))
    return refuse_too_large(node);
  std::size_t count = 0;
  const auto batch = batch_of(*place_.between.key, lane_.waiting, 0, count, node.packet_bytes_max());
  if (!batch)
    return batch.error();
  const auto answer = publish(node, *batch);
  if (!answer)
    return answer.error();
  const auto refused =
      std::ranges::find_if(answer->lines, [](const receipt::line& line) { return !line.outcome.good(); });
  take({answer->lines.begin(), refused});
  if (refused == answer->lines.end())
    return std::nullopt;
  const auto repaired = repair_lane(node, refused->outcome);
  if (!repaired)
    return repaired.error();
  return *repaired ? std::nullopt : refuse_first(*refused);
}

bool lane_delivery::take_accepted(const std::optional<lane_tail>& end) {
  std::vector<receipt::line> lines;
  for (const auto& each : std::span(lane_.waiting).first(count_accepted(lane_, end)))
    lines.push_back({{outcome_code::duplicate, {}, {}}, each.link});
  take(lines);
  return !lines.empty();
}

status lane_delivery::renew_keys(client& node) {
  const auto readers = find_changed_readers(lane_, place_, node, warn_);
  if (!readers || readers->empty())
    return readers.transform([](const auto&) {});
  const auto end = ask_lane_end(node, place_.between.recipient);
  if (!end)
    return {}; // the connection has failed, which the next publication reports
  if (is_renewed(lane_, place_))
    if (const auto restored = restore_accepted_versions(end); !restored)
      return std::unexpected(restored.error());
  take_accepted(end);
  return sign_or_undo(set_aside_outdated(lane_, place_), *readers);
}

result<bool> lane_delivery::restore_accepted_versions(const std::optional<lane_tail>& end) {
  const auto accepted = find_accepted_versions(lane_, *end);
  const auto first = std::ranges::find_if(lane_.waiting, is_private);
  if (accepted.empty() || std::ssize(accepted) > lane_.waiting.end() - first)
    return false;
  const std::vector behind(first + std::ssize(accepted), lane_.waiting.end());
  lane_.waiting.erase(first, lane_.waiting.end());
  lane_.waiting.insert(lane_.waiting.end(), accepted.begin(), accepted.end());
  lane_.refused.clear();
  lane_.tail = {lane_.waiting.back().n, lane_.waiting.back().link};
  return sign_or_undo(behind).transform([] { return true; });
}

result<bool> lane_delivery::repair_lane(client& node, const outcome& said) {
  // Numbers whose records are pruned are refused unless their batch reaches the end of the lane. The link there proves
  // all before it.
  const auto end = said.code == outcome_code::fork ? ask_lane_end(node, place_.between.recipient) : std::nullopt;
  if (take_accepted(end))
    return true;
  if (said.code == outcome_code::fork && is_renewed(lane_, place_)) {
    // Any guess here could send a message twice.
    if (!end || end->n < lane_.waiting.front().n)
      return fail(ec::unknown_outcome,
                  "the node does not say which version of a queued message the cluster has accepted");
    return restore_accepted_versions(end);
  }
  if (went_back_)
    return false;
  if (said.code == outcome_code::gap && !lane_.taken.empty())
    if (const auto noted = note_erased_elsewhere(place_.between.who, node, lane_.taken); !noted)
      return std::unexpected(noted.error());
  const auto count = said.code == outcome_code::gap ? take_back(said.expected) : 0;
  if (!count)
    return std::unexpected(count.error());
  if (*count > 0) {
    warn_("the node has lost " + std::to_string(*count) + (*count == 1 ? " message" : " messages") +
          " that it had accepted; resending");
    return went_back_ = true;
  }
  if (said.code != outcome_code::fork || lane_.refused.empty() || lane_.refused.front().n != lane_.waiting.front().n)
    return false;
  // What a node refused stands under this number, it seems. So it takes its place again, with the same bytes.
  const auto behind = std::exchange(lane_.waiting, std::exchange(lane_.refused, {}));
  lane_.tail = {lane_.waiting.back().n, lane_.waiting.back().link};
  warn_("messages that a node reported as refused were accepted after all");
  went_back_ = true;
  return sign_or_undo(behind).transform([] { return true; });
}

lane_delivery::stop lane_delivery::refuse_first(const receipt::line& line) {
  const auto code = line.outcome.code;
  notify(0, line);
  if (code == outcome_code::gap && !went_back_ && line.outcome.expected < lane_.waiting.front().n)
    return lane_blocked{code, line.outcome.expected};
  if (code == outcome_code::gap || code == outcome_code::fork || code == outcome_code::rate_limited)
    return lane_blocked{code};
  if (!is_about_contents(code)) { // It holds for the whole lane. Messages of earlier calls stay queued.
    lane_.refuse(counted_.kept);
    if (const auto saved = sign_or_undo({}); !saved)
      return saved.error();
    count_off(0, counted_.refused);
    return lane_blocked{code};
  }
  const std::vector behind(lane_.waiting.begin() + 1, lane_.waiting.end());
  lane_.refuse(lane_.waiting.size());
  lane_.refused.resize(1);
  if (const auto renumbered = sign_or_undo(behind); !renumbered)
    return renumbered.error();
  count_off(lane_.waiting.size(), counted_.refused);
  return std::nullopt;
}

status lane_delivery::refuse_waiting(std::size_t resent) {
  lane_.take(resent);
  lane_.refuse(lane_.waiting.size());
  return sign_or_undo({}).transform([&] { count_off(0, counted_.refused); });
}

result<std::size_t> lane_delivery::take_back(lane_number first) {
  const auto count = lane_.take_back(first);
  const auto lost = std::span{lane_.waiting}.first(count);
  const auto hole = static_cast<std::size_t>(std::ranges::find_if(lost, is_placeholder) - lost.begin());
  if (hole == count)
    return count;
  std::vector<lane_file::pending> behind;
  for (auto i = hole; i < lane_.waiting.size(); ++i)
    if (const auto& each = lane_.waiting[i]; is_placeholder(each))
      notify(i, {{outcome_code::malformed, {}, {}}, each.link});
    else
      behind.push_back(each);
  lane_.refuse(lane_.waiting.size() - hole);
  lane_.refused.clear();
  return sign_or_undo(behind).transform([&] { return count; });
}

result<bool> lane_delivery::take_back_lost(client& node, const lane_tail& end) {
  return (lane_.taken.empty() ? status{} : note_erased_elsewhere(place_.between.who, node, lane_.taken))
      .and_then([&] { return take_back(next(end.n)); })
      .transform([](std::size_t count) { return count > 0; });
}

std::size_t lane_delivery::taken_bytes() const {
  std::size_t size = 0;
  for (const auto& each : lane_.taken)
    size += sizeof each + each.body.size();
  return size;
}

status lane_delivery::forget_refused() {
  lane_.refused.clear();
  return place_.save(lane_);
}

status lane_delivery::continue_after(const lane_tail& end) {
  const auto before = std::exchange(lane_, {end, {}, {}, {}, lane_.readers});
  return sign_or_undo(before.waiting);
}

status lane_delivery::sign_or_undo(std::span<const lane_file::pending> messages,
                                   std::span<const encryption_key> readers) {
  auto done = sign_again(lane_, place_, messages, readers).and_then([&] { return place_.save(lane_); });
  if (!done)
    lane_ = place_.load().value_or(lane_);
  return done;
}

} // namespace signet::client_core
