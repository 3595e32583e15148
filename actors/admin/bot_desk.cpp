#include "actors/admin/bot_desk.hpp"

#include "actors/admin/actor_queries.hpp"
#include "actors/admin/invocation_queries.hpp"
#include "actors/bots/bot_runner.hpp"
#include "actors/replica/propose_and_wait.hpp"
#include "invocation_rules.hpp"
#include "messages/util/json_input.hpp"
#include "signet/turn_json.hpp"
#include "storage/setup/cluster_keys.hpp"
#include "storage/views/actors.hpp"
#include "storage/views/bot_removal.hpp"
#include "storage/views/level.hpp"
#include "storage/views/read.hpp"

#include <caf/scoped_actor.hpp>
#include <nlohmann/json.hpp>

namespace signet {
namespace {
using namespace std::chrono_literals;
using nlohmann::json;

constexpr auto bots_patience = 2s;
constexpr std::size_t letters_at_once = 100;

json or_null(const auto& id) { return id.is_zero() ? json(nullptr) : json(id.hex()); }

std::string_view shown_name(std::string_view timer) { return timer == deadline_timer ? bots::call_timer : timer; }

json describe(const bot_cause& cause) {
  switch (cause.what) {
    case bot_cause::kind::message: return {{"message", value(cause.position)}};
    case bot_cause::kind::timer: return {{"timer", shown_name(cause.timer)}, {"due_ms", value(cause.due)}};
    case bot_cause::kind::online: return {{"presence", "online"}};
    case bot_cause::kind::offline: return {{"presence", "offline"}};
    case bot_cause::kind::sealed: return {{"sealed", value(cause.seal.index)}, {"leaf", cause.seal.leaf}};
    case bot_cause::kind::mail: return {{"mail", value(cause.mail.index)}, {"item", cause.mail.item}};
  }
  return nullptr;
}

class answering {
public:
  answering(const bot_desk& desk, const json& asked) : desk_{desk}, asked_{asked}, txn_{desk.store->read()} {}

  result<json> answer() {
    const auto what = text("do");
    if (what == "list")
      return list();
    if (what == "store")
      return store_part();
    if (what == "deploy")
      return deploy();
    const auto bot = storage::find_bot_named(txn_, text("bot"));
    const bool is_of_removal = what == "holdings" || what == "remove";
    if (!bot || (storage::is_removed_bot(txn_, *bot) && what != "hand-over" && !(is_of_removal && storage::is_removal_unfinished(txn_, *bot))))
      return fail(ec::not_found, "no bot " + text("bot") + "; signet bot list names them");
    who_ = *bot;
    if (what == "show")
      return show(who_, *storage::find_bot(txn_, who_));
    if (what == "releases")
      return releases();
    if (what == "tail")
      return tail();
    if (what == "conversation")
      return conversation();
    if (what == "dead-letters")
      return dead_letters();
    if (what == "program")
      return program_part_now();
    if (what == "actors")
      return list_actors(txn_, who_, text("kind"), id<permalink>("after"));
    if (what == "settings")
      return show_settings(storage::read_settings(txn_, who_));
    if (what == "configure")
      return configure();
    if (what == "release")
      return release();
    if ((is_of_removal || what == "move") && storage::find_level(txn_) < storage::level_of_journals)
      return fail(ec::configuration, "this needs all nodes of the cluster at this release; finish the upgrade first");
    if (what == "holdings")
      return show_holdings(txn_, who_);
    if (what == "remove")
      return remove();
    if (what == "move")
      return move();
    return order(what);
  }

private:
  std::string text(const char* key) const { return asked_.value(key, std::string{}); }
  std::uint64_t number(const char* key) const { return asked_.value(key, std::uint64_t{0}); }
  template <class Id>
  Id id(const char* key) const {
    return Id::parse(text(key)).value_or(Id{});
  }

  json list() {
    auto out = json::array();
    for (const auto& bot : storage::read_bots(txn_))
      if (value(bot.row.release) != 0)
        out.push_back(show(bot.bot, bot.row));
    return out;
  }

  json show(const permalink& who, const storage::bot_row& row) {
    json out{{"name", row.name},         {"bot", who.hex()},          {"release", value(row.release)}, {"paused", row.paused},
             {"turns", row.turns},       {"failures", row.failures},  {"dead_letters", row.dead_letters}, {"epoch", row.epoch}};
    const auto charter = storage::read_charter(txn_, who);
    out["owner"] = or_null(charter.owner);
    out["step"] = charter.steps;
    out["letters_dropped"] = charter.letters_dropped;
    out["before"] = value(release_before(who, row.release));
    if (auto release = storage::find_release(txn_, who, row.release)) {
      out["program"] = or_null(release->program);
      out["signer"] = or_null(release->signer);
      out["manifest"] = parse_json(release->manifest);
    }
    if (auto said = ask_runner(row.name, status_asked{}))
      out["here"] = parse_json(*said);
    return out;
  }

