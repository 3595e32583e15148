// The replica's turn over the real apply, as a cluster of one: people publish themselves, write to one another, open
// sessions, move cursors; some batches have gaps or come twice; a bot answers, remembers, sets timers, fails and gives up.
// As the store "forgetting", contents also expire and are erased, and no key of a row that went may outlive a restart.
// As "folding", records are pruned and deleted as well, the store is compacted while it works, and a blank one takes its beginning.
//
// It says E (promises.hpp). A restart must show every such record, an unbroken chain, and views that are those of the log up
// to the applied index: all replicated rows are computed again from the log and compared one by one.

#include "messages/entries/entries.hpp"
#include "messages/util/hooks.hpp"
#include "storage/snapshot/install.hpp"
#include "storage/retention/erasure.hpp"
#include "storage/retention/steps.hpp"
#include "storage/log/event_log.hpp"
#include "storage/verification/verify.hpp"
#include "storage/views/read.hpp"
#include "tests/support/bot_turns.hpp"
#include "tests/support/living_keys.hpp"
#include "tests/support/snapshot_digest.hpp"
#include "tests/support/test_sealer.hpp"
#include "tests/system/crash/promises.hpp"
#include "tests/system/crash/replica_parts.hpp"

#include <map>
#include <random>

namespace signet::crash {
namespace {

using namespace storage;
namespace fs = std::filesystem;

/// A store that is open and leads.
class open_replica {
public:
  explicit open_replica(const fs::path& directory) {
    store_ = open_or_found(directory, {{raft::server_id{1}, "one", raft::member_role::voter}}, now_, wall_);
    for (int n = 0; n < 100 && !(store_->consensus().leads_surely() && !store_->work_queued() && is_founded()); ++n)
      turn();
    if (!is_founded())
      throw broken_promise("a cluster of one does not get to work");
  }

  turn_result turn() {
    now_ = steady_ms{value(now_) + 50};
    wall_ = wall_ms{value(wall_) + 50};
    return store_->turn(now_, wall_);
  }
  replica_store& operator*() { return *store_; }
  replica_store* operator->() { return store_.get(); }
  wall_ms wall() const { return wall_; }

private:
  /// With the bug ACK_EARLY nobody can see it yet.
  bool is_founded() { return SIGNET_BUG("ACK_EARLY") || find_cluster(store_->store().read()).has_value(); }

  steady_ms now_{1};
  wall_ms wall_{1'700'000'000'000};
  std::unique_ptr<replica_store> store_;
};

class workload {
public:
  workload(open_replica& store, std::uint64_t seed, const acknowledge& say, bool lets_go) : store_{store}, random_{seed}, say_{say}, lets_go_{lets_go} {
    for (std::uint8_t n = 0; n < 4; ++n)
      people_.push_back(person::number(n));
    propose(bot_deployed_entry(testing::deployment_of(people_[3].version, "echo")));
    propose(bot_started_entry(people_[3].id()));
    for (auto& each : people_)
      propose(identity_entry(each.version.serialised()));
    finish_turn();
  }

  void step() {
    tails_.clear();
    const auto count = 1 + random_() % 6;
    for (std::uint64_t n = 0; n < count; ++n)
      propose_something();
    if (lets_go_)
      let_go();
    finish_turn();
  }

  /// What sealer and replicator do; it goes into the next step.
  void seal_and_agree() {
    const auto log = read_sealing(store_->store().read(), sealer_.key.public_half());
    propose(log.key_stands ? tree_head_entry(sealer_.head(store_->store())) : sealer_.name(log.cluster));
    if (const auto& at = store_->base_snapshot(); value(at.cut) != 0 && at.digested.index == at.cut)
      propose(retention_entry({.what = retention_command::kind::base_snapshot, .mark = at.digested}));
  }

private:
  std::size_t pick(std::size_t below) { return random_() % below; }

  void propose(bytes entry) { must(store_->propose(entry), "is not accepted"); ++asked_; }

