#include "gateway/accounts/key_backup.hpp"

#include "gateway/accounts/backup_series.hpp"
#include "gateway/accounts/bulk_files.hpp"
#include "messages/envelope/saved_text.hpp"
#include "storage/backup/encrypted_document.hpp"

namespace signet::gateway {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view backup_kind = "signet-gateway-backup";
constexpr std::size_t backup_bytes_max = std::size_t{1} << 30;

struct backup_contents {
  std::map<std::string, std::string> files{}, names{};
  std::string state{};
  SIGNET_JSON_FIELDS(files, names, state)
};

status add_file(backup_contents& to, const gateway_home& from, const fs::path& file) {
  return read_file(file, backup_bytes_max).transform([&](const bytes& content) {
    to.files[file.lexically_relative(from.directory()).string()] = to_base64url(content);
  });
}

/// Without its subdirectories.
status add_directory(backup_contents& to, const gateway_home& from, const fs::path& directory) {
  return list_directory(directory).and_then([&](const std::vector<fs::path>& files) {
    status added;
    for (const auto& each : files)
      if (added && fs::is_regular_file(each) && each.filename().string().find(".new-") == std::string::npos)
        added = add_file(to, from, each);
    return added;
  });
}

/// The versions and the secret keys, without the read history and the uploads.
status add_identity(backup_contents& to, const gateway_home& from, const fs::path& directory) {
  return add_directory(to, from, directory).and_then([&] { return add_directory(to, from, directory / "reading"); });
}

/// The inbox of a removed account remains, and adding the account again needs its keys.
status add_removed_accounts(backup_contents& to, const gateway_home& from) {
  return from.read_removals().and_then([&](const std::map<account_id, std::string>& removals) {
    auto added = add_directory(to, from, from.removals());
    for (const auto& [id, name] : removals)
      if (added && is_account_name(name))
        added = add_identity(to, from, from.directory() / "identities" / name);
    return added;
  });
}

/// Topics contain these names, so a restored gateway must know them too.
status add_names(backup_contents& to, const client_core::home& from) {
  return read_names(from).transform([&](const std::map<std::string, permalink>& names) {
    for (const auto& [name, who] : names)
      to.names[name] = who.hex();
  });
}

/// A name that the home already uses stays as it is.
status restore_names(const client_core::home& into, const std::map<std::string, std::string>& names,
                     restore_outcome& outcome) {
  backup_contents here;
  return add_names(here, into).and_then([&] {
    std::map<std::string, permalink> added;
    for (const auto& [name, hex] : names) {
      const auto who = permalink::parse(hex);
      if (who && is_account_name(name) && !here.names.contains(name))
        added[name] = *who;
      else if (here.names[name] != hex && std::ranges::binary_search(outcome.restored, name))
        outcome.shadowed[name] = hex;
    }
    return added.empty() ? status{} : into.set_aliases(added);
  });
}

/// Leaves out the accounts that this home has removed, and adds the names of the others.
void prepare_accounts(const gateway_home& into, const std::map<account_id, std::string>& removals,
                      backup_contents& backup, restore_outcome& outcome) {
  for (const auto& [file, content] : backup.files) {
    if (!file.starts_with("accounts/"))
      continue;
    const auto name = fs::path{file}.stem().string();
    const auto account = parse_account(name, as_text(without_utf8_mark(from_base64url(content).value())));
    if (account && into.is_removed(**account))
      outcome.removed.push_back(name);
    else if (account)
      backup.names.try_emplace(name, (*account)->settings.permalink);
  }
  for (const auto& name : outcome.removed)
    backup.files.erase("accounts/" + name + ".json");
  // The operator may have deleted these keys to complete an erasure.
  for (const auto& [id, name] : removals) {
    if (backup.files.contains("accounts/" + name + ".json"))
      continue;
    // "0" follows the slash.
    backup.files.erase(backup.files.lower_bound("identities/" + name + "/"),
                       backup.files.lower_bound("identities/" + name + "0"));
  }
}

result<backup_contents> open_backup(const std::string& source, const operator_key& with) {
  const auto raw = storage::is_backup_target(source) ? read_newest_backup(source) : read_file(source, backup_bytes_max);
  const auto plain = raw.and_then(
      [&](const bytes& document) { return storage::decrypt_document(backup_kind, document, with, source); });
  if (!plain && plain.error().code == ec::malformed)
    return fail(ec::configuration, source + " was not written by signet gateway backup, or was changed since");
  return plain.transform(
      [](const secret_bytes& text) { return read_json_text<backup_contents>(as_text(text.view())); });
}

status check_restorable(const gateway_home& into, const backup_contents& backup) {
  for (const auto& [name, content] : backup.files) {
    const fs::path path{name};
    if (path.is_absolute() || path != path.lexically_normal() || *path.begin() == ".." || !from_base64url(content))
      return fail(ec::corrupt, "the backup holds an invalid file");
    const auto here = read_file(into.directory() / path, backup_bytes_max);
    if (path.filename() == "v1" && here && to_base64url(*here) != content)
      return fail(ec::already_exists, "another identity is in " + (into.directory() / path).parent_path().string() +
                                          "; restore into another --home");
  }
  return {};
}

} // namespace

