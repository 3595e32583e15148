#include "messages/entries/entry_reader.hpp"

#include "messages/entries/actor_codec.hpp"
#include "messages/entries/deletion_codec.hpp"
#include "messages/envelope/canonical.hpp"
#include "messages/envelope/identity.hpp"
#include "messages/envelope/token.hpp"
#include "messages/entries/field_reader.hpp"
#include "messages/schema/log_entry.capnp.h"

#include <algorithm>

namespace signet {
namespace {

constexpr std::size_t event_id_bytes_max = 64;
constexpr std::size_t event_text_bytes_max = 256;

template <class Out, class List, class Read>
std::vector<Out> read_list(List list, Read&& read) {
  std::vector<Out> out;
  out.reserve(list.size());
  for (auto item : list)
    out.push_back(read(item));
  return out;
}

bool is_part(const program_content& what) {
  const auto parts = program_parts_of(what.size_bytes);
  return what.size_bytes > 0 && what.size_bytes <= program_bytes_max && what.part < parts &&
         what.data.size() == (what.part + 1 < parts ? program_part_bytes : what.size_bytes - (parts - 1) * program_part_bytes);
}

bot_timer read_timer(field_reader& fields, schema::BotTimer::Reader in) {
  bot_timer out{fields.text(in.getName(), deadline_timer.size()), wall_ms{in.getDueMs()},
                fields.data(in.getPayload(), bot_timer_payload_bytes_max)};
  fields.good = fields.good && !out.name.empty() && (out.name.size() <= bot_timer_name_bytes_max || out.name == deadline_timer);
  return out;
}

bot_cause read_cause(field_reader& fields, schema::BotCause::Reader in) {
  bot_cause out;
  out.letter = in.getLetter();
  switch (in.which()) {
    case schema::BotCause::MESSAGE: out.position = inbox_position{in.getMessage()}; break;
    case schema::BotCause::TIMER: {
      auto timer = read_timer(fields, in.getTimer());
      out.what = bot_cause::kind::timer;
      out.timer = std::move(timer.name);
      out.due = timer.due;
      break;
    }
    case schema::BotCause::ONLINE:
    case schema::BotCause::OFFLINE:
      out.what = in.which() == schema::BotCause::ONLINE ? bot_cause::kind::online : bot_cause::kind::offline;
      out.change = in.getChange();
      break;
    case schema::BotCause::SEALED: {
      const auto sealed = in.getSealed();
      out.what = bot_cause::kind::sealed;
      out.seal = {log_index{sealed.getAsked()}, log_index{sealed.getIndex()}, sealed.getLeaf()};
      break;
    }
    case schema::BotCause::MAIL:
      out.what = bot_cause::kind::mail;
      out.mail = {log_index{in.getMail().getIndex()}, in.getMail().getItem(), in.getMail().getAnswers()};
      break;
    default: fields.good = false;
  }
  return out;
}

std::optional<bot_memory> read_memory(field_reader& fields, schema::BotTurn::Done::State::Reader in) {
  switch (in.which()) {
    case schema::BotTurn::Done::State::KEPT: return std::nullopt;
    case schema::BotTurn::Done::State::BYTES: return bot_memory{false, fields.data(in.getBytes(), bot_state_bytes_max)};
    case schema::BotTurn::Done::State::JSON:
      return bot_memory{true, to_bytes(as_bytes(fields.text(in.getJson(), bot_state_bytes_max)))};
  }
  fields.good = false;
  return std::nullopt;
}

/// Each names a message that the turn has, once.
std::vector<std::uint32_t> read_seals(field_reader& fields, schema::BotTurn::Done::Reader in, const bot_cause& cause) {
  std::vector<std::uint32_t> out;
  for (const auto each : in.getSeals()) {
    fields.good = fields.good && each <= in.getMessages() && (each > 0 || cause.what == bot_cause::kind::message) &&
                  std::find(out.begin(), out.end(), each) == out.end();
    if (!fields.good)
      return out;
    out.push_back(each);
  }
  return out;
}

bot_turn read_turn(field_reader& fields, schema::BotTurn::Reader in) {
  bot_turn out;
  out.user = fields.as<permalink>(in.getUser());
  out.number = in.getNumber();
  out.attempt = in.getAttempt();
  out.cause = read_cause(fields, in.getCause());
  out.release = log_index{in.getRelease()};
  out.now = wall_ms{in.getNowMs()};
  out.seed = fields.as<digest>(in.getSeed());
  std::size_t outside_bytes = 0;
  for (auto call : in.getOutside()) {
    out.outside.push_back({fields.text(call.getName(), event_text_bytes_max), fields.data(call.getAnswer(), bot_outside_bytes_max)});
    outside_bytes += out.outside.back().name.size() + out.outside.back().answer.size();
  }
  fields.good = fields.good && outside_bytes <= bot_outside_bytes_max && out.number > 0 && out.attempt > 0;
  switch (in.which()) {
    case schema::BotTurn::DONE:
      out.messages = in.getDone().getMessages();
      out.timers = read_list<bot_timer>(in.getDone().getTimers(), [&](auto timer) { return read_timer(fields, timer); });
      out.state = read_memory(fields, in.getDone().getState());
      out.seals = read_seals(fields, in.getDone(), out.cause);
      break;
    case schema::BotTurn::FAILED:
      out.what = bot_turn::outcome::failed;
      out.error = fields.text(in.getFailed().getError(), bot_error_bytes_max);
      break;
    case schema::BotTurn::SET_ASIDE:
      out.what = bot_turn::outcome::set_aside;
      out.error = fields.text(in.getSetAside().getError(), bot_error_bytes_max);
      out.trace = fields.text(in.getSetAside().getTrace(), bot_trace_bytes_max);
      out.pause = in.getSetAside().getPause();
      out.messages = in.getMore().getMessages();
      out.timers = read_list<bot_timer>(in.getMore().getTimers(), [&](auto timer) { return read_timer(fields, timer); });
      break;
    default: fields.good = false;
  }
  fields.good = fields.good && (!in.hasMore() || read_actor_parts(in.getMore(), out));
  return out;
}

bot_order_given read_order(field_reader& fields, schema::BotOrdered::Reader in) {
  using kind = bot_order_given::kind;
  bot_order_given out;
  out.bot = fields.as<permalink>(in.getBot());
  out.user = fields.as_or_none<permalink>(in.getUser());
  out.step = in.getStep();
  out.signer = fields.as_or_none<public_key>(in.getSigner());
  out.signature = fields.as_or_none<signature>(in.getSignature());
  switch (in.which()) {
    case schema::BotOrdered::PAUSE: out.what = kind::pause; break;
    case schema::BotOrdered::RESUME: out.what = kind::resume; break;
    case schema::BotOrdered::RETRY: out.what = kind::retry; out.number = in.getRetry(); break;
    case schema::BotOrdered::DROP: out.what = kind::drop; out.number = in.getDrop(); break;
    case schema::BotOrdered::RELEASE: out.what = kind::release; out.number = in.getRelease(); break;
    case schema::BotOrdered::CONFIGURE:
      out.what = kind::configure;
      fields.good = fields.good && read_settings(in, out.settings);
      break;
    case schema::BotOrdered::HAND_OVER: out.what = kind::hand_over; break;
    case schema::BotOrdered::MOVE: out.what = kind::move; out.number = in.getMove(); break;
    case schema::BotOrdered::REMOVE: out.what = kind::remove; break;
    default: fields.good = false;
  }
  return out;
}

roster_change read_roster_change(field_reader& fields, schema::RosterChanged::Reader in) {
  fields.good = in.getWhat() <= schema::RosterChanged::What::QUOTA && in.getAdmission() <= schema::RosterChanged::Admission::CLOSED;
  return {static_cast<roster_change::kind>(in.getWhat()), fields.text(in.getNode(), peer::node_name_bytes_max),
          fields.as_or_none<permalink>(in.getWho()), static_cast<admission_rule>(in.getAdmission()), fields.as_or_none<digest>(in.getInvitation()),
          wall_ms{in.getEndsMs()}, in.getUses(), {in.getMessagesPerDay(), in.getBytesPerDay(), in.getInboxBytes()}};
}

node_vouched read_vouched(field_reader& fields, schema::NodeVouched::Reader in) {
  fields.good = in.getNode().size() > 0;
  return {fields.text(in.getNode(), peer::node_name_bytes_max),
          {fields.as<public_key>(in.getBy()), fields.as<public_key>(in.getKey()), wall_ms{in.getEndsMs()}, fields.as<signature>(in.getSignature())}};
}

file_change read_file_change(field_reader& fields, schema::FileChanged::Reader in) {
  fields.good = in.getWhat() <= schema::FileChanged::What::LOST && in.getSizeBytes() <= size_when_private(file_bytes_max);
  return {static_cast<file_change::kind>(in.getWhat()), {fields.as<permalink>(in.getOwner()), fields.as<digest>(in.getRoot()), in.getSizeBytes()}, in.getLifeS()};
}

forgetting read_forgetting(field_reader& fields, schema::Forgetting::Reader in) {
  fields.good = in.getWhat() <= schema::Forgetting::What::BEGINNING && in.getLives().size() <= life_fields.size();
  forgetting out{static_cast<forgetting::kind>(in.getWhat()), fields.text(in.getNode(), peer::node_name_bytes_max), fields.as_or_none<permalink>(in.getWho()),
                 fields.as_or_none<public_key>(in.getDeviceKey()), fields.as_or_none<link>(in.getMessage()), in.getPlace(), wall_ms{in.getUntilMs()}};
  out.mark = {log_index{in.getMarkIndex()}, fields.as_or_none<digest>(in.getMarkRows()), fields.as_or_none<digest>(in.getMarkContents())};
  for (unsigned i = 0; fields.good && i < in.getLives().size(); ++i)
    out.rules.*life_fields[i].second = in.getLives()[i];
  return out;
}

result<entry_content> read_content(schema::LogEntry::Reader in) {
  field_reader fields;
  entry_content out;
  out.time = wall_ms{in.getTimeMs()};
  switch (in.which()) {
    case schema::LogEntry::FOUNDED:
      out.kind = entry_kind::founded;
      out.what = founded_content{fields.as<cluster_id>(in.getFounded().getClusterId())};
      break;
    case schema::LogEntry::IDENTITY_PUBLISHED:
      out.kind = entry_kind::identity_published;
      out.what = identity_content{view_of(in.getIdentityPublished())};
      break;
    case schema::LogEntry::SESSION_OPENED: {
      auto opened = in.getSessionOpened();
      out.kind = entry_kind::session_opened;
      out.what = opened_content{fields.session(opened.getKey()), wall_ms{opened.getExpiresMs()}, fields.token(opened),
                                view_of(opened.getIdentity()), fields.as_or_none<digest>(opened.getInvitation())};
      break;
    }
    case schema::LogEntry::SESSION_RENEWED: {
      auto renewed = in.getSessionRenewed();
      out.kind = entry_kind::session_renewed;
      out.what = session_renewal{fields.session(renewed.getKey()), renewed.getEpoch(), wall_ms{renewed.getExpiresMs()},
                                 fields.token(renewed)};
      break;
    }
    case schema::LogEntry::SESSIONS_CLOSED:
      out.kind = entry_kind::sessions_closed;
      out.what = read_list<session_closing>(in.getSessionsClosed(), [&](schema::SessionClosed::Reader closed) {
        return session_closing{fields.session(closed.getKey()), closed.getEpoch(),
                               fields.text(closed.getReason(), event_text_bytes_max)};
      });
      break;
    case schema::LogEntry::BATCH_ACCEPTED:
      out.kind = entry_kind::batch_accepted;
      out.what = batch_content{view_of(in.getBatchAccepted())};
      break;
    case schema::LogEntry::CURSORS_ADVANCED:
      out.kind = entry_kind::cursors_advanced;
      out.what = read_list<cursor_moved>(in.getCursorsAdvanced(), [&](schema::CursorAdvanced::Reader moved) {
        return cursor_moved{fields.as<permalink>(moved.getIdentity()), fields.as<public_key>(moved.getDeviceKey()),
                            inbox_position{moved.getPosition()}};
      });
      break;
    case schema::LogEntry::SECURITY_EVENTS:
      out.kind = entry_kind::security_events;
      out.what = read_list<security_event>(in.getSecurityEvents(), [&](schema::SecurityEvent::Reader event) {
        security_event read{{fields.text(event.getKind(), 64), fields.data(event.getSubject(), event_id_bytes_max),
                             fields.data(event.getObject(), event_id_bytes_max),
                             fields.text(event.getDetail(), event_text_bytes_max),
                             fields.text(event.getSource(), event_text_bytes_max)},
                            event.getCount()};
        fields.good = fields.good && !read.what.kind.empty() && read.count > 0;
        return read;
      });
      break;
    case schema::LogEntry::PROGRAM_STORED: {
      auto stored = in.getProgramStored();
      out.kind = entry_kind::program_stored;
      program_content read{fields.as<digest>(stored.getProgram()), stored.getSizeBytes(), stored.getPart(),
                           view_of(stored.getData())};
      fields.good = fields.good && is_part(read);
      out.what = read;
      break;
    }
    case schema::LogEntry::BOT_DEPLOYED: {
      auto deployed = in.getBotDeployed();
      out.kind = entry_kind::bot_deployed;
      bot_deployment read;
      read.bot = fields.as<permalink>(deployed.getBot());
      read.name = fields.text(deployed.getName(), bot_name_bytes_max);
      read.identity = to_bytes(view_of(deployed.getIdentity()));
      read.program = fields.as_or_none<digest>(deployed.getProgram());
      read.manifest = fields.text(deployed.getManifest(), bot_manifest_bytes_max);
      read.signer = fields.as_or_none<public_key>(deployed.getSigner());
      read.signature = fields.as_or_none<signature>(deployed.getSignature());
      read.step = deployed.getStep();
      fields.good = fields.good && !read.name.empty() && read.signer.is_zero() == read.signature.is_zero();
      out.what = std::move(read);
      break;
    }
    case schema::LogEntry::BOT_STARTED: {
      const auto started = in.getBotStarted();
      if (started.getRules() > bot_rules_newest)
        return fail(ec::wrong_format, "a bot that is judged by rules " + std::to_string(started.getRules()));
      out.kind = entry_kind::bot_started;
      out.what = started_content{fields.as<permalink>(started.getBot()), started.getRules()};
      break;
    }
    case schema::LogEntry::BOT_COMMITTED: {
      auto committed = in.getBotCommitted();
      out.kind = entry_kind::bot_committed;
      committed_content read{fields.as<permalink>(committed.getBot()), committed.getEpoch(), {}, view_of(committed.getBatch())};
      fields.good = fields.good && committed.getTurns().size() > 0 && committed.getTurns().size() <= bot_turns_max;
      if (fields.good)
        read.turns = read_list<bot_turn>(committed.getTurns(), [&](auto turn) { return read_turn(fields, turn); });
      fields.good = fields.good && count_items(read.turns) <= UINT16_MAX;
      out.what = std::move(read);
      break;
    }
    case schema::LogEntry::BOT_ORDERED:
      out.kind = entry_kind::bot_ordered;
      out.what = read_order(fields, in.getBotOrdered());
      break;
    case schema::LogEntry::INBOX_TAKEN: {
      auto taken = in.getInboxTaken();
      out.kind = entry_kind::inbox_taken;
      out.what = inbox_taking{fields.session(taken.getKey()), taken.getEpoch()};
      break;
    }
    case schema::LogEntry::SEALING_KEY_NAMED: {
      auto named = in.getSealingKeyNamed();
      out.kind = entry_kind::sealing_key_named;
      out.what = sealing_key_claim{fields.as<public_key>(named.getKey()), fields.as<public_key>(named.getNodeKey()),
                                   fields.as<signature>(named.getKeySignature()), fields.as<signature>(named.getNodeSignature())};
      break;
    }
    case schema::LogEntry::TREE_HEAD_SIGNED: {
      auto head = in.getTreeHeadSigned();
      out.kind = entry_kind::tree_head_signed;
      out.what = tree_head{{}, head.getSize(), fields.as<digest>(head.getRoot()), wall_ms{head.getTimeMs()},
                           fields.as<public_key>(head.getKey()), fields.as<signature>(head.getSignature())};
      break;
    }
    case schema::LogEntry::WATCH_GRANTED: {
      auto granted = in.getWatchGranted();
      out.kind = entry_kind::watch_granted;
      out.what = watch_grant{fields.as<permalink>(granted.getWatcher()), wall_ms{granted.getEndsMs()}, granted.getStep(),
                             fields.as<public_key>(granted.getNodeKey()), fields.as<signature>(granted.getSignature())};
      break;
    }
    case schema::LogEntry::LEVEL_RAISED: {
      const auto level = in.getLevelRaised().getLevel();
      if (level > level_newest)
        return fail(ec::wrong_format, "a log at level " + std::to_string(level));
      out.kind = entry_kind::level_raised;
      fields.good = level > level_first;
      out.what = level_content{level};
      break;
    }
    case schema::LogEntry::MEMBER_ORDERED: {
      const auto ordered = in.getMemberOrdered();
      out.kind = entry_kind::member_ordered;
      fields.good = ordered.getWhat() <= schema::MemberOrdered::What::RECOVER && ordered.getNode().size() > 0;
      out.what = member_ordered{{static_cast<member_order::kind>(ordered.getWhat()),
                                 fields.text(ordered.getNode(), peer::node_name_bytes_max), ordered.getVotes()},
                                fields.as_or_none<peer::store_id>(ordered.getStore()), ordered.getOver()};
      break;
    }
    case schema::LogEntry::ROSTER_CHANGED:
      out.kind = entry_kind::roster_changed;
      out.what = read_roster_change(fields, in.getRosterChanged());
      break;
    case schema::LogEntry::NODE_VOUCHED:
      out.kind = entry_kind::node_vouched;
      out.what = read_vouched(fields, in.getNodeVouched());
      break;
    case schema::LogEntry::FORGETTING:
      out.kind = entry_kind::forgetting;
      out.what = read_forgetting(fields, in.getForgetting());
      break;
    case schema::LogEntry::READER_NAMED:
      out.kind = entry_kind::reader_named;
      out.what = fields.need(parse_reader(view_of(in.getReaderNamed())));
      break;
    case schema::LogEntry::FILE_CHANGED:
      out.kind = entry_kind::file_changed;
      out.what = read_file_change(fields, in.getFileChanged());
      break;
    case schema::LogEntry::COPIES_FOUND:
      out.kind = entry_kind::copies_found;
      out.what = read_found_copies(fields, in.getCopiesFound());
      break;
    case schema::LogEntry::ERASURES_RESTORED:
      out.kind = entry_kind::erasures_restored;
      out.what = read_restored_erasures(fields, in.getErasuresRestored());
      break;
    case schema::LogEntry::CLOCK_SET:
      out.kind = entry_kind::clock_set;
      out.what = clock_content{};
      break;
    default:
      return fail(ec::wrong_format, "a log entry of kind " + std::to_string(static_cast<unsigned>(in.which())));
  }
  if (!fields.good)
    return fail(ec::malformed, std::string{name(out.kind)} + " with a field that does not follow its grammar");
  return out;
}

} // namespace

result<entry_content> read_entry(bytes_view aligned) {
  auto left = remains_of(aligned);
  auto out = read_outer_aligned<schema::LogEntry>(left ? bare_entry(aligned) : aligned, entry_bytes_max, read_content);
  if (out)
    out->left = std::move(left);
  return out;
}

bytes_view batch_in_entry(bytes_view aligned) {
  return read_outer_aligned<schema::LogEntry>(bare_entry(aligned), entry_bytes_max, [](schema::LogEntry::Reader in) -> result<bytes_view> {
    return in.isBatchAccepted() ? view_of(in.getBatchAccepted()) : in.isBotCommitted() ? view_of(in.getBotCommitted().getBatch()) : bytes_view{};
  }).value_or(bytes_view{});
}

std::vector<permalink> others_reached_by(bytes_view aligned) {
  return read_outer_aligned<schema::LogEntry>(bare_entry(aligned), entry_bytes_max, [](schema::LogEntry::Reader in) -> result<std::vector<permalink>> {
    return in.isBotCommitted() ? others_reached_in(in.getBotCommitted()) : std::vector<permalink>{};
  }).value_or(std::vector<permalink>{});
}

std::optional<stored_batch> batch_of(const entry_content& entry) {
  const auto* accepted = std::get_if<batch_content>(&entry.what);
  const auto* committed = std::get_if<committed_content>(&entry.what);
  const auto raw = accepted ? accepted->batch : committed ? committed->batch : bytes_view{};
  auto opened = raw.empty() ? fail(ec::not_found) : stored_batch::view(raw);
  return opened && (!entry.left || opened->note_gone(entry.left->messages)) ? std::optional{std::move(*opened)} : std::nullopt;
}

std::optional<identity_version> version_of(const entry_content& entry) {
  const auto* published = std::get_if<identity_content>(&entry.what);
  const auto* session = std::get_if<opened_content>(&entry.what);
  const auto raw = published ? published->published : session ? session->identity : bytes_view{};
  auto opened = raw.empty() ? fail(ec::not_found) : identity_version::open_stored(raw);
  if (opened && entry.left && !entry.left->messages.empty())
    opened->restore_link(entry.left->messages.front().link);
  return opened ? std::optional{std::move(*opened)} : std::nullopt;
}

std::optional<loaded_batch> load_batch(bytes_view payload) {
  aligned_bytes raw{payload};
  auto entry = read_entry(raw.view());
  auto opened = entry ? batch_of(*entry) : std::nullopt;
  if (!opened)
    return std::nullopt;
  return loaded_batch{std::move(raw), std::move(*opened)};
}

} // namespace signet
