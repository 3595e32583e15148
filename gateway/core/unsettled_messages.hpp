#pragma once
// The messages of an inbox that were read and are not settled, without their contents. It decides when each is settled.
//
// Memory is bounded: beyond a limit, the messages that were read first are set aside. They stay at the node, and are
// read again for a reader that needs them. A message that no reader wants is discarded after a while.

#include "gateway/core/inbox_consumers.hpp"
#include "gateway/core/inbox_readers.hpp"

namespace signet::gateway {

class unsettled_messages {
public:
  /// `on_removed` is told of each message that is settled, or else set aside.
  unsettled_messages(account_context& context, inbox_readers& readers, inbox_consumers& consumers,
                     std::function<void(const message_id&, bool is_settled)> on_removed)
      : context_{context}, readers_{readers}, consumers_{consumers}, on_removed_{std::move(on_removed)} {}

  std::size_t size() const { return by_position_.size(); }
  bool contains(const message_id& id) const { return positions_.contains(id); }
  /// The id under which it is known now, if it was deleted after a client had read it.
  std::optional<message_id> find(const message_id& id) const;

  /// It may be settled at once.
  void add(const received& message);
  /// Each of these three does nothing unless the message is known.
  void acknowledge(const message_id& id, const std::string& reader);
  void decline(const message_id& id, const std::string& reader);
  void settle(const message_id& id) { acknowledge(id, every_reader); }

  /// After the readers or the account's mappings have changed.
  void review();
  void settle_expired();
  /// `is_urgent`: also those that a reader has had no time to ask for.
  void discard_unwanted(bool is_urgent);
  void limit_memory();
  /// Tells the readers below which position everything is settled.
  void raise_floor();

  /// The first position that the consumer needs, and whether all that it needs is among `cached`. UINT64_MAX: none.
  std::pair<std::uint64_t, bool> find_needed(const inbox_consumer& consumer,
                                             const std::deque<received_ptr>& cached) const;
  /// The position from which the inbox would be read next.
  std::uint64_t next_position() const { return next_position_; }
  void note_rewind(std::uint64_t from);
  void clear();

private:
  struct entry {
    received header;
    inbox_item item;
    std::uint64_t order = 0; // in which it was last read
    deadline first_read{};
    bool is_unwanted = false;
  };
  using entry_map = std::map<std::uint64_t, entry>;

  void decide(entry_map::iterator which);
  void settle(entry_map::iterator which);
  void remove(entry_map::iterator which, bool is_settled);
  template <class Visit>
  void for_each(Visit visit);

  account_context& context_;
  inbox_readers& readers_;
  inbox_consumers& consumers_;
  const std::function<void(const message_id&, bool)> on_removed_;
  entry_map by_position_;
  std::map<message_id, std::uint64_t> positions_;
  std::uint64_t next_position_ = 0, last_order_ = 0;
  std::size_t size_at_last_limit_ = 0;
};

} // namespace signet::gateway
