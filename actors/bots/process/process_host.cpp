// A bot's process: one thread here writes requests to it and reads results, lines of JSON, and what it says on standard error.

#include "actors/bots/process/core_wait_meter.hpp"
#include "actors/bots/process/cpu_brake.hpp"
#include "actors/bots/process/host.hpp"
#include "actors/bots/process/line_buffer.hpp"
#include "actors/bots/process/line_socket.hpp"
#include "actors/bots/process/process_limits.hpp"
#include "actors/bots/process/process_state.hpp"
#include "actors/bots/sandbox/sandbox.hpp"
#include "actors/bots/sandbox/unpacked_program.hpp"
#include "actors/bots/process/start_timer.hpp"
#include "checkpoint_lines.hpp"
#include "messages/util/child_process.hpp"
#include "row_lines.hpp"
#include "signet/turn_json.hpp"
#include "step_rules.hpp"

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <deque>
#include <fcntl.h>
#include <linux/sockios.h>
#include <map>
#include <mutex>
#include <optional>
#include <poll.h>
#include <sched.h>
#include <spdlog/spdlog.h>
#include <sys/eventfd.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <thread>
#include <unistd.h>

namespace signet {
namespace {

constexpr std::size_t said_line_bytes_max = 1'024;
/// Enough for two keys in which every byte is escaped.
constexpr std::size_t row_request_bytes_max = 8'192;
/// What a program writes to its standard output beside results; then it is ended.
constexpr std::size_t babble_bytes_max = 1U << 20;
/// What is taken of its own log in each period; who says more waits, or is not heard.
constexpr std::size_t said_bytes_per_period = 64 * 1024;
constexpr std::size_t said_line_cost_bytes = 128;  ///< each line is a message to the runner, also an empty one
constexpr auto said_period = std::chrono::milliseconds{100};
/// How often a process is looked at until it has read something, and while a turn may not use much CPU time.
constexpr auto watch_period = std::chrono::milliseconds{5};
/// A program that has used this much CPU time counts as loaded, because it may have a thread that is never idle.
constexpr auto loading_cpu_max = std::chrono::seconds{2};
constexpr auto memory_period = std::chrono::milliseconds{250};
/// How often it is asked whether a process gets a core. Often enough for the time of its turns; each answer costs some file reads.
constexpr std::chrono::milliseconds starving_period_min{10}, starving_period_max{100};

/// A low priority alone does not protect the node from a handler that never ends, so one core is left free.
/// A process inherits the cores of this thread, which gets all of them back so that it does not compete with that process.
auto spawn_off_first_core(const auto& spawn) {
  cpu_set_t all;
  if (::sched_getaffinity(0, sizeof all, &all) != 0 || CPU_COUNT(&all) < 2)
    return spawn();
  auto cores = all;
  int first = 0;
  while (!CPU_ISSET(first, &cores))
    ++first;
  CPU_CLR(first, &cores);
  ::sched_setaffinity(0, sizeof cores, &cores);
  auto started = spawn();
  ::sched_setaffinity(0, sizeof all, &all);
  return started;
}

/// Whether a line that names no open turn was probably meant to be a result.
bool resembles_result(std::string_view line) {
  const auto has = [&](std::string_view field) { return line.find(field) != std::string_view::npos; };
  return line.ends_with('}') && (has("\"id\":") || has("\"send\":") || has("\"state\":"));
}

/// Whether the program has printed a request. The line has the id of an open turn, but it is not a failed attempt at a result.
bool is_printed_request(std::string_view line) {
  try {
    bots::read_request(line);
    return true;
  } catch (const std::invalid_argument&) {
    return false;
  }
}

class process_host final : public bot_host {
public:
  process_host(host_program program, host_listener listener) : program_{std::move(program)}, listener_{std::move(listener)} {
    if (program_.braked)
      brake_.emplace();
    thread_ = std::thread{[this] { live(); }};
  }
  ~process_host() override {
    {
      std::lock_guard lock{mutex_};
      stopping_ = true;
    }
    wake();
    thread_.join();
  }

