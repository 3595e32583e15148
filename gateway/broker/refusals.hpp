#pragma once
// Refusals that a client cannot be told, with MQTT 3.1.1 or QoS 0.
//
// The gateway closes the connection, which a script sees as a failure. A device would reconnect and send the same
// publish for ever. So its third attempt is set aside and acknowledged, as are further lasting refusals on that
// connection. These publishes are tried again when the account changes, and otherwise at growing intervals.

#include "gateway/core/context.hpp"
#include "gateway/store/refused_publish.hpp"

namespace signet::gateway {

class refusals {
public:
  explicit refusals(account_context& context);

  /// Whether the same publish would be refused until somebody changes something.
  static bool is_lasting(const error& why);
  /// Counts an attempt, and returns whether the client is in a loop. `client_id` is empty if it was assigned.
  bool note_attempt(const std::string& client_id, const mqtt::publish& packet, const error& why);
  /// False: the disk is full.
  bool set_aside(const refused_publish& what);
  void erase_expired();

  struct retry {
    std::uint64_t number;
    local_message_ptr message;
    deduplication_key key;
  };
  /// The next publish to try again, oldest first. finish() must follow.
  std::optional<retry> take_due();
  void finish(std::uint64_t number, const status& outcome);
  void retry_now();

private:
  struct attempts {
    unsigned count = 0;
    deadline first{}, last{};
  };
  struct kept_row {
    wall_ms expires{};
    std::size_t size_bytes = 0;
    std::uint64_t commit = 0; // that stores it
  };
  void erase_row(std::uint64_t number);

  account_context& context_;
  std::map<digest, attempts> attempts_;
  std::map<std::uint64_t, kept_row> kept_;
  std::size_t kept_bytes_ = 0;
  std::uint64_t last_tried_ = 0; // in the present round
  std::size_t retries_in_progress_ = 0;
  deadline next_round_{};
  std::chrono::seconds pause_{};
};

} // namespace signet::gateway