  void propose_something() {
    const auto dice = pick(100);
    auto& who = people_[pick(people_.size())];
    auto txn = std::optional{store_->store().read()};
    if (dice < 55) {
      txn.reset();
      propose(batch_entry(batch_of(who)));
    } else if (dice < 60 && !last_batch_.empty()) {
      propose(batch_entry(last_batch_));  // sent again: the same answer, no effect
    } else if (dice < 72) {
      const cursor_moved moved{who.id(), who.device.public_half(), read_inbox_head(*txn, who.id())};
      propose(cursors_entry({&moved, 1}));
    } else if (dice < 80) {
      session_opening opening;
      opening.key = {who.id(), who.device.public_half(), "client " + std::to_string(pick(3))};
      opening.expires = wall_ms{value(store_.wall()) + 3'600'000};
      if (pick(2) == 0) {
        for (auto& each : opening.token.nonce.raw)
          each = static_cast<std::uint8_t>(random_());
        opening.token.issued = store_.wall();
        opening.token.ends = wall_ms{value(store_.wall()) + 5'000};
      }
      propose(session_opened_entry(opening));
    } else if (dice < 85) {
      std::vector<session_closing> closings;
      for (auto& session : read_sessions(*txn, who.id()))
        closings.push_back({{who.id(), session.row.device, session.client_id}, session.row.epoch, "disconnected"});
      if (!closings.empty())
        propose(sessions_closed_entry(closings));
    } else if (dice < 90) {
      const security_event event{{"login_failed", {}, {}, "wrong proof", "127.0.0.1"}, 3};
      propose(security_events_entry({&event, 1}));
    } else {
      let_the_bot_work(*txn);
    }
  }

  void let_go() {
    using kind = retention_command::kind;
    if (store_->level() == level_first)
      return propose(level_raised_entry(2));
    const auto txn = store_->store().read();
    const auto& who = people_[pick(3)];
    if (read_retention(txn).rules == retention_ttls{})
      propose(retention_entry({.what = kind::rules, .node = "one", .rules = {1, 1, 1, 1, 0, 1}}));
    if (value(store_->applied()) > 180 && !is_erased(txn, people_[0].id()))
      propose(retention_entry({.what = kind::person, .node = "one", .who = people_[0].id()}));
    const auto wish = resolve_erasure(txn, {.what = pick(6) == 0 ? kind::inbox : kind::message, .who = who.id(), .device = who.device.public_half(),
                                        .place = value(store_->applied()) - pick(4)});
    if (wish && *wish)
      propose(retention_entry(**wish));
    propose(retention_entry({.what = kind::step, .place = pick(2) == 0 ? small_step_budget : step_budget, .until = store_.wall()}));
  }

  /// Messages to several people; now and then one that does not follow.
  bytes batch_of(const person& who) {
    std::vector<built_message> messages;
    const auto count = 1 + pick(6);
    for (std::size_t n = 0; n < count; ++n) {
      message_draft draft;
      draft.cluster = the_cluster();
      draft.author = who.id();
      draft.recipient = people_[pick(people_.size())].id();
      draft.time = store_.wall();
      draft.body.assign(pick(20) == 0 ? 5'000 + pick(20'000) : 10 + pick(200), static_cast<std::uint8_t>(random_()));
      if (lets_go_ && pick(5) == 0)
        draft.expires = wall_ms{value(store_.wall()) + pick(500)};
      auto& tail = tail_of({who.device.public_half(), draft.recipient});
      if (pick(40) == 0)
        messages.push_back(must(make_message(draft, lane_number{value(tail.n) + 5}, *link::from(who.id().view())), "a gap"));
      else
        messages.push_back(must(make_message(draft, tail), "a message"));
    }
    last_batch_ = must(make_batch(who.device, messages), "a batch").serialised;
    return last_batch_;
  }

  lane_tail& tail_of(const lane_id& lane) {
    auto [found, is_new] = tails_.try_emplace(lane);
    if (is_new) {
      auto stands = read_lane(store_->store().read(), lane);
      found->second = {stands.n, stands.link};
    }
    return found->second;
  }

