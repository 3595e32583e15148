#include "actors/admin/reporter.hpp"

#include "actors/admin/health.hpp"
#include "actors/admin/metrics.hpp"
#include "actors/supervision/guard.hpp"
#include "messages/util/json_input.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <spdlog/spdlog.h>

namespace signet {
namespace {
using nlohmann::json;

constexpr std::uint64_t fresh_ms = 1'000;
constexpr std::size_t problems_max = 100;

// Where something stands: the names of the objects around it. Lists add nothing, nor do the levels of the supervision tree.

/// Objects whose members are named by words of this program. Any other is withheld as a whole: its names could name anybody.
constexpr std::string_view shown_parts[] = {
  "", "/process", "/rows", "/security_events", "/seals", "/backup", "/connections", "/clock", "/clock/last_jump",
  "/clock/others", "/store", "/files", "/retention", "/retention/lives_s",
  "/fan-out", "/cursors", "/senders", "/senders/messages", "/senders/refused_batches", "/sessions", "/security",
  "/replica", "/replica/members", "/replica/commit_seconds", "/replica/sync_seconds", "/replica/turn_entries",
  "/cluster_members", "/links", "/links/peers", "/links/refused",
  "/supervision", "/supervision/children", "/bots", "/bots/here",
  "/bots/here/cluster", "/bots/here/cluster/nodes",
  "/damage", "/healed", "/pushes", "/long_readers", "/retention/leftovers", "/replica/beginning_waits_for",
};

/// Texts that are names given by operators, or words of this program. Not here: addresses of links, reasons of failures (what is
/// thrown may name anything), ids.
constexpr std::string_view shown_texts[] = {
  "/node", "/zone", "/version", "/cluster", "/node_key", "/listening",
  "/replica/cluster", "/replica/node", "/replica/leader", "/replica/role", "/replica/waiting_to_join",
  "/replica/members/node", "/replica/members/role", "/cluster_members/node", "/cluster_members/role",
  "/replica/beginning_waits_for/node", "/replica/beginning_waits_for/why",
  "/links/peers/node", "/links/peers/state", "/clock/others/node",
  "/supervision/strategy", "/supervision/children/id", "/supervision/children/kind", "/supervision/children/state",
  "/bots/name", "/bots/here/phase", "/bots/here/host", "/bots/here/last_cause",  // last_cause is in words of this node alone
  "/bots/here/cluster/leader", "/bots/here/cluster/host", "/bots/here/cluster/last_cause", "/bots/here/cluster/nodes/node",
  "/bots/here/cluster/nodes/host", "/bots/here/cluster/nodes/reason",
};

template <std::size_t Size>
bool holds(const std::string_view (&list)[Size], const std::string& where) {
  return std::find(std::begin(list), std::end(list), where) != std::end(list);
}

void withhold(json& from, const std::string& where) {
  if (from.is_array()) {
    for (auto& each : from)
      withhold(each, where);
  } else if (from.is_object() && holds(shown_parts, where)) {
    for (auto& [name, value] : from.items())
      withhold(value, name == "children" && where.ends_with("/children") ? where : where + "/" + name);
  } else if (from.is_object() || (from.is_string() && !from.get_ref<const std::string&>().empty() && !holds(shown_texts, where))) {
    from = withheld_text;
  }
}

std::string to_text(const json& from) { return from.dump(-1, ' ', false, json::error_handler_t::replace); }
shared_bytes as_shared(std::string_view text) { return share(to_bytes(as_bytes(text))); }

/// Whether there were more.
bool keep_first(json& list, std::size_t count) {
  if (list.size() <= count)
    return false;
  list.erase(list.begin() + static_cast<std::ptrdiff_t>(count), list.end());
  return true;
}

/// Leaves out the longest part; when only problems are left, their second half: urgent ones stand in front. False: nothing is left.
bool shorten(json& status) {
  std::string longest;
  std::size_t bytes = 0;
  for (const auto& [name, part] : status.items())
    if (const auto size = part.is_structured() && name != "problems" ? to_text(part).size() : 0; size > bytes) {
      longest = name;
      bytes = size;
    }
  if (bytes > 0)
    return status.erase(longest) > 0;
  auto& problems = status["problems"];
  return keep_first(problems, problems.size() / 2);
}

/// What `text` makes of the status, or of as much of it as fits.
template <class Text>
std::string fitted(json status, std::size_t bytes_max, const Text& text) {
  auto out = text(status);
  while (out.size() > bytes_max && shorten(status))
    out = text(status);
  return out;
}

std::string with_notice(json status) {
  write_json(status["problems"].emplace_back(), admin::problem{.what = "the status exceeds the size limit for remote monitoring, so "
      "parts are omitted",
                                                               .next = "on the node itself: signet status"});
  return to_text(status);
}

/// Whatever is thrown here, clients need not be disconnected for it. Actors that meet the same will stop the node.
node_picture take_picture(const std::function<std::string()>& status, std::size_t bytes_max) {
  try {
    return picture_for_watchers(parse_json(status()), bytes_max);
  } catch (const std::exception&) {
    spdlog::warn("picture_failed reason=\"{}\"", supervision::describe(std::current_exception()));
    return {};
  }
}

} // namespace

json status_for_watchers(json status) {
  withhold(status, {});
  write_json(status["problems"], problems_of(read_json<admin::node_status>(status)));
  return status;
}

node_picture picture_for_watchers(json status, std::size_t bytes_max) {
  auto shown = status_for_watchers(std::move(status));
  const bool many = keep_first(shown["problems"], problems_max);
  auto text = to_text(shown);
  if (many || text.size() > bytes_max)
    text = fitted(shown, bytes_max, with_notice);
  const auto metrics = [](const json& part) { return metrics_text(read_json<admin::node_status>(part)); };
  return {as_shared(text), as_shared(fitted(shown, bytes_max, metrics))};
}

reporter_actor::behavior_type reporter(reporter_actor::stateful_pointer<reporter_state> self, std::function<std::string()> status,
                                       const clock_source* clock, std::size_t bytes_max) {
  supervision::guard(self);
  return {[=, status = std::move(status)](const picture_asked&) {
    auto& state = self->state;
    if (clock->steady() >= state.good_until) {
      state.newest = take_picture(status, bytes_max);
      state.good_until = clock->steady() + fresh_ms;
    }
    return state.newest;
  }};
}

} // namespace signet
