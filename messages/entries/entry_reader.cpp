#include "messages/entries/entry_reader.hpp"

#include "messages/entries/actor_codec.hpp"
#include "messages/entries/actor_request.hpp"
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
  bot_timer out{fields.text(in.getName(), stored_timer_name_bytes_max), wall_ms{in.getDueMs()},
                fields.data(in.getPayload(), bot_timer_payload_bytes_max)};
  fields.good = fields.good && out.name.is_valid();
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
    case schema::BotCause::STEP: break;  // see read_turn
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
  if (in.getCause().isStep())
    fields.good = fields.good && read_continued_step(in.getCause().getStep(), out);
  else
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
  fields.good = fields.good && in.getCause().isStep() == out.continues_step() && (out.continues_step() || !out.marks.keeps_wait);
  fields.good = fields.good && (!out.continues_step() || (out.what == bot_turn::outcome::done && out.cause.letter == 0));
  return out;
}

bot_order_given read_bot_ordered(field_reader& fields, schema::BotOrdered::Reader in) {
  using kind = bot_order_given::kind;
  bot_order_given out;
  out.bot = fields.as<permalink>(in.getBot());
  out.user = fields.as_or_none<permalink>(in.getUser());
  out.step = in.getStep();
  out.signer = fields.as_or_none<public_key>(in.getSigner());
  out.signature = fields.as_or_none<signature>(in.getSignature());
  fields.good = fields.good && (!in.isRetry() || out.step <= static_cast<std::uint64_t>(retry_mode::cancel));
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
    case schema::BotOrdered::CANCEL: out.what = kind::cancel; break;
    case schema::BotOrdered::INTERRUPT: out.what = kind::interrupt; break;
    case schema::BotOrdered::KILL: out.what = kind::kill; out.number = in.getKill(); break;
    default: fields.good = false;
  }
  return out;
}

roster_change read_roster_changed(field_reader& fields, schema::RosterChanged::Reader in) {
  fields.good = in.getWhat() <= schema::RosterChanged::What::QUOTA && in.getAdmission() <= schema::RosterChanged::Admission::CLOSED;
  return {static_cast<roster_change::kind>(in.getWhat()), fields.text(in.getNode(), peer::node_name_bytes_max),
          fields.as_or_none<permalink>(in.getWho()), static_cast<admission_rule>(in.getAdmission()), fields.as_or_none<digest>(in.getInvitation()),
          wall_ms{in.getEndsMs()}, in.getUses(), {in.getMessagesPerDay(), in.getBytesPerDay(), in.getInboxBytes()}};
}

node_vouched read_node_vouched(field_reader& fields, schema::NodeVouched::Reader in) {
  fields.good = in.getNode().size() > 0;
  return {fields.text(in.getNode(), peer::node_name_bytes_max),
          {fields.as<public_key>(in.getBy()), fields.as<public_key>(in.getKey()), wall_ms{in.getEndsMs()}, fields.as<signature>(in.getSignature())}};
}

file_change read_file_changed(field_reader& fields, schema::FileChanged::Reader in) {
  fields.good = in.getWhat() <= schema::FileChanged::What::LOST && in.getSizeBytes() <= size_when_private(file_bytes_max);
  return {static_cast<file_change::kind>(in.getWhat()), {fields.as<permalink>(in.getOwner()), fields.as<digest>(in.getRoot()), in.getSizeBytes()}, in.getLifeS()};
}

retention_command read_retention_command(field_reader& fields, schema::Forgetting::Reader in) {
  fields.good = in.getWhat() <= schema::Forgetting::What::BEGINNING && in.getLives().size() <= ttl_fields.size();
  retention_command out{static_cast<retention_command::kind>(in.getWhat()), fields.text(in.getNode(), peer::node_name_bytes_max), fields.as_or_none<permalink>(in.getWho()),
                 fields.as_or_none<public_key>(in.getDeviceKey()), fields.as_or_none<link>(in.getMessage()), in.getPlace(), wall_ms{in.getUntilMs()}};
  out.mark = {log_index{in.getMarkIndex()}, fields.as_or_none<digest>(in.getMarkRows()), fields.as_or_none<digest>(in.getMarkContents())};
  for (unsigned i = 0; fields.good && i < in.getLives().size(); ++i)
    out.rules.*ttl_fields[i].second = in.getLives()[i];
  return out;
}

founded_content read_founded(field_reader& fields, schema::Founded::Reader in) {
  return {fields.as<cluster_id>(in.getClusterId())};
}

identity_content read_identity_published(field_reader&, capnp::Data::Reader in) { return {view_of(in)}; }

opened_content read_session_opened(field_reader& fields, schema::SessionOpened::Reader in) {
  return {fields.session(in.getKey()), wall_ms{in.getExpiresMs()}, fields.token(in), view_of(in.getIdentity()),
          fields.as_or_none<digest>(in.getInvitation())};
}

std::vector<opened_content> read_sessions_opened(field_reader& fields, capnp::List<schema::SessionOpened>::Reader in) {
  fields.good = in.size() <= openings_per_entry_max;
  return read_list<opened_content>(in, [&](schema::SessionOpened::Reader one) {
    return opened_content{fields.session(one.getKey()), wall_ms{one.getExpiresMs()}, {}, {}};
  });
}

