// The steps of the conformer that use the workflow API. conformer_workflow.py does the same in Python, and lists them.
#include "conformer_script.hpp"

#include <iostream>
#include <thread>

namespace conformer {
namespace {

using namespace signet::bots;

std::string joined(const std::vector<std::string>& parts) {
  std::string out;
  for (const auto& part : parts)
    out += (&part == parts.data() ? "" : ",") + part;
  return out;
}

std::string describe_sender(const signal_wait<>& signal) {
  return (signal.user().is_zero() ? "" : signal.user().hex()) + " " + signal.sender();
}

std::string outcome_of(const call_answer<>& call) {
  if (call.succeeded())
    return std::string{call.result()};
  try {
    call.result();
  } catch (const call_failed& why) {
    return describe(why);
  }
  throw error{"a call that has not succeeded has a result"};
}

std::string outcomes_of(const script& run) {
  std::vector<std::string> outcomes;
  for (const auto& call : run.calls)
    if (call)
      outcomes.push_back(outcome_of(*call));
  return joined(outcomes);
}

std::vector<std::pair<std::string, http_request>> requests_of(context& c, const json& step) {
  const auto service = c.config("service");
  std::vector<std::pair<std::string, http_request>> requests;
  for (const auto& each : step[1])
    requests.emplace_back(
        each[0], http_request{.url = service + each[2].get<std::string>(), .method = each[1], .body = each[3]});
  return requests;
}

std::string text_of(const http_response& response) { return std::to_string(response.status) + " " + response.body; }

std::string request_all(context& c, const json& step) {
  std::vector<std::string> responses;
  for (const auto& response : c.http_all(requests_of(c, step)))
    responses.push_back(text_of(response));
  return joined(responses);
}

std::string request_first(context& c, const json& step) {
  const auto [index, response] = c.http_first(requests_of(c, step));
  return std::to_string(index) + ":" + text_of(response);
}

std::string query(context& c, const json& step) {
  try {
    return c.query("box", key_of(step[1]), options_of(step).value("name", "run"), step[2].dump());
  } catch (const call_failed& why) {
    if (!options_of(step).value("catch", false))
      throw;
    return describe(why);
  }
}

std::string do_work(context& c, const std::string& release, const json& work, const std::stop_token& stop) {
  if (work[0] == "decline")
    throw call_failed{work[1], false};
  if (work[0] == "crash")
    std::_Exit(3);
  if (work[0] != "block" && work[0] != "block_loop" && work[0] != "until_stopped")
    return run_without_waits(c, {release, json::array({work}).dump()});
  std::cerr << work.back().get<std::string>() + " runs\n";
  while (work[0] == "block" || !stop.stop_requested())
    std::this_thread::sleep_for(milliseconds{10});
  std::cerr << work.back().get<std::string>() + " stopped\n";
  return "";
}

call_answer<> step_of(context& c, const json& member, const script& run) {
  const auto policy = options_of(member);
  step_options options{.timeout = milliseconds{policy.value("timeout_ms", 600'000)}};
  if (policy.contains("attempts"))
    options.attempts = policy.value("attempts", 0U);
  if (policy.contains("retry_ms"))
    options.retry_for = milliseconds{policy.value("retry_ms", 0)};
  const auto work = [&](const std::string& key, const std::stop_token& stop) {
    if (member[2][0] == "echo")
      return run.last;
    if (member[2][0] == "key_if")
      return c.config(member[2][1].get<std::string>(), "").empty()
                 ? do_work(c, run.release, json::array({member[2][2], key}), stop)
                 : key;
    return member[2][0] == "step_key" ? key : do_work(c, run.release, member[2], stop);
  };
  return c.run(member[1].get<std::string>(), work, options);
}

} // namespace

wait_group<void> tell_many(context& c, const json& step) {
  if (step[1] == "table")
    return c.tell_many("box", c.table<Notes>("notes"), step[2].dump());
  std::vector<typed_key> keys;
  std::ranges::transform(step[1], std::back_inserter(keys), key_of);
  return c.tell_many("box", keys, step[2].dump());
}

std::string describe(const call_failed& failure) {
  return std::string{failure.late ? "late: " : failure.cancelled ? "cancelled: " : "failed: "} + failure.what();
}

void create_members(context& c, const json& members, script& run) {
  run.members.clear();
  run.calls.clear();
  for (const auto& member : members)
    if (member[0] == "sleep") {
      run.calls.emplace_back();
      run.members.push_back(c.sleep(milliseconds{member[1].get<std::int64_t>()}));
    } else if (member[0] == "signal") {
      run.members.push_back(*run.calls.emplace_back(run.signal.emplace(c.signal(member[1].get<std::string>()))));
    } else {
      run.members.push_back(*run.calls.emplace_back(member[0] == "run" ? step_of(c, member, run) : call_of(c, member)));
    }
}

std::string result_of_member(const script& run, std::size_t index) {
  return run.calls[index] ? std::string{run.calls[index]->result()} : "";
}

std::string results_of_members(const script& run) {
  std::vector<std::string> results;
  for (std::size_t index = 0; index < run.calls.size(); ++index)
    results.push_back(result_of_member(run, index));
  return joined(results);
}

bool use_workflow(context& c, const std::string& verb, const json& step, script& run) {
  const auto text = [&](std::size_t place) { return step[place].get<std::string>(); };
  if (verb == "outcomes")
    run.last = outcomes_of(run);
  else if (verb == "signal_from")
    run.last = describe_sender(run.signal.value());
  else if (verb == "signal_reply")
    run.signal.value().reply(step.size() > 1 ? text(1) : run.last);
  else if (verb == "reject")
    c.validate(!run.last.ends_with(text(1)), "Not that.");
  else if (verb == "undo")
    run.undos.insert(run.undos.begin(), step[1].begin(), step[1].end());
  else if (verb == "cancel_work")
    c.cancel(options_of(step, 2).value("kind", "box"), key_of(step[1]));
  else if (verb == "every")
    c.every(text(1), milliseconds{step[2].get<std::int64_t>()}, step[3].dump());
  else if (verb == "cron")
    c.cron(text(1), text(2), text(3), step[4].dump());
  else if (verb == "due")
    run.last = std::to_string(value(c.timer().due));
  else if (verb == "link")
    run.last = c.message().link.hex();
  else if (verb == "http_all")
    run.last = request_all(c, step);
  else if (verb == "http_first")
    run.last = request_first(c, step);
  else if (verb == "query")
    run.last = query(c, step);
  else
    return false;
  return true;
}

} // namespace conformer
