// The log, the clock and the events of the bots. Their jobs are in node_jobs.cpp.
#include "tools/cli/world/simulated_node.hpp"

#include "actors/bots/scheduler/actor_turns.hpp"
#include "actors/fanout/news.hpp"
#include "signet/turn_json.hpp"
#include "storage/retention/steps.hpp"
#include "storage/seals/sealing.hpp"
#include "storage/views/actors.hpp"
#include "storage/views/pending_erasures.hpp"
#include "storage/views/read.hpp"

namespace signet::world {
namespace {

constexpr std::uint64_t sealed_after_ms = 2'000;

bot_rules rules_for_virtual_time() {
  bot_rules out;
  out.step_outcome_delay_ms = out.backlog_delay_ms = 0;
  out.unmeasured_turn_ms = 0; // so that all ready turns are offered at once, and faults can reorder them
  out.restless_turns = 20'000;
  return out;
}

const bot_identity& identity_of_bot(const std::string& name) {
  static std::map<std::string, bot_identity> known;
  if (const auto found = known.find(name); found != known.end())
    return found->second;
  bot_keys keys{key_named("bot update", name), key_named("bot sign", name)};
  auto first = first_bot_identity(keys, name).value();
  return known.emplace(name, bot_identity{first.permalink(), std::move(keys), std::move(first)}).first->second;
}

cluster_id cluster_of_seed(std::uint64_t seed) {
  seeded_source random{seed};
  return random_id<cluster_id>(random);
}

/// A core also wakes twice a minute, in case the wall clock has jumped. This one does not jump.
steady_ms next_event_of(const hosted_bot& bot, wall_ms now) {
  if (!bot.core || value(bot.wake_at) <= value(now))
    return bot.wake_at;
  if (const auto picture = bot.core->picture(); picture.backing_off > 0 || picture.phase != "working")
    return bot.wake_at;
  const auto due = bot.reads->next_timer(now);
  return due ? std::max(bot.wake_at, steady_ms{value(*due)}) : never;
}

} // namespace

signing_key key_named(std::string_view purpose, std::string_view name) {
  return signing_key::from_seed(hash(label::derived_key, {as_bytes(purpose), as_bytes("/"), as_bytes(name)}).raw);
}

simulated_node::simulated_node(test_process& test, std::uint64_t seed, fault_schedule schedule)
    : cluster{cluster_of_seed(seed)}, faults{std::move(schedule)}, programs{test, now_}, test_{test}, random_{seed} {
  log.append(founded_entry(cluster), now_);
  log.append(level_raised_entry(level_newest), now_);
}

hosted_bot& simulated_node::deploy(std::uint64_t program, bots::program_manifest manifest) {
  const auto known = std::ranges::find(bots_, manifest.name, &hosted_bot::name);
  auto& bot =
      known != bots_.end() ? *known : bots_.emplace_back(hosted_bot{manifest.name, identity_of_bot(manifest.name)});
  names.emplace(bot.id(), bot.name);
  manifest.version = std::to_string(program); // only the manifest tells two releases without a stored program apart
  bot.manifest = std::move(manifest);
  for (const auto& [release, earlier] : bot.programs)
    if (earlier == program) {
      must_append(bot_ordered_entry({bot.id(), bot_order_given::kind::release, value(release), {}}), "the deployment");
      return bot;
    }
  bot_deployment what;
  what.bot = bot.id();
  what.name = bot.name;
  what.identity = to_bytes(bot.identity.first.serialised());
  what.manifest = bots::to_text(bot.manifest);
  bot.programs.emplace(must_append(bot_deployed_entry(what), "the deployment").index, program);
  // A running core finds messages in the order of their arrival, and a starting one in the order of their authors.
  while (bot.programs.size() == 1 && (!bot.core || !bot.events.empty()))
    feed_events(bot);
  return bot;
}

hosted_bot& simulated_node::bot(std::string_view name) {
  const auto found = std::ranges::find(bots_, name, &hosted_bot::name);
  if (found == bots_.end())
    throw failure{"this test environment has no bot named " + std::string{name}};
  return *found;
}

void simulated_node::configure(hosted_bot& bot, bots::text_map config) {
  bot.is_changed = bot.is_changed || config != bot.config;
  bot.config = std::move(config);
}

std::string simulated_node::name_of(const hosted_bot& bot, const permalink& user) {
  const auto found = names.find(user);
  return found != names.end() ? found->second
                              : name_as_actor(storage::find_actor_name(log.txn(), bot.id(), user), user);
}

entry_result simulated_node::append(bytes entry) {
  const auto news = news_of(entry);
  for (auto& bot : bots_) {
    bot.is_woken = bot.is_woken || std::ranges::count(news.inboxes, bot.id()) > 0;
    const bool is_named = std::ranges::count(news.identities, bot.id()) > 0;
    if (is_named && news.retried_letter != 0)
      bot.events.emplace_back(bot_retries_ordered{{news.retried_letter}});
    else
      bot.is_changed = bot.is_changed || news.concerns_all_bots || is_named;
    for (const auto& session : news.sessions)
      bot.events.emplace_back(bot_presence{session.identity});
  }
  return log.append(std::move(entry), now_);
}

entry_result simulated_node::must_append(bytes entry, std::string_view subject) {
  auto done = append(std::move(entry));
  if (done.all_good())
    return done;
  const auto reason = done.code != ec::ok ? name(done.code) : name(done.outcomes.at(0).code);
  throw failure{std::string{subject} + " was refused: " + std::string{reason}};
}

void simulated_node::note_letters(hosted_bot& bot) {
  for (const auto newest = storage::find_bot(log.txn(), bot.id()).value().letters; bot.letters < newest;)
    letters_.push_back({&bot, ++bot.letters});
}

void simulated_node::finish_erasures() {
  while (const auto who = storage::find_due_erasure(log.txn(), now_))
    must_append(retention_entry({.what = retention_command::kind::person, .who = *who}), "the erasure");
  const retention_command step{.what = retention_command::kind::step, .place = storage::step_budget, .until = now_};
  while (storage::is_step_due(log.txn(), step.until))
    must_append(retention_entry(step), "the erasure");
  for (auto& bot : bots_)
    note_letters(bot);
}

void simulated_node::carry_out(hosted_bot& bot, const propose_for_bot& order) {
  bot.events.emplace_back(bot_answered{order.number, append(*order.entry)});
  note_letters(bot);
  if (seal_at_ == never && storage::waits_for_tree_head(log.txn(), bot.id()))
    seal_at_ = steady_ms{value(now_) + sealed_after_ms};
}

void simulated_node::sign_tree_head() {
  static const auto key = key_named("sealing", ""), node_key = key_named("node", "");
  log.append(sealing_key_entry(claim_sealing_key(cluster, key, node_key)), now_);
  const auto end = value(storage::read_applied(log.txn()).index);
  for (auto size = storage::read_sealing(log.txn()).size; size < end;) {
    size = std::min(end, size + storage::tree_growth_max);
    tree_head head{cluster, size, storage::root_to_sign(log.committed(), size).value(), now_, {}, {}};
    sign(head, key);
    must_append(tree_head_entry(head), "a tree head");
  }
  seal_at_ = never;
  for (auto& bot : bots_)
    bot.is_woken = true;
}

void simulated_node::feed_events(hosted_bot& bot) {
  if (!bot.core) {
    bot.reads = std::make_unique<stored_bot>(log.committed(), bot.id(), bot.identity.keys.sign.public_half());
    bot.core = std::make_unique<bot_core>(bot.id(), cluster, bot.identity.keys.sign, *bot.reads, random_,
                                          rules_for_virtual_time());
    bot.events = {bot_leads{true, ++term_}};
    bot.is_changed = bot.is_woken = false;
  }
  // The change comes first, so that no turn begins on a release that has been replaced.
  if (std::exchange(bot.is_changed, false)) {
    programs.forget_copies();
    bot.events.emplace(bot.events.begin(), bot_changed{});
  }
  if (std::exchange(bot.is_woken, false))
    bot.events.emplace_back(bot_woken{});
  if (bot.events.empty())
    return;
  log.committed();
  const moment now{steady_ms{value(now_)}, now_};
  auto events = std::exchange(bot.events, {});
  for (auto& event : std::span{events}.first(events.size() - 1))
    bot.core->take(std::move(event), now);
  for (const auto& order : bot.core->step(std::move(events.back()), now))
    std::visit([&](const auto& what) { carry_out(bot, what); }, order);
}

void simulated_node::feed_events() {
  const auto has_news = [](const hosted_bot& bot) {
    return !bot.core || bot.is_changed || bot.is_woken || !bot.events.empty();
  };
  while (std::ranges::any_of(bots_, has_news))
    for (auto& bot : bots_)
      feed_events(bot);
}

void simulated_node::restart() {
  jobs_.clear();
  programs.forget_copies();
  for (auto& bot : bots_) {
    bot.core.reset();
    bot.hosts.clear();
    bot.wake_at = never;
  }
}

/// A stub may use its own environment. The bots are already running then.
void simulated_node::run_exclusively(const std::function<void()>& work) {
  if (std::exchange(is_running_, true))
    return;
  turns_at_this_time_ = 0;
  try {
    work();
  } catch (...) {
    is_running_ = false;
    restart(); // the interrupted job would never end
    throw;
  }
  is_running_ = false;
}

void simulated_node::run_due_work() {
  for (feed_events(); !jobs_.empty(); feed_events())
    if (!perform(take_next_job(), false))
      restart();
}

bool simulated_node::move_to_next_event(steady_ms until) {
  if (storage::find_due_erasure(log.txn(), now_)) {
    finish_erasures();
    return true;
  }
  auto next = seal_at_;
  for (const auto& each : storage::read_pending_erasures(log.txn()))
    next = std::min(next, steady_ms{value(each.deadline)});
  log.committed();
  for (const auto& bot : bots_)
    next = std::min(next, next_event_of(bot, now_));
  if (next == never || next > until)
    return false;
  if (value(next) > value(now_)) {
    now_ = wall_ms{value(next)};
    turns_at_this_time_ = 0;
  }
  if (seal_at_ == next)
    sign_tree_head();
  for (auto& bot : bots_)
    if (bot.wake_at <= next) {
      bot.wake_at = never;
      bot.events.emplace_back(bot_tick{});
    }
  return true;
}

void simulated_node::settle() {
  const auto is_retrying = [&](hosted_bot& bot) { return bot.failing.has_counted_retry(log.committed().read()); };
  run_exclusively([&] {
    do
      run_due_work();
    while (move_to_next_event(steady_ms{value(now_)}) ||
           (std::ranges::any_of(bots_, is_retrying) && move_to_next_event(never)));
  });
}

void simulated_node::advance(std::uint64_t ms) {
  run_exclusively([&] {
    const steady_ms end{value(now_) + ms};
    do
      run_due_work();
    while (move_to_next_event(end));
    now_ = wall_ms{value(end)};
  });
}

void simulated_node::crash() {
  run_exclusively([&] {
    move_to_next_event(steady_ms{value(now_)});
    for (feed_events(); !jobs_.empty(); feed_events())
      perform(take_next_job(), true);
    restart();
  });
}

} // namespace signet::world
