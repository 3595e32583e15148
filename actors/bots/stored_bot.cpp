#include "actors/bots/stored_bot.hpp"

#include "actors/bots/scheduler/actor_turns.hpp"
#include "actors/bots/scheduler/callers.hpp"
#include "actors/bots/scheduler/erasure_turns.hpp"
#include "actors/bots/records/delayed_tells.hpp"
#include "actors/bots/records/mail_content.hpp"
#include "actors/requests/client_access.hpp"
#include "invocation_rules.hpp"
#include "messages/envelope/delivery.hpp"
#include "messages/util/hooks.hpp"
#include "signet/turn_json.hpp"
#include "storage/views/pruned.hpp"
#include "storage/retention/erasure.hpp"
#include "storage/retention/redaction_plan.hpp"
#include "storage/seals/seal_json.hpp"
#include "storage/seals/sealing.hpp"
#include "storage/views/actors.hpp"
#include "storage/views/bot_removal.hpp"
#include "storage/views/attachments.hpp"
#include "storage/views/letters.hpp"
#include "storage/views/level.hpp"
#include "storage/views/pending_erasures.hpp"
#include "storage/views/read.hpp"
#include "storage/views/runs.hpp"
#include "storage/views/subjects.hpp"

#include <algorithm>

namespace signet {
namespace {
constexpr std::size_t batches_bytes_max = 32 << 20;
bot_standing standing_of(const storage::read_txn& txn, const permalink& who) {
  bot_standing out{storage::find_bot(txn, who).value_or(storage::bot_row{}), {}, who};
  if (auto release = storage::find_release(txn, who, out.row.release))
    out.program = bots::read_manifest(release->manifest);
  return out;
}

} // namespace

bot_standing stored_bot::bot() { return standing_of(store_.read(), who_); }

std::uint64_t stored_bot::epoch() { return storage::find_bot(store_.read(), who_).value_or(storage::bot_row{}).epoch; }

std::uint32_t stored_bot::level() {
  if (level_ < level_newest)
    level_ = storage::find_level(store_.read());
  return level_;
}

std::optional<bot_standing> stored_bot::bot_named(const std::string& name) {
  const auto txn = store_.read();
  const auto who = storage::find_bot_named(txn, name);
  return who && !storage::is_removed_bot(txn, *who) ? std::optional{standing_of(txn, *who)} : std::nullopt;
}

bot_party stored_bot::party(const permalink& bot, const permalink& user) { return read_party(store_.read(), bot, user); }


bool stored_bot::is_erased(const permalink& user) { return storage::is_erased(store_.read(), user); }

bool stored_bot::is_being_erased(const permalink& user) { return storage::is_being_erased(store_.read(), user); }

permalink stored_bot::recipient_for(const permalink& id) { return storage::recipient_for(store_.read(), id); }

status stored_bot::check_request(const bots::program_manifest& program, const permalink& client, std::string_view actor, std::string_view type) {
  return check_client_access(store_.read(), who_, program, client, {.actor = actor, .name = type, .is_type = true});
}

std::optional<storage::invocation_row> stored_bot::invocation_of(const permalink& user, std::uint64_t letter) {
  return letter == 0 ? std::nullopt : storage::find_invocation_of_letter(store_.read(), who_, user, letter);
}

std::optional<bots::program_manifest> stored_bot::program_of(log_index release) {
  const auto found = storage::find_release(store_.read(), who_, release);
  return found ? std::optional{bots::read_manifest(found->manifest)} : std::nullopt;
}

wall_ms stored_bot::arrival_of(const bot_cause& cause) {
  const auto txn = store_.read();
  auto index = cause.mail.index;
  if (cause.what == bot_cause::kind::message)
    for (const auto& slice : storage::read_inbox(txn, who_, cause.position, 1, 1))
      index = slice.index;
  if (value(index) != 0 && index != last_arrival_.first)
    last_arrival_ = {index, storage::read_past(txn, index).entry.time};
  return last_arrival_.second;
}

std::vector<bot_reads::due> stored_bot::timers_of(const permalink& user, wall_ms until) {
  std::vector<due> out;
  storage::scan<storage::table::bot_timer_names>(store_.read(), storage::encode_key(storage::bot_user_key{who_, user}), [&](const auto& key, const auto& timer) {
    const bool is_ours = key.bot == who_ && key.user == user;
    if (is_ours && timer.due <= until)
      out.push_back({user, key.name, timer.due});
    return is_ours;
  });
  return out;
}

std::vector<mail_place> stored_bot::mailbox(const permalink& user, const mail_place& after, std::size_t max) {
  return storage::read_mailbox(store_.read(), who_, user, after, max);
}

std::vector<std::pair<permalink, mail_place>> stored_bot::mail_arrivals(mail_place& seen, std::size_t max) {
  std::vector<std::pair<permalink, mail_place>> out;
  storage::scan<storage::table::mail>(store_.read(), storage::encode_key(storage::mail_key{who_, seen}), [&](const auto& key, const auto& mail) {
    if (key.bot == who_ && std::exchange(seen, key.place) != key.place)
      out.emplace_back(mail.to, key.place);
    return key.bot == who_ && out.size() < max;
  });
  return out;
}

std::string stored_bot::actor_named(const permalink& user) { return storage::find_actor_name(store_.read(), who_, user); }

void stored_bot::rows(const permalink& user, const std::string& from, const std::function<bool(bot_row_change)>& visit) {
  storage::scan_actor_rows(store_.read(), {who_, user, from}, visit);
}

storage::conversation_row stored_bot::conversation(const permalink& user) {
  return storage::read_conversation(store_.read(), who_, user);
}

std::vector<inbox_position> stored_bot::queue(const permalink& user, inbox_position after, std::size_t max) {
  std::vector<inbox_position> out;
  for (const auto& each : storage::read_bot_queue(store_.read(), who_, user, after, max))
    out.push_back(each.position);
  return out;
}

std::vector<permalink> stored_bot::users_waiting(const permalink& after, std::size_t max) {
  return storage::read_users_waiting(store_.read(), who_, after, max);
}

inbox_position stored_bot::inbox_end() { return storage::read_inbox_head(store_.read(), who_); }

std::vector<permalink> stored_bot::arrivals(inbox_position& seen, std::size_t runs_max) {
  std::vector<permalink> out;
  auto txn = store_.read();
  storage::scan_inbox(txn, who_, next(seen), [&](const storage::inbox_run& run) {
    if (out.size() >= runs_max)
      return false;
    // All messages of a run come from one batch, and so from one author.
    if (auto signer = storage::is_pruned(txn, run.index) ? std::nullopt : storage::find_key(txn, batch(txn, run.index).batch.signer()))
      out.push_back(signer->identity);
    seen = storage::last_of(run);
    return true;
  });
  return out;
}

std::vector<bot_reads::due> stored_bot::timers(const std::optional<due>& from, wall_ms until, std::size_t max) {
  std::optional<storage::bot_timer_key> first;
  if (from)  // the first key behind it: no name holds a zero byte
    first = storage::bot_timer_key{who_, from->at, from->user, from->name.stored() + '\0'};
  std::vector<due> out;
  for (auto& each : storage::read_due_timers(store_.read(), who_, first, until, max))
    out.push_back({each.key.user, std::move(each.key.name), each.key.due});
  return out;
}
std::optional<wall_ms> stored_bot::next_timer(wall_ms after) { return storage::find_next_due(store_.read(), who_, after); }

std::optional<storage::presence_row> stored_bot::presence(const permalink& user) {
  return storage::find_presence(store_.read(), who_, user);
}
std::vector<permalink> stored_bot::users_moved(const permalink& after, std::size_t max) {
  return storage::read_users_moved(store_.read(), who_, after, max);
}
std::vector<storage::bot_seal_found> stored_bot::seals(const std::optional<storage::bot_seal_found>& from, std::size_t max) {
  return storage::read_bot_seals(store_.read(), who_, from, max);
}
bool stored_bot::waits_for_seals() { return storage::waits_for_tree_head(store_.read(), who_); }

std::vector<bot_reads::retry> stored_bot::retries(std::uint64_t first, std::size_t max) {
  std::vector<retry> out;
  for (auto& each : storage::read_letter_retries(store_.read(), who_, max, first)) {
    each.row.cause.letter = each.number;
    out.push_back({each.row.user, std::move(each.row.cause)});
  }
  return out;
}

storage::dead_letter_row stored_bot::letter(std::uint64_t number) {
  return storage::find_dead_letter(store_.read(), who_, number).value_or(storage::dead_letter_row{});
}

std::vector<std::uint64_t> stored_bot::letters_of(const permalink& user) { return storage::find_letters_of(store_.read(), {who_, user}); }

std::optional<storage::letter_terms_row> stored_bot::terms_of(std::uint64_t letter) {
  return storage::find_letter_terms(store_.read(), who_, letter);
}

bool stored_bot::has_too_many_letters(const permalink& sender) { return storage::has_too_many_letters(store_.read(), who_, sender); }

bool stored_bot::is_cancelled_by_erasure(const permalink& user) {
  const auto suspended = storage::read_open_work(store_.read(), who_, user).suspended;
  return suspended && suspended->is_cancelled_by_erasure;
}

bool stored_bot::is_cancelled_through_caller(const open_call& call) { return signet::is_cancelled_through_caller(store_.read(), call); }

bool stored_bot::outlasts_erasure(const open_call& call, const storage::bot_user_key& callee) {
  return signet::outlasts_erasure(store_.read(), call, callee);
}

bool stored_bot::is_awaited(const open_call& call) { return is_call_awaited(store_.read(), call); }

lane_tail stored_bot::lane(const permalink& recipient) {
  const auto lane = storage::read_lane(store_.read(), {signs_, recipient});
  return {lane.n, lane.link};
}

const loaded_batch& stored_bot::batch(const storage::read_txn& txn, log_index index) {
  if (const auto newest = storage::read_retention(txn).newest; std::exchange(batches_as_of_, newest) != newest) {
    batches_.clear();
    batches_at_.clear();
    batches_bytes_ = 0;
  }
  if (const auto known = batches_at_.find(value(index)); known != batches_at_.end()) {
    batches_.splice(batches_.begin(), batches_, known->second);
    return batches_.front().second;
  }
  batches_.emplace_front(index, storage::load_batch(txn, index));
  batches_at_.emplace(value(index), batches_.begin());
  batches_bytes_ += batches_.front().second.raw.view().size();
  for (; batches_bytes_ > batches_bytes_max && batches_.size() > 1; batches_.pop_back()) {
    batches_bytes_ -= batches_.back().second.raw.view().size();
    batches_at_.erase(value(batches_.back().first));
  }
  return batches_.front().second;
}

bots::message_arrived stored_bot::message(const storage::read_txn& txn, inbox_position position, bool with_signature) {
  const auto slices = storage::read_inbox(txn, who_, position, 1, 1);
  if (slices.empty())
    throw storage::storage_failure(ec::corrupt, "inbox of bot " + who_.hex() + " lacks position " + to_string(position) +
                                                  "; run: signet verify DATA");
  bots::message_arrived out;
  out.position = position;
  if (slices.front().is_pruned()) {
    out.type = gone_type;
    return out;
  }
  const auto& from = batch(txn, slices.front().index).batch;
  const auto leaf = slices.front().leaves.front();
  const auto message = from.message(leaf);
  const auto object = read_object(message.body);
  out.link = message.link;
  out.thread = message.header.thread;
  out.reply_to = message.header.reply_to;
  out.index = slices.front().index;
  out.time = message.header.time;
  if (from.is_gone(leaf) || storage::is_signed_by_erased(txn, from)) {
    out.type = gone_type;
  } else if (object) {
    out.type = object->type;
    out.content_type = object->content_type;
    out.body = to_bytes(object->body);
    out.file = message.header.file;
    out.version = mark_of(message.header.version);
    if (delivery_builder proof{delivery_bytes_max}; with_signature && proof.add(position, out.index, from, leaf))
      out.signed_by_author = to_base64url(proof.finish());
  }
  return out;
}

std::string stored_bot::object(const permalink& which) {
  const auto txn = store_.read();
  const auto found = storage::find_version_for(txn, which, who_);
  if (!found)
    return {};
  const auto loaded = storage::load_batch(txn, found->message.index);
  const auto message = loaded.batch.message(found->message.ordinal);
  const auto carried = read_object(message.body).value_or(message_object{});
  return bots::object_answer(mark_of(message.header.version), carried.type, carried.body);
}

/// The same whenever it is made: a turn that is run again is given what it was given.
bots::message_sealed stored_bot::sealed(const storage::read_txn& txn, const sealed_place& place) {
  if (storage::is_pruned(txn, place.index))  // of a turn that is long done
    return {};
  const auto seal = storage::make_seal(txn, tree_, place.index, place.leaf);
  if (!seal)
    throw storage::storage_failure(ec::corrupt, "no seal can be made for a message in log record " + to_string(place.index) +
                                                  "; run: signet verify DATA");
  return {seal->message, storage::to_text(*seal)};
}

cause_content stored_bot::content_of(const permalink& user, const bot_cause& cause, bool with_signature) {
  const auto txn = store_.read();
  cause_content out{.what = {}, .is_user_erased = storage::is_erased(txn, user)};
  out.is_user_being_erased = storage::is_being_erased(txn, user);
  if (cause.letter != 0)
    out.letter = storage::read_invocation_status(txn, {who_, user, cause.letter}).turn;
  switch (cause.what) {
    case bot_cause::kind::message: out.what = message(txn, cause.position, with_signature); break;
    case bot_cause::kind::timer: {
      bots::timer_fired timer{cause.timer.is_of_node() ? std::string{bots::call_timer} : cause.timer.stored(), cause.due, {}};
      if (cause.letter != 0) {
        if (auto letter = storage::find_dead_letter(txn, who_, cause.letter))
          timer.payload = std::move(letter->payload);
      } else if (auto payload = storage::get<storage::table::bot_timers>(txn, {who_, cause.due, user, cause.timer.stored()})) {
        timer.payload = to_bytes(payload->raw);
      }
      const auto stored_rows = [&](const std::string& from, const auto& visit) { storage::scan_actor_rows(txn, {who_, user, from}, visit); };
      if (cause.timer.is<timers::delayed_tell>()) {
        out.what = without_erased_person(txn, find_parked_tell(cause.timer, stored_rows).mail);
        break;
      }
      if (cause.timer.is<timers::step_outcome>()) {
        out.what = find_step_outcome(cause.timer, stored_rows);
        out.follows_retry = true;  // nobody needs to be told if it comes too late
        break;
      }
      if (cause.timer.is<timers::cancellation>()) {
        auto& mail = out.what.emplace<bots::actor_mail>(bots::cancellation());
        mail.call = number_in(timer.payload);
        out.is_forced = as_text(timer.payload).ends_with(forced_cancellation);
        out.is_from_erasure = as_text(timer.payload).ends_with(storage::erasure_cancellation);
        break;
      }
      out.what = std::move(timer);
      out.timer_id = find_timer_id(cause.timer, cause.due, stored_rows);
      break;
    }
    case bot_cause::kind::online: out.what = bots::presence_changed{true}; break;
    case bot_cause::kind::offline: out.what = bots::presence_changed{false}; break;
    case bot_cause::kind::sealed: out.what = sealed(txn, cause.seal); break;
    case bot_cause::kind::mail: {
      const auto mail = storage::get<storage::table::mail>(txn, {who_, cause.mail}).value_or(storage::mail_row{});
      auto content = decode_mail(mail.content);
      out.follows_retry = content.follows_retry;
      out.trace = content.trace;
      out.is_failure = content.is_failure;
      out.callback = content.callback;
      out.what = arrived_mail(txn, {who_, cause.mail}, mail, std::move(content));
    }
  }
  return out;
}

bots::turn_request stored_bot::request_for(const run_bot_turn& order) {
  bots::turn_request out;
  out.id = order.id;
  out.bot = who_;
  out.user = order.user;
  out.number = order.number;
  out.attempt = order.attempt;
  out.now = order.now;
  out.seed = order.seed.raw;
  out.contract = order.contract != 0 ? order.contract : level() >= storage::level_of_outcomes ? bots::contract_of_outcomes : bots::contract_of_journals;
  out.again = order.marks.manner == retry_manner::repeats_steps;
  out.actor = order.actor;
  out.rows = order.rows;
  out.given_up = order.given_up;
  out.journal = order.journal;
  out.begun = order.marks.begun;
  out.moved = order.marks.moved;
  out.checkpoints = order.has_checkpoints;
  out.sent = order.sent;
  out.cache = order.cache;
  out.key_id = order.key_id;
  if (const auto memory = order.memory ? order.memory : storage::find_bot_memory(store_.read(), who_, order.user))
    out.state = {memory->json, memory->data};
  for (const auto& call : order.outside)
    out.outside.push_back({call.name, std::string{as_text(call.answer)}});
  auto content = order.content ? *order.content : content_of(order.user, order.cause, order.with_signature);
  out.cause = std::move(content.what);
  out.timer_id = std::move(content.timer_id);
  if (!SIGNET_BUG("DEADLINE_ABANDONS"))
    bots::waive_deadline(out, order.cause.letter != 0 || order.may_have_acted);
  return out;
}

} // namespace signet
