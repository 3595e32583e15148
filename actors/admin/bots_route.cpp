#include "actors/admin/bots_route.hpp"

#include "actors/admin/actor_queries.hpp"
#include "actors/admin/invocation_queries.hpp"
#include "actors/admin/letter_causes.hpp"
#include "actors/admin/letter_orders.hpp"
#include "actors/admin/program_uploads.hpp"
#include "actors/admin/release_check.hpp"
#include "actors/admin/shared_step_names.hpp"
#include "actors/admin/timer_display.hpp"
#include "actors/bots/bot_runner.hpp"
#include "actors/bots/dispatch/rendezvous.hpp"
#include "actors/bots/hosting/release_loader.hpp"
#include "actors/bots/hosting/replay_hosts.hpp"
#include "actors/replica/propose_and_wait.hpp"
#include "actors/requests/client_access.hpp"
#include "messages/admin/dispatcher.hpp"
#include "signet/turn_json.hpp"
#include "storage/setup/cluster_keys.hpp"
#include "storage/views/actors.hpp"
#include "storage/views/bot_removal.hpp"
#include "storage/views/bots.hpp"
#include "storage/views/failed_invocations.hpp"
#include "storage/views/invocations.hpp"
#include "storage/views/level.hpp"
#include "storage/views/read.hpp"

#include <caf/scoped_actor.hpp>
#include <thread>

namespace signet {
namespace {
using namespace std::chrono_literals;
namespace api = admin::bots;

constexpr auto bots_timeout = 2s;
constexpr std::size_t letters_at_once = 100;

nullable<std::string> or_null(const auto& id) { return id.is_zero() ? nullable<std::string>{} : id.hex(); }

api::deployment describe(const storage::release_row& row) {
  return {.program = or_null(row.program), .signer = or_null(row.signer), .manifest = {row.manifest}};
}

api::turn_cause describe(const bot_cause& cause) {
  switch (cause.what) {
    case bot_cause::kind::message: return {.message = value(cause.position)};
    case bot_cause::kind::timer: return {.timer = shown_timer_name(cause.timer), .due_ms = value(cause.due)};
    case bot_cause::kind::online: return {.presence = "online"};
    case bot_cause::kind::offline: return {.presence = "offline"};
    case bot_cause::kind::sealed: return {.sealed = value(cause.seal.index), .leaf = cause.seal.leaf};
    case bot_cause::kind::mail: return {.mail = value(cause.mail.index), .item = cause.mail.item};
  }
  return {};
}

/// These requests store a program or rewrite many rows, so the disk reserve may not suffice for them.
bool may_write_much(std::string_view action) {
  return action == api::deploy.action || action == api::move.action || action == api::remove.action;
}

class answering {
public:
  explicit answering(const bots_route& route) : route_{route}, txn_{route.store->read()} {}

