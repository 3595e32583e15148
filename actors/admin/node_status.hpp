#pragma once
// NODE STATUS: how a node is, gathered from its actors and its store. Any thread; each of these may block for seconds.

#include "actors/admin/running_node.hpp"

#include <nlohmann/json_fwd.hpp>

namespace signet {

std::string status_json(const running_node& at);
std::string metrics_of(const running_node& at);
/// Yes or no, and why.
std::pair<bool, std::string> is_alive(const running_node& at);
std::pair<bool, std::string> is_ready(const running_node& at);
/// Its part of the status; empty: it does not answer.
nlohmann::json query_replica(const running_node& at);

} // namespace signet
