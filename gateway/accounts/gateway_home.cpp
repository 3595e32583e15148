#include "gateway/accounts/gateway_home.hpp"

#include "messages/envelope/saved_text.hpp"
#include "messages/envelope/secret_file.hpp"
#include "messages/util/sync_directory.hpp"

#include <nlohmann/json.hpp>

namespace signet::gateway {

status make_owner_directory(const std::filesystem::path& directory) {
  std::error_code problem;
  if (directory.empty() || std::filesystem::is_directory(directory, problem))
    return {};
  if (auto made = make_owner_directory(directory.parent_path()); !made)
    return made;
  if (std::filesystem::create_directory(directory, problem))
    std::filesystem::permissions(directory, std::filesystem::perms::owner_all, problem);
  if (problem)
    return fail_with_errno("cannot create " + directory.string(), problem.value());
  return sync_directory(directory / "..");
}

result<std::vector<std::filesystem::path>> list_directory(const std::filesystem::path& directory) {
  std::vector<std::filesystem::path> out;
  std::error_code problem;
  for (std::filesystem::directory_iterator each{directory, problem}, end; !problem && each != end;
       each.increment(problem))
    out.push_back(each->path());
  if (problem && problem != std::errc::no_such_file_or_directory)
    return fail(ec::io, "cannot list " + directory.string() + ": " + problem.message());
  std::ranges::sort(out);
  return out;
}

client_core::home gateway_home::identities(const std::string& account) const {
  client_core::home out{directory()};
  out.restrict_to(account);
  return out;
}

std::optional<admin::gateway_replication> gateway_home::replication() const {
  const auto text = read_file(replication_file(), 1 << 20);
  if (!text && text.error().code == ec::not_found)
    return std::nullopt;
  return read_json_text<admin::gateway_replication>(as_text(text.value_or(bytes{})));
}

status gateway_home::make_directories() const {
  return client_core::check_same_user(directory()).and_then([&] { return make_owner_directory(accounts()); });
}

result<signing_key> gateway_home::load_key() const {
  return make_directories().and_then([&] { return signing_key::load_or_make(key_file(), system_random()); });
}

result<client_core::home::lock> gateway_home::lock_accounts() const {
  return make_directories().and_then([&] { return client_core::home::lock_file(directory() / "accounts.lock"); });
}

result<std::vector<std::string>> gateway_home::account_names() const {
  return list_directory(accounts()).transform([](const std::vector<std::filesystem::path>& files) {
    std::vector<std::string> out;
    for (const auto& each : files)
      if (each.extension() == ".json" && is_account_name(each.stem().string()))
        out.push_back(each.stem().string());
    std::ranges::sort(out);
    return out;
  });
}

result<account_config_ptr> gateway_home::load(const std::string& name) const {
  constexpr std::size_t file_bytes_max = 4 << 20;
  const auto saved = is_account_name(name) ? read_secret_file(account_file(name), file_bytes_max) : fail(ec::not_found);
  if (!saved && saved.error().code == ec::not_found)
    return fail(ec::not_found, "no account \"" + name + "\" in " + directory().string() +
                                   "; see signet gateway list, and add --data DIR for the gateway in the nodes");
  if (std::error_code absent; saved && !std::filesystem::exists(directory() / "identities" / name / "v1", absent))
    return fail(ec::configuration, account_file(name).string() + " has no identity; restore the directory identities/" +
                                       name + ", or delete the file and run: signet gateway add " + name);
  const auto text = saved.and_then(
      [&](const secret_bytes& content) { return read_utf8_text(content.view(), account_file(name).string()); });
  auto out = text.and_then([&](std::string_view json) {
    return parse_account(name, json).transform_error([&](error problem) {
      problem.context = account_file(name).string() + ": " + problem.context;
      return problem;
    });
  });
  if (out && is_removed(**out))
    return fail(ec::not_found,
                "the account " + name + " was removed, so its old file has no effect; run: signet gateway add " + name);
  return out;
}

result<std::map<std::string, permalink>> read_names(const client_core::home& from) {
  return from.read_aliases().transform([&](std::map<std::string, permalink> out) {
    for (const auto& name : from.names())
      if (const auto own = from.load(name))
        out[name] = own->who();
    return out;
  });
}

std::string account_file_text(const account_settings& settings) {
  nlohmann::json out;
  write_json(out, settings);
  return out.dump(2, ' ', false, nlohmann::json::error_handler_t::replace) + "\n";
}

status gateway_home::save(const account_config& account) const {
  return write_secret_file(account_file(account.name), as_bytes(account_file_text(account.settings)),
                           standing_file::is_replaced);
}

status gateway_home::remove(const std::string& name, std::set<account_id> ids) const {
  const auto account = load(name);
  if (account)
    ids.insert((*account)->id);
  std::error_code problem;
  if (!is_account_name(name) || (ids.empty() && !std::filesystem::exists(account_file(name), problem)))
    return account.transform([](const account_config_ptr&) {});
  auto recorded = make_owner_directory(removals());
  for (const auto& each : ids)
    recorded = recorded.and_then([&] { return client_core::write_file(removal_file(each, name), {}, true); });
  if (!recorded)
    return recorded;
  std::filesystem::remove(account_file(name), problem);
  return problem ? fail(ec::io, "cannot remove " + account_file(name).string() + ": " + problem.message())
                 : sync_directory(accounts());
}

result<std::map<account_id, std::string>> gateway_home::read_removals() const {
  constexpr auto id_digits = 2 * account_id::size;
  return list_directory(removals()).transform([](const std::vector<std::filesystem::path>& files) {
    std::map<account_id, std::string> out;
    for (const auto& each : files) {
      const auto name = each.filename().string();
      if (const auto id = account_id::parse(name.substr(0, id_digits)); id && name.size() > id_digits)
        out.emplace(*id, name.substr(id_digits + 1));
    }
    return out;
  });
}

result<std::set<std::string>> gateway_home::read_removed_names() const {
  return read_removals().transform([](const std::map<account_id, std::string>& removals) {
    return std::set<std::string>{std::from_range, removals | std::views::values};
  });
}

bool gateway_home::is_removed(const account_config& account) const {
  std::error_code unknown;
  return std::filesystem::exists(removal_file(account.id, account.name), unknown);
}

status gateway_home::adopt_pins(const std::vector<std::string>& urls) const {
  const client_core::home own{directory()};
  for (const auto& url : urls)
    if (const auto pinned = own.find_pin(url) ? std::nullopt : owner().find_pin(url))
      if (auto copied = own.pin(url, *pinned); !copied)
        return copied;
  return {};
}

} // namespace signet::gateway
