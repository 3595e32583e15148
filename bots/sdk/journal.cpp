// The SDK's side of a journal: reading its steps, and the fingerprints by which a replay is checked.
#include "context_parts.hpp"
#include "invocation_rules.hpp"
#include "signet/turn_json.hpp"

#include <algorithm>

namespace signet::bots {
namespace {

/// A fingerprint has three parts of this size: what was asked, the contents of the mail, and those of the requests.
constexpr std::size_t part_characters = 12;

std::string short_hash(std::string_view text) { return plain_hash(text).hex().substr(0, part_characters); }

void add_field(std::string& to, std::string_view field) {
  to.append(std::to_string(field.size())).append(1, ':').append(field);
}

std::string_view part_of(std::string_view fingerprint, std::size_t number) {
  return fingerprint.substr(std::min(fingerprint.size(), number * part_characters), part_characters);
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

std::string fingerprint_of(const context::parts& turn) {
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

void check_fingerprint(const context::parts& turn, const past_turn& then) {
  const auto now = fingerprint_of(turn);
  const auto differs = [&](std::size_t part) { return part_of(now, part) != part_of(then.fingerprint, part); };
  const std::string cause = turn.course.has_lacked_rows     ? "; rows that it read were erased"
                            : turn.course.has_read_settings ? "; if a setting has changed, set it back and retry"
                                                            : "";
  if (differs(0))
    throw error{"it makes other calls, tells or outside calls" + cause};
  if (differs(1))
    throw error{"it sends other contents in a call or a tell" + cause};
  if (now.size() == then.fingerprint.size() && differs(2))
    throw error{"it makes another HTTP request under the same name" + cause};
}

std::optional<journal_update> journal_update_of(const context::parts& turn) {
  using enum journal_update::kind;
  const auto& course = turn.course;
  if (!course.uses_journal)
    return std::nullopt;
  if (!turn.refused && !course.awaited.empty()) {
    auto update = turn.suspension;
    update.what = suspend;
    update.resumable = course.is_resumable;
    update.awaits = course.awaited;
    update.fingerprint = fingerprint_of(turn);
    update.keeps_state = turn.saw_state && course.known_state != turn.request.state;
    return update;
  }
  if (!course.past.empty()) // a refused answer of a person is waited for again
    return journal_update{turn.refused && !course.ends_call(course.at) ? keep : end};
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
