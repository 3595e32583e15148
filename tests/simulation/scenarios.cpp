#include "storage/retention/erasure.hpp"
#include "storage/retention/steps.hpp"
#include "tests/simulation/campaign.hpp"
#include "tests/simulation/chance.hpp"
#include "tests/support/snapshot_digest.hpp"
#include "tests/support/test_sealer.hpp"

namespace signet::simulation {

namespace {

/// A cluster without chance faults: nothing happens that a scenario does not do.
schedule calm(std::size_t nodes, std::uint32_t in_flight) {
  schedule out;
  out.frame.seed = 8;
  out.frame.nodes = out.frame.founders = nodes;
  out.frame.faults_end = 60'000 * ms;
  out.frame.in_flight_entries_max = in_flight;
  out.frame.start_tail_entries = in_flight + 64;
  return out;
}

class stage {
public:
  stage(const schedule& what, const std::filesystem::path& scratch, const trace_sink& trace)
    : on{what, scratch, trace}, nodes_{what.frame.nodes} {
    for (std::size_t i = 0; i < nodes_; ++i)
      on.start_node(i);
  }
  /// Lets time pass until it is so; steps are shorter than any frame travels.
  template <class Condition>
  void until(const char* what, Condition&& so) {
    on.say(std::string{"-- until "} + what);
    for (auto end = on.now() + 20'000 * ms; !so();) {
      if (on.now() >= end)
        throw finding(std::string{"the scenario does not get to: "} + what);
      on.run_until(on.now() + 50);
    }
  }
  /// Only frames between `centre` and each of `others` pass.
  void star(std::size_t centre, std::vector<std::size_t> others) {
    on.say("-- only n" + std::to_string(centre) + " is reached, by " + std::to_string(others.size()) + " nodes");
    for (std::size_t i = 0; i < nodes_; ++i)
      for (std::size_t j = 0; j < nodes_; ++j) {
        auto among = [&](std::size_t k) { return std::find(others.begin(), others.end(), k) != others.end(); };
        passes(i, j, (i == centre && among(j)) || (j == centre && among(i)));
      }
  }
  void passes(std::size_t from, std::size_t to, bool pass) {
    auto& now = cut_[{from, to}];
    if (now == pass) {
      on.cut(from, to, pass ? -1 : 1);
      now = !pass;
    }
  }
  shown of(std::size_t node) const { return on.software(node).show(); }
  log_index last(std::size_t node) const { return storage::event_log::find_head(on.store(node).read()).index; }
  bool leads(std::size_t node) const { return on.up(node) && of(node).role == raft::role::leader; }

