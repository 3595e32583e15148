#include "tools/cli/gateway/gateway_import.hpp"

#include "tools/cli/gateway/gateway_commands.hpp"
#include "tools/cli/gateway/gateway_device_file.hpp"
#include "tools/cli/gateway/gateway_editor.hpp"
#include "tools/cli/gateway/gateway_password_file.hpp"
#include "tools/cli/gateway/gateway_registration.hpp"

#include <csignal>
#include <future>
#include <iostream>

namespace signet::cli {
namespace {

struct new_device {
  device_row row;
  std::optional<own_identity> identity;
  gateway::account_settings settings{};
  std::string password{};
  bool is_published = false;

  password_row secrets() const { return {row.name, settings.permalink, password, settings.webhook_secret}; }
};

/// The work waits mostly for the disk and the cluster. It stops at the first failure.
status for_each_device(std::span<new_device> devices, const std::function<status(new_device&)>& work) {
  std::atomic<std::size_t> next{0};
  const auto run = [&]() -> status {
    for (auto i = next++; i < devices.size(); i = next++)
      if (const auto done = work(devices[i]); !done) {
        next = devices.size();
        return std::unexpected(at_place(devices[i].row.place, done.error()));
      }
    return {};
  };
  std::vector<std::future<status>> workers(std::min<std::size_t>(devices.size(), 16));
  std::ranges::generate(workers, [&] { return std::async(std::launch::async, run); });
  status out;
  for (auto& each : workers)
    if (auto done = each.get(); out)
      out = std::move(done);
  return out;
}

class account_import {
public:
  account_import(const import_request& request, const common_flags& common, gateway::node_access access,
                 const account_editor& editor, known_names owner)
      : request_{request}, common_{common}, access_{std::move(access)}, editor_{editor}, owner_{std::move(owner)} {}

  status run(const std::vector<device_row>& rows) {
    constexpr std::size_t group_size = 500;
    auto done = find_new(rows).and_then([&] { return draft(); }).and_then([&] { return open_passwords(); });
    if (!done)
      return done;
    done = for_each_device(devices_, [&](new_device& each) { return make_identity(each); }).and_then([&] {
      return draft();
    });
    for (std::size_t first = 0; done && first < devices_.size(); first += group_size)
      done = add_group(std::span{devices_}.subspan(first, std::min(group_size, devices_.size() - first)));
    if (!common_.json)
      std::cerr << "accounts added: " << added_ << "; already there: " << rows.size() - devices_.size() - skipped_
                << "\n";
    return done;
  }

private:
  status find_new(const std::vector<device_row>& rows) {
    const auto removed = access_.home.read_removed_names();
    if (!removed)
      return std::unexpected(removed.error());
    for (const auto& row : rows) {
      if (const auto known = access_.home.load(row.name)) {
        warn_if_different(row, (*known)->settings);
        continue;
      }
      if (removed->contains(row.name)) { // an old list must not let a stolen device back in
        print_warning(row.place + ": " + row.name +
                      " was removed, and is skipped; to add it again, run: signet gateway add " + row.name);
        ++skipped_;
        continue;
      }
      auto left = check_free_account_name(access_.home, owner_, row.name);
      if (!left)
        return std::unexpected(at_place(row.place, left.error()));
      devices_.push_back({row, std::move(*left)});
    }
    return {};
  }

  void warn_if_different(const device_row& row, const gateway::account_settings& saved) const {
    const auto wanted = apply_account_flags(row.flags, owner_, saved);
    if (!wanted || account_file_text(*wanted) != account_file_text(saved))
      print_warning(row.place + ": " + row.name +
                    " exists with other settings, and is not changed; use signet gateway set");
  }

  /// Rows may name each other. Until the identities exist, this only checks them.
  status draft() {
    for (const auto& each : devices_)
      owner_.permalinks[each.row.name] =
          each.identity ? each.identity->who() : permalink{hash(label::identity, as_bytes(each.row.name)).raw};
    for (auto& each : devices_) {
      auto settings = draft_account(each.row.name, each.row.flags, owner_, each.password);
      if (!settings)
        return std::unexpected(at_place(each.row.place, settings.error()));
      each.settings = std::move(*settings);
      each.settings.permalink = owner_.permalinks.at(each.row.name).hex();
    }
    return {};
  }

