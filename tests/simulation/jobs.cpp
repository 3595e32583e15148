#include "tests/simulation/jobs.hpp"

#include "tests/simulation/jobs_program.hpp"

namespace signet::simulation {

using namespace storage;

namespace {

constexpr std::size_t chatting_user = 0, asked_user = 1;
constexpr std::array job_verbs{"first", "first", "all",  "all",  "later",   "cancel", "every", "http", "steps",
                               "steps", "steps", "runs", "runs", "signals", "lone",   "lone",  "lone", "chat"};

/// How notes begin, and what they show.
constexpr std::pair<std::string_view, happening> counted_notes[] = {
    {"call won", happening::first_call_won},       {"sleep won", happening::first_sleep_won},
    {"joined", happening::group_joined},           {"timed out", happening::group_timed_out},
    {"answered", happening::question_answered},    {"unanswered", happening::question_timed_out},
    {"work stopped", happening::callee_cancelled}, {"told", happening::tell_arrived},
    {"tick", happening::timer_recurred},           {"fetched", happening::requests_joined},
    {"steps taken", happening::steps_finished},    {"runs taken", happening::awaited_steps_finished},
    {"signalled", happening::signals_taken},       {"lone steps taken", happening::lone_steps_finished},
};

bool is_broken(std::string_view version, const bots::turn_request& request) {
  return version.ends_with("broken") && request.actor.starts_with("job/") && request.actor.back() % 3 == 0;
}

/// A broken turn fails after its first effect, if it has any.
bots::turn_result with_bug(bots::turn_result result) {
  if (result.begin)
    return result;
  bots::turn_result failed;
  failed.id = result.id;
  failed.outside = std::move(result.outside);
  failed.error = "a bug";
  return failed;
}

} // namespace

const bots::program& jobs::program(std::string_view) const { return jobs_program(); }

bots::turn_result jobs::run(std::string_view version, bots::turn_request request, bots::handler_store& handlers) {
  const bool continues =
      !request.journal.empty() || request.cache || std::holds_alternative<bots::timer_fired>(request.cause);
  auto result = handlers.run(program(version), request, outside());
  return continues && is_broken(version, request) ? with_bug(std::move(result)) : result;
}

bots::handler_store::prepared_step jobs::prepare_step(std::string_view version, bots::turn_request request,
                                                      bots::handler_store& handlers) {
  const auto broken_turn = request.then && is_broken(version, request) ? request.then->id : 0;
  return [broken_turn, step = handlers.prepare_step(program(version), std::move(request), outside())](
             const std::stop_token& stop, const bots::handler_store::result_sink& answer) {
    step(stop, [&](const bots::turn_result& result, const bots::turn_request& of) {
      answer(result.id == broken_turn ? with_bug(result) : result, of);
    });
  };
}

bots::outside_world jobs::outside() {
  return [this](std::string_view, const std::string& key, const auto& make_body) {
    const auto result = call_service(make_body(key), key);
    if (!result)
      throw bots::error{"the response is lost"};
    return *result;
  };
}

std::optional<bots::http_response> jobs::serve(const bots::http_wanted& wanted) {
  if (wanted.request.url != steps_url)
    return workload::serve(wanted);
  const auto result = call_service(wanted.request.body, wanted.key);
  return result ? std::optional{bots::http_response{.body = *result}} : std::nullopt;
}

std::optional<std::string> jobs::call_service(const std::string& body, const std::string& key) {
  auto result = service_.receive(body, key);
  if (world_.traced())
    world_.say("the service answers " + body + " with " + result);
  return !world_.quiet() && how_.percent(5) ? std::nullopt : std::optional{std::move(result)};
}

std::vector<std::string> jobs::next_messages(std::size_t user) {
  std::vector<std::string> out(user == asked_user ? 1 : how_.between(1, 4));
  std::ranges::generate(out, [&] { return start_job(user); });
  return out;
}

std::string jobs::start_job(std::size_t user) {
  const auto id = std::ssize(jobs_) + 1;
  auto& added = jobs_[id] = {user, user == asked_user ? "ask" : job_verbs[how_.below(job_verbs.size())]};
  added.is_below_outcomes = level() < level_of_outcomes;
  if (added.verb == "chat" && user != chatting_user)
    added.verb = "lone";
  // An erasure ends a job before it can cancel its long work.
  const auto long_ms = user == erasable_user ? 400 : job_hour_ms;
  const auto short_ms = how_.between(2, 100), pause_ms = how_.between(10, 300);
  return added.verb + " " + std::to_string(id) + " " + std::to_string(short_ms) + " " + std::to_string(pause_ms) + " " +
         std::to_string(long_ms);
}

void jobs::check_outcome(const read_txn& txn) {
  service_.check();
  world_.count(happening::step_repeated, service_.repeats());
  std::set<std::string> notes;
  for (const auto& key : read_keys(txn, "notes")) {
    const auto note = key.substr(0, key.rfind(" #"));
    if (note.starts_with("wrong"))
      throw finding(note);
    if (!notes.insert(note).second)
      throw finding("the note \"" + note + "\" was written twice");
    for (const auto& [prefix, what] : counted_notes)
      world_.count(what, note.starts_with(prefix));
  }
  for (const auto& [id, each] : jobs_)
    if (!is_erased(each.user))
      check_job(notes, id);
  if (!world_.lets_go())
    check_replies(txn, notes);
}

void jobs::check_inputs(const std::set<std::string>& notes, std::int64_t id) const {
  const auto of_job = " " + std::to_string(id);
  for (int position = 1; position <= job_lone_steps; ++position) {
    const auto inputs = service_.find_inputs(id, position);
    if (inputs ? !notes.contains(quote_inputs(position, *inputs) + of_job)
               : notes.contains("lone steps taken" + of_job))
      throw finding("job" + of_job + " ends with other values than its step " + std::to_string(position) + " has seen");
  }
}

void jobs::check_replies(const read_txn& txn, const std::set<std::string>& notes) const {
  std::multiset<std::string> replies, noted;
  for (const auto& each : read_replies(txn, chatting_user))
    if (each.starts_with("inputs"))
      replies.insert(each);
  for (const auto& note : notes)
    if (note.starts_with("inputs") && jobs_.at(std::stoll(note.substr(note.rfind(' ')))).verb == "chat")
      noted.insert(note);
  const auto [reply, note] = std::ranges::mismatch(replies, noted);
  if (reply != replies.end() || note != noted.end())
    throw finding("the replies before steps differ from the values of their handlers: " +
                  (reply == replies.end() ? "no reply" : *reply) + " and " +
                  (note == noted.end() ? "no value" : *note));
}

void jobs::check_job(const std::set<std::string>& notes, std::int64_t id) const {
  const auto& [user, verb, is_below_outcomes] = jobs_.at(id);
  const auto has = [&](const std::string& what) { return notes.contains(what + " " + std::to_string(id)); };
  const auto require = [&, &verb = verb](bool holds, const std::string& otherwise) {
    if (!holds)
      throw finding("job " + std::to_string(id) + " (" + verb + ") " + otherwise);
  };
  require(has("begin") || !is_handled_surely(user), "has not begun");
  require(has("begin") == has("end"), "has not ended");
  for (const std::string call : {"call 0", "call 1"})
    require(has(call + " begins") == has(call + " ends"), "has left " + call + " unfinished");
  require(has("told") == (has("begin") && (verb == "later" || verb == "cancel")), "has lost a tell");
  require(!has("joined") || (has("call 0 ends") && has("call 1 ends")), "has resumed before its calls had ended");
  for (int number = 0; number < job_signals && verb == "signals"; ++number)
    require(has("begin") == has("signal " + std::to_string(number)) &&
                has("begin") == has("other " + std::to_string(number)),
            "has lost a signal, or the mail that it has overtaken");
  require(!has("refused"), "was refused by a worker");
  require(!has("step given up") || is_below_outcomes, "was told of a step that should have waited for an operator");
  if (verb == "lone" || verb == "chat")
    check_inputs(notes, id);
  const auto actor = verb == "ask" || verb == "chat" ? cast::get().of_workload(1 + user).id()
                                                     : id_of_actor("job/" + bots::typed_key{id}.encoded());
  require(!has("interrupted") || is_cancelled_by_operator(actor), "was cancelled although nobody asked for that");
}

} // namespace signet::simulation
