#include "storage/backup/revocations.hpp"

#include "messages/entries/entry_kinds.hpp"
#include "messages/envelope/labels.hpp"
#include "messages/security_events.hpp"
#include "storage/backup/gateway_access.hpp"
#include "storage/lmdb/row_checks.hpp"
#include "storage/views/erased.hpp"
#include "storage/views/gateways.hpp"
#include "storage/views/pending_erasures.hpp"
#include "storage/views/roster.hpp"
#include "storage/views/watchers.hpp"

#include <nlohmann/json.hpp>
#include <set>

namespace signet::storage {
namespace {

constexpr std::array<std::string_view, 7> revocation_names{"identity",  "ban",      "invitation", "grant",
                                                           "admission", "gateways", "accounts"};

bool is_left_to_erasure(const read_txn& txn, const permalink& who) {
  return is_erased(txn, who) || is_being_erased(txn, who);
}

bytes joined_gateway_keys(const read_txn& txn) {
  bytes out;
  for (const auto& each : read_gateways(txn))
    append(out, each.view());
  return out;
}

void add_identity_versions(const read_txn& txn, std::vector<revocation>& to) {
  std::set<permalink> people;
  scan<table::keys>(txn, {}, [&](const auto&, const key_row& row) {
    if (!row.stands())
      people.insert(row.identity);
    return true;
  });
  for (const auto& who : people)
    if (!is_left_to_erasure(txn, who) && !find_bot(txn, who))
      for (auto& each : read_identity_chain(txn, who, SIZE_MAX).versions)
        to.push_back({revocation::kind::identity, std::move(each)});
}

bytes add_member_entry(const permalink& who) {
  return roster_changed_entry({.what = roster_change::kind::add, .who = who});
}

std::optional<bytes> entry_for_version(const read_txn& txn, bytes_view published) {
  const auto version = identity_version::open_stored(published);
  if (!version || find_version(txn, version->link()) || is_left_to_erasure(txn, version->permalink()))
    return std::nullopt;
  const auto& who = version->permalink();
  const bool needs_admission =
      version->is_first() && !read_person(txn, who).added && decide_admission(txn, who, {}, {}) == entrance::refused;
  return needs_admission ? add_member_entry(who) : identity_entry(published);
}

/// Somebody who joined after the backup must be known before they can be banned.
std::optional<bytes> entry_for_ban(const read_txn& txn, const permalink& who) {
  const auto person = read_person(txn, who);
  if (person.banned)
    return std::nullopt;
  if (!person.added && !find_identity(txn, who))
    return add_member_entry(who);
  return roster_changed_entry({.what = roster_change::kind::ban, .who = who});
}

std::optional<bytes> entry_for_invitation(const read_txn& txn, const digest& invitation) {
  if (value(get<table::invitations>(txn, {invitation}).value_or(invitation_row{}).ends) == 0)
    return std::nullopt;
  return roster_changed_entry({.what = roster_change::kind::withdraw, .invitation = invitation});
}

/// `subject`: the permalink, and for a bot also whether reading is still allowed and the name of that bot.
std::optional<bytes> entry_for_grant(const read_txn& txn, bytes_view subject, const signing_key& node_key) {
  const auto who = permalink::from(subject.first(std::min(subject.size(), permalink::size))).value_or(permalink{});
  const bool is_of_bot = subject.size() > permalink::size;
  const std::string bot{is_of_bot ? as_text(subject.subspan(permalink::size + 1)) : ""};
  const auto [standing, may_change] = find_grant(txn, {who, bot}).value_or(bot_grant_row{});
  if (value(standing.ends) == 0 || (is_of_bot && subject[permalink::size] != 0 && !may_change))
    return std::nullopt;
  watch_grant revoked{who, {}, standing.step + 1, node_key.public_half(), {}, bot};
  revoked.signature = node_key.sign(label::grant, grant_content(find_cluster(txn).value(), revoked));
  return watch_granted_entry(revoked);
}

void add_limited_bot_grants(const read_txn& txn, std::vector<revocation>& to) {
  for (const auto& [key, row] : read_bot_grants(txn)) {
    const bool may_read = value(row.standing.ends) != 0;
    if (may_read && row.may_change)
      continue;
    auto& subject = to.emplace_back(revocation::kind::grant, to_bytes(key.who.view())).subject;
    subject.push_back(may_read ? 1 : 0);
    append(subject, as_bytes(key.bot));
  }
}

std::optional<bytes> entry_for_admission(const read_txn& txn, bytes_view policy) {
  const auto rule = std::min(admission_rule{policy.empty() ? std::uint8_t{} : policy[0]}, admission_rule::closed);
  if (rule <= read_roster_rules(txn).admission)
    return std::nullopt;
  return roster_changed_entry({.what = roster_change::kind::admission, .rule = rule});
}

std::optional<bytes> entry_for_gateways(const read_txn& txn, bytes_view authorized) {
  for (const auto& each : read_gateways(txn))
    if (!as_text(authorized).contains(as_text(each.view())))
      return gateway_changed_entry({each, false});
  return std::nullopt;
}

} // namespace

revocation_list export_revocations(const read_txn& txn) {
  using enum revocation::kind;
  revocation_list out{read_applied(txn).last_time};
  add_identity_versions(txn, out.all);
  scan<table::people>(txn, {}, [&](const auto& key, const person_row& row) {
    if (row.banned && !is_left_to_erasure(txn, key.id))
      out.all.push_back({ban, to_bytes(key.id.view())});
    return true;
  });
  scan<table::invitations>(txn, {}, [&](const auto& key, const invitation_row& row) {
    if (value(row.ends) == 0)
      out.all.push_back({invitation, to_bytes(key.id.view())});
    return true;
  });
  for (const auto& [who, row] : read_watchers(txn))
    if (value(row.ends) == 0)
      out.all.push_back({grant, to_bytes(who.view())});
  add_limited_bot_grants(txn, out.all);
  out.all.push_back({admission, {std::to_underlying(read_roster_rules(txn).admission)}});
  out.all.push_back({gateways, joined_gateway_keys(txn)});
  for (auto& each : export_gateway_access(txn))
    out.all.push_back({accounts, std::move(each)});
  return out;
}

digest revocation_mark(const read_txn& txn) {
  auto parts = joined_gateway_keys(txn);
  append(parts, gateway_access_mark(txn));
  append_u64(parts, txn.count(table::identity_versions::ref) - txn.count(table::identities::ref));
  for (const auto kind : {security_kind::roster_changed, security_kind::watch_granted, security_kind::watch_revoked})
    append_u64(parts, get<table::event_counters>(txn, {std::string{name(kind)}}).value_or(counter_row{}).count);
  return hash(label::backup, parts);
}

void merge_older_revocations(revocation_list& into, const revocation_list& older) {
  std::set<std::string> known;
  for (const auto& each : into.all)
    if (each.what == revocation::kind::invitation)
      known.emplace(as_text(each.subject));
  for (const auto& each : older.all)
    if (each.what == revocation::kind::invitation && known.emplace(as_text(each.subject)).second)
      into.all.push_back(each);
}

revocation_list find_unapplied(const read_txn& restored, revocation_list list) {
  if (list.time < read_applied(restored).last_time)
    return {};
  const auto any_key = signing_key::generate(system_random());
  std::erase_if(list.all, [&](const revocation& each) { return !next_entry_for(restored, each, any_key); });
  return list;
}

std::optional<bytes> next_entry_for(const read_txn& txn, const revocation& what, const signing_key& node_key) {
  const auto who = permalink::from(what.subject).value_or(permalink{});
  switch (what.what) {
    case revocation::kind::identity: return entry_for_version(txn, what.subject);
    case revocation::kind::ban: return entry_for_ban(txn, who);
    case revocation::kind::invitation: return entry_for_invitation(txn, digest{who.raw});
    case revocation::kind::grant: return entry_for_grant(txn, what.subject, node_key);
    case revocation::kind::admission: return entry_for_admission(txn, what.subject);
    case revocation::kind::gateways: return entry_for_gateways(txn, what.subject);
    case revocation::kind::accounts: return entry_for_gateway_access(txn, what.subject);
  }
  std::unreachable();
}

nlohmann::json to_json(const revocation_list& what) {
  nlohmann::json out{{"time_ms", value(what.time)}, {"all", nlohmann::json::array()}};
  for (const auto& each : what.all)
    out["all"].push_back(
        {{"what", revocation_names.at(std::to_underlying(each.what))}, {"subject", to_hex(each.subject)}});
  out["checksum"] = to_hex(lmdb::check_of("revocations", {}, as_bytes(out.dump())));
  return out;
}

result<revocation_list> read_revocations(const nlohmann::json& from) {
  if (!from.at("time_ms").is_number_unsigned())
    throw std::invalid_argument{"the revocations have no valid time_ms"};
  revocation_list out{wall_ms{from.at("time_ms").get<std::uint64_t>()}};
  for (const auto& each : from.at("all")) {
    const auto* const kind = std::ranges::find(revocation_names, each.at("what").get<std::string>());
    auto subject = from_hex(each.at("subject").get<std::string>());
    if (kind == revocation_names.end() || !subject)
      throw std::invalid_argument{"a revocation has an unknown kind, or a subject that is not hexadecimal"};
    out.all.push_back({static_cast<revocation::kind>(kind - revocation_names.begin()), std::move(*subject)});
  }
  if (from.contains("checksum") && from.at("checksum") != to_json(out).at("checksum"))
    return fail(ec::corrupt, "the checksum of its revocations does not match, so it is damaged or was edited");
  return out;
}

} // namespace signet::storage