  result<std::string> answer(const std::string& body) {
    using kind = bot_order_given::kind;
    admin::dispatcher request{body};
    const auto named = request.read<api::bot_request>();
    if (!named)
      return std::unexpected(named.error());
    name_ = named->bot;
    may_use_reserve_ = !may_write_much(request.action());
    request.on(api::list, &answering::list, this)
        .on(api::store, &answering::store_part, this)
        .on(api::deploy, &answering::deploy, this);
    if (request.is_answered())
      return request.answer();
    const auto& what = request.action();
    const auto bot = storage::find_bot_named(txn_, name_);
    const bool is_of_removal = what == api::holdings.action || what == api::remove.action;
    if (!bot || (storage::is_removed_bot(txn_, *bot) && what != api::hand_over.action &&
                 !(is_of_removal && storage::is_removal_unfinished(txn_, *bot))))
      return fail(ec::not_found, "no bot " + name_ + "; signet bot list shows the deployed bots");
    who_ = *bot;
    return request.on(api::show, [&](const auto&) { return show(who_, *storage::find_bot(txn_, who_)); })
        .on(api::releases, [&](const auto&) { return releases(); })
        .on(api::tail, &answering::tail, this)
        .on(api::conversation, &answering::conversation, this)
        .on(api::dead_letters, &answering::dead_letters, this)
        .on(api::program, &answering::program_part_now, this)
        .on(api::actors, &answering::actors, this)
        .on(api::settings, [&](const auto&) { return show_settings(storage::read_settings(txn_, who_)); })
        .on(api::holdings, [&](const auto&) { return show_holdings(txn_, who_); })
        .on(api::configure, &answering::configure, this)
        .on(api::release, &answering::release, this)
        .on(api::remove, [&](const auto&) { return remove(); })
        .on(api::move, &answering::move, this)
        .on(api::cancel, &answering::cancel, this)
        .on(api::kill, &answering::kill, this)
        .on(api::query, [&](const auto& asked) { return run_operator_query(route_.queries, who_, asked); })
        .on(api::pause, &answering::order, this, kind::pause)
        .on(api::resume, &answering::order, this, kind::resume)
        .on(api::hand_over, &answering::order, this, kind::hand_over)
        .on(api::retry, &answering::retry, this, false)
        .on(api::drop, &answering::drop, this)
        .answer();
  }

private:
  template <class Id>
  static Id id(const std::string& hex) {
    return Id::parse(hex).value_or(Id{});
  }

  std::vector<api::description> list() {
    std::vector<api::description> out;
    for (const auto& bot : storage::read_bots(txn_))
      if (value(bot.row.release) != 0)
        out.push_back(show(bot.bot, bot.row));
    return out;
  }

  api::description show(const permalink& who, const storage::bot_row& row) {
    const auto charter = storage::read_charter(txn_, who);
    api::description out{.name = row.name,
                         .bot = who.hex(),
                         .owner = or_null(charter.owner),
                         .paused = row.paused,
                         .release = value(row.release),
                         .before = value(release_before(who, row.release)),
                         .step = charter.steps,
                         .epoch = row.epoch,
                         .turns = row.turns,
                         .failures = row.failures,
                         .dead_letters = row.dead_letters,
                         .letters_dropped = charter.letters_dropped,
                         .failed_invocations = storage::count_failed_invocations(txn_, who)};
    if (auto release = storage::find_release(txn_, who, row.release))
      out.deployed = describe(*release);
    if (auto said = ask_runner(row.name, status_asked{}))
      out.here = read_json_text<admin::runner_status>(*said);
    return out;
  }

  bool is_rolled_back(log_index release) const {
    return storage::get<storage::table::rolled_back_releases>(txn_, {who_, value(release)}).has_value();
  }

  std::vector<api::release_entry> releases() {
    std::vector<api::release_entry> out;
    const auto runs = storage::find_bot(txn_, who_)->release;
    for (const auto& each : storage::read_releases(txn_, who_))
      out.push_back({.release = value(each.index),
                     .time_ms = value(each.row.time),
                     .runs = each.index == runs,
                     .rolled_back = is_rolled_back(each.index),
                     .deployed = describe(each.row)});
    show_pins(txn_, who_, out);
    return out;
  }

  result<api::program_chunk> program_part_now(const api::program_request& asked) {
    const auto program = storage::find_release(txn_, who_).value_or(storage::release_row{}).program;
    if (program.is_zero())
      return fail(ec::not_found, "its program runs within the node");
    const auto part = storage::get<storage::table::program_parts>(txn_, {program, asked.part});
    return api::program_chunk{to_base64url(part ? part->raw : bytes_view{})};
  }

  result<api::log_lines> tail(const api::tail_request& asked) {
    const auto said = ask_runner(name_, bot_log_asked{});
    const auto status = ask_runner(name_, status_asked{});
    if (!said || !status)
      return fail(ec::not_found, "the bot is not running on this node yet");
    auto lines = read_json_text<std::vector<admin::bot_log_line>>(*said);
    std::erase_if(lines, [&](const auto& each) { return each.number <= asked.after; });
    const auto runner = read_json_text<admin::runner_status>(*status);
    const bool runs_here = runner.phase == "working";
    return api::log_lines{std::move(lines), runs_here, runs_here || runner.cluster};
  }

