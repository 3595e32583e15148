#include "actors/admin/invocation_contents.hpp"

#include "actors/bots/records/delayed_tells.hpp"
#include "actors/bots/records/mail_content.hpp"
#include "actors/tracing/traced_turns.hpp"
#include "messages/envelope/canonical.hpp"
#include "storage/retention/redaction_plan.hpp"
#include "storage/views/actors.hpp"
#include "storage/views/erased.hpp"
#include "storage/views/pruned.hpp"
#include "storage/views/read.hpp"

namespace signet {
namespace {

using admin::invocations::payload;

payload make_payload(std::string kind, std::string_view type, bytes_view body) {
  payload out{std::move(kind), std::string{type}};
  if (is_clean_text(body, SIZE_MAX))
    out.text = std::string{as_text(body)};
  else
    out.base64url = to_base64url(body);
  return out;
}

payload payload_of_mail(const storage::read_txn& txn, const bot_mail& mail) {
  constexpr std::array kinds{"tell", "call", "answer", "refusal"};
  const std::string kind = kinds.at(static_cast<std::size_t>(mail.head.what));
  const auto content = decode_mail(mail.content);
  if (content.type.empty() || storage::is_erased(txn, mail.head.about))
    return {kind};
  return make_payload(kind, content.type, content.body);
}

payload payload_of_message(const storage::read_txn& txn, std::string kind, const stored_batch& batch,
                           std::uint32_t leaf) {
  if (leaf >= batch.size() || batch.is_gone(leaf) || storage::is_signed_by_erased(txn, batch))
    return {std::move(kind)};
  const auto message = batch.message(leaf);
  const auto object = read_object(message.body);
  if (!object || storage::is_erased(txn, message.header.recipient))
    return {std::move(kind)};
  return make_payload(std::move(kind), object->type, object->body);
}

payload read_input_message(const storage::read_txn& txn, const permalink& bot, inbox_position position) {
  const auto slices = storage::read_inbox(txn, bot, position, 1, 1);
  if (slices.empty() || slices.front().is_pruned() || position <= storage::inbox_gone(txn, bot))
    return {"message"};
  const auto record = storage::read_past(txn, slices.front().index);
  const auto batch = batch_of(record.entry);
  return batch ? payload_of_message(txn, "message", *batch, slices.front().leaves.front()) : payload{"message"};
}

payload read_input_mail(const storage::read_txn& txn, const mail_place& place) {
  const auto mail = find_mail_in_log(txn, place);
  return mail ? payload_of_mail(txn, *mail) : payload{"mail"};
}

payload read_input(const storage::read_txn& txn, const permalink& bot, const bot_cause& cause) {
  switch (cause.what) {
    case bot_cause::kind::message: return read_input_message(txn, bot, cause.position);
    case bot_cause::kind::mail: return read_input_mail(txn, cause.mail);
    case bot_cause::kind::timer: return {label_of_timer(cause.timer)};
    case bot_cause::kind::sealed: return {"seal"};
    case bot_cause::kind::online:
    case bot_cause::kind::offline: break;
  }
  return {"change of presence"};
}

void add_results(const storage::read_txn& txn, const last_turn& of, std::vector<payload>& to) {
  for (const auto& mail : of.turn.mail)
    if (mail.head.answers() && !decode_mail(mail.content).cancels)
      to.push_back(payload_of_mail(txn, mail));
  const auto record = storage::read_past(txn, of.index);
  const auto batch = batch_of(record.entry);
  std::uint32_t first = 0;
  for (const auto& earlier : std::span{std::get<committed_content>(record.entry.what).turns}.first(of.position))
    first += earlier.messages;
  for (auto leaf = first; batch && leaf < first + count_handler_messages(of.turn); ++leaf)
    to.push_back(payload_of_message(txn, "reply", *batch, leaf));
}

/// The last record before `end` whose time is earlier than `time`, or 0.
log_index find_record_before(const storage::read_txn& txn, wall_ms time, log_index end) {
  const auto time_near = [&](log_index at) {
    for (; at < end; at = storage::next_kept(txn, at))
      if (const auto found = storage::read_past(txn, at).entry.time; value(found) != 0)
        return found;
    return time;
  };
  std::uint64_t low = 0, high = value(end) - 1;
  while (low < high)
    if (const auto middle = high - (high - low) / 2; time_near(log_index{middle}) < time)
      low = middle;
    else
      high = middle - 1;
  return log_index{low};
}

/// It reads a bounded part of the log, from the time at which the invocation has started.
std::optional<last_turn> find_first_turn(const storage::read_txn& txn, const permalink& bot, const last_turn& last) {
  constexpr std::size_t budget_bytes = 256U << 20, record_cost_bytes = 256;
  constexpr std::uint64_t clock_margin_ms = 1'000;
  const auto& span = last.turn.span.value();
  const wall_ms start{value(span.invocation_started) - std::min(value(span.invocation_started), clock_margin_ms)};
  auto at = storage::next_kept(txn, find_record_before(txn, start, last.index));
  for (std::size_t spent = 0; at <= last.index && spent < budget_bytes; at = storage::next_kept(txn, at)) {
    const auto record = storage::read_past(txn, at);
    spent += record_cost_bytes + record.raw.view().size();
    const auto* committed = std::get_if<committed_content>(&record.entry.what);
    for (std::size_t i = 0; committed != nullptr && committed->bot == bot && i < committed->turns.size(); ++i)
      if (const auto& turn = committed->turns[i];
          turn.user == last.turn.user && turn.number == span.invocation && turn.is_final())
        return last_turn{at, i, turn};
  }
  return std::nullopt;
}

} // namespace

std::optional<bot_mail> find_mail_in_log(const storage::read_txn& txn, const mail_place& place) {
  std::optional<bot_mail> out;
  if (value(place.index) == 0)
    return out;
  const auto record = storage::read_past(txn, place.index);
  if (const auto* committed = std::get_if<committed_content>(&record.entry.what))
    each_actor_part(committed->turns, [&]<class Part>(std::uint16_t item, const bot_turn&, const Part& part) {
      if constexpr (std::is_same_v<Part, bot_mail>)
        if (item == place.item)
          out = part;
    });
  return out;
}

result<admin::invocations::invocation_contents> read_letter_contents(const storage::read_txn& txn, const permalink& bot,
                                                                     std::uint64_t letter) {
  const auto found = storage::find_dead_letter(txn, bot, letter);
  if (!found)
    return fail(ec::not_found, "there is no dead letter " + std::to_string(letter));
  admin::invocations::invocation_contents out;
  if (found->user.is_zero())
    return out;
  out.input = read_input(txn, bot, found->cause);
  const row_scan rows = [&](const std::string& from, const auto& visit) {
    storage::scan_actor_rows(txn, {bot, found->user, from}, visit);
  };
  if (found->cause.timer.is<timers::delayed_tell>())
    if (const auto mail = find_parked_tell(found->cause.timer, rows).mail; !mail.type.empty())
      out.input = make_payload(out.input->kind, mail.type, mail.body);
  return out;
}

admin::invocations::invocation_contents read_invocation_contents(const storage::read_txn& txn, const permalink& bot,
                                                                 const last_turn& last) {
  admin::invocations::invocation_contents out;
  if (!last.turn.marks.resumes &&
      (last.turn.cause.letter != 0 || last.turn.number == last.turn.span.value().invocation)) {
    out.input = read_input(txn, bot, last.turn.cause);
  } else if (const auto first = find_first_turn(txn, bot, last)) {
    out.input = read_input(txn, bot, first->turn.cause);
    add_results(txn, *first, out.results);
  }
  add_results(txn, last, out.results);
  return out;
}

} // namespace signet