result<gathered_accounts> gather_accounts(const gateway_home& from, bytes_view state) {
  const auto held = from.lock_accounts();
  const auto names = held.and_then([&](const auto&) { return from.account_names(); });
  if (!names)
    return std::unexpected(names.error());
  backup_contents backup{.state = to_base64url(state)};
  for (const auto& name : *names) {
    const auto added =
        from.load(name)
            .and_then([&](const account_config_ptr&) { return from.identities(name).load(name); })
            .and_then([&](const auto& identity) { return add_identity(backup, from, identity.directory); })
            .and_then([&] { return add_file(backup, from, from.account_file(name)); });
    if (!added)
      return std::unexpected(added.error());
  }
  for (const auto& each : {from.directory() / "clusters.json", from.key_file()})
    if (auto added = add_file(backup, from, each); !added && added.error().code != ec::not_found)
      return std::unexpected(added.error());
  if (auto added = add_removed_accounts(backup, from).and_then([&] { return add_names(backup, from.names()); }); !added)
    return std::unexpected(added.error());
  return gathered_accounts{to_json_text(backup), names->size()};
}

result<bytes> encrypt_accounts(const gathered_accounts& accounts, const operator_key& with) {
  return storage::encrypt_document(backup_kind, as_bytes(accounts.text), with);
}

result<restore_outcome> restore_key_backup(const gateway_home& into, const operator_key& with,
                                           const std::string& source) {
  auto backup = open_backup(source, with);
  if (const auto checked = backup.and_then([&](const auto& each) { return check_restorable(into, each); }); !checked)
    return std::unexpected(checked.error());
  const auto removals = into.read_removals();
  if (!removals)
    return std::unexpected(removals.error());
  restore_outcome outcome;
  prepare_accounts(into, *removals, *backup, outcome);
  std::vector<new_file> identities, accounts;
  for (const auto& [name, encoded] : backup->files) {
    new_file each{into.directory() / name, from_base64url(encoded).value()};
    const bool is_account = each.path.parent_path() == into.accounts();
    const auto here = read_file(each.path, backup_bytes_max);
    const bool is_new = !here && here.error().code == ec::not_found;
    if (!is_new && (!here || *here != each.content))
      outcome.kept.push_back(each.path.string());
    else if (is_account)
      outcome.restored.push_back(each.path.stem().string());
    if (is_new)
      (is_account || each.path.parent_path() == into.removals() ? accounts : identities).push_back(std::move(each));
  }
  std::ranges::sort(outcome.restored);
  // An account, or the record of its removal, appears after its identity.
  return create_files(into.directory(), identities)
      .and_then([&] { return create_files(into.directory(), accounts); })
      .and_then([&] { return restore_names(into.owner(), backup->names, outcome); })
      .transform([&] {
        outcome.state = from_base64url(backup->state).value_or(bytes{});
        for (const auto& name : outcome.restored)
          if (const auto account = into.load(name))
            outcome.ids.insert((*account)->id);
        return std::move(outcome);
      });
}

} // namespace signet::gateway
