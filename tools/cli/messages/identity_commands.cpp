// signet id new|show|publish|rotate|alias, signet token

#include "clients/cpp/identity_operations.hpp"
#include "messages/envelope/token.hpp"
#include "tools/cli/commands.hpp"
#include "tools/cli/gateway/gateway_editor.hpp"
#include "tools/cli/invitation_link.hpp"
#include "clients/cpp/publishing.hpp"
#include "clients/cpp/encryption_keys.hpp"

#include <iostream>
#include <nlohmann/json.hpp>

namespace signet::cli {
namespace {

struct identity_flags {
  std::string name, as, client_id, permalink, save, invitation, privacy;
  tls_trust trust;
  bool reusable = false, options = false, permalink_only = false, removes = false;
  std::uint32_t life_s = 300;
};

/// With the devices that have not signed this version.
std::vector<identity_key> all_keys(const identity_version& of) {
  std::vector<identity_key> out{of.keys().begin(), of.keys().end()};
  for (const auto& key : of.devices())
    if (!of.find_purpose(key))
      out.push_back({key_purpose::sign, key});
  return out;
}

nlohmann::json picture(const own_identity& who) {
  nlohmann::json keys = nlohmann::json::array();
  for (const auto& key : all_keys(who.newest()))
    keys.push_back({{"purpose", name(key.purpose)}, {"key", key.key.hex()}});
  return {{"name", who.name}, {"permalink", who.who().hex()}, {"version", who.newest().version()},
          {"link", who.newest().link().hex()}, {"keys", keys}, {"directory", who.directory.string()}};
}

void show(const own_identity& who, const common_flags& flags) {
  if (flags.json) {
    print(picture(who));
    return;
  }
  std::cout << who.name << "  version " << who.newest().version() << "\n  permalink " << who.who().hex() << "\n";
  for (const auto& key : all_keys(who.newest()))
    std::cout << "  " << name(key.purpose) << std::string(9 - name(key.purpose).size(), ' ') << " " << key.key.hex() << "\n";
}

client_options options_from(const identity_flags& flags, const common_flags& common) {
  auto out = options_for(flags.trust, common);
  out.invitation = flags.invitation;
  out.secure_keys = secure_keys_of(home::find(common.home), common);
  return out;
}

int id_new(const identity_flags& flags, const common_flags& common) {
  auto made = home::find(common.home).make_identity(flags.name);
  if (!made)
    return report(made.error(), common);
  if (auto noted = note_how_it_reads(*made, reads_with::signet); !noted)
    return report(noted.error(), common);
  show(*made, common);
  if (!common.json)
    std::cout << "  keys in " << made->directory.string() << " (keep a copy; nobody else has them)\n";
  return exit_good;
}

int id_show(const identity_flags& flags, const common_flags& common) {
  const auto where = home::find(common.home);
  if (flags.name.empty()) {
    int code = exit_good;
    for (const auto& each : where.names())
      if (auto who = where.load(each))
        show(*who, common);
      else
        code = report(who.error(), common);
    return code;
  }
  if (auto own = where.load(flags.name)) {
    if (flags.permalink_only)
      std::cout << own->who().hex() << "\n";
    else
      show(*own, common);
    return exit_good;
  }
  auto who = where.resolve(flags.name);
  if (!who)
    return report(who.error(), common);
  if (flags.permalink_only) {
    std::cout << who->hex() << "\n";
    return exit_good;
  }
  // Somebody else: ask the node, as one of our own identities.
  auto chain = where.load_chain(*who);
  bool is_current = false;
  const auto names = where.names();
  if (!names.empty())
    if (auto me = where.load(names.front()))
      if (auto to = client::connect(where, *me, options_from(flags, common)); to && (*to)->subscribe({"signet/v1/identity"})) {
        if (auto answer = (*to)->lookup(*who); answer && answer->code == "ok") {
          if (auto saved = where.save_contact(*who, answer->versions); !saved)
            return report(saved.error(), common);
          chain = where.load_chain(*who);
          is_current = true;
        }
        (*to)->leave();
      }
  if (!chain)
    return report(chain.error(), common);
  if (!is_current)
    std::cerr << "signet: warning: no node could be asked, so this is a stored copy, which may list keys that are revoked\n";
  show(own_identity{flags.name, where.directory() / "contacts" / who->hex(), std::move(*chain)}, common);
  return exit_good;
}

int id_publish(const identity_flags& flags, const common_flags& common) {
  const auto where = home::find(common.home);
  auto who = where.load(flags.name);
  if (!who)
    return report(who.error(), common);
  auto to = client::connect(where, *who, options_from(flags, common));
  if (!to)
    return report(to.error(), common);
  if (auto noted = flags.privacy.empty() ? status{} : note_how_it_reads(*who, flags.privacy == "off" ? reads_with::no_key : reads_with::signet); !noted)
    return report(noted.error(), common);
  auto answer = publish_missing(**to, *who);
  const bool is_announced = answer && try_announce_encryption_key(where, *who, **to, print_warning);
  (*to)->leave();
  if (!answer)
    return report(answer.error(), common);
  if (!is_announced && !flags.privacy.empty())
    return report({ec::unknown_outcome, "the identity is published, but --privacy has not taken effect; run this command again"}, common);
  if (common.json)
    print({{"published", true}, {"permalink", who->who().hex()}, {"version", who->newest().version()}, {"index", value(answer->index)}});
  else
    std::cout << who->name << " is published: version " << who->newest().version() << " at log index " << value(answer->index) << "\n";
  if (!common.json && !flags.invitation.empty())
    std::cout << "  further commands reach this cluster with --node, or SIGNET_NODE: " << harmless(common.node) << "\n";
  return exit_good;
}

int id_rotate(const identity_flags& flags, const common_flags& common) {
  const auto where = home::find(common.home);
  auto old = where.load(flags.name);
  if (!old)
    return report(old.error(), common);
  const auto rotated = rotate_identity(where, *old, options_from(flags, common), print_warning);
  if (!rotated)
    return report(rotated.error(), common);
  show(rotated->identity, common);
  if (rotated->unconfirmed > 0)
    std::cerr << "signet: " << rotated->unconfirmed << " messages that were signed with the old key have no receipt; "
              << "those that the node has not accepted will not be sent again\n";
  if (!common.json)
    std::cout << "  the keys of version " << old->newest().version() << " are revoked from log index " << value(rotated->index) << " on\n";
  return exit_good;
}

int token(const identity_flags& flags, const common_flags& common) {
  if (flags.options && flags.save.empty() && flags.life_s > token_life_s_max)
    std::cerr << "signet: warning: on a command line, every user of this machine can read this token and use it for " << flags.life_s
              << " s. Instead of --options, use --save DIR/mosquitto_sub, and start the client with: XDG_CONFIG_HOME=DIR mosquitto_sub …\n";
  const auto where = home::find(common.home);
  auto who = where.load(flags.as);
  if (!who)
    return report(who.error(), common);
  const auto how = options_from(flags, common);
  const auto made = issue_token(where, *who, how, {flags.client_id, flags.life_s, flags.reusable}, print_warning);
  if (!made)
    return report(made.error(), common);
  if (!flags.save.empty()) {
    const auto options = "-i " + made->client_id + "\n-u " + who->who().hex() + "\n-P " + made->password + "\n";
    if (auto saved = write_file(flags.save, as_bytes(options), true); !saved)
      return report(saved.error(), common);
    return exit_good;
  }
  if (common.json)
    print({{"user", who->who().hex()}, {"password", made->password}, {"client_id", made->client_id}, {"life_s", flags.life_s},
           {"reusable", flags.reusable}});
  else if (flags.options)
    std::cout << "-i " << made->client_id << " -u " << who->who().hex() << " -P " << made->password << "\n";
  else
    std::cout << made->password << "\n";
  return exit_good;
}

} // namespace

void add_identity_commands(CLI::App& app, invocation& call) {
  auto flags = std::make_shared<identity_flags>();
  auto for_newcomers = [flags, &call](CLI::App* command, int (*run)(const identity_flags&, const common_flags&)) {
    command->add_option("--invitation", flags->invitation, "Invitation word or link, for joining a cluster that requires one")
      ->option_text("WORD|LINK");
    command->callback([flags, command, run, &call] {
      const auto followed = follow_invitation(flags->invitation, call.flags, command->count("--node") > 0);
      call.code = followed ? run(*flags, call.flags) : report(followed.error(), call.flags);
    });
  };
  auto* id = app.add_subcommand("id", "Create, show, publish and rotate identities, and define aliases");
  id->require_subcommand(1);

  auto* made = id->add_subcommand("new", "Create an identity and its keys on this machine, without contacting a node");
  made->add_option("NAME", flags->name, "Local name for the new identity")->required();
  add_home(*made, call);
  add_json(*made, call);
  example(*made, "signet id new alice");
  made->callback([flags, &call] { call.code = id_new(*flags, call.flags); });

  auto* shown = id->add_subcommand("show", "Show an identity; another person's identity is fetched from the node and verified");
  shown->add_option("NAME", flags->name, "Identity name, alias or permalink (default: all local identities)");
  shown->add_flag("--permalink", flags->permalink_only, "Print only the permalink of NAME");
  add_home(*shown, call);
  add_node(*shown, call);
  add_trust(*shown, flags->trust);
  add_json(*shown, call);
  example(*shown, "signet id show alice --permalink");
  shown->callback([flags, &call] { call.code = id_show(*flags, call.flags); });

  auto* published = id->add_subcommand("publish", "Publish an identity to the cluster; it is safe to repeat");
  published->add_option("NAME", flags->name, "Name of a local identity")->required();
  // Not add_privacy(): SIGNET_PRIVACY concerns what is sent, and must not withdraw a key.
  published->add_option("--privacy", flags->privacy,
                        "off withdraws the encryption key and asks senders for plaintext; preferred or required announces a key again")
    ->check(CLI::IsMember({"required", "preferred", "off"}))->option_text("HOW");
  add_home(*published, call);
  add_node(*published, call);
  add_trust(*published, flags->trust);
  add_json(*published, call);
  example(*published, "signet id publish alice --node mqtt://127.0.0.1:1883");
  for_newcomers(published, id_publish);

  auto* rotated = id->add_subcommand("rotate", "Replace an identity's keys with new ones, publish the change, and revoke the old keys");
  rotated->add_option("NAME", flags->name, "Name of a local identity")->required();
  add_home(*rotated, call);
  add_node(*rotated, call);
  add_trust(*rotated, flags->trust);
  add_json(*rotated, call);
  example(*rotated, "signet id rotate alice");
  rotated->callback([flags, &call] { call.code = id_rotate(*flags, call.flags); });

  auto* alias = id->add_subcommand("alias", "Define a local name for another person's permalink, for use with options such as --to");
  alias->add_option("NAME", flags->name, "The alias to define")->required();
  auto* target = alias->add_option("PERMALINK", flags->permalink, "Permalink that the alias stands for (64 hexadecimal digits)");
  alias->add_flag("--remove", flags->removes, "Delete the alias instead")->excludes(target);
  add_home(*alias, call);
  example(*alias, "signet id alias dave 3b1f6c0a9d2e47f8b5a1c3e7d9024f6881ace0b2d4f61357a9c8e0b1d2f3a4c5");
  alias->callback([flags, &call] {
    auto who = permalink::parse(flags->permalink);
    const auto where = home::find(call.flags.home);
    auto set = flags->removes ? where.remove_alias(flags->name)
               : who          ? where.set_alias(flags->name, *who)
                              : status(fail(ec::configuration, "\"" + flags->permalink + "\" is not a permalink (64 hexadecimal digits)"));
    call.code = set ? exit_good : report(set.error(), call.flags);
  });

  auto* tokens = app.add_subcommand("token",
                                    "Create a connect token: the password for a standard MQTT client, whose user name is the "
                                    "permalink");
  tokens->add_option("--as", flags->as, "Name of the local identity to use")->required()->option_text("NAME");
  tokens->add_option("--client-id", flags->client_id, "MQTT client identifier that the token is bound to (default: a random one)")
    ->option_text("ID");
  tokens->add_option("--ttl", flags->life_s, "Lifetime of the token in seconds: at most 300, or 43200 with --reusable")
    ->capture_default_str()->option_text("S");
  tokens->add_flag("--reusable", flags->reusable,
                   "Allow repeated logins, for clients that reconnect automatically; requires TLS or loopback");
  tokens->add_flag("--options", flags->options,
                   "Print the -i, -u and -P options for mosquitto_pub and mosquitto_sub; prefer --save if --ttl exceeds 300");
  tokens->add_option("--save", flags->save,
                     "Write those options to a file that only you can read, such as $XDG_CONFIG_HOME/mosquitto_sub")->check(not_empty())
    ->option_text("FILE");
  add_home(*tokens, call);
  add_node(*tokens, call);
  add_trust(*tokens, flags->trust);
  add_json(*tokens, call);
  example(*tokens, "mosquitto_sub $(signet token --as bob --options) -t signet/v1/inbox -q 1");
  for_newcomers(tokens, token);
}

} // namespace signet::cli
