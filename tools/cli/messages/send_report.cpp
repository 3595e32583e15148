#include "tools/cli/messages/send_report.hpp"

#include <iostream>
#include <nlohmann/json.hpp>

namespace signet::cli {
namespace {

constexpr const char* kept_for_next =
    "; the message is kept and will be sent first by the next signet send, so do not supply it again";

/// What a refused message needs its author to do.
std::string advice(const outcome& said, const std::string& reason) {
  switch (said.code) {
    case outcome_code::rate_limited: return harmless(reason) + kept_for_next;
    case outcome_code::fork:
      return "another message already has this number, so this home was probably copied or restored from a backup, or "
             "the cluster was restored twice. Continue with new keys: signet id rotate";
    case outcome_code::gap:
      return "the node expects number " + to_string(said.expected) +
             ", which this home no longer has. If it was accepted once, the node's store was replaced by an older "
             "copy, which lacks your messages from that number on. Continue with new keys: signet id rotate";
    case outcome_code::not_for_here:
      return "the recipient is not published here, or was erased; a new recipient must first run: signet id publish";
    case outcome_code::revoked_key: return "this key was replaced by a newer version of the identity";
    case outcome_code::file_missing: return "its file is no longer stored; send it again";
    case outcome_code::too_large:
      return (reason.empty() ? "it exceeds a limit of the node" : harmless(reason)) +
             "; split it, or send it as a file";
    default: return harmless(reason);
  }
}

/// Prints why a lane has stopped, and returns the exit code.
struct stop_reporter {
  const common_flags& common;

  int operator()(const error& problem) const { return report(problem, common); }
  int operator()(const outcome_unknown& stop) const {
    // The general advice of this code is to repeat the request, which would send a second message.
    return report(
        {ec::unknown_outcome, "the outcome is unknown: " + stop.detail + kept_for_next, error_cause::explained},
        common);
  }
  int operator()(const batch_not_taken& stop) const {
    std::cerr << "signet: temporarily refused: "
              << (stop.reason.empty() ? std::string(mqtt::name(stop.code)) : harmless(stop.reason)) << kept_for_next
              << "\n";
    if (common.json)
      print({{"problem", stop.reason}, {"code", mqtt::name(stop.code)}});
    return exit_refused;
  }
  int operator()(const batch_refused& stop) const {
    std::cerr << "signet: the batch was refused: " << harmless(stop.problem) << "\n";
    if (common.json)
      print({{"problem", stop.problem}, {"retry_after_ms", stop.retry_after_ms}});
    return exit_refused;
  }
  /// print_outcome() has explained the refusal.
  int operator()(const lane_blocked&) const { return exit_refused; }
};

} // namespace

void print_outcome(const message_outcome& said, bool is_quiet, const common_flags& common) {
  constexpr std::size_t listed_max = 16;
  const auto& outcome = said.line.outcome;
  const std::string word{name(outcome.code)};
  if (common.json) {
    auto line = to_json(outcome, said.line.link);
    if (outcome.good())
      line["private"] = is_private(said.message);
    print(line);
  }
  if (!outcome.good()) {
    const auto next_step = advice(outcome, said.reason);
    std::cerr << "signet: message " << value(said.message.n) << (said.is_new ? "" : " of an earlier command")
              << " was not accepted (" << paint(colour::red, word, 2) << ")" << (next_step.empty() ? "" : ": ")
              << next_step << "\n";
  } else if (!common.json && !is_quiet && said.lane_size <= listed_max) {
    std::cout << paint(colour::green, word) << "  n " << value(said.message.n) << "  log index " << value(outcome.index)
              << "\n";
  }
}

int report_delivery(const lane_delivery::delivery_result& ended, const common_flags& common) {
  const int code = ended.stopped ? std::visit(stop_reporter{common}, *ended.stopped) : exit_good;
  return ended.saved ? code : report(ended.saved.error(), common);
}

} // namespace signet::cli