  json releases() {
    auto out = json::array();
    const auto runs = storage::find_bot(txn_, who_)->release;
    for (const auto& each : storage::read_releases(txn_, who_))
      out.push_back({{"release", value(each.index)},
                     {"runs", each.index == runs},
                     {"time_ms", value(each.row.time)},
                     {"program", or_null(each.row.program)},
                     {"signer", or_null(each.row.signer)},
                     {"manifest", parse_json(each.row.manifest)}});
    show_pins(txn_, who_, out);
    return out;
  }

  result<json> program_part_now() {
    const auto program = storage::find_release(txn_, who_).value_or(storage::release_row{}).program;
    if (program.is_zero())
      return fail(ec::not_found, "its program runs within the node");
    const auto part = storage::get<storage::table::program_parts>(txn_, {program, static_cast<std::uint32_t>(number("part"))});
    return json{{"data", to_base64url(part ? part->raw : bytes_view{})}};
  }

  result<json> tail() {
    const auto said = ask_runner(text("bot"), bot_log_asked{});
    const auto status = ask_runner(text("bot"), status_asked{});
    if (!said || !status)
      return fail(ec::not_found, "the bot does not run on this node yet");
    auto lines = parse_json(*said);
    for (auto each = lines.begin(); each != lines.end();)
      each = each->value("number", std::uint64_t{0}) <= number("after") ? lines.erase(each) : each + 1;
    return json{{"lines", lines}, {"runs_here", parse_json(*status).value("phase", "") == "working"}};
  }

