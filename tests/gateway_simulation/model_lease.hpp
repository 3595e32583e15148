#pragma once
// The lease and the rows of a replicated gateway in the model of the cluster, and one process's link to them.
// tests/unit/storage/gateway_state_test.cpp tests the real rules.

#include "gateway/link/state_link.hpp"
#include "tests/gateway_simulation/event_loop.hpp"

#include <deque>

namespace signet::gateway::simulation {

struct model_cluster;

struct model_lease {
  using row_key = std::tuple<permalink, gateway_row_name, std::uint16_t>;

  ec apply(const gateway_update& what, std::uint64_t index);
  void claim(const std::string& holder);
  bool is_met(gateway_fence fence) const;

  admin::gateway_status now{.has_quorum = true, .number = 1};
  std::map<row_key, bytes> rows;
  std::vector<gateway_update> staged;
};

/// Requests keep their order. Those of a process that has ended may still arrive.
class model_link final : public state_link, public std::enable_shared_from_this<model_link> {
public:
  explicit model_link(model_cluster& cluster) : cluster_{cluster} {}

  result<state_answer> ask(gateway_frame::kind what, const bytes& content) override;
  void post(gateway_frame::kind what, const bytes& content, answer_handler then) override;
  void set_fence(gateway_fence to) override { fence = to; }

  /// As before a batch on the same connection.
  void deliver_all();
  /// Each request on its way has an unknown outcome.
  void interrupt();

  gateway_fence fence;

private:
  struct request {
    gateway_frame::kind what;
    bytes content;
    answer_handler then;
  };
  void deliver_next();
  state_answer answer(const request& asked);

  model_cluster& cluster_;
  std::deque<request> requests_;
  deadline last_request_{}, last_answer_{};
};

} // namespace signet::gateway::simulation
