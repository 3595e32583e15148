#include "actors/admin/roster_route.hpp"

#include "actors/admin/initial_admission.hpp"
#include "actors/clock/node_clock.hpp"
#include "actors/listeners/client_listeners.hpp"
#include "actors/replica/propose_and_wait.hpp"
#include "messages/admin/dispatcher.hpp"
#include "messages/admin/roster.hpp"
#include "storage/retention/erasure.hpp"
#include "storage/views/gateways.hpp"
#include "storage/views/pending_erasures.hpp"
#include "storage/views/quota.hpp"
#include "storage/views/read.hpp"

namespace signet {
namespace {

using roster_answer = result<admin::roster::state>;

admin::roster::quota_values describe_quotas(const quotas& limits) {
  admin::roster::quota_values out;
  for (const auto& [name, field] : quota_fields)
    out[std::string(name)] = limits.*field == quotas::unlimited ? nullable<std::uint64_t>{} : limits.*field;
  return out;
}

/// Zero if the request names nobody.
result<permalink> parse_member(const std::optional<std::string>& text) {
  const auto who = text ? permalink::parse(*text) : permalink{};
  if (!who || (text && who->is_zero()))
    return fail(ec::configuration, "specify the person by permalink");
  return *who;
}

admin::roster::state roster_state(const running_node& at, const permalink& who) {
  const auto txn = at.store.read();
  const auto rules = storage::read_roster_rules(txn);
  admin::roster::state out{
      .admission = std::string{name(rules.admission)},
      .cluster = at.cluster.hex(),
      .node_key = at.key.public_half().hex(),
      .quotas = describe_quotas(storage::quotas_in_force(storage::read_person(txn, who).limits, rules.limits,
                                                         storage::built_in_quotas_of(txn, who)))};
  for (const auto& [url, port] : at.listeners.listening())
    out.listening.push_back(url);
  storage::scan<storage::table::invitations>(txn, {}, [&](const auto&, const storage::invitation_row& row) {
    if (at.clock.wall() < row.ends && row.used < row.uses)
      out.invitations.push_back(
          {.number = value(row.index), .ends_ms = value(row.ends), .uses = row.uses, .used = row.used});
    return true;
  });
  std::ranges::sort(out.invitations, {}, &admin::roster::invitation::number);
  out.gateways.emplace();
  for (const auto& each : storage::read_gateways(txn))
    out.gateways->push_back(each.hex());
  return out;
}

roster_answer show_roster(const running_node& at, const admin::roster::member_request& request) {
  const auto who = parse_member(request.who);
  return who ? roster_answer{roster_state(at, *who)} : std::unexpected(who.error());
}

result<std::vector<admin::roster::member>> list_members(const running_node& at,
                                                        const admin::roster::list_request& request) {
  constexpr std::size_t page = 1'000;
  const auto after = request.after ? permalink::parse(*request.after) : permalink{};
  if (!after)
    return fail(ec::configuration, "specify the person by permalink");
  std::vector<admin::roster::member> out;
  const auto txn = at.store.read();
  const auto everybody = storage::read_roster_rules(txn).limits;
  txn.scan(storage::table::identities::ref, after->view(), [&](const storage::row& found) {
    const auto who = permalink::from(found.key).value();
    if (who == after)
      return true;
    const auto person = storage::read_person(txn, who);
    const auto today = storage::sent_today(person, at.clock.wall());
    out.push_back({.who = who.hex(),
                   .banned = person.banned,
                   .erased = storage::is_erased(txn, who),
                   .erasing = storage::is_being_erased(txn, who),
                   .sent_messages = person.sent.messages,
                   .sent_bytes = person.sent.size_bytes,
                   .today_messages = today.messages,
                   .today_bytes = today.size_bytes,
                   .inbox_messages = value(storage::read_inbox_head(txn, who)),
                   .inbox_bytes = person.received_bytes,
                   .waiting_bytes = person.waiting_bytes});
    if (const auto bot = storage::find_bot(txn, who))
      out.back().bot = bot->name;
    else
      out.back().quotas =
          describe_quotas(storage::quotas_in_force(person.limits, everybody, storage::built_in_quotas_of(txn, who)));
    return out.size() < page;
  });
  return out;
}

result<entry_result> propose_for_roster(const running_node& at, bytes entry) {
  const auto replica = caf::actor_cast<replica_actor>(at.child("replica"));
  return replica ? propose_and_wait(at.system, replica, std::move(entry), true)
                 : fail(ec::internal, "the replica is not running; check the node's log");
}

roster_answer authorize_gateway(const running_node& at, bool is_authorized,
                                const admin::roster::gateway_request& request) {
  const auto key = public_key::parse(request.key);
  if (!key || key->is_zero())
    return fail(ec::configuration,
                "the key of a gateway has 64 hexadecimal digits; print it there with: signet gateway key");
  const auto answer = propose_for_roster(at, gateway_changed_entry({*key, is_authorized}));
  if (!answer)
    return std::unexpected(answer.error());
  if (answer->code == ec::not_found)
    return fail(answer->code, "no gateway has this key; signet member gateways lists them");
  if (answer->code != ec::ok)
    return fail(answer->code, "a cluster may authorize 1,000 gateways; remove one first");
  auto out = roster_state(at, {});
  out.index = value(answer->index);
  return out;
}

roster_answer propose_roster_change(const running_node& at, roster_change what) {
  what.node = at.settings.name;
  if (const auto first = record_admission_policy(at); !first)
    return std::unexpected(first.error());
  const auto answer = propose_for_roster(at, roster_changed_entry(what));
  if (!answer)
    return std::unexpected(answer.error());
  switch (answer->code) {
    case ec::ok: break;
    case ec::already_exists: return fail(answer->code, "this invitation word has been used before; choose another");
    case ec::not_found:
      return fail(answer->code, "no invitation has this number; signet member invitations lists them");
    case ec::unknown_identity: return fail(answer->code, "signet member list shows the members");
    case ec::not_authorized: return fail(ec::configuration, "that is a bot; stop it with: signet bot pause NAME");
    default: return fail(answer->code, "nothing was changed");
  }
  auto out = roster_state(at, what.who);
  out.index = value(answer->index);
  if (const auto row = storage::get<storage::table::invitations>(at.store.read(), {what.invitation})) {
    out.number = value(row->index);
    out.ends_ms = value(row->ends);
  }
  return out;
}

roster_answer set_admission(const running_node& at, const admin::roster::admission_request& request) {
  const auto found = std::ranges::find(admission_names, request.rule);
  if (found == admission_names.end())
    return fail(ec::configuration, "the rule must be open, invitation or closed");
  return propose_roster_change(at, {.what = roster_change::kind::admission,
                                    .rule = static_cast<admission_rule>(found - admission_names.begin())});
}

roster_answer create_invitation(const running_node& at, const admin::roster::invite_request& request) {
  if (!request.for_ms || !request.uses)
    return fail(ec::configuration, "an invitation needs the fields for_ms and uses");
  return propose_roster_change(at, {.what = roster_change::kind::invite,
                                    .invitation = digest::parse(request.invitation).value_or(digest{}),
                                    .ends = wall_ms{value(at.clock.wall()) + *request.for_ms},
                                    .uses = *request.uses});
}

roster_answer withdraw_invitation(const running_node& at, const admin::roster::withdraw_request& request) {
  roster_change change{.what = roster_change::kind::withdraw};
  at.store.read().scan(storage::table::invitations::ref, {}, [&](const storage::row& found) {
    if (value(storage::decode_value<storage::table::invitations>(found).index) == request.number)
      change.invitation = digest::from(found.key).value();
    return change.invitation.is_zero();
  });
  return propose_roster_change(at, change);
}

roster_answer change_member(const running_node& at, roster_change::kind what,
                            const admin::roster::member_request& request) {
  const auto who = parse_member(request.who);
  return who ? propose_roster_change(at, {.what = what, .who = *who}) : std::unexpected(who.error());
}

roster_answer set_quotas(const running_node& at, const admin::roster::quota_request& request) {
  const auto who = parse_member(request.who);
  if (!who)
    return std::unexpected(who.error());
  auto limits = who->is_zero() ? storage::read_roster_rules(at.store.read()).limits
                               : storage::read_person(at.store.read(), *who).limits;
  for (std::size_t i = 0; i < quota_fields.size(); ++i)
    if (request.limits[i])
      limits.*quota_fields[i].second = *request.limits[i];
  return propose_roster_change(at, {.what = roster_change::kind::quota, .who = *who, .limits = limits});
}

} // namespace

result<std::string> handle_roster(const running_node& at, const std::string& body) {
  return admin::dispatcher{body}
      .on(admin::roster::show, show_roster, at)
      .on(admin::roster::list, list_members, at)
      .on(admin::roster::admission, set_admission, at)
      .on(admin::roster::invite, create_invitation, at)
      .on(admin::roster::withdraw, withdraw_invitation, at)
      .on(admin::roster::add, change_member, at, roster_change::kind::add)
      .on(admin::roster::ban, change_member, at, roster_change::kind::ban)
      .on(admin::roster::unban, change_member, at, roster_change::kind::unban)
      .on(admin::roster::quota, set_quotas, at)
      .on(admin::roster::add_gateway, authorize_gateway, at, true)
      .on(admin::roster::remove_gateway, authorize_gateway, at, false)
      .answer();
}

} // namespace signet
