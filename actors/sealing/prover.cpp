#include "actors/sealing/prover.hpp"

#include "actors/supervision/guard.hpp"
#include "storage/seals/proofs.hpp"
#include "storage/seals/seal_json.hpp"

namespace signet {
namespace {

struct document_of {
  const storage::environment& store;
  storage::stored_tree& tree;
  const permalink& who;

  std::expected<std::string, proof_problem> operator()(const seal_request& asked) const {
    return storage::find_seal(store.read(), tree, who, asked).transform([](const seal& found) { return storage::to_text(found); });
  }
  std::expected<std::string, proof_problem> operator()(const consistency_request& asked) const {
    return storage::find_consistency_proof(store.read(), tree, asked).transform([](const consistency_proof& found) { return storage::to_text(found); });
  }
};

} // namespace

prover_actor::behavior_type prover(prover_actor::stateful_pointer<prover_state> self, const storage::environment* store,
                                   const clock_source* clock) {
  supervision::guard(self);
  return {[=](const proof_asked& asked) -> proof_found {
    if (clock->steady() >= asked.until)
      return {std::unexpected(proof_problem::overloaded)};
    return {std::visit(document_of{*store, self->state.tree, asked.who}, asked.what)};
  }};
}

} // namespace signet
