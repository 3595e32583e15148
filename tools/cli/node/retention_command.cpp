// signet retention, signet member erase: how long contents are kept, and the erasure of a person.

#include "messages/entries/retention_command.hpp"
#include "messages/admin/files.hpp"
#include "messages/admin/retention.hpp"
#include "messages/util/typed_values.hpp"
#include "tools/cli/ask_node.hpp"
#include "tools/cli/client_library.hpp"
#include "tools/cli/commands.hpp"

#include <iostream>
#include <nlohmann/json.hpp>
#include <spdlog/fmt/fmt.h>
#include <thread>

namespace signet::cli {
namespace {

using nlohmann::json;

struct retention_flags {
  std::string data = "signet-data", who;
  std::map<std::string, std::string> spans;
  bool yes = false;
};

constexpr const char* continues_in_background = "; the erasure is recorded in the log and continues in the background";

constexpr std::array<const char*, ttl_fields.size()> ttl_meanings{
    "TTL of a message after every device of its recipient has acknowledged it",
    "TTL of an unacknowledged message, counted from when it was accepted",
    "TTL of security events; until it is set, logins are pruned under the records rule",
    "TTL of finished bot turns",
    "TTL of backups in the directory or bucket that signet backup writes to",
    "TTL of obsolete log records: logins, acknowledgements, tree heads and redacted records"};

/// Waits until no object of a deleted file is left in the bucket for files. Returns why it has stopped waiting, if any
/// is.
std::optional<std::string> wait_for_object_deletion(const std::string& data) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds{15};
  for (admin::files::file_cursor cursor;; std::this_thread::sleep_for(std::chrono::milliseconds{200})) {
    const auto node = ask_status(data);
    if (!node)
      return node.error().context;
    const auto files = admin::values_of(node->services.files);
    if (files.is_present && !files.bucket)
      return std::nullopt;
    const auto next = ask_node(data, admin::files::next_undeleted, cursor);
    if (!next)
      return next.error().context;
    cursor.file = next->file;
    if (cursor.file.empty())
      return std::nullopt;
    const auto bucket = files.bucket.value_or(admin::file_bucket_status{});
    if (!bucket.problem.empty() || !bucket.deletion_problem.empty())
      return bucket.problem.empty() ? bucket.deletion_problem : bucket.problem;
    if (std::chrono::steady_clock::now() >= deadline)
      return "the leader has not deleted them yet";
  }
}

/// Returns when the deletion has begun, which is after the person's invocations have compensated.
auto request_erasure(const std::string& data, const permalink& who) {
  const auto request = [&] { return ask_node(data, admin::retention::erase, {.who = who.hex()}); };
  auto first = request();
  if (!first)
    return first;
  auto said = read_answer<admin::retention::state>(first->raw);
  for (int polls = 0; said; ++polls) {
    const auto pending = std::ranges::find(said->pending_erasures, who.hex(), &admin::retention::pending_erasure::who);
    if (pending == said->pending_erasures.end())
      return polls == 0 ? first : request();
    if (polls % 50 == 5)
      std::cerr << fmt::format("signet: the person is banned, and their work in bots is cancelled. Their data is "
                               "deleted when {}, or in {} s. The erasure continues if you interrupt this command\n",
                               pending->invocations == 0 ? "their mail has been handled"
                               : pending->invocations == 1
                                   ? "1 invocation has ended"
                                   : std::to_string(pending->invocations) + " invocations have ended",
                               pending->seconds_left);
    std::this_thread::sleep_for(std::chrono::milliseconds{200});
    said = ask_node(data, admin::retention::show);
  }
  return decltype(first){fail(said.error(), said.error().context + continues_in_background)};
}

struct retention_run {
  const retention_flags& flags;
  const common_flags& common;

  void print_result(const admin::retention::state& facts, const json& as_json, const std::string& words) const {
    common.json ? print(as_json) : void(std::cout << words << std::flush);
    for (const auto& each : facts.leftovers)
      std::cerr << "signet: warning: " << harmless(each.what) << ". Next: " << harmless(each.next) << "\n";
    if (const auto late = facts.waits_for_clock_s; late > 0)
      std::cerr << "signet: warning: contents expire " << late
                << " s late. Next: if this machine's clock is correct, run: signet clock accept\n";
  }

  status print_rules(const admin::retention::state& facts, const json& as_json) const {
    std::string words;
    for (std::size_t i = 0; i < ttl_fields.size(); ++i)
      if (const auto rule = facts.lives_s.find(std::string{ttl_fields[i].first}); rule != facts.lives_s.end())
        words += fmt::format("{:<8} {:<12} {}\n", rule->first, span_text(rule->second), ttl_meanings[i]);
    print_result(facts, as_json, words);
    return {};
  }

