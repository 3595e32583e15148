#include "actors/bots/hosting/replay_hosts.hpp"

#include "actors/bots/hosting/bot_settings.hpp"
#include "actors/bots/hosting/host_factory.hpp"
#include "signet/turn_json.hpp"
#include "storage/views/actors.hpp"
#include "storage/views/read.hpp"

#include <condition_variable>

namespace signet {
namespace {

constexpr std::size_t replay_processes_max = 8;
constexpr std::uint64_t replay_process_idle_ms = 5'000;

} // namespace

class replay_hosts::process {
public:
  process(bot_services services, const std::string& name, const permalink& bot, log_index release,
          std::uint32_t timeout_ms)
      : services_{std::move(services)}, timeout_ms_{timeout_ms} {
    const auto excuse = [this](std::chrono::milliseconds time) {
      const std::lock_guard lock{mutex_};
      deadline_ = std::min(deadline_ + static_cast<std::uint64_t>(time.count()), deadline_max_);
    };
    auto started = host_factory{services_, name, bot}.start(
        release, false,
        {.ready = [] {},
         .turn_ended = [this](bots::turn_result result, auto) { keep(std::move(result)); },
         .ended = [this](const std::string& why, bool) { end(why); },
         .said = [](const std::string&) {},
         .starved = excuse,
         .overdrawn = [] {},
         .starting = excuse});
    if (started)
      host_.emplace(std::move(*started));
    else
      end(started.error().context);
  }

  result<bots::turn_result> run(bots::turn_request request, std::chrono::milliseconds timeout) {
    std::unique_lock lock{mutex_};
    const auto [known, is_new] = ids_.try_emplace(bots::to_line(request), last_id_ + 1);
    const auto id = request.id = known->second;
    if (is_new && !failure_) {
      last_id_ = id;
      deadline_ = services_.clock->steady() + timeout_ms_;
      deadline_max_ = deadline_ + static_cast<std::uint64_t>(std::chrono::milliseconds{bot_start_limit}.count());
      lock.unlock(); // a trusted host answers within the call
      host_->run(std::move(request));
      lock.lock();
    }
    changed_.wait_for(lock, timeout, [&] { return failure_ || results_.contains(id); });
    if (const auto found = results_.find(id); found != results_.end())
      return found->second;
    if (!failure_ && deadline_ <= services_.clock->steady())
      failure_ = "it took longer than " + std::to_string(timeout_ms_) + " ms";
    return failure_ ? fail(ec::unavailable, *failure_)
                    : fail(ec::behind, "the journal is still being replayed; repeat the request");
  }

  /// False: the process cannot be used again.
  bool forget_results() {
    const std::lock_guard lock{mutex_};
    ids_.clear();
    results_.clear();
    return !failure_;
  }

private:
  void keep(bots::turn_result result) {
    const std::lock_guard lock{mutex_};
    const auto id = result.id;
    results_.emplace(id, std::move(result));
    changed_.notify_all();
  }

  void end(const std::string& why) {
    const std::lock_guard lock{mutex_};
    failure_ = why;
    changed_.notify_all();
  }

  const bot_services services_;
  const std::uint32_t timeout_ms_;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::map<std::string, std::uint64_t> ids_; // by the text of the request
  std::map<std::uint64_t, bots::turn_result> results_;
  std::uint64_t last_id_ = 0;
  steady_ms deadline_{}, deadline_max_{}; // of the newest request
  std::optional<std::string> failure_;
  std::optional<local_host> host_; // last, because its thread uses the other members
};

result<bots::turn_result> replay_hosts::run(const permalink& bot, log_index release, bots::turn_request request,
                                            std::chrono::milliseconds timeout) {
  const auto services = services_();
  const auto name = storage::find_bot(services.store->read(), bot).value_or(storage::bot_row{}).name;
  const auto row = storage::find_release(services.store->read(), bot, release);
  if (!row)
    return fail(ec::not_found, "release " + to_string(release) + " is no longer kept");
  const auto key = find_settings_key(services.keys, name);
  if (!key)
    return fail(ec::unavailable, "this node has not received the cluster secret yet");
  bot_settings settings;
  settings.take(storage::read_settings(services.store->read(), bot), &*key);
  request.config = settings.for_turns();
  std::unique_lock lock{mutex_};
  if (processes_.size() >= replay_processes_max && !processes_.contains({bot, release}))
    processes_.erase(std::ranges::min_element(processes_, {}, [](const auto& each) { return each.second.last_used; }));
  auto& used = processes_[{bot, release}];
  if (!used.running)
    used.running =
        std::make_shared<process>(services, name, bot, release, bots::read_manifest(row->manifest).turn_timeout_ms);
  used.last_used = services.clock->steady();
  const auto running = used.running;
  lock.unlock();
  auto out = running->run(std::move(request), timeout);
  if (out && out->error)
    settings.hide_parts_of_secrets(*out->error);
  return out;
}

void replay_hosts::forget_results(const permalink& bot) {
  const std::lock_guard lock{mutex_};
  std::erase_if(processes_,
                [&](const auto& each) { return each.first.first == bot && !each.second.running->forget_results(); });
}

void replay_hosts::expire(steady_ms now) {
  const std::lock_guard lock{mutex_};
  std::erase_if(processes_, [&](const auto& each) { return each.second.last_used + replay_process_idle_ms <= now; });
}

} // namespace signet