session_renewal read_session_renewed(field_reader& fields, schema::SessionRenewed::Reader in) {
  return {fields.session(in.getKey()), in.getEpoch(), wall_ms{in.getExpiresMs()}, fields.token(in)};
}

std::vector<session_closing> read_sessions_closed(field_reader& fields, capnp::List<schema::SessionClosed>::Reader in) {
  return read_list<session_closing>(in, [&](schema::SessionClosed::Reader closed) {
    return session_closing{fields.session(closed.getKey()), closed.getEpoch(),
                           fields.text(closed.getReason(), event_text_bytes_max)};
  });
}

batch_content read_batch_accepted(field_reader&, capnp::Data::Reader in) { return {view_of(in)}; }

std::vector<cursor_moved> read_cursors_advanced(field_reader& fields, capnp::List<schema::CursorAdvanced>::Reader in) {
  return read_list<cursor_moved>(in, [&](schema::CursorAdvanced::Reader moved) {
    return cursor_moved{fields.as<permalink>(moved.getIdentity()), fields.as<public_key>(moved.getDeviceKey()),
                        inbox_position{moved.getPosition()}};
  });
}

std::vector<security_event> read_security_events(field_reader& fields, capnp::List<schema::SecurityEvent>::Reader in) {
  return read_list<security_event>(in, [&](schema::SecurityEvent::Reader event) {
    security_event read{{fields.text(event.getKind(), 64), fields.data(event.getSubject(), event_id_bytes_max),
                         fields.data(event.getObject(), event_id_bytes_max),
                         fields.text(event.getDetail(), event_text_bytes_max),
                         fields.text(event.getSource(), event_text_bytes_max)},
                        event.getCount()};
    fields.good = fields.good && !read.what.kind.empty() && read.count > 0;
    return read;
  });
}

program_content read_program_stored(field_reader& fields, schema::ProgramStored::Reader in) {
  program_content out{fields.as<digest>(in.getProgram()), in.getSizeBytes(), in.getPart(), view_of(in.getData())};
  fields.good = fields.good && is_part(out);
  return out;
}

bot_deployment read_bot_deployed(field_reader& fields, schema::BotDeployed::Reader in) {
  bot_deployment out;
  out.bot = fields.as<permalink>(in.getBot());
  out.name = fields.text(in.getName(), bot_name_bytes_max);
  out.identity = to_bytes(view_of(in.getIdentity()));
  out.program = fields.as_or_none<digest>(in.getProgram());
  out.manifest = fields.text(in.getManifest(), bot_manifest_bytes_max);
  out.signer = fields.as_or_none<public_key>(in.getSigner());
  out.signature = fields.as_or_none<signature>(in.getSignature());
  out.step = in.getStep();
  fields.good = fields.good && !out.name.empty() && out.signer.is_zero() == out.signature.is_zero();
  return out;
}

started_content read_bot_started(field_reader& fields, schema::BotStarted::Reader in) {
  if (in.getRules() > bot_rules_newest) {
    fields.too_new = "a bot that uses rules version " + std::to_string(in.getRules());
    return {};
  }
  return {fields.as<permalink>(in.getBot()), in.getRules()};
}

committed_content read_bot_committed(field_reader& fields, schema::BotCommitted::Reader in) {
  committed_content out{fields.as<permalink>(in.getBot()), in.getEpoch(), {}, view_of(in.getBatch())};
  fields.good = fields.good && in.getTurns().size() > 0 && in.getTurns().size() <= bot_turns_max;
  if (fields.good)
    out.turns = read_list<bot_turn>(in.getTurns(), [&](auto turn) { return read_turn(fields, turn); });
  fields.good = fields.good && count_items(out.turns) <= UINT16_MAX;
  return out;
}

inbox_taking read_inbox_taken(field_reader& fields, schema::InboxTaken::Reader in) {
  return {fields.session(in.getKey()), in.getEpoch()};
}

sealing_key_claim read_sealing_key_named(field_reader& fields, schema::SealingKeyNamed::Reader in) {
  return {fields.as<public_key>(in.getKey()), fields.as<public_key>(in.getNodeKey()),
          fields.as<signature>(in.getKeySignature()), fields.as<signature>(in.getNodeSignature())};
}

tree_head read_tree_head_signed(field_reader& fields, schema::TreeHeadSigned::Reader in) {
  return {{}, in.getSize(), fields.as<digest>(in.getRoot()), wall_ms{in.getTimeMs()},
          fields.as<public_key>(in.getKey()), fields.as<signature>(in.getSignature())};
}

watch_grant read_watch_granted(field_reader& fields, schema::WatchGranted::Reader in) {
  return {fields.as<permalink>(in.getWatcher()), wall_ms{in.getEndsMs()}, in.getStep(),
          fields.as<public_key>(in.getNodeKey()), fields.as<signature>(in.getSignature()),
          fields.text(in.getBot(), bot_name_bytes_max), in.getMayChange()};
}

