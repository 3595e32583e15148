#include "tests/simulation/outside_service.hpp"

#include "tests/simulation/world.hpp"

#include <sstream>

namespace signet::simulation {
namespace {

std::string result_prefix(std::int64_t job, std::int64_t position) {
  return std::to_string(job) + "/" + std::to_string(position) + "/";
}

} // namespace

std::string step_request::to_text() const {
  return std::to_string(job) + " " + std::to_string(position) + " " + name + " " + inputs + " " + previous_result;
}

step_request step_request::parse(const std::string& text) {
  step_request out;
  std::istringstream{text} >> out.job >> out.position >> out.name >> out.inputs >> out.previous_result;
  return out;
}

std::string outside_service::receive(const std::string& body, const std::string& key) {
  const auto step = step_request::parse(body);
  const auto& first = steps_.try_emplace({step.job, step.position}, first_request{step, key}).first->second;
  const auto job = "job " + std::to_string(step.job);
  const auto& previous = step.previous_result;
  if (previous != "unknown" && !previous.starts_with(result_prefix(step.job, step.position - 1)))
    violations_.emplace(0, job + " has taken " + previous + " as the result of the step before " + step.name);
  else if (first.step.name != step.name)
    violations_.emplace(1, job + " has taken two paths: " + first.step.name + " and " + step.name);
  else if (first.step.previous_result != step.previous_result)
    violations_.emplace(2, job + " has repeated the finished step before " + step.name);
  else if (first.key != key)
    violations_.emplace(3, job + " has repeated " + step.name + " with another idempotency key");
  else if (first.step.inputs != step.inputs)
    violations_.emplace(4, job + " has repeated " + step.name + " with another time or random seed");
  return result_prefix(step.job, step.position) + std::to_string(++requests_);
}

std::optional<std::string> outside_service::find_inputs(std::int64_t job, std::int64_t position) const {
  const auto found = steps_.find({job, position});
  return found == steps_.end() ? std::nullopt : std::optional{found->second.step.inputs};
}

void outside_service::check() const {
  if (!violations_.empty())
    throw finding(violations_.begin()->second);
}

} // namespace signet::simulation
