#pragma once
// One side of a session between the runner of a bot on the leader and its runner on an executor. Messages of any size
// arrive whole and in order, or the session fails: on a missing frame, a lost link or silence. It never recovers. The
// leader opens another one under a new random id, so nothing that was said in a failed session can be heard later.

#include "actors/bots/hosting/executor_frame.hpp"
#include "actors/links/links.hpp"

#include <deque>

namespace signet {

using peer_sender = std::function<link_sent(const std::string& node, bytes_view frame)>;

/// Both sides send a message in each tick.
inline constexpr std::chrono::milliseconds executor_tick{200};
/// Silence is counted in ticks, so a process that was paused does not take its own pause for the other side's.
inline constexpr unsigned executor_silent_ticks_max = 10;

class executor_session {
public:
  /// `send` outlives it.
  executor_session(const peer_sender& send, std::string node, std::string bot, std::uint64_t id, bool is_leader)
      : send_{send}, node_{std::move(node)}, bot_{std::move(bot)}, id_{id}, is_leader_{is_leader} {}
  /// Tells the other side.
  ~executor_session();
  executor_session(const executor_session&) = delete;

  bool owns(const std::string& node, const executor_frame& frame) const {
    return frame.session == id_ && node == node_;
  }
  std::uint64_t id() const { return id_; }
  /// Empty: it has not failed.
  const std::string& failure() const { return failure_; }
  /// The link has no space for some frames. They are kept and offered again.
  bool is_congested() const { return !unsent_.empty(); }

  void open(std::uint64_t term);
  void send(const executor_message& message);
  /// Takes a frame that it owns, and returns the message that this frame completes.
  std::optional<executor_message> receive(const executor_frame& frame);
  void tick();

private:
  void flush();
  /// False: it must be offered again.
  bool offer(bytes_view frame);

  const peer_sender& send_;
  const std::string node_, bot_;
  const std::uint64_t id_;
  const bool is_leader_;
  std::deque<bytes> unsent_;
  bytes incomplete_;
  std::uint64_t sent_ = 0, received_ = 0;
  unsigned silent_ticks_ = 0;
  std::string failure_;
};

/// Answers a frame of a session that this side does not have.
void reset_unknown_session(const peer_sender& send, const std::string& node, const executor_frame& frame);

} // namespace signet