  status show() const {
    const auto said = ask_node(flags.data, admin::retention::show);
    return said ? print_rules(*said, said->raw) : std::unexpected(said.error());
  }

  status set() const {
    if (flags.spans.empty())
      return fail(ec::configuration, "give at least one TTL, for example: signet retention set --read 30d");
    admin::retention::set_request request{.yes = flags.yes};
    for (std::size_t i = 0; i < ttl_fields.size(); ++i) {
      const auto given = flags.spans.find(std::string{ttl_fields[i].first});
      if (given == flags.spans.end())
        continue;
      const auto seconds = read_span(given->second);
      if (!seconds)
        return fail(ec::configuration, "--" + given->first + ": " + seconds.error().context);
      request.seconds[i] = *seconds;
    }
    const auto said = ask_node(flags.data, admin::retention::set, request);
    if (!said)
      return std::unexpected(said.error());
    std::string objections;
    for (const auto& objection : said->doubts)
      objections += objection + "; ";
    if (!objections.empty())
      return fail(ec::configuration, objections + "nothing was changed. To apply the rules anyway, add --yes");
    return print_rules(said->now, said->raw);
  }

  status erase() const {
    const auto erased = home::find(common.home).resolve(flags.who).and_then([&](const permalink& who) {
      return request_erasure(flags.data, who);
    });
    if (!erased)
      return std::unexpected(erased.error());
    const auto index = erased->index.value_or(0);
    auto said = read_answer<admin::retention::state>(erased->raw);
    for (int polls = 1; said && said->erased_up_to < index; ++polls) {
      const auto progress = said->records_to_search == 0
                                ? "they are being deleted. "
                                : std::to_string(said->records_to_search) + " records are left to search. ";
      if (polls % 25 == 0)
        std::cerr << "signet: the erased contents are no longer served; " << progress
                  << "The erasure continues if you interrupt this command; if it stalls, see signet status\n";
      std::this_thread::sleep_for(std::chrono::milliseconds{200});
      said = ask_node(flags.data, admin::retention::show);
    }
    if (!said)
      return fail(said.error(), said.error().context + continues_in_background);
    const auto delay = wait_for_object_deletion(flags.data);
    if (delay) {
      const admin::advice left{"deleted files may remain in the bucket: " + *delay,
                               "the cluster keeps trying; check signet status on the leader"};
      said->leftovers.push_back(left);
      said->raw["leftovers"].push_back({{"what", left.what}, {"next", left.next}});
    }
    print_result(
        *said, {{"done", "erase"}, {"index", index}, {"leftovers", said->raw["leftovers"]}},
        flags.who + " is erased, from log index " + std::to_string(index) + " on" +
            (delay ? ", but deleted files are still in the bucket" : "") +
            ". Older backups still hold the contents: take a new one. For their restore, check that signet backups "
            "shows a new recovery record, or export the erasure list with signet retention erasures\n");
    return {};
  }
};

} // namespace

void add_retention_commands(CLI::App& app, invocation& call) {
  auto flags = std::make_shared<retention_flags>();
  const auto add = [&](CLI::App* to, const std::string& name, const char* what, const char* arguments,
                       status (retention_run::*run)() const) {
    auto* command = to->add_subcommand(name, what)->callback([flags, run, &call] {
      const auto done = (retention_run{*flags, call.flags}.*run)();
      call.code = done ? exit_good : report(done.error(), call.flags);
    });
    add_data(*command, flags->data);
    add_json(*command, call);
    example(*command, "signet " + to->get_name() + " " + name + arguments + " --data signet-data");
    return command;
  };
  auto* retention =
      app.add_subcommand("retention", "Show and set how long the cluster keeps data, and export the erasure list")
          ->require_subcommand(1);
  add(retention, "show", "Show the current retention rules", "", &retention_run::show);
  auto* set = add(
      retention, "set",
      "Set retention rules, which also apply to stored data; SPAN is a duration such as 90s, 12h, 30d, 2y or forever",
      " --read 30d --events 90d", &retention_run::set);
  for (std::size_t i = 0; i < ttl_fields.size(); ++i) {
    const std::string name{ttl_fields[i].first};
    set->add_option_function<std::string>(
           "--" + name, [=](const std::string& text) { flags->spans[name] = text; }, ttl_meanings[i])
        ->option_text("SPAN");
  }
  set->add_flag("--yes", flags->yes, "Apply the rules even if they delete unread messages or contradict each other");
  add_erasures_command(*retention, call);
  auto* erase = add(app.get_subcommand("member"), "erase",
                    "Permanently erase a person: the messages from and to them, their profile, and their state in bots",
                    " bob", &retention_run::erase);
  add_home(*erase, call);
  erase->add_option("PERMALINK", flags->who, "Permalink of the person, or a local identity name or alias")->required();
}

} // namespace signet::cli