  /// Those over which the actors are spread.
  std::vector<std::string> ready_nodes() {
    std::vector<std::string> out;
    if (const auto said = ask_runner(name_, status_asked{}))
      if (const auto cluster = read_json_text<admin::runner_status>(*said).cluster)
        for (const auto& each : cluster->nodes)
          if (each.host == "ready")
            out.push_back(each.node);
    return out;
  }

  api::actor_page actors(const api::actors_request& asked) {
    auto out = list_actors(txn_, who_, asked.kind, id<permalink>(asked.after));
    const auto nodes = ready_nodes();
    for (auto& each : out.actors)
      each.node = node_of_actor(id_of_actor(each.actor), nodes);
    return out;
  }

  api::conversation_state conversation(const api::conversation_request& asked) {
    const auto user = id<permalink>(asked.user);
    const auto row = storage::read_conversation(txn_, who_, user);
    const auto memory = storage::find_bot_memory(txn_, who_, user);
    const auto waiting = storage::read_bot_queue(txn_, who_, user, row.handled, mail_counted_max);
    api::conversation_state out{.user = user.hex(),
                                .status = std::string{storage::name(row.status)},
                                .turn = row.turn,
                                .attempts = row.attempts,
                                .waiting = waiting.size()};
    if (row.letter != 0)
      out.letter = row.letter;
    if (memory)
      out.state = show_state(memory->data, memory->json);
    if (const auto* within = memory && !memory->json ? find_trusted() : nullptr)
      out.shown = raw_json{within->show_state(memory->data)};
    add_timers(txn_, who_, user, out);
    show_invocation(txn_, who_, user, out);
    out.node = node_of_actor(user, ready_nodes());
    show_actor(txn_, who_, user, asked.table, asked.after, out);
    return out;
  }

  /// Null: its program runs in a process of its own, or not on this node.
  const trusted_bot* find_trusted() {
    const auto bot = storage::find_bot(txn_, who_);
    const auto release = storage::find_release(txn_, who_, bot->release);
    const auto found = route_.trusted->find(bot->name);
    return release && release->program.is_zero() && found != route_.trusted->end() ? &found->second : nullptr;
  }

  std::vector<api::dead_letter> dead_letters(const api::dead_letters_request& asked) {
    std::vector<api::dead_letter> out;
    for (const auto& each : storage::read_dead_letters(txn_, who_, asked.from, letters_at_once)) {
      out.push_back({.letter = each.number,
                     .user = each.row.user.hex(),
                     .actor = storage::find_actor_name(txn_, who_, each.row.user),
                     .time_ms = value(each.row.time),
                     .attempts = each.row.attempts,
                     .cause = describe(each.row.cause),
                     .error = each.row.error,
                     .trace = each.row.trace});
      show_progress_of_letter(txn_, who_, each, out.back());
      out.back().choices = find_letter_choices(*route_.store, who_, each);
      out.back().cause_text = describe_cause_of_letter(txn_, who_, each);
    }
    return out;
  }

  // -- orders
  // ----------------------------------------------------------------------------------------------------------

  result<api::applied> order(bot_order_given::kind what, const api::control_request& asked) {
    const bot_order_given given{who_, what, 0, id<permalink>(asked.user)};
    if (given.user.is_zero() && !asked.user.empty())
      return fail(ec::configuration, "'" + asked.user + "' is not a permalink; nothing was changed");
    return propose(bot_ordered_entry(given), given.user.is_zero() ? "the bot" : "this user");
  }

  result<api::applied> drop(const api::control_request& asked) {
    if (asked.letter == 0)
      return fail(ec::configuration, "specify the dead letter by its number");
    return propose(bot_ordered_entry(plan_drop(txn_, who_, asked.letter)),
                   "dead letter " + std::to_string(asked.letter));
  }

