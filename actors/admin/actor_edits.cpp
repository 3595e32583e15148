#include "actors/admin/actor_edits.hpp"

#include "actors/admin/invocation_contents.hpp"
#include "actors/bots/records/delayed_tells.hpp"
#include "actors/bots/records/mail_content.hpp"
#include "actors/bots/records/operator_calls.hpp"
#include "actors/bots/records/step_timers.hpp"
#include "messages/admin/bots.hpp"
#include "messages/entries/actor_request.hpp"
#include "messages/util/actor_keys.hpp"
#include "messages/util/json_input.hpp"
#include "signet/turn_json.hpp"
#include "storage/retention/redaction_plan.hpp"
#include "storage/views/actors.hpp"
#include "storage/views/erased.hpp"
#include "storage/views/invocations.hpp"
#include "storage/views/letters.hpp"
#include "storage/views/level.hpp"
#include "storage/views/pruned.hpp"
#include "storage/views/read.hpp"

#include <spdlog/fmt/fmt.h>

namespace signet {
namespace {

constexpr std::size_t rows_deleted_max = 1'000, timers_deleted_max = 256, outcome_records_max = 20'000;

std::unexpected<error> refuse_edit(const std::string& why) {
  return fail(ec::configuration, why + "; nothing was changed");
}

status check_actor_name(const operator_target& to, const std::string& actor) {
  const auto id = id_of_actor(actor);
  if (actor == actor_of_user(id))
    return storage::read_conversation(to.txn, to.bot, id).turn > 0 && !storage::is_erased(to.txn, id)
               ? status{}
               : refuse_edit("the bot has no conversation with this person");
  if (auto valid = check_actor_request({{.actor = actor, .type = "text"}}); !valid)
    return valid;
  const auto kind = actor.substr(0, actor.find('/'));
  const auto kinds = bots::read_manifest(storage::find_release(to.txn, to.bot).value().manifest).actors;
  if (std::ranges::contains(kinds, kind) || !storage::find_actor_name(to.txn, to.bot, id).empty())
    return {};
  return refuse_edit(
      fmt::format("the bot has no actor kind \"{}\", and its kinds are: {}", kind, fmt::join(kinds, ", ")));
}

result<bot_turn> begin_operator_turn(const operator_target& to, const std::string& actor, bool is_call,
                                     std::optional<std::uint64_t> if_turn = {}) {
  if (storage::find_level(to.txn) < storage::level_of_operators)
    return refuse_edit("this needs cluster feature level 5, so finish the rolling upgrade first");
  if (const auto named = check_actor_name(to, actor); !named)
    return std::unexpected(named.error());
  bot_turn out;
  out.user = id_of_actor(actor);
  const auto turn = storage::read_conversation(to.txn, to.bot, out.user).turn;
  if (if_turn && *if_turn != turn)
    return fail(ec::version_conflict,
                fmt::format("the actor is at turn {}, not {}; nothing was changed. Read its state "
                            "again, and repeat the command with that turn",
                            turn, *if_turn));
  out.number = turn + 1;
  out.cause.what = bot_cause::kind::timer;
  out.cause.timer = timers::operator_order{to.by, is_call};
  out.cause.due = out.now = to.now;
  out.release = storage::find_bot(to.txn, to.bot).value().release;
  out.seed = seed_without_handler;
  out.mail.push_back({to.bot, actor, {}, {}});
  return out;
}

/// Removes the white space of valid JSON. A parser would round large numbers.
std::string compact_json(std::string_view text) {
  std::string out;
  bool is_in_string = false, is_escaped = false;
  for (const char c : text) {
    if (is_in_string || static_cast<unsigned char>(c) > ' ')
      out.push_back(c);
    is_in_string = is_in_string != (c == '"' && !is_escaped);
    is_escaped = c == '\\' && !is_escaped;
  }
  return out;
}

bool is_versioned_state(const nlohmann::json& state) {
  return state.size() == 2 && state.contains("$state") && state.contains("$version") &&
         state["$version"].is_number_unsigned() && state["$version"] != 0;
}

/// `version`: that of the actor's kind in the current release.
result<bot_memory> read_new_state(const std::string& text, const bot_memory& current, std::uint32_t version) {
  const auto parsed = parse_json(text);
  if (parsed.is_discarded())
    return refuse_edit("the state is not one JSON value. Of an export, pass only the field \"state\" of one line");
  if (parsed.is_null())
    return refuse_edit("the state is null. To remove a state, use signet actor delete");
  if (parsed.contains("key") && parsed.contains("turn") && parsed.contains("state") &&
      !parse_json(as_text(current.data)).contains("turn"))
    return refuse_edit("this is a whole line of an export. Pass only its field \"state\"");
  if (!current.json && parsed.size() == 1 && parsed.contains("$bytes")) {
    const auto data = from_base64url(read_json<admin::bots::binary_state>(parsed).base64url.value_or(""));
    if (!data || data->empty())
      return refuse_edit("\"$bytes\" must be base64url text");
    return bot_memory{false, *data};
  }
  if (!current.data.empty() && !current.json)
    return refuse_edit("this actor has a binary state. Give it as {\"$bytes\": BASE64URL}, or repair it with a handler "
                       "and signet actor call");
  const bool has_version = parsed.contains("$version") || parsed.contains("$state");
  const bool needs_version = version > 1 || parse_json(as_text(current.data)).contains("$version");
  if (has_version ? !is_versioned_state(parsed) : needs_version)
    return refuse_edit(
        "this actor's state has a version. Give exactly {\"$version\": N, \"$state\": STATE}, where N is "
        "the number that its kind declares for this form, or 1 for the form before the first migration");
  if (has_version && parsed["$version"] > version)
    return refuse_edit(fmt::format("the current release reads states of this kind only up to version {}", version));
  return bot_memory{true, to_bytes(as_bytes(compact_json(text)))};
}

/// False: there are more than one turn can delete.
bool add_deletions(const operator_target& to, bot_turn& turn) {
  bool is_all = true;
  storage::scan_actor_rows(to.txn, {to.bot, turn.user, ""}, [&](const bot_row_change& row) {
    is_all = is_key_of_node(row.key) || turn.rows.size() < rows_deleted_max;
    if (is_all && !is_key_of_node(row.key))
      turn.rows.push_back({row.key, {}, {}});
    return is_all;
  });
  const auto from = storage::encode_key(storage::bot_user_key{to.bot, turn.user});
  storage::scan<storage::table::bot_timer_names>(to.txn, from, [&](const auto& key, const auto&) {
    if (key.bot != to.bot || key.user != turn.user)
      return false;
    if (const timer_name name{key.name}; !name.is_of_node())
      turn.timers.push_back({name, {}, {}});
    is_all = is_all && turn.timers.size() < timers_deleted_max;
    return turn.timers.size() < timers_deleted_max;
  });
  return is_all;
}

void take_call_answer(const storage::read_txn& txn, const bot_turn& turn, admin::actors::call_progress& call) {
  const auto mail = turn.user == operator_caller() ? find_mail_in_log(txn, turn.cause.mail) : std::nullopt;
  if (!mail || mail->head.call != number_of_operator_call(call.id))
    return;
  const auto content = decode_mail(mail->content);
  const std::string body{as_text(content.body)};
  if (mail->head.what == mail_head::kind::refusal) {
    (content.is_failure ? call.failure : call.refusal) = body;
  } else {
    call.type = content.type;
    call.text = content.type == "text" || !parse_json(body).is_discarded() || body.empty()
                    ? body
                    : to_json_text(admin::bots::binary_state{to_base64url(content.body)});
  }
}

void take_letter_of_call(const storage::read_txn& txn, const permalink& bot, admin::actors::call_progress& call) {
  for (const auto number : storage::find_letters_of(txn, {bot, id_of_actor(call.actor)}))
    if (const auto found = storage::find_letter_terms(txn, bot, number);
        found && found->terms.call.number == number_of_operator_call(call.id)) {
      call.letter = number;
      call.failure = storage::find_dead_letter(txn, bot, number).value().error;
    }
}

} // namespace

result<bot_turn> plan_set(const operator_target& to, const admin::actors::edit_request& asked) {
  return begin_operator_turn(to, asked.actor, false, asked.if_turn).and_then([&](bot_turn turn) -> result<bot_turn> {
    const auto program = bots::read_manifest(storage::find_release(to.txn, to.bot).value().manifest);
    auto state = read_new_state(asked.state, storage::find_bot_memory(to.txn, to.bot, turn.user).value_or(bot_memory{}),
                                program.state_version_of(asked.actor.substr(0, asked.actor.find('/'))));
    if (!state)
      return std::unexpected(state.error());
    if (state->data.size() > bot_state_bytes_max)
      return fail(ec::too_large, "a state is limited to 65,536 bytes; nothing was changed");
    turn.state = std::move(*state);
    return turn;
  });
}

result<bot_turn> plan_delete(const operator_target& to, const admin::actors::edit_request& asked) {
  return begin_operator_turn(to, asked.actor, false, asked.if_turn).and_then([&](bot_turn turn) -> result<bot_turn> {
    if (turn.number == 1)
      return fail(ec::not_found, "there is no actor " + readable_key(asked.actor));
    if (storage::read_open_work(to.txn, to.bot, turn.user).suspended)
      return refuse_edit("a handler of this actor is suspended. End it first with signet bot cancel --actor");
    if (add_deletions(to, turn))
      turn.state.emplace();
    else if (storage::read_conversation(to.txn, to.bot, turn.user).status == storage::conversation_status::running)
      return refuse_edit("this actor is deleted in several parts, and must not run between them. Stop it first with "
                         "signet actor stop");
    return turn;
  });
}

result<bot_turn> plan_call(const operator_target& to, const admin::actors::call_request& asked, const std::string& id) {
  const auto about = asked.about.empty() ? permalink{} : permalink::parse(asked.about);
  if (!about || storage::is_erased(to.txn, *about))
    return refuse_edit("the person that the call is about must be a permalink, and not erased");
  if (asked.type != "text" && parse_json(asked.body).is_discarded())
    return refuse_edit("the body of a call must be JSON, unless its type is text");
  if (asked.actor.starts_with("user/"))
    return refuse_edit("a conversation takes messages only from its person");
  return check_actor_request({{.actor = asked.actor, .type = asked.type}, asked.body})
      .and_then([&] { return begin_operator_turn(to, asked.actor, true); })
      .transform([&](bot_turn turn) {
        park_operator_call({.about = *about,
                            .type = asked.type,
                            .body = to_bytes(as_bytes(asked.body)),
                            .id = id,
                            .due = wall_ms{value(storage::read_applied(to.txn).index)}},
                           turn);
        return turn;
      });
}

/// Apply may have refused a record that has an answer, so it looks for the turn that has received the answer.
result<admin::actors::call_progress> find_call_outcome(const storage::read_txn& txn, const permalink& bot,
                                                       admin::actors::call_progress call) {
  if (call.id.size() != 2 * path_id_bytes || !from_hex(call.id))
    return fail(ec::configuration, "send the answer of the call as this request");
  const auto end = value(storage::read_applied(txn).index);
  for (std::size_t seen = 0; call.index < end && seen < outcome_records_max && !call.has_ended(); ++seen) {
    txn.forget_rows();
    call.index = std::min(end, value(storage::next_kept(txn, log_index{call.index})));
    const auto record = storage::read_past(txn, log_index{call.index});
    if (const auto* committed = std::get_if<committed_content>(&record.entry.what); committed && committed->bot == bot)
      for (const auto& turn : committed->turns)
        take_call_answer(txn, turn, call);
  }
  take_letter_of_call(txn, bot, call);
  return call;
}

} // namespace signet
