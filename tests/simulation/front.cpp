#include "tests/simulation/front.hpp"

#include "actors/fanout/news.hpp"
#include "actors/sender/applied_lanes.hpp"
#include "actors/session/standing.hpp"
#include "messages/envelope/receipt.hpp"
#include "storage/log/event_log.hpp"
#include "tests/simulation/cast.hpp"
#include "tests/simulation/phone.hpp"

#include <algorithm>

namespace signet::simulation {

using namespace storage;

namespace {

constexpr micros tick_every = 100 * ms;
constexpr std::uint64_t ticks_of_janitor = 5;
constexpr micros gather_cursors_for = 50 * ms;
constexpr micros ask_inbox_again_after = 500 * ms;
constexpr std::uint64_t hand_over_ms = 10'000;

client_name name_of(const session_key& key) { return {key.identity, key.client_id}; }

entry_outcome outcome_of(const result<entry_result>& said) {
  if (!said)
    return {said.error().code, {}};
  return {ec::ok, *said};
}

batch_answer answer_with(const digest& root, std::span<const outcome> outcomes, std::span<const link> links) {
  receipt content;
  content.root = root;
  for (std::size_t i = 0; i < outcomes.size(); ++i)
    content.lines.push_back({outcomes[i], links[i]});
  return {ec::ok, content.all_good(), share(make_receipt(content))};
}

} // namespace

front::front(world& in, std::size_t node, std::uint64_t life)
    : world_{in}, node_{node}, store_{in.store(node)}, key_{cast::get().who(node % cast::people).encrypt},
      random_{in.seed(), 60, node * 1'000 + life} {
  settings_.absolute_s = static_cast<std::uint32_t>(in.session_s());
  settings_.no_quorum_ms = 1'000;
}

front::~front() {
  for (const auto& [number, c] : connections_)
    if (!c->core.finished())
      world_.at(world_.now() + random_.between(1, 10) * ms, [&far = c->far, number = number] { far.hung_up(number); });
}

front::connection::connection(front& at, std::uint64_t n, phone& whose)
    : number{n}, far{whose}, reads{at.store_},
      core{{{at.settings_, at.key_, the_cluster, channel_kind::tcp, std::nullopt, false}, at.random_, reads, at}} {}

moment front::now() const { return world_.clock(node_); }

// ---- connections ----------------------------------------------------------------------------------------------------

std::uint64_t front::connect(phone& whose) {
  const auto number = world_.next_connection();
  connections_.emplace(number, std::make_unique<connection>(*this, number, whose));
  post(number, in::started{});
  return number;
}

void front::post(std::uint64_t number, session_input input, micros after) {
  auto held = std::make_shared<session_input>(std::move(input));
  world_.on_node(node_, world_.now() + after, [me = weak_from_this(), number, held] {
    if (auto self = me.lock())
      self->step(number, std::move(*held));
  });
}

void front::step(std::uint64_t number, session_input input) {
  const auto found = connections_.find(number);
  if (found == connections_.end() || found->second->core.finished())
    return;
  auto& c = *found->second;
  auto outputs = c.core.step(std::move(input), now());
  c.reads.release(); // what follows reads, too
  for (auto& one : outputs)
    std::visit([&](auto& what) { act(c, what); }, one);
  if (!c.core.finished())
    arm(c);
}

void front::arm(connection& c) {
  const auto due = c.core.next_deadline(now());
  c.reads.release();
  if (due == never || due >= c.wakes)
    return;
  c.wakes = due;
  world_.on_node(node_, world_.when(node_, due), [me = weak_from_this(), number = c.number] {
    auto self = me.lock();
    if (!self || !self->connections_.contains(number))
      return;
    self->connections_.at(number)->wakes = never;
    self->step(number, in::ticked{});
  });
}

template <class Then>
void front::propose(bytes entry, bool from_reserve, bool idempotent, Then then) {
  world_.ask(node_, {std::move(entry), from_reserve, idempotent},
             [me = weak_from_this(), then = std::move(then)](std::size_t, const result<entry_result>& said) {
               if (auto self = me.lock())
                 then(*self, outcome_of(said));
             });
}

void front::act(connection& c, out::send& what) {
  world_.at(world_.now() + 300,
            [&far = c.far, number = c.number, packet = std::move(what.packet)] { far.hear(number, packet); });
}
void front::act(connection& c, out::close_link&) {
  world_.at(world_.now() + 300, [&far = c.far, number = c.number] { far.hung_up(number); });
}
void front::act(connection&, out::report& what) {
  if (what.detail == name(ec::token_expired))
    world_.count(happening::token_expired);
}
void front::act(connection& c, out::verify& what) { post(c.number, in::verified{findings_of(what.task, key_)}, 100); }

void front::act(connection& c, out::open_session& what) {
  propose(
      session_opened_entry(what.opening), what.opening.identity.empty(), false,
      [number = c.number](front& me, entry_outcome said) { me.post(number, in::opening_answered{std::move(said)}); });
}
void front::act(connection& c, out::renew_session& what) {
  propose(session_renewed_entry(what.renewal), true, false, [number = c.number](front& me, entry_outcome said) {
    me.post(number, in::renewal_answered{std::move(said)});
  });
}
void front::act(connection& c, out::publish_identity& what) {
  propose(identity_entry(what.version), false, true,
          [number = c.number, slot = what.slot](front& me, entry_outcome said) {
            me.post(number, in::identity_answered{slot, std::move(said)});
          });
}

void front::act(connection& c, out::erase& what) {
  propose(retention_entry(what.wish), true, true,
          [number = c.number, slot = what.slot](front& me, const entry_outcome& said) {
            const auto& [problem, applied, no_room] = said;
            me.post(number, in::erasure_answered{slot, problem != ec::ok ? problem : applied.code});
          });
}

/// As a sender does it.
void front::act(connection& c, out::submit& what) {
  const auto answer = [number = c.number, slot = what.slot, attempt = what.attempt](front& me, ec problem,
                                                                                    batch_answer said) {
    me.post(number, in::batch_answered{slot, attempt, problem, std::move(said)});
  };
  auto opened = unverified_batch::open(*what.batch.raw);
  if (!opened)
    throw finding("a batch cannot be opened: " + render(opened.error()));
  const auto signer = opened->signer();
  const auto& author = what.batch.author;
  if (const auto whose = judge_key(store_.read(), author, signer, key_purpose::sign); whose != ec::ok)
    throw finding("who is attached may not speak for himself: " + std::string{name(whose)});
  auto batch = verify(std::move(*opened));
  if (!batch)
    throw finding("a batch does not verify: " + render(batch.error()));
  std::vector<link> links;
  for (const auto& message : batch->messages())
    links.push_back(message.link);

  auto& gate = gates_.try_emplace(author, author, the_cluster).first->second;
  lane_gate::verdict verdict;
  {
    const auto txn = store_.read();
    applied_lanes lanes{txn};
    verdict = gate.judge(signer, batch->messages(), std::nullopt, lanes);
  }
  if (verdict.uncertain)
    return answer(*this, ec::overloaded, {});
  if (!verdict.anything_to_write)
    return answer(*this, ec::ok, answer_with(batch->root(), verdict.outcomes, links));
  propose(batch_entry(*what.batch.raw), verdict.maybe, true,
          [author, answer, number = c.number, slot = what.slot, attempt = what.attempt, ticket = verdict.ticket, signer,
           links, sent = std::make_shared<const verified_batch>(std::move(*batch)),
           judged = verdict.outcomes](front& me, const entry_outcome& said) {
            auto& gate = me.gates_.at(author);
            if (said.problem != ec::ok) {
              if (said.problem == ec::unknown_outcome)
                gate.settled(ticket, {});
              else
                gate.refused(ticket);
              const auto txn = me.store_.read();
              applied_lanes lanes{txn};
              const bool maybe = gate.may_stand(ticket, signer, sent->messages(), judged, lanes);
              return me.post(number, in::batch_answered{slot, attempt, said.problem, {}, maybe});
            }
            const bool early = gate.came_too_early(ticket, said.answer.outcomes);
            gate.settled(ticket, said.answer.outcomes);
            if (early)
              return answer(me, ec::unknown_outcome, {});
            if (said.answer.outcomes.size() != links.size())
              throw finding("a batch was refused: " + std::string{name(said.answer.code)});
            answer(me, ec::ok, answer_with(sent->root(), said.answer.outcomes, links));
          });
}

// ---- who is attached, as the session registry keeps it --------------------------------------------------------------

void front::act(connection& c, out::attach& what) {
  const auto who = name_of(what.key);
  const auto row = stored_reads{store_}.find_session(who.identity, who.client_id);
  const auto here = places_.find(who);
  if ((here != places_.end() && here->second.epoch >= what.epoch) || (row && row->epoch > what.epoch))
    return post(c.number, in::attached{});
  if (here != places_.end())
    displace(who);
  auto state = parked_.take(who, now().steady, what.epoch, what.replaced_epoch);
  if (what.clean_start)
    state.reset();
  places_[who] = {c.number, what.key, what.epoch};
  post(c.number, in::attached{true, std::move(state)});
}

/// A newer connection of this client id is in the log, here or on another node: the one that is here stops.
void front::displace(const client_name& who) {
  const auto old = places_.at(who);
  step(old.connection, in::yield{});
  if (const auto still = places_.find(who); still != places_.end() && still->second.connection == old.connection)
    places_.erase(still);
  inboxes_.leave({old.key.identity, old.key.device}, old.epoch);
}

void front::act(connection& c, out::follow& what) { c.follows = what.who; }

void front::act(connection& c, out::hand_over& what) {
  if (what.state)
    parked_.park(name_of(c.core.key()), std::move(*what.state), now().steady + hand_over_ms);
}

void front::act(connection& c, out::leave& what) {
  const auto who = name_of(c.core.key());
  const auto epoch = c.core.epoch();
  const auto found = places_.find(who);
  const bool taken_over = what.reason == name(close_reason::taken_over);
  const bool expired = what.reason == name(close_reason::session_expired);
  if (expired)
    world_.count(happening::session_expired);
  if (found != places_.end() && found->second.epoch > epoch)
    return;
  if (what.park_s > 0)
    parked_.park(who, std::move(what.state),
                 now().steady + (taken_over ? hand_over_ms : std::uint64_t{what.park_s} * 1000));
  if (!taken_over && (expired || what.park_s == 0 || what.reason == name(close_reason::revoked_key)))
    close_row(c.core.key(), epoch, std::string{what.reason});
  if (found != places_.end() && found->second.epoch == epoch)
    places_.erase(found);
  inboxes_.leave({c.core.key().identity, c.core.key().device}, epoch);
}

void front::act(connection& c, out::ask_inbox&) {
  const auto& key = c.core.key();
  const inbox_name which{key.identity, key.device};
  const auto epoch = c.core.epoch();
  bool alone = true;
  log_index applied;
  {
    const auto txn = store_.read();
    applied = read_applied(txn).index;
    for (const auto& each : read_sessions(txn, key.identity))
      alone = alone && (each.row.device != key.device || each.row.epoch == epoch);
  }
  // What another connection of this device has acknowledged is read from the store: it has to be there first.
  const auto grant = [number = c.number](front& me, const inbox_book::verdict& verdict) {
    me.end_reader(verdict.loser);
    if (!verdict.yours)
      return me.post(number, in::inbox_answered{});
    me.drained_.push_back([number](front& here) { here.post(number, in::inbox_answered{true}); });
    me.write_cursors();
  };
  if (alone)
    return grant(*this, inboxes_.take(which, epoch, applied));
  inboxes_.claim(which, epoch);
  propose(inbox_taken_entry({key, epoch}), true, false, [=, number = c.number](front& me, const entry_outcome& said) {
    if (said.problem == ec::ok && said.answer.code == ec::ok)
      return grant(me, me.inboxes_.claimed(which, epoch, said.answer.index));
    me.inboxes_.claim_failed(which, epoch);
    if (said.problem == ec::ok)
      return me.post(number, in::inbox_answered{});
    me.world_.on_node(me.node_, me.world_.now() + ask_inbox_again_after, [weak = me.weak_from_this(), number] {
      auto self = weak.lock();
      if (!self || !self->connections_.at(number)->core.waits_for_inbox())
        return;
      out::ask_inbox again;
      self->act(*self->connections_.at(number), again);
    });
  });
}

void front::act(connection& c, out::leave_inbox&) {
  inboxes_.leave({c.core.key().identity, c.core.key().device}, c.core.epoch());
}

void front::end_reader(std::optional<std::uint64_t> epoch) {
  for (const auto& [who, each] : places_)
    if (epoch && each.epoch == *epoch)
      post(each.connection, in::close{close_reason::inbox_taken});
}

// ---- what the log says ----------------------------------------------------------------------------------------------

void front::turned(const shown& now, bool leads_surely) {
  leads_ = leads_surely;
  if (ticks_ == 0)
    tick();
  if (now.applied > read_)
    read_log(now.applied);
}

void front::read_log(log_index upto) {
  std::vector<news> all;
  if (!connections_.empty()) {
    const auto txn = store_.read();
    for (auto i = next(read_); i <= upto; i = next(i))
      if (const auto record = event_log::find(txn, i);
          record && record->type == static_cast<std::uint8_t>(raft::entry_type::command))
        all.push_back(news_of(record->payload, i));
  }
  read_ = upto;
  for (const auto& each : all) {
    for (const auto& session : each.sessions)
      changed(session);
    for (const auto& [number, c] : connections_) {
      if (!c->follows || c->core.finished())
        continue;
      if (std::find(each.inboxes.begin(), each.inboxes.end(), *c->follows) != each.inboxes.end())
        post(number, in::inbox_grew{});
      if (std::find(each.identities.begin(), each.identities.end(), *c->follows) != each.identities.end())
        post(number, in::identity_moved{});
    }
  }
}

void front::changed(const session_changed& what) {
  const client_name who{what.identity, what.client_id};
  const auto here = places_.find(who);
  const auto row = stored_reads{store_}.find_session(who.identity, who.client_id);
  switch (what.what) {
    case session_changed::kind::opened:
      if (!row || row->epoch >= what.epoch)
        parked_.opened(who, what.epoch);
      if (here != places_.end() && row && row->epoch > here->second.epoch)
        displace(who);
      break;
    case session_changed::kind::closed:
      if (here != places_.end() && here->second.epoch == what.epoch)
        if (const auto why =
                judge_standing(what.epoch, row, stored_reads{store_}.find_key(here->second.key.device), what.reason))
          post(here->second.connection, in::close{*why});
      break;
    case session_changed::kind::inbox_taken:
      end_reader(inboxes_.taken({what.identity, what.device}, what.epoch, what.index));
      break;
  }
}

// ---- what is written in batches -------------------------------------------------------------------------------------

void front::tick() {
  world_.on_node(node_, world_.now() + tick_every, [me = weak_from_this()] {
    if (auto self = me.lock())
      self->tick();
  });
  parked_.tidy(now().steady);
  // Proofs that have run out, of sessions that nobody has ended.
  if (++ticks_ % ticks_of_janitor == 0 && leads_ && closings_.empty() && !closing_)
    for (auto& ended : read_ended_sessions(store_.read(), now().wall, 64)) {
      close_row(ended.key, ended.epoch, "session_expired");
      world_.count(happening::session_expired);
    }
  write_closings();
}

void front::write_closings() {
  if (closing_ || closings_.empty())
    return;
  closing_ = true;
  propose(sessions_closed_entry(closings_), true, true,
          [count = closings_.size()](front& me, const entry_outcome& said) {
            me.closing_ = false;
            if (said.problem == ec::ok)
              me.closings_.erase(me.closings_.begin(), me.closings_.begin() + static_cast<std::ptrdiff_t>(count));
          });
}

void front::act(connection&, out::move_cursor& what) {
  auto& position = cursors_[{what.to.identity, what.to.device}];
  position = std::max(position, what.to.position);
  gather_cursors();
}

void front::gather_cursors() {
  if (!std::exchange(gathering_, true))
    world_.on_node(node_, world_.now() + gather_cursors_for, [me = weak_from_this()] {
      auto self = me.lock();
      if (!self)
        return;
      self->gathering_ = false;
      self->write_cursors();
    });
}

void front::write_cursors() {
  if (moving_)
    return;
  if (cursors_.empty()) {
    for (auto& each : std::exchange(drained_, {}))
      each(*this);
    return;
  }
  moving_ = true;
  std::vector<cursor_moved> moves;
  for (const auto& [whose, position] : std::exchange(cursors_, {}))
    moves.push_back({whose.first, whose.second, position});
  auto entry = cursors_entry(moves);
  propose(std::move(entry), true, true,
          [moves, waiting = std::exchange(drained_, {})](front& me, const entry_outcome& said) {
            me.moving_ = false;
            for (const auto& each : waiting)
              each(me);
            if (said.problem == ec::ok)
              return me.drained_.empty() ? me.gather_cursors() : me.write_cursors();
            // A cursor never goes back, so it may be said again. Nobody waits for that.
            for (const auto& each : moves) {
              auto& position = me.cursors_[{each.identity, each.device}];
              position = std::max(position, each.position);
            }
            for (auto& each : std::exchange(me.drained_, {}))
              each(me);
            me.gather_cursors();
          });
}

} // namespace signet::simulation