  void run(bots::turn_request request, std::chrono::milliseconds cpu_max) override {
    {
      std::lock_guard lock{mutex_};
      requests_.push_back({std::move(request), cpu_max});
      if (requests_.size() > 1)
        return;  // the thread was woken for the first one, and takes them all
    }
    wake();
  }
  void answer_checkpoint(std::uint64_t run, bool is_durable) override {
    {
      std::lock_guard lock{mutex_};
      checkpoint_answers_.push_back({run, is_durable});
    }
    wake();
  }
  bool is_loading() const override { return is_loading_ || is_starting_; }

private:
  struct turn {
    bots::turn_request request;
    std::chrono::milliseconds cpu_max;
    bool awaits_checkpoint = false;
  };

  void wake() {
    const std::uint64_t one = 1;
    [[maybe_unused]] auto written = ::write(alarm_.get(), &one, sizeof one);
  }
  bool is_stopping() {
    std::lock_guard lock{mutex_};
    return stopping_;
  }

  /// This thread keeps the node's priority, because it must report in time that the process gets no core.
  void live() {
    if (listener_.loaded)
      send_probe();
    auto why = run_process();
    while (is_outdated_ && open_.empty() && !is_stopping()) {
      is_outdated_ = has_read_ = false;
      requests_taken_ = 0;
      results_ = {};
      start_timer_.reset();
      limit_reported_.clear();
      wake();
      why = run_process();
    }
    if (has_passed_probe_)
      listener_.loaded();
    else if (!is_stopping())
      listener_.ended(std::move(why), has_begun_);
    unpacked_.reset();
  }

  /// A space is a valid beginning of any request, so every program consumes it and waits for the rest of the line.
  void send_probe() {
    out_ = " ";
    first_left_ = out_.size();
    requests_taken_ = 1;
    start_timer_.emplace(std::chrono::steady_clock::now(), program_.start_limit);
  }
  bool waits_after_probe() const {
    return listener_.loaded && has_read_ && (is_process_idle(child_) || cpu_time_of(child_) - used_before_ >= loading_cpu_max);
  }

  /// Why it is over.
  std::string run_process() {
    name_files_ = name_files_now();
    auto why = start();
    has_begun_ = why.empty();
    if (!has_begun_)
      return why;
    why = talk();
    ::kill(child_, SIGKILL);
    if (brake_)
      brake_->take_off();
    report_dropped_lines();
    int status = 0;
    while (::waitpid(child_, &status, 0) < 0 && errno == EINTR) {}
    return why.empty() ? describe_end(status) + (limit_reported_.empty() ? "" : "; " + limit_reported_) : why;
  }

  /// Empty: it runs.
  std::string start() {
    auto unpacked = unpacked_program::unpack(program_.name, *program_.file, program_.memory_only);
    if (!unpacked)
      return "it could not be started: " + unpacked.error().context;
    unpacked_ = std::move(*unpacked);
    int talk[2], says[2], starts[2];
    if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, talk) != 0)
      return "it could not be started: socketpair: " + std::string{std::strerror(errno)};
    channel_ = descriptor{talk[0]};
    const descriptor its_channel{talk[1]};
    if (::pipe2(says, O_CLOEXEC) != 0)
      return "it could not be started: pipe: " + std::string{std::strerror(errno)};
    said_ = descriptor{says[0]};
    const descriptor its_said{says[1]};
    if (::pipe2(starts, O_CLOEXEC) != 0)
      return "it could not be started: pipe: " + std::string{std::strerror(errno)};
    started_ = descriptor{starts[0]};
    const descriptor its_started{starts[1]};
    const auto its_rows = listener_.read_rows ? rows_.open() : descriptor{};
    const auto its_checkpoints = listener_.checkpoint ? checkpoints_.open() : descriptor{};
    if ((listener_.read_rows && !its_rows) || (listener_.checkpoint && !its_checkpoints))
      return "it could not be started: socketpair: " + std::string{std::strerror(errno)};
    ::fcntl(channel_.get(), F_SETFL, O_NONBLOCK);
    ::fcntl(said_.get(), F_SETFL, O_NONBLOCK);

