#include "actors/session/session.hpp"

#include "actors/delivery/cursors.hpp"
#include "actors/session/request_dispatcher.hpp"
#include "actors/sender/sender.hpp"
#include "actors/session/core.hpp"
#include "actors/session/gateway_session.hpp"
#include "actors/session/stored_reads.hpp"
#include "actors/session/unseen_messages.hpp"
#include "actors/supervision/guard.hpp"
#include "messages/envelope/keys.hpp"
#include "storage/lmdb/environment.hpp"
#include "storage/views/level.hpp"

#include <caf/actor_system.hpp>
#include <caf/event_based_actor.hpp>
#include <caf/send.hpp>
#include <caf/stateful_actor.hpp>

#include <algorithm>
#include <deque>
#include <functional>

namespace signet {
namespace {

using std::chrono::milliseconds;

// Deadlines closer than this get a timer of their own; the others wait for the registry's ticker.
constexpr std::uint64_t own_timer_ms_max = 150;
// For what other nodes know of a cursor: they answer within some ms, or not at all.
constexpr milliseconds cursor_timeout{300};
// The inbox of a device could not be taken now: there is no majority.
constexpr milliseconds ask_again_after{500};

proof_context context_of(const session_services& services, const client_link& link) {
  proof_context out{services.settings, *services.node_key, services.cluster, link.channel(), std::nullopt,
                    link.ends_here()};
  out.exporter = tls_exporter::from(link.exporter());
  return out;
}

/// session_gate over the shared admission.
class gate_ticket final : public session_gate {
public:
  gate_ticket(admission& gate, std::unique_ptr<admission::ticket> ticket) : gate_{gate}, ticket_{std::move(ticket)} {}
  bool may_try(steady_ms now) override { return ticket_->may_try(now); }
  bool may_verify(steady_ms now) override { return ticket_->may_verify(now); }
  bool may_create_identity(steady_ms now) override { return ticket_->may_create_identity(now); }
  void login_failed(steady_ms now) override { ticket_->login_failed(now); }
  void note_stale(const digest& password, steady_ms now) override { gate_.note_stale(password, now); }
  bool is_stale(const digest& password, steady_ms now) override { return gate_.is_stale(password, now); }
  void claim_gateway(const public_key& key) override { ticket_->claim_gateway(key); }
  void note_gateway_proof(const public_key& key, bool holds) override { ticket_->note_gateway_proof(key, holds); }
  void authenticated() override { ticket_->authenticated(); }
  std::uint64_t storm_wait_ms(const session_key& key, steady_ms now) override {
    return gate_.storm_wait_ms(key.identity, key.client_id, now);
  }

private:
  admission& gate_;
  std::unique_ptr<admission::ticket> ticket_;
};

class session_state {
public:
  static inline const char* name = "session";
  explicit session_state(caf::event_based_actor* self) : self_{self} {}
  ~session_state() {
    if (link_)
      link_->close();  // however it ends
  }

  /// False: there is no room for this connection, and it is being closed.
  bool start(session_services_ptr services, client_link_ptr link);
  caf::behavior make_behavior();

private:
  void arrived(packets_arrived& read);
  void step(session_input input);
  void advance(session_input input);
  void settle();
  void act(session_output& output);
  void arm();
  void ask_inbox_again();
  void answered(in::batch_answered what);
  void give_up_late();
  moment now() const { return {services_->clock->steady(), services_->clock->wall()}; }
  caf::actor me() const { return caf::actor_cast<caf::actor>(self_); }

  void act(out::allow& what) { link_->allow(what.state, what.packet_bytes_max); }
  void act(out::limit_output& what) { link_->limit_output(what.packet_bytes_max); }
  void act(out::send& what) {
    has_gathered_ = true;
    // A client that has left is not a slow consumer. Its link reports the end.
    if (!link_->gather(what.packet) && !link_->is_closed())
      follows_ = in::output_refused{};
  }
  void act(out::give_credit& what) { link_->done(what.credit); }
  void act(out::close_link&) { link_->close(); }
  void act(out::verify& what);
  void act(out::open_session& what);
  void act(out::renew_session& what);
  void act(out::publish_identity& what);
  void act(out::erase& what);
  void act(out::find_proof& what);
  void act(out::ask_picture&);
  void act(out::service_request& what) { requests_->dispatch(std::move(what)); }
  void act(out::submit& what);
  void act(out::attach& what);
  void act(out::follow& what);
  void act(out::ask_inbox&);
  void act(out::leave_inbox&);
  void act(out::move_cursor& what) { self_->send(services_->cursors, std::move(what.to)); }
  void act(out::report& what);
  void act(out::hand_over& what);
  void act(out::leave& what);
  void act(out::serve_gateway& what) { gateway_.emplace(self_, services_, link_, what.key); }
  void open_alone(const session_opening& opening);

