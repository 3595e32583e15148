#include "messages/proofs.hpp"

namespace signet {

std::string_view name(proof_problem why) {
  switch (why) {
    case proof_problem::malformed: return "malformed";
    case proof_problem::not_found: return "not_found";
    case proof_problem::pruned: return "folded";
    case proof_problem::not_sealed: return "not_sealed";
    case proof_problem::behind: return "behind";
    case proof_problem::rate_limited: return "rate_limited";
    case proof_problem::overloaded: return "overloaded";
  }
  return "malformed";
}

} // namespace signet
