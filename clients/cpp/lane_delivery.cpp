#include "clients/cpp/lane_delivery.hpp"

#include <iostream>
#include <nlohmann/json.hpp>

namespace signet::cli {
namespace {

constexpr const char* kept_for_next = "; it is kept and goes first with the next: signet send";

/// What a refused message needs its author to do.
std::string advice(const outcome& said, const std::string& reason) {
  switch (said.code) {
    case outcome_code::rate_limited: return harmless(reason) + "; it is kept and goes first with the next: signet send";
    case outcome_code::fork:
      return "another message stands under this number: was this home restored from a backup, or copied? Go on with "
             "new keys: signet id rotate";
    case outcome_code::gap:
      return "the node expects number " + to_string(said.expected) +
             ", which this home no longer has. If it was accepted once, the node has "
             "been restored from a backup and has lost what you wrote from there on. Go on with new keys: signet id "
             "rotate";
    case outcome_code::not_for_here:
      return "the node does not know the recipient; they publish themselves with: signet id publish";
    case outcome_code::revoked_key: return "this key was replaced by a newer version of the identity";
    case outcome_code::file_missing: return "its file has gone meanwhile; send it again";
    default: return "";
  }
}

/// Is this what the node has to say of these messages? Another receipt, or one that leaves some of them out, says
/// nothing of them.
bool is_about(const receipt& said, const built_batch& batch, std::span<const lane_file::pending> sent) {
  if (!said.problem.empty())
    return said.lines.empty() && (said.root.is_zero() || said.root == batch.root);
  return said.root == batch.root &&
         std::equal(said.lines.begin(), said.lines.end(), sent.begin(), sent.end(),
                    [](const auto& line, const auto& each) { return line.link.is_zero() || line.link == each.link; });
}

bool is_about_contents(outcome_code code) {
  using enum outcome_code;
  return code == file_missing || code == object_fork || code == too_large || code == malformed;
}

} // namespace

int lane_delivery::send(std::span<const std::string> texts, std::span<const reading_key> readers) {
  const auto signed_all = place_.load()
                              .and_then([&](lane_file loaded) {
                                lane_ = std::move(loaded);
                                return append_to_lane(lane_, place_, flags_, texts, readers);
                              })
                              .and_then([&] { return place_.save(lane_); });
  if (!signed_all)
    return report(signed_all.error(), common_);
  counted_.kept = texts.size();
  went_back_ = false;
  stop stopped;
  while (!stopped && !lane_.waiting.empty())
    stopped = send_batch();
  const auto saved = place_.save(lane_);
  return saved ? stopped.value_or(exit_good) : report(saved.error(), common_);
}

tl::expected<receipt, int> lane_delivery::publish(const built_batch& batch, std::size_t count) {
  const auto acked = node_.publish("signet/v1/outbox", batch.serialised);
  if (!acked)
    return tl::make_unexpected(report({ec::unknown_outcome, acked.error().context + kept_for_next}, common_));
  reason_ = acked->reason;
  if (acked->code == mqtt::reason_code::quota_exceeded || reason_ == "no_quorum") {
    // Nothing of it has been taken, so no receipt is waited for.
    std::cerr << "signet: not taken now: "
              << (reason_.empty() ? std::string(mqtt::name(acked->code)) : harmless(reason_)) << kept_for_next << "\n";
    if (common_.json)
      print({{"problem", reason_}, {"code", mqtt::name(acked->code)}});
    return tl::make_unexpected(exit_refused);
  }
  for (const auto until = in(options_from(flags_, common_).patience);;) {
    const auto got = node_.next(until);
    if (!got)
      return tl::make_unexpected(report(got.error(), common_));
    if (!*got)
      return tl::make_unexpected(
          report({ec::unknown_outcome, std::string{"no receipt in time"} + kept_for_next}, common_));
    (void)node_.ack(**got);
    auto answer = open_receipt((*got)->payload);
    if (!answer || !is_about(*answer, batch, std::span(lane_.waiting).first(count)))
      continue;
    if (answer->problem.empty())
      return std::move(*answer);
    std::cerr << "signet: the batch was refused: " << harmless(answer->problem) << "\n";
    if (common_.json)
      print({{"problem", answer->problem}, {"retry_after_ms", answer->retry_after_ms}});
    return tl::make_unexpected(exit_refused);
  }
}

void lane_delivery::count_off(std::size_t still_waiting, std::size_t& into) {
  const auto ended = counted_.kept - std::min(counted_.kept, still_waiting);
  into += ended;
  counted_.kept -= ended;
}

void lane_delivery::take(std::span<const receipt::line> lines) {
  constexpr std::size_t listed_max = 16;
  for (std::size_t i = 0; i < lines.size(); ++i) {
    lane_.waiting[i].index = lines[i].outcome.index;
    if (common_.json) {
      auto said = to_json(lines[i].outcome, lines[i].link);
      said["private"] = read_object(lane_.waiting[i].body).value_or(message_object{}).type == private_type;
      print(said);
    } else if (!is_quiet_ && lane_.waiting.size() <= listed_max) {
      std::cout << paint(colour::green, std::string(name(lines[i].outcome.code))) << "  n " << value(lane_.waiting[i].n)
                << "  log index " << value(lines[i].outcome.index) << "\n";
    }
  }
  lane_.take(lines.size());
  count_off(lane_.waiting.size(), counted_.accepted);
}

lane_delivery::stop lane_delivery::send_batch() {
  std::size_t count = 0;
  const auto batch = batch_of(place_.between.key, lane_.waiting, 0, count);
  if (!batch)
    return report(batch.error(), common_);
  const auto answer = publish(*batch, count);
  if (!answer)
    return answer.error();
  const auto refused =
      std::ranges::find_if(answer->lines, [](const receipt::line& line) { return !line.outcome.good(); });
  take({answer->lines.begin(), refused});
  if (refused == answer->lines.end())
    return std::nullopt;
  const auto mended = mend_lane(refused->outcome);
  return !mended ? report(mended.error(), common_) : *mended ? std::nullopt : refuse_first(*refused);
}

result<bool> lane_delivery::mend_lane(const outcome& said) {
  // Numbers whose records are pruned are refused unless their batch reaches the end of the lane. The link there proves
  // all before it.
  const auto end = said.code == outcome_code::fork ? ask_lane_end(node_, place_.between.recipient) : std::nullopt;
  if (const auto accepted = count_accepted(lane_, end); accepted > 0) {
    std::vector<receipt::line> lines;
    for (const auto& each : std::span(lane_.waiting).first(accepted))
      lines.push_back({{outcome_code::duplicate, {}, {}}, each.link});
    take(lines);
    return true;
  }
  if (went_back_)
    return false;
  if (const auto count = said.code == outcome_code::gap ? lane_.take_back(said.expected) : 0; count > 0) {
    std::cerr << "signet: the node does not have " << count
              << " messages that it said it had taken; they are sent again\n";
    return went_back_ = true;
  }
  if (said.code != outcome_code::fork || lane_.refused.empty() || lane_.refused.front().n != lane_.waiting.front().n)
    return false;
  // What a node refused stands under this number, it seems. So it takes its place again, with the same bytes.
  const auto behind = std::exchange(lane_.waiting, std::exchange(lane_.refused, {}));
  lane_.tail = {lane_.waiting.back().n, lane_.waiting.back().link};
  std::cerr << "signet: messages that a node said it had refused were accepted after all\n";
  went_back_ = true;
  return sign_or_undo(behind).map([] { return true; });
}

lane_delivery::stop lane_delivery::refuse_first(const receipt::line& line) {
  const auto code = line.outcome.code;
  const bool is_new = lane_.waiting.size() <= counted_.kept;
  if (common_.json)
    print(to_json(line.outcome, line.link));
  std::cerr << "signet: " << paint(colour::red, std::string(name(code)), 2) << " for message n "
            << value(lane_.waiting.front().n) << (is_new ? "" : " of an earlier command") << ": "
            << advice(line.outcome, reason_) << "\n";
  has_refused_ = true;
  if (code == outcome_code::gap || code == outcome_code::fork || code == outcome_code::rate_limited)
    return exit_refused;
  if (!is_about_contents(code)) { // it holds for the whole lane. Messages of earlier commands wait for a better time
    lane_.refuse(counted_.kept);
    count_off(0, counted_.refused);
    return exit_refused;
  }
  const std::vector behind(lane_.waiting.begin() + 1, lane_.waiting.end());
  lane_.refuse(lane_.waiting.size());
  lane_.refused.resize(1);
  if (const auto renumbered = sign_or_undo(behind); !renumbered)
    return report(renumbered.error(), common_);
  count_off(lane_.waiting.size(), counted_.refused);
  return std::nullopt;
}

status lane_delivery::sign_or_undo(std::span<const lane_file::pending> messages) {
  auto done = sign_again(lane_, place_, messages).and_then([&] { return place_.save(lane_); });
  if (!done)
    lane_ = place_.load().value_or(lane_);
  return done;
}

} // namespace signet::cli
