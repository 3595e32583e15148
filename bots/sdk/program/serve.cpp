#include "program/serve.hpp"

#include "program/filtered_streams.hpp"
#include "program/last_words.hpp"
#include "program/node_sockets.hpp"
#include "program/step_threads.hpp"
#include "signet/turn_json.hpp"
#include "signet/witness.hpp"
#include "step_rules.hpp"

#include <malloc.h>
#include <pthread.h>
#include <sodium.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <mutex>
#include <system_error>
#include <thread>

namespace signet::bots {
namespace {

/// A node limits the writable memory of a bot. What each thread would reserve by itself, 8 MiB of stack and 64 MiB for its part
/// of the heap, is more than all turns need.
constexpr std::size_t thread_stack_bytes = 1024 * 1024;
void be_modest() {
  mallopt(M_ARENA_MAX, 1);
  pthread_attr_t attributes;
  pthread_attr_init(&attributes);
  pthread_attr_setstacksize(&attributes, thread_stack_bytes);
  pthread_setattr_default_np(&attributes);
  pthread_attr_destroy(&attributes);
}

/// What the threads share: whoever is free takes the next request.
class desk {
public:
  desk(const program& of, int in, int out, std::optional<std::uint64_t> disguise)
    : program_{of}, requests_{in}, out_{out}, disguise_{disguise} {}

  void work() {
    const spare_stack spare;
    try {
      while (auto request = take()) {
        const turn_in_progress turn{request->id};
        const auto result = run(*request);
        answer(to_line(result, *request));
        if (result.error && result.error->starts_with("std::bad_alloc"))
          make_room();
      }
    } catch (...) {
      close(std::current_exception());
    }
  }
  void end() const {
    if (failed_)
      std::rethrow_exception(failed_);
  }

private:
  /// What a handler has leaked is gone until this process is: the turns of others would fail for it.
  [[noreturn]] static void make_room() {
    constexpr std::string_view words = "out of memory: this process exits and is restarted\n";
    static_cast<void>(!::write(STDERR_FILENO, words.data(), words.size()));
    std::_Exit(0);
  }

  std::optional<turn_request> take() {
    const std::lock_guard lock{taking_};
    auto request = read_next();
    for (; request && (request->step || request->stop); request = read_next())
      serve_step(std::move(*request));
    return request;
  }
  /// In the order of the requests, because each one may rely on the replay for the one before.
  void serve_step(turn_request request) {
    if (!std::exchange(has_steps_, true))
      be_modest();
    if (const auto id = request.id; request.stop)
      steps_.stop(id);
    else
      steps_.start(id, handlers_.prepare_step(program_, std::move(request), {}, [this, id](std::string_view text) {
        answer(progress_line(id, text));
      }));
  }
  std::optional<turn_request> read_next() {
    if (closed_)
      return std::nullopt;
    closed_ = true;  // unless this one can be read
    const auto line = requests_.next();
    if (!line)
      return std::nullopt;
    try {
      auto request = read_request(*line);
      closed_ = false;
      return request;
    } catch (const std::invalid_argument& why) {
      throw std::invalid_argument{std::string{"this line is no request: "} + why.what()};
    }
  }
  turn_result run(turn_request& request) {
    if (!disguise_)
      return handlers_.run(program_, request, {}, [&](const rows_wanted& wanted) { return rows_.read(request, wanted); },
                           [&](const outside_call& result) { return checkpoints_.record(request, result); });
    auto turn = witness_turn(program_, request, *disguise_);
    for (const auto& source : turn.asked)
      turn.result.trace += describe(source) + "\n";
    return std::move(turn.result);
  }
  void answer(std::string line) {
    const std::lock_guard lock{answering_};
    write_line(out_, std::move(line));
  }
  void close(std::exception_ptr why) {
    const std::lock_guard lock{taking_};
    closed_ = true;
    if (!failed_)
      failed_ = std::move(why);
  }

  const program& program_;
  std::mutex taking_, answering_;
  line_reader requests_;
  row_client rows_;
  checkpoint_client checkpoints_;
  const int out_;
  const std::optional<std::uint64_t> disguise_;
  bool closed_ = false, has_steps_ = false;
  std::exception_ptr failed_;
  handler_store handlers_;
  step_threads steps_{[this](const turn_result& result, const turn_request& of) { answer(to_line(result, of)); }};
};

} // namespace

void serve(const program& of, int in, int out, std::optional<std::uint64_t> disguise) {
  if (sodium_init() < 0)  // it asks for entropy, so a handler must not be the first to call it
    throw std::runtime_error{"libsodium cannot be initialised"};
  const filtered_streams prints;
  desk shared{of, in, out, disguise};
  std::vector<std::jthread> others;
  if (of.manifest().parallel > 1)
    be_modest();
  try {
    while (others.size() + 1 < of.manifest().parallel)
      others.emplace_back([&] { shared.work(); });
  } catch (const std::system_error&) {
    // No memory for more threads: those that are there do the work.
  }
  shared.work();
  others.clear();
  shared.end();
}

} // namespace signet::bots