    std::vector<passed_descriptor> passed{{its_channel.get(), STDIN_FILENO},
                                          {its_channel.get(), STDOUT_FILENO},
                                          {its_said.get(), STDERR_FILENO},
                                          {(unpacked_ ? unpacked_->directory() : *program_.file).get(), sandbox_program_fd},
                                          {its_started.get(), sandbox_started_fd}};
    if (its_rows)
      passed.push_back({its_rows.get(), sandbox_rows_fd});
    if (its_checkpoints)
      passed.push_back({its_checkpoints.get(), sandbox_checkpoints_fd});
    auto words = sandbox_arguments({program_.name, program_.manifest.memory_mib, program_.manifest.network, program_.arguments, program_.files,
                                    static_cast<bool>(its_rows), static_cast<bool>(its_checkpoints), true});
    words.insert(words.begin(), program_.launcher);
    const auto started = spawn_off_first_core([&] {
      return spawn_process({.program = program_.launcher, .words = std::move(words), .descriptors = std::move(passed), .is_isolated = true});
    });
    if (!started)
      return "it could not be started: " + program_.launcher + ": " + started.error().context;
    child_ = *started;
    return {};
  }

  std::string describe_end(int status) const {
    if (WIFSIGNALED(status))
      return "its process was ended by signal " + std::to_string(WTERMSIG(status)) + " (" + ::strsignal(WTERMSIG(status)) + ")";
    if (WEXITSTATUS(status) == sandbox_failed)
      return listener_.loaded ? "its process could not be started" : "its process could not be started; see signet bot tail";
    return "its process has ended with exit code " + std::to_string(WEXITSTATUS(status));
  }

  /// How long the process has wanted to run without getting a core since the last call.
  std::chrono::milliseconds starved_now() {
    const auto held = brake_ ? brake_->held() : std::chrono::milliseconds{};
    return held + core_waits_.advance(std::chrono::steady_clock::now(), read_thread_times(child_));
  }

  /// Until the process or this host ends. Empty: the process has ended by itself.
  std::string talk() {
    const std::chrono::milliseconds turn_time{program_.manifest.turn_timeout_ms};
    const auto starving_period = std::clamp(turn_time / 8, starving_period_min, starving_period_max);
    auto said_again = std::chrono::steady_clock::now(), starving_again = said_again, memory_again = said_again + memory_period;
    while (!is_stopping() && !(is_outdated_ && open_.empty())) {
      const auto now = std::chrono::steady_clock::now();
      if (now >= said_again) {
        said_ahead_ = 0;
        said_again = now + said_period;
        report_dropped_lines();
      }
      if (now >= memory_again) {
        memory_again = now + memory_period;
        if (auto limit = find_exceeded_limit(child_, program_.manifest.memory_mib); !limit.empty()) {
          has_begun_ = has_read_ && !open_.empty();
          return "its process exceeded the " + limit;
        }
      }
      if (now >= starving_again && (!open_.empty() || listener_.loaded)) {
        starving_again = now + starving_period;
        report_lost_time();
      }
      if (!has_read_ && reads_now()) {
        report_lost_time();
        has_read_ = true;
        used_before_ = cpu_time_of(child_);
      }
      has_passed_probe_ = waits_after_probe();
      if (has_passed_probe_)
        return {};
      if (!has_read_ && start_timer_ && start_timer_->has_expired()) {
        has_begun_ = false;
        auto why = "it did not read its first request within the start limit of " + std::to_string(program_.start_limit.count()) + " s";
        spdlog::warn("bot_not_started bot={} reason=\"{}\"", program_.name, why);
        say("(the node ends this process, because " + why + ")");  // no turn fails, so nothing else would report it
        return why;
      }
      if (is_loading_ && was_ready_)
        is_loading_ = !has_read_ && !is_process_idle(child_) && cpu_time_of(child_) < loading_cpu_max;
      is_starting_ = start_timer_ && !has_read_;
      if (is_overdrawn())
        listener_.overdrawn();
      const bool listens = said_.get() >= 0 && said_ahead_ < said_bytes_per_period;
      pollfd all[] = {{alarm_.get(), POLLIN, 0},
                      {channel_.get(), static_cast<short>(POLLIN | (may_write() == 0 ? 0 : POLLOUT)), 0},
                      {listens ? said_.get() : -1, POLLIN, 0},
                      {started_.get(), 0, 0},
                      rows_.awaited(),
                      checkpoints_.awaited()};
      const bool muted = said_.get() >= 0 && !listens;
      const bool is_watched = listener_.loaded || (!open_.empty() && (!has_read_ || open_.begin()->second.cpu_max.count() > 0));
      const auto wait = is_watched || is_loading_ ? watch_period : muted || !open_.empty() ? starving_period : memory_period;
      if (::poll(all, std::size(all), static_cast<int>(wait.count())) < 0 && errno != EINTR)
        return "poll: " + std::string{std::strerror(errno)};
      if (all[3].revents != 0) {
        started_.close();
        if (!has_hung_up() && !std::exchange(was_ready_, true))
          listener_.ready();
      }
      if (all[0].revents != 0)
        take_requests();
      if (all[2].revents != 0)
        hear();
      if (all[4].revents != 0)
        rows_.serve([this](std::string_view line) { rows_.send(answer_read(line)); });
      if (all[5].revents != 0)
        checkpoints_.serve([this](std::string_view line) { take_checkpoint(line); });
      if ((all[1].revents & (POLLIN | POLLHUP | POLLERR)) != 0) {
        std::string problem;
        if (!read_results(problem)) {
          hear_the_end();
          return problem;
        }
      }
      write_requests();
      brake();
    }
    return {};
  }

