#include "tests/gateway_simulation/installation.hpp"

#include "gateway/accounts/credentials.hpp"
#include "gateway/store/store_check.hpp"
#include "tests/gateway_simulation/model_connection.hpp"

namespace signet::gateway::simulation {

installation::installation(model_cluster& cluster) : cluster_{cluster} {
  access_.options.open_transport =
      [&cluster](const client_core::node_url&) -> result<std::unique_ptr<client_core::client_transport>> {
    if (cluster.loop.now() < cluster.away_until)
      return fail(ec::io, "connection refused");
    return std::make_unique<model_connection>(cluster);
  };
  std::map<std::string, std::string> names{{"erased", random_id<permalink>(system_random()).hex()}};
  const std::array<std::string, 3> own{"source", "sink", "hook"};
  for (const auto& name : own) {
    const auto made = access_.home.identities(name).make_identity(name).value();
    (void)note_how_it_reads(made, client_core::reads_with::signet);
    cluster.identities.emplace(made.who(), made);
    names[name] = made.who().hex();
  }
  const bool is_private = cluster.loop.one_in(2);
  for (const auto& name : own) {
    auto settings = make_account_settings();
    set_new_password(settings);
    set_new_webhook_secret(settings);
    settings.permalink = names.at(name);
    settings.names = names;
    settings.allow = {"sink", "hook", "erased"};
    settings.ignore = {"local/#"};
    if (name == "source")
      settings.publish.push_back("local/#");
    if (name == "hook")
      settings.subscribe.push_back("local/#");
    settings.privacy = is_private ? "preferred" : "off";
    settings.webhook_url = name == "hook" ? "https://hook.invalid/" : "";
    accounts_.push_back(check_account(name, settings).value());
  }
  if (is_private)
    announce_keys();
}

void installation::announce_keys() {
  for (const auto& each : accounts_)
    cluster_.loop.start_job([this, each] {
      const auto connection = account_connection::open(access_, each->name).value();
      connection->announce_key(*each, *connection->nodes.connect_any().value());
    });
  cluster_.loop.run_for(1s);
}

void installation::forget_histories() {
  for (const auto& [who, identity] : cluster_.identities)
    std::filesystem::remove_all(identity.directory / "read");
}

void installation::restore(bool is_old) {
  forget_histories();
  std::filesystem::remove_all(access_.home.store());
  for (const auto& [who, identity] : cluster_.identities) {
    const auto keys = list_directory(identity.directory / "reading").value();
    for (const auto& each : keys)
      if (is_old && !each.has_extension())
        std::filesystem::rename(missing_keys_.emplace_back(each), each.string() + ".missing");
  }
  cluster_.records.note_store_loss();
}

bool installation::return_keys() {
  for (const auto& each : missing_keys_)
    std::filesystem::rename(each.string() + ".missing", each);
  return !std::exchange(missing_keys_, {}).empty();
}

void installation::damage_row() {
  // In the file, a small value follows its key, and has at least the bytes of its checksum.
  constexpr std::size_t value_bytes = 8;
  auto& loop = cluster_.loop;
  std::vector<std::pair<std::string, std::string>> rows;
  for (const auto files = open_store_to_read(access_.home.store()).value(); const auto& where : all_tables)
    scan_prefix(files->read(), where, {}, [&](const storage::row& each) {
      if (each.value.size() < 1'500)
        rows.emplace_back(where.name, as_text(bytes_view{each.key.data(), each.key.size() + value_bytes}));
    });
  const auto& [table_name, stored] = rows.at(loop.below(rows.size()));
  loop.trace("a row of " + table_name + " is damaged");
  const auto path = access_.home.store() / "data.mdb";
  auto file = read_file(path, 1 << 30).value();
  const auto offset = stored.size() - 1 - loop.below(value_bytes);
  for (auto at = as_text(file).find(stored); at != std::string_view::npos; at = as_text(file).find(stored, at + 1))
    file.at(at + offset) ^= 1;
  require(client_core::write_file(path, file, true).has_value(), "the store cannot be written");
  cluster_.records.note_store_loss();
  if (loop.one_in(3))
    require(!check_store(access_.home.store()).value().damaged.empty() && repair_store(access_.home.store()) &&
                check_store(access_.home.store()).value().damaged.empty(),
            "the repair misses a damaged row");
}

} // namespace signet::gateway::simulation
