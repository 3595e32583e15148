#include "actors/gateway/accounts/gateway_home.hpp"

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

client_core::home gateway_home::identities(const std::string& account) const {
  client_core::home out{directory()};
  out.restrict_to(account);
  return out;
}

status gateway_home::make_directories() const { return make_owner_directory(accounts()); }

result<client_core::home::lock> gateway_home::lock_accounts() const {
  return make_directories().and_then([&] { return client_core::home::lock_file(directory() / "accounts.lock"); });
}

result<std::vector<std::string>> gateway_home::account_names() const {
  std::vector<std::string> out;
  std::error_code problem;
  for (std::filesystem::directory_iterator each{accounts(), problem}, end; !problem && each != end;
       each.increment(problem))
    if (each->path().extension() == ".json" && is_account_name(each->path().stem().string()))
      out.push_back(each->path().stem().string());
  if (problem && problem != std::errc::no_such_file_or_directory)
    return fail(ec::io, "cannot list " + accounts().string() + ": " + problem.message());
  std::ranges::sort(out);
  return out;
}

result<account_config_ptr> gateway_home::load(const std::string& name) const {
  constexpr std::size_t file_bytes_max = 4 << 20;
  const auto saved = is_account_name(name) ? read_secret_file(account_file(name), file_bytes_max) : fail(ec::not_found);
  if (!saved && saved.error().code == ec::not_found)
    return fail(ec::not_found, "no account \"" + name + "\" in " + directory().string() + "; see signet gateway list");
  if (std::error_code absent; saved && !std::filesystem::exists(directory() / "identities" / name / "v1", absent))
    return fail(ec::configuration,
                account_file(name).string() + " has no identity; delete the file, and run: signet gateway add " + name);
  return saved.and_then([&](const secret_bytes& text) {
    return parse_account(name, as_text(as_utf8(text.view()).view())).map_error([&](error problem) {
      problem.context = account_file(name).string() + ": " + problem.context;
      return problem;
    });
  });
}

status gateway_home::save(const account_config& account) const {
  nlohmann::json out;
  write_json(out, account.settings);
  const auto text = out.dump(2, ' ', false, nlohmann::json::error_handler_t::replace) + "\n";
  return write_secret_file(account_file(account.name), as_bytes(text), standing_file::is_replaced);
}

status gateway_home::remove(const std::string& name) const {
  std::error_code problem;
  if (is_account_name(name) && std::filesystem::remove(account_file(name), problem))
    return sync_directory(accounts());
  if (problem)
    return fail(ec::io, "cannot remove " + account_file(name).string() + ": " + problem.message());
  return load(name).map([](const account_config_ptr&) {});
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
