#include "gateway/erasure_check.hpp"

#include "gateway/relay/earlier_keys.hpp"
#include "gateway/store/subject_copies.hpp"

#include <ranges>

namespace signet::gateway {
namespace {

/// In one check. Nodes limit the logins of an address, which all accounts share.
constexpr int logins_max = 16;

struct person_answer {
  std::string who{};
  std::vector<std::string> versions{};
  bool bot = false;
  SIGNET_JSON_FIELDS(who, versions, bot)
};

result<std::set<permalink>> find_unknown(client_core::client& node, std::set<permalink> people,
                                         const services& shared) {
  constexpr std::size_t people_max = 100;
  std::set<permalink> out;
  while (!people.empty() && !shared.is_stopping) {
    std::vector<std::string> asked;
    for (auto each = people.begin(); each != people.end() && asked.size() < people_max; ++each)
      asked.push_back(each->hex());
    auto answer = node.ask_json("readers", {{"people", asked}});
    if (!answer)
      return std::unexpected(answer.error());
    const auto before = people.size();
    for (const auto& each : read_json<std::vector<person_answer>>(answer->fields["people"]))
      if (const auto who = permalink::parse(each.who);
          who && people.erase(*who) > 0 && each.versions.empty() && !each.bot)
        out.insert(*who);
    if (people.size() == before)
      return fail(ec::malformed, "the node does not answer about the identities that it was asked for");
  }
  return out;
}

struct erased_answer {
  std::uint64_t erasures{};
  std::vector<std::string> erased{};
  SIGNET_JSON_FIELDS(erasures, erased)
};

result<erased_answer> ask_erased(client_core::client& node, const std::vector<std::string>& ids) {
  return node.ask_json("readers", {{"erased", ids}}).transform([](const auto& answer) {
    return read_json<erased_answer>(answer.fields);
  });
}

result<std::set<permalink>> find_erased_subjects(client_core::client& node, const std::set<permalink>& subjects) {
  constexpr std::size_t ids_max = 100;
  std::set<permalink> out;
  for (const auto& some : subjects | std::views::transform(&permalink::hex) | std::views::chunk(ids_max)) {
    const auto answer = ask_erased(node, std::ranges::to<std::vector>(some));
    if (!answer)
      return std::unexpected(answer.error());
    for (const auto& each : answer->erased)
      out.insert(permalink::parse(each).value_or(permalink{}));
  }
  return out;
}

permalink permalink_of(const account_config& account) { return permalink::parse(account.settings.permalink).value(); }

enum class lane_state { accepted, rolled_back, unusable, undecided };

lane_state state_for(lane_number end) { return value(end) == 0 ? lane_state::rolled_back : lane_state::accepted; }

/// Only the identity that has signed a lane can ask where it ends.
lane_state ask_about(const lane_address& lane, const node_access& access, const account_config& account) {
  auto out = lane_state::undecided;
  const auto connection = account_connection::open(access, account.name);
  if (!connection)
    return lane_state::unusable;
  const auto login = (*connection)->nodes.run([&](client_core::client& node) {
    (*connection)->announce_key(account, node);
    if (node.device() == lane.signer) {
      if (const auto end = client_core::ask_lane_end(node, lane.recipient))
        out = state_for(end->n);
    } else if (const auto ends = ask_lane_ends(node, lane.signer, std::array{lane.recipient})) {
      out = state_for(ends->at(lane.recipient));
    }
    return status{};
  });
  // A published identity is always admitted, so the cluster has no message from this one.
  if (!login && login.error().code == ec::not_invited)
    return lane_state::rolled_back;
  return !login && is_account_refused(login.error()) ? lane_state::unusable : out;
}

} // namespace

status erasure_check::run(client_core::client& node) {
  auto lanes = find_lanes(shared_.disk->read());
  std::erase_if(lanes, [&](const lane_address& each) { return each.cluster != node.node().cluster; });
  std::set<permalink> people;
  for (const auto& each : lanes)
    people.insert(each.recipient);
  auto accounts = accounts_.list_with_missing();
  for (const auto& each : accounts)
    people.insert(permalink_of(*each));

  if (auto done = erase_subjects(node, accounts); !done)
    return done;
  return find_unknown(node, std::move(people), shared_).transform([&](const std::set<permalink>& unknown) {
    std::erase_if(lanes, [&](const lane_address& each) { return !unknown.contains(each.recipient); });
    erase_recipients(lanes, accounts);
    std::erase_if(accounts, [&](const account_config_ptr& each) { return !unknown.contains(permalink_of(*each)); });
    retire_erased(accounts);
  });
}

/// The search reads all copies, so it runs only after the cluster has erased something. It then runs twice, because a
/// request may have been in progress.
status erasure_check::erase_subjects(client_core::client& node, const std::vector<account_config_ptr>& accounts) {
  const auto count = ask_erased(node, {}).transform([](const erased_answer& answer) { return answer.erasures; });
  if (!count || (*count == erasures_seen_[0] && *count == erasures_seen_[1]))
    return count.transform([](auto) {});
  for (const auto& account : accounts) {
    const auto stored = find_stored_subjects(shared_.disk->read(), account->id, permalink_of(*account));
    auto erased = find_erased_subjects(node, stored);
    if (!erased || shared_.is_stopping)
      return erased.transform([](const auto&) {});
    if (!erased->empty())
      shared_.disk->write([account, subjects = std::move(*erased)](storage::write_txn& txn) {
        erase_subject_copies(txn, account->id, permalink_of(*account), subjects);
      });
  }
  erasures_seen_ = {erasures_seen_[1], *count};
  return {};
}

void erasure_check::erase_recipients(const std::vector<lane_address>& to_unknown,
                                     const std::vector<account_config_ptr>& accounts) {
  const auto checked_before = std::exchange(rolled_back_, {});
  std::map<account_id, account_config_ptr> by_id;
  for (const auto& each : accounts)
    by_id[each->id] = each;
  std::set<permalink> erased;
  std::set<bytes> unusable;
  for (int logins = 0; const auto& each : to_unknown) {
    const auto& account = by_id[each.account];
    auto state = lane_state::undecided;
    if (!account)
      state = lane_state::unusable;
    else if (checked_before.contains(each.key()))
      state = lane_state::rolled_back;
    else if (!erased.contains(each.recipient) && ++logins <= logins_max && !shared_.is_stopping)
      state = ask_about(each, shared_.access, *account);
    if (state == lane_state::accepted)
      erased.insert(each.recipient);
    else if (state == lane_state::rolled_back)
      rolled_back_.insert(each.key());
    else if (state == lane_state::unusable)
      unusable.insert(each.key());
  }
  for (const auto& each : to_unknown) {
    if (!erased.contains(each.recipient) && !unusable.contains(each.key()))
      continue;
    shared_.disk->write([each](storage::write_txn& txn) { erase_recipient(txn, each); });
    if (const auto handle = by_id[each.account] ? accounts_.find(by_id[each.account]->name) : nullptr)
      handle->post(input::recipient_erased{each.recipient});
  }
}

void erasure_check::retire_erased(const std::vector<account_config_ptr>& unknown) {
  const auto checked_before = std::exchange(not_banned_, {});
  for (int logins = 0; const auto& each : unknown) {
    if (checked_before.contains(each->id)) {
      not_banned_.insert(each->id);
      continue;
    }
    if (++logins > logins_max || shared_.is_stopping)
      continue;
    const auto connection = account_connection::open(shared_.access, each->name);
    const auto login = connection.and_then([&](const auto& opened) {
      return opened->nodes.run([&](client_core::client& node) {
        opened->announce_key(*each, node);
        return status{};
      });
    });
    if (!login && login.error().code == ec::banned) {
      log_warning("account_erased", log_field("account", each->name),
                  log_field("next", "run signet gateway remove " + each->name + ", and delete " +
                                        (*connection)->who.directory.string()));
      accounts_.retire(*each);
    } else if (!login && is_account_refused(login.error())) {
      not_banned_.insert(each->id);
    }
  }
}

void erasure_check::erase_copies_of(const account_config& banned) {
  log_warning("account_banned", log_field("account", banned.name),
              log_field("next", "if it was erased, run signet gateway remove " + banned.name));
  const auto lanes = find_lanes(shared_.disk->read());
  shared_.disk->write([id = banned.id](storage::write_txn& txn) {
    erase_replies(txn, id, [](const permalink&) { return true; });
    erase_prefix(txn, table::replies, id.view()); // a damaged row may still be legible
  });
  for (const auto& each : lanes)
    if (each.account == banned.id)
      shared_.disk->write([each](storage::write_txn& txn) { erase_copies(txn, each); });
}

} // namespace signet::gateway
