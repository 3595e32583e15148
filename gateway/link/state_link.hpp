#pragma once
// How a replicated gateway reaches its lease and its rows in the cluster.

#include "messages/admin/gateway_status.hpp"
#include "messages/entries/gateway_update.hpp"
#include "messages/mqtt/gateway_frames.hpp"

#include <functional>

namespace signet::gateway {

struct state_answer {
  admin::gateway_status status;
  std::vector<gateway_row> rows{};

  bool has_code(ec code) const { return status.error == name(code); }
};
using answer_handler = std::function<void(result<state_answer>)>;

/// Thread-safe. An error means that no node has answered; a refusal is in the answer.
class state_link {
public:
  virtual ~state_link() = default;

  /// It blocks, and connects if necessary.
  virtual result<state_answer> ask(gateway_frame::kind what, const bytes& content) = 0;
  /// It does not block. `then` is called once, possibly at once. Requests on one connection keep their order.
  virtual void post(gateway_frame::kind what, const bytes& content, answer_handler then) = 0;
  /// For all batches from now on.
  virtual void set_fence(gateway_fence fence) = 0;

  result<state_answer> write(const gateway_update& what) {
    return ask(gateway_frame::kind::write, gateway_updated_entry(what));
  }
};

} // namespace signet::gateway
