#include "actors/bots/bot_core.hpp"

#include "messages/util/hooks.hpp"

#include <algorithm>

namespace signet {
namespace {

bool may_pass(ec code) {
  return code == ec::unknown_outcome || code == ec::overloaded || code == ec::disk_full || code == ec::not_leader;
}

message_draft draft_of(const bots::outgoing& message, const cluster_id& cluster, const permalink& author, wall_ms now) {
  message_draft draft;
  draft.cluster = cluster;
  draft.author = author;
  draft.recipient = message.to;
  draft.time = now;
  draft.type = message.type;
  draft.content_type = message.content_type;
  draft.body = message.body;
  draft.thread = message.thread;
  draft.reply_to = message.reply_to;
  draft.file = message.file;
  draft.version = {message.version.object, message.version.number, message.version.link, message.version.previous};
  return draft;
}

} // namespace

bot_core::bot_core(permalink who, cluster_id cluster, const signing_key& key, bot_reads& reads, random_source& random,
                   bot_rules rules)
  : who_{who}, cluster_{cluster}, key_{key}, scene_{reads, random, rules} {}

void bot_core::take(bot_event event, moment now) {
  scene_.now = now;
  if (!steps_.take(event))
    std::visit([this](auto&& what) { on(std::move(what)); }, std::move(event));
}

std::vector<bot_order> bot_core::step(bot_event event, moment now) {
  take(std::move(event), now);
  if (phase_ == phase::working) {
    hosts_.step();
    queue_.step();
    steps_.step();
    if (!steps_.has_queued() || scene_.reads.epoch() <= epoch_)
      steps_.start_queued();
    else if (!in_flight_)
      displace("another runner has claimed the bot");
  }
  if (phase_ == phase::working) {
    hosts_.begin_turns();
    write_what_has_ended();
  }
  wake_when_needed();
  return std::exchange(scene_.orders, {});
}

bot_picture bot_core::picture() const {
  static constexpr std::string_view names[] = {"resting", "claiming", "working", "displaced"};
  auto out = scene_.counts;
  out.phase = names[static_cast<std::size_t>(phase_)];
  out.epoch = epoch_;
  out.term = term_;
  out.release = scene_.standing.row.release;
  queue_.show(out);
  hosts_.show(out);
  steps_.show(out);
  out.is_idle = phase_ != phase::working || (out.is_idle && out.unwritten == 0);
  return out;
}

// ---- where it runs, and under which epoch ----------------------------------------------------------------------------

void bot_core::on(bot_leads&& event) {
  const auto term = event.surely ? event.term : 0;
  if (term == term_)
    return;
  term_ = term;  // also when one term follows the other: somebody else may have led in between
  restart();
}

void bot_core::restart() {
  queue_.forget();
  in_flight_.reset();
  answered_ = true;
  try_at_ = never;
  epoch_ = doubts_ = displaced_ = 0;
  phase_ = phase::resting;
  if (term_ != 0)
    return claim();
  steps_.stop_all();
  hosts_.stop_all();
}

void bot_core::claim() {
  if (value(scene_.reads.bot().row.release) == 0) {  // it was removed
    phase_ = phase::resting;
    scene_.standing.row.release = {};
    steps_.stop_all();
    return hosts_.stop_all();
  }
  phase_ = phase::claiming;
  propose(bot_started_entry(who_));
}

void bot_core::begin_working() {
  phase_ = phase::working;
  const auto before = std::exchange(scene_.standing, scene_.reads.bot());
  if (scene_.standing.row.epoch == 0)  // it was removed after the claim
    return restart();
  if (scene_.standing.row.release != before.row.release)
    hosts_.forgive();
  queue_.begin();
  steps_.look_again();
}

/// What we know does not hold: apply has refused an entry as a whole, because of a newer epoch, or of something that the
/// operator has said meanwhile. A new epoch makes a clean start, after a while.
void bot_core::displace(const std::string& why) {
  queue_.forget();
  scene_.counts.last_failure = why;
  scene_.record_other_cause("the log refused an entry");
  phase_ = phase::displaced;
  try_at_ = scene_.after(scene_.rules.in_doubt, ++displaced_);
}

// ---- proposals and their answers -------------------------------------------------------------------------------------

void bot_core::propose(bytes entry) {
  in_flight_ = share(std::move(entry));
  answered_ = false;
  try_at_ = never;
  scene_.orders.push_back(propose_for_bot{++number_, in_flight_});
}

void bot_core::on(bot_answered&& event) {
  if (!in_flight_ || answered_ || event.number != number_)
    return;
  answered_ = true;
  if (!event.answer) {
    if (may_pass(event.answer.error().code)) {  // the identical bytes again, after a while
      ++scene_.counts.in_doubt;
      try_at_ = scene_.after(scene_.rules.in_doubt, ++doubts_);
      return;
    }
    in_flight_.reset();
    return displace("a proposal was refused: " + render(event.answer.error()));
  }
  in_flight_.reset();
  doubts_ = 0;
  if (event.answer->code != ec::ok)
    return refused(*event.answer);
  if (phase_ == phase::claiming) {
    epoch_ = event.answer->epoch;
    return begin_working();
  }
  displaced_ = 0;
  queue_.written(proposed_);
}

void bot_core::write_what_has_ended() {
  if (in_flight_ || queue_.write_at(steps_.count_quick_runs(), hosts_.count_quick_turns()) > scene_.now.steady)
    return;
  std::vector<bot_turn> turns;
  std::vector<message_draft> drafts;
  std::vector<std::pair<permalink, lane_tail>> tails;
  std::size_t size = 0;
  for (const auto& each : queue_.ended()) {
    if (!turns.empty() && (size + each.size_bytes > bot_entry_bytes_full || turns.size() == bot_turns_max ||
                           drafts.size() + each.messages.size() > batch_messages_max))
      break;
    size += each.size_bytes;
    turns.push_back(each.turn);
    for (const auto& message : each.messages) {
      drafts.push_back(draft_of(message, cluster_, who_, scene_.now.wall));
      if (std::none_of(tails.begin(), tails.end(), [&](const auto& tail) { return tail.first == message.to; }))
        tails.emplace_back(message.to, scene_.reads.lane(message.to));
    }
  }
  proposed_ = turns.size();
  if (drafts.empty())
    return propose(bot_committed_entry(who_, epoch_, turns, {}));
  auto batch = make_batch(key_, drafts, tails);
  if (!batch)  // each turn was judged when it ended
    throw std::logic_error("the batch of a bot cannot be made: " + render(batch.error()));
  propose(bot_committed_entry(who_, epoch_, turns, batch->serialised));
}

void bot_core::refused(const entry_result& answer) {
  if (phase_ == phase::working && answer.code != ec::taken_over && answer.code != ec::version_conflict) {
    // Apply names the first message that it refuses by the code; the others did not count for that reason alone.
    const auto bad = std::find_if(answer.outcomes.begin(), answer.outcomes.end(), [](const outcome& each) {
      return each.code == outcome_code::not_for_here || each.code == outcome_code::too_large || each.code == outcome_code::object_fork;
    });
    auto leaf = static_cast<std::size_t>(bad - answer.outcomes.begin());
    if (bad != answer.outcomes.end())
      for (std::size_t at = 0; at < proposed_; ++at) {
        if (leaf < queue_.ended()[at].messages.size())
          return queue_.take_back(at, leaf, "a message was refused: " + std::string{name(bad->code)});
        leaf -= queue_.ended()[at].messages.size();
      }
  }
  if (phase_ == phase::working && answer.code == ec::version_conflict && queue_.drop_turns_of_erased())
    return;
  displace("an entry was refused: " + std::string{name(answer.code)});
}

// ---- what the store has to tell --------------------------------------------------------------------------------------

void bot_core::on(bot_woken&&) { queue_.woken(); }

void bot_core::on(bot_changed&&) {
  ++scene_.changes;
  if (phase_ == phase::resting && term_ != 0)
    return claim();
  if (phase_ != phase::working)
    return;
  const auto before = std::exchange(scene_.standing, scene_.reads.bot());
  if (scene_.standing.row.epoch == 0)  // it was removed, and perhaps deployed again
    return restart();
  const bool same_release = scene_.standing.row.release == before.row.release;
  if (!same_release)
    hosts_.forgive();
  queue_.look_again(same_release);
  steps_.look_again();
  hosts_.choose_releases_again();
  // Under a newer epoch, the store may say that a turn which is still open here has ended. That turn would lose its pin,
  // keep its checkpoints, and act on another release. The epoch is read last, so that it covers all of the reads above.
  // This also stops most late outcomes of steps, so that planted bug must disable it to be seen.
  if (scene_.reads.epoch() > epoch_ && !SIGNET_BUG("LATE_OUTCOME")) {
    in_flight_.reset();  // no answer is needed: apply has either accepted it before that claim, or will refuse it
    displace("another runner has claimed the bot");
  }
}

void bot_core::on(bot_retries_ordered&& event) {
  if (phase_ != phase::working)
    return;
  // The retry of a step has deleted its letter, and has set a timer in the past.
  if (std::ranges::any_of(event.letters, [&](auto letter) { return scene_.reads.letter(letter).user.is_zero(); }))
    return queue_.search_tasks();
  for (const auto letter : event.letters)
    queue_.find_retry(letter);
}

void bot_core::on(bot_presence&& event) {
  if (phase_ == phase::working)
    queue_.came_or_went(event.user);
}

// ---- time ------------------------------------------------------------------------------------------------------------

void bot_core::on(bot_tick&&) {
  wake_at_ = never;
  if (try_at_ > scene_.now.steady)
    return;
  try_at_ = never;
  if (in_flight_) {  // in doubt: the identical bytes
    answered_ = false;
    scene_.orders.push_back(propose_for_bot{++number_, in_flight_});
  } else if (phase_ == phase::displaced) {
    claim();
  }
}

void bot_core::wake_when_needed() {
  const auto write_at = in_flight_ ? never : queue_.write_at(steps_.count_quick_runs(), hosts_.count_quick_turns());
  const auto at = phase_ == phase::working ? std::min({try_at_, write_at, queue_.next_step(), hosts_.next_step(), steps_.next_step()}) : try_at_;
  if (at >= wake_at_)  // woken too early, we look again; an order for each change would leave thousands of them waiting
    return;
  wake_at_ = at;
  scene_.orders.push_back(wake_bot_at{at});
}

} // namespace signet
