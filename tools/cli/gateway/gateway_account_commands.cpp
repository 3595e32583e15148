// signet gateway add|set|list|password|remove

#include "gateway/accounts/credentials.hpp"
#include "gateway/store/store_check.hpp"
#include "gateway/store/stored_accounts.hpp"
#include "tools/cli/gateway/gateway_commands.hpp"
#include "tools/cli/gateway/gateway_editor.hpp"
#include "tools/cli/gateway/gateway_import.hpp"
#include "tools/cli/gateway/gateway_registration.hpp"
#include "tools/cli/invitation_link.hpp"

#include <csignal>
#include <iostream>
#include <nlohmann/json.hpp>

namespace signet::cli {
namespace {

using gateway::account_config_ptr;
using gateway::account_settings;

struct account_command_flags {
  std::string name, invitation, csv, passwords;
  account_flags account;
  tls_trust trust;
  bool keeps_old_password = false;
};

/// Prints the outcome of a command with the secrets that it has created, which no command shows again.
status print_account_change(const nlohmann::json& outcome, const std::string& heading, const common_flags& common) {
  const auto name = outcome.at("name").get<std::string>();
  std::string text = heading + "\n", remedy;
  if (outcome.contains("password")) {
    text += "  password        " + outcome.at("password").get<std::string>() + "\n";
    remedy += "; for a new password, run: signet gateway password " + name;
  }
  if (outcome.contains("webhook_secret")) {
    text += "  webhook secret  " + outcome.at("webhook_secret").get<std::string>() + "\n";
    remedy += "; for a new webhook secret, run: signet gateway set " + name + " --clear webhook --webhook URL";
  }
  // A reader that has closed its pipe must not end the process before it has said what to do.
  std::signal(SIGPIPE, SIG_IGN);
  if (common.json)
    print(outcome);
  else
    std::cout << text << (remedy.empty() ? "" : "  keep a copy; secrets are not shown again\n");
  if (remedy.empty() || (std::cout.flush() && std::fflush(stdout) == 0))
    return {};
  return fail(ec::io, "the account " + name + " is saved, but its new secrets could not be printed" + remedy);
}

status save_checked_account(const account_editor& editor, const std::string& name, account_settings settings) {
  return gateway::check_account(name, std::move(settings)).and_then([&](const account_config_ptr& account) {
    return editor.save({&account, 1});
  });
}

status add_account(const account_command_flags& flags, const common_flags& common) {
  if (!flags.csv.empty())
    return import_accounts({flags.csv, flags.passwords, flags.invitation, flags.account, flags.trust}, common);
  std::string password;
  const auto owner = account_editor::open_to_read(common).and_then(&account_editor::names);
  auto settings = owner.and_then(
      [&](const known_names& names) { return draft_account(flags.name, flags.account, names, password); });
  auto access = settings.and_then([&](const auto&) { return find_node_access(flags.trust, common); });
  const auto editor = access.and_then([&](const gateway::node_access&) { return account_editor::open(common); });
  if (!editor)
    return std::unexpected(editor.error());

  const auto& files = editor->files;
  const auto removed = files.read_removed_names();
  if (!removed)
    return std::unexpected(removed.error());
  const auto who =
      check_free_account_name(files, *owner, flags.name).and_then([&](const std::optional<own_identity>& left) {
        if (removed->contains(flags.name))
          gateway::revoke_earlier_certificates(*settings);
        return left ? result<own_identity>{*left} : files.identities(flags.name).make_identity(flags.name);
      });
  if (!who)
    return std::unexpected(who.error());
  settings->permalink = who->who().hex();
  nlohmann::json outcome{{"name", flags.name}, {"permalink", settings->permalink}, {"password", password}};
  if (!settings->webhook_secret.empty())
    outcome["webhook_secret"] = settings->webhook_secret;
  // The account file comes last, so that the command can be repeated after any earlier failure.
  return access_for_new(*access, who->who(), flags.invitation, common)
      .and_then([&](const gateway::node_access& admitted) {
        return publish_account(admitted, *who, settings->privacy, common);
      })
      .and_then([&] { return owner->where.set_alias(flags.name, who->who()); })
      .and_then([&] { return save_checked_account(*editor, flags.name, *settings); })
      .and_then([&] {
        if (settings->allow.empty() && settings->publish.empty() && settings->subscribe.empty())
          print_warning(flags.name + " can only receive; to let it send, run: signet gateway set " + flags.name +
                        " --allow WHO");
        return print_account_change(
            outcome, "added account " + flags.name + "\n  permalink       " + settings->permalink, common);
      });
}

status apply_account_privacy(const account_editor& editor, const account_command_flags& flags,
                             const common_flags& common) {
  return find_node_access(flags.trust, common).and_then([&](gateway::node_access access) {
    return access.home.identities(flags.name).load(flags.name).and_then([&](const own_identity& who) {
      access.options.advice.uninvited = gateway::readmission_advice(who.who());
      access.options.secure_keys = editor.secure_keys();
      return publish_account(access, who, flags.account.privacy, common);
    });
  });
}

status set_account(const account_command_flags& flags, const common_flags& common) {
  const auto editor = account_editor::open(common, flags.name);
  const auto before = editor.and_then([&](const account_editor& of) { return of.files.load(flags.name); });
  if (!before)
    return std::unexpected(before.error());
  const auto after =
      editor->names()
          .and_then(
              [&](const known_names& owner) { return apply_account_flags(flags.account, owner, (*before)->settings); })
          .and_then([&](const account_settings& changed) { return gateway::check_account(flags.name, changed); });
  if (!after)
    return std::unexpected(after.error());
  const auto& settings = (*after)->settings;
  nlohmann::json outcome{{"name", flags.name}, {"permalink", settings.permalink}};
  if (!settings.webhook_secret.empty() && settings.webhook_secret != (*before)->settings.webhook_secret)
    outcome["webhook_secret"] = settings.webhook_secret;
  return (flags.account.privacy.empty() ? status{} : apply_account_privacy(*editor, flags, common))
      .and_then([&] {
        return editor->save({&*after, 1});
      })
      .and_then([&] { return print_account_change(outcome, "saved account " + flags.name, common); });
}

status replace_account_password(const account_command_flags& flags, const common_flags& common) {
  const auto editor = account_editor::open(common, flags.name);
  const auto before = editor.and_then([&](const account_editor& of) { return of.files.load(flags.name); });
  if (!before)
    return std::unexpected(before.error());
  auto settings = (*before)->settings;
  const auto ending = "signet gateway set " + flags.name + " --clear old-password";
  if (flags.keeps_old_password && settings.old_password_hash)
    return fail(ec::configuration, flags.name +
                                       " already has two passwords, and a third would lock out the clients "
                                       "with the oldest; first end that rotation with: " +
                                       ending);
  settings.old_password_hash = flags.keeps_old_password ? std::optional{settings.password_hash} : std::nullopt;
  const auto heading = flags.keeps_old_password
                           ? "added a password to " + flags.name + "; the old one works until you run: " + ending
                           : "replaced the password of " + flags.name;
  const nlohmann::json outcome{{"name", flags.name}, {"password", gateway::set_new_password(settings)}};
  return save_checked_account(*editor, flags.name, settings).and_then([&] {
    return print_account_change(outcome, heading, common);
  });
}

/// Stored data: rows of 0.3.0 have no name, so their id stands for it.
std::set<gateway::account_id> find_stored_ids(const account_editor& editor, const std::string& name) {
  std::set<gateway::account_id> out;
  const auto& files = editor.files;
  const auto store = editor.cluster && files.load(name) ? fail(ec::not_found) : editor.read_store();
  if (!store)
    return out;
  const auto txn = (*store)->read();
  if (const auto id = gateway::account_id::parse(name); id && gateway::has_account(txn, *id))
    out.insert(*id);
  for (const auto& each : gateway::read_stored_accounts(txn))
    each->name == name && !files.is_removed(*each) ? void(out.insert(each->id)) : void(out.erase(each->id));
  return out;
}

status remove_account(const account_command_flags& flags, const common_flags& common) {
  const auto ids = account_editor::open_to_read(common).transform(
      [&](const account_editor& of) { return find_stored_ids(of, flags.name); });
  const auto editor =
      ids.and_then([&](const auto& found) { return account_editor::open(common, found.empty() ? flags.name : ""); });
  return editor.and_then([&](const account_editor& of) { return of.remove(flags.name, *ids); }).and_then([&] {
    return print_account_change({{"name", flags.name}, {"removed", true}},
                                "removed account " + flags.name +
                                    "; its identity and inbox remain, and signet gateway add " + flags.name +
                                    " uses them again",
                                common);
  });
}

/// As their options take them.
std::map<std::string, std::vector<std::string>> describe_rules(const account_settings& of) {
  std::map<std::string, std::vector<std::string>> out{
      {"publish", of.publish}, {"subscribe", of.subscribe}, {"publisher", of.publishers}};
  for (const auto& each : of.revoked)
    out["revoke"].push_back("0x" + each);
  for (const auto& each : of.routes)
    out["route"].push_back(each.filter + "=" + each.peer + "/" + each.actor + ":" + each.type);
  return out;
}

/// The URL of a webhook is left out, because it often contains a token.
void print_account(const gateway::account_config& account, const common_flags& common) {
  const auto& settings = account.settings;
  if (common.json) {
    nlohmann::json out{{"name", account.name},
                       {"permalink", settings.permalink},
                       {"allow", settings.allow},
                       {"ignore", settings.ignore},
                       {"privacy", settings.privacy},
                       {"at_most_once", settings.at_most_once},
                       {"max_delivery_bytes", settings.max_delivery_bytes},
                       {"webhook", !settings.webhook_url.empty()}};
    write_json(out["send"], settings.send);
    write_json(out["receive"], settings.receive);
    if (settings.callbacks == true)
      out["callbacks"] = true;
    if (settings.old_password_hash)
      out["old_password"] = true;
    for (const auto& [name, values] : describe_rules(settings))
      for (const auto& each : values)
        out[name].push_back(each);
    for (const auto& each : settings.hooks) {
      auto& hook = out["hooks"].emplace_back(nlohmann::json{{"name", each.name},
                                                            {"bot", each.bot},
                                                            {"actor", each.actor},
                                                            {"type", each.type},
                                                            {"headers", each.headers}});
      if (each.get == true)
        hook["get"] = true;
    }
    print(out);
    return;
  }
  std::cout << account.name << "  " << settings.permalink << "\n  privacy " << settings.privacy << "\n";
  for (const auto& each : settings.allow)
    std::cout << "  allow " << each << "\n";
  for (const auto& each : settings.send)
    std::cout << "  send " << harmless(each.filter) << "=" << each.peer << "\n";
  for (const auto& each : settings.receive)
    std::cout << "  receive " << each.peer << "=" << harmless(each.filter) << "\n";
  for (const auto& each : settings.ignore)
    std::cout << "  ignore " << harmless(each) << "\n";
  for (const auto& [name, values] : describe_rules(settings))
    for (const auto& each : values)
      std::cout << "  " << name << " " << harmless(each) << "\n";
  if (settings.old_password_hash)
    std::cout << "  old-password\n";
  if (settings.max_delivery_bytes != 0)
    std::cout << "  max-delivery " << settings.max_delivery_bytes << "\n";
  if (!settings.webhook_url.empty())
    std::cout << "  webhook\n";
  if (settings.callbacks == true)
    std::cout << "  callbacks\n";
  for (const auto& each : settings.hooks)
    std::cout << "  hook " << harmless(each.name + ": " + each.type + " to " + each.actor)
              << (each.get == true ? ", also GET\n" : "\n");
}

int list_accounts(const common_flags& common) {
  const auto files = find_gateway_home(common);
  const auto names = account_editor::open_to_read(common).and_then([&](const auto&) { return files.account_names(); });
  if (!names)
    return report(names.error(), common);
  if (names->empty() && !common.json)
    std::cout << "no accounts in " << files.directory().string()
              << "; create one with: signet gateway add NAME --allow WHO\n"
              << (files.replication() ? "" : "  for the gateway in the nodes, add --data DIR to each command\n");
  int code = exit_good;
  for (const auto& name : *names)
    if (const auto account = files.load(name))
      print_account(**account, common);
    else
      code = report(account.error(), common);
  return code;
}

} // namespace

void add_gateway_account_commands(CLI::App& parent, invocation& call) {
  auto flags = std::make_shared<account_command_flags>();
  const auto add_command = [&](const std::string& name, const std::string& means, const std::string& used_as,
                               status (*run)(const account_command_flags&, const common_flags&)) {
    auto* command = parent.add_subcommand(name, means);
    command->add_option("NAME", flags->name, "Name of the account, which is the user name of its clients")->required();
    add_json(*command, call);
    example(*command, used_as);
    command->callback([flags, command, run, &call] {
      if (command->count("NAME") == 0 && flags->csv.empty())
        throw CLI::RequiredError{"NAME"};
      const auto* node = command->get_option_no_throw("--node");
      const auto done =
          follow_invitation(flags->invitation, call.flags, node != nullptr && node->count() > 0).and_then([&] {
            return run(*flags, call.flags);
          });
      call.code = done ? exit_good : report(done.error(), call.flags);
    });
    return command;
  };

  auto* added = add_command("add", "Create an account, publish its identity, and print its password once",
                            "signet gateway add sensor1 --allow bob", add_account);
  auto* csv = added
                  ->add_option("--csv", flags->csv,
                               "Instead of NAME: add an account for each row of this file, and skip those that exist. "
                               "Its columns are name and any of the options below")
                  ->check(not_empty())
                  ->excludes(added->get_option("NAME")->required(false))
                  ->option_text("FILE");
  added
      ->add_option("--passwords", flags->passwords,
                   "With --csv: append the new passwords to this CSV file instead of printing them")
      ->check(not_empty())
      ->needs(csv)
      ->option_text("FILE");
  add_account_options(*added, flags->account);
  added
      ->add_option("--invitation", flags->invitation,
                   "Invitation word or link, for joining a cluster that requires one")
      ->option_text("WORD|LINK");
  add_network(*added, call, flags->trust);

  auto* changed = add_command("set",
                              "Change the settings of an account without a restart; options add to its lists, "
                              "and a local gateway needs a node only for --privacy",
                              "signet gateway set sensor1 --clear send --send 'tele/#=bob'", set_account);
  add_account_options(*changed, flags->account);
  add_change_options(*changed, flags->account);
  add_network(*changed, call, flags->trust);

  auto* listed = parent.add_subcommand("list", "List the accounts and their settings, without secrets");
  add_home(*listed, call);
  add_json(*listed, call);
  example(*listed, "signet gateway list");
  listed->callback([&call] { call.code = list_accounts(call.flags); });

  auto* rotated =
      add_command("password", "Replace the password of an account, print it once, and close the account's connections",
                  "signet gateway password sensor1", replace_account_password);
  rotated->add_flag("--keep-old", flags->keeps_old_password,
                    "Keep the present password and its connections until signet gateway set --clear old-password");
  add_home(*rotated, call);
  add_home(*add_command("remove", "Remove an account and close its connections; its identity and inbox remain",
                        "signet gateway remove sensor1", remove_account),
           call);
}

} // namespace signet::cli
