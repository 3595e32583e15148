#include "tools/cli/messages/text_sender.hpp"

#include "clients/cpp/encryption_keys.hpp"
#include "clients/cpp/recipient_keys.hpp"
#include "tools/cli/messages/message_input.hpp"
#include "tools/cli/messages/send_report.hpp"

#include <iostream>

namespace signet::cli {
namespace {

/// How many messages are signed ahead of their receipt. They are stored before they leave.
constexpr std::size_t signed_ahead_max = 1'024;
/// A stream may run for weeks, during which the recipient adds and removes devices.
constexpr std::chrono::seconds readers_lifetime{1};

void report_counts(const lane_delivery::counts& counted, std::size_t all) {
  std::cerr << "signet: of " << all << (all == 1 ? " new message, " : " new messages, ") << counted.accepted
            << " accepted, " << counted.refused << " refused, " << counted.kept << " kept for the next signet send, "
            << all - counted.accepted - counted.refused - counted.kept << " not sent\n";
}

} // namespace

result<std::vector<encryption_key>> readers_for(const home& where, client& node, const correspondence& between,
                                                const message_flags& flags, const warning_handler& warn) {
  return choose_readers(where, node, between.who.who(), between.recipient, flags.privacy, warn);
}

text_sender::text_sender(const home& where, const correspondence& between, std::unique_ptr<client> node,
                         const message_flags& flags, const common_flags& common)
    : where_{where}, between_{between}, flags_{flags}, common_{common}, connection_{where, between.who,
                                                                                    node_urls(common),
                                                                                    options_from(flags, common),
                                                                                    connection_warnings_.handler()} {
  connection_.adopt(std::move(node));
}

status text_sender::with_node(const std::function<status(client&)>& work, lane_delivery* lane) {
  const auto subscribed_work = [&](client& node) {
    if (subscribed_generation_ != connection_.generation()) {
      if (auto subscribed = node.subscribe({receipts_topic}); !subscribed)
        return subscribed;
      if (flags_.privacy != "off")
        try_announce_encryption_key(where_, between_.who, node, print_warning);
      const lost_messages lost{where_, between_.who, print_warning, {}};
      if (auto repaired = lost.repair_locked(node, {between_.recipient, lane}); !repaired)
        return repaired;
      subscribed_generation_ = connection_.generation();
    }
    return work(node);
  };
  connection_warnings_.reset();
  return flags_.lines ? connection_.run(subscribed_work) : subscribed_work(*connection_.current());
}

void text_sender::keep_alive() {
  if (auto* node = connection_.current(); node && !node->poll())
    connection_.drop(); // the next text makes a new connection
}

status text_sender::refresh_readers(client& node) {
  if (in({}) < readers_expire_at_)
    return {};
  return readers_for(where_, node, between_, flags_, privacy_warnings_.handler())
      .transform([&](std::vector<encryption_key> keys) {
        readers_ = std::move(keys);
        readers_expire_at_ = in(readers_lifetime);
      });
}

int text_sender::send_batch(lane_delivery& lane, std::span<const std::string> texts) {
  const auto messages = lane.load().and_then([&] { return messages_of(flags_, texts); });
  std::optional<wall_ms> cluster_time;
  const auto find_time = [&](client& node) {
    return node.cluster_time().transform([&](wall_ms found) { cluster_time = found; });
  };
  const auto timed = messages.and_then([&](const auto& all) {
    return std::ranges::any_of(all, &unsigned_message::ttl_s) ? with_node(find_time, &lane) : status{};
  });
  if (const auto stored = timed.and_then([&] { return lane.append(*messages, readers_, cluster_time); }); !stored)
    return report(stored.error(), common_);
  std::optional<lane_delivery::delivery_result> ended;
  const auto deliver = [&](client& node) {
    ended = lane.deliver(node);
    return ended->stopped ? classify_stop(*ended->stopped).transform([](const std::string&) {}) : status{};
  };
  const auto connected = with_node(deliver, &lane);
  return ended ? report_delivery(*ended, common_) : report(connected.error(), common_);
}

int text_sender::send(std::span<const std::string> texts) {
  const auto lock = where_.lock_lanes(between_.who);
  const auto ready =
      lock.and_then([&](const home::lock&) { return with_node([&](client& node) { return refresh_readers(node); }); });
  if (!ready) {
    text_count_ += text_count_ > 0 ? texts.size() : 0; // no totals are printed if nothing was ever signed
    return report(ready.error(), common_);
  }
  text_count_ += texts.size();
  shows_progress_ = shows_progress_ || (is_terminal(2) && texts.size() > batch_messages_max);
  const auto on_outcome = [&](const message_outcome& said) {
    has_refused_ = has_refused_ || !said.line.outcome.good();
    print_outcome(said, shows_progress_, common_);
  };
  lane_delivery lane{{where_, between_, connection_.cluster()}, on_outcome, print_warning};
  int code = exit_good;
  for (std::size_t done = 0; code == exit_good && done < texts.size(); done += signed_ahead_max) {
    code = send_batch(lane, texts.subspan(done, std::min(texts.size() - done, signed_ahead_max)));
    if (shows_progress_)
      std::cerr << "\r" << counted_.accepted + lane.counted().accepted << " of " << text_count_ << " accepted"
                << std::flush;
  }
  counted_.accepted += lane.counted().accepted;
  counted_.refused += lane.counted().refused;
  counted_.kept += lane.counted().kept;
  std::cout.flush();
  return code;
}

int text_sender::finish(int code) const {
  if (shows_progress_)
    std::cerr << "\n";
  if (code == exit_good && !has_refused_) {
    if (!common_.json && text_count_ > 16)
      std::cout << text_count_ << " messages accepted\n";
    return exit_good;
  }
  if (text_count_ > 0)
    report_counts(counted_, text_count_);
  return code == exit_good ? exit_refused : code;
}

} // namespace signet::cli
