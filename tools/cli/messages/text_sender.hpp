#pragma once
// Sends the texts of one signet send, which may arrive in several parts, and reports what became of them.

#include "clients/cpp/lost_messages.hpp"
#include "tools/cli/messages/messages.hpp"
#include "tools/cli/node_list.hpp"

namespace signet::cli {

/// The keys to which the messages are encrypted. None: they are sent in the clear.
result<std::vector<encryption_key>> readers_for(const home& where, client& node, const correspondence& between,
                                                const message_flags& flags, const warning_handler& warn);

class text_sender {
public:
  /// The references must outlive this object. With --lines, a connection that fails is replaced.
  text_sender(const home& where, const correspondence& between, std::unique_ptr<client> node,
              const message_flags& flags, const common_flags& common);

  /// Returns when every text is accepted or refused, or with the exit code of a failure that it has reported.
  /// The lanes of the identity are locked only during this call.
  int send(std::span<const std::string> texts);
  /// Call it every few seconds while there is nothing to send.
  void keep_alive();
  /// Prints the totals, and returns the exit code of a command whose last step ended with `code`.
  int finish(int code) const;
  std::size_t text_count() const { return text_count_; }

private:
  /// Runs `work` on a connection that is subscribed to receipts. The caller holds the lock of the lanes, and names the
  /// lane if it has loaded it.
  status with_node(const std::function<status(client&)>& work, lane_delivery* lane = nullptr);
  status refresh_readers(client& node);
  int send_batch(lane_delivery& lane, std::span<const std::string> texts);

  const home& where_;
  const correspondence& between_;
  const message_flags& flags_;
  const common_flags& common_;
  warning_filter connection_warnings_, privacy_warnings_;
  failover_connection connection_;
  std::uint64_t subscribed_generation_ = 0;
  std::vector<encryption_key> readers_;
  deadline readers_expire_at_{};
  lane_delivery::counts counted_;
  std::size_t text_count_ = 0;
  bool shows_progress_ = false;
  bool has_refused_ = false;
};

} // namespace signet::cli
