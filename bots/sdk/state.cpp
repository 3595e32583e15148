// What a bot remembers of a user: kept as Cap'n Proto, with the type beside it, so that a changed bot notices.
#include "context_parts.hpp"
#include "equal_values.hpp"
#include "json_fields.hpp"
#include "kept.capnp.h"
#include "objects.hpp"
#include "signet/turn_json.hpp"

#include <limits>
#include <map>

namespace signet::bots {
namespace {

/// It is our own writing, and small: a long chain of structs is nothing to refuse.
constexpr int nesting_max = std::numeric_limits<int>::max();
constexpr const char* foreign = "what is remembered of this user was not written by a C++ bot; forget() it";

/// Empty if nothing is remembered. Throws error if it is not our writing.
any_object open(const state_value& state) {
  if (state.data.empty())
    return {};
  if (state.json)
    throw error{foreign};
  try {
    return from_segment(state.data, nesting_max);
  } catch (const kj::Exception&) {
    throw error{foreign};
  }
}

state_value close(any_object& kept) {
  const auto root = kept.read<Kept>();
  if (root.getType() == 0 && root.getPast().size() == 0)
    return {};
  return {false, to_canonical(kept)};
}

// Stored data: programs of 0.1.0 and 0.2.0 have suspended dialogues in the state. These are not pinned, so they continue
// on the newest release. Everything in this file about the past, and `course::uses_journal`, exists for them.
state_value without_past(const state_value& state) {
  auto kept = open(state);
  kept.build<Kept>().disownPast();
  return close(kept);
}

bool holds_dialogue(const state_value& state) {
  try {
    return !state.data.empty() && open(state).read<Kept>().hasPast();
  } catch (...) {  // not our writing; a handler that looks at it will hear so
    return false;
  }
}

void write(PastTurn::Builder into, const past_turn& turn) {
  auto request = turn.request;
  request.id = 0;
  request.contract = 1;
  request.begun = request.moved = false;
  request.config.clear();  // it holds secrets
  into.setRequest(to_line(request));
  into.setSawState(turn.saw_state);
  into.setAwaited(turn.awaited);
}

/// The turns until now, and this one.
void write_past(Kept::Builder into, const context::parts& now) {
  const auto& before = now.course.past;
  const auto turns = static_cast<unsigned>(before.size());
  auto past = into.initPast(turns + 1);
  for (unsigned i = 0; i < turns; ++i)
    write(past[i], before[i]);
  past_turn last{now.request, now.saw_state, now.course.awaited};
  last.request.outside = now.result.outside;
  last.request.state = now.saw_state ? without_past(now.request.state) : state_value{};
  write(past[turns], last);
}

json show(Kept::Reader kept) {
  auto out = json::object();
  if (kept.getType() != 0) {
    const auto type = remembered_types().find(kept.getType());
    if (type == remembered_types().end())
      throw error{"it is of a type that this version of the bot does not know"};
    any_object state;
    root_of(state).set(kept.getState());
    out["type"] = name_of(type->second);
    out["fields"] = parse_object(as_text(write_object(state, type->second, content_type_json)), std::string::npos);
  }
  if (const auto past = kept.getPast(); past.size() > 0)
    out["waits_for"] = past[past.size() - 1].getAwaited().cStr();
  return out;
}

} // namespace

std::map<std::uint64_t, object_type>& remembered_types() {
  static std::map<std::uint64_t, object_type> types;  // here, because files name types before this one is initialised
  return types;
}

remembered_type::remembered_type(const object_type& type) { remembered_types().emplace(type.id, type); }

std::string show_state(bytes_view state) {
  try {
    auto kept = open({false, to_bytes(state)});
    return show(kept.read<Kept>()).dump();
  } catch (...) {
    return json{{"unreadable", describe_failure(std::current_exception())}}.dump();
  }
}

std::vector<past_turn> find_past(const turn_request& now) {
  const auto* message = std::get_if<message_arrived>(&now.cause);
  const auto* mail = std::get_if<actor_mail>(&now.cause);
  const auto* timer = std::get_if<timer_fired>(&now.cause);
  if (!(message || (mail && mail->answers()) || (timer && timer->name == call_timer)) || now.state.json || now.state.data.empty())
    return {};
  std::vector<past_turn> past;
  try {
    auto kept = from_segment(now.state.data, nesting_max);
    const auto turns = kept.read<Kept>().getPast();
    const auto came = message ? message->type : mail ? awaiting(*mail) : std::string{as_text(timer->payload)};
    if (turns.size() == 0 || turns[turns.size() - 1].getAwaited() != came || (message != nullptr) == (came.find('/') != std::string::npos))
      return {};
    for (const auto turn : turns)
      past.push_back({read_request(turn.getRequest().cStr()), turn.getSawState(), turn.getAwaited()});
  } catch (const kj::Exception&) {  // not our writing; who looks at it will hear so
    return {};
  }
  if (mail && mail->call != past.back().request.number)  // of a call before, too late
    past.clear();
  return past;
}

any_object open_as(const state_value& state, const object_type& type, const program::parts& declared) {
  auto kept = open(state);
  auto id = kept.read<Kept>().getType();
  any_object value;
  root_of(value).set(kept.read<Kept>().getState());
  const auto& migrations = declared.whole->migrations;
  for (std::size_t steps = 0; id != 0 && id != type.id; ++steps) {
    const auto step = migrations.find(id);
    if (step == migrations.end() || steps == migrations.size())
      throw error{"what is remembered of this user is no " + name_of(type) + " and no migrate<Old, New>() leads there"};
    any_object next;
    step->second.move(value, next);
    id = step->second.to.id;
    value = std::move(next);
  }
  return value;
}

state_value keep(const any_object& value, const object_type& type) {
  any_object kept;
  kept.build<Kept>().setType(type.id);
  kept.build<Kept>().getState().set(root_of(value).asReader());
  return close(kept);
}

any_object& context::remembered(const object_type& type) {
  need_no_step();
  if (parts_.state) {
    if (parts_.state_type.id != type.id)
      throw error{"one turn asks for state as " + name_of(parts_.state_type) + " and as " + name_of(type)};
    return *parts_.state;
  }
  const auto& course = parts_.course;
  if (!parts_.forgot && !course.is_now() && !course.past[course.at].saw_state)
    throw error{"it looks at its state"};
  auto value = open_as(parts_.forgot ? state_value{} : parts_.request.state, type, parts_.declared);
  parts_.saw_state |= !parts_.forgot;
  parts_.state_type = type;
  return parts_.state.emplace(std::move(value));
}

void context::forget() {
  need_no_step();
  if (parts_.state)
    parts_.forgotten.push_back(std::move(*parts_.state));
  parts_.state.reset();
  parts_.result.state = state_value{};
  parts_.forgot = true;
}

bool context::parts::has_changed_state() const {
  if (forgot || !state)
    return forgot;
  return !have_equal_values(open_as(request.state, state_type, declared), *state, state_type);
}

void context::parts::save_state() {
  // A handler that waits in a journal replaces a dialogue that an older program has left in the state.
  const bool waits = !course.awaited.empty() && !course.uses_journal;
  const bool has_ended = course.uses_journal ? !course.awaited.empty() && course.past.empty() && holds_dialogue(request.state) : !waits && !course.past.empty();
  if (!state && !waits && !has_ended)
    return;
  auto kept = forgot ? any_object{} : open(request.state);
  auto root = kept.build<Kept>();
  if (state) {
    root.setType(state_type.id);
    root.getState().set(root_of(*state).asReader());
  }
  if (waits)
    write_past(root, *this);
  else if (has_ended)
    root.disownPast();
  auto after = close(kept);
  if (after == request.state)
    result.state.reset();
  else
    result.state = std::move(after);
}

} // namespace signet::bots
