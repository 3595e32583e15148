#pragma once
// A bot on one thread: the runner's decisions against the real apply and the real views. The test carries out the orders, in
// any order, loses answers, lets time pass, kills processes and nodes.

#include "actors/bots/bot_core.hpp"
#include "actors/bots/stored_bot.hpp"
#include "signet/turn_json.hpp"
#include "storage/setup/cluster_keys.hpp"
#include "tests/support/view_world.hpp"

#include <deque>
#include <functional>
#include <map>
#include <set>

namespace signet::testing {

/// What a handler may do to its process.
struct dies {};
struct hangs {};

struct stage {
  using handler = std::function<bots::turn_result(const bots::turn_request&)>;

  view_world world;
  bot_keys keys;
  identity_version identity;
  std::vector<person> people;
  handler program;
  bots::program_manifest manifest;
  stored_bot reads;
  std::unique_ptr<bot_core> core;
  moment now{steady_ms{1'000}, wall_ms{2'000'000}};

  struct process {
    log_index release{};
    bool suspects = false;
    std::deque<run_bot_turn> waiting;
    std::string node{};
  };
  std::map<std::uint64_t, process> hosts;
  std::deque<propose_for_bot> proposals;
  std::deque<fetch_for_bot> fetches;
  std::deque<check_bot_host> checks;
  std::deque<run_bot_step> steps;
  std::vector<send_bot_progress> progress;
  std::deque<answer_bot_checkpoint> checkpoint_answers;
  std::set<std::string> lack_interpreter;  ///< nodes
  std::uint64_t unmeasured_turn_ms = 0;    ///< so a host is given many turns from the beginning
  std::uint64_t quick_turn_delay_ms = 0;   ///< so a turn is proposed as soon as it has ended
  std::vector<tell_of_bot> told;
  steady_ms wake = never;
  std::uint64_t term = 0, entries = 0;
  std::size_t ran = 0, most_at_once = 0;

  /// No runner starts below level 4. A test writes such a log with commit_by_hand, and then raises it.
  explicit stage(handler does, bots::program_manifest says = {}, std::uint64_t seed = 1, std::uint32_t level = level_newest)
    : world{seed, 64 << 20}, keys{signing_key::generate(world.random), signing_key::generate(world.random)},
      identity{must(first_bot_identity(keys, "actor"))}, program{std::move(does)}, manifest{std::move(says)},
      reads{*world.env, identity.permalink(), keys.sign.public_half()} {
    manifest.name = "actor";
    world.found();
    must_apply(level_raised_entry(level));
    for (int i = 0; i < 3; ++i)
      people.push_back(world.join());
    deploy();
  }
  permalink bot() const { return identity.permalink(); }

  log_index deploy() {
    bot_deployment what;
    what.bot = bot();
    what.name = manifest.name;
    what.identity = to_bytes(identity.serialised());
    what.manifest = bots::to_text(manifest);
    return must_apply(bot_deployed_entry(what));
  }
  log_index must_apply(bytes entry) {
    const auto done = write(std::move(entry));
    if (done.code != ec::ok)
      throw std::runtime_error("refused: " + std::string{name(done.code)});
    return done.index;
  }
  /// No invocation gets the time to compensate: the second command says that the deadline has passed.
  void erase_at_once(const permalink& who) {
    for (const auto until : {wall_ms{}, wall_ms{UINT64_MAX}})
      must_apply(retention_entry({.what = retention_command::kind::person, .node = "a", .who = who, .until = until}));
  }
  /// In an epoch of its own. The turn has no messages.
  void commit_by_hand(bot_turn turn) {
    must_apply(bot_started_entry(bot()));
    turn.release = row().release;
    turn.now = now.wall;
    turn.seed.raw.fill(1);
    must_apply(bot_committed_entry(bot(), row().epoch, std::vector{std::move(turn)}, {}));
  }
  void order(bot_order_given::kind what, std::uint64_t number = 0, const permalink& user = {}) {
    must_apply(bot_ordered_entry({bot(), what, number, user}));
    if (core && what == bot_order_given::kind::retry)
      feed(bot_retries_ordered{{number}});
    else if (core)
      feed(bot_changed{});
  }
  void say(std::size_t who, std::string_view text, std::size_t count = 1) {
    must_apply(batch_entry(world.batch(people[who], bot(), count, text).serialised));
    if (core)
      feed(bot_woken{});
  }
  void attach(std::size_t who, const std::string& client) {
    const auto& person = people[who];
    must_apply(session_opened_entry({{person.id(), person.device(), client}, wall_ms{value(world.now) + 3'600'000}, {}, {}}));
    if (core)
      feed(bot_presence{person.id()});
  }
  void detach(std::size_t who, const std::string& client) {
    const auto& person = people[who];
    const auto session = storage::find_session(world.txn(), person.id(), client);
    const session_closing closing[] = {{{person.id(), person.device(), client}, session ? session->epoch : 0, "disconnected"}};
    must_apply(sessions_closed_entry(closing));
    if (core)
      feed(bot_presence{person.id()});
  }

  // -- the node --------------------------------------------------------------------------------------------------------
  void start(bot_rules rules = {}) {
    rules.unmeasured_turn_ms = unmeasured_turn_ms;
    rules.quick_turn_delay_ms = quick_turn_delay_ms;
    core = std::make_unique<bot_core>(bot(), world.cluster, keys.sign, reads, world.random, rules);
    lead(true);
  }
  void lead(bool surely) { feed(bot_leads{surely, surely ? ++term : 0}); }
  void crash() {
    core.reset();
    hosts.clear();
    proposals.clear();
    steps.clear();
    wake = never;
  }
  void feed(bot_event event) {
    for (auto& order : core->step(std::move(event), now))
      std::visit([this](auto& what) { take(what); }, order);
  }

  // -- one step each; false: nothing to do -----------------------------------------------------------------------------
  bool write_one(bool lose_answer = false) {
    if (proposals.empty())
      return false;
    const auto proposal = std::move(proposals.front());
    proposals.pop_front();
    auto answer = write(*proposal.entry);
    feed(bot_answered{proposal.number, lose_answer ? result<entry_result>{fail(ec::unknown_outcome, "lost")} : std::move(answer)});
    return true;
  }
  bool run_one(std::uint64_t host) {
    const auto found = hosts.find(host);
    if (found == hosts.end() || found->second.waiting.empty())
      return false;
    const auto order = std::move(found->second.waiting.front());
    most_at_once = std::max(most_at_once, found->second.waiting.size());
    try {
      ++ran;
      auto did = program(reads.request_for(order));
      did.id = order.id;
      found->second.waiting.pop_front();
      feed(bot_turn_ended{host, std::move(did)});
    } catch (const dies&) {
      hosts.erase(host);
      feed(bot_host_ended{host, "it died"});
    } catch (const hangs&) {
      found->second.waiting.front() = order;
      return false;
    }
    return true;
  }
  bool work() {
    for (const auto& [id, each] : std::map{hosts})
      if (run_one(id))
        return true;
    return write_one();
  }
  /// Until nothing is left to do but wait.
  void settle() {
    while (work()) {}
  }
  void pass(std::uint64_t ms) {
    now.steady = now.steady + ms;
    now.wall = wall_ms{value(now.wall) + ms};
  }
  void advance(std::uint64_t ms) {
    const auto end = now.steady + ms;
    for (settle(); wake <= end; settle()) {
      pass(wake > now.steady ? value(wake) - value(now.steady) : 0);
      wake = never;
      feed(bot_tick{});
    }
    pass(value(end) - value(now.steady));
  }

  // -- what came of it -------------------------------------------------------------------------------------------------
  storage::bot_row row() { return storage::find_bot(world.env->read(), bot()).value(); }
  storage::conversation_row conversation(std::size_t who) { return reads.conversation(people[who].id()); }
  std::vector<storage::dead_letter_found> dead_letters() {
    return storage::read_dead_letters(world.env->read(), bot(), 0, 10'000);
  }
  std::vector<std::string> texts(std::size_t who) {
    std::vector<std::string> out;
    const auto txn = world.env->read();
    for (const auto& slice : storage::read_inbox(txn, people[who].id(), inbox_position{1}, 100'000, 100 << 20)) {
      const auto loaded = storage::load_batch(txn, slice.index);
      for (const auto leaf : slice.leaves)
        out.emplace_back(as_text(must(read_object(loaded.batch.message(leaf).body)).body));
    }
    return out;
  }

private:
  entry_result write(bytes entry) {
    ++entries;
    const auto from = world.apply(std::move(entry));
    world.commit();
    return from;
  }
  void take(propose_for_bot& order) { proposals.push_back(std::move(order)); }
  void take(const start_bot_host& order) {
    hosts[order.host] = {order.release, order.suspects, {}, order.node};
    if (!lack_interpreter.contains(order.node))
      return feed(bot_host_ready{order.host});
    hosts.erase(order.host);
    feed(bot_host_ended{order.host, "there is no interpreter", false});
  }
  void take(const stop_bot_host& order) { hosts.erase(order.host); }
  void take(run_bot_turn& order) { hosts.at(order.host).waiting.push_back(std::move(order)); }
  void take(run_bot_step& order) { steps.push_back(std::move(order)); }
  void take(send_bot_progress& order) { progress.push_back(std::move(order)); }
  void take(const check_bot_host& order) { checks.push_back(order); }
  void take(const answer_bot_checkpoint& order) { checkpoint_answers.push_back(order); }
  void take(const fetch_for_bot& order) { fetches.push_back(order); }
  void take(const tell_of_bot& order) { told.push_back(order); }
  void take(const wake_bot_at& order) { wake = order.at; }
};

/// A result that answers with these texts.
inline bots::turn_result replies(const bots::turn_request& request, std::initializer_list<std::string_view> texts) {
  bots::turn_result out;
  for (const auto text : texts) {
    bots::outgoing message;
    message.to = request.user;
    message.body = to_bytes(as_bytes(text));
    out.messages.push_back(std::move(message));
  }
  return out;
}
inline std::string text_of(const bots::turn_request& request) {
  const auto* message = std::get_if<bots::message_arrived>(&request.cause);
  return message ? std::string{as_text(message->body)} : std::string{};
}
inline bots::turn_result fails(std::string_view why) {
  bots::turn_result out;
  out.error = why;
  return out;
}

} // namespace signet::testing
