#include "actors/admin/grant_rules.hpp"

#include "messages/admin/actors.hpp"
#include "messages/admin/bots.hpp"
#include "messages/admin/dispatcher.hpp"
#include "signet/turn_json.hpp"
#include "storage/views/read.hpp"
#include "storage/views/roster.hpp"
#include "storage/views/watchers.hpp"

namespace signet {
namespace {

enum class grant_need {
  read,     ///< of the bot that the request names
  change,   ///< the same
  any_read, ///< the request names no bot
  any_change,
};

struct grant_rule {
  grant_rule(const auto& endpoint, grant_need needs) : path{endpoint.path}, action{endpoint.action}, needs{needs} {}
  std::string_view path, action;
  grant_need needs;
};

const std::vector<grant_rule>& grant_rules() {
  using enum grant_need;
  using namespace admin;
  static const std::vector<grant_rule> all{
      {admin::bots::list, any_read},
      {admin::bots::show, read},
      {admin::bots::releases, read},
      {admin::bots::tail, read},
      {admin::bots::conversation, read},
      {admin::bots::dead_letters, read},
      {admin::bots::program, read},
      {admin::bots::actors, read},
      {admin::bots::settings, read},
      {admin::bots::holdings, read},
      {admin::bots::query, read},
      {admin::bots::store, any_change},
      {admin::bots::deploy, change},
      {admin::bots::release, change},
      {admin::bots::move, change},
      {admin::bots::configure, change},
      {admin::bots::kill, change},
      {admin::bots::remove, change},
      {admin::bots::pause, change},
      {admin::bots::resume, change},
      {admin::bots::retry, change},
      {admin::bots::drop, change},
      {admin::bots::cancel, change},
      {actors::export_states, read},
      {actors::set, change},
      {actors::remove, change},
      {actors::call, change},
      {actors::outcome, read},
      {invocations::list, read},
      {invocations::show, read},
      {invocations::actors, read},
      {invocations::contents, read},
      {invocations::state, read},
      {invocations::search_trace, any_read},
      {invocations::show_trace, any_read},
  };
  return all;
}

std::unexpected<error> needs_operator(const std::string& what) {
  return fail(ec::not_authorized, "a grant does not allow " + what + "; an operator must run this command on a node");
}

class sandbox_guard {
public:
  sandbox_guard(const storage::read_txn& txn, const std::string& bot)
      : txn_{txn}, bot_{storage::find_bot_named(txn, bot).value_or(permalink{})} {}

  status check(const admin::dispatcher& request) const {
    namespace api = admin::bots;
    const auto& action = request.action();
    if (action == api::configure.action)
      return request.read<api::configure_request>().and_then(check_settings);
    if (action == api::deploy.action)
      return request.read<api::deploy_request>().and_then([&](const auto& asked) { return check_deployment(asked); });
    if (action == api::release.action)
      return request.read<api::release_request>().and_then([&](const auto& asked) {
        return asked.index == 0 ? fail(ec::configuration, "name the release") : check_release(asked.index);
      });
    if (action == api::move.action)
      return request.read<api::move_request>().and_then([&](const auto& asked) { return check_release(asked.index); });
    return {};
  }

private:
  static status check_settings(const admin::bots::configure_request& asked) {
    if (asked.hosts.empty() && asked.addresses.empty() && asked.clients.empty())
      return {};
    return needs_operator("--allow-host, --allow-address or --allow-client");
  }

  status check_deployment(const admin::bots::deploy_request& asked) const {
    if (!asked.owner.signer.empty() && bot_.is_zero())
      return needs_operator("an identity to become the owner of a bot");
    return check_program(digest::parse(asked.program).value_or(digest{}), asked.manifest);
  }

  status check_release(std::uint64_t index) const {
    const auto release = storage::find_release(txn_, bot_, log_index{index});
    if (!release)
      return fail(ec::not_found, "release " + std::to_string(index) + "; signet bot releases lists the releases");
    return check_program(release->program, release->manifest);
  }

  status check_program(const digest& program, const std::string& manifest) const try {
    if (program.is_zero())
      return needs_operator("a program that runs within the node");
    const auto current = storage::find_release(txn_, bot_);
    const auto allowed = current ? bots::read_manifest(current->manifest) : bots::program_manifest{};
    const auto asked = bots::read_manifest(manifest);
    if (asked.network && !allowed.network)
      return needs_operator("network access that the current release does not have");
    if (const auto limit = std::max(allowed.memory_mib, bots::program_manifest{}.memory_mib); asked.memory_mib > limit)
      return needs_operator("more than the " + std::to_string(limit) + " MiB of memory that the bot may use now");
    return {};
  } catch (const std::invalid_argument& why) {
    return fail(ec::configuration, why.what());
  }

  const storage::read_txn& txn_;
  permalink bot_;
};

} // namespace

result<permitted_command> check_grant(const storage::read_txn& txn, const remote_command& command, wall_ms now) {
  using enum grant_need;
  const admin::dispatcher request{command.body};
  const auto named = request.read<admin::bots::bot_request>();
  if (!named)
    return std::unexpected(named.error());
  const auto rule = std::ranges::find_if(
      grant_rules(), [&](const auto& each) { return each.path == command.path && each.action == request.action(); });
  if (rule == grant_rules().end())
    return needs_operator("this");
  const bool names_bot = rule->needs == read || rule->needs == change;
  if (names_bot && named->bot.empty())
    return fail(ec::configuration, "a grant covers only named bots, so give the name of one");

  permitted_command out{request.action(), names_bot ? named->bot : "", rule->needs == change};
  bool may_read = false, may_change = false;
  for (const auto& [key, row] : storage::read_bot_grants(txn, command.who)) {
    if (row.standing.ends <= now || storage::read_person(txn, command.who).banned)
      continue;
    out.readable_bots.insert(key.bot);
    may_read = may_read || !names_bot || key.bot == named->bot;
    may_change = may_change || (row.may_change && (!names_bot || key.bot == named->bot));
  }
  const bool needs_full = rule->needs == change || rule->needs == any_change;
  if (!may_read || (needs_full && !may_change))
    return fail(ec::not_authorized, std::string{may_read ? "this identity's grant is read-only"
                                                         : "this identity has no grant for a bot of this name"} +
                                        "; an operator gives one with: signet monitor grant " + command.who.hex() +
                                        " --bot NAME" + (needs_full ? ", and --role full for changes" : ""));
  if (command.path != admin::bots::path)
    return out;
  return sandbox_guard{txn, named->bot}.check(request).transform([&] { return out; });
}

} // namespace signet
