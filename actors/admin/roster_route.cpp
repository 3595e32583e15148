#include "actors/admin/roster_route.hpp"

#include "actors/clock/node_clock.hpp"
#include "actors/listeners/front_door.hpp"
#include "actors/replica/propose_and_wait.hpp"
#include "messages/util/json_input.hpp"
#include "storage/retention/erasure.hpp"
#include "storage/views/quota.hpp"
#include "storage/views/read.hpp"

#include <nlohmann/json.hpp>

namespace signet {
namespace {

using nlohmann::json;

/// null: no limit.
json quotas_json(const quotas& limits) {
  json out;
  for (const auto& [name, field] : quota_fields)
    out[std::string(name)] = limits.*field == quotas::unlimited ? json() : json(limits.*field);
  return out;
}

json show_roster(const running_node& at, const permalink& who) {
  auto listening = json::array(), invitations = json::array();
  for (const auto& [url, port] : at.door.listening())
    listening.push_back(url);
  const auto txn = at.store.read();
  const auto rules = storage::read_roster_rules(txn);
  storage::scan<storage::table::invitations>(txn, {}, [&](const auto&, const storage::invitation_row& row) {
    if (at.clock.wall() < row.ends && row.used < row.uses)
      invitations.push_back(
          {{"number", value(row.index)}, {"ends_ms", value(row.ends)}, {"uses", row.uses}, {"used", row.used}});
    return true;
  });
  std::sort(invitations.begin(), invitations.end(),
            [](const json& a, const json& b) { return a["number"] < b["number"]; });
  return {{"admission", name(rules.admission)},
          {"cluster", at.cluster.hex()},
          {"node_key", at.key.public_half().hex()},
          {"quotas", quotas_json(storage::quotas_in_force(storage::read_person(txn, who).limits, rules.limits))},
          {"listening", listening},
          {"invitations", invitations}};
}

json list_members(const running_node& at, const permalink& after) {
  constexpr std::size_t page = 1'000;
  auto out = json::array();
  const auto txn = at.store.read();
  const auto everybody = storage::read_roster_rules(txn).limits;
  txn.scan(storage::table::identities::ref, after.view(), [&](const storage::row& found) {
    const auto who = permalink::from(found.key).value();
    if (who == after)
      return true;
    const auto person = storage::read_person(txn, who);
    const auto today = storage::sent_today(person, at.clock.wall());
    const auto bot = storage::find_bot(txn, who);
    out.push_back({{"who", who.hex()},
                   {"banned", person.banned},
                   {"erased", storage::is_erased(txn, who)},
                   {"bot", bot ? json(bot->name) : json()},
                   {"sent_messages", person.sent.messages},
                   {"sent_bytes", person.sent.size_bytes},
                   {"today_messages", today.messages},
                   {"today_bytes", today.size_bytes},
                   {"inbox_messages", value(storage::read_inbox_head(txn, who))},
                   {"inbox_bytes", person.received_bytes},
                   {"waiting_bytes", person.waiting_bytes},
                   {"quotas", bot ? json() : quotas_json(storage::quotas_in_force(person.limits, everybody))}});
    return out.size() < page;
  });
  return out;
}

template <class Enum>
std::optional<Enum> named(std::span<const std::string_view> names, const std::string& word) {
  const auto found = std::ranges::find(names, word);
  return found == names.end() ? std::nullopt : std::optional{static_cast<Enum>(found - names.begin())};
}

result<roster_change> read_change(const running_node& at, const json& asked, const permalink& who) {
  using kind = roster_change::kind;
  const auto what = named<kind>(roster_change_names, asked.value("do", ""));
  const auto rule = named<admission_rule>(admission_names, what == kind::admission ? asked.value("rule", "") : "open");
  if (!what || !rule)
    return fail(ec::configuration, "no such order; signet member --help lists them");
  roster_change out{*what, at.settings.name, who, *rule};
  const auto txn = at.store.read();
  if (what == kind::invite) {
    out.invitation = digest::parse(asked.value("invitation", "")).value_or(digest{});
    out.ends = wall_ms{value(at.clock.wall()) + asked.at("for_ms").get<std::uint64_t>()};
    out.uses = asked.at("uses");
  } else if (what == kind::withdraw) {
    txn.scan(storage::table::invitations::ref, {}, [&](const storage::row& found) {
      if (value(storage::decode_value<storage::table::invitations>(found).index) == asked.at("number"))
        out.invitation = digest::from(found.key).value();
      return out.invitation.is_zero();
    });
  } else if (what == kind::quota) {
    out.limits = who.is_zero() ? storage::read_roster_rules(txn).limits : storage::read_person(txn, who).limits;
    for (const auto& [name, field] : quota_fields)
      out.limits.*field = asked.value(std::string(name), out.limits.*field);
  }
  return out;
}

result<json> propose_roster_change(const running_node& at, const roster_change& what) {
  const auto replica = caf::actor_cast<replica_actor>(at.child("replica"));
  const auto answer = replica ? propose_and_wait(at.system, replica, roster_changed_entry(what), true)
                              : fail(ec::internal, "the replica does not run");
  if (!answer)
    return tl::make_unexpected(answer.error());
  switch (answer->code) {
    case ec::ok: break;
    case ec::already_exists: return fail(answer->code, "this word was an invitation before; take another");
    case ec::not_found:
      return fail(answer->code, "no invitation has this number; signet member invitations lists them");
    case ec::unknown_identity: return fail(answer->code, "signet member list names who is in");
    case ec::not_authorized: return fail(ec::configuration, "that is a bot; stop it with: signet bot pause NAME");
    default: return fail(answer->code, "nothing was changed");
  }
  auto out = show_roster(at, what.who);
  out["index"] = value(answer->index);
  if (const auto row = storage::get<storage::table::invitations>(at.store.read(), {what.invitation}))
    out.update({{"number", value(row->index)}, {"ends_ms", value(row->ends)}});
  return out;
}

} // namespace

result<std::string> handle_roster(const running_node& at, const std::string& request) {
  try {
    const auto asked = parse_json(request);
    const auto what = asked.value("do", "");
    const auto who = permalink::parse(asked.value(what == "list" ? "after" : "who", permalink{}.hex()));
    if (!who || (who->is_zero() && asked.contains("who")))
      return fail(ec::configuration, "name a person by permalink");
    if (what == "list" || what == "show")
      return (what == "list" ? list_members(at, *who) : show_roster(at, *who)).dump();
    return read_change(at, asked, *who).and_then(std::bind_front(propose_roster_change, at)).map([](const json& done) {
      return done.dump();
    });
  } catch (const json::exception&) {
    return fail(ec::configuration, "the request is no JSON object with the fields of its order");
  }
}

} // namespace signet
