#include "tools/cli/gateway/gateway_editor.hpp"

#include "gateway/accounts/bulk_files.hpp"
#include "gateway/store/store_check.hpp"
#include "messages/admin/bots.hpp"
#include "tools/cli/ask_node.hpp"

namespace signet::cli {

status account_editor::connect() {
  // The check waits for the home of a node that has just started.
  if (auto usable = check_gateway_home(common_); !usable || !files.replication())
    return usable;
  return find_node_access({}, common_).and_then([&](gateway::node_access access) {
    cluster = std::make_shared<gateway::replicated_home>(std::move(access));
    return cluster->mirror.pull();
  });
}

result<account_editor> account_editor::open_to_read(const common_flags& common) {
  account_editor out{common};
  return out.connect().transform([&] { return out; });
}

result<account_editor> account_editor::open(const common_flags& common, const std::string& existing) {
  account_editor out{common};
  if (auto usable = check_gateway_home(common); !usable)
    return std::unexpected(usable.error());
  const auto known = existing.empty() || out.files.replication() ? nullptr : out.files.load(existing);
  if (!known && known.error().code == ec::not_found)
    return std::unexpected(known.error());
  return out.files.lock_accounts()
      .and_then([&](home::lock held) {
        out.lock_ = std::make_shared<home::lock>(std::move(held));
        return out.connect();
      })
      .transform([&] { return out; });
}

/// With --data, the names of the bots count too, because the user may have deployed them from another machine.
result<account_editor::name_map> account_editor::read_bot_names() const {
  if (common_.gateway_data.empty())
    return {};
  return ask_node(common_.gateway_data, admin::bots::list).transform([](const auto& bots) {
    name_map out;
    for (const admin::bots::description& each : bots)
      out[each.name] = permalink::parse(each.bot).value_or(permalink{});
    return out;
  });
}

/// Of the user's own names, the cluster gets only those that the accounts use.
result<account_editor::name_map>
account_editor::find_shared_names(std::span<const gateway::account_config_ptr> accounts) const {
  auto out = read_bot_names();
  const auto own = out.and_then([&](const auto&) { return gateway::read_names(home::find(common_.home)); });
  return own.transform([&](const name_map& known) {
    for (const auto& each : accounts)
      for (const auto& [name, who] : each->names)
        if (const auto found = known.find(name); found != known.end() && found->second == who)
          (*out)[name] = who;
    return std::move(*out);
  });
}

result<known_names> account_editor::names() const {
  const auto owner = home::find(common_.home);
  auto bots = read_bot_names();
  return bots.and_then([&](const auto&) { return gateway::read_names(owner); }).transform([&](name_map own) {
    own.merge(*bots);
    if (cluster)
      for (const auto& [name, who] : files.names().aliases())
        if (cluster->mirror.index().files.contains(gateway::account_path(name)) || !own.contains(name))
          own[name] = who;
    return known_names{owner, owner.names(), std::move(own)};
  });
}

result<std::unique_ptr<storage::environment>> account_editor::read_store() const {
  return cluster ? cluster->copy_state() : gateway::open_store_to_read(files.store());
}

std::function<status(const own_identity&)> account_editor::secure_keys() const {
  if (!cluster)
    return nullptr;
  return [to = cluster](const own_identity& who) { return to->mirror.push(std::set{who.name}); };
}

status account_editor::save(std::span<const gateway::account_config_ptr> accounts) const {
  if (cluster)
    return find_shared_names(accounts)
        .and_then([&](const auto& names) { return cluster->mirror.save(accounts, names); })
        .transform([&] { cluster->wait_for_holder(); });
  std::vector<gateway::new_file> added;
  status done;
  for (const auto& each : accounts)
    if (std::error_code absent; accounts.size() > 1 && !std::filesystem::exists(files.account_file(each->name), absent))
      added.push_back({files.account_file(each->name), to_bytes(as_bytes(account_file_text(each->settings)))});
    else
      done = done.and_then([&] { return files.save(*each); });
  return done.and_then([&] { return create_files(files.directory(), added); });
}

status account_editor::remove(const std::string& name, std::set<gateway::account_id> ids) const {
  return files.remove(name, std::move(ids)).and_then([&] {
    return cluster ? cluster->mirror.push(std::set{name}).transform([&] { cluster->wait_for_holder(); }) : status{};
  });
}

std::function<status(const own_identity&)> secure_keys_of(const home& where, const common_flags& common) {
  auto of_owner = common;
  of_owner.home = (where.directory() / "..").lexically_normal();
  if (std::error_code absent; !std::filesystem::exists(where.directory() / admin::gateway_replication_file, absent))
    return nullptr;
  return [of_owner](const own_identity& who) {
    return account_editor::open_to_read(of_owner).and_then(
        [&](const account_editor& editor) { return editor.cluster ? editor.secure_keys()(who) : status{}; });
  };
}

} // namespace signet::cli