  result<api::applied> retry(bool cancels, const api::control_request& asked) {
    if (asked.letter == 0)
      return fail(ec::configuration, "specify the dead letter by its number");
    const auto subject = "dead letter " + std::to_string(asked.letter);
    const auto letter = storage::find_dead_letter(txn_, who_, asked.letter);
    if (!letter)
      return fail(ec::not_found, subject);
    const auto target = storage::find_bot(txn_, who_)->release;
    const auto orders = check_release(target, [&](const release_check& with) {
      return plan_retry(with, {asked.letter, *letter}, {.cancels = cancels, .is_forced = asked.force});
    });
    if (!orders)
      return std::unexpected(
          explain_refused_retry(orders.error(), subject + " cannot be " + (cancels ? "cancelled" : "retried"), target));
    result<api::applied> out;
    for (const auto& each : *orders)
      out = out.and_then([&](const auto&) { return propose(bot_ordered_entry(each), subject); });
    return out;
  }

  /// `signet bot retry --all` continues after version_conflict.
  static error explain_refused_retry(const error& why, const std::string& refusal, log_index target) {
    if (why.code == ec::behind)
      return why;
    if (why.code == ec::configuration)
      return fail(why.code, refusal + ": " + why.context).error();
    if (why.code == ec::not_authorized)
      return fail_explained(ec::version_conflict, refusal + ": " + why.context).error();
    const auto advice = why.context.ends_with(unproven_step_order) ? advice_for_shared_names : api::advice_for_mismatch;
    return fail_explained(ec::version_conflict, refusal + " on release " + to_string(target) + ": " + why.context +
                                                    "; " + std::string{advice} +
                                                    ". If the handler has already compensated, drop the letter")
        .error();
  }

  template <class Check>
  std::invoke_result_t<Check, release_check> check_release(log_index target, const Check& check) {
    const auto run = [&](log_index release, bots::turn_request request) {
      return route_.replays->run(who_, release, std::move(request), bots_timeout);
    };
    auto out = check(release_check{*route_.store, who_, target, run});
    if (out || out.error().code != ec::behind)
      route_.replays->forget_results(who_);
    return out;
  }

  /// Moves as many as it can check within the time of one request.
  status move_checked(const std::set<permalink>& users, bot_order_given order, api::moved_invocations& out) {
    const auto deadline = std::chrono::steady_clock::now() + bots_timeout;
    for (const auto& user : users) {
      if (out.after && std::chrono::steady_clock::now() > deadline)
        return {};
      auto checked =
          check_release(log_index{out.release}, [&](const release_check& with) { return with.check_move(user); });
      if (!checked && checked.error().code == ec::behind)
        return out.after ? status{} : checked;
      order.user = user;
      if (!checked)
        out.refused.push_back(
            {name_as_actor(storage::find_actor_name(txn_, who_, user), user), checked.error().context});
      else if (const auto done = propose(bot_ordered_entry(order), "this invocation has ended"))
        ++out.moved;
      else if (done.error().code != ec::not_found)
        return std::unexpected(done.error());
      out.after = user.hex();
    }
    out.after.reset();
    return {};
  }

  result<api::moved_invocations> move(const api::move_request& asked) {
    const auto target = asked.index != 0 ? log_index{asked.index} : storage::find_bot(txn_, who_)->release;
    const auto releases = "; signet bot releases " + name_ + " lists the releases";
    const auto row = storage::find_release(txn_, who_, target);
    if (!row)
      return fail(ec::not_found, "there is no release " + to_string(target) + releases);
    auto users = find_movable(txn_, who_, id<permalink>(asked.user), log_index{asked.from}, target);
    if (users.empty() && asked.after.empty())
      return fail(ec::not_found,
                  "no such invocation is pinned to another release than " + to_string(target) + releases);
    const bot_order_given order{who_, bot_order_given::kind::move, value(target), id<permalink>(asked.user),
                                asked.from};
    users.erase(users.begin(), users.upper_bound(id<permalink>(asked.after)));
    api::moved_invocations out{.moved = asked.force ? users.size() : 0, .release = value(target)};
    const auto move_all = [&]() -> result<api::applied> {
      if (asked.force)
        return propose(bot_ordered_entry(order), "these invocations have ended");
      return move_checked(users, order, out).transform([] { return api::applied{}; });
    };
    const auto done = asked.after.empty() ? once_loaded({name_, row->program, row->manifest}, move_all) : move_all();
    return done.transform([&](const auto&) { return out; });
  }

