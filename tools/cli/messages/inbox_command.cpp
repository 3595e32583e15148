// signet inbox: what a node has sent, checked and printed.

#include "clients/cpp/encryption_keys.hpp"
#include "clients/cpp/lost_messages.hpp"
#include "tools/cli/messages/inbox_printer.hpp"
#include "tools/cli/node_list.hpp"

#include <iostream>
#include <nlohmann/json.hpp>

namespace signet::cli {
namespace {

int report_lie(const std::string& what, const common_flags& common) {
  const std::string sentence = "the node sent a delivery that does not verify";
  if (common.json)
    print({{"error", "bad_delivery"}, {"message", sentence}, {"context", what}});
  std::cerr << paint(colour::red, "signet: ", 2) << sentence << ": " << harmless(what)
            << ". Nothing of this delivery was printed or acknowledged; try another node with --node\n";
  return exit_refused;
}

/// Fails if the node does not answer, or has reported that it has no majority.
status check_node(client& node, const own_identity& who) {
  auto health = node.lookup(who.who()).transform([](const client::identity_answer&) {});
  while (const auto notice = health ? node.take_queued(session_topic) : std::nullopt)
    health = check_notice(notice->payload);
  return health;
}

/// One run of signet inbox. Its functions return an error if the connection has failed. Any other failure is reported
/// at once and sets the exit code, so that it is never retried.
class inbox_command {
public:
  inbox_command(const home& where, const own_identity& who, const message_flags& flags, const common_flags& common)
    : where_{where}, who_{who}, flags_{flags}, common_{common}, out_{where, flags, common},
      connection_{where, who, node_urls(common), options_from(flags, common), warnings_.handler()} {}

  int run(std::unique_ptr<client> first) {
    connection_.adopt(std::move(first));
    const auto work = [this](client& node) { return read(node); };
    auto done = flags_.follow ? connection_.run(work) : work(*connection_.current());
    while (!done && flags_.follow && is_transient(done.error().code) && !is_login_denied(done.error()))
      done = connection_.run(work);
    if (!done)
      return report(done.error(), common_);
    if (failure_code_)
      return *failure_code_;
    if (flags_.from == 0)
      delete_old_encryption_keys(where_, who_, *connection_.current(), out_.read_up_to());
    if (out_.redelivered() > 0)
      std::cerr << "signet: " << out_.redelivered()
                << (out_.redelivered() == 1 ? " redelivered message was" : " redelivered messages were")
                << " skipped; to print all messages, run: signet inbox --as " << who_.name << " --from 1\n";
    return out_.has_missed_files() ? exit_refused : exit_good;
  }

private:
  status stop_with(int code) {
    failure_code_ = code;
    return {};
  }

  /// Reads on one connection until the command is over.
  status read(client& node) {
    auto reader = lost_messages{where_, who_, print_warning, {}}.repair(node).and_then([&] {
      return inbox_reader::subscribe(where_, who_, node,
                                     {.announces_key = flags_.privacy != "off", .from = out_.resume(), .warn = print_warning});
    });
    if (!reader)
      return has_subscribed_ ? std::unexpected(reader.error()) : stop_with(report(reader.error(), common_));
    if (std::exchange(has_subscribed_, true))
      print_warning("reconnected");
    warnings_.reset();
    auto options = options_from(flags_, common_);
    options.cluster = connection_.cluster();
    auto files = make_file_transfer(where_, who_, options, common_, &node);
    // Following in steps lets poll() notice a node that has become silent.
    const auto wait = std::chrono::milliseconds(flags_.follow ? 2'000 : static_cast<std::int64_t>(flags_.wait_s * 1000));
    while (!failure_code_ && !out_.is_at_limit()) {
      reader->maintain_keys(out_.read_up_to());
      const auto got = node.next(in(wait));
      if (!got)
        return std::unexpected(got.error());
      if (!*got && !flags_.follow)
        break;
      if (auto handled = *got ? handle(**got, node, *reader, files) : node.poll(); !handled)
        return handled;
    }
    return {};
  }

  status handle(const mqtt::publish& got, client& node, inbox_reader& reader, file_transfer& files) {
    if (got.topic != inbox_topic)
      return node.ack(got).and_then([&] { return flags_.follow && got.topic == session_topic ? check_notice(got.payload) : status{}; });
    const auto entries = reader.verify(got.payload);
    if (!entries)
      return flags_.follow && !reader.last_lookup() ? reader.last_lookup() : stop_with(report_lie(entries.error(), common_));
    const auto printed = out_.print(*entries, reader, files);
    // Acknowledged only now that it is on the screen, or in the pipe: after an earlier crash it is shown again.
    if (!std::cout.flush())
      return stop_with(exit_io);
    if (const auto saved = reader.history().save(); !saved)
      return stop_with(report(saved.error(), common_));
    if (!printed)
      return handle_unprinted(printed.error(), node);
    if (!out_.is_at_limit())
      return node.ack(got);
    const bool is_whole = std::visit([](const auto& last) { return last.position; }, entries->back()) == out_.read_up_to();
    const auto acked = is_whole ? node.ack(got) : reader.acknowledge_up_to(out_.read_up_to());
    // Waiting for another node gains nothing now, because the history keeps the next command from printing these again.
    return flags_.follow ? status{} : acked;
  }

  status handle_unprinted(const error& problem, client& node) {
    if (flags_.follow) {
      // The code io also stands for a local disk, so only the state of the node tells whether a retry can help.
      if (problem.code != ec::io && is_transient(problem.code))
        return std::unexpected(problem);
      if (auto health = check_node(node, who_); !health)
        return health;
    }
    return stop_with(report(problem, common_));
  }

  const home& where_;
  const own_identity& who_;
  const message_flags& flags_;
  const common_flags& common_;
  inbox_printer out_;
  warning_filter warnings_;
  failover_connection connection_;
  bool has_subscribed_ = false;
  std::optional<int> failure_code_;
};

} // namespace

int inbox(const message_flags& flags, const common_flags& common) {
  const auto where = home::find(common.home);
  auto who = where.load(flags.as);
  if (!who)
    return report(who.error(), common);
  auto from = connect_to_any(where, *who, options_from(flags, common), common);
  if (!from)
    return report(from.error(), common);
  if (std::error_code why; !flags.save.empty() && !std::filesystem::create_directories(flags.save, why) && why)
    return report({ec::configuration, "--save " + flags.save + ": " + why.message()}, common);
  return inbox_command{where, *who, flags, common}.run(std::move(*from));
}

} // namespace signet::cli