  /// Tells the listener of the time that the open turns have lost through no fault of their own.
  void report_lost_time() {
    const auto starved = starved_now();
    if (!has_read_ && start_timer_)
      (listener_.starting ? listener_.starting : listener_.starved)(start_timer_->advance(std::chrono::steady_clock::now(), starved));
    else if (starved > std::chrono::milliseconds{})
      listener_.starved(starved);
  }

  bool is_overdrawn() const {
    if (!has_read_ || open_.empty())
      return false;
    const auto max = open_.begin()->second.cpu_max;
    return max.count() > 0 && cpu_time_of(child_) - used_before_ > max;
  }

  /// Each turn begins without it, and a slow start is not made ten times as slow.
  void brake() {
    if (!brake_)
      return;
    if (open_.empty() || !has_read_)
      brake_->take_off();
    else
      brake_->put_on(child_);
  }

  void take_requests() {
    std::uint64_t count = 0;
    [[maybe_unused]] auto n = ::read(alarm_.get(), &count, sizeof count);
    send_checkpoint_answers();
    if (program_.manifest.network && name_files_ != name_files_now())
      mark_outdated();
    if (is_outdated_)
      return;
    std::deque<turn> news;
    {
      std::lock_guard lock{mutex_};
      news.swap(requests_);
    }
    if (open_.empty())
      used_before_ = cpu_time_of(child_);
    for (auto& [request, cpu_max, awaits_checkpoint] : news) {
      out_ += bots::to_line(request);
      out_ += '\n';
      if (requests_taken_++ == 0) {
        first_left_ = out_.size();
        start_timer_.emplace(std::chrono::steady_clock::now(), program_.start_limit);
      }
      request.state = {};  // what a result refers to stays
      const auto id = request.id;
      request.journal = {};
      if (!request.stop)
        open_.emplace(id, turn{std::move(request), cpu_max});
    }
  }

  /// The first request goes alone until the program has read it. If it never does, it has not started: no request is to blame.
  std::size_t may_write() const { return has_read_ ? out_.size() : first_left_; }
  bool reads_now() const {
    if (requests_taken_ == 0 || first_left_ > 0)
      return false;
    int unread = 0;
    if (::ioctl(channel_.get(), SIOCOUTQ, &unread) != 0 || unread > 0)
      return false;
    return !has_hung_up();  // what a process leaves unread is thrown away when it ends, too, but after that
  }
  bool has_hung_up() const {
    pollfd it{channel_.get(), 0, 0};
    return ::poll(&it, 1, 0) != 0;
  }

  void write_requests() {
    while (may_write() > 0) {
      const auto n = ::send(channel_.get(), out_.data(), may_write(), MSG_NOSIGNAL | MSG_DONTWAIT);
      if (n <= 0)
        return;  // full, or gone: reading will say
      out_.erase(0, static_cast<std::size_t>(n));
      first_left_ -= std::min(first_left_, static_cast<std::size_t>(n));
    }
  }

