#include "gateway/replication/mirror_job.hpp"

#include "gateway/runtime/monitoring.hpp"

namespace signet::gateway {
namespace {

bool is_not_interrupted() { return !client_core::runtime::current().is_interrupted(); }

} // namespace

mirror_job::mirror_job(home_mirror& mirror) : mirror_{mirror} {
  thread_.run([this] { work(); });
}

void mirror_job::note_edit(std::uint64_t edited) {
  if (edited != edited_)
    requests_.put({});
}

status mirror_job::synchronize(const std::string& account) {
  const auto done = std::make_shared<handoff<status>>();
  requests_.put({account, done});
  return done->take(deadline::max(), is_not_interrupted).value_or(fail(ec::io, "the gateway is stopping"));
}

/// All files are compared now and then, because old encryption keys are deleted without notice.
void mirror_job::work() {
  for (auto compare_at = in(std::chrono::seconds{10}); is_not_interrupted();) {
    std::vector<request> taken;
    std::set<std::string> accounts;
    for (auto each = requests_.take(compare_at, is_not_interrupted); each; each = requests_.poll())
      accounts.insert(taken.emplace_back(std::move(*each)).account);
    accounts.erase("");
    const auto done = taken.empty() ? mirror_.push() : mirror_.push(accounts);
    if (taken.empty())
      compare_at = in(std::chrono::minutes{1});
    edited_ = mirror_.edited();
    if (!done && is_not_interrupted() && !client_core::is_transient(done.error().code))
      log_warning("accounts_not_replicated", {}, log_field("reason", render(done.error())));
    for (const auto& each : taken)
      if (each.done)
        each.done->put(done);
  }
}

} // namespace signet::gateway
