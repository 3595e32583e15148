// signet send: from texts and files to accepted messages.

#include "clients/cpp/encryption_keys.hpp"
#include "clients/cpp/recipient_keys.hpp"
#include "tools/cli/message_input.hpp"
#include "tools/cli/messages.hpp"
#include "tools/cli/send_report.hpp"

#include <iostream>
#include <nlohmann/json.hpp>
#include <span>

namespace signet::cli {

client_options options_from(const message_flags& flags, const common_flags& common) {
  auto out = options_for(flags.trust, common);
  out.client_id = flags.client_id;
  out.patience = std::chrono::milliseconds(static_cast<std::int64_t>(flags.patience_s * 1000));
  return out;
}

nlohmann::json to_json(const outcome& said, const link& which) {
  nlohmann::json out{{"outcome", name(said.code)}, {"link", which.hex()}};
  if (said.good())
    out["index"] = value(said.index);
  if (value(said.expected) != 0)
    out["expected"] = value(said.expected);
  return out;
}

namespace {

/// How many messages are signed ahead of their receipt.
constexpr std::size_t signed_ahead_max = 1'024;
void report_counts(const lane_delivery::counts& counted, std::size_t all) {
  std::cerr << "signet: of " << all << (all == 1 ? " new message, " : " new messages, ") << counted.accepted << " accepted, " << counted.refused
            << " refused, " << counted.kept << " kept for the next signet send, " << all - counted.accepted - counted.refused - counted.kept
            << " not sent\n";
}

result<std::vector<reading_key>> readers_for(const home& where, client& node, const correspondence& between, const message_flags& flags) {
  auto readers = choose_readers(where, node, between.who.who(), between.recipient, flags.privacy, print_warning);
  if (!readers && readers.error().code == ec::not_private)
    readers.error().context += "; to send it unencrypted, use --privacy off";
  return readers;
}

/// Gives the flags of the message that names it.
result<message_flags> upload_for(const home& where, const correspondence& between, message_flags flags, const common_flags& common) {
  const auto readers = client::connect(where, between.who, options_from(flags, common)).and_then([&](const std::unique_ptr<client>& node) {
    return readers_for(where, *node, between, flags);
  });
  const auto texts = readers.and_then([&](const auto&) { return texts_of(flags); });
  return texts.and_then([&](const auto&) { return make_file_transfer(where, between.who, options_from(flags, common)).upload(flags.file, !readers->empty()); })
    .map([&](attachment_metadata metadata) {
      // The text has been read, and standard input cannot be read twice.
      metadata.text = texts->front();
      flags.text.clear();
      flags.privacy = readers->empty() ? "off" : "required";  // its key never goes in the clear
      flags.file.clear();
      flags.uploaded = std::move(metadata);
      return flags;
    });
}

int send_file(const message_flags& flags, const common_flags& common) {
  const auto where = home::find(common.home);
  const auto message = find_correspondence(where, flags.as, flags.to).and_then([&](const correspondence& between) { return upload_for(where, between, flags, common); });
  return message ? send(*message, common) : report(message.error(), common);
}

} // namespace

int send(const message_flags& flags, const common_flags& common) {
  if (const auto checked = messages_of(flags, {}); !checked)  // before anything is uploaded
    return report(checked.error(), common);
  if (!flags.file.empty())
    return send_file(flags, common);
  const auto where = home::find(common.home);
  auto between = find_correspondence(where, flags.as, flags.to);
  if (!between)
    return report(between.error(), common);
  const auto& who = between->who;
  auto to = client::connect(where, who, options_from(flags, common));
  if (!to)
    return report(to.error(), common);
  if (auto subscribed = (*to)->subscribe({receipts_topic}); !subscribed)
    return report(subscribed.error(), common);
  const auto cluster = (*to)->node().cluster;
  auto lock = where.lock_lanes(who);
  if (!lock)
    return report(lock.error(), common);
  auto texts = texts_of(flags);
  if (!texts)
    return report(texts.error(), common);
  if (flags.privacy != "off")
    try_announce_reading_key(where, who, **to, print_warning);
  const auto readers = readers_for(where, **to, *between, flags);
  if (!readers)
    return report(readers.error(), common);

  // A batch at a time: what is signed and not accepted is written down before it leaves, and there is never much of it.
  const bool shows_progress = is_terminal(2) && texts->size() > batch_messages_max;
  bool has_refused = false;
  const auto on_outcome = [&](const message_outcome& said) {
    has_refused = has_refused || !said.line.outcome.good();
    print_outcome(said, shows_progress, common);
  };
  lane_delivery run{{where, *between, cluster}, on_outcome, print_warning};
  int code = exit_good;
  std::size_t done = 0;
  while (code == exit_good && done < texts->size()) {
    const auto some = std::min(texts->size() - done, signed_ahead_max);
    const auto messages = run.load().and_then([&] { return messages_of(flags, std::span(*texts).subspan(done, some)); });
    const auto stored = messages.and_then([&](const auto& all) { return run.append(all, *readers); });
    code = stored ? report_delivery(run.deliver(**to), common) : report(stored.error(), common);
    done += some;
    if (shows_progress)
      std::cerr << "\r" << run.counted().accepted << " of " << texts->size() << " accepted" << std::flush;
  }
  if (shows_progress)
    std::cerr << "\n";
  if (code != exit_good || has_refused) {
    report_counts(run.counted(), texts->size());
    code = code == exit_good ? exit_refused : code;
  } else if (!common.json && texts->size() > 16) {
    std::cout << texts->size() << " messages accepted\n";
  }
  (*to)->leave();
  return code;
}

} // namespace signet::cli
