#pragma once
// One lane over one connection: signs, publishes, reads receipts, and goes back where the node lacks something.
// A message that is refused for its contents gives its number to the next one, so that it never takes later messages
// with it.

#include "messages/envelope/receipt.hpp"
#include "clients/cpp/lane_signing.hpp"

namespace signet::cli {

class lane_delivery {
public:
  lane_delivery(own_lane place, client& node, const message_flags& flags, const common_flags& common, bool is_quiet)
      : place_{place}, node_{node}, flags_{flags}, common_{common}, is_quiet_{is_quiet} {}

  /// Sends what waits from earlier commands, then these texts. Returns an exit code; with 0 nothing waits any more.
  int send(std::span<const std::string> texts, std::span<const reading_key> readers);

  /// Of the texts that send() was given.
  struct counts {
    std::size_t accepted = 0, refused = 0, kept = 0;
  };
  const counts& counted() const { return counted_; }
  /// Any message, also of an earlier command.
  bool has_refused() const { return has_refused_; }

private:
  /// An exit code: the lane cannot go on now.
  using stop = std::optional<int>;
  stop send_batch();
  tl::expected<receipt, int> publish(const built_batch& batch, std::size_t count);
  void take(std::span<const receipt::line> lines);
  /// Whether the first waiting message is worth sending again.
  result<bool> mend_lane(const outcome& said);
  stop refuse_first(const receipt::line& line);
  /// Signs these messages as the next ones and saves the lane. If that fails, the lane is as it was last saved.
  status sign_or_undo(std::span<const lane_file::pending> messages);
  void count_off(std::size_t still_waiting, std::size_t& into);

  own_lane place_;
  client& node_;
  const message_flags& flags_;
  const common_flags& common_;
  bool is_quiet_;
  lane_file lane_;
  counts counted_; // `kept`: so many of the last waiting messages are new
  std::string reason_;
  bool has_refused_ = false, went_back_ = false;
};

} // namespace signet::cli
