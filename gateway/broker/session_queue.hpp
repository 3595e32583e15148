#pragma once
// The deliveries of one MQTT session. A delivery keeps its packet id until the client completes it, across connections
// and restarts, because the client may answer at any time.
//
//   waiting ──▶ written ──▶ released (QoS 2) ──▶ completed
//                  │ ▲
//                  ▼ │
//           unwritten, after its connection has ended
//
// An unwritten message of the inbox has no contents until the inbox gives it to the session again, so a session never
// delivers what the cluster has deleted.

#include "gateway/broker/delivery.hpp"
#include "gateway/core/context.hpp"

#include <list>

namespace signet::gateway {

class session_queue {
public:
  /// `account_bytes` is the sum of size_bytes() over the account's persistent sessions.
  session_queue(account_context& context, std::uint64_t token, bool is_stored, gauge_share& account_bytes)
      : context_{context}, account_bytes_{account_bytes}, token_{token}, is_stored_{is_stored} {}

  /// For a stored session. Its last packet id may be damaged or absent, and late answers must not match new deliveries
  /// even then.
  /// Stored data: sessions of 0.3.0 have no last packet id.
  void begin_loading() {
    last_id_ = saved_id_ = static_cast<mqtt::packet_id>(0x4000 + context_.random_number() % 0x8000);
  }
  /// Takes the session's rows, in the order of their keys. `suffix` is what follows the token.
  void load(bytes_view suffix, bytes_view row);
  /// Call it before each commit. A delivery that has been written meanwhile is then stored only once.
  void save();
  void erase_rows();

  void push(delivery what);
  /// The next one to write, or null. Those that have a packet id come first.
  const delivery* next() const;
  /// next() is being written. Returns its packet id.
  mqtt::packet_id take_next();
  void skip_next();
  /// The packet ids for which a PUBREL is due.
  std::vector<mqtt::packet_id> take_releases();

  const delivery* find(mqtt::packet_id id) const;
  const delivery* find(const inbox_origin& origin) const;
  bool is_written(mqtt::packet_id id) const { return written_.contains(id); }
  /// Whether a delivery above QoS 0 may be written, if so many may be incomplete on this connection.
  bool has_quota(std::size_t written_max) const;
  void release(mqtt::packet_id id);
  void complete(mqtt::packet_id id);

  /// The connection has ended. Returns what shared subscriptions must give to other sessions.
  std::vector<inbox_origin> detach();
  /// The session is ending. Returns its incomplete deliveries with a `local_share`, in order, and only once.
  std::vector<delivery> take_local_shares();
  /// Gives up its incomplete deliveries of this shared subscription, in order, until it has about `bytes_max`.
  std::vector<delivery> take_share(const std::string& filter, std::size_t bytes_max);
  /// These concern the contents of inbox messages that wait, apart from those of shared subscriptions.
  bool has_inbox_messages() const;
  std::vector<message_id> unexpired_inbox_ids() const;
  std::vector<message_id> discard_inbox_messages();
  /// Whether an unwritten message waits for its contents.
  bool awaits_inbox() const { return !without_contents_.empty(); }
  /// The inbox no longer has those messages.
  void abandon_awaited();

  /// Also the deliveries that are withdrawn.
  void erase_expired();
  void erase_recipient(const permalink& who);
  std::size_t size_bytes() const { return size_bytes_; }

private:
  bytes key_of(const delivery& what) const;
  bool needs_row(const delivery& what) const;
  void write_row(delivery& what);
  void erase_row(const delivery& what);
  void load(delivery loaded);
  std::list<delivery>::iterator first_waiting_after(std::uint64_t sequence);
  void set_contents(delivery& of, local_message_ptr to);
  void erase_waiting(const std::function<bool(const delivery&)>& selects);
  void erase_incomplete(const std::function<bool(const delivery&)>& selects);
  void forget_waiting(delivery& what);
  delivery& add_in_flight(delivery what);
  void mark_unwritten(delivery& what);
  void clear_state(const delivery& of);
  void abandon(mqtt::packet_id id);

  account_context& context_;
  gauge_share& account_bytes_;
  const std::uint64_t token_;
  bool is_stored_;
  std::list<delivery> waiting_;
  std::map<mqtt::packet_id, delivery> in_flight_;
  std::map<inbox_origin, mqtt::packet_id> by_origin_;
  // Each delivery in flight is in exactly one of these four. The maps are by sequence.
  std::set<mqtt::packet_id> written_, without_contents_;
  std::map<std::uint64_t, mqtt::packet_id> to_resend_, to_release_;
  std::uint64_t last_sequence_ = 0, saved_sequence_ = 0;
  std::uint64_t open_row_ = 0; // the packed row that takes new deliveries
  mqtt::packet_id last_id_ = 0, saved_id_ = 0;
  std::size_t size_bytes_ = 0;
};

} // namespace signet::gateway