  result<api::applied> cancel(const api::control_request& asked) {
    if (asked.letter != 0)
      return retry(true, asked);
    const auto user = id<permalink>(asked.user);
    if (user.is_zero())
      return fail(ec::configuration, "'" + asked.user + "' is not a permalink; nothing was cancelled");
    bot_order_given order{who_, bot_order_given::kind::cancel, 0, user};
    order.step = find_turn_to_abort(txn_, who_, user);
    if (asked.force && order.step == 0 && storage::find_level(txn_) >= storage::level_of_outcomes)
      order.what = bot_order_given::kind::interrupt;
    const auto answer = propose_and_wait(*route_.system, route_.replica, bot_ordered_entry(order), true);
    return answer.and_then([&](const entry_result& applied) {
      return explain_cancellation(route_.store->read(), who_, user, applied.code).transform([&] {
        return api::applied{.index = value(applied.index), .epoch = applied.epoch};
      });
    });
  }

  result<api::applied> kill(const api::kill_request& asked) {
    const auto user = id<permalink>(asked.user);
    // Stored data: deployed programs of 0.2.0.
    if (const auto suspended = storage::read_open_work(txn_, who_, user).suspended;
        suspended && suspended->steps == 0 && storage::read_conversation(txn_, who_, user).attempts == 0)
      return fail(ec::configuration, "this program keeps its suspended handler in its state, as those of release 0.2.0 "
                                     "do, so the handler cannot be killed; it ends at the deadline of its call");
    return propose(bot_ordered_entry({who_, bot_order_given::kind::kill, asked.invocation, user}),
                   "this invocation has ended");
  }

  /// Deletes a part. The caller repeats it until there is no such bot.
  result<api::applied> remove() {
    return propose(bot_ordered_entry({who_, bot_order_given::kind::remove, 0, {}}), "the bot");
  }

  result<api::applied> configure(const api::configure_request& asked) {
    return find_settings_key(route_.keys, name_)
        .and_then(
            [&](const data_key& key) { return read_setting_changes(asked, storage::read_settings(txn_, who_), key); })
        .and_then([&](const std::vector<bot_setting>& changes) {
          return propose(bot_ordered_entry(
                             {.bot = who_, .what = bot_order_given::kind::configure, .user = {}, .settings = changes}),
                         "the bot");
        });
  }

  /// 0: there is none.
  log_index release_before(const permalink& who, log_index runs) const {
    log_index out{};
    for (const auto& each : storage::read_releases(txn_, who))
      if (each.index < runs && !is_rolled_back(each.index))
        out = each.index;
    return out;
  }

  result<api::applied> release(const api::release_request& asked) {
    const auto index =
        asked.index != 0 ? log_index{asked.index} : release_before(who_, storage::find_bot(txn_, who_)->release);
    if (value(index) == 0)
      return fail(ec::not_found, "this is the first release of the bot; there is none before it");
    const auto name = name_;
    const auto row = storage::find_release(txn_, who_, index);
    if (!row)
      return fail(ec::not_found, "release " + to_string(index) + ". A bot keeps its last " +
                                     std::to_string(storage::bot_releases_kept) +
                                     " releases; choose one from signet bot releases " + name +
                                     ", or deploy the program again");
    bot_order_given order{who_, bot_order_given::kind::release, value(index), {}};
    const auto signed_by = sign(order, name, asked.owner, [&](const cluster_id& cluster) {
      return rollback_content(cluster, name, order.step, index);
    });
    if (!signed_by)
      return std::unexpected(signed_by.error());
    auto done = once_loaded({name, row->program, row->manifest},
                            [&] { return say(bot_ordered_entry(order), "release " + to_string(index)); });
    if (done)
      done->release = value(index);
    return done;
  }

