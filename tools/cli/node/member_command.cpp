// signet member: who is in, and how much each may store.
#include "messages/admin/roster.hpp"
#include "messages/entries/roster.hpp"
#include "messages/envelope/invitation.hpp"
#include "messages/util/typed_values.hpp"
#include "tools/cli/ask_node.hpp"
#include "tools/cli/commands.hpp"
#include "tools/cli/invitation_link.hpp"

#include <iostream>

#include <fmt/format.h>

namespace signet::cli {
namespace {

using nlohmann::json;

struct member_flags {
  std::string data = "signet-data", who, rule, word, url, key;
  double days = 7;
  std::uint32_t uses = 1;
  std::uint64_t number = 0;
  std::map<std::string, std::string> limits;
};

result<std::uint64_t> read_quota(const std::string& text) {
  if (text == "unlimited" || text == "default")
    return text == "default" ? 0 : quotas::unlimited;
  return read_amount(text).transform_error([](error why) {
    why.context += ". A quota can also be unlimited or default";
    return why;
  });
}

/// Empty: people reach this node under a name that it does not know.
std::string url_for_link(const std::vector<std::string>& listening) {
  for (const auto* scheme : {"mqtts:", "wss:", "mqtt:", "ws:"})
    for (const auto& url : listening)
      if (url.starts_with(scheme))
        return url.find("//0.0.0.0:") == std::string::npos && url.find("//[::]:") == std::string::npos ? url : "";
  return {};
}

struct member_run {
  const member_flags& flags;
  const common_flags& common;

  /// Adds the member that the command line names, if the request can name one.
  template <class Request>
  result<node_answer<admin::roster::state>> ask(const admin::endpoint<Request, admin::roster::state>& to,
                                                std::type_identity_t<Request> request = {}) const {
    if constexpr (requires { request.who; }) {
      if (!flags.who.empty()) {
        const auto who = home::find(common.home).resolve(flags.who);
        if (!who)
          return std::unexpected(who.error());
        request.who = who->hex();
      }
    }
    return ask_node(flags.data, to, request);
  }

  void print_result(const json& facts, const std::string& words) const {
    common.json ? print(facts) : void(std::cout << words << "\n");
  }
  static void warn(const std::string& words) {
    std::cerr << paint(colour::yellow, "signet: warning: ", 2) << words << "\n";
  }

  status list() const {
    constexpr auto columns = "{:<64}  {:>9} {:>10}  {:>7} {:>10}  {:>9} {:>10}  {:>11}  {}";
    for (admin::roster::list_request request;;) {
      const auto page = ask_node(flags.data, admin::roster::list, request);
      if (!page)
        return std::unexpected(page.error());
      if (!common.json && !request.after)
        std::cout << fmt::format(columns, "permalink", "sent", "sent size", "today", "today size", "inbox",
                                 "inbox size", "unread size", "status")
                  << "\n";
      if (page->empty())
        return {};
      if (common.json)
        std::ranges::for_each(page->raw, print);
      else
        for (const auto& each : *page)
          std::cout << fmt::format(columns, each.who, each.sent_messages, size_text(each.sent_bytes),
                                   each.today_messages, size_text(each.today_bytes), each.inbox_messages,
                                   size_text(each.inbox_bytes), size_text(each.waiting_bytes),
                                   each.bot       ? "bot " + harmless(*each.bot)
                                   : each.erased  ? "erased"
                                   : each.erasing ? "erasing"
                                   : each.banned  ? "banned"
                                                  : "")
                    << "\n";
      request.after = page->back().who;
    }
  }

  status admission() const {
    const auto said =
        flags.rule.empty() ? ask(admin::roster::show) : ask(admin::roster::admission, {.rule = flags.rule});
    return said.transform([&](const admin::roster::state& done) {
      const auto& rule = done.admission;
      print_result({{"admission", rule}},
                   rule == "open" ? "open: anybody who can reach a node may join"
                   : rule == "closed"
                       ? "closed: existing members stay; nobody joins unless you add them: signet member add PERMALINK"
                       : "invitation: existing members stay; new members need an invitation: signet member invite");
    });
  }