  /// False: nothing more will come; `problem` says why, if it is not the process that has ended.
  bool read_results(std::string& problem) {
    char buffer[65536];
    const auto n = ::recv(channel_.get(), buffer, sizeof buffer, MSG_DONTWAIT);
    if (n < 0 && (errno == EAGAIN || errno == EINTR))
      return true;
    if (n <= 0) {
      // It has ended. No request is to blame that it has not read: ECONNRESET says that there was such input.
      const bool has_read_all = out_.empty() && (n == 0 || errno != ECONNRESET);
      has_begun_ = has_read_ ? open_.size() > 1 || (open_.size() == 1 && has_read_all)
                             : requests_taken_ > 0 && first_left_ == 0 && (n == 0 || errno != ECONNRESET);
      return false;
    }
    used_at_results_ = cpu_time_of(child_);
    if (!results_.add({buffer, static_cast<std::size_t>(n)}, bots::line_bytes_max, [&](std::string_view line) { take_result(line); }))
      problem = "it wrote a line of more than " + std::to_string(bots::line_bytes_max) + " bytes";
    else if (babble_ > babble_bytes_max)
      problem = "it exceeded the limit of " + std::to_string(babble_bytes_max >> 20) + " MiB of standard output between two results";
    if (listener_.results_ended)
      listener_.results_ended();
    return problem.empty();
  }

  /// What is wrong with a read is said when the program repeats it as its result.
  std::string answer_read(std::string_view line) {
    const auto id = bots::find_id(line);
    if (const auto found = id ? open_.find(*id) : open_.end(); found != open_.end()) {
      auto& request = found->second.request;
      if (const auto wanted = bots::find_rows_wanted(line, request); wanted && listener_.read_rows(request, *wanted))
        return bots::to_line(request.rows.back());
    }
    return std::string{bots::read_declined};
  }

  /// A run has one open checkpoint at most, which bounds what a program can queue in the node.
  void take_checkpoint(std::string_view line) {
    auto asked = bots::read_checkpoint(line);
    const auto id = bots::find_id(line);
    const auto found = id ? open_.find(*id) : open_.end();
    if (found == open_.end() || found->second.awaits_checkpoint)
      return checkpoints_.close();
    if (!asked || !found->second.request.checkpoints)
      return checkpoints_.send(bots::to_line(bots::checkpoint_answer{found->first, false}));
    found->second.awaits_checkpoint = true;
    listener_.checkpoint(std::move(*asked));
  }

  void send_checkpoint_answers() {
    std::vector<bots::checkpoint_answer> answers;
    {
      std::lock_guard lock{mutex_};
      answers.swap(checkpoint_answers_);
    }
    for (const auto& answer : answers)
      if (const auto found = open_.find(answer.id); found != open_.end() && std::exchange(found->second.awaits_checkpoint, false))
        checkpoints_.send(bots::to_line(answer));
  }

  /// Nothing else would slow down a step that reports in a loop.
  void pass_on_progress(std::uint64_t id, std::string text) {
    constexpr std::size_t each_second_max = 200;
    if (const auto now = std::chrono::steady_clock::now(); now >= progress_counted_until_) {
      progress_counted_until_ = now + std::chrono::seconds{1};
      progress_counts_.clear();
    }
    if (listener_.progress && ++progress_counts_[id] <= each_second_max)
      listener_.progress(id, std::move(text));
  }

  void take_result(std::string_view line) {
    const auto id = bots::find_id(line);
    const auto found = id ? open_.find(*id) : open_.end();
    if (found == open_.end()) {  // a print that was left in the program, mostly
      log_output(line);
      if (resembles_result(line) && !std::exchange(has_explained_results_, true))
        say("(logged, because a result must be a JSON object on a line of its own, with the numeric \"id\" of an open request)");
      return;
    }
    if (auto text = found->second.request.step ? bots::read_progress(line) : std::nullopt)
      return pass_on_progress(*id, std::move(*text));
    bots::turn_result result;
    try {
      result = bots::read_result(line, found->second.request);
    } catch (const std::invalid_argument& why) {
      if (is_printed_request(line))
        return log_output(line);
      result.error = why.what();
      result.outside = bots::find_outside_calls(line, found->second.request);
    }
    if (result.error)
      check_for_exhaustion(*result.error);
    limit_reported_.clear();
    babble_ = 0;
    is_loading_ = false;
    const bool is_first = !std::exchange(has_read_, true);  // what it took to start is no turn's
    result.id = *id;
    const auto then = found->second.request.then;
    open_.erase(found);
    if (then && result.continued_ms && bots::is_outcome(result))
      open_.emplace(then->id, turn{bots::continuation_of(*then, result), {}});
    const auto by_it = used_at_results_ - std::exchange(used_before_, used_at_results_);
    listener_.turn_ended(std::move(result), is_first ? std::chrono::milliseconds{} : std::chrono::ceil<std::chrono::milliseconds>(by_it));
  }

