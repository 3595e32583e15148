#include "actors/admin/remote_commands.hpp"

#include "actors/admin/grant_rules.hpp"
#include "actors/admin/routes.hpp"
#include "actors/clock/node_clock.hpp"
#include "actors/replica/propose_and_wait.hpp"
#include "actors/tracing/trace_tree.hpp"
#include "messages/admin/bots.hpp"
#include "messages/admin/dispatcher.hpp"
#include "messages/security_events.hpp"
#include "messages/util/json_input.hpp"
#include "storage/views/read.hpp"

#include <boost/asio/post.hpp>
#include <boost/asio/thread_pool.hpp>
#include <caf/send.hpp>
#include <spdlog/spdlog.h>

namespace signet {
namespace {

constexpr std::size_t remote_threads = 2, remote_commands_max = 32;

security_event_seen event_of_command(security_kind kind, const permalink& who, std::string detail) {
  return {std::string{name(kind)}, to_bytes(who.view()), {}, std::move(detail), {}};
}

std::string detail_of_command(const permitted_command& command) {
  return command.action + (command.bot.empty() ? "" : " " + command.bot);
}

/// A change is made only after its record is applied here. This node then also knows every earlier revocation.
result<permitted_command> admit_command(const running_node& at, const remote_command& command) {
  const auto check = [&] { return check_grant(at.store.read(), command, at.clock.wall()); };
  auto permitted = check();
  if (permitted && permitted->changes) {
    const auto replica = caf::actor_cast<replica_actor>(at.child("replica"));
    if (!replica)
      return fail(ec::not_leader, "this node is starting or stopping");
    const security_event record{
        event_of_command(security_kind::remote_command, command.who, detail_of_command(*permitted))};
    if (const auto written = propose_and_wait(at.system, replica, security_events_entry({&record, 1}), true); !written)
      return fail(written.error(), "the command could not be recorded, so it was not run");
    permitted = check();
  }
  if (!permitted && permitted.error().code == ec::not_authorized)
    caf::anon_send(at.child("security"), event_of_command(security_kind::permission_denied, command.who, "no_grant"));
  else if (permitted && !permitted->changes)
    caf::anon_send(at.child("security"),
                   event_of_command(security_kind::remote_read, command.who, detail_of_command(*permitted)));
  return permitted;
}

result<std::string> show_granted_trace(const running_node& at, const std::string& body,
                                       const std::set<std::string>& granted) {
  const auto txn = at.store.read();
  const auto shows = [&](const permalink& bot) {
    return granted.contains(storage::find_bot(txn, bot).value_or(storage::bot_row{}).name);
  };
  return admin::dispatcher{body}
      .on(admin::invocations::show_trace, [&](const auto& found) { return build_trace_tree(txn, found, shows); })
      .answer();
}

std::string keep_granted_bots(const std::string& answer, const std::set<std::string>& granted) {
  auto all = read_json_text<std::vector<admin::bots::description>>(answer);
  std::erase_if(all, [&](const auto& each) { return !granted.contains(each.name); });
  return to_json_text(all);
}

result<std::string> run_remote_command(const running_node& at, const remote_command& command) try {
  const auto permitted = check_json_limits(command.body).and_then([&] { return admit_command(at, command); });
  if (!permitted)
    return std::unexpected(permitted.error());
  if (permitted->action == admin::invocations::show_trace.action)
    return show_granted_trace(at, command.body, permitted->readable_bots);
  auto answer = answer_for_grantee(at, command);
  if (answer && command.path == admin::bots::path && permitted->action == admin::bots::list.action)
    return keep_granted_bots(*answer, permitted->readable_bots);
  return answer;
} catch (const std::exception& why) {
  spdlog::error("remote_command_failed reason=\"{}\" next=\"report this line\"", why.what());
  return fail(ec::internal, "see the node's log");
}

} // namespace

struct remote_commands::state {
  running_node at;
  remote_command_handle& handle;
  std::atomic<std::size_t> pending{0};
  boost::asio::thread_pool threads{remote_threads};
};

remote_commands::remote_commands(const running_node& at, remote_command_handle& handle)
    : state_{std::make_unique<state>(at, handle)} {
  handle.connect([&service = *state_](remote_command command, remote_command_handle::callback done) {
    if (service.pending >= remote_commands_max)
      return done(fail(ec::overloaded, "too many commands are pending on this node; try again later"));
    ++service.pending;
    boost::asio::post(service.threads, [&service, command = std::move(command), done = std::move(done)] {
      done(run_remote_command(service.at, command));
      --service.pending;
    });
  });
}

remote_commands::~remote_commands() { state_->handle.connect({}); }

} // namespace signet
