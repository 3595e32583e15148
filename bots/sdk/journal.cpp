// The SDK's side of a journal: reading its steps, and the fingerprints by which a replay is checked.
#include "context_parts.hpp"
#include "invocation_rules.hpp"
#include "objects.hpp"
#include "signet/turn_json.hpp"

#include <algorithm>

namespace signet::bots {
namespace {

/// A fingerprint begins with three parts of this size: what was asked, the contents of the mail, and those of the
/// requests.
constexpr std::size_t part_characters = 12;

std::string short_hash(std::string_view text) { return plain_hash(text).hex().substr(0, part_characters); }

void add_field(std::string& to, std::string_view field) {
  to.append(std::to_string(field.size())).append(1, ':').append(field);
}

std::string_view part_of(std::string_view fingerprint, std::size_t number) {
  return fingerprint.substr(std::min(fingerprint.size(), number * part_characters), part_characters);
}

/// Precedes the hash of a turn's messages, answers, timers, rows and state. Journals of 0.4.0 have none.
constexpr char sent_mark = '+';
/// Precedes the hash of how many UUIDs and random values a turn has drawn, if it has drawn any. It comes before that.
constexpr char drawn_mark = '#';
/// In `outside`: the earlier turns were recorded by another release.
constexpr std::string_view moved_note = "signet:moved";

bool has_moved_note(const std::vector<outside_call>& calls) {
  return std::ranges::find(calls, moved_note, &outside_call::name) != calls.end();
}

void add_stored(std::string& to, const context::parts& turn) {
  // An effect can open the state or a part of a row, which changes their encoding, and a replay skips it.
  if (std::ranges::any_of(turn.outside_asked, is_external))
    return;
  add_field(to, turn.state ? as_text(to_canonical(*turn.state)) : "");
  for (const auto& row : turn.changed_rows()) {
    add_field(to, row.key);
    add_field(to, as_text(row.value.data));
  }
}

/// Empty if the same code may rightly send something else in a replay, or if it may contain a secret. A dialogue that
/// is not pinned continues on new releases, which may reword its texts.
std::string hash_of_sent(const context::parts& turn) {
  const auto& course = turn.course;
  const bool settings_may_differ =
      course.settings.has_read_current() || (course.has_read_settings && !course.records_settings);
  if (!course.has_blocked || settings_may_differ || turn.suspension.continues)
    return {};
  std::string sent;
  for (const auto& message : turn.result.messages) {
    add_field(sent, as_text(message.to.view()));
    add_field(sent, message.type);
    add_field(sent, as_text(message.body));
    for (const auto& person : message.audience)
      add_field(sent, as_text(person.view()));
  }
  for (const auto& mail : turn.result.mail)
    if (mail.answers() && !mail.cancels)
      add_field(sent, as_text(mail.body));
  for (const auto& timer : turn.result.timers) {
    add_field(sent, timer.name);
    add_field(sent, as_text(timer.payload));
  }
  add_stored(sent, turn);
  return short_hash(sent);
}

/// With its mark. The next value of a generator identifies its position.
std::string hash_of_drawn(const context::parts& turn) {
  const auto next_of = [](randomness copy) { return copy(); };
  const auto next = next_of(turn.random);
  if (turn.uuids_made == 0 && !turn.device_random && next == next_of(randomness{turn.request.seed}))
    return {};
  std::string drawn;
  add_field(drawn, std::to_string(turn.uuids_made));
  add_field(drawn, std::to_string(next));
  add_field(drawn, turn.device_random ? std::to_string(next_of(*turn.device_random)) : "");
  if (const auto& library = turn.course.library_random) // draws in earlier turns advance it too
    add_field(drawn, std::to_string(library->data.fptr - library->data.state));
  return drawn_mark + short_hash(drawn);
}

std::string hash_of_asked(const context::parts& turn) {
  std::string asked, contents;
  auto outside = turn.outside_asked;
  std::erase_if(outside, std::not_fn(is_external));
  if ((outside.empty() && !turn.is_blocked) || turn.suspension.continues)
    return {};
  asked = turn.group_shape;
  std::ranges::sort(outside);
  for (const auto& name : outside)
    add_field(asked, name);
  for (const auto& mail : turn.result.mail)
    if (!mail.answers()) {
      add_field(asked, (mail.kind == mail_kind::call ? "call " : "tell ") + awaiting(mail));
      add_field(asked, mail.type);
      add_field(contents, as_text(mail.body));
    } else if (mail.cancels && mail.call == 0) {
      add_field(asked, "cancel " + awaiting(mail));
    }
  // A request may hold a secret once a setting was read, and a hash of it would allow guessing.
  const bool covers_requests = !turn.requests_asked.empty() && !turn.course.has_read_settings;
  return short_hash(asked) + short_hash(contents) + (covers_requests ? short_hash(turn.requests_asked) : "");
}

} // namespace

std::vector<past_turn> read_journal(const turn_request& now) {
  std::vector<past_turn> past;
  past.reserve(now.journal.size());
  for (const auto& step : now.journal) {
    auto& turn = past.emplace_back(
        past_turn{read_request(step.request), step.has_state, step.awaits, step.fingerprint, step.lacks_rows});
    for (auto& range : turn.request.rows)
      range.rows.assign(std::ranges::lower_bound(step.rows, range.from, {}, &table_row::key),
                        std::ranges::lower_bound(step.rows, std::max(range.from, range.before), {}, &table_row::key));
  }
  return past;
}

void course::find_moves(std::size_t from) {
  for (auto turn = from; turn < past.size(); ++turn)
    if (has_moved_note(past[turn].request.outside))
      moved_at = turn;
}

void record_notes(context::parts& turn) {
  auto& course = turn.course;
  const auto& update = turn.result.journal;
  if (!update || update->what != journal_update::kind::suspend)
    return;
  if (course.records_settings && !update->continues)
    course.settings.record_new(turn.result.outside);
  if (course.now.moved && !has_moved_note(turn.result.outside))
    turn.result.outside.push_back({std::string{moved_note}, {}});
}

std::string fingerprint_of(const context::parts& turn) {
  const auto sent = hash_of_sent(turn);
  return hash_of_asked(turn) + hash_of_drawn(turn) + (sent.empty() ? "" : sent_mark + sent);
}

void check_fingerprint(const context::parts& turn, const past_turn& then) {
  const auto now = hash_of_asked(turn);
  const auto before_sent = std::string_view{then.fingerprint}.substr(0, then.fingerprint.find(sent_mark));
  const auto asked = before_sent.substr(0, before_sent.find(drawn_mark));
  const auto differs = [&](std::size_t part) { return part_of(now, part) != part_of(asked, part); };
  const std::string cause = turn.course.has_lacked_rows     ? "; rows that it read were erased"
                            : turn.course.has_read_settings ? "; if a setting has changed, set it back and retry"
                                                            : "";
  if (differs(0))
    throw error{"it makes other calls, tells or outside calls" + cause};
  if (differs(1))
    throw error{"it sends other contents in a call or a tell" + cause};
  if (now.size() == asked.size() && differs(2))
    throw error{"it makes another HTTP request under the same name" + cause};
  if (const auto drawn = before_sent.substr(asked.size()); !drawn.empty() && drawn != hash_of_drawn(turn))
    throw error{"it draws another number of UUIDs or random values" + cause};
  // Another release may reword its messages, and an erasure removes what they were made from.
  const bool is_of_other_release = turn.course.now.moved || turn.course.at < turn.course.moved_at;
  if (before_sent.size() == then.fingerprint.size() || is_of_other_release || turn.course.has_lacked_rows ||
      turn.is_detached())
    return;
  if (const auto sent = hash_of_sent(turn); !sent.empty() && !then.fingerprint.ends_with(sent))
    throw error{"it sends other messages, or stores other timers, rows or state"};
}

std::optional<journal_update> journal_update_of(const context::parts& turn) {
  using enum journal_update::kind;
  const auto& course = turn.course;
  if (!course.uses_journal)
    return std::nullopt;
  if (!turn.refused && !course.awaited.empty()) {
    auto update = turn.suspension;
    update.what = suspend;
    update.resumable = course.is_resumable || course.records_settings;
    update.awaits = course.awaited;
    update.fingerprint = fingerprint_of(turn);
    update.shielded = course.has_failed && course.has_outcomes() && course.waiting && course.waiting->awaits_work();
    update.keeps_state = turn.saw_state && course.known_state != turn.request.state;
    return update;
  }
  if (!course.past.empty()) // a refused signal or answer of a person is waited for again
    return journal_update{turn.refuses_signal() || (turn.refused && !course.ends_call(course.at)) ? keep : end};
  return turn.forgot && !turn.refused ? std::optional{journal_update{end}} : std::nullopt;
}

void context::parts::need_recorded_calls() const {
  if (!course.now.moved || course.now.given_up)
    return;
  for (const auto& made : request.outside)
    if (is_external(made.name) && std::ranges::count(outside_asked, made.name) == 0)
      throw error{"another release has made the outside call \"" + made.name +
                  "\" in this turn, and this one does not ask for it first"};
}

} // namespace signet::bots
