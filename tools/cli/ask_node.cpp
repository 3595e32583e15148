#include "tools/cli/ask_node.hpp"

#include "actors/admin/admin_server.hpp"
#include "messages/util/json_input.hpp"

#include <nlohmann/json.hpp>
#include <thread>

namespace signet::cli {

result<nlohmann::json> ask_node_for_json(const std::string& data, std::string_view path, const std::string& body, without_leader then) {
  const auto socket = std::filesystem::path(data) / "admin.sock";
  // The limit is a time, because the node may itself wait for a leader before each refusal.
  const auto give_up_at = std::chrono::steady_clock::now() + std::chrono::seconds{15};
  auto answer = ask_admin(socket, std::string{path}, body);
  while (then == without_leader::retry && !answer && answer.error().code == ec::not_leader && std::chrono::steady_clock::now() < give_up_at) {
    std::this_thread::sleep_for(std::chrono::milliseconds{200});
    answer = ask_admin(socket, std::string{path}, body);
  }
  if (!answer)
    return tl::make_unexpected(answer.error());
  auto said = parse_json(*answer);
  if (said.is_discarded())
    return fail(ec::malformed, "the node's answer is not valid JSON");
  return said;
}

result<node_answer<admin::node_status>> ask_status(const std::string& data) {
  return read_answer<admin::node_status>(ask_node_for_json(data, admin::status_path, {}));
}

} // namespace signet::cli
