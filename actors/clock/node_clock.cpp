#include "actors/clock/node_clock.hpp"

#include "messages/envelope/token.hpp"

#include <algorithm>
#include <cstdlib>
#include <dlfcn.h>
#include <fstream>
#include <gnu/lib-names.h>
#include <spdlog/spdlog.h>
#include <sys/timex.h>
#include <time.h>

namespace signet {
namespace {

constexpr std::int64_t keep_again_ms = 500;

using clock_reader = int (*)(clockid_t, timespec*);

/// The C library's own clock_gettime. A preloaded library that fakes the wall clock of this process would fake the
/// running clock too. A direct system call would avoid that as well, but the C library needs none.
clock_reader find_clock_reader() {
  auto* library = ::dlopen(LIBC_SO, RTLD_LAZY | RTLD_NOLOAD);
  auto* found = library != nullptr ? ::dlsym(library, "clock_gettime") : nullptr;
  return found != nullptr ? reinterpret_cast<clock_reader>(found) : ::clock_gettime;
}

running_ms running_now() {
  static const auto read_clock = find_clock_reader();
  timespec now{};
  read_clock(CLOCK_BOOTTIME, &now);
  return running_ms{static_cast<std::uint64_t>(now.tv_sec) * 1'000 +
                    static_cast<std::uint64_t>(now.tv_nsec) / 1'000'000};
}

bool is_synchronised() {
  timex clock{};
  const int state = ::adjtimex(&clock); // -1 under a system call filter, such as that of the systemd unit
  return state != -1 && state != TIME_ERROR && (clock.status & STA_UNSYNC) == 0;
}

/// Empty: this machine does not tell one boot from the other.
std::string boot_of_machine() {
  std::string out;
  std::getline(std::ifstream{"/proc/sys/kernel/random/boot_id"}, out);
  return out;
}

wall_ms wall_of(std::int64_t time) { return wall_ms{static_cast<std::uint64_t>(std::max<std::int64_t>(0, time))}; }
double seconds(std::int64_t ms) { return static_cast<double>(ms) / 1'000; }

std::optional<std::int64_t> kept_in(const std::filesystem::path& file, const std::string& boot) {
  std::ifstream in{file};
  std::string of;
  std::int64_t ahead = 0;
  return !boot.empty() && in >> of >> ahead && of == boot ? std::optional{ahead} : std::nullopt;
}

/// Resumes from the saved time, unless the log is ahead of it and the machine's clock does not confirm it.
judged_clock begin(std::optional<std::int64_t> kept, wall_ms log_time) {
  const auto now = running_now();
  const auto machine = system_clock().wall();
  const auto goes_on = kept ? wall_of(signed_ms(now) + *kept) : wall_ms{};
  if (kept && (signed_ms(goes_on) >= signed_ms(log_time) - judged_clock::near_ms ||
               near(signed_ms(goes_on), signed_ms(machine))))
    return {now, goes_on, false};
  return value(log_time) == 0 ? judged_clock{now, machine, false} : judged_clock{now, log_time, true};
}

sure_clock begin_sure(const std::filesystem::path& file, const std::string& boot, wall_ms judged) {
  std::ifstream in{file};
  std::string of, ahead;
  std::uint64_t at = 0, time = 0;
  if (in >> of >> ahead >> at >> time)
    return {of == boot ? std::min(running_ms{at}, running_now()) : running_now(), wall_ms{time}};
  return {running_now(), judged};
}

} // namespace

node_clock::node_clock(std::string name, const std::filesystem::path& data, wall_ms log_time, wall_ms restore_time)
    : name_{std::move(name)}, boot_{boot_of_machine()}, file_{data / "clock"},
      cluster_time_{begin(kept_in(file_, boot_), std::max(log_time, restore_time))},
      sure_{begin_sure(file_, boot_, restore_time > log_time ? log_time : cluster_time_.at(running_now()))} {
  ahead_ = cluster_time_.ahead();
}

wall_ms node_clock::wall() const { return wall_of(signed_ms(running_now()) + ahead_); }

wall_ms node_clock::sure() const {
  const std::lock_guard lock{mutex_};
  return sure_.time();
}

wall_ms node_clock::doubted() const {
  const auto machine = system_clock().wall();
  const auto by = signed_ms(machine) - signed_ms(wall());
  return near(by, 0) || (by < 0 && !near(by, unknown_at_)) ? wall_ms{} : machine;
}

void node_clock::look(std::size_t clocks, std::vector<named_reading> others,
                      const std::function<bool(wall_ms)>& was_before) {
  clock_sight now;
  now.synchronised = is_synchronised();
  now.clocks = clocks;
  for (const auto& each : others)
    now.others.push_back(each.clocks);
  now.at = running_now();
  now.machine = system_clock().wall();

  const std::lock_guard lock{mutex_};
  const auto before = cluster_time_.machine();
  const auto asked = cluster_time_.asks();
  const auto expected = cluster_time_.at(now.at);
  cluster_time_.step(now);
  sure_.step(now, cluster_time_.at(now.at));
  ahead_ = cluster_time_.ahead();
  const auto by = cluster_time_.machine() ? signed_ms(now.machine) - signed_ms(cluster_time_.at(now.at)) : 0;
  unknown_at_ = by < 0 && !was_before(now.machine) ? by : 0;
  others_ = cluster_time_.awaits_majority() ? std::vector<named_reading>{} : std::move(others);
  synchronised_ = now.synchronised;
  alone_ = clocks <= 1;
  tell(before, asked, signed_ms(cluster_time_.at(now.at)) - signed_ms(expected), now.at);
  keep();
}

bool node_clock::corrects(wall_ms log_time) const {
  const std::lock_guard lock{mutex_};
  return cluster_time_.settled() && value(log_time) > value(wall()) + token_skew_ms / 2;
}

void node_clock::tell(const std::optional<judged_clock::gap>& before, bool asked, std::int64_t moved_by,
                      running_ms now) {
  const auto& gap = cluster_time_.machine();
  if (!near(moved_by, 0))
    spdlog::warn("clock_moved node={} by_s={} why=\"{}\"", name_, moved_by / 1'000,
                 alone_ ? "following the system clock" : "following a majority of the cluster");
  if (before && before != gap) {
    past_ = past_jump{before->by_ms, before->since, now};
    if (!gap && near(moved_by, 0))
      spdlog::warn("clock_right_again node={} was_ahead_by_s={} for_s={}", name_, before->by_ms / 1'000,
                   (signed_ms(now) - signed_ms(before->since)) / 1'000);
  }
  if (gap && gap != before)
    spdlog::warn("clock_jumped node={} by_s={} next=\"expiry and timers ignore the jump for now; correct the system "
                 "clock: timedatectl\"",
                 name_, gap->by_ms / 1'000);
  if (cluster_time_.asks() && !asked)
    spdlog::error("clock_in_doubt node={} by_s={} next=\"if the system clock is correct, run signet clock accept; "
                  "otherwise set it "
                  "with timedatectl\"",
                  name_, gap ? gap->by_ms / 1'000 : 0);
}

void node_clock::keep() {
  const auto ahead = cluster_time_.ahead();
  if (boot_.empty() || (kept_ && std::abs(*kept_ - ahead) < keep_again_ms && sure_.last_step() < keep_at_))
    return;
  keep_at_ = running_ms{value(sure_.last_step()) + 60'000};
  kept_ = ahead; // even on failure: without the file, a node resumes from the time of its log
  auto fresh = file_;
  fresh += ".new";
  std::error_code ignored;
  if (std::ofstream{fresh} << boot_ << ' ' << ahead << ' ' << value(sure_.last_step()) << ' ' << value(sure_.time())
                           << std::endl)
    std::filesystem::rename(fresh, file_, ignored);
}

bool node_clock::awaits_majority() const {
  const std::lock_guard lock{mutex_};
  return cluster_time_.awaits_majority();
}

bool node_clock::awaits_operator() const {
  const std::lock_guard lock{mutex_};
  return cluster_time_.asks();
}

bool node_clock::awaits_agreement() const {
  const std::lock_guard lock{mutex_};
  return !alone_ && !cluster_time_.settled();
}

bool node_clock::count_downtime() {
  const std::lock_guard lock{mutex_};
  if (cluster_time_.asks())
    return false;
  if (alone_) {
    const auto now = running_now();
    sure_ = {now, cluster_time_.at(now)};
    kept_.reset();
  }
  return true;
}

result<admin::clock::accepted> node_clock::accept() {
  const std::lock_guard lock{mutex_};
  const auto now = running_now();
  const auto before = cluster_time_.machine();
  const auto expected = cluster_time_.at(now);
  if (cluster_time_.awaits_majority())
    return fail(ec::configuration, "this node sets its time when it reaches a majority of the voters; start them");
  if (!before && near(signed_ms(sure_.time()), signed_ms(expected)))
    return fail(ec::configuration,
                "there is no clock jump to accept: node " + name_ + " already follows the system clock");
  if (before && !cluster_time_.accept())
    return fail(ec::configuration, "the clocks of the other nodes disagree; correct this machine's clock: timedatectl");
  ahead_ = cluster_time_.ahead();
  unknown_at_ = 0;
  sure_ = {now, cluster_time_.at(now)};
  kept_.reset();
  const auto moved_by = signed_ms(cluster_time_.at(now)) - signed_ms(expected);
  if (before)
    past_ = past_jump{before->by_ms, before->since, now};
  spdlog::warn("clock_moved node={} by_s={} why=\"accepted by the operator\"", name_, moved_by / 1'000);
  keep();
  return admin::clock::accepted{
      .node = name_, .time_ms = value(cluster_time_.at(now)), .moved_by_s = seconds(moved_by)};
}

admin::clock::state node_clock::picture() const {
  const std::lock_guard lock{mutex_};
  const auto now = running_now();
  const auto time = signed_ms(cluster_time_.at(now)), machine = signed_ms(system_clock().wall());
  admin::clock::state out{.time_ms = time,
                          .machine_ms = machine,
                          .machine_ahead_s = seconds(cluster_time_.machine() ? machine - time : 0),
                          .synchronised = synchronised_,
                          .alone = alone_,
                          .asks = cluster_time_.asks()};
  if (const auto& gap = cluster_time_.machine())
    out.since_s = (signed_ms(now) - signed_ms(gap->since)) / 1'000;
  if (past_)
    out.last_jump = {.by_s = past_->by_ms / 1'000,
                     .for_s = (signed_ms(past_->until) - signed_ms(past_->since)) / 1'000,
                     .ended_s_ago = (signed_ms(now) - signed_ms(past_->until)) / 1'000};
  for (const auto& [node, clocks] : others_)
    out.others.push_back({.node = node, .machine_ahead_s = seconds(signed_ms(clocks.machine) - time)});
  return out;
}

} // namespace signet