  status invite() const {
    const auto word = flags.word.empty() ? draw_invitation(system_random()) : flags.word;
    const auto is_plain = [](unsigned char c) { return std::isalnum(c) || c == '-'; };
    if (bare_invitation(word).size() < 10 || word.size() > invitation_bytes_max || !std::ranges::all_of(word, is_plain))
      return fail(ec::configuration, "--word takes 10 to 64 characters from A-Z, a-z and 0-9, with optional dashes "
                                     "(write ue for ü); omit it for a random word");
    if (const auto url = parse_node_url(flags.url); !url && !flags.url.empty())
      return std::unexpected(url.error());
    const auto for_ms = static_cast<std::uint64_t>(flags.days * 86'400'000);
    return ask(admin::roster::invite, {.invitation = invitation_hash(word).hex(), .for_ms = for_ms, .uses = flags.uses})
        .transform([&](const admin::roster::state& done) {
          const auto number = done.number.value_or(0), ends_ms = done.ends_ms.value_or(0);
          const auto url = flags.url.empty() ? url_for_link(done.listening) : flags.url;
          const auto link = to_text({word, url, {*cluster_id::parse(done.cluster), *public_key::parse(done.node_key)}});
          print_result(
              {{"number", number},
               {"word", word},
               {"link", url.empty() ? json() : json(link)},
               {"uses", flags.uses},
               {"ends_ms", ends_ms}},
              fmt::format("invitation {} (uses: {}) is valid until {}; it is shown only once\n  word  {}\n  link  {}\n "
                          " to join:  signet id publish NAME --invitation {}",
                          number, flags.uses, utc_text(ends_ms), word,
                          url.empty() ? "none: give the public address of this node with --url" : link,
                          url.empty() ? "WORD" : "'LINK'"));
          if (!std::cout.flush())
            warn("cannot print invitation " + std::to_string(number) +
                 (ask(admin::roster::withdraw, {.number = number})
                      ? ", so it was withdrawn"
                      : "; it is valid until you run: signet member withdraw"));
          else if (done.admission != "invitation")
            warn("this cluster is " + done.admission +
                 "; invitations take effect only after: signet member admission invitation");
        });
  }

  status invitations() const {
    return ask(admin::roster::show).transform([&](const node_answer<admin::roster::state>& done) {
      if (common.json)
        return void(std::ranges::for_each(done.raw.at("invitations"), print));
      for (const auto& each : done.invitations)
        std::cout << fmt::format("{}  used {} of {}  until {}\n", each.number, each.used, each.uses,
                                 utc_text(each.ends_ms));
      if (done.invitations.empty())
        std::cout << "there are no valid invitations; create one with: signet member invite\n";
    });
  }

  template <class Request>
  status apply_change(const admin::endpoint<Request, admin::roster::state>& to, const std::string& outcome,
                      const Request& request = {}) const {
    return ask(to, request).transform([&, what = to.action](const admin::roster::state& done) {
      const auto index = done.index.value_or(0);
      print_result({{"done", what}, {"index", index}, {"admission", done.admission}},
                   fmt::format("{}, from log index {} on", outcome, index));
      if (what == "ban" && done.admission == "open")
        warn("this cluster is open, so they can rejoin with a new identity. Next: signet member admission invitation");
      else if (what == "ban" && done.admission == "invitation" && !done.invitations.empty())
        warn("they can rejoin with a new identity while an invitation is valid. Next: signet member invitations, then "
             "signet member withdraw NUMBER");
    });
  }
  status withdraw() const { return apply_change(admin::roster::withdraw, "withdrawn", {.number = flags.number}); }
  status add() const { return apply_change(admin::roster::add, flags.who + " may join"); }
  status ban() const { return apply_change(admin::roster::ban, flags.who + " is banned"); }
  status unban() const { return apply_change(admin::roster::unban, flags.who + " may log in"); }

  status add_gateway() const {
    return apply_change(admin::roster::add_gateway, "the gateway is authorized", {flags.key});
  }
  status remove_gateway() const {
    return apply_change(admin::roster::remove_gateway, "the gateway has the limits of any other client", {flags.key});
  }
  status gateways() const {
    return ask(admin::roster::show).transform([&](const admin::roster::state& done) {
      const auto keys = done.gateways.value_or(std::vector<std::string>{});
      for (const auto& each : keys)
        print_result({{"key", each}}, each);
      if (keys.empty() && !common.json)
        std::cout << "no gateway is authorized; add one with: signet member add-gateway KEY\n";
    });
  }