  /// As the request says; else with the key that only nodes have.
  template <class What, class Content>
  status sign(What& what, const std::string& name, const api::owner_signature& asked, const Content& content) const {
    what.step = asked.step;
    what.signer = id<public_key>(asked.signer);
    what.signature = id<signature>(asked.signature);
    if (!what.signer.is_zero())
      return {};
    const auto cluster = storage::find_cluster(txn_);
    if (!cluster)
      return fail(ec::not_leader, "the cluster is not bootstrapped yet");
    const auto bot = find_bot_identity(route_.keys, name);
    if (!bot)
      return std::unexpected(bot.error());
    if (what.step == 0)
      what.step = storage::read_charter(txn_, bot->who).steps + 1;
    what.signer = bot->keys.sign.public_half();
    what.signature = bot->keys.sign.sign(label::deployment, content(*cluster));
    return {};
  }

  /// What the bot runs from now on. A refusal tells who owns it, and what to do.
  result<api::applied> say(bytes entry, const std::string& about) {
    auto done = propose(std::move(entry), about);
    if (done) {
      done->checked = true;
      await_runner();
      const auto after = route_.store->read();
      done->missing_kinds = {find_missing_kinds(after, storage::find_bot_named(after, name_).value_or(permalink{}))};
      return done;
    }
    const auto name = name_;
    const auto bot = storage::find_bot_named(txn_, name);
    const auto owner = bot ? storage::read_charter(txn_, *bot).owner : permalink{};
    switch (done.error().code) {
      case ec::not_authorized:
        return fail(ec::already_exists, name + " belongs to " +
                                            (owner == bot ? "the cluster's operators: omit --as"
                                                          : "identity " + owner.hex() + ": add --as OWNER") +
                                            "; or hand it over first: signet bot hand-over " + name + " --to NAME");
      case ec::unknown_identity:
        return fail(ec::unknown_identity,
                    "the signing identity is not published in this cluster; next: signet id publish NAME");
      case ec::version_conflict:
        return fail(ec::version_conflict, "another command has just changed the release that " + name +
                                              " runs; check signet bot releases " + name + ", then repeat the command");
      default: return done;
    }
  }

  /// The runner of a new bot starts a moment after its deployment, and the next request may need it.
  void await_runner() {
    const auto deadline = std::chrono::steady_clock::now() + bots_timeout;
    while (!ask_runner(name_, status_asked{}) && std::chrono::steady_clock::now() < deadline)
      std::this_thread::sleep_for(5ms);
  }

  /// Every request that selects a release goes through here, so `select` runs only if the release loads.
  template <class Select>
  result<api::applied> once_loaded(const release_candidate& what, const Select& select) {
    route_.uploads->touch(what.program, route_.clock->steady());
    const auto source = [&]() -> result<bytes> {
      auto stored = storage::read_program(txn_, what.program);
      return stored ? std::move(*stored) : route_.uploads->read(what.program);
    };
    auto done = route_.loader->load(what, source, bots_timeout).and_then(select);
    const auto code = done ? ec::ok : done.error().code;
    if (code != ec::behind && code != ec::not_leader && code != ec::version_conflict) // those requests are repeated
      route_.loader->forget(what);
    return done;
  }

  /// The program is stored only if its absence is the one reason for refusing the deployment.
  result<api::applied> store_and_deploy(const bot_deployment& what) {
    const auto submit = [&] { return say(bot_deployed_entry(what), "the program, or its signature"); };
    const auto store_chunk = [&](const program_part& part) {
      return propose(program_stored_entry(part), "the program").transform([](const api::applied&) {});
    };
    auto done = submit();
    if (!done && done.error().code == ec::not_found)
      done = route_.uploads->store(txn_, what.program, store_chunk, bots_timeout).and_then(submit);
    if (done)
      route_.uploads->forget(what.program);
    return done;
  }

