#include "messages/entries/actor_codec.hpp"

#include "messages/envelope/canonical.hpp"

#include <cassert>

namespace signet {
namespace {

capnp::Data::Reader as_data(bytes_view raw) { return {raw.data(), raw.size()}; }
capnp::Data::Reader person_as_data(const permalink& who) { return as_data(who.is_zero() ? bytes_view{} : who.view()); }

struct part_reader {
  bool good = true;

  std::string name(capnp::Text::Reader in) {
    const std::string_view text{in.begin(), in.size()};
    good = good && !text.empty() && is_clean_text(as_bytes(text), actor_text_bytes_max);
    return good ? std::string{text} : "";
  }
  permalink who(capnp::Data::Reader in) {
    const auto out = permalink::from({in.begin(), in.size()});
    good = good && (out || in.size() == 0);
    return out.value_or(permalink{});
  }
  std::vector<permalink> people(capnp::Data::Reader in) {
    std::vector<permalink> out;
    for (std::size_t at = 0; at < in.size(); at += permalink::size)
      out.push_back(who(in.slice(at, std::min(in.size(), at + permalink::size))));
    good = good && std::ranges::adjacent_find(out, std::greater_equal{}) == out.end();
    return out;
  }
  bytes content(capnp::Data::Reader in) {
    good = good && in.size() <= actor_content_bytes_max;
    return good ? bytes{in.begin(), in.end()} : bytes{};
  }
  template <class Kind>
  Kind up_to(Kind last, std::uint8_t number) {
    good = good && number <= static_cast<std::uint8_t>(last);
    return static_cast<Kind>(number);
  }
  void each(auto list, const auto& take) {
    for (unsigned i = 0; good && i < list.size(); ++i)
      take(list[i]);
  }
};

/// A checkpoint is stored as a failed turn with the second of these.
enum class stored_journal_change : std::uint8_t { unchanged, checkpoint, suspends, ends };

stored_journal_change journal_change_to_store(const bot_turn& turn) {
  switch (turn.marks.journal) {
    case journal_change::suspends: return stored_journal_change::suspends;
    case journal_change::ends: return stored_journal_change::ends;
    case journal_change::unchanged: break;
  }
  return turn.is_checkpoint() ? stored_journal_change::checkpoint : stored_journal_change::unchanged;
}

/// False: it does not fit the outcome of the turn.
bool take_journal_change(stored_journal_change stored, bot_turn& turn) {
  switch (stored) {
    case stored_journal_change::unchanged: return true;
    case stored_journal_change::checkpoint:
      return std::exchange(turn.what, bot_turn::outcome::checkpoint) == bot_turn::outcome::failed;
    case stored_journal_change::suspends: turn.marks.journal = journal_change::suspends; break;
    case stored_journal_change::ends: turn.marks.journal = journal_change::ends; break;
  }
  return turn.what == bot_turn::outcome::done;
}

/// The structs of a turn cannot grow, so its span is stored like a row. No program can use this key.
constexpr const char* span_row_key = "!span";

void write_span(schema::TurnOfActor::Row::Builder to, const bot_turn& turn) {
  auto raw = encode(turn.span.value());
  if (!turn.is_final())
    append(raw, as_bytes(turn.trace));
  to.setKey(span_row_key);
  to.setValue(as_data(raw));
}

/// False: it is malformed.
bool take_span_row(bot_turn& turn) {
  if (turn.rows.empty() || turn.rows.back().key != span_row_key)
    return true;
  const auto raw = std::move(turn.rows.back().value.data);
  turn.rows.pop_back();
  bytes_view rest = raw;
  turn.span = take_turn_span(rest);
  if (turn.what == bot_turn::outcome::failed)
    turn.trace = as_text(rest);
  return turn.span && is_clean_text(rest, turn.what == bot_turn::outcome::failed ? bot_trace_bytes_max : 0);
}

/// The terms of a dead letter are stored like a row too. A turn that is done has no other place for its error.
constexpr const char* letter_row_key = "!letter";

void write_letter(schema::TurnOfActor::Row::Builder to, const bot_turn& turn) {
  bytes raw;
  append(raw, turn.letter.value());
  if (turn.what == bot_turn::outcome::done) {
    raw.push_back(turn.pause ? 1 : 0);
    append(raw, as_bytes(turn.error));
    raw.push_back(0);
    append(raw, as_bytes(turn.trace));
  }
  to.setKey(letter_row_key);
  to.setValue(as_data(raw));
}

/// False: it is malformed.
bool take_letter_row(bot_turn& turn) {
  if (turn.rows.empty() || turn.rows.back().key != letter_row_key)
    return true;
  const auto raw = std::move(turn.rows.back().value.data);
  turn.rows.pop_back();
  bytes_view rest = raw;
  turn.letter = take_letter_terms(rest);
  if (!turn.letter)
    return false;
  if (turn.what != bot_turn::outcome::done)
    return turn.what == bot_turn::outcome::set_aside && rest.empty() &&
           (turn.letter->what == letter_kind::step) == turn.cause.timer.is<timers::step_attempt>();
  const auto texts = as_text(rest);
  const auto end_of_error = texts.find('\0', 1);
  if (turn.letter->what != letter_kind::report || end_of_error == std::string_view::npos || rest.front() > 1)
    return false;
  turn.pause = rest.front() == 1;
  turn.error = texts.substr(1, end_of_error - 1);
  turn.trace = texts.substr(end_of_error + 1);
  return is_clean_text(as_bytes(turn.error), bot_error_bytes_max) &&
         is_clean_text(as_bytes(turn.trace), bot_trace_bytes_max);
}

} // namespace

void write_place(schema::MailPlace::Builder out, const mail_place& place) {
  out.setIndex(value(place.index));
  out.setItem(place.item);
  out.setAnswers(place.answers);
}

void write_continued_step(schema::AwaitedStep::Builder out, const bot_turn& turn) {
  const auto step = turn.cause.timer.step();
  assert(step.invocation == turn.span.value().invocation);
  out.setWait(step.wait);
  out.setIndex(step.index);
  out.setDueMs(value(turn.cause.due));
  out.setSpan(as_data(encode(turn.span.value())));
}

bool read_continued_step(schema::AwaitedStep::Reader in, bot_turn& turn) {
  bytes_view raw{in.getSpan().begin(), in.getSpan().size()};
  turn.span = take_turn_span(raw);
  if (!turn.span || !raw.empty())
    return false;
  turn.cause.what = bot_cause::kind::timer;
  turn.cause.timer = timers::step_attempt{{turn.span->invocation, in.getWait(), in.getIndex()}};
  turn.cause.due = wall_ms{in.getDueMs()};
  return true;
}

void write_actor_parts(schema::TurnOfActor::Builder out, const bot_turn& turn) {
  out.setJournal(static_cast<std::uint8_t>(journal_change_to_store(turn)));
  out.setResumes(turn.marks.resumes);
  out.setBegun(turn.marks.begun);
  out.setMoved(turn.marks.moved);
  out.setKeepsWait(turn.marks.keeps_wait);
  out.setEnded(static_cast<std::uint8_t>(turn.marks.ended));
  out.setManner(static_cast<std::uint8_t>(turn.marks.manner));
  out.setShields(turn.marks.shields);
  out.setDefersCancellation(turn.marks.defers_cancellation);
  out.setKeepsCaller(turn.marks.keeps_caller);
  out.setParksDialogue(turn.marks.parks_dialogue);
  // Stored data: every other turn has its empty lists too, and a redacted record must be encoded as it was.
  const bool is_continued = turn.continues_step();
  const auto list_of = [&](auto init, std::size_t size) {
    return size > 0 || !is_continued ? (out.*init)(static_cast<unsigned>(size)) : decltype((out.*init)(0)){};
  };
  using builder = schema::TurnOfActor::Builder;
  for (auto mail = turn.mail.begin(); auto to : list_of(&builder::initMail, turn.mail.size())) {
    to.setBot(as_data(mail->bot.view()));
    to.setActor(mail->actor);
    to.setWhat(static_cast<std::uint8_t>(mail->head.what));
    to.setCall(mail->head.call);
    to.setDeadlineMs(value(mail->head.deadline));
    to.setAbout(person_as_data(mail->head.about));
    to.setRoute(std::to_underlying(mail->route));
    to.setContent(as_data(mail++->content));
  }
  const bool has_span_row = turn.span && !is_continued;
  auto rows = list_of(&builder::initRows, turn.rows.size() + (turn.letter ? 1 : 0) + (has_span_row ? 1 : 0));
  unsigned written = 0;
  for (const auto& row : turn.rows) {
    auto to = rows[written++];
    to.setKey(row.key);
    to.setAbout(person_as_data(row.about));
    to.setJson(row.value.json);
    to.setValue(as_data(row.value.data));
  }
  if (turn.letter)
    write_letter(rows[written++], turn);
  if (has_span_row)
    write_span(rows[written], turn);
  for (auto read = turn.reads.begin(); auto to : list_of(&builder::initReads, turn.reads.size())) {
    to.setFrom(read->from);
    to.setBefore(read->before);
    to.setRows(read++->rows);
  }
  for (auto audience = turn.audiences.begin(); auto to : list_of(&builder::initAudiences, turn.audiences.size())) {
    bytes people;
    for (const auto& who : audience->people)
      append(people, who.view());
    to.setPeople(as_data(people));
    to.setMessage(audience++->message);
  }
}

bool read_actor_parts(schema::TurnOfActor::Reader in, bot_turn& turn) {
  part_reader read;
  read.each(in.getMail(), [&](auto mail) {
    const mail_head head{read.up_to(mail_head::kind::refusal, mail.getWhat()), mail.getCall(),
                         wall_ms{mail.getDeadlineMs()}, read.who(mail.getAbout())};
    turn.mail.push_back({read.who(mail.getBot()), read.name(mail.getActor()), head, read.content(mail.getContent()),
                         read.up_to(head.answers() ? mail_route::none : mail_route::mailbox, mail.getRoute())});
  });
  read.each(in.getRows(), [&](auto row) {
    turn.rows.push_back(
        {read.name(row.getKey()), read.who(row.getAbout()), {row.getJson(), read.content(row.getValue())}});
  });
  read.good = read.good && (turn.span || take_span_row(turn)) && take_letter_row(turn);
  read.each(in.getReads(), [&](auto range) {
    turn.reads.push_back({read.name(range.getFrom()), read.name(range.getBefore()), range.getRows()});
  });
  read.each(in.getAudiences(), [&](auto audience) {
    turn.audiences.push_back({audience.getMessage(), read.people(audience.getPeople())});
    read.good = read.good && audience.getMessage() < turn.messages;
  });
  turn.marks = {.resumes = in.getResumes(),
                .begun = in.getBegun(),
                .moved = in.getMoved(),
                .keeps_wait = in.getKeepsWait(),
                .ended = read.up_to(invocation_end::failed, in.getEnded()),
                .manner = read.up_to(retry_manner::cancels, in.getManner()),
                .shields = in.getShields(),
                .defers_cancellation = in.getDefersCancellation(),
                .keeps_caller = in.getKeepsCaller(),
                .parks_dialogue = in.getParksDialogue()};
  if (!take_journal_change(read.up_to(stored_journal_change::ends, in.getJournal()), turn) || !read.good)
    return false;
  if (!turn.is_final())
    return (turn.is_checkpoint() || turn.marks != turn_marks{} || turn.span) && turn.mail.empty() &&
           std::ranges::all_of(turn.rows, is_checkpoint_key, &bot_row_change::key) && turn.reads.empty();
  if (turn.what == bot_turn::outcome::set_aside)
    return std::ranges::all_of(turn.rows, is_key_of_node, &bot_row_change::key);
  return !turn.marks.keeps_wait || turn.marks.journal == journal_change::suspends;
}

void write_settings(schema::BotOrdered::Builder out, const std::vector<bot_setting>& settings) {
  for (auto setting = settings.begin(); auto to : out.initConfigure(static_cast<unsigned>(settings.size()))) {
    to.setName(setting->name);
    to.setWhat(static_cast<std::uint8_t>(setting->what));
    to.setValue(as_data(setting++->value));
  }
}

bool read_settings(schema::BotOrdered::Reader in, std::vector<bot_setting>& settings) {
  part_reader read;
  read.each(in.getConfigure(), [&](auto one) {
    settings.push_back(
        {read.name(one.getName()), read.up_to(bot_setting::kind::secret, one.getWhat()), read.content(one.getValue())});
  });
  return read.good;
}

std::vector<permalink> others_reached_in(schema::BotCommitted::Reader in) {
  std::vector<permalink> out;
  for (const auto turn : in.getTurns()) {
    for (const auto audience : turn.getMore().getAudiences())
      std::ranges::copy(part_reader{}.people(audience.getPeople()), std::back_inserter(out));
    for (const auto mail : turn.getMore().getMail())
      if (mail.getBot() != in.getBot())
        out.push_back(part_reader{}.who(mail.getBot()));
  }
  return out;
}

} // namespace signet
