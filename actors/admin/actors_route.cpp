#include "actors/admin/actors_route.hpp"

#include "actors/admin/actor_edits.hpp"
#include "actors/admin/actor_exports.hpp"
#include "actors/admin/actor_queries.hpp"
#include "actors/bots/records/mail_content.hpp"
#include "actors/clock/node_clock.hpp"
#include "actors/replica/propose_and_wait.hpp"
#include "messages/admin/dispatcher.hpp"
#include "messages/util/actor_keys.hpp"
#include "signet/turn_json.hpp"
#include "storage/views/read.hpp"

#include <spdlog/fmt/fmt.h>

namespace signet {
namespace {

class actor_requests {
public:
  actor_requests(const running_node& at, const digest& by) : at_{at}, by_{by} {}

  result<std::string> answer(const std::string& body) {
    namespace api = admin::actors;
    admin::dispatcher request{body};
    const auto bot = request.read<admin::bots::bot_request>().and_then(
        [&](const auto& named) { return find_deployed_bot(at_.store.read(), named.bot); });
    if (!bot)
      return std::unexpected(bot.error());
    bot_ = *bot;
    return request.on(api::export_states, &actor_requests::export_states, this)
        .on(api::set, &actor_requests::edit, this, &plan_set)
        .on(api::remove, &actor_requests::edit, this, &plan_delete)
        .on(api::call, &actor_requests::call, this)
        .on(api::outcome, [&](const auto& asked) { return find_call_outcome(at_.store.read(), bot_, asked); })
        .answer();
  }

private:
  /// An earlier release may have had the kind.
  result<admin::actors::export_part> export_states(const admin::actors::export_request& asked) {
    auto out = at_.exports.read(at_.store, bot_, asked, at_.clock.steady());
    if (!out || !out->text.empty() || out->snapshot || !asked.snapshot.empty() || asked.kind == "user")
      return out;
    const auto release = storage::find_release(at_.store.read(), bot_);
    const auto kinds = release ? bots::read_manifest(release->manifest).actors : std::vector<std::string>{};
    if (std::ranges::contains(kinds, asked.kind))
      return out;
    return fail(ec::not_found,
                fmt::format("the bot has no actor kind \"{}\"; its kinds are: {}", asked.kind, fmt::join(kinds, ", ")));
  }

  result<admin::actors::edited> edit(decltype(&plan_set) plan, const admin::actors::edit_request& asked) {
    const auto turn = plan({at_.store.read(), bot_, by_, at_.clock.wall()}, asked);
    const auto applied = turn.and_then([&](const bot_turn& planned) { return propose(planned); });
    if (!applied)
      return std::unexpected(applied.error());
    const auto actor = readable_key(asked.actor);
    if (applied->code == ec::ok)
      return admin::actors::edited{value(applied->index), turn->number, turn->state.has_value()};
    if (applied->code == ec::version_conflict)
      return fail(ec::behind, actor + " keeps changing; stop it first with signet actor stop");
    if (applied->code == ec::unavailable)
      return fail(ec::behind, "a turn of " + actor + " is running or being retried; to end its retries, run signet " +
                                  "bot cancel " + asked.bot + " --actor KIND/KEY");
    return fail(applied->code, "nothing was changed");
  }

  result<admin::actors::call_progress> call(const admin::actors::call_request& asked) {
    const auto id = random_id<digest>(system_random()).hex().substr(0, 2 * path_id_bytes);
    const auto turn = plan_call({at_.store.read(), bot_, by_, at_.clock.wall()}, asked, id);
    const auto applied = turn.and_then([&](const bot_turn& planned) { return propose(planned); });
    if (!applied)
      return std::unexpected(applied.error());
    if (applied->code != ec::ok)
      return fail(applied->code, "the call was not sent");
    return admin::actors::call_progress{asked.bot, asked.actor, id, value(applied->index)};
  }

  /// A deletion frees space, so it may use the reserve of the disk.
  result<entry_result> propose(const bot_turn& turn) {
    const bool deletes = !std::get<timers::operator_order>(turn.cause.timer.purpose()).is_call &&
                         turn.state.value_or(bot_memory{}).data.empty();
    return propose_and_wait(at_.system, caf::actor_cast<replica_actor>(at_.child("replica")),
                            bot_committed_entry(bot_, 0, {&turn, 1}, {}), deletes);
  }

  const running_node& at_;
  const digest by_;
  permalink bot_;
};

} // namespace

result<std::string> handle_actors(const running_node& at, const digest& by, const std::string& body) {
  if (!at.child("replica"))
    return fail(ec::internal, "the replica is not running; check the node's log");
  return actor_requests{at, by}.answer(body);
}

} // namespace signet
