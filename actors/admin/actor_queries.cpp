#include "actors/admin/actor_queries.hpp"

#include "actors/admin/invocation_details.hpp"
#include "actors/bots/hosting/bot_settings.hpp"
#include "actors/bots/scheduler/actor_turns.hpp"
#include "actors/requests/bot_query.hpp"
#include "actors/requests/client_access.hpp"
#include "storage/views/actors.hpp"
#include "storage/views/bot_removal.hpp"
#include "storage/views/operator_turns.hpp"
#include "storage/views/read.hpp"

#include <future>
#include <sstream>

namespace signet {
namespace {

constexpr std::size_t actors_per_page = 1'000, rows_per_page = 20, tables_shown_max = 100;
constexpr std::size_t settings_bytes_max = 64UL * 1024;

std::optional<std::string> grant_of_host(const std::string& host) {
  const auto normal = host.size() < 200 && host.find_first_of("/?#*") == std::string::npos
                          ? host_of_url("https://" + host)
                          : std::nullopt;
  return normal ? std::optional{std::string{host_grant} + *normal} : std::nullopt;
}

std::optional<std::string> grant_of_address(const std::string& address) {
  const auto normal = normal_address(address);
  return normal ? std::optional{std::string{address_grant} + *normal} : std::nullopt;
}

/// `binding` is NAME=PERMALINK. A name that is a permalink always stands for that identity, so it cannot be bound.
std::optional<std::string> grant_of_binding(const std::string& binding) {
  const auto end = binding.find('=');
  const auto name = binding.substr(0, end);
  const auto who = permalink::parse(binding.substr(end + 1));
  return who && bots::is_client_name(name) && !permalink::parse(name) ? std::optional{grant_of_client(name, *who)}
                                                                      : std::nullopt;
}

/// Whether the word names this setting or grant, or the client name that this grant binds.
bool is_named_by(const bot_setting& setting, const std::string& word) {
  return setting.name == word || setting.name == grant_of_host(word) || setting.name == grant_of_address(word) ||
         setting.name == grant_of_binding(word) || setting.name.starts_with(std::string{client_grant} + word + "=");
}

bool is_setting_name(const std::string& name) {
  return !name.empty() && name.size() <= 64 && std::ranges::all_of(name, [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '_' || c == '-' || c == '.';
  });
}

/// Its numbers stay, so that no turn of it counts twice.
bool is_deleted(const storage::read_txn& txn, const storage::bot_user_key& key, const admin::bots::actor_entry& actor) {
  return actor.turn != 0 && storage::find_last_edit(txn, key) == actor.turn && actor.waiting == 0 &&
         actor.status == storage::name(storage::conversation_status::running) &&
         !storage::find_bot_memory(txn, key.bot, key.user);
}

} // namespace

result<permalink> find_deployed_bot(const storage::read_txn& txn, const std::string& name) {
  const auto bot = storage::find_bot_named(txn, name);
  if (!bot || storage::is_removed_bot(txn, *bot))
    return fail(ec::not_found, "no bot " + name + "; signet bot list shows the deployed bots");
  return *bot;
}

bool has_rows_of_program(const storage::read_txn& txn, const permalink& bot, const permalink& actor) {
  bool is_found = false;
  storage::scan_actor_rows(txn, {bot, actor, ""}, [&](const bot_row_change& row) {
    is_found = !is_key_of_node(row.key);
    return !is_found;
  });
  return is_found;
}

admin::bots::actor_page list_actors(const storage::read_txn& txn, const permalink& bot, const std::string& kind,
                                    const permalink& after) {
  admin::bots::actor_page out;
  std::size_t seen = 0;
  storage::scan<storage::table::actors>(
      txn, storage::encode_key(storage::bot_user_key{bot, after}), [&](const auto& key, const auto& name) {
        if (key.bot != bot)
          return false;
        if (key.user != after && (kind.empty() || as_text(name.raw).starts_with(kind + "/"))) {
          const auto row = storage::read_conversation(txn, bot, key.user);
          out.actors.push_back({.actor = std::string{as_text(name.raw)},
                                .status = std::string{storage::name(row.status)},
                                .turn = row.turn,
                                .waiting = storage::read_mailbox(txn, bot, key.user, {}, mail_counted_max).size(),
                                .state = std::string{signet::name(find_invocation_state(txn, {bot, key.user}))}});
          if (is_deleted(txn, key, out.actors.back()))
            out.actors.pop_back();
        }
        if (++seen == actors_per_page)
          out.after = key.user.hex();
        return seen < actors_per_page;
      });
  return out;
}

raw_json show_state(bytes_view data, bool is_json) {
  return {is_json ? std::string{as_text(data)} : to_json_text(admin::bots::binary_state{to_base64url(data)})};
}

void show_actor(const storage::read_txn& txn, const permalink& bot, const permalink& actor, const std::string& table,
                const std::string& after, admin::bots::conversation_state& into) {
  const auto party = read_party(txn, bot, actor);
  into.current = describe_invocation(txn, {bot, actor});
  if (!party.actor.empty()) {
    into.actor = party.actor;
    into.waiting = storage::read_mailbox(txn, bot, actor, {}, mail_counted_max).size();
  }
  if (into.waiting >= mail_counted_max)
    into.truncated.emplace_back("waiting");
  const auto awaited = party.awaited.value_or(blocking_wait{});
  if (into.invocation)
    into.invocation->signals.assign(awaited.signals.types.begin(), awaited.signals.types.end());
  for (auto callee : awaited.callees) {
    callee.erase(0, callee.starts_with('/') ? 1 : 0);
    into.calls = into.calls.value_or(callee);
    if (into.invocation)
      into.invocation->callees.push_back(callee);
  }
  std::optional<std::string> next = "";
  for (std::size_t tables = 0; next && tables <= tables_shown_max; ++tables)
    storage::scan_actor_rows(txn, {bot, actor, *std::exchange(next, std::nullopt)}, [&](const bot_row_change& row) {
      if (is_key_of_node(row.key))
        return true;
      into.tables.push_back(row.key.substr(0, row.key.find('/')));
      next = row.key.substr(0, row.key.find('/')) + '0'; // follows the slash
      return false;
    });
  if (into.tables.size() > tables_shown_max) {
    into.tables.pop_back();
    into.truncated.emplace_back("tables");
  }
  if (table.empty())
    return;
  auto& rows = into.rows.emplace();
  const auto from = table + "/" + after + (after.empty() ? "" : "\1");
  storage::scan_actor_rows(txn, {bot, actor, from.substr(0, actor_text_bytes_max)}, [&](const bot_row_change& row) {
    if (!row.key.starts_with(table + "/"))
      return false;
    if (rows.size() == rows_per_page) {
      into.truncated.emplace_back("rows");
      return false;
    }
    rows.push_back({.key = row.key.substr(table.size() + 1), .state = show_state(row.value.data, row.value.json)});
    if (!row.about.is_zero())
      rows.back().about = row.about.hex();
    return true;
  });
}

result<admin::bots::query_answer> run_operator_query(const query_service_handle* service, const permalink& bot,
                                                     const admin::bots::query_request& asked) {
  constexpr std::chrono::seconds timeout{25}; // less than the command line waits for an answer
  if (service == nullptr)
    return fail(ec::overloaded, "the query service is not running");
  const auto promise = std::make_shared<std::promise<query_outcome>>();
  auto future = promise->get_future();
  service->ask({.bot = bot, .actor = asked.actor, .name = asked.name, .text = asked.text},
               [promise](query_outcome outcome) { promise->set_value(std::move(outcome)); });
  if (future.wait_for(timeout) != std::future_status::ready)
    return admin::bots::query_answer{.failure = "it has not answered within " + std::to_string(timeout.count()) + " s"};
  const auto outcome = future.get();
  switch (outcome.how) {
    case query_outcome::kind::answered: return admin::bots::query_answer{.type = outcome.type, .text = outcome.text};
    case query_outcome::kind::refused: return admin::bots::query_answer{.refusal = outcome.text};
    case query_outcome::kind::failed: return admin::bots::query_answer{.failure = outcome.text};
    case query_outcome::kind::unknown: return fail(ec::not_found, outcome.text);
    case query_outcome::kind::denied: return fail(ec::not_authorized, outcome.text);
    case query_outcome::kind::unavailable: break;
  }
  return fail(ec::overloaded, outcome.text);
}

admin::bots::configuration show_settings(const std::vector<bot_setting>& all) {
  bot_settings shown;
  shown.take(all);
  const auto& [hosts, addresses] = shown.grants;
  return {.settings = {shown.values.begin(), shown.values.end()},
          .hosts = {hosts.begin(), hosts.end()},
          .addresses = {addresses.begin(), addresses.end()},
          .clients = {shown.clients.begin(), shown.clients.end()}};
}

result<std::vector<bot_setting>> read_setting_changes(const admin::bots::configure_request& asked,
                                                      const std::vector<bot_setting>& current, const data_key& key) {
  using enum bot_setting::kind;
  const auto refuse = [](const std::string& why) { return fail(ec::configuration, why + "; nothing was changed"); };
  std::vector<bot_setting> out;
  for (const auto& word : asked.unset) {
    const auto before = out.size();
    for (const auto& each : current)
      if (is_named_by(each, word))
        out.push_back({each.name, none});
    if (out.size() == before)
      return refuse("'" + word + "' is neither set nor granted");
  }
  for (const auto what : {plain, secret})
    for (const auto& [name, text] : what == plain ? asked.set : asked.secrets) {
      if (!is_setting_name(name))
        return refuse("the name of a setting must have 1 to 64 characters from A-Z a-z 0-9 _ - .");
      if (what == secret && text.size() < secret_bytes_min)
        return refuse("the secret " + name + " has fewer than " + std::to_string(secret_bytes_min) +
                      " bytes, too few to be hidden in outputs");
      out.push_back(
          {name, what,
           what == plain ? to_bytes(as_bytes(text)) : key.encrypt(as_bytes(name), as_bytes(text), system_random())});
    }
  for (const bool hosts : {true, false})
    for (const auto& word : hosts ? asked.hosts : asked.addresses) {
      const auto grant = hosts ? grant_of_host(word) : grant_of_address(word);
      if (!grant)
        return refuse(hosts ? "a host must be NAME or NAME:PORT, without https://, path or *"
                            : "'" + word + "' is not an IP address");
      out.push_back({*grant, plain});
    }
  for (const auto& binding : asked.clients) {
    const auto grant = grant_of_binding(binding);
    if (!grant)
      return refuse("a client must be NAME=PERMALINK, with a name of " + std::string{bots::client_name_rule});
    out.push_back({*grant, plain});
  }
  std::map<std::string, std::size_t> sizes;
  for (const auto* list : {&current, &std::as_const(out)})
    for (const auto& each : *list)
      sizes[each.name] = each.what == none ? 0 : 64 + each.name.size() + each.value.size();
  std::size_t together = 0;
  for (const auto& [name, size] : sizes)
    together += size;
  if (together > settings_bytes_max)
    return refuse("the settings of a bot are limited to " + std::to_string(settings_bytes_max) + " bytes in total");
  return out;
}

} // namespace signet
