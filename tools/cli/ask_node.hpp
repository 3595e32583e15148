#pragma once

#include "messages/admin/node_status.hpp"
#include "messages/ids.hpp"

#include <functional>
#include <nlohmann/json.hpp>

namespace signet::cli {

/// An answer as a struct, and as the node sent it. --json prints `raw`, which keeps the fields that a newer node has added and omits
/// those that an older one lacks.
template <class Answer>
struct node_answer : Answer {
  nlohmann::json raw;
};

/// Whether to repeat a request for some seconds while the cluster has no leader: nothing has happened then.
enum class without_leader { retry, fail };

/// `ask` sends one request, and returns the text of the answer.
result<nlohmann::json> ask_for_json(const std::function<result<std::string>()>& ask, without_leader then = without_leader::retry);
/// What the node of this data directory answers over its admin socket. Errors: as ask_admin.
result<nlohmann::json> ask_node_for_json(const std::string& data, std::string_view path, const std::string& body,
                                         without_leader then = without_leader::retry);

template <class Answer>
result<node_answer<Answer>> read_answer(result<nlohmann::json> said) {
  if (!said)
    return std::unexpected(said.error());
  return node_answer<Answer>{read_json<Answer>(*said), std::move(*said)};
}

template <class Request, class Answer>
result<node_answer<Answer>> ask_node(const std::string& data, const admin::endpoint<Request, Answer>& to,
                                     const std::type_identity_t<Request>& request = {}, without_leader then = without_leader::retry) {
  return read_answer<Answer>(ask_node_for_json(data, to.path, admin::request_text(to, request), then));
}

result<node_answer<admin::node_status>> ask_status(const std::string& data);

/// The commit index of a leader that is in contact with a quorum. It covers everything that any node has acknowledged before this call.
result<log_index> ask_commit_index(const std::string& data);

} // namespace signet::cli
