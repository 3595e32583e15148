// signet gateway devices
#include "gateway/accounts/credentials.hpp"
#include "gateway/broker/delivery.hpp"
#include "gateway/store/device_record.hpp"
#include "messages/admin/roster.hpp"
#include "tools/cli/ask_node.hpp"
#include "tools/cli/gateway/gateway_editor.hpp"

#include <fcntl.h>
#include <iostream>
#include <sys/file.h>

namespace signet::cli {
namespace {

struct device_report {
  std::string name;
  gateway::device_record last;
  std::size_t queued = 0, set_aside = 0;
  std::optional<std::uint64_t> unread_bytes{}; ///< in its inbox; only an operator of the cluster can see that
};

bool has_local_gateway(const gateway::gateway_home& files) {
  const descriptor lock{::open((files.store() / "writer.lock").c_str(), O_RDONLY | O_CLOEXEC)};
  return lock && ::flock(lock.get(), LOCK_SH | LOCK_NB) != 0;
}

std::string describe_credential(const gateway::account_config& account, const std::string& recorded) {
  if (!recorded.starts_with("password "))
    return recorded;
  return recorded == gateway::password_mark(account, account.password_hash) ? "password" : "old password";
}

device_report read_device(const storage::read_txn& txn, const gateway::account_config& account) {
  device_report out{account.name, gateway::read_device_record(txn, account.id)};
  out.last.credential = describe_credential(account, out.last.credential);
  for (auto& each : out.last.credentials)
    each = describe_credential(account, each);
  gateway::scan_prefix(txn, gateway::table::deliveries, account.id.view(),
                       [&](const storage::row& each) { out.queued += gateway::count_deliveries(each); });
  gateway::scan_prefix(txn, gateway::table::refused, account.id.view(), [&](const storage::row&) { ++out.set_aside; });
  return out;
}

void print_device_json(const device_report& of) {
  const auto& last = of.last;
  nlohmann::json out{
      {"name", of.name}, {"connections", last.connections}, {"queued", of.queued}, {"set_aside", of.set_aside}};
  if (last.seen_ms != 0)
    out.update({{"address", last.address}, {"client", last.client}, {"credential", last.credential}});
  if (last.connections > 0)
    out.update({{"connected_since_ms", last.connected_ms}, {"credentials", last.credentials}});
  else if (last.seen_ms != 0)
    out["last_seen_ms"] = last.seen_ms;
  if (of.unread_bytes)
    out["unread_bytes"] = *of.unread_bytes;
  if (last.refused_ms != 0)
    out.update({{"refused_ms", last.refused_ms}, {"refusal", last.refusal}});
  print(out);
}

void print_device(const device_report& of) {
  const auto& last = of.last;
  std::cout << of.name << "  ";
  if (last.connections > 0)
    std::cout << "connected since " << utc_text(last.connected_ms);
  else
    std::cout << (last.seen_ms == 0 ? "never connected with MQTT" : "last seen " + utc_text(last.seen_ms));
  if (last.connections > 1)
    std::cout << ", " << last.connections << " connections";
  std::cout << "\n";
  if (last.seen_ms != 0)
    std::cout << "  client     " << harmless(last.client) << " at " << last.address << " with " << last.credential
              << "\n";
  for (const auto& each : last.credentials)
    if (last.connections > 0 && each != last.credential)
      std::cout << "  connected  also with " << each << "\n";
  if (of.queued > 0)
    std::cout << "  queued     " << of.queued << " for its sessions\n";
  if (of.unread_bytes > 0U)
    std::cout << "  unread     " << size_text(*of.unread_bytes) << " in its inbox\n";
  if (of.set_aside > 0)
    std::cout << "  set aside  " << of.set_aside << "; see them with: signet gateway refused " << of.name << "\n";
  if (last.refused_ms != 0)
    std::cout << "  refused    " << utc_text(last.refused_ms) << "  " << harmless(last.refusal) << "\n";
}

/// By permalink. It is empty without a node's data directory.
result<std::map<std::string, std::uint64_t>> read_unread_bytes(const std::string& data) {
  std::map<std::string, std::uint64_t> out;
  for (admin::roster::list_request request; !data.empty();) {
    const auto page = ask_node(data, admin::roster::list, request);
    if (!page)
      return std::unexpected(page.error());
    if (page->empty())
      break;
    for (const admin::roster::member& each : *page)
      out[*(request.after = each.who)] = each.waiting_bytes;
  }
  return out;
}

result<std::vector<device_report>> read_devices(const account_editor& editor, const std::string& only,
                                                const std::string& data) {
  const auto unread = read_unread_bytes(data);
  const auto names = only.empty() ? editor.files.account_names() : std::vector{only};
  const auto store =
      unread.and_then([&](const auto&) { return names; }).and_then([&](const auto&) { return editor.read_store(); });
  if (!store)
    return std::unexpected(store.error());
  const bool is_running = editor.cluster || has_local_gateway(editor.files);
  const auto txn = (*store)->read();
  std::vector<device_report> out;
  for (const auto& name : *names) {
    const auto account = editor.files.load(name);
    if (!account && !only.empty())
      return std::unexpected(account.error());
    if (!account) {
      print_warning(render(account.error()));
      continue;
    }
    auto& added = out.emplace_back(read_device(txn, **account));
    if (!is_running)
      added.last.connections = 0;
    if (const auto found = unread->find((*account)->settings.permalink); found != unread->end())
      added.unread_bytes = found->second;
  }
  return out;
}

} // namespace

void add_gateway_devices_command(CLI::App& parent, invocation& call) {
  const auto name = std::make_shared<std::string>();
  auto* command = parent.add_subcommand(
      "devices", "Show whether each account is connected, with its address, its backlog and its last refusal");
  command->add_option("NAME", *name, "Name of an account (default: all accounts)");
  add_home(*command, call);
  add_json(*command, call);
  example(*command, "signet gateway devices sensor1");
  command->callback([name, &call] {
    const auto found = account_editor::open_to_read(call.flags).and_then([&](const account_editor& editor) {
      return read_devices(editor, *name, call.flags.gateway_data);
    });
    if (found)
      std::ranges::for_each(*found, call.flags.json ? print_device_json : print_device);
    if (found && found->empty() && !call.flags.json)
      std::cout << "no accounts; create one with: signet gateway add NAME\n";
    call.code = found ? exit_good : report(found.error(), call.flags);
  });
}

} // namespace signet::cli
