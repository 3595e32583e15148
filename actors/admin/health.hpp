#pragma once
// HEALTH: whether clients are served here, what somebody has to look after, and what to do first. Decided from the status
// alone, so /readyz, `signet status` and the console say the same.

#include "messages/admin/node_status.hpp"

#include <string>

namespace signet {

struct readiness {
  bool ready = false;
  std::string reason;  ///< why not
  std::string next;    ///< what to do
  std::string text() const { return ready ? "ready" : "not ready: " + reason + "; " + next; }
};
/// Looks at node, stopping, joining, listening and replica of a status.
readiness readiness_of(const admin::node_status& status);

/// Urgent ones first. Urgent: somebody is not served, or soon will not be.
/// Parts that are missing in the status (an actor did not answer) are a problem of their own.
std::vector<admin::problem> problems_of(const admin::node_status& status);

/// The services of a node, as problems and metrics name them: without the branches `background` and `clients`.
std::vector<admin::supervised_child> supervised_services(const admin::node_status& status);

} // namespace signet
