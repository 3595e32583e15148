// What a bot's program writes: results, found by their id, and manifests; and requests, as programs read them. The first
// byte chooses which; what is accepted keeps the limits and comes back the same. A result goes on to the judge, and what
// becomes of it is an entry that can be read: a bot must never stop its node.
#include "actors/bots/scheduler/turn_judge.hpp"
#include "signet/turn_json.hpp"
#include "messages/entries/entry_reader.hpp"

#include <algorithm>
#include <cstdlib>
#include <stdexcept>

using namespace signet;
using namespace signet::bots;

namespace {

void insist(bool holds) {
  if (!holds)
    std::abort();
}

const turn_request& asked() {
  static const turn_request request = [] {
    turn_request out;
    out.id = 7;
    out.bot.raw.fill(1);
    out.user.raw.fill(2);
    out.now = wall_ms{1'700'000'000'000};
    message_arrived message;
    message.link.raw.fill(3);
    message.thread.raw.fill(4);
    message.type = "text";
    out.cause = message;
    return out;
  }();
  return request;
}

/// As bot_core writes it.
bot_turn turn_of(const turn_result& result) {
  bot_turn turn;
  turn.user = asked().user;
  turn.number = 1;
  turn.seed.raw.fill(5);
  const auto error = result.error ? result.error : judge_result(result);
  if (!error || outside_fits(result))
    turn.outside = outside_of(result);
  if (error) {
    turn.what = bot_turn::outcome::set_aside;
    turn.error = clean(*error, bot_error_bytes_max);
    turn.trace = clean(result.trace, bot_trace_bytes_max);
    return turn;
  }
  turn.messages = static_cast<std::uint32_t>(result.messages.size());
  for (const auto& timer : result.timers)
    turn.timers.push_back({timer.name, timer.due.value_or(wall_ms{}), timer.payload});
  if (result.state)
    turn.state = bot_memory{result.state->json, result.state->data};
  turn.seals = result.seals;
  for (const auto& mail : result.mail)
    turn.mail.push_back({asked().bot, mail.actor, {static_cast<mail_head::kind>(mail.kind), mail.call, mail.deadline, mail.about}, mail.body});
  for (const auto& row : result.rows)
    turn.rows.push_back({row.key, row.about, {row.value.json, row.value.data}});
  if (result.read)
    turn.reads.push_back({result.read->from, result.read->before});
  for (std::uint32_t i = 0; i < turn.messages; ++i)
    turn.audiences.push_back({i, result.messages[i].audience});
  return turn;
}

bytes batch_of(const std::vector<outgoing>& messages) {
  static const auto key = signing_key::from_seed(std::array<std::uint8_t, signing_key::seed_size>{6});
  std::vector<message_draft> drafts;
  std::vector<std::pair<permalink, lane_tail>> tails;
  for (const auto& message : messages) {
    message_draft draft;
    draft.cluster.raw.fill(8);
    draft.author = asked().bot;
    draft.recipient = message.to;
    draft.type = message.type;
    draft.content_type = message.content_type;
    draft.body = message.body;
    draft.thread = message.thread;
    draft.reply_to = message.reply_to;
    drafts.push_back(std::move(draft));
    if (std::none_of(tails.begin(), tails.end(), [&](const auto& tail) { return tail.first == message.to; }))
      tails.emplace_back(message.to, lane_tail{});
  }
  const auto batch = make_batch(key, drafts, tails);
  insist(batch.has_value());
  return batch->serialised;
}

void commit(const turn_result& result) {
  const auto turn = turn_of(result);
  const auto batch = turn.messages > 0 ? batch_of(result.messages) : bytes{};
  const auto entry = bot_committed_entry(asked().bot, 1, std::span{&turn, 1}, batch);
  const aligned_bytes copy{entry};
  const auto content = read_entry(copy.view());
  insist(content.has_value());
  insist(std::get<committed_content>(content->what).turns == std::vector{turn});
  const auto loaded = load_batch(entry);
  insist((loaded ? loaded->batch.size() : 0) == turn.messages);
  for (std::uint32_t leaf = 0; leaf < turn.messages; ++leaf)
    insist(!loaded->batch.message(leaf).problem);
}

void read(std::uint8_t what, std::string_view text) {
  if (what % 3 == 0) {
    const auto result = read_result(text, asked());
    insist(!find_excess(result));
    const auto line = to_line(result, asked());
    insist(find_id(line) == result.id);
    insist(read_result(line, asked()) == result);
    commit(result);
  } else if (what % 3 == 1) {
    const auto line = to_line(read_request(text));
    insist(to_line(read_request(line)) == line);
  } else {
    const auto manifest = read_manifest(text);
    insist(read_manifest(to_text(manifest)) == manifest);
  }
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0)
    return 0;
  const auto text = as_text({data + 1, size - 1});
  static_cast<void>(find_id(text));
  try {
    read(data[0], text);
  } catch (const std::invalid_argument&) {
  }
  return 0;
}
