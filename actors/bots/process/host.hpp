#pragma once
// HOST: what runs the turns of a bot's program. Two kinds: a process of its own in a sandbox, and a program within the
// node, which is trusted with everything.

#include "actors/bots/sandbox/limits.hpp"
#include "actors/bots/process/trusted_bots.hpp"

#include "messages/bytes.hpp"
#include "messages/util/descriptor.hpp"

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace signet {

/// Called from a thread of the host, or from within run(); never after the host's destructor has returned. Must not block.
struct host_listener {
  std::function<void()> ready;  ///< its program has been started, and will read requests
  std::function<void(bots::turn_result, std::chrono::milliseconds cpu)> turn_ended;  ///< `cpu`: what it has used, rounded up
  /// At most once, and not after a destructor has begun. `has_begun`: a request that it has read may be to blame.
  std::function<void(std::string why, bool has_begun)> ended;
  std::function<void(std::string line)> said;     ///< the program's own log, a line at a time, at most 1 KiB each
  /// With turns at work it wanted to go on, and for so long it got no core, from the machine or from the brake. Said anew for each stretch of time.
  std::function<void(std::chrono::milliseconds)> starved;
  /// The oldest turn has used more CPU time than run() allowed. May be said again.
  std::function<void()> overdrawn{};
  /// Follows the results that have arrived together, so that they can be passed on together. May be empty.
  std::function<void()> results_ended{};
  /// A running turn wants rows: adds a range to `turn.rows`. False: the turn has to ask with its result. Empty: all turns have to.
  std::function<bool(bots::turn_request& turn, const bots::rows_wanted&)> read_rows{};
  /// The program has left its first request unread for so long, which counts against no turn. Empty: reported as `starved`.
  std::function<void(std::chrono::milliseconds)> starting{};
  /// A running turn has finished the effects in `outside`, and waits for answer_checkpoint(). Empty: turns ask with their results.
  std::function<void(bots::turn_result)> checkpoint{};
  /// The process should be replaced. Empty: the host replaces it when its turns have ended, and holds new ones back until then.
  std::function<void()> outdated{};
  /// Of a running step. May be empty.
  std::function<void(std::uint64_t id, std::string text)> progress{};
  /// If set, the process is only tested, and must be given no request. Once it has read from its input and waits for more, it is
  /// ended, and this is called instead of `ended`.
  std::function<void()> loaded{};
};

class bot_host {
public:
  /// Ends whatever it runs at once.
  virtual ~bot_host() = default;
  /// `cpu_max`: who needs more CPU time for this turn is told of (overdrawn), not stopped; 0: any.
  virtual void run(bots::turn_request request, std::chrono::milliseconds cpu_max = {}) = 0;
  virtual void answer_checkpoint(std::uint64_t /*run*/, bool /*is_durable*/) {}
  /// Whether the program is still in its start-up code, or has ended there. It may be given turns meanwhile.
  virtual bool is_loading() const { return false; }
};

struct host_program {
  std::string name;
  bots::program_manifest manifest;
  std::shared_ptr<const descriptor> file;  ///< of hold_program(): an executable, a script that names its interpreter, or an archive
  std::string launcher;               ///< path of a signet binary: see sandbox.hpp
  std::vector<std::string> arguments{};
  bool braked = false;                ///< cpu_brake holds it while it has turns at work
  std::string files{};                ///< see sandbox_rules
  bool memory_only = false;           ///< the store is encrypted, so an archive must not be unpacked on a disk
  std::chrono::seconds start_limit = bot_start_limit;  ///< for reading the first request
};
/// Never fails here: what goes wrong comes as `ended`.
std::unique_ptr<bot_host> start_process_host(host_program program, host_listener listener);

/// Its turns run within run(), and each step runs on a thread of its own. `bot` outlives the host.
std::unique_ptr<bot_host> start_trusted_host(const trusted_bot& bot, host_listener listener);

} // namespace signet