level_content read_level_raised(field_reader& fields, schema::LevelRaised::Reader in) {
  if (in.getLevel() > level_newest)
    fields.too_new = "a log at level " + std::to_string(in.getLevel());
  fields.good = in.getLevel() > level_first;
  return {in.getLevel()};
}

clock_content read_clock_set(field_reader&, capnp::Void) { return {}; }

member_ordered read_member_ordered(field_reader& fields, schema::MemberOrdered::Reader in) {
  fields.good = in.getWhat() <= schema::MemberOrdered::What::RECOVER && in.getNode().size() > 0;
  return {{static_cast<member_order::kind>(in.getWhat()), fields.text(in.getNode(), peer::node_name_bytes_max), in.getVotes()},
          fields.as_or_none<peer::store_id>(in.getStore()), in.getOver()};
}

reader_record read_reader_named(field_reader& fields, capnp::Data::Reader in) {
  return fields.need(parse_reader(view_of(in)));
}

account_content read_account_saved(field_reader& fields, schema::AccountSaved::Reader in) {
  fields.good = in.getRevision() > in.getReplaces();
  return {fields.as<permalink>(in.getWho()), fields.as<public_key>(in.getDeviceKey()), fields.as<digest>(in.getFile()),
          in.getRevision(), in.getReplaces(), in.getIdentityVersion()};
}

gateway_change read_gateway_changed(field_reader& fields, schema::GatewayChanged::Reader in) {
  return {fields.as<public_key>(in.getKey()), in.getIsAuthorized()};
}

push_change read_push_changed(field_reader& fields, schema::PushChanged::Reader in) {
  fields.good = in.getIsSubscribed() ? in.getOnlyIf() == 0 : in.getSecret().size() == 0;
  return {fields.as<permalink>(in.getWho()), fields.as<public_key>(in.getDeviceKey()), in.getIsSubscribed(),
          fields.data(in.getSecret(), push_change::secret_bytes_max), log_index{in.getOnlyIf()}};
}

gateway_update read_gateway_updated(field_reader& fields, schema::GatewayUpdated::Reader in) {
  const auto rows = std::size_t{in.getPuts().size()} + in.getErasures().size();
  fields.good = in.getWhat() <= schema::GatewayUpdated::What::EDIT &&
                rows <= (in.getWhat() >= schema::GatewayUpdated::What::SAVE ? gateway_update::rows_max : 0);
  if (!fields.good)
    return {};
  const auto read_rows = [&](auto list, std::size_t value_bytes_max) {
    return read_list<gateway_row>(list, [&](schema::GatewayUpdated::Row::Reader row) {
      return gateway_row{fields.as_or_none<permalink>(row.getOwner()), fields.as<gateway_row_name>(row.getName()), row.getPart(),
                         log_index{row.getIndex()}, fields.data(row.getValue(), value_bytes_max)};
    });
  };
  return {static_cast<gateway_update::kind>(in.getWhat()),
          fields.as<public_key>(in.getGateway()),
          in.getEpoch(),
          in.getSequence(),
          in.getHasMore(),
          fields.text(in.getHolder(), gateway_update::holder_bytes_max),
          read_rows(in.getPuts(), gateway_row::value_bytes_max),
          read_rows(in.getErasures(), 0)};
}

file_bucket_change read_file_bucket_changed(field_reader& fields, schema::FileBucketChanged::Reader in) {
  fields.good = in.getWhat() <= schema::FileBucketChanged::What::LOCATION_ABANDONED;
  return {static_cast<file_bucket_change::kind>(in.getWhat()),
          fields.text(in.getLocation(), file_bucket_change::location_bytes_max),
          log_index{in.getSetting()},
          in.getEpoch(),
          fields.as_or_none<digest>(in.getFile()),
          log_index{in.getObject()},
          fields.as_or_none<digest>(in.getSecret()),
          in.getLifeS(),
          fields.as_or_none<digest>(in.getName())};
}

result<entry_content> read_content(schema::LogEntry::Reader in) {
  const auto number = static_cast<unsigned>(in.which());
  if (!is_known_kind(number))
    return fail(ec::wrong_format, "a log entry of kind " + std::to_string(number));
  field_reader fields;
  entry_content out;
  out.time = wall_ms{in.getTimeMs()};
  out.kind = static_cast<entry_kind>(number);
  switch (out.kind) {
#define SIGNET_ROW(kind, Member, Content, level, priority, personal, prune, read, apply, describe) \
  case entry_kind::kind: out.what.emplace<Content>(read(fields, in.get##Member())); break;
    SIGNET_ENTRY_KINDS(SIGNET_ROW)
#undef SIGNET_ROW
    case entry_kind::unreadable: break;
  }
  if (auto* batch = std::get_if<batch_content>(&out.what))
    batch->fence = {in.getFenceGateway(), in.getFenceSequence()};
  if (!fields.too_new.empty())
    return fail(ec::wrong_format, fields.too_new);
  if (!fields.good)
    return fail(ec::malformed, std::string{name(out.kind)} + " with a field that is malformed");
  return out;
}

} // namespace

result<entry_content> read_entry(bytes_view aligned) {
  auto left = trailer_of(aligned);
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
