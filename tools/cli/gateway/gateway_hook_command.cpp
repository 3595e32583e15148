// signet gateway hook
#include "gateway/accounts/credentials.hpp"
#include "gateway/accounts/peer_names.hpp"
#include "messages/entries/actor_request.hpp"
#include "messages/util/actor_keys.hpp"
#include "net/download_rules.hpp"
#include "tools/cli/gateway/gateway_editor.hpp"

#include <iostream>
#include <nlohmann/json.hpp>

namespace signet::cli {
namespace {

struct hook_flags {
  std::string account, name, to, type = "text";
  std::vector<std::string> headers;
  bool removes = false, takes_get = false;
};

result<gateway::hook_settings> draft_hook(const hook_flags& flags, const account_editor& editor,
                                          const gateway::account_config& account) {
  if (!gateway::is_account_name(flags.name))
    return fail(ec::configuration, "the name of a hook has 1 to 64 characters from A-Z a-z 0-9 - _ .");
  if (std::ranges::count(flags.to, '/') < 2)
    return fail(ec::configuration, "name the actor with --to BOT/KIND/KEY, such as shop/payments/stripe");
  const auto slash = flags.to.find('/');
  gateway::hook_settings out{.name = flags.name, .actor = flags.to.substr(slash + 1), .type = flags.type};
  if (flags.takes_get)
    out.get = true;
  actor_request sample{{encoded_key(out.actor), out.type}};
  for (const auto name : {hook_header, query_header, method_header})
    sample.headers.try_emplace(std::string{name});
  for (const auto& each : flags.headers) {
    if (each.empty() || !std::ranges::all_of(each, [](unsigned char c) {
          return std::isalnum(c) != 0 || c == '-' || c == '_' || c == '.';
        }))
      return fail(ec::configuration, "--header takes the name of one header, such as Stripe-Signature");
    sample.headers.try_emplace(out.headers.emplace_back(ascii_lowercase(each)));
  }
  return check_actor_request(sample)
      .and_then([&] { return editor.save({}); }) // a replicated home gets the names of the bots
      .and_then([&] {
        return gateway::peer_names{editor.files.names().directory()}.find_recipient(account, flags.to.substr(0, slash));
      })
      .transform_error([](const error& why) {
        return error{ec::configuration, why.context};
      })
      .transform([&](const permalink& bot) {
        out.bot = bot.hex();
        return out;
      });
}

/// Returns the path of the URL if that is new.
result<std::string> change_hook(const hook_flags& flags, const account_editor& editor,
                                gateway::account_config& account) {
  auto& hooks = account.settings.hooks;
  const auto known = std::ranges::find(hooks, flags.name, &gateway::hook_settings::name);
  if (flags.removes) {
    if (known == hooks.end())
      return fail(ec::not_found,
                  "the account " + flags.account + " has no hook " + flags.name + "; see signet gateway list");
    hooks.erase(known);
    return "";
  }
  return draft_hook(flags, editor, account).transform([&](gateway::hook_settings hook) {
    if (known == hooks.end())
      return "/hooks/" + flags.account + "/" +
             gateway::set_new_hook_secret(account, hooks.emplace_back(std::move(hook)));
    hook.secret_hash = known->secret_hash;
    *known = std::move(hook);
    return std::string{};
  });
}

status run_hook_command(const hook_flags& flags, const common_flags& common) {
  const auto editor = account_editor::open(common, flags.account);
  auto account = editor.and_then([&](const account_editor& of) { return of.files.load(flags.account); })
                     .transform([](const gateway::account_config_ptr& loaded) { return *loaded; });
  const auto path =
      account.and_then([&](gateway::account_config& loaded) { return change_hook(flags, *editor, loaded); });
  const auto save = [&](const std::string&) {
    return editor->save(std::array{std::make_shared<const gateway::account_config>(*account)});
  };
  return path.and_then(save).transform([&] {
    if (common.json)
      print({{"name", flags.account}, {"hook", flags.name}, {"path", path->empty() ? nullptr : nlohmann::json(*path)}});
    else if (path->empty())
      std::cout << (flags.removes ? "removed hook " + flags.name
                                  : "saved hook " + flags.name + "; its URL is unchanged")
                << "\n";
    else
      std::cout << "added hook " << flags.name << "\n  path  " << *path
                << "\n  keep a copy; the path is a secret, and is not shown again\n";
  });
}

} // namespace

void add_gateway_hook_command(CLI::App& parent, invocation& call) {
  auto flags = std::make_shared<hook_flags>();
  auto* command =
      parent.add_subcommand("hook", "Add, change or remove a secret URL that passes incoming webhooks to an actor");
  command->add_option("ACCOUNT", flags->account, "The account that sends the requests")->required();
  command->add_option("NAME", flags->name, "Name of the hook")->required();
  auto* to = command->add_option("--to", flags->to, "The actor that gets the requests")->option_text("BOT/KIND/KEY");
  command->add_option("--type", flags->type, "Selects the handler; the kind must list it in open_to_clients")
      ->capture_default_str()
      ->option_text("TYPE");
  command->add_option("--header", flags->headers, "Pass this header to the handler; may be repeated")
      ->allow_extra_args(false)
      ->option_text("NAME");
  command->add_flag("--get", flags->takes_get, "Also take GET, with which some providers verify the URL");
  command->add_flag("--remove", flags->removes, "Remove the hook; its URL stops working")->excludes(to);
  add_home(*command, call);
  add_json(*command, call);
  example(*command, "signet gateway hook web stripe --to shop/payments/stripe --type Event --header Stripe-Signature");
  command->callback([flags, &call] {
    const auto done = run_hook_command(*flags, call.flags);
    call.code = done ? exit_good : report(done.error(), call.flags);
  });
}

} // namespace signet::cli