  result<json> conversation() {
    const auto user = id<permalink>("user");
    const auto row = storage::read_conversation(txn_, who_, user);
    const auto memory = storage::find_bot_memory(txn_, who_, user);
    const auto waiting = storage::read_bot_queue(txn_, who_, user, row.handled, 1'000);
    json out{{"user", user.hex()},
             {"turn", row.turn},
             {"status", storage::name(row.status)},
             {"attempts", row.attempts},
             {"waiting", waiting.size()},
             {"state", nullptr},
             {"timers", json::array()}};
    if (row.letter != 0)
      out["letter"] = row.letter;
    if (memory && memory->json) {
      out["state"] = parse_json(as_text(memory->data));
    } else if (memory) {
      out["state"] = {{"$bytes", to_base64url(memory->data)}};
      if (const auto* within = find_trusted())
        out["shown"] = parse_json(within->show_state(memory->data));
    }
    storage::scan<storage::table::bot_timer_names>(
      txn_, storage::encode_key(storage::bot_user_key{who_, user}), [&](const storage::bot_timer_name_key& key, const storage::due_row& due) {
        if (key.bot != who_ || key.user != user)
          return false;
        out["timers"].push_back({{"name", shown_name(key.name)}, {"due_ms", value(due.due)}});
        return out["timers"].size() < 100;
      });
    show_actor(txn_, who_, user, text("table"), text("after"), out);
    show_invocation(txn_, who_, user, out);
    return out;
  }

  /// Null: its program runs in a process of its own, or not on this node.
  const trusted_bot* find_trusted() {
    const auto bot = storage::find_bot(txn_, who_);
    const auto release = storage::find_release(txn_, who_, bot->release);
    const auto found = desk_.trusted->find(bot->name);
    return release && release->program.is_zero() && found != desk_.trusted->end() ? &found->second : nullptr;
  }

  json dead_letters() {
    auto out = json::array();
    for (const auto& each : storage::read_dead_letters(txn_, who_, number("from"), letters_at_once)) {
      out.push_back({{"letter", each.number},
                     {"user", each.row.user.hex()},
                     {"actor", storage::find_actor_name(txn_, who_, each.row.user)},
                     {"time_ms", value(each.row.time)},
                     {"attempts", each.row.attempts},
                     {"cause", describe(each.row.cause)},
                     {"error", each.row.error},
                     {"trace", each.row.trace}});
      show_progress_of_letter(txn_, who_, each, out.back());
    }
    return out;
  }

  // -- orders ----------------------------------------------------------------------------------------------------------

  result<json> order(const std::string& what) {
    using kind = bot_order_given::kind;
    bot_order_given given;
    given.bot = who_;
    given.user = id<permalink>("user");
    given.number = number("letter");
    if (given.user.is_zero() && !text("user").empty())
      return fail(ec::configuration, "'" + text("user") + "' is no permalink; nothing was done");
    if (what == "pause" || what == "resume")
      given.what = what == "pause" ? kind::pause : kind::resume;
    else if (what == "hand-over")
      given.what = kind::hand_over;
    else if ((what == "retry" || what == "drop") && given.number != 0)
      given.what = what == "retry" ? kind::retry : kind::drop;
    else
      return fail(ec::configuration, "unknown request '" + what + "', or without its letter");
    if (const auto letter = storage::find_dead_letter(txn_, who_, given.number); what == "retry" && letter && bots::is_rejection(letter->error))
      return fail(ec::configuration, "dead letter " + std::to_string(given.number) + " cannot be retried: " + letter->error);
    return propose(bot_ordered_entry(given), given.number != 0    ? "dead letter " + std::to_string(given.number)
                                             : given.user.is_zero() ? "the bot"
                                                                    : "this user");
  }

  result<json> move() {
    const auto target = number("index") != 0 ? log_index{number("index")} : storage::find_bot(txn_, who_)->release;
    const auto releases = "; signet bot releases " + text("bot") + " shows what there is";
    if (!storage::find_release(txn_, who_, target))
      return fail(ec::not_found, "there is no release " + to_string(target) + releases);
    const auto count = count_movable(txn_, who_, id<permalink>("user"), log_index{number("from")}, target);
    if (count == 0)
      return fail(ec::not_found, "no such invocation is pinned to another release than " + to_string(target) + releases);
    return propose(bot_ordered_entry({who_, bot_order_given::kind::move, value(target), id<permalink>("user"), number("from")}), "these invocations have ended")
      .map([&](const json&) { return json{{"moved", count}, {"release", value(target)}}; });
  }

  /// Deletes a part. The caller repeats it until there is no such bot.
  result<json> remove() {
    return propose(bot_ordered_entry({who_, bot_order_given::kind::remove, 0, {}}), "the bot");
  }

  result<json> configure() {
    if (storage::find_level(txn_) == level_first)
      return fail(ec::configuration, "settings need all nodes of the cluster at this release; finish the upgrade first");
    return find_settings_key(desk_.keys, text("bot"))
      .and_then([&](const data_key& key) { return read_setting_changes(asked_, storage::read_settings(txn_, who_), key); })
      .and_then([&](const std::vector<bot_setting>& changes) {
        return propose(bot_ordered_entry({.bot = who_, .what = bot_order_given::kind::configure, .user = {}, .settings = changes}), "the bot");
      });
  }

  /// 0: there is none.
  log_index release_before(const permalink& who, log_index runs) const {
    log_index out{};
    for (const auto& each : storage::read_releases(txn_, who))
      if (each.index < runs)
        out = each.index;
    return out;
  }

  result<json> release() {
    const auto index = number("index") != 0 ? log_index{number("index")} : release_before(who_, storage::find_bot(txn_, who_)->release);
    if (value(index) == 0)
      return fail(ec::not_found, "this is the first release of the bot; there is none before it");
    const auto name = text("bot");
    bot_order_given order{who_, bot_order_given::kind::release, value(index), {}};
    const auto signed_by = sign(order, name, [&](const cluster_id& cluster) { return rollback_content(cluster, name, order.step, index); });
    if (!signed_by)
      return tl::make_unexpected(signed_by.error());
    auto done = say(bot_ordered_entry(order), "release " + to_string(index));
    if (done)
      (*done)["release"] = value(index);
    return done;
  }

  /// As the request says; else with the key that only nodes have.
  template <class What, class Content>
  status sign(What& what, const std::string& name, const Content& content) const {
    what.step = number("step");
    what.signer = id<public_key>("signer");
    what.signature = id<signature>("signature");
    if (!what.signer.is_zero())
      return {};
    const auto cluster = storage::find_cluster(txn_);
    if (!cluster)
      return fail(ec::not_leader, "no cluster is founded yet");
    const auto bot = find_bot_identity(desk_.keys, name);
    if (!bot)
      return tl::make_unexpected(bot.error());
    what.step = storage::read_charter(txn_, bot->who).steps + 1;
    what.signer = bot->keys.sign.public_half();
    what.signature = bot->keys.sign.sign(label::deployment, content(*cluster));
    return {};
  }

  /// What the bot runs from now on. A refusal tells who owns it, and what to do.
  result<json> say(bytes entry, const std::string& about) {
    auto done = propose(std::move(entry), about);
    if (done)
      return done;
    const auto name = text("bot");
    const auto bot = storage::find_bot_named(txn_, name);
    const auto owner = bot ? storage::read_charter(txn_, *bot).owner : permalink{};
    switch (done.error().code) {
      case ec::not_authorized:
        return fail(ec::already_exists, name + " belongs to " +
                                          (owner == bot ? "those who run the cluster: leave --as out" : "identity " + owner.hex() + ": add --as OWNER") +
                                          "; or hand it over first: signet bot hand-over " + name + " --to NAME");
      case ec::unknown_identity:
        return fail(ec::unknown_identity, "who signs must be known to the cluster; next: signet id publish NAME");
      case ec::version_conflict:
        return fail(ec::version_conflict, "somebody else has just changed what " + name + " runs; look at signet bot releases " + name +
                                            ", then give the same command again");
      default: return done;
    }
  }

  result<json> store_part() {
    program_part part;
    part.program = id<digest>("program");
    part.size_bytes = number("size");
    part.part = static_cast<std::uint32_t>(number("part"));
    auto data = from_base64url(text("data"));
    if (!data || part.program.is_zero())
      return fail(ec::configuration, "a part of a program needs its program and its data");
    part.data = std::move(*data);
    return propose(program_stored_entry(part), "the program");
  }

  result<json> deploy() {
    bot_deployment what;
    what.name = text("bot");
    what.program = id<digest>("program");
    what.manifest = text("manifest");
    try {
      const auto manifest = bots::read_manifest(what.manifest);
      if (manifest.name != what.name)
        return fail(ec::configuration, "the program calls itself " + manifest.name);
      if (manifest.is_of_actors() && storage::find_level(txn_) == level_first)
        return fail(ec::configuration, "actors, signatures() and handlers of dead letters need all nodes of the cluster at this release; finish the upgrade first");
      if (manifest.network && !asked_.value("allow_network", false))
        return fail(ec::configuration, "this program asks for the network; if it shall have it: signet bot deploy --allow-network");
    } catch (const std::invalid_argument& why) {
      return fail(ec::configuration, why.what());
    }
    auto bot = find_bot_identity(desk_.keys, what.name);
    if (!bot)
      return tl::make_unexpected(bot.error());
    if (storage::is_removal_unfinished(txn_, bot->who))
      return fail(ec::configuration, "the removal of " + what.name + " was interrupted; finish it first: signet bot remove " + what.name);
    what.bot = bot->who;
    what.identity = to_bytes(bot->first.serialised());
    if (const auto signed_by = sign(what, what.name, [&](const cluster_id& cluster) { return deployment_content(cluster, what); }); !signed_by)
      return tl::make_unexpected(signed_by.error());
    auto done = say(bot_deployed_entry(what), "the program, or its signature");
    if (done) {
      (*done)["bot"] = what.bot.hex();
      (*done)["release"] = (*done)["epoch"];
    }
    return done;
  }

  result<json> propose(bytes entry, const std::string& about) {
    const auto answer = propose_and_wait(*desk_.system, desk_.replica, std::move(entry));
    if (!answer)
      return tl::make_unexpected(answer.error());
    if (answer->code != ec::ok)
      return fail(answer->code, about);
    return json{{"index", value(answer->index)}, {"epoch", answer->epoch}};
  }

  template <class Question>
  std::optional<std::string> ask_runner(const std::string& name, const Question& question) {
    if (!desk_.supervisor)
      return std::nullopt;
    caf::scoped_actor self{*desk_.system};
    bot_actor runner;
    self->request(desk_.supervisor, bots_patience, supervision::find_child{name})
      .receive([&](const caf::actor& found) { runner = caf::actor_cast<bot_actor>(found); }, [](const caf::error&) {});
    std::optional<std::string> out;
    if (runner)
      self->request(runner, bots_patience, question)
        .receive([&](const std::string& said) { out = said; }, [](const caf::error&) {});
    return out;
  }

  const bot_desk& desk_;
  const json& asked_;
  storage::read_txn txn_;
  permalink who_;
};

} // namespace

result<std::string> bot_desk::answer(const std::string& request) const {
  const auto asked = parse_json(request);
  if (!asked.is_object())
    return fail(ec::configuration, "the request is no JSON object");
  try {
    auto out = answering{*this, asked}.answer();
    if (!out)
      return tl::make_unexpected(out.error());
    return out->dump(-1, ' ', false, json::error_handler_t::replace);
  } catch (const json::exception&) {
    return fail(ec::configuration, "a field of the request has the wrong type");
  }
}

} // namespace signet
