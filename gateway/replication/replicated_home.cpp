#include "gateway/replication/replicated_home.hpp"

#include "gateway/accounts/bulk_files.hpp"
#include "gateway/replication/forwarding.hpp"
#include "gateway/replication/standby.hpp"
#include "gateway/store/state_backup.hpp"
#include "gateway/store/stored_accounts.hpp"

namespace signet::gateway {
namespace {

status wait_for_saves(cluster_replica& replica) {
  replica.save({}, false);
  for (;; client_core::pause_for(std::chrono::milliseconds{10})) {
    (void)replica.renew();
    if (!replica.is_current())
      return fail_explained(ec::not_leader, std::string{replica.loss()} + "; run this command again");
    if (!replica.has_unconfirmed())
      return {};
  }
}

/// Only the holder of the lease can save.
status upload_state(storage::environment& from, std::span<const account_config_ptr> accounts, replicated_home& to) {
  std::set<account_id> ids;
  auto txn = from.write();
  for (const auto& each : accounts)
    if (has_account(txn, each->id) && ids.insert(each->id).second)
      put_account(txn, *each);
  if (ids.empty())
    return {};
  const auto replica = accepted(to.sessions->ask(gateway_frame::kind::status, {})).and_then([&](const auto& now) {
    return claim_lease(*to.sessions, to.codec, "command", now);
  });
  if (!replica)
    return std::unexpected(replica.error());
  status done;
  std::size_t size_bytes = 0;
  const auto upload = [&](storage::table_ref where) {
    scan_prefix(txn, where, {}, [&](const storage::row& each) {
      if (!done || !ids.contains(account_of_row(where, each.key)))
        return;
      (*replica)->record(where, each.key, each.value);
      if ((size_bytes += each.key.size() + each.value.size()) > 1 << 20 && std::exchange(size_bytes, 0) > 0)
        done = wait_for_saves(**replica);
    });
  };
  upload(table::accounts);
  for (const auto& where : all_tables)
    if (where.slot != table::accounts.slot && where.slot != table::taken.slot)
      upload(where);
  return done.and_then([&] { return wait_for_saves(**replica); }).and_then([&] { return (*replica)->release(); });
}

/// Those that the cluster does not have yet.
result<std::vector<account_config_ptr>> find_accounts_to_move(const gateway_home& from, const mirror_index& index) {
  const auto names = from.account_names();
  if (!names)
    return std::unexpected(names.error());
  std::vector<account_config_ptr> out;
  for (const auto& name : *names) {
    const auto account = from.load(name);
    if (!account && account.error().code != ec::not_found)
      return std::unexpected(account.error());
    const auto known = index.files.find("identities/" + name + "/v1");
    if (account && known != index.files.end() && known->second.owner != (*account)->settings.permalink)
      return fail(ec::already_exists, "the cluster has another account with the name " + name +
                                          "; nothing was moved. Remove the account from this home, and try again");
    if (account && index.files.contains("removed/" + (*account)->id.hex() + "-" + name))
      return fail_explained(ec::already_exists,
                            "the account " + name +
                                " was removed from the cluster's gateway, and stays so; nothing was moved. Remove it "
                                "from this home too. Adding it again gives it the same identity and inbox");
    if (account && !index.files.contains(account_path(name)))
      out.push_back(*account);
  }
  return out;
}

/// Also those of removed accounts, whose inboxes remain.
status copy_identities(const gateway_home& from, const gateway_home& to) {
  const mirror_index empty;
  auto comparison = home_comparison::begin(from, empty);
  const auto names = comparison.and_then(&home_comparison::account_names);
  if (!names)
    return std::unexpected(names.error());
  std::vector<new_file> files;
  for (const auto& name : *names) {
    const auto changes = comparison->find_changes(name, nullptr);
    if (!changes)
      return std::unexpected(changes.error());
    if (std::error_code absent; std::filesystem::exists(to.account_file(name), absent))
      continue;
    for (const auto& each : *changes)
      if (each.path != account_path(name))
        files.push_back({to.directory() / each.path, each.content.value()});
  }
  return create_files(to.directory(), files);
}

/// An empty store of the current format keeps earlier releases from running in the home.
status mark_home(const gateway_home& home, const admin::gateway_replication& mark) {
  return client_core::write_file(home.replication_file(), as_bytes(to_json_text(mark) + "\n"), true).and_then([&] {
    std::error_code absent;
    std::filesystem::remove_all(home.store(), absent);
    return open_store_files({.directory = home.store()}).transform([](const auto&) {});
  });
}

} // namespace

replicated_home::replicated_home(node_access to)
    : access{std::move(to)}, sessions{std::make_shared<node_sessions>(access, true)},
      codec{*access.options.gateway_key}, mirror{access.home, *sessions, codec} {}

result<std::unique_ptr<storage::environment>> replicated_home::copy_state() const {
  const auto directory = access.home.spool() / random_id<account_id>(system_random()).hex();
  const auto key = std::make_shared<const data_key>(data_key::generate(system_random()));
  auto out = open_store_files({.directory = directory, .encrypted_by = key});
  const auto loaded = out.and_then([&](const auto& files) { return load_state(*sessions, codec, {}, *files); });
  std::error_code absent;
  std::filesystem::remove_all(directory, absent);
  return loaded.and_then([&](const auto&) { return std::move(out); });
}

bool replicated_home::wait_for_holder() const {
  const auto tls = link_tls::make(*access.options.gateway_key);
  for (const auto until = in(std::chrono::seconds{10}); tls && in({}) < until;) {
    const auto now = accepted(sessions->ask(gateway_frame::kind::status, {}));
    const auto holder =
        now.and_then([&](const auto& lease) { return probe_holder(**tls, codec.gateway(), lease.holder); });
    if (!holder || holder->edited >= mirror.edited())
      return holder.has_value();
    client_core::pause_for(std::chrono::milliseconds{30});
  }
  return false;
}

result<moved_accounts> move_home(const gateway_home& from, replicated_home& to,
                                 const admin::gateway_replication& mark) {
  const auto& target = to.access.home;
  const auto is_same = from.directory() == target.directory();
  // A download into the same home would replace the files of an account that has the same name.
  const gateway_home scratch{from.spool() / "cluster"};
  home_mirror trial{scratch, *to.sessions, to.codec};
  auto& remote = is_same ? trial : to.mirror;
  auto store = open_store_files({.directory = from.store()});
  const auto accounts = store.and_then([&](const auto&) { return scratch.make_directories(); })
                            .and_then([&] { return remote.pull(); })
                            .and_then([&] { return find_accounts_to_move(from, remote.index()); });
  std::error_code absent;
  std::filesystem::remove_all(from.spool(), absent);
  const auto names = accounts.and_then([&](const auto&) { return read_names(from.owner()); });
  return names.and_then([&](const auto&) { return upload_state(**store, *accounts, to); })
      .and_then([&] { return is_same ? status{} : copy_identities(from, target); })
      .and_then([&] { return to.mirror.pull(); })
      .and_then([&] { return to.mirror.save(*accounts, *names); })
      .and_then([&] { return to.mirror.push(); })
      .and_then([&] {
        store->reset();
        return mark_home(from, mark);
      })
      .and_then([&] { return target.account_names(); })
      .transform([&](const auto& all) {
        return moved_accounts{accounts->size(), all.size()};
      });
}

} // namespace signet::gateway
