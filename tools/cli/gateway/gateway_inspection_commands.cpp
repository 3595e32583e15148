// signet gateway key|check|refused
#include "gateway/accounts/credentials.hpp"
#include "gateway/store/refused_publish.hpp"
#include "gateway/store/store_check.hpp"
#include "gateway/store/stored_accounts.hpp"
#include "messages/mqtt/topics.hpp"
#include "messages/util/base64.hpp"
#include "tools/cli/gateway/gateway_editor.hpp"

#include <iostream>

namespace signet::cli {
namespace {

struct inspection_flags {
  std::string name;
  bool repairs = false;
};

status print_gateway_key(const inspection_flags&, const common_flags& common) {
  return check_gateway_home(common)
      .and_then([&] { return find_gateway_home(common).load_key(); })
      .transform([&](const signing_key& key) {
        common.json ? print({{"key", key.public_half().hex()}}) : void(std::cout << key.public_half().hex() << "\n");
      });
}

/// Completes the names in the report, and returns those of the accounts that have rows and no usable file.
std::vector<std::string> name_accounts(const gateway::gateway_home& files, gateway::store_report& found) {
  auto known = files.read_removals().value_or(decltype(found.accounts){});
  for (const auto& name : files.account_names().value_or(std::vector<std::string>{}))
    if (const auto account = files.load(name))
      known[(*account)->id] = name;
  std::vector<std::string> missing;
  for (const auto& [id, name] : found.accounts)
    if (!known.contains(id))
      missing.push_back(known[id] = name.empty() ? id.hex() : name);
  found.accounts = std::move(known);
  return missing;
}

void print_store_report(const gateway::gateway_home& files, gateway::store_report& found, bool is_repaired,
                        const common_flags& common) {
  const auto missing = name_accounts(files, found);
  auto damaged = nlohmann::json::array();
  for (const auto& each : found.damaged) {
    const auto name = each.account ? found.accounts[*each.account] : std::string{};
    damaged.push_back({{"table", each.table}, {"account", name}});
    if (!common.json)
      std::cout << "damaged row in the table " << each.table << (name.empty() ? "" : " of the account " + name) << "\n";
  }
  if (common.json)
    return print(
        {{"rows", found.rows}, {"damaged", damaged}, {"missing_accounts", missing}, {"repaired", is_repaired}});
  for (const auto& name : missing)
    std::cout << "the account " << name
              << " has data and no usable file; restore the file, or run: signet gateway remove " << name << "\n";
  std::cout << found.rows << " rows, " << found.damaged.size() << " damaged"
            << (is_repaired ? "; the store was rebuilt without them\n" : "\n");
}

status check_gateway_store(const inspection_flags& flags, const common_flags& common) {
  const auto files = find_gateway_home(common);
  if (files.replication() || !common.gateway_data.empty())
    return fail(ec::configuration, "the cluster stores this gateway; check it on a node with: signet verify");
  auto found = check_same_user(files.directory()).and_then([&] { return gateway::check_store(files.store()); });
  const bool repairs = flags.repairs && found && !found->damaged.empty();
  if (repairs)
    found = gateway::repair_store(files.store());
  if (!found)
    return std::unexpected(found.error());
  print_store_report(files, *found, repairs, common);
  if (found->damaged.empty() || repairs)
    return {};
  return fail(ec::corrupt, "check the disk, stop the gateway, and run: signet gateway check --repair");
}

void print_refused(const std::string& account, const gateway::refused_publish& what, const common_flags& common) {
  const auto& packet = what.message->packet;
  const bool is_text = mqtt::is_utf8(as_text(packet.payload));
  const auto payload = is_text ? std::string{as_text(packet.payload)} : to_base64(packet.payload);
  if (common.json)
    return print({{"account", account},
                  {"time_ms", value(what.time)},
                  {"client", what.client_id},
                  {"topic", packet.topic},
                  {"reason", what.reason},
                  {is_text ? "text" : "base64", payload}});
  const auto shown = payload.size() <= 500
                         ? harmless(payload)
                         : "(" + std::to_string(packet.payload.size()) + " bytes; --json prints them)";
  std::cout << utc_text(value(what.time)) << "  " << account << "  " << harmless(packet.topic) << "\n  reason  "
            << harmless(what.reason) << (is_text ? "\n  text    " : "\n  base64  ") << shown << "\n";
}

status list_refused(const inspection_flags& flags, const common_flags& common) {
  const auto files = find_gateway_home(common);
  const auto editor = account_editor::open_to_read(common);
  if (const auto account = files.load(flags.name); editor && !flags.name.empty() && !account)
    return std::unexpected(account.error());
  return editor.and_then(&account_editor::read_store).transform([&](const auto& store) {
    const auto accounts = gateway::read_stored_accounts(store->read());
    std::size_t count = 0;
    for (const auto& account : accounts) {
      // No transaction is open while a pager holds up the output.
      std::vector<gateway::refused_publish> found;
      if (flags.name.empty() || account->name == flags.name)
        gateway::scan_prefix(store->read(), gateway::table::refused, account->id.view(),
                             [&](const storage::row& each) { found.push_back(gateway::decode_refused(each.value)); });
      for (const auto& each : found)
        print_refused(account->name, each, common);
      count += found.size();
    }
    if (count == 0 && !common.json)
      std::cout << "no publishes are set aside in " << files.directory().string() << "\n";
  });
}

} // namespace

void add_gateway_inspection_commands(CLI::App& parent, invocation& call) {
  const auto flags = std::make_shared<inspection_flags>();
  const auto add_command = [&](const std::string& name, const std::string& means,
                               status (*run)(const inspection_flags&, const common_flags&)) {
    auto* command = parent.add_subcommand(name, means);
    add_home(*command, call);
    add_json(*command, call);
    example(*command, "signet gateway " + name);
    command->callback([flags, run, &call] {
      const auto done = run(*flags, call.flags);
      call.code = done ? exit_good : report(done.error(), call.flags);
    });
    return command;
  };
  add_command("key", "Print the public key with which the cluster's operator authorizes this gateway",
              print_gateway_key);
  add_command("check", "Read the whole store, and list damaged rows and accounts whose file is missing",
              check_gateway_store)
      ->add_flag("--repair", flags->repairs, "Rebuild the store without its damaged rows; the gateway must be stopped");
  add_command("refused", "List the refused publishes that were set aside because their clients could not be told",
              list_refused)
      ->add_option("NAME", flags->name, "Name of an account (default: all accounts)");
}

} // namespace signet::cli
