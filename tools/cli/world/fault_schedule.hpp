#pragma once
// The faults of one run, as a list of choices. 0 is the choice without a fault, so a failing schedule is simplified by
// replacing choices with 0.

#include "messages/seams.hpp"

#include <optional>
#include <random>
#include <string>
#include <vector>

namespace signet::world {

class seeded_source final : public random_source {
public:
  explicit seeded_source(std::uint64_t seed) : engine_{seed} {}
  void fill(std::span<std::uint8_t> out) override;
  std::uint64_t below(std::uint64_t end) { return engine_() % end; }

private:
  std::mt19937_64 engine_;
};

class fault_schedule {
public:
  /// It follows these choices, and has no faults after them.
  explicit fault_schedule(std::vector<std::uint32_t> planned = {}) : planned_{std::move(planned)} {}
  static fault_schedule random(std::uint64_t seed);

  /// Below `options`, and other than 0 in one of `odds` cases.
  std::uint32_t choose(std::size_t options, std::uint64_t odds);
  /// Describes the effect of a choice other than 0.
  void note(std::string sentence) { faults_.push_back(std::move(sentence)); }

  const std::vector<std::uint32_t>& choices() const { return choices_; }
  const std::vector<std::string>& faults() const { return faults_; }

private:
  std::optional<seeded_source> random_;
  std::vector<std::uint32_t> planned_, choices_;
  std::vector<std::string> faults_;
};

/// Chooses the runs of a scenario: one for each seed until one fails, and then simpler schedules of that run.
class exploration {
public:
  exploration(std::uint64_t first_seed, std::uint64_t runs) : seed_{first_seed}, runs_left_{runs} {}

  /// Nothing: the exploration is over.
  std::optional<fault_schedule> next_run();
  void end_run(const fault_schedule& followed, std::optional<std::string> error);

  std::uint64_t seed() const { return seed_; }
  /// Nothing: no run has failed.
  std::optional<std::string> describe_failure() const;

private:
  std::uint64_t seed_, runs_left_;
  std::optional<std::string> error_;
  fault_schedule simplest_;                 // that fails
  std::size_t part_size_ = 0, part_at_ = 0; // the choices that the next run replaces
  std::uint32_t simpler_runs_ = 0;
};

} // namespace signet::world
