#pragma once
// JOBS: users start the workflows of jobs_program.hpp. One user only answers questions. At the end:
//
//   no handler has seen an early timer, an answer to another call, or a tell that was cancelled
//   no note was written twice
//   every job has begun and ended, and so has every call that it has started, unless its user was erased
//   every tell that was not cancelled has run, and only the operator has interrupted a job
//   every signal was taken by a wait or by its handler, and the mail that it has overtaken has run in order
//   a step, the reply before it and the end of its handler have all seen the same clock, UUID and random numbers
//   the rules of outside_service.hpp have held

#include "tests/simulation/outside_service.hpp"
#include "tests/simulation/workload.hpp"

namespace signet::simulation {

class jobs final : public workload {
public:
  explicit jobs(world& in) : workload{in, "jobs"} {}
  bots::turn_result run(std::string_view version, bots::turn_request request, bots::handler_store& handlers) override;
  bots::handler_store::prepared_step prepare_step(std::string_view version, bots::turn_request request,
                                                  bots::handler_store& handlers) override;
  std::optional<bots::http_response> serve(const bots::http_wanted& wanted) override;

private:
  struct started {
    std::size_t user = 0;
    std::string verb;
    bool is_below_outcomes = false; ///< at its start; below that level, no step waits for an operator
  };

  const bots::program& program(std::string_view version) const override;
  std::vector<std::string> next_messages(std::size_t user) override;
  bool is_personal(const std::string&) const override { return true; }
  void check_outcome(const storage::read_txn& txn) override;

  bots::outside_world outside();
  /// Nothing: the service has acted, and its response is lost.
  std::optional<std::string> call_service(const std::string& body, const std::string& key);
  std::string start_job(std::size_t user);
  void check_job(const std::set<std::string>& notes, std::int64_t id) const;
  void check_inputs(const std::set<std::string>& notes, std::int64_t id) const;
  void check_replies(const storage::read_txn& txn, const std::set<std::string>& notes) const;

  std::map<std::int64_t, started> jobs_;
  outside_service service_;
};

} // namespace signet::simulation
