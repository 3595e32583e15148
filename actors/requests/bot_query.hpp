#pragma once
// A read-only query of a bot, its outcome, and the handle through which it reaches the query service of this node.

#include "messages/ids.hpp"

#include <functional>
#include <mutex>
#include <string>

namespace signet {

struct bot_query {
  permalink bot;
  std::string actor{}; ///< KIND/KEY, or user/PERMALINK for a conversation
  std::string name{};
  permalink asker{}; ///< zero: an operator, or a turn with no person behind it
  std::string text{};
  /// A client reaches only what is open to it. Clients also have a queue of their own, so they cannot crowd out turns
  /// and operators.
  bool is_from_client = false;
  permalink subject{}; ///< of the asker, which the handler sees in its place
};

struct query_outcome {
  enum class kind : std::uint8_t {
    answered,
    refused,     ///< by the handler
    unknown,     ///< there is no such bot, kind of actor or query, or it is closed to clients
    denied,      ///< only other clients may ask
    failed,      ///< the handler has thrown, crashed, timed out or tried to change something
    unavailable, ///< the query did not run, and may be repeated
  };
  kind how = kind::answered;
  std::string text{}; ///< the reply, or a sentence that says why there is none
  std::string type{}; ///< of the reply
};

/// Called once, on any thread. It must not block or throw.
using query_callback = std::function<void(query_outcome)>;

/// Remains valid while the service restarts. Thread-safe.
class query_service_handle {
public:
  using receiver = std::function<void(bot_query, query_callback)>;

  /// `done` is always called, with `unavailable` if the service is not running or ends before it has answered.
  void ask(bot_query query, query_callback done) const;
  void connect(receiver service);

private:
  mutable std::mutex mutex_;
  receiver service_;
};

} // namespace signet
