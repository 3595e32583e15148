#include "actors/replica/operator_desk.hpp"

#include "messages/admin/dispatcher.hpp"
#include "messages/util/json_input.hpp"
#include "storage/repair/log_repair.hpp"
#include "storage/views/read.hpp"

#include <nlohmann/json.hpp>

namespace signet {
namespace {
using nlohmann::json;

/// The error of a peer, as text: {"code", "context"}.
std::string as_text(const error& what) {
  return json{{"code", static_cast<unsigned>(what.code)}, {"context", what.context}}.dump(-1, ' ', false,
                                                                                           json::error_handler_t::replace);
}
error as_error(const std::string& text) {
  const auto said = parse_json(text);
  if (!said.is_object() || !said.contains("code") || !said["code"].is_number_unsigned())
    return {ec::malformed, "cannot parse the leader's response"};
  const auto code = said["code"].get<std::uint64_t>();
  if (code == 0 || code > static_cast<std::uint64_t>(ec::internal))
    return {ec::malformed, "cannot parse the leader's response"};
  return {static_cast<ec>(code), said.value("context", json()).is_string() ? said["context"].get<std::string>() : ""};
}

admin::cluster::membership_change change_of(const member_order& order) {
  return {.what = std::string{name(order.what)}, .node = order.node, .votes = order.votes};
}
} // namespace

std::uint64_t operator_desk::ask(const std::string& text, steady_ms now) {
  const auto number = next_++;
  const auto picture = replicator_.cluster();
  const auto here = [&] { handle({{}, number}, text, now); };
  const auto action = read_json_text<admin::request_body<>>(text).action;
  if (action == admin::cluster::compact.action || action == admin::cluster::compacting.action) {
    if (action == admin::cluster::compact.action)
      replicator_.compact();
    const auto& work = replicator_.compacting();
    const admin::cluster::compaction progress{.runs = work.runs, .rows_done = work.rows_done, .rows = work.rows};
    ready_.push_back({number, work.outcome.transform([&] { return to_json_text(progress); })});
  } else if (picture.joining || picture.self.role == raft::role::leader) {
    here();
  } else if (picture.leader.empty()) {
    if (action == admin::cluster::show.action)
      here();
    else if (picture.removed)
      ready_.push_back({number, std::unexpected(admin::cluster::removed_node_error())});
    else
      ready_.push_back({number, fail(ec::not_leader, "there is no leader: a majority of the voters must be running and connected")});
  } else if (text.size() > peer::text_bytes_max || forwarded_.size() >= pending_max) {
    ready_.push_back({number, fail(ec::overloaded, "the request is too large, or too many requests to the leader are pending")});
  } else if (!replicator_.send(picture.leader, peer::admin_request{number, text})) {
    ready_.push_back({number, fail(ec::not_leader, "no link to the leader, " + picture.leader)});
  } else {
    forwarded_.emplace(number, steady_ms{value(now) + answer_ms});
  }
  return number;
}

void operator_desk::receive(const storage::peer_request& what, steady_ms now) {
  if (const auto* request = std::get_if<peer::admin_request>(&what.what)) {
    // Answered here or not at all: a question never travels twice.
    const requester from{what.from, request->number};
    if (request->text.starts_with(record_request_prefix))
      reply(from, record_part(request->text));
    else if (replicator_.cluster().self.role == raft::role::leader && !replicator_.joining())
      handle(from, request->text, now);
    else
      reply(from, fail(ec::not_leader, "this node is no longer the leader; try again"));
  } else if (const auto* answer = std::get_if<peer::admin_answer>(&what.what)) {
    if (const auto round = ping_rounds_.find(answer->number); round != ping_rounds_.end())
      round->second.silent.erase(what.from);
    if (forwarded_.erase(answer->number) == 0)
      return;  // too late, or never asked
    ready_.push_back({answer->number, answer->done ? result<std::string>{answer->text}
                                                   : result<std::string>{std::unexpected(as_error(answer->text))}});
  }
}

void operator_desk::reply(const requester& to, result<std::string> what) {
  if (to.node.empty())
    ready_.push_back({to.number, std::move(what)});
  else
    (void)replicator_.send(to.node, peer::admin_answer{to.number, what.has_value(), what ? *what : as_text(what.error())});
}

void operator_desk::handle(const requester& from, const std::string& text, steady_ms now) {
  const auto picture = replicator_.cluster();
  if (!picture.leads_surely || read_json_text<admin::request_body<>>(text).action != admin::cluster::show.action)
    return reply(from, answer_here(text, now));
  if (ping_rounds_.size() >= pending_max)
    return reply(from, fail(ec::overloaded, "too many requests to the leader are pending"));
  const auto number = next_++;
  ping_round round{from, {}, now + ping_timeout_ms};
  for (const auto& each : picture.members)
    if (!each.self) {
      round.silent.insert(each.node);
      // A follower of any release refuses this request, and the refusal serves as the reply.
      (void)replicator_.send(each.node, peer::admin_request{number, R"({"do":"ping"})"});
    }
  ping_rounds_.emplace(number, std::move(round));
}

void operator_desk::finish_ping_rounds(steady_ms now) {
  for (auto at = ping_rounds_.begin(); at != ping_rounds_.end();) {
    const auto& round = at->second;
    auto state = status(now);
    bool may_reply = false;
    for (auto& each : state.members)
      if (round.silent.contains(each.node))
        may_reply |= std::exchange(each.alive, false);
    if (may_reply && !state.stale && now < round.until) {
      ++at;
      continue;
    }
    reply(round.from, to_json_text(state));
    at = ping_rounds_.erase(at);
  }
}

void operator_desk::note(const storage::member_changes::finished& what) {
  ended_.push_back({what.number, what.order, what.outcome ? "done" : render(what.outcome.error())});
  if (ended_.size() > ended_max)
    ended_.pop_front();
}

std::vector<operator_desk::answered> operator_desk::answers(steady_ms now) {
  finish_ping_rounds(now);
  for (auto at = forwarded_.begin(); at != forwarded_.end();) {
    if (at->second > now) {
      ++at;
      continue;
    }
    ready_.push_back({at->first, fail(ec::unknown_outcome, "the leader did not answer in time; try again")});
    at = forwarded_.erase(at);
  }
  return std::exchange(ready_, {});
}

result<std::string> operator_desk::answer_here(const std::string& text, steady_ms now) {
  namespace api = admin::cluster;
  admin::dispatcher request{text};
  if (request.on(api::show, &operator_desk::status, this, now).is_answered())
    return request.answer();
  if (replicator_.joining())
    return fail(ec::not_leader, "this node has not joined the cluster yet; run the command on a node that has");
  const auto leave = [&](const api::node_request& asked) {  // asked by a member whose store is damaged: actors/healing
    return replicator_.grant_leave(asked.node, now).transform([] { return api::leave_answer{}; });
  };
  const auto accept_file_loss = [&](const api::file_loss_request& asked) {
    replicator_.accept_file_loss(asked.node, asked.token);
    return empty_object{};
  };
  const auto transfer = [&](const api::node_request& asked) {
    return replicator_.hand_over(asked.node, now).transform([] { return api::started{}; });
  };
  return request.on(api::add, &operator_desk::begin, this, member_order::kind::add, now)
    .on(api::promote, &operator_desk::begin, this, member_order::kind::promote, now)
    .on(api::remove, &operator_desk::begin, this, member_order::kind::remove, now)
    .on(api::transfer, transfer)
    .on(api::accept_file_loss, accept_file_loss)
    .on(api::leave, leave)
    .answer();
}

result<admin::cluster::started> operator_desk::begin(member_order::kind what, steady_ms now, const admin::cluster::node_request& asked) {
  if (asked.node.empty() || asked.node.size() > peer::node_name_bytes_max)
    return fail(ec::configuration, "specify a node name");
  return replicator_.order({what, asked.node, asked.votes}, now).transform([](std::uint64_t number) { return admin::cluster::started{.number = number}; });
}

result<std::string> operator_desk::record_part(const std::string& text) const {
  constexpr std::size_t part_bytes = 32U << 10;
  const auto asked = parse_json(text);
  const auto number = [&](const char* key) {
    return asked.is_object() && asked.contains(key) && asked[key].is_number_unsigned() ? asked[key].get<std::uint64_t>() : 0;
  };
  const auto index = log_index{number("index")};
  const auto txn = replicator_.store().read();
  const auto applied = storage::read_applied(txn).index;
  // Only what is committed is the same everywhere.
  const auto found = index != log_index{} && std::max(index, log_index{number("applied")}) <= applied ? storage::read_record(txn, index) : std::nullopt;
  if (!found)
    return fail(ec::not_leader, "no log record " + to_string(index) + " here");
  const auto at = std::min<std::size_t>(number("at"), found->size());
  const auto part = bytes_view{*found}.subspan(at, std::min(part_bytes, found->size() - at));
  return json{{"size", found->size()}, {"part", to_base64url(part)}, {"applied", value(applied)}}.dump();
}

admin::cluster::state operator_desk::status(steady_ms now) const {
  const auto picture = replicator_.cluster();
  const bool leads = picture.self.role == raft::role::leader && !picture.joining;
  admin::cluster::state out{.cluster = picture.self.cluster.hex(),
                            .answered_by = picture.node,
                            .leader = picture.leader,
                            .stale = !picture.leads_surely,
                            .joining = picture.joining,
                            .removed = picture.removed,
                            .term = value(picture.self.term),
                            .last_index = value(picture.self.last),
                            .committed_index = value(picture.self.committed),
                            .applied_index = value(picture.self.applied),
                            .level = picture.level,
                            .waiting_to_join = picture.waiting_to_join};
  for (const auto& each : picture.members) {
    admin::cluster::member one{.node = each.node, .id = value(each.id), .role = std::string{raft::name(each.role)}, .leader = each.leader,
                               .linked = each.linked || each.self, .alive = each.alive, .room = std::string{storage::name(each.room)}};
    if (each.reads != 0)
      one.reads_level = each.reads;
    if (leads) {
      one.match_index = value(each.self ? picture.self.last : each.match);
      one.lag_entries = each.self ? 0 : each.lag;
    }
    if (each.heard && !each.self)
      one.heard_ms_ago = value(now) - std::min(value(now), value(*each.heard));
    out.members.push_back(std::move(one));
  }
  for (const auto& each : ended_) {
    auto& one = out.ended.emplace_back(change_of(each.order));
    one.number = each.number;
    one.outcome = each.outcome;
  }
  for (const auto& each : picture.orders)
    out.orders.push_back(change_of(each));
  if (picture.change)
    out.change.emplace(change_of(picture.change->order)).step = picture.change->step;
  return out;
}

admin::cluster::zone_report zones_of(const admin::cluster::state& cluster, const std::map<std::string, std::string>& zone_of) {
  std::map<std::string, std::size_t> voters, alive;
  std::size_t all = 0, all_alive = 0;
  for (const auto& each : cluster.members)
    if (each.role == "voter") {
      const auto& node = each.node;
      const auto found = zone_of.find(node);
      const bool named = found != zone_of.end() && !found->second.empty();
      const auto zone = named ? found->second : "node " + node;
      // Messages need a majority with space above the reserve.
      const bool is_alive = each.alive && each.room != "full" && each.room != "low";
      ++voters[zone];
      alive[zone] += is_alive;
      ++all;
      all_alive += is_alive;
    }
  admin::cluster::zone_report out{.survives_any = all > 1};
  out.zones_named = std::any_of(zone_of.begin(), zone_of.end(), [](const auto& each) { return !each.second.empty(); });
  for (const auto& [zone, count] : voters) {
    const bool survives = !cluster.stale && all_alive - alive[zone] > all / 2;
    out.survives_any = out.survives_any && survives;
    out.zones.push_back({.zone = zone, .voters = count, .alive = alive[zone], .survives = survives});
  }
  return out;
}

} // namespace signet
