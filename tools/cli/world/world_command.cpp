#include "tools/cli/world/world_command.hpp"

#include "tools/cli/world/environment.hpp"

#include <csignal>
#include <iostream>
#include <sodium.h>
#include <sys/resource.h>

namespace signet::world {
namespace {

constexpr std::uint64_t protocol_version = 1;

class test_server {
public:
  void serve() { test_.serve(); }

private:
  json reply_to(const json& command) {
    if (command.is_discarded())
      return {
          {"failure", "the test has passed a value that JSON cannot hold, such as NaN or a text that is not Unicode"}};
    const std::string name = command.at(0);
    const std::uint64_t id = command.at(1);
    const auto found = environments_.find(id);
    const auto subject = found != environments_.end() ? found->second : nullptr; // a nested command may close it
    json out;
    try {
      out["value"] = obey(name, id, subject.get(), command.at(2));
    } catch (const std::exception& why) {
      out = {{"failure", why.what()}};
    }
    if (subject)
      out["now"] = value(subject->node().now());
    return out;
  }

  json obey(const std::string& name, std::uint64_t id, environment* subject, const json& arguments) {
    if (name == "open")
      return open(arguments);
    if (subject == nullptr)
      throw failure{"this test environment has ended with its run of the scenario"};
    if (name == "explore") {
      explorations_.insert_or_assign(id, exploration{arguments.at("seed"), arguments.at("runs")});
      return next_run(id);
    }
    if (name != "end_run")
      return subject->obey(name, arguments);
    const auto run = environments_.extract(arguments.at("run"));
    const auto error = arguments.contains("error") ? std::optional<std::string>{arguments["error"]} : std::nullopt;
    explorations_.at(id).end_run(run.mapped()->node().faults, error);
    run.mapped().reset(); // so that the next run reuses its store
    return next_run(id);
  }

  /// "closed" lists the environments that the test no longer refers to.
  json open(const json& arguments) {
    if (arguments.at("version") != protocol_version)
      throw failure{"the program signet " SIGNET_VERSION " does not match this SDK; use both from one release"};
    for (const std::uint64_t id : arguments.at("closed")) {
      environments_.erase(id);
      explorations_.erase(id);
    }
    const std::uint64_t seed = arguments.at("seed");
    return create(seed, arguments.at("has_faults") ? fault_schedule::random(seed) : fault_schedule{});
  }

  /// The environment for the next run; or else the failure with its seed, or nothing if all runs have passed.
  json next_run(std::uint64_t id) {
    auto& runs = explorations_.at(id);
    if (auto faults = runs.next_run())
      return create(runs.seed(), std::move(*faults));
    const auto report = runs.describe_failure();
    return report ? json{{"report", *report}, {"seed", runs.seed()}} : json::object();
  }

  json create(std::uint64_t seed, fault_schedule faults) {
    const auto& created = environments_[++last_id_] = std::make_shared<environment>(test_, seed, std::move(faults));
    return {{"world", last_id_}, {"now", value(created->node().now())}};
  }

  test_process test_{[this](const json& command) { return reply_to(command); }};
  std::map<std::uint64_t, std::shared_ptr<environment>> environments_;
  std::map<std::uint64_t, exploration> explorations_; // by the environments that have started them
  std::uint64_t last_id_ = 0;
};

} // namespace

int serve_tests() {
  if (sodium_init() < 0)
    return EXIT_FAILURE;
  // Ctrl-C in a debugger reaches this process too. It ends with its input, and then deletes its files.
  (void)std::signal(SIGINT, SIG_IGN);
  (void)std::signal(SIGPIPE, SIG_IGN);
  // Each environment holds a store open until the test's garbage collector finds it.
  if (rlimit files{}; ::getrlimit(RLIMIT_NOFILE, &files) == 0) {
    files.rlim_cur = files.rlim_max;
    ::setrlimit(RLIMIT_NOFILE, &files);
  }
  std::ios::sync_with_stdio(false);
  test_server{}.serve();
  memory_log::close_spare_store();
  return EXIT_SUCCESS;
}

} // namespace signet::world
