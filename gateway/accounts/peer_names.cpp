#include "gateway/accounts/peer_names.hpp"

#include "clients/cpp/home.hpp"
#include "gateway/runtime/monitoring.hpp"

namespace signet::gateway {

void peer_names::refresh() {
  const std::lock_guard refreshing{refreshing_};
  std::error_code absent;
  const std::pair changed_at{std::filesystem::last_write_time(home_ / "identities", absent),
                             std::filesystem::last_write_time(home_ / "aliases.json", absent)};
  if (std::exchange(changed_at_, changed_at) == changed_at && is_complete_)
    return;
  // The directory of a new identity appears before its files do, so a recent change is read again.
  is_complete_ = changed_at.first + std::chrono::seconds{2} < std::filesystem::file_time_type::clock::now();
  const client_core::home where{home_};
  const auto aliases = where.read_aliases();
  if (!aliases)
    log_warning("aliases_not_read", {},
                log_field("reason", reason_of(aliases.error())) +
                    log_field("next", "correct the file; earlier names stay in effect"));
  is_complete_ = is_complete_ && (aliases || aliases.error().code != ec::io);
  auto by_name = aliases ? decltype(by_name_){aliases->begin(), aliases->end()} : by_name_;
  decltype(by_permalink_) by_permalink;
  for (const auto& name : where.names())
    if (const auto own = where.load(name)) {
      by_name[name] = own->who();
      by_permalink.emplace(own->who(), name);
    }
  for (const auto& [name, who] : by_name)
    by_permalink.emplace(who, name);
  const std::lock_guard lock{mutex_};
  by_name_.swap(by_name);
  by_permalink_.swap(by_permalink);
}

std::optional<permalink> peer_names::find(std::string_view name) const {
  const std::lock_guard lock{mutex_};
  const auto found = by_name_.find(name);
  return found == by_name_.end() ? std::nullopt : std::optional{found->second};
}

result<permalink> peer_names::find_recipient(const account_config& account, std::string_view peer) {
  const auto own = account.names.find(peer);
  auto who = own != account.names.end() ? own->second : permalink::parse(peer);
  if (!who && account.allows_anybody && !find(peer))
    refresh();
  if (!who)
    who = find(peer);
  if (!who && account.allows_anybody)
    return fail(ec::unknown_identity, "the gateway does not know this recipient; use a permalink, or name one with: "
                                      "signet id alias NAME PERMALINK, and then: signet gateway set " +
                                          account.name + " --allow NAME");
  if (!who || (!account.allows_anybody && std::ranges::count(account.allowed, *who) == 0))
    return fail(ec::not_authorized,
                "this recipient is not in the account's allow list; change it with: signet gateway set " +
                    account.name + " --allow NAME");
  return *who;
}

std::string peer_names::name_of(const account_config& account, const permalink& who) const {
  for (const auto& [name, each] : account.names)
    if (each == who)
      return name;
  const std::lock_guard lock{mutex_};
  const auto found = by_permalink_.find(who);
  const bool is_usable = found != by_permalink_.end() && is_account_name(found->second) &&
                         !account.names.contains(found->second) && !permalink::parse(found->second);
  return is_usable ? found->second : who.hex();
}

} // namespace signet::gateway
