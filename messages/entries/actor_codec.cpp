#include "messages/entries/actor_codec.hpp"

#include "messages/envelope/canonical.hpp"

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

/// The structs of a turn cannot grow, so its span is stored like a row. No program can use this key.
constexpr const char* span_row_key = "!span";

void write_span(schema::TurnOfActor::Row::Builder to, const bot_turn& turn) {
  auto raw = encode(turn.span.value());
  if (turn.what == bot_turn::outcome::failed)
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

} // namespace

void write_place(schema::MailPlace::Builder out, const mail_place& place) {
  out.setIndex(value(place.index));
  out.setItem(place.item);
  out.setAnswers(place.answers);
}

void write_actor_parts(schema::TurnOfActor::Builder out, const bot_turn& turn) {
  out.setJournal(static_cast<std::uint8_t>(turn.marks.journal));
  out.setResumes(turn.marks.resumes);
  out.setBegun(turn.marks.begun);
  out.setMoved(turn.marks.moved);
  for (auto mail = turn.mail.begin(); auto to : out.initMail(static_cast<unsigned>(turn.mail.size()))) {
    to.setBot(as_data(mail->bot.view()));
    to.setActor(mail->actor);
    to.setWhat(static_cast<std::uint8_t>(mail->head.what));
    to.setCall(mail->head.call);
    to.setDeadlineMs(value(mail->head.deadline));
    to.setAbout(person_as_data(mail->head.about));
    to.setContent(as_data(mail++->content));
  }
  for (auto row = turn.rows.begin();
       auto to : out.initRows(static_cast<unsigned>(turn.rows.size()) + (turn.span ? 1 : 0))) {
    if (row == turn.rows.end()) {
      write_span(to, turn);
      break;
    }
    to.setKey(row->key);
    to.setAbout(person_as_data(row->about));
    to.setJson(row->value.json);
    to.setValue(as_data(row++->value.data));
  }
  for (auto read = turn.reads.begin(); auto to : out.initReads(static_cast<unsigned>(turn.reads.size()))) {
    to.setFrom(read->from);
    to.setBefore(read->before);
    to.setRows(read++->rows);
  }
  for (auto audience = turn.audiences.begin();
       auto to : out.initAudiences(static_cast<unsigned>(turn.audiences.size()))) {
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
    turn.mail.push_back({read.who(mail.getBot()), read.name(mail.getActor()), head, read.content(mail.getContent())});
  });
  read.each(in.getRows(), [&](auto row) {
    turn.rows.push_back(
        {read.name(row.getKey()), read.who(row.getAbout()), {row.getJson(), read.content(row.getValue())}});
  });
  read.good = read.good && take_span_row(turn);
  read.each(in.getReads(), [&](auto range) {
    turn.reads.push_back({read.name(range.getFrom()), read.name(range.getBefore()), range.getRows()});
  });
  read.each(in.getAudiences(), [&](auto audience) {
    turn.audiences.push_back({audience.getMessage(), read.people(audience.getPeople())});
    read.good = read.good && audience.getMessage() < turn.messages;
  });
  turn.marks = {read.up_to(journal_change::ends, in.getJournal()), in.getResumes(), in.getBegun(), in.getMoved()};
  if (turn.what == bot_turn::outcome::failed)
    return read.good && (turn.marks != turn_marks{} || turn.span) && turn.marks.journal <= journal_change::begins &&
           turn.mail.empty() && std::ranges::all_of(turn.rows, is_checkpoint_key, &bot_row_change::key) &&
           turn.reads.empty();
  if (turn.what == bot_turn::outcome::set_aside)
    return read.good && std::ranges::all_of(turn.rows, is_key_of_node, &bot_row_change::key) &&
           turn.marks.journal == journal_change::unchanged;
  return read.good && !turn.is_begin_record();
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
