#include "actors/replica/propose_and_wait.hpp"

#include "actors/supervision/guard.hpp"

#include <caf/scoped_actor.hpp>

namespace signet {

result<entry_result> propose_and_wait(caf::actor_system& system, const replica_actor& replica, bytes entry, bool from_reserve) {
  using namespace std::chrono_literals;
  caf::scoped_actor self{system};
  result<entry_result> out = fail(ec::unknown_outcome, "the request timed out; it is safe to repeat the command");
  self->request(replica, 8s, propose_entry{share(std::move(entry)), from_reserve, true})
    .receive([&](const entry_result& answer) { out = answer; }, [&](const caf::error& why) { out = std::unexpected(from_caf(why)); });
  return out;
}

} // namespace signet
