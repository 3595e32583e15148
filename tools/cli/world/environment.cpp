#include "tools/cli/world/environment.hpp"

#include "actor_json.hpp"
#include "actors/admin/invocation_queries.hpp"
#include "actors/admin/letter_orders.hpp"
#include "actors/admin/shared_step_names.hpp"
#include "actors/bots/scheduler/actor_turns.hpp"
#include "actors/requests/client_access.hpp"
#include "net/download_rules.hpp"
#include "signet/turn_json.hpp"
#include "storage/views/actors.hpp"

namespace signet::world {
namespace {

using order_kind = bot_order_given::kind;

constexpr std::uint64_t service_fault_odds = 7;

std::string text_of(const json& arguments) { return std::string{as_text(body_of(arguments))}; }

} // namespace

json environment::obey(std::string_view command, const json& arguments) {
  static const std::map<std::string_view, json (environment::*)(const json&)> commands{
      {"user", &environment::user},
      {"send", &environment::send},
      {"send_file", &environment::send_file},
      {"request", &environment::request},
      {"use_callback", &environment::use_callback},
      {"connect", &environment::connect},
      {"take", &environment::take},
      {"trouble", &environment::trouble},
      {"read_file", &environment::read_file},
      {"settle", &environment::settle},
      {"advance", &environment::advance},
      {"crash", &environment::crash},
      {"choose_service_fault", &environment::choose_service_fault},
      {"check_replay", &environment::check_replay},
      {"state", &environment::state},
      {"set_state", &environment::set_state},
      {"rows", &environment::rows},
      {"query", &environment::query},
      {"deploy", &environment::deploy},
      {"move", &environment::move},
      {"cancel", &environment::cancel},
      {"erase", &environment::erase},
      {"dead_letters", &environment::dead_letters},
      {"retry", &environment::retry},
      {"cancel_letter", &environment::cancel_letter},
      {"drop", &environment::drop}};
  if (const auto config = arguments.find("config"); config != arguments.end())
    for (const auto& [name, settings] : config->items())
      node_.configure(node_.bot(name), settings.get<bots::text_map>());
  if (command == "configure")
    return {};
  return (this->*commands.at(command))(arguments);
}

person& environment::person_of(const json& arguments) {
  const std::string name = arguments.at("person");
  return people_.try_emplace(name, node_, name).first->second;
}

environment::actor_address environment::actor_of(const json& arguments) {
  node_.settle();
  const std::string name = arguments.at("actor");
  return {bot_of(arguments), name, id_of_actor(name)};
}

// ---- people
// ----------------------------------------------------------------------------------------------------------

json environment::user(const json& arguments) {
  bot_of(arguments);
  return person_of(arguments).id().hex();
}

json environment::send(const json& arguments) {
  message_draft draft;
  draft.type = arguments.at("type");
  draft.content_type = arguments.value("content_type", "");
  draft.body = body_of(arguments);
  person_of(arguments).send(bot_of(arguments), std::move(draft));
  return {};
}

json environment::send_file(const json& arguments) {
  person_of(arguments).send_file(bot_of(arguments), arguments.at("name"), body_of(arguments));
  return {};
}

json environment::request(const json& arguments) {
  actor_request request;
  request.actor = arguments.at("actor");
  request.type = arguments.at("type");
  request.confirm = true;
  request.body = text_of(arguments);
  for (const auto& [name, text] : arguments.at("headers").items())
    request.headers[ascii_lowercase(name)] = text;
  person_of(arguments).request(bot_of(arguments), request);
  return {};
}

json environment::use_callback(const json& arguments) {
  node_.settle();
  person_of(arguments).use_callback(bot_of(arguments), arguments.at("url").get<std::string>(), text_of(arguments));
  return {};
}

json environment::connect(const json& arguments) {
  person_of(arguments).connect(arguments.at("devices"));
  return {};
}

/// The oldest "count" messages, which stay in the inbox with "peek".
json environment::take(const json& arguments) {
  node_.settle();
  auto& inbox = person_of(arguments).inbox(bot_of(arguments));
  const auto end = inbox.begin() + std::min(std::ssize(inbox), arguments.value("count", std::ssize(inbox)));
  json out = json::array_t(inbox.begin(), end);
  if (!arguments.contains("peek"))
    inbox.erase(inbox.begin(), end);
  return out;
}

/// Why a message may be missing. Each reason begins with "; ".
json environment::trouble(const json& arguments) {
  const auto& asked = bot_of(arguments);
  const auto user = person_of(arguments).id();
  std::string out;
  for (const auto& letter : dead_letters({})) {
    const std::string owner = letter["owner"], error = letter["error"], trace = letter["trace"];
    out.append("; ")
        .append(owner)
        .append(" has failed: ")
        .append(error)
        .append(trace.empty() ? "" : "\n")
        .append(trace);
  }
  for (auto& bot : node_.all_bots()) {
    for (const auto& [whose, sentence] : bot.failing.describe_steps(node_.log.txn()))
      out.append("; in ").append(node_.name_of(bot, whose)).append(", ").append(sentence);
    if (bot.core && bot.core->picture().backing_off > 0 && !bot.failing.outage().empty())
      out.append("; ").append(bot.failing.outage());
  }
  if (const auto suspended = storage::read_open_work(node_.log.txn(), asked.id(), user).suspended;
      out.empty() && suspended && suspended->calls)
    out = "; the handler is waiting, and only advance moves the clock";
  return out;
}

json environment::read_file(const json& arguments) {
  json out = json::object();
  bots::write_body(out, node_.files.content_of(digest::parse(arguments.value("file", "")).value_or(digest{})));
  return out;
}

// ---- time and faults
// -------------------------------------------------------------------------------------------------

json environment::settle(const json& /*arguments*/) {
  node_.settle();
  return {};
}

json environment::advance(const json& arguments) {
  const std::int64_t ms = arguments.at("ms");
  if (ms < 0)
    throw failure{"cannot advance time by a negative duration"};
  const bool settles = arguments.contains("settles");
  if (settles)
    node_.settle();
  node_.advance(static_cast<std::uint64_t>(ms));
  if (settles)
    node_.settle();
  return {};
}

json environment::crash(const json& /*arguments*/) {
  node_.crash();
  return {};
}

json environment::choose_service_fault(const json& arguments) {
  const std::string name = arguments.at("name");
  const auto choice = node_.faults.choose(3, service_fault_odds);
  if (choice == 0)
    return "none";
  node_.faults.note(name + (choice == 1 ? " cannot be reached" : " is done, and its answer is lost"));
  return choice == 1 ? "unreachable" : "answer lost";
}

json environment::check_replay(const json& arguments) {
  node_.settle();
  node_.programs.check_replay(arguments.contains("with_results"));
  return {};
}

// ---- actors
// ----------------------------------------------------------------------------------------------------------

json environment::state(const json& arguments) {
  const auto actor = actor_of(arguments);
  auto memory = storage::find_bot_memory(node_.log.txn(), actor.bot.id(), actor.id).value_or(bot_memory{});
  return bots::state_to_json({memory.json, std::move(memory.data)});
}

/// No entry of the log sets a state without a turn, so this writes the view.
json environment::set_state(const json& arguments) {
  const auto actor = actor_of(arguments);
  const std::string kind{kind_of(actor.name)};
  if (kind != "user" && std::ranges::count(actor.bot.manifest.actors, kind) == 0)
    throw failure{"bot " + actor.bot.name + " has no actors of the kind \"" + kind + "\""};
  bots::turn_result change;
  const auto& state = change.state.emplace(bots::state_from_json(arguments.at("state")));
  if (const auto excess = bots::find_excess(change))
    throw failure{*excess};
  const storage::bot_user_key key{actor.bot.id(), actor.id};
  if (state.data.empty())
    storage::erase<storage::table::bot_states>(node_.log.txn(), key);
  else
    storage::put<storage::table::bot_states>(node_.log.txn(), key, {{state.json, state.data}});
  node_.restart();
  return {};
}

json environment::rows(const json& arguments) {
  const auto actor = actor_of(arguments);
  const auto prefix = arguments.at("table").get<std::string>() + "/";
  auto out = json::array();
  storage::scan_actor_rows(node_.log.txn(), {actor.bot.id(), actor.id, prefix}, [&](const bot_row_change& row) {
    if (!row.key.starts_with(prefix))
      return false;
    out.push_back(json::array({row.key.substr(prefix.size()), bots::state_to_json({row.value.json, row.value.data})}));
    return true;
  });
  return out;
}

json environment::query(const json& arguments) {
  const auto actor = actor_of(arguments);
  bot_query asked{.bot = actor.bot.id(), .actor = actor.name, .name = arguments.at("name"), .text = text_of(arguments)};
  asked.is_from_client = arguments.contains("person");
  if (asked.is_from_client)
    asked.asker = person_of(arguments).id();
  std::string trace;
  const auto outcome = node_.query(actor.bot, asked, trace);
  const bool is_refused = outcome.how == query_outcome::kind::refused;
  if (!is_refused && outcome.how != query_outcome::kind::answered)
    throw failure{"the query \"" + asked.name + "\" has failed: " + outcome.text + (trace.empty() ? "" : "\n") + trace};
  return {{"is_refused", is_refused}, {"type", outcome.type}, {"text", outcome.text}};
}

// ---- the operator
// ----------------------------------------------------------------------------------------------------

/// A name in open_to_clients stands for the person who has that name in the test.
json environment::deploy(const json& arguments) {
  const auto& bot = node_.deploy(arguments.at("program"), bots::read_manifest(arguments.at("manifest").dump()));
  std::set<std::string> names;
  for (const auto& [entry, clients] : bot.manifest.open_to_named_clients)
    names.insert(clients.begin(), clients.end());
  for (const auto& name : names) {
    const bot_setting grant{grant_of_client(name, identity_of_person(name).id), bot_setting::kind::plain};
    node_.must_append(
        bot_ordered_entry({.bot = bot.id(), .what = order_kind::configure, .user = {}, .settings = {grant}}),
        "the client " + name);
  }
  return bot.id().hex();
}

namespace {

std::string advice_for(std::string_view reasons) {
  return reasons.find(unproven_step_order) == std::string_view::npos
             ? "deploy a release that matches, or set the option force"
             : "give steps distinct names, or set the option force";
}

bool is_forced(const json& arguments) { return arguments.value("force", false); }

} // namespace

json environment::move(const json& arguments) {
  const auto& bot = bot_of(arguments);
  const auto target = storage::find_bot(node_.log.txn(), bot.id()).value().release;
  std::string refusals;
  for (const auto& user : find_movable(node_.log.txn(), bot.id(), {}, {}, target)) {
    if (const auto checked = is_forced(arguments) ? status{} : node_.check_of_newest(bot).check_move(user); !checked)
      refusals += node_.name_of(bot, user) + " was not moved: " + checked.error().context + "; ";
    else
      node_.must_append(bot_ordered_entry({bot.id(), order_kind::move, value(target), user}), "the move");
  }
  if (!refusals.empty())
    throw failure{refusals + advice_for(refusals)};
  return {};
}

json environment::cancel(const json& arguments) {
  const auto actor = actor_of(arguments);
  bot_order_given order{actor.bot.id(), order_kind::cancel, 0, actor.id};
  order.step = find_turn_to_abort(node_.log.txn(), order.bot, order.user);
  const auto code = node_.append(bot_ordered_entry(order)).code;
  if (const auto done = explain_cancellation(node_.log.txn(), order.bot, order.user, code); !done)
    throw failure{"cannot cancel in " + node_.name_of(actor.bot, actor.id) + ": " + done.error().context};
  return {};
}

json environment::erase(const json& arguments) {
  person_of(arguments).erase();
  return {};
}

json environment::dead_letters(const json& /*arguments*/) {
  node_.settle();
  auto out = json::array();
  std::size_t among_all = 0;
  for (const auto& [bot, number] : node_.letters()) {
    ++among_all;
    auto letter = storage::find_dead_letter(node_.log.txn(), bot->id(), number);
    if (!letter)
      continue;
    letter->cause.letter = number;
    bots::turn_request request;
    request.cause =
        stored_bot{node_.log.committed(), bot->id(), {}}.content_of(letter->user, letter->cause, false).what;
    out.push_back(
        {{"letter", among_all},
         {"bot", bot->name},
         {"actor", name_as_actor(storage::find_actor_name(node_.log.txn(), bot->id(), letter->user), letter->user)},
         {"error", letter->error},
         {"trace", letter->trace},
         {"number", number},
         {"owner", node_.name_of(*bot, letter->user)},
         {"attempts", letter->attempts},
         {"request", bots::to_line(request)}});
  }
  return out;
}

std::pair<hosted_bot&, storage::dead_letter_found> environment::letter_of(const json& arguments) {
  const std::uint64_t asked = arguments.at("letter");
  simulated_node::letter_address address;
  if (arguments.contains("bot"))
    address = {&bot_of(arguments), asked};
  else if (asked - 1 < node_.letters().size())
    address = node_.letters()[asked - 1];
  if (address.bot != nullptr)
    if (auto letter = storage::find_dead_letter(node_.log.txn(), address.bot->id(), address.number))
      return {*address.bot, {address.number, std::move(*letter)}};
  throw failure{"there is no dead letter " + std::to_string(asked)};
}

/// A dead letter that no handler can run stays as it is.
json environment::retry(const json& arguments) {
  const auto [bot, letter] = letter_of(arguments);
  if (find_retry_error(node_.log.committed(), bot.id(), letter))
    return {};
  const auto orders = plan_retry(node_.check_of_newest(bot), letter, {.is_forced = is_forced(arguments)});
  if (!orders && orders.error().code == ec::not_authorized)
    throw failure{"the dead letter cannot be retried: its caller has moved on; drop it, or retry it with force"};
  if (!orders)
    throw failure{"the dead letter cannot be retried: " + orders.error().context + "; " +
                  advice_for(orders.error().context)};
  for (const auto& each : *orders)
    node_.must_append(bot_ordered_entry(each), "the retry");
  return {};
}

json environment::cancel_letter(const json& arguments) {
  const auto [bot, letter] = letter_of(arguments);
  const auto orders = plan_retry(node_.check_of_newest(bot), letter, {.cancels = true});
  if (!orders)
    throw failure{"the dead letter cannot be cancelled: " + orders.error().context};
  for (const auto& each : *orders)
    node_.must_append(bot_ordered_entry(each), "the cancellation");
  return {};
}

json environment::drop(const json& arguments) {
  const auto [bot, letter] = letter_of(arguments);
  node_.must_append(bot_ordered_entry(plan_drop(node_.log.txn(), bot.id(), letter.number)), "the drop");
  return {};
}

} // namespace signet::world