  void let_the_bot_work(const read_txn& txn) {
    const auto& bot = people_[3];
    const auto users = read_users_waiting(txn, bot.id(), {}, people_.size());
    if (users.empty())
      return;
    const auto& user = users[pick(users.size())];
    const auto stands = read_conversation(txn, bot.id(), user);
    const auto next = read_bot_queue(txn, bot.id(), user, stands.handled, 1).front();
    auto turn = testing::turn_of(user, stands.turn + 1, testing::message_at(next.position));
    turn.attempt = stands.attempts + 1;
    const auto dice = pick(4);
    if (dice == 0)
      turn = testing::failed(std::move(turn));
    else if (dice == 1)
      turn = testing::set_aside(std::move(turn));
    else {
      turn.state = bot_memory{false, bytes(pick(300), 7)};
      turn.timers.push_back({"timer " + std::to_string(pick(3)), wall_ms{value(store_.wall()) + 1'000}, bytes(pick(50), 8)});
    }
    propose(bot_committed_entry(bot.id(), find_bot(txn, bot.id())->epoch, {&turn, 1}, dice == 3 ? answer(txn, turn) : bytes{}));
  }

  bytes answer(const read_txn& txn, bot_turn& turn) {
    const auto& bot = people_[3];
    message_draft draft;
    draft.cluster = the_cluster();
    draft.author = bot.id();
    draft.recipient = turn.user;
    draft.time = store_.wall();
    draft.body.assign(100, 9);
    const auto lane = read_lane(txn, {bot.device.public_half(), turn.user});
    lane_tail tail{lane.n, lane.link};
    const auto message = must(make_message(draft, tail), "an answer");
    turn.messages = 1;
    return must(make_batch(bot.device, {&message, 1}), "a batch").serialised;
  }

  void finish_turn() {
    for (int n = 0; asked_ > 0; ++n) {
      if (n == 50)
        throw broken_promise("proposals are not answered");
      auto turned = store_.turn();
      for (auto& each : turned.answers) {
        --asked_;
        auto outcome = must(std::move(each.outcome), "an answer");
        auto txn = store_->store().read();
        auto record = event_log::find(txn, outcome.index);
        // With the bug ACK_EARLY nothing stands there yet when the answer comes: the index alone is promised.
        say_("E " + to_string(outcome.index) + " " +
             (record ? record_hash(outcome.index, *record).hex() : std::string{"-"}));
      }
    }
  }

  open_replica& store_;
  std::mt19937_64 random_;
  const acknowledge& say_;
  bool lets_go_;
  std::vector<person> people_;
  std::map<lane_id, lane_tail> tails_;
  testing::test_sealer sealer_{system_random()};
  bytes last_batch_;
  std::size_t asked_ = 0;
};

class replica_case final : public crash_store {
public:
  explicit replica_case(bool lets_go) : lets_go_{lets_go} {}

  void run(const fs::path& directory, std::uint64_t seed, unsigned steps, const acknowledge& say) override {
    open_replica store{directory};
    workload work{store, seed, say, lets_go_};
    for (unsigned step = 1; step <= steps; ++step) {
      work.step();
      if (step % 25 == 0)
        store->close(); // the next turn opens a new tail
    }
  }

  std::string check(const fs::path& directory, std::span<const std::string> said) override {
    open_replica store{directory};
    judge(*store, store->store(), directory, said);
    for (int n = 0; lets_go_ && n < 25; ++n)
      store.turn();
    if (lets_go_ && (store->store().has_ended_keys() || testing::count_stray_keys(options_of(directory).directory) != 0))
      throw broken_promise("what has gone can still be read in free pages");
    return digest_of_content(store->store().read());
  }

  std::string show(const fs::path& directory) override {
    return digest_of_content(open_replica{directory}->store().read());
  }

private:
  bool lets_go_;
};

/// Makes a blank store, or goes on with what stands, until it is a member. Returns whether it was one already.
bool install_snapshot(const fs::path& directory, const environment& from) {
  auto options = options_of(directory);
  options.directory = directory / "new";
  options.consensus.self = {};
  (void)replica_store::make_blank(options, the_cluster());
  const auto store = must(replica_store::open(options, {}, {}), "the new store does not open");
  const bool was_member = !store->joining();
  if (!was_member) {
    const auto mark = read_snapshot_mark(from.read());
    snapshot_install rows{environment_options_of(options), mark};
    while (!rows.progress().done)
      if (!rows.take(read_chunk(from.read(), mark.index, rows.progress().place, 16U << 10)))
        throw broken_promise("what has come before the cut and after it is not the beginning");
    must(store->assign(raft::server_id{1'001}, rows.store(), {}, {}).transform([] { return true; }), "it becomes no member");
  }
  if (value(store->applied()) == 0 || !testing::holds_its_snapshot(store->store().read()))
    throw broken_promise("the new store is a member without its beginning");
  return was_member;
}

class pruning_case final : public crash_store {
public:
  void run(const fs::path& directory, std::uint64_t seed, unsigned steps, const acknowledge& say) override {
    open_replica store{directory};
    workload work{store, seed, say, true};
    for (unsigned step = 1; step <= steps; ++step) {
      work.seal_and_agree();
      work.step();
      for (int idle = 0; idle < 4; ++idle)
        store.turn();
      if (step % 15 == 0)
        store->compact();
      if (step == 40) {
        install_snapshot(directory, store->store());
        say(is_member);
      }
    }
  }

  std::string check(const fs::path& directory, std::span<const std::string> said) override {
    {
      open_replica store{directory};
      if (const bool told = std::ranges::count(said, is_member) > 0; (told || fs::exists(directory / "new")) && !install_snapshot(directory, store->store()) && told)
        throw broken_promise("the new store has forgotten that it is a member");
      const auto txn = store->store().read();
      restarted found{std::vector<digest>(value(store->applied()) + 1), value(store->applied())};
      scan<table::log>(txn, {}, [&](const log_key& key, const log_record& record) {
        found.hashes.at(value(key.index)) = record_hash(key.index, record);
        return true;
      });
      hold_to(said, found);
    }
    verify_options how;  // it finds records that are missing and not pruned
    how.scratch = directory.parent_path();
    if (const auto report = must(verify_here(options_of(directory).directory, how), "verify"); !report.findings.empty())
      throw broken_promise(report.findings.front().what);
    return show(directory);
  }

  std::string show(const fs::path& directory) override { return open_replica{directory}->base_snapshot().standing.rows.hex(); }

private:
  static inline const std::string is_member = "A 0 the new store is a member";
};

} // namespace

std::unique_ptr<crash_store> make_pruning_case() { return std::make_unique<pruning_case>(); }
std::unique_ptr<crash_store> make_replica_case() { return std::make_unique<replica_case>(false); }
std::unique_ptr<crash_store> make_retention_case() { return std::make_unique<replica_case>(true); }

} // namespace signet::crash