  template <class Answer>
  void propose(propose_entry what, Answer answer);
  void ask_others(const session_key& key);
  void before_reading(std::function<void()> go_on);

  caf::event_based_actor* self_;
  session_services_ptr services_;
  client_link_ptr link_;
  std::shared_ptr<gateway_channel> channel_;  // link_, if a gateway's session carries it
  std::optional<gateway_session> gateway_;
  std::optional<stored_reads> reads_;
  std::unique_ptr<gate_ticket> gate_;
  std::optional<session_core> core_;
  std::optional<request_dispatcher> requests_;
  std::optional<session_share> share_;
  std::optional<permalink> following_;
  wake_flag wake_;
  caf::typed_response_promise<yielded> handing_over_;
  steady_ms wake_at_ = never;    // asked of the registry
  steady_ms timer_at_ = never;   // own timer under way
  std::optional<session_input> follows_;  // from what was just done
  struct submitted {
    steady_ms until{};
    std::uint64_t slot = 0;
    std::uint32_t attempt = 0;
  };
  bool has_gathered_ = false;               // packets that wait in the link for settle()
  bool others_asked_ = false;               // about our cursor, and not answered yet
  std::function<void()> when_answered_;
  std::deque<submitted> submitted_;  // batches not answered yet, oldest first: all wait equally long
};

bool session_state::start(session_services_ptr services, client_link_ptr link) {
  supervision::guard(self_);
  services_ = std::move(services);
  link_ = std::move(link);
  const auto source = link_->source();
  auto ticket = services_->gate->admit(source, link_->loopback(), services_->clock->steady());
  if (!ticket) {
    self_->send(services_->security, security_event_seen{std::string{signet::name(security_kind::rate_limit)}, {}, {},
                                                         "connections", source});
    link_->close();
    return false;
  }
  channel_ = std::dynamic_pointer_cast<gateway_channel>(link_);
  if (channel_) {  // its gateway has logged in, and may open thousands at once
    ticket->authenticated();
    ticket->note_gateway_proof(channel_->gateway_key, true);
  }
  reads_.emplace(*services_->disk, services_->doubted_time, services_->beside_log.get());
  gate_ = std::make_unique<gate_ticket>(*services_->gate, std::move(ticket));
  share_.emplace(services_->counts);
  core_.emplace(session_core::surroundings{context_of(*services_, *link_), *services_->random, *reads_, *gate_});
  step(in::started{});
  return true;
}

caf::behavior session_state::make_behavior() {
  return {[this](packets_arrived& read) { arrived(read); },
          [this](const packets_malformed& what) { step(in::malformed{what.reason, what.answer_as}); },
          [this](const link_lost&) { step(in::lost{}); },
          [this](const inbox_advanced&) {
            wake_.lower();
            step(in::inbox_grew{});
          },
          [this](const identity_changed&) { step(in::identity_moved{}); },
          [this](const close_asked& why) { step(in::close{why.reason}); },
          [this](yield_asked) -> caf::result<yielded> {
            handing_over_ = self_->make_response_promise<yielded>();
            auto promise = handing_over_;
            step(in::yield{});
            return promise;
          },
          [this](const staleness& what) { step(in::stale{what.stale}); },
          [this](service_reply& what) { step(std::move(what)); },
          [this](follow_atom) { ask_inbox_again(); },
          [this](tick_atom) {  // the registry's ticker
            wake_at_ = never;
            give_up_late();
            step(in::ticked{});
          },
          [this](turn_atom) {  // our own timer
            timer_at_ = never;
            give_up_late();
            step(in::ticked{});
          }};
}

void session_state::arrived(packets_arrived& read) {
  for (auto& packet : read.packets) {
    advance(in::packet_came{std::move(packet)});
    if (core_->finished())
      return settle();
  }
  advance(in::read_done{read.credit});
  settle();
}

void session_state::step(session_input input) {
  if (core_->finished())
    return;
  advance(std::move(input));
  settle();
}

// One input, its outputs in order, and what they lead to at once. Views are read inside one handler only.
void session_state::advance(session_input input) {
  std::optional<session_input> next = std::move(input);
  while (next && !core_->finished()) {
    auto outputs = core_->step(std::move(*next), now(), link_->queued());
    for (auto& one : outputs)
      act(one);
    next = std::exchange(follows_, std::nullopt);
  }
  reads_->release();
}

// Once after all inputs of a handler, so that their packets share one write and their deadlines one timer.
void session_state::settle() {
  if (std::exchange(has_gathered_, false))
    link_->send_gathered(self_->mailbox().empty());
  share_->now(submitted_.size(), core_->unacknowledged(), core_->delivered());
  if (!core_->finished())
    return arm();
  if (gateway_)
    return self_->become(gateway_->make_behavior());
  if (following_)
    self_->send(services_->fanout, leave_atom_v, *following_, me());
  self_->quit();
}

void session_state::act(session_output& output) {
  std::visit([this](auto& what) { act(what); }, output);
}

void session_state::arm() {
  const auto at = now();
  auto due = core_->next_deadline(at);
  if (!submitted_.empty())
    due = std::min(due, submitted_.front().until);
  if (due == never || due >= std::min(wake_at_, timer_at_))
    return;
  const std::uint64_t wait = due > at.steady ? value(due) - value(at.steady) : 1;
  if (wait <= own_timer_ms_max) {
    timer_at_ = due;
    self_->delayed_send(self_, milliseconds{wait}, turn_atom_v);
  } else {
    wake_at_ = due;
    self_->send(services_->registry, wake_asked{me(), due});
  }
}

template <class Answer>
void session_state::propose(propose_entry what, Answer answer) {
  self_->request(services_->replica, milliseconds{services_->settings.entry_timeout_ms}, std::move(what))
    .then([=](const entry_result& applied) { answer(entry_outcome{ec::ok, applied}); },
          [=](const caf::error& why) {
            const auto problem = from_caf(why);
            answer(entry_outcome{problem.code, {}, may_use_reserve(problem)});
          });
}

void session_state::act(out::verify& what) {
  auto place = services_->gate->queue_verification();
  if (!place) {
    follows_ = in::verified{};
    return;
  }
  // The core has a deadline for this, so CAF's clock thread need not wake for it.
  self_->request(services_->verifier, caf::infinite, verification_asked{std::move(what.task), std::move(place)})
    .then([this](verification_done& done) { step(in::verified{std::move(done.found)}); },
          [this](const caf::error&) { step(in::verified{}); });
}

void session_state::act(out::open_session& what) {
  ask_others(what.opening.key);  // they answer while the opening is committed
  const auto gateway = channel_ ? caf::actor_cast<caf::actor>(channel_->gateway) : caf::actor{};
  reads_->release();
  if (!gateway || !what.opening.identity.empty() || value(what.opening.token.issued) != 0 ||
      storage::find_level(services_->disk->read()) < storage::level_of_gateway_state)
    return open_alone(what.opening);
  self_->request(gateway, caf::infinite, login_asked{what.opening})
    .then([this, opening = what.opening](const entry_result& applied) {
            applied.code == ec::ok ? step(in::opening_answered{{ec::ok, applied}}) : open_alone(opening);
          },
          [this, opening = what.opening](const caf::error& why) {
            const auto problem = from_caf(why);
            may_use_reserve(problem) ? open_alone(opening) : step(in::opening_answered{{problem.code, {}}});
          });
}

void session_state::open_alone(const session_opening& opening) {
  // Who is known may log in while the disk is nearly full: reading and acknowledging go on then. Newcomers wait.
  const bool known = opening.identity.empty();
  propose({share(session_opened_entry(opening)), known}, [this, known, opening](entry_outcome outcome) {
    if (known && outcome.no_room)
      outcome = {ec::ok, services_->beside_log->open(opening, now().wall)};
    step(in::opening_answered{std::move(outcome)});
  });
}

void session_state::act(out::renew_session& what) {
  if (is_unwritten(what.renewal.epoch)) {
    follows_ = in::close{close_reason::session_expired};
    return;
  }
  // A token is good for one renewal; without one, renewing twice is renewing once.
  propose({share(session_renewed_entry(what.renewal)), true, what.renewal.token.nonce.is_zero()},
          [this](entry_outcome outcome) { step(in::renewal_answered{std::move(outcome)}); });
}

void session_state::act(out::publish_identity& what) {
  const auto entry = share(identity_entry(what.version));
  const auto answered = [this, slot = what.slot](entry_outcome outcome) { step(in::identity_answered{slot, std::move(outcome)}); };
  propose({entry, false, true}, [this, entry, answered, own = what.own](entry_outcome outcome) {
    if (own && outcome.no_room && services_->beside_log->may_revoke(core_->key().identity))
      return propose({entry, true, true}, answered);
    answered(std::move(outcome));
  });
}

void session_state::act(out::erase& what) {
  const auto erase = [this, entry = share(retention_entry(what.wish)), slot = what.slot, wish = what.wish] {
    propose({entry, true, true}, [this, slot, wish](const entry_outcome& outcome) {
      const auto& [problem, applied, no_room] = outcome;
      const auto code = problem != ec::ok ? problem : applied.code;
      const bool was_unseen = code == ec::ok && is_provably_unseen(services_->disk->read(), wish);
      step(in::erasure_answered{slot, code, was_unseen});
    });
  };
  if (what.wish.what != retention_command::kind::message)
    return erase();
  // An unsend must not overtake an acknowledgement that some node has confirmed but not yet written.
  const auto ask_other_nodes = [this, erase] {
    self_->request(services_->replica, cursor_timeout, all_cursors)
      .then([=](caf::unit_t) { erase(); }, [=](const caf::error&) { erase(); });
  };
  self_->request(services_->cursors, cursor_timeout, all_cursors)
    .then([=](caf::unit_t) { ask_other_nodes(); }, [=](const caf::error&) { ask_other_nodes(); });
}

void session_state::act(out::find_proof& what) {
  const auto patience_ms = services_->settings.entry_timeout_ms;
  const auto answered = [this, slot = what.slot, asked = what.asked](std::expected<std::string, proof_problem> proof) {
    step(in::proof_answered{slot, asked, std::move(proof)});
  };
  self_->request(services_->prover(), milliseconds{patience_ms},
                 proof_asked{core_->key().identity, what.asked, now().steady + patience_ms})
    .then([=](proof_found& found) { answered(std::move(found.proof)); },
          [=](const caf::error&) { answered(std::unexpected(proof_problem::overloaded)); });
}

void session_state::act(out::ask_picture&) {
  self_->request(services_->reporter(), milliseconds{services_->settings.picture_timeout_ms}, picture_asked{})
    .then([this](node_picture& now) { step(in::picture_came{std::move(now)}); },
          [this](const caf::error&) { step(in::picture_came{}); });
}

void session_state::act(out::submit& what) {
  const auto slot = what.slot;
  const auto attempt = what.attempt;
  if (channel_)
    what.batch.fence = channel_->fence();
  submitted_.push_back({now().steady + services_->settings.batch_timeout_ms, slot, attempt});
  // No timeout of CAF's: each would wake its clock thread. What is not answered in time is given up by give_up_late().
  self_->request(services_->senders, caf::infinite, std::move(what.batch))
    .then([=, this](const batch_answer& answer) { answered({slot, attempt, ec::ok, answer}); },
          [=, this](const caf::error& why) {
            const auto problem = from_caf(why);
            answered({slot, attempt, problem.code, {}, may_have_been_written(problem)});
          });
}

void session_state::answered(in::batch_answered what) {
  const auto found = std::find_if(submitted_.begin(), submitted_.end(), [&](const submitted& one) {
    return one.slot == what.slot && one.attempt == what.attempt;
  });
  if (found == submitted_.end())
    return;  // given up already; the batch has been, or will be, sent again
  submitted_.erase(found);
  step(std::move(what));
}

void session_state::give_up_late() {
  while (!submitted_.empty() && submitted_.front().until <= now().steady) {
    const auto late = submitted_.front();
    submitted_.pop_front();
    step(in::batch_answered{late.slot, late.attempt, ec::unknown_outcome, {}});
  }
}

/// To write what this device has acknowledged at other nodes, before its cursor is read.
void session_state::ask_others(const session_key& key) {
  others_asked_ = true;
  const auto answered = [this] {
    others_asked_ = false;
    if (const auto next = std::exchange(when_answered_, nullptr))
      next();
  };
  self_->request(services_->replica, cursor_timeout, cursor_asked{key.identity, key.device})
    .then([=](caf::unit_t) { answered(); }, [=](const caf::error&) { answered(); });
}

/// What it has acknowledged on another connection of this node has to be written, too; and all of it applied.
void session_state::before_reading(std::function<void()> go_on) {
  const auto next = [this, go_on = std::move(go_on)] {
    if (others_asked_)
      when_answered_ = go_on;
    else
      go_on();
  };
  const auto& key = core_->key();
  self_->request(services_->cursors, milliseconds{services_->settings.entry_timeout_ms}, cursor_asked{key.identity, key.device})
    .then([=](caf::unit_t) { next(); }, [=](const caf::error&) { next(); });
}

void session_state::act(out::attach& what) {
  // Longer than the old connection may take to stop.
  self_->request(services_->registry, milliseconds{services_->settings.entry_timeout_ms},
                 attach_asked{what.key, what.epoch, what.replaced_epoch, what.clean_start, me()})
    .then([=, this](const attach_answered& answer) {
            if (!answer.accepted)
              return step(in::attached{});
            before_reading([=, this] { step(in::attached{true, answer.state}); });
          },
          [=, this](const caf::error&) { step(in::attached{}); });
}

void session_state::act(out::follow& what) {
  following_ = what.who;
  requests_.emplace(self_, *services_, core_->key());
  self_->send(services_->fanout, follow_atom_v, what.who, me(), wake_);
}

void session_state::act(out::ask_inbox&) {
  // Longer than the entry may take that the registry may have to write.
  self_->request(services_->registry, milliseconds{2 * services_->settings.entry_timeout_ms},
                 inbox_asked{core_->key(), core_->epoch(), me()})
    .then(
      [=, this](const inbox_granted& answer) {
        if (answer.later)
          return self_->delayed_send(self_, ask_again_after, follow_atom_v);
        if (!answer.yours)
          return step(in::inbox_answered{});
        ask_others(core_->key());
        before_reading([this] { step(in::inbox_answered{true}); });
      },
      [=, this](const caf::error&) { self_->delayed_send(self_, ask_again_after, follow_atom_v); });
}

void session_state::ask_inbox_again() {
  if (core_->waits_for_inbox()) {
    out::ask_inbox again;
    act(again);
  }
}

void session_state::act(out::leave_inbox&) {
  const auto& key = core_->key();
  self_->send(services_->registry, inbox_left{key.identity, key.device, core_->epoch()});
}

void session_state::act(out::report& what) {
  self_->send(services_->security,
              security_event_seen{std::string{signet::name(what.kind)}, std::move(what.subject), std::move(what.object),
                                  std::string{what.detail}, link_->source()});
}

void session_state::act(out::hand_over& what) {
  if (handing_over_.pending())
    handing_over_.deliver(yielded{std::move(what.state)});
}

void session_state::act(out::leave& what) {
  self_->send(services_->registry, session_left{core_->key(), core_->epoch(), std::string{what.reason}, what.park_s,
                                                std::move(what.state), {}});
}

caf::behavior session(caf::stateful_actor<session_state>* self, session_services_ptr services, client_link_ptr link) {
  if (!self->state.start(std::move(services), std::move(link)))
    self->quit();
  return self->state.make_behavior();
}

} // namespace

caf::actor spawn_session(caf::actor_system& system, session_services_ptr services, client_link_ptr link) {
  return system.spawn(session, std::move(services), std::move(link));
}

} // namespace signet