  result<api::applied> store_part(const api::store_request& asked) {
    program_part part;
    part.program = id<digest>(asked.program);
    part.size_bytes = asked.size;
    part.part = asked.part;
    auto data = from_base64url(asked.data);
    if (!data || part.program.is_zero())
      return fail(ec::configuration, "a program chunk needs the fields program and data");
    part.data = std::move(*data);
    return route_.uploads->add(part, route_.clock->steady()).transform([] { return api::applied{}; });
  }

  result<api::applied> deploy(const api::deploy_request& asked) {
    bot_deployment what;
    what.name = name_;
    what.program = id<digest>(asked.program);
    what.manifest = asked.manifest;
    try {
      const auto manifest = bots::read_manifest(what.manifest);
      if (manifest.name != what.name)
        return fail(ec::configuration, "the program declares the bot name " + manifest.name);
      if (!manifest.open_to_named_clients.empty() && storage::find_level(txn_) < level_of_named_clients)
        return fail(ec::configuration,
                    "named clients in open_to_clients need cluster feature level 5; finish the rolling upgrade first");
      if (!manifest.state_versions.empty() && storage::find_level(txn_) < storage::level_of_operators)
        return fail(ec::configuration,
                    "the version of a kind needs cluster feature level 5; finish the rolling upgrade first");
      if (manifest.network && !asked.allow_network)
        return fail(ec::configuration,
                    "this program requires network access; to grant it: signet bot deploy --allow-network");
    } catch (const std::invalid_argument& why) {
      return fail(ec::configuration, why.what());
    }
    auto bot = find_bot_identity(route_.keys, what.name);
    if (!bot)
      return std::unexpected(bot.error());
    if (storage::is_removal_unfinished(txn_, bot->who))
      return fail(ec::configuration,
                  "the removal of " + what.name + " was interrupted; finish it first: signet bot remove " + what.name);
    what.bot = bot->who;
    what.identity = to_bytes(bot->first.serialised());
    if (const auto signed_by = sign(what, what.name, asked.owner,
                                    [&](const cluster_id& cluster) { return deployment_content(cluster, what); });
        !signed_by)
      return std::unexpected(signed_by.error());
    auto done = once_loaded({what.name, what.program, what.manifest}, [&] { return store_and_deploy(what); });
    if (done) {
      done->bot = what.bot.hex();
      done->release = done->epoch;
    }
    return done;
  }

  result<api::applied> propose(bytes entry, const std::string& about) {
    const auto answer = propose_and_wait(*route_.system, route_.replica, std::move(entry), may_use_reserve_);
    if (!answer)
      return std::unexpected(answer.error());
    if (answer->code != ec::ok)
      return fail(answer->code, about);
    return api::applied{.index = value(answer->index), .epoch = answer->epoch};
  }

  template <class Question>
  std::optional<std::string> ask_runner(const std::string& name, const Question& question) {
    if (!route_.supervisor)
      return std::nullopt;
    caf::scoped_actor self{*route_.system};
    bot_actor runner;
    self->request(route_.supervisor, bots_timeout, supervision::find_child{name})
        .receive([&](const caf::actor& found) { runner = caf::actor_cast<bot_actor>(found); },
                 [](const caf::error&) {});
    std::optional<std::string> out;
    if (runner)
      self->request(runner, bots_timeout, question)
          .receive([&](const std::string& said) { out = said; }, [](const caf::error&) {});
    return out;
  }

  const bots_route& route_;
  storage::read_txn txn_;
  std::string name_; // of the bot that the request is about
  permalink who_;
  bool may_use_reserve_ = false; // of the disk
};

} // namespace

result<std::string> bots_route::answer(const std::string& request) const { return answering{*this}.answer(request); }

} // namespace signet