  status make_identity(new_device& of) const {
    if (of.identity)
      return {};
    return access_.home.identities(of.row.name).make_identity(of.row.name).transform([&](own_identity made) {
      of.identity = std::move(made);
    });
  }

  status publish(new_device& device) {
    const auto access = access_for_new(access_, device.identity->who(), request_.invitation, common_);
    if (!access)
      return std::unexpected(access.error());
    for (const auto until = in(std::chrono::minutes{5});; pause_for(std::chrono::seconds{1})) {
      auto done = publish_account(*access, *device.identity, device.settings.privacy, common_);
      device.is_published = done.has_value();
      if (done || done.error().cause != error_cause::login_limited || in({}) > until)
        return done;
      if (!has_warned_of_limit_.exchange(true))
        print_warning("continuing slowly, because " + access->options.advice.limited);
    }
  }

  /// The published ones are saved even if others have failed.
  status add_group(std::span<new_device> group) {
    const auto published = for_each_device(group, [&](new_device& each) { return publish(each); });
    std::map<std::string, permalink> aliases;
    std::vector<gateway::account_config_ptr> accounts;
    for (const auto& each : group) {
      const auto account = each.is_published ? gateway::check_account(each.row.name, each.settings) : nullptr;
      if (!account)
        return std::unexpected(at_place(each.row.place, account.error()));
      if (!*account)
        continue;
      aliases[each.row.name] = each.identity->who();
      accounts.push_back(*account);
    }
    const auto saved = owner_.where.set_aliases(aliases)
                           .and_then([&] { return write_passwords(group); })
                           .and_then([&] { return editor_.save(accounts); })
                           .transform([&] { added_ += accounts.size(); });
    return saved ? published : saved;
  }

  status open_passwords() {
    if (request_.passwords.empty())
      return {};
    if (std::error_code absent; std::filesystem::equivalent(request_.csv, request_.passwords, absent))
      return fail(ec::configuration, "--passwords must name another file than --csv");
    std::vector<password_row> planned;
    std::ranges::transform(devices_, std::back_inserter(planned), &new_device::secrets);
    return password_file::open(request_.passwords, planned).transform([&](password_file opened) {
      passwords_ = std::move(opened);
    });
  }

  status write_passwords(std::span<const new_device> group) {
    std::signal(SIGPIPE, SIG_IGN);
    std::vector<password_row> rows;
    for (const auto& each : group) {
      if (!each.is_published)
        continue;
      rows.push_back(each.secrets());
      if (common_.json)
        print_json_line(each);
    }
    if (!request_.passwords.empty())
      return passwords_.append(rows);
    if ((common_.json || passwords_.append(rows)) && std::cout.flush() && std::fflush(stdout) == 0)
      return {};
    return fail(ec::io, "the passwords could not be printed, so their accounts are not saved; run this command again");
  }

  void print_json_line(const new_device& device) const {
    nlohmann::json out{{"name", device.row.name}, {"permalink", device.settings.permalink}};
    if (request_.passwords.empty())
      out["password"] = device.password;
    if (request_.passwords.empty() && !device.settings.webhook_secret.empty())
      out["webhook_secret"] = device.settings.webhook_secret;
    print(out);
  }

  const import_request& request_;
  const common_flags& common_;
  const gateway::node_access access_;
  const account_editor& editor_;
  known_names owner_;
  std::vector<new_device> devices_;
  password_file passwords_ = password_file::standard_output();
  std::size_t added_ = 0, skipped_ = 0;
  std::atomic<bool> has_warned_of_limit_{false};
};

} // namespace

status import_accounts(const import_request& request, const common_flags& common) {
  const auto rows = read_device_file(request.csv, request.defaults);
  const auto access = rows.and_then([&](const auto&) { return find_node_access(request.trust, common); });
  const auto editor = access.and_then([&](const auto&) { return account_editor::open(common); });
  return editor.and_then(&account_editor::names).and_then([&](known_names owner) {
    return account_import{request, common, *access, *editor, std::move(owner)}.run(*rows);
  });
}

} // namespace signet::cli
