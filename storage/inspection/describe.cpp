#include "storage/inspection/describe.hpp"

#include "storage/views/checkpoint_rows.hpp"
#include "messages/envelope/identity.hpp"
#include "messages/util/json_input.hpp"
#include "storage/seals/stored_tree.hpp"
#include "storage/backup/erasure_list.hpp"
#include "storage/verification/verify.hpp"
#include "messages/entries/entry_reader.hpp"
#include "storage/views/read.hpp"

#include <nlohmann/json.hpp>

namespace signet::storage {
namespace {

using json = nlohmann::json;

json or_null(const auto& id) { return id.is_zero() ? json(nullptr) : json(id.hex()); }

json describe_version(bytes_view published, const entry_content& entry, const describe_options& options) {
  json out{{"size_bytes", published.size()}};
  auto version = identity_version::open_stored(published);
  if (!version) {
    out["problem"] = name(version.error().code);
    return out;
  }
  if (const auto redacted_version = entry.left ? version_of(entry) : std::nullopt)
    version = *redacted_version;
  out["permalink"] = version->permalink().hex();
  out["version"] = version->version();
  out["link"] = version->link().hex();
  out["previous"] = or_null(version->previous());
  out["keys"] = json::array();
  for (const auto& key : version->keys())
    out["keys"].push_back({{"purpose", name(key.purpose)}, {"key", key.key.hex()}});
  for (const auto& key : version->devices())
    if (!version->find_purpose(key))
      out["keys"].push_back({{"purpose", "sign"}, {"key", key.hex()}, {"absent", true}});
  out["profile_size_bytes"] = version->profile().size();
  if (options.with_content)
    out["profile"] = to_hex(version->profile());
  return out;
}

json describe_batch(bytes_view raw, const entry_content& entry, const describe_options& options) {
  json out{{"size_bytes", raw.size()}};
  auto batch = stored_batch::view(raw);
  if (!batch) {
    out["problem"] = name(batch.error().code);
    return out;
  }
  if (entry.left)
    batch->note_gone(entry.left->messages);
  out["signing_key"] = batch->signer().hex();
  out["root"] = batch->tree().root().hex();
  out["messages"] = json::array();
  for (std::uint32_t leaf = 0; leaf < batch->size(); ++leaf) {
    const auto message = batch->message(leaf);
    json one{{"leaf", leaf}, {"link", message.link.hex()}, {"size_bytes", batch->size_of(leaf)}};
    if (batch->is_gone(leaf))
      one["gone"] = true;
    if (message.problem) {
      one["problem"] = name(*message.problem);
    } else {
      const auto& header = message.header;
      one["author"] = header.author.hex();
      one["recipient"] = header.recipient.hex();
      one["n"] = value(header.n);
      one["previous"] = or_null(header.previous);
      if (value(header.expires) != 0)
        one["expires_ms"] = value(header.expires);
      if (!header.thread.is_zero())
        one["thread"] = header.thread.hex();
      if (!header.reply_to.is_zero())
        one["reply_to"] = header.reply_to.hex();
      if (auto object = read_object(message.body); object && options.with_content && !batch->is_gone(leaf)) {
        one["type"] = object->type;
        one["content_type"] = object->content_type;
        one["body"] = to_hex(object->body);
      }
    }
    out["messages"].push_back(std::move(one));
  }
  return out;
}

json describe_key(const signet::session_key& key) {
  return {{"identity", key.identity.hex()}, {"device_key", key.device.hex()}, {"client_id", key.client_id}};
}
void add_token(json& out, const token_claim& token) {
  if (value(token.issued) == 0)
    return;
  out["token"] = {{"issued_ms", value(token.issued)},
                  {"ends_ms", value(token.ends)},
                  {"single_use", !token.nonce.is_zero()}};
}

json describe_turn(const bot_turn& turn, const describe_options& options) {
  static constexpr std::string_view causes[] = {"message", "timer", "online", "offline", "sealed", "mail"};
  static constexpr std::string_view outcomes[] = {"done", "failed", "set_aside", "begun"};
  json out{{"user", turn.user.hex()}, {"number", turn.number}, {"attempt", turn.attempt},
           {"cause", causes[static_cast<std::size_t>(turn.cause.what)]},
           {"outcome", outcomes[static_cast<std::size_t>(turn.what)]}};
  if (turn.marks.resumes)
    out["resumes"] = true;
  if (turn.marks.journal == journal_change::suspends)
    out["suspends"] = true;
  if (turn.cause.what == bot_cause::kind::message)
    out["input"] = value(turn.cause.position);
  if (const auto* order = std::get_if<timers::operator_order>(&turn.cause.timer.purpose()))
    out.update({{"cause", order->is_call ? "operator_call" : "operator_edit"}, {"operator", order->by.hex()}});
  else if (turn.cause.what == bot_cause::kind::timer)
    out["timer"] = {{"name", turn.cause.timer.stored()}, {"due_ms", value(turn.cause.due)}};
  if (turn.cause.change != 0)
    out["change"] = turn.cause.change;
  if (turn.cause.what == bot_cause::kind::sealed)
    out["sealed"] = {{"index", value(turn.cause.seal.index)}, {"leaf", turn.cause.seal.leaf}};
  if (turn.cause.letter != 0)
    out["letter"] = turn.cause.letter;
  if (turn.what == bot_turn::outcome::done || turn.messages > 0)
    out["messages"] = turn.messages;
  for (const auto& mail : turn.mail)
    out["mail_to"].push_back(mail.actor);
  for (const auto& audience : turn.audiences)
    out["audiences"].push_back(audience.people.size());
  if (const auto rows = std::ranges::count_if(turn.rows, [](const bot_row_change& row) { return !is_key_of_node(row.key); }); rows > 0)
    out["rows"] = rows;
  if (!turn.seals.empty())
    out["seals"] = turn.seals;
  auto outside_calls = turn.outside.size();
  for (const auto& row : turn.rows)
    outside_calls += decode_checkpoint(row).value_or(checkpoint_row{}).results.size();
  out["outside_calls"] = outside_calls;
  if (options.with_content && !turn.error.empty())
    out["error"] = turn.error;
  if (options.with_content && turn.state)
    out["state"] = turn.state->json ? parse_json(as_text(turn.state->data)) : json(to_hex(turn.state->data));
  return out;
}

void describe_content(json& out, const describe_context& context) {
  switch (context.entry.kind) {
#define SIGNET_ROW(kind, Member, Content, level, priority, personal, prune, read, apply, describe) \
  case entry_kind::kind: return describe(out, std::get<Content>(context.entry.what), context);
    SIGNET_ENTRY_KINDS(SIGNET_ROW)
#undef SIGNET_ROW
    case entry_kind::unreadable: break;
  }
}

bool is_message_placed(const read_txn& txn, log_index index, const stored_batch& batch, std::uint32_t leaf) {
  const auto header = batch.message(leaf).header;
  return is_placed(txn, index, {batch.signer(), header.recipient}, header.n, leaf);
}

json describe_event(const event_row& event) {
  json out{{"kind", event.kind}, {"count", event.count}};
  if (!event.subject.empty())
    out["subject"] = to_hex(event.subject);
  if (!event.object.empty())
    out["object"] = to_hex(event.object);
  if (!event.detail.empty())
    out["detail"] = event.detail;
  if (!event.source.empty())
    out["source"] = event.source;
  return out;
}

std::string_view type_name(std::uint8_t type) {
  switch (type) {
    case 1: return "command";
    case 2: return "barrier";
    case 3: return "members";
    default: return "unknown";
  }
}

} // namespace

void describe_founded(json& out, const founded_content& what, const describe_context&) {
  out["cluster"] = what.cluster.hex();
}
void describe_identity_published(json& out, const identity_content& what, const describe_context& context) {
  out["identity"] = describe_version(what.published, context.entry, context.options);
}
void describe_session_opened(json& out, const opened_content& what, const describe_context& context) {
  if (!what.invitation.is_zero())
    out["invitation"] = what.invitation.hex();
  out["session"] = describe_key(what.key);
  out["expires_ms"] = value(what.expires);
  add_token(out, what.token);
  if (!what.identity.empty())
    out["identity"] = describe_version(what.identity, context.entry, context.options);
}
void describe_session_renewed(json& out, const session_renewal& what, const describe_context&) {
  out["session"] = describe_key(what.key);
  out["epoch"] = what.epoch;
  out["expires_ms"] = value(what.expires);
  add_token(out, what.token);
}
void describe_sessions_closed(json& out, const std::vector<session_closing>& what, const describe_context&) {
  out["sessions"] = json::array();
  for (const auto& each : what) {
    auto one = describe_key(each.key);
    one["epoch"] = each.epoch;
    one["reason"] = each.reason;
    out["sessions"].push_back(std::move(one));
  }
}
void describe_inbox_taken(json& out, const inbox_taking& what, const describe_context&) {
  out["session"] = describe_key(what.key);
  out["epoch"] = what.epoch;
}
void describe_sessions_opened(json& out, const std::vector<opened_content>& what, const describe_context& context) {
  out["sessions"] = json::array();
  for (const auto& each : what)
    describe_session_opened(out["sessions"].emplace_back(json::object()), each, context);
}

void describe_batch_accepted(json& out, const batch_content& what, const describe_context& context) {
  out["batch"] = describe_batch(what.batch, context.entry, context.options);
}
void describe_cursors_advanced(json& out, const std::vector<cursor_moved>& what, const describe_context&) {
  out["cursors"] = json::array();
  for (const auto& each : what)
    out["cursors"].push_back({{"identity", each.identity.hex()},
                              {"device_key", each.device.hex()},
                              {"position", value(each.position)}});
}
void describe_security_events(json& out, const std::vector<security_event>& what, const describe_context&) {
  out["reported"] = what.size();
}
void describe_program_stored(json& out, const program_content& what, const describe_context&) {
  out["program"] = what.program.hex();
  out["size_bytes"] = what.size_bytes;
  out["part"] = what.part;
}
void describe_bot_deployed(json& out, const bot_deployment& what, const describe_context& context) {
  out["bot"] = what.bot.hex();
  out["name"] = what.name;
  out["program"] = or_null(what.program);
  out["signer"] = or_null(what.signer);
  out["step"] = what.step;
  out["manifest"] = parse_json(what.manifest);
  out["identity"] = describe_version(what.identity, context.entry, context.options);
}
void describe_bot_started(json& out, const started_content& what, const describe_context&) {
  out["bot"] = what.bot.hex();
}
void describe_bot_committed(json& out, const committed_content& what, const describe_context& context) {
  out["bot"] = what.bot.hex();
  out["epoch"] = what.epoch;
  out["turns"] = json::array();
  for (const auto& turn : what.turns)
    out["turns"].push_back(describe_turn(turn, context.options));
  if (!what.batch.empty())
    out["batch"] = describe_batch(what.batch, context.entry, context.options);
}
void describe_bot_ordered(json& out, const bot_order_given& what, const describe_context&) {
  static constexpr std::string_view orders[] = {"pause", "resume", "retry", "drop", "release", "hand_over", "configure", "move", "remove", "cancel", "kill", "interrupt"};
  static_assert(std::size(orders) == std::to_underlying(bot_order_given::kind::interrupt) + 1);
  out["bot"] = what.bot.hex();
  out["order"] = orders[static_cast<std::size_t>(what.what)];
  if (what.number != 0)
    out["number"] = what.number;
  if (!what.user.is_zero())
    out["user"] = what.user.hex();
  if (!what.signer.is_zero()) {
    out["signer"] = what.signer.hex();
    out["step"] = what.step;
  }
}
void describe_sealing_key_named(json& out, const sealing_key_claim& what, const describe_context&) {
  out["key"] = what.key.hex();
  out["node_key"] = what.node.hex();
}
void describe_tree_head_signed(json& out, const tree_head& what, const describe_context&) {
  out["size"] = what.size;
  out["root"] = what.root.hex();
  out["head_time_ms"] = value(what.time);
  out["key"] = what.key.hex();
  out["signature"] = what.proof.hex();
}
void describe_level_raised(json& out, const level_content& what, const describe_context&) {
  out["level"] = what.level;
}
void describe_clock_set(json&, const clock_content&, const describe_context&) {}
void describe_member_ordered(json& out, const member_ordered& what, const describe_context&) {
  out["order"] = name(what.order.what);
  out["node"] = what.order.node;
  out["votes"] = what.order.votes;
  out["over"] = what.over;
}
void describe_roster_changed(json& out, const roster_change& what, const describe_context&) {
  using kind = roster_change::kind;
  out["change"] = name(what.what);
  out["node"] = what.node;
  if (!what.who.is_zero())
    out["who"] = what.who.hex();
  if (what.what == kind::admission)
    out["admission"] = name(what.rule);
  if (!what.invitation.is_zero())
    out["invitation"] = what.invitation.hex();
  if (what.what == kind::invite)
    out.update({{"ends_ms", value(what.ends)}, {"uses", what.uses}});
  if (what.what == kind::quota)
    for (const auto& [quota, field] : quota_fields)
      out[std::string(quota)] = what.limits.*field;
}
void describe_retention_command(json& out, const retention_command& what, const describe_context&) {
  using kind = retention_command::kind;
  out["what"] = name(what.what);
  switch (what.what) {
    case kind::rules:
      out["node"] = what.node;
      for (const auto& [life, field] : ttl_fields)
        out[std::string(life) + "_s"] = what.rules.*field;
      return;
    case kind::message: out.update({{"link", what.message.hex()}, {"index", what.place}}); break;
    case kind::inbox: out["position"] = what.place; break;
    case kind::person: return out.update({{"node", what.node}, {"who", what.who.hex()}});
    case kind::cut:
    case kind::base_snapshot: return out.update({{"index", value(what.mark.index)}, {"rows", what.mark.rows.hex()}, {"contents", what.mark.contents.hex()}});
    case kind::step: return out.update({{"until_ms", value(what.until)}, {"budget", what.place}});
  }
  out.update({{"who", what.who.hex()}, {"device_key", what.device.hex()}});
}
void describe_node_vouched(json& out, const node_vouched& what, const describe_context&) {
  out.update({{"node", what.node}, {"by", what.what.by.hex()}, {"key", what.what.key.hex()}, {"ends_ms", value(what.what.ends)}});
}
void describe_reader_named(json& out, const reader_record& what, const describe_context&) {
  out.update({{"who", what.who.hex()}, {"device_key", what.device.hex()}, {"step", what.step}, {"reads", what.reads}, {"key", what.key.hex()}});
}
void describe_file_changed(json& out, const file_change& what, const describe_context&) {
  constexpr std::array words{"announced", "stored", "dropped", "lost"};
  out.update({{"what", words.at(static_cast<std::size_t>(what.what))}, {"file", what.file.id().hex()}, {"owner", what.file.owner.hex()},
              {"file_bytes", what.file.size_bytes}});
}
void describe_copies_found(json& out, const found_copies& what, const describe_context&) {
  out.update({{"searched_up_to", value(what.searched_up_to)}, {"copies", json::array()}});
  for (const auto& each : what.copies)
    out["copies"].push_back({{"index", value(each.index)}, {each.is_item ? "item" : "leaf", each.place}, {"of", each.link.hex()}});
}
void describe_erasures_restored(json& out, const std::vector<erasure>& what, const describe_context&) {
  out["erasures"] = json::array();
  for (const auto& each : what)
    out["erasures"].push_back(to_json(each));
}
void describe_watch_granted(json& out, const watch_grant& what, const describe_context&) {
  out["watcher"] = what.watcher.hex();
  if (!what.bot.empty())
    out.update({{"bot", what.bot}, {"role", what.may_change ? "full" : "read"}});
  out["ends_ms"] = value(what.ends) == 0 ? json(nullptr) : json(value(what.ends));
  out["step"] = what.step;
  out["node_key"] = what.node.hex();
  out["signature"] = what.signature.hex();
}

json describe_entry(bytes_view entry, const describe_options& options) {
  const aligned_bytes copy{entry};
  auto content = read_entry(copy.view());
  if (!content)
    return {{"kind", name(entry_kind::unreadable)}, {"problem", name(content.error().code)}, {"size_bytes", entry.size()}};
  json out{{"time_ms", value(content->time)}, {"kind", name(content->kind)}};
  if (content->left)
    out["let_go_by"] = value(content->left->by);
  describe_content(out, {*content, options});
  return out;
}

json describe_record(log_index index, const log_record& record, const describe_options& options) {
  json out{{"index", value(index)},
           {"term", value(record.term)},
           {"type", type_name(record.type)},
           {"hash", record_hash(index, record).hex()},
           {"previous", or_null(record.previous)}};
  if (record.type == 1)
    out["entry"] = describe_entry(record.payload, options);
  return out;
}

json describe_record(const read_txn& txn, log_index index, const describe_options& options) {
  auto record = get<table::log>(txn, {index});
  if (!record)
    return nullptr;
  auto out = describe_record(index, *record, options);
  out.update({{"applied", index <= read_applied(txn).index}, {"events", json::array()}});
  if (record->type == 1) {
    if (auto loaded = load_batch(record->payload))
      for (auto& each : out["entry"]["batch"]["messages"])
        if (!each.contains("problem")) {
          const auto leaf = each["leaf"].get<std::uint32_t>();
          each["accepted"] = is_message_placed(txn, index, loaded->batch, leaf);
        }
  }
  scan<table::security_events>(txn, encode_key(event_key{index, 0}), [&](const event_key& key, const event_row& event) {
    if (key.index != index)
      return false;
    out["events"].push_back(describe_event(event));
    return true;
  });
  return out;
}

json to_json(const verify_report& report) {
  json findings = json::array();
  for (const auto& each : report.findings)
    findings.push_back({{"level", name(each.level)},
                        {"kind", each.kind},
                        {"table", each.table},
                        {"key", each.key},
                        {"what", each.what}});
  return {{"level", name(report.level)},
          {"beginning", value(report.base_snapshot)},
          {"exit_code", static_cast<int>(report.level)},
          {"findings", std::move(findings)},
          {"findings_total", report.findings_total},
          {"records", report.records},
          {"signatures", report.signatures},
          {"rows", report.rows},
          {"head", value(report.head)},
          {"head_hash", report.head_hash.hex()},
          {"head_term", value(report.head_term)},
          {"applied", value(report.applied)},
          {"state_hash", report.state_hash.hex()},
          {"cluster", report.cluster}};
}

} // namespace signet::storage
