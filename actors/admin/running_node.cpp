#include "actors/admin/running_node.hpp"

#include <caf/scoped_actor.hpp>

namespace signet {

caf::actor running_node::child(const char* id) const {
  caf::scoped_actor self(system);
  caf::actor out;
  self->request(root, status_patience, supervision::find_child{id})
    .receive([&](const caf::actor& found) { out = found; }, [](const caf::error&) {});
  return out;
}

} // namespace signet
