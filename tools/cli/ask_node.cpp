#include "tools/cli/ask_node.hpp"

#include "actors/admin/admin_server.hpp"
#include "messages/admin/cluster.hpp"
#include "messages/util/json_input.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <thread>

namespace signet::cli {
namespace {

/// The limit is a time, because the node may itself wait for a leader before each refusal.
template <class Ask>
auto repeat_without_leader(const Ask& ask) {
  const auto give_up_at = std::chrono::steady_clock::now() + std::chrono::seconds{15};
  auto answer = ask();
  while (!answer && answer.error().code == ec::not_leader && std::chrono::steady_clock::now() < give_up_at) {
    std::this_thread::sleep_for(std::chrono::milliseconds{200});
    answer = ask();
  }
  return answer;
}

bool has_quorum(const admin::cluster::state& cluster) {
  const auto is_live_voter = [](const auto& each) { return each.role == "voter" && each.alive; };
  const auto voters = std::ranges::count(cluster.members, "voter", &admin::cluster::member::role);
  return !cluster.stale && std::ranges::count_if(cluster.members, is_live_voter) > voters / 2;
}

} // namespace

result<nlohmann::json> ask_for_json(const std::function<result<std::string>()>& ask, without_leader then) {
  const auto answer = then == without_leader::retry ? repeat_without_leader(ask) : ask();
  if (!answer)
    return std::unexpected(answer.error());
  auto said = parse_json(*answer);
  if (said.is_discarded())
    return fail(ec::malformed, "the node's answer is not valid JSON");
  return said;
}

result<nlohmann::json> ask_node_for_json(const std::string& data, std::string_view path, const std::string& body, without_leader then) {
  return ask_for_json([&] { return ask_admin(std::filesystem::path(data) / "admin.sock", std::string{path}, body); }, then);
}

result<node_answer<admin::node_status>> ask_status(const std::string& data) {
  return read_answer<admin::node_status>(ask_node_for_json(data, admin::status_path, {}));
}

result<log_index> ask_commit_index(const std::string& data) {
  return repeat_without_leader([&]() -> result<log_index> {
    const auto cluster = ask_node(data, admin::cluster::show, {}, without_leader::fail);
    if (cluster && cluster->removed)
      return std::unexpected(admin::cluster::removed_node_error());
    if (cluster && has_quorum(*cluster))
      return log_index{cluster->committed_index};
    return fail(ec::not_leader, "this node may lack acknowledged messages, because it cannot reach a quorum" +
                                  (cluster ? "" : " (" + render(cluster.error()) + ")") +
                                  ". To use the log that it has, stop the node first");
  });
}

} // namespace signet::cli