  /// A process that has leaked its descriptors, memory or threads would fail the turns of everybody else, too.
  void check_for_exhaustion(std::string& error) {
    const auto limit = explain_failed_turn(child_, error, program_.manifest.memory_mib);
    if (limit.empty())
      return;
    error += "; " + limit;
    if (!is_outdated_)
      say("(the node replaces this process, because it has reached a limit)");
    mark_outdated();
  }

  void mark_outdated() {
    if (listener_.outdated)
      listener_.outdated();
    else
      is_outdated_ = true;
  }

  /// Standard output carries results too, so it cannot be made to wait as standard error does.
  void log_output(std::string_view line) {
    const bool is_first = !std::exchange(has_printed_, true);
    if (is_first && line.empty())  // the Python SDK ends whatever was printed before it started
      return;
    babble_ += line.size() + 1;
    if (said_ahead_ < said_bytes_per_period)
      say(line);
    else
      ++lines_dropped_;
  }
  void report_dropped_lines() {
    if (const auto count = std::exchange(lines_dropped_, 0); count > 0)
      say("(" + std::to_string(count) + " lines of standard output were dropped; standard error is logged without loss)");
  }

  void say(std::string_view line) {
    said_ahead_ += line.size() + said_line_cost_bytes;
    listener_.said(std::string{line.substr(0, said_line_bytes_max)});
    if (limit_reported_.empty())
      limit_reported_ = explain_limit(line, program_.manifest.memory_mib);
  }
  std::size_t hear() {
    char buffer[4096];
    const auto n = ::read(said_.get(), buffer, sizeof buffer);
    if (n <= 0) {
      if (n == 0 || (errno != EAGAIN && errno != EINTR))
        said_.close();
      return 0;
    }
    if (!lines_.add({buffer, static_cast<std::size_t>(n)}, said_line_bytes_max, [&](std::string_view line) { say(line); }))
      say(lines_.take_rest());
    return static_cast<std::size_t>(n);
  }
  /// Its last words say why it has ended.
  void hear_the_end() {
    for (int i = 0; i < 16 && said_.get() >= 0 && hear() > 0; ++i) {}
    if (const auto rest = lines_.take_rest(); !rest.empty())
      say(rest);
  }

  const host_program program_;
  const host_listener listener_;
  std::map<std::uint64_t, std::size_t> progress_counts_;  // by request
  std::chrono::steady_clock::time_point progress_counted_until_{};
  const descriptor alarm_{::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)};
  std::mutex mutex_;
  std::deque<turn> requests_;
  std::vector<bots::checkpoint_answer> checkpoint_answers_;
  bool stopping_ = false;
  std::atomic<bool> is_loading_{true};
  std::atomic<bool> is_starting_{false};  ///< it has left its first request unread

  // of the thread
  descriptor channel_, said_;
  descriptor started_;  ///< hangs up when the program begins, or the process ends
  pid_t child_ = -1;
  std::unique_ptr<unpacked_program> unpacked_;  ///< null: the program is a single file
  std::optional<cpu_brake> brake_;
  std::string out_;
  std::size_t first_left_ = 0;      ///< of the first request, to be written
  std::uint64_t requests_taken_ = 0;
  bool has_read_ = false;           ///< the first request
  bool has_begun_ = false, was_ready_ = false, has_passed_probe_ = false;
  std::optional<start_timer> start_timer_;  ///< none before the first request
  std::string limit_reported_;      ///< what explain_limit() has found in the log since the last result
  std::string name_files_;
  bool is_outdated_ = false;        ///< it has reached a limit, or can look up no names any more: further requests are for a new process
  std::map<std::uint64_t, turn> open_;
  std::chrono::nanoseconds used_before_{};  ///< CPU time, when the oldest turn began
  std::chrono::nanoseconds used_at_results_{};  ///< the same when results were last received
  line_socket rows_{row_request_bytes_max}, checkpoints_{bots::line_bytes_max};
  line_buffer results_, lines_;
  std::size_t babble_ = 0, lines_dropped_ = 0;
  bool has_explained_results_ = false, has_printed_ = false;
  std::size_t said_ahead_ = 0;  ///< in this period
  core_wait_meter core_waits_;

  std::thread thread_;
};

} // namespace

std::unique_ptr<bot_host> start_process_host(host_program program, host_listener listener) {
  return std::make_unique<process_host>(std::move(program), std::move(listener));
}

} // namespace signet