  world on;

private:
  std::size_t nodes_;
  std::map<std::pair<std::size_t, std::size_t>, bool> cut_;  ///< true: cut
};

bytes some_entry(const std::string& text) {
  security_event what;
  what.what.kind = "login_failed";
  what.what.detail = text;
  return security_events_entry({&what, 1});
}

/// A follower does not hear that its proposal is committed, and repeats it to a new leader that is short of disk space.
void repeated_proposal(const std::filesystem::path& scratch, const trace_sink& trace) {
  stage s{calm(3, 64), scratch, trace};
  auto& on = s.on;
  s.until("all nodes follow a leader", [&] {
    const auto found = on.find_leader();
    return found && s.of(0).applied == s.last(*found) && s.of(1).applied == s.last(*found) && s.of(2).applied == s.last(*found);
  });
  const auto leader = *on.find_leader(), proposer = (leader + 1) % 3;
  const auto before = s.last(leader);
  std::optional<result<entry_result>> answer;
  s.passes(leader, proposer, false);
  on.ask(proposer, {some_entry("repeated"), false, true}, [&](std::size_t, result<entry_result> said) { answer = std::move(said); });
  s.until("the entry is committed", [&] { return s.of(leader).committed > before; });
  on.crash_node(leader);
  for (const auto survivor : {proposer, (leader + 2) % 3})
    on.do_deed({on.now(), 0, deed::disk_full, survivor, 0, 1});
  s.until("the proposer has an answer", [&] { return answer.has_value(); });
  if (!*answer && answer->error().code != ec::unknown_outcome)
    throw finding("an entry that is committed is reported as refused: " + render(answer->error()));
}

/// Raft, figure 8: an entry of an earlier term stands on a majority and is no more committed for it.
void figure_8(const std::filesystem::path& scratch, const trace_sink& trace) {
  stage s{calm(5, 1), scratch, trace};
  auto& on = s.on;
  bool answered = false;

  s.star(0, {1, 2, 3, 4});
  s.until("n0 leads and everybody has all it has", [&] {
    if (!s.leads(0) || !on.software(0).leads_surely())
      return false;
    for (std::size_t i = 1; i < 5; ++i)
      if (s.last(i) != s.last(0) || s.of(i).committed != s.of(0).committed)
        return false;
    return s.of(0).applied == s.last(0);
  });
  auto common = s.last(0);

  // (a) One entry reaches n1 alone.
  s.star(0, {1});
  on.ask(0, {some_entry("figure 8")}, [&](std::size_t, result<entry_result> said) { answered = said.has_value(); });
  s.until("n1 has the entry", [&] { return s.last(1) > common; });
  auto disputed = next(common);
  on.crash_node(0);

  // (b) n4 is elected by n2 and n3, and stops before anybody has what it appends.
  s.star(4, {2, 3});
  auto elected_by = [&](std::size_t voter) { return s.of(voter).voted_for == s.of(4).id && s.of(voter).term > term{1}; };
  auto before = s.of(4).term;
  s.until("n2 and n3 vote for n4", [&] { return s.of(4).term > before && elected_by(2) && elected_by(3) &&
                                                s.of(2).term == s.of(4).term && s.of(3).term == s.of(4).term; });
  s.passes(4, 2, false);
  s.passes(4, 3, false);
  s.until("n4 leads", [&] { return s.leads(4) && s.last(4) == disputed; });
  on.crash_node(4);

  // (c) n0 is back, is elected by n1 and n2, and hands n2 the old entry but nothing of its new term.
  on.start_node(0);
  s.star(0, {1, 2});
  s.until("n2 has the entry of the old term", [&] { return s.last(2) == disputed; });
  s.passes(0, 2, false);
  on.run_until(on.now() + 20 * ms);  // n0 is told
  on.crash_node(0);

  // (d) n4 is back, is elected by n2 and n3, and its entry takes that place.
  on.start_node(4);
  s.star(4, {2, 3});
  s.until("n4 leads for sure", [&] { return s.leads(4) && on.software(4).leads_surely(); });
  if (answered)
    throw finding("an entry was acknowledged that another one has replaced");
  on.start_node(0);
  on.heal_and_settle();
}

/// Every frame arrives twice. What is proposed once through a follower must stand once.
void doubled_frames(const std::filesystem::path& scratch, const trace_sink& trace) {
  stage s{calm(3, 64), scratch, trace};
  auto& on = s.on;
  on.do_deed({0, 0, deed::doubling, 0, 0, 1'000});
  s.until("somebody leads", [&] { return on.find_leader().has_value(); });
  std::size_t answered = 0;
  for (std::size_t i = 0; i < 12; ++i) {
    auto entry = some_entry("once " + std::to_string(i));
    on.judge().expect_times(entry, 1, 1);
    on.ask(i % 3, {entry}, [&](std::size_t, result<entry_result> said) { answered += said.has_value(); });
  }
  s.until("all are answered", [&] { return answered == 12; });
  on.heal_and_settle();
}

/// A disk is put back to what it was half a second before, under load: its node is told so by the others within a second
/// of its start, stops, and comes back by recovery; nothing that was acknowledged is lost.
void rolled_back_disk(const std::filesystem::path& scratch, const trace_sink& trace) {
  for (std::uint64_t seed = 1; seed <= 12; ++seed) {
    auto what = calm(3, 64);
    what.frame.seed = seed;
    stage s{what, scratch, trace};
    auto& on = s.on;
    s.until("somebody leads", [&] { return on.find_leader().has_value(); });
    for (std::size_t i = 0; i < 4; ++i)
      on.add_client(i);
    on.run_until(on.now() + (300 + seed * 20) * ms);
    // The leader in a third of all cases.
    auto victim = (*on.find_leader() + seed) % 3;
    on.keep_disk(victim);
    on.run_until(on.now() + 500 * ms);
    on.roll_back(victim);
    on.run_until(on.now() + 1'000 * ms);
    if (!on.fenced(victim))
      throw finding("seed " + std::to_string(seed) + ": a node whose disk was put back goes on");
    on.recover(victim);
    on.heal_and_settle();
  }
}

/// The same, and the others start anew meanwhile: they remind it of what they have written down.
void rolled_back_disk_after_restarts(const std::filesystem::path& scratch, const trace_sink& trace) {
  for (std::uint64_t seed = 1; seed <= 6; ++seed) {
    auto what = calm(3, 64);
    what.frame.seed = 100 + seed;
    stage s{what, scratch, trace};
    auto& on = s.on;
    s.until("somebody leads", [&] { return on.find_leader().has_value(); });
    for (std::size_t i = 0; i < 4; ++i)
      on.add_client(i);
    on.run_until(on.now() + 300 * ms);
    auto victim = (*on.find_leader() + seed) % 3;
    on.keep_disk(victim);
    on.run_until(on.now() + 500 * ms);
    on.roll_back(victim);
    for (std::size_t other = 0; other < 3; ++other)
      if (other != victim) {
        on.crash_node(other);
        on.at(on.now() + 5 * ms, [&on, other] { on.start_node(other); });
      }
    on.run_until(on.now() + 2'000 * ms);
    if (!on.fenced(victim))
      throw finding("seed " + std::to_string(seed) + ": a node whose disk was put back goes on, and nobody remembers what it promised");
    on.recover(victim);
    on.heal_and_settle();
  }
}

/// One member says another checkpoint than its own, and the other one is not heard: who lags behind believes neither, checks
/// everything by itself, and goes on.
void lying_member(const std::filesystem::path& scratch, const trace_sink& trace) {
  stage s{calm(3, 64), scratch, trace};
  auto& on = s.on;
  s.until("somebody leads", [&] { return on.find_leader().has_value(); });
  const auto liar = *on.find_leader(), late = (liar + 1) % 3;
  on.somebody_lies = true;
  on.tamper = [=](std::size_t from, wire_frame& frame) {
    auto decoded = peer::decode_frame(frame);
    auto* said = std::get_if<peer::checkpoint>(&decoded->body);
    if (said == nullptr || from == late)
      return true;
    said->chain.raw[0] ^= 1;
    frame = peer::encode(*decoded);
    return from == liar;
  };
  for (std::size_t i = 0; i < 4; ++i)
    on.add_client(i);
  on.crash_node(late);
  on.run_until(on.now() + 1'000 * ms);
  on.start_node(late);
  on.run_until(on.now() + 1'000 * ms);
  on.tamper = nullptr;
  on.heal_and_settle();
}

/// n0 takes n1 out, and nobody hears of it. Then n3 leads with the votes of all others, and is to take n2 out before it has committed
/// anything: if it did, n0 and n2 could go on by themselves, and so could n1 and n3.
void two_changes(const std::filesystem::path& scratch, const trace_sink& trace) {
  using kind = member_order::kind;
  auto what = calm(4, 1);
  stage s{what, scratch, trace};
  auto& on = s.on;
  s.star(0, {1, 2, 3});
  s.until("n0 leads and everybody has all it has", [&] {
    for (std::size_t i = 1; i < 4; ++i)
      if (!s.leads(0) || !on.software(0).leads_surely() || s.last(i) != s.last(0) || s.of(i).committed != s.of(0).committed)
        return false;
    return s.of(0).applied == s.last(0);
  });
  // The order must be committed before n0 makes the change, so only the change itself is lost.
  bool has_sent_change = false;
  on.tamper = [&](std::size_t, wire_frame& frame) {
    const auto decoded = peer::decode_frame(frame);
    const auto* said = std::get_if<peer::consensus>(&decoded->body);
    const auto* append = said ? std::get_if<raft::append_entries>(&said->message) : nullptr;
    const bool is_change = append && std::ranges::count(append->entries, raft::entry_type::change, &raft::entry::type) > 0;
    has_sent_change = has_sent_change || is_change;
    return !is_change;
  };
  on.tell(0, {kind::remove, "n1", false});
  s.until("n0 alone has appended it", [&] {
    return has_sent_change && s.last(0) > s.last(1) && s.last(1) == s.last(2) && s.last(2) == s.last(3);
  });
  on.crash_node(0);
  on.tamper = nullptr;

  s.star(3, {1, 2});
  s.until("n3 leads", [&] { return s.leads(3); });
  s.passes(3, 2, false);
  on.tell(3, {kind::remove, "n2", false});
  on.run_until(on.now() + 300 * ms);
  on.crash_node(3);
  on.crash_node(1);

  on.start_node(0);
  s.star(0, {2});
  s.until("n0 leads again", [&] { return s.leads(0); });
  on.run_until(on.now() + 500 * ms);
}

/// Whoever leads seals the log, under load, while the leader dies and another node loses its disk. Every node computes each root again:
/// there is one for each size, and it is that of the log.
void sealed_log(const std::filesystem::path& scratch, const trace_sink& trace) {
  stage s{calm(3, 64), scratch, trace};
  auto& on = s.on;
  chance random{0x5ea1};
  const testing::test_sealer sealer{random};
  s.until("somebody leads", [&] { return on.find_leader().has_value(); });
  for (std::size_t i = 0; i < 4; ++i)
    on.add_client(i);
  std::size_t taken = 0;
  for (int round = 0; round < 40; ++round) {
    on.run_until(on.now() + 100 * ms);
    const auto leader = on.find_leader();
    if (!leader)
      continue;
    const auto log = storage::read_sealing(on.store(*leader).read(), sealer.key.public_half());
    if (!log.cluster.is_zero() && !log.key_stands)
      on.ask(*leader, {sealer.name(log.cluster)}, [](std::size_t, const result<entry_result>&) {});
    else if (log.waits_since)
      on.ask(*leader, {tree_head_entry(sealer.head(on.store(*leader)))},
             [&](std::size_t, const result<entry_result>& said) { taken += said && said->code == ec::ok; });
    if (round == 12) {
      on.crash_node(*leader);
      on.at(on.now() + 500 * ms, [&on, node = *leader] { on.start_node(node); });
    }
    if (round == 25)
      on.recover((*leader + 1) % 3);
  }
  on.heal_and_settle();
  if (taken < 20)
    throw finding("only " + std::to_string(taken) + " tree heads were taken");
  const auto newest = storage::find_tree_head(on.store(0).read());
  for (std::size_t node = 0; node < 3; ++node)
    if (storage::find_tree_head(on.store(node).read()) != newest || storage::root_to_sign(on.store(node), newest->size) != newest->root)
      throw finding("node " + std::to_string(node) + " has another tree");
}

/// One node is away, one disk is put back to before it, the leader changes in the middle, and the message is sent again.
void erased_person(const std::filesystem::path& scratch, const trace_sink& trace) {
  stage play{calm(5, 64), scratch, trace};
  auto& on = play.on;
  const auto done = [&](const bytes& entry) {
    bool answered = false;
    on.insist({entry, false, true}, 0, [&](std::size_t, const entry_result&) { answered = true; });
    play.until("an answer", [&] { return answered; });
  };
  const auto &he = cast::get().who(0), &she = cast::get().who(cast::silent);
  on.run_until(3'000 * ms);
  done(he.identity_entry);
  done(she.identity_entry);
  message_draft draft;
  draft.cluster = the_cluster;
  draft.author = he.id();
  draft.recipient = she.id();
  draft.body = to_bytes(as_bytes("to be forgotten"));
  bytes said;
  for (lane_tail tail; value(tail.n) < 20; done(said))
    said = batch_entry(make_batch(he.sign, std::array{*make_message(draft, tail)})->serialised);
  const auto leader = *on.find_leader(), away = (leader + 1) % 5, put_back = (leader + 2) % 5;
  on.keep_disk(put_back);
  on.crash_node(away);
  done(retention_entry({.what = retention_command::kind::person, .node = "n0", .who = he.id()}));
  for (int step = 0; step < 20; ++step) {
    done(retention_entry({.what = retention_command::kind::step, .place = storage::small_step_budget}));
    if (step == 2)
      on.crash_node(leader);
  }
  done(said);
  on.start_node(leader);
  on.start_node(away);
  on.run_until(on.now() + 2'000 * ms);
  on.roll_back(put_back);
  play.until("it is fenced", [&] { return on.fenced(put_back); });
  on.recover(put_back);
  on.heal_and_settle();
  on.run_until(on.now() + 3'000 * ms);
  for (std::size_t node = 0; node < 5; ++node) {
    bool found = on.store(node).has_ended_keys();
    on.store(node).read().scan(storage::table::log::ref, {}, [&](const storage::row& each) {
      return !(found = found || as_text(each.value).find("forgotten") != std::string_view::npos);
    });
    if (found)
      throw finding(node_name(node) + " still has what was erased");
  }
}

/// Three nodes under load whose snapshot has moved.
class pruning_stage : public stage {
public:
  pruning_stage(const std::filesystem::path& scratch, const trace_sink& trace) : stage{pruning(), scratch, trace} {
    for (std::size_t i = 0; i < 3; ++i)
      on.add_client(i);
    on.let_go_until(60'000 * ms);
    moves();
    leader = *on.find_leader();
    one = (leader + 1) % 3;
    other = (leader + 2) % 3;
  }
  log_index base_snapshot(std::size_t node) const { return storage::read_snapshot_mark(on.store(node).read()).index; }
  void wait(micros time) { on.run_until(on.now() + time); }
  /// Beyond all that is committed now, on every node.
  void moves() {
    until("the beginning moves", [&, from = on.judge().committed()] {
      wait(20 * ms);
      return std::ranges::all_of(std::array{0U, 1U, 2U}, [&](std::size_t node) { return on.up(node) && base_snapshot(node) > from; });
    });
  }
  void lose_disk(std::size_t node) {
    on.recover(node);
    until("it is blank", [&] { return on.up(node) && on.software(node).joining(); });
  }
  void change_frames(const std::function<void(std::size_t, peer::body&)>& change) {
    on.somebody_lies = true;
    on.tamper = [change](std::size_t from, wire_frame& raw) {
      auto frame = peer::decode_frame(raw).value();
      change(from, frame.body);
      raw = peer::encode(frame);
      return true;
    };
  }

  std::size_t leader = 0, one = 0, other = 0;

private:
  static schedule pruning() {
    auto out = calm(3, 64);
    out.frame.seed = 14;
    return out;
  }
};

void absent_member(const std::filesystem::path& scratch, const trace_sink& trace) {
  pruning_stage play{scratch, trace};
  const auto reached = play.of(play.one).applied;
  play.on.crash_node(play.one);
  // An address that stands at the cut, and is gone when the member comes by.
  play.on.insist({security_events_entry(std::array{security_event{{"login_failed", {}, {}, {}, "192.0.2.1"}, 1}}), true, true}, play.leader, [](auto&&...) {});
  play.wait(4'000 * ms);
  const auto holders = play.on.software(play.leader).cluster().holders;
  if (play.base_snapshot(play.leader) > reached || holders.size() != 1 || holders.front().node != node_name(play.one))
    throw finding("the beginning does not wait for the member that is away, by name");
  play.on.start_node(play.one);
  play.until("it moves on", [&, stood = play.base_snapshot(play.leader)] { return play.base_snapshot(play.one) > stood; });
  play.on.judge().check_views(play.on.store(play.one));
  play.moves();
  play.on.heal_and_settle();
}

void disk_from_before_the_beginning(const std::filesystem::path& scratch, const trace_sink& trace) {
  pruning_stage play{scratch, trace};
  play.on.keep_disk(play.one);
  play.wait(4'000 * ms);
  play.moves();
  play.on.roll_back(play.one);
  play.until("it is fenced", [&] { return play.on.fenced(play.one); });
  play.lose_disk(play.one);
  play.moves();
  play.on.heal_and_settle();
}

/// The new node dies in the middle and goes on; then the leader does.
void broken_arrival(const std::filesystem::path& scratch, const trace_sink& trace) {
  pruning_stage play{scratch, trace};
  int pieces = 0, first_chunks = 0;
  play.wait(3'000 * ms);
  play.change_frames([&](std::size_t, peer::body& what) {
    if (const auto* asked = std::get_if<peer::chunk_requested>(&what)) {
      ++pieces;
      first_chunks += asked->from.empty();
    }
  });
  play.lose_disk(play.one);
  for (const auto victim : {play.one, play.leader}) {
    play.until("pieces come", [&, before = pieces] { return pieces > before + 1; });
    play.on.crash_node(victim);
    play.on.start_node(victim);
  }
  play.moves();
  if (first_chunks != 1)
    throw finding("the new node has begun " + std::to_string(first_chunks) + " times");
  play.on.heal_and_settle();
}

void wrong_row(const std::filesystem::path& scratch, const trace_sink& trace) {
  pruning_stage play{scratch, trace};
  int changed = 0;
  play.change_frames([&](std::size_t from, peer::body& what) {
    if (auto* given = std::get_if<peer::chunk_sent>(&what); given && from == play.other)
      storage::each_chunk_row(given->rows, [&](const storage::chunk_row& one) {
        if (one.where.slot != storage::table::links::ref.slot)
          return true;
        given->rows[static_cast<std::size_t>(one.what.value.data() - given->rows.data())] ^= 1;
        return ++changed == 0;
      });
  });
  play.lose_disk(play.one);
  play.until("it is a member", [&] { return !play.on.software(play.one).joining(); });
  if (changed == 0 || !testing::holds_its_snapshot(play.on.store(play.one).read()))
    throw finding("a new node has taken a wrong row, or none was sent");
  play.on.heal_and_settle();
}

void snapshot_of_one(const std::filesystem::path& scratch, const trace_sink& trace) {
  pruning_stage play{scratch, trace};
  play.change_frames([&](std::size_t from, peer::body& what) {
    if (auto* told = std::get_if<peer::vitals>(&what); told && from == play.other)
      told->base_snapshot.rows.raw[0] ^= 1;
  });
  play.lose_disk(play.one);
  play.wait(4'000 * ms);
  if (!play.on.software(play.one).joining())
    throw finding("a new node has taken the beginning that the leader alone tells");
  play.on.tamper = nullptr;
  play.on.heal_and_settle();
}

/// So a disk that was put back would answer a leader who has never met it.
void asked_for_what_is_gone(const std::filesystem::path& scratch, const trace_sink& trace) {
  pruning_stage play{scratch, trace};
  play.wait(1'000 * ms);
  play.lose_disk(play.one);
  int refusals = 0;
  play.change_frames([&](std::size_t from, peer::body& what) {
    auto* said = from == play.one ? std::get_if<peer::consensus>(&what) : nullptr;
    if (auto* result = said ? std::get_if<raft::append_entries_result>(&said->message) : nullptr; result && value(result->rejected) != 0 && ++refusals < 3)
      result->last_index = log_index{1};
  });
  play.moves();
  play.on.heal_and_settle();
}

void resent_behind_the_beginning(const std::filesystem::path& scratch, const trace_sink& trace) {
  pruning_stage play{scratch, trace};
  play.wait(4'000 * ms);
  std::optional<entry_result> answer;
  play.on.insist({batch_entry(cast::get().batch(0, cast::bot, 1, 1).serialised), false, true}, 0, [&](std::size_t, const entry_result& said) { answer = said; });
  play.until("an answer", [&] { return answer.has_value(); });
  if (answer->outcomes.at(0).code != outcome_code::fork)
    throw finding("a pruned message that is sent again without proof is " + std::string{name(answer->outcomes.at(0).code)} + " at " + to_string(answer->outcomes.at(0).index));
  play.on.heal_and_settle();
}

} // namespace

const std::vector<scenario>& all_scenarios() {
  static const std::vector<scenario> all{
    {"figure_8", "an entry of an earlier term on a majority is not committed by counting", figure_8},
    {"doubled_frames", "what is proposed once stands once, though every frame arrives twice", doubled_frames},
    {"repeated_proposal", "what may be in the log is never reported as refused", repeated_proposal},
    {"sealed_log", "one root for each size of the log, on every node", sealed_log},
    {"rolled_back_disk", "a node whose disk was put back is fenced, and nothing is lost", rolled_back_disk},
    {"rolled_back_disk_after_restarts", "also if the others start anew meanwhile", rolled_back_disk_after_restarts},
    {"erased_person", "nothing of a person comes back, from whatever node", erased_person},
    {"absent_member", "the beginning waits for a member that is away, and names it", absent_member},
    {"disk_from_before_the_beginning", "such a node is fenced, and comes back with the beginning", disk_from_before_the_beginning},
    {"broken_arrival", "a new node goes on where it was, also under another leader", broken_arrival},
    {"wrong_row", "one row is wrong on the way: the new node takes all from another", wrong_row},
    {"beginning_of_one", "a beginning counts when a majority tells it", snapshot_of_one},
    {"asked_for_what_is_gone", "the leader lives on, and ships from the beginning", asked_for_what_is_gone},
    {"resent_behind_the_beginning", "a pruned number alone proves no duplicate", resent_behind_the_beginning},
    {"lying_member", "what one member says of the log is believed by nobody", lying_member},
    {"two_changes", "who has just been elected changes no members", two_changes},
  };
  return all;
}

} // namespace signet::simulation