  status quota() const {
    admin::roster::quota_request request;
    for (std::size_t i = 0; i < quota_fields.size(); ++i) {
      const auto& text = flags.limits.at(std::string{quota_fields[i].first});
      if (quota_fields[i].first.starts_with("messages") && (text.ends_with('B') || text.ends_with('b')))
        return fail(ec::configuration,
                    "--messages-per-day takes a number of messages; for a size, use --bytes-per-day");
      if (const auto amount = read_quota(text))
        request.limits[i] = *amount;
      else if (!text.empty())
        return std::unexpected(amount.error());
    }
    const bool changes = std::ranges::any_of(request.limits, [](const auto& each) { return each.has_value(); });
    const auto said = changes ? ask(admin::roster::quota, request) : ask(admin::roster::show);
    return said.transform([&](const node_answer<admin::roster::state>& done) {
      auto words = "quotas of " + (flags.who.empty() ? "everybody" : flags.who);
      for (const auto& [name, amount] : done.quotas)
        words += fmt::format("\n  {:<18}{}", name,
                             !amount                        ? "unlimited"
                             : name.starts_with("messages") ? std::to_string(*amount)
                                                            : size_text(*amount));
      print_result(done.raw.at("quotas"), words);
    });
  }
};

} // namespace

void add_member_commands(CLI::App& app, invocation& call) {
  auto flags = std::make_shared<member_flags>();
  auto* member =
      app.add_subcommand("member", "Manage the people in a cluster: admission, invitations, bans, quotas and erasure");
  member->require_subcommand(1);
  const auto add = [&](const std::string& name, const char* what, const char* arguments,
                       status (member_run::*run)() const) {
    auto* command = member->add_subcommand(name, what);
    add_data_of_running_node(*command, flags->data);
    add_json(*command, call);
    example(*command, "signet member " + name + arguments + " --data signet-data");
    command->callback([flags, run, &call] {
      const auto done = (member_run{*flags, call.flags}.*run)();
      call.code = done ? exit_good : report(done.error(), call.flags);
    });
    return command;
  };
  const auto add_person = [&](CLI::App* command) {
    add_home(*command, call);
    return command->add_option("PERMALINK", flags->who, "Permalink of the person, or a local identity name or alias")
        ->check(not_empty());
  };
  add("list", "List the members and their storage usage", "", &member_run::list);
  add("admission", "Show or set the admission policy, which decides who can join", " invitation",
      &member_run::admission)
      ->add_option("RULE", flags->rule,
                   "New policy; existing members are not affected (default: show the current policy)")
      ->check(CLI::IsMember(std::vector<std::string>(admission_names.begin(), admission_names.end())));
  auto* invite =
      add("invite", "Create an invitation, and print its word and link", " --uses 30 --days 14", &member_run::invite);
  invite->add_option("--uses", flags->uses, "Number of people who can join with the invitation")
      ->check(CLI::Range(1, 1'000'000))
      ->option_text("N");
  invite->add_option("--days", flags->days, "Days until the invitation expires; fractions such as 0.5 are allowed")
      ->check(CLI::Range(0.00001, 3660.0))
      ->option_text("DAYS");
  invite
      ->add_option("--word", flags->word,
                   "Invitation word of 10 to 64 letters and digits; it must be hard to guess (default: a random one)")
      ->option_text("WORD");
  invite
      ->add_option("--url", flags->url,
                   "Public URL of this node, to put in the link (default: the address that it listens on)")
      ->option_text("URL");
  add("invitations", "List the invitations that can still be used", "", &member_run::invitations);
  add("withdraw", "Revoke an invitation; people who have already joined remain members", " 41", &member_run::withdraw)
      ->add_option("NUMBER", flags->number, "Number of the invitation, as printed by signet member invitations")
      ->required();
  add_person(add("add", "Allow an identity to join without an invitation, even if the cluster is closed", " bob",
                 &member_run::add))
      ->required();
  add_person(add("ban", "Ban a person: close their sessions and refuse their logins and new messages", " bob",
                 &member_run::ban))
      ->required();
  add_person(add("unban", "Lift a ban; messages that arrived in the meantime are still in the inbox", " bob",
                 &member_run::unban))
      ->required();
  add("gateways", "List the keys of the authorized gateways", "", &member_run::gateways);
  for (auto* each : {add("add-gateway",
                         "Authorize a gateway, so that its accounts have their own budget for logins and registration",
                         " KEY", &member_run::add_gateway),
                     add("remove-gateway", "Revoke the authorization of a gateway; its accounts remain members", " KEY",
                         &member_run::remove_gateway)})
    each->add_option("KEY", flags->key, "Public key of the gateway, as printed by signet gateway key")->required();
  auto* quota = add("quota", "Show or set the quotas of one person, or of everybody if PERMALINK is omitted",
                    " --bytes-per-day 50MB", &member_run::quota);
  add_person(quota);
  quota
      ->add_option("--messages-per-day", flags->limits["messages_per_day"],
                   "Messages that a person can send per UTC day: a number, \"unlimited\" or \"default\"")
      ->option_text("N");
  quota
      ->add_option("--bytes-per-day", flags->limits["bytes_per_day"],
                   "Bytes that a person can send per UTC day: a size such as 50MB, \"unlimited\" or \"default\"")
      ->option_text("SIZE");
  quota
      ->add_option("--inbox-bytes", flags->limits["inbox_bytes"],
                   "Unacknowledged bytes that an inbox can hold: a size such as 1GiB, \"unlimited\" or \"default\"")
      ->option_text("SIZE");
}

} // namespace signet::cli
