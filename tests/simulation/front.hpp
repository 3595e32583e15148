#pragma once
// FRONT: what stands between people and the replica of one node, in one of its lives. Decided by the product: session
// cores, lane gates, deliveries, the book of inbox readers, parked sessions. Played here: the actors around them, that
// is who asks whom, and what becomes of it when time is up.

#include "actors/sender/lane_gate.hpp"
#include "actors/session/core.hpp"
#include "actors/session/inbox_book.hpp"
#include "actors/session/parking.hpp"
#include "actors/session/stored_reads.hpp"
#include "tests/simulation/chance.hpp"
#include "tests/simulation/world.hpp"

#include <unordered_map>

namespace signet::simulation {

class phone;

class front final : public std::enable_shared_from_this<front>, private session_gate {
public:
  front(world& in, std::size_t node, std::uint64_t life);
  /// Who was attached notices.
  ~front() override;
  front(const front&) = delete;

  /// A turn of the node is through: more may be applied, and it may lead now, or no longer.
  void turned(const shown& now, bool leads_surely);

  /// A client is here. The number names the connection, in the whole world and for ever.
  std::uint64_t connect(phone& whose);
  void say(std::uint64_t connection, mqtt::packet packet) { post(connection, in::packet_came{std::move(packet)}); }
  void hang_up(std::uint64_t connection) { post(connection, in::lost{}); }

private:
  struct connection {
    connection(front& at, std::uint64_t n, phone& whose);
    std::uint64_t number;
    phone& far;
    stored_reads reads;
    session_core core;
    std::optional<permalink> follows;
    steady_ms wakes = never;
  };
  struct holder {
    std::uint64_t connection = 0;
    session_key key;
    std::uint64_t epoch = 0;
  };

  // session_gate: everybody may try
  bool may_try(steady_ms) override { return true; }
  bool may_verify(steady_ms) override { return true; }
  bool may_create_identity(steady_ms) override { return true; }
  void login_failed(steady_ms) override {}
  void authenticated() override {}
  std::uint64_t storm_wait_ms(const session_key&, steady_ms) override { return 0; }

  moment now() const;
  void post(std::uint64_t connection, session_input input, micros after = 0);
  void step(std::uint64_t connection, session_input input);
  void arm(connection& c);
  template <class Then>
  void propose(bytes entry, bool from_reserve, bool idempotent, Then then);

  void act(connection&, out::allow&) {}
  void act(connection&, out::limit_output&) {}
  void act(connection&, out::give_credit&) {}
  void act(connection&, out::find_proof&) {}
  void act(connection&, out::service_request&) {}
  void act(connection&, out::ask_picture&) {}
  void act(connection&, out::serve_gateway&) {}
  void act(connection&, out::report& what);
  void act(connection& c, out::send& what);
  void act(connection& c, out::close_link&);
  void act(connection& c, out::verify& what);
  void act(connection& c, out::open_session& what);
  void act(connection& c, out::renew_session& what);
  void act(connection& c, out::publish_identity& what);
  void act(connection& c, out::erase& what);
  void act(connection& c, out::submit& what);
  void act(connection& c, out::attach& what);
  void act(connection& c, out::follow& what);
  void act(connection& c, out::ask_inbox&);
  void act(connection& c, out::leave_inbox&);
  void act(connection& c, out::move_cursor& what);
  void act(connection& c, out::hand_over& what);
  void act(connection& c, out::leave& what);

  // what the session registry does
  void displace(const client_name& who);
  void end_reader(std::optional<std::uint64_t> epoch);
  void read_log(log_index upto);
  void changed(const session_changed& what);
  void close_row(const session_key& key, std::uint64_t epoch, std::string reason) {
    closings_.push_back({key, epoch, std::move(reason)});
  }
  void tick();
  void write_closings();
  void gather_cursors();
  void write_cursors();

  world& world_;
  std::size_t node_;
  const storage::environment& store_;
  session_settings settings_;
  const signing_key& key_;
  chance random_;
  std::map<std::uint64_t, std::unique_ptr<connection>> connections_;
  std::unordered_map<permalink, lane_gate, id_hash> gates_;
  std::map<client_name, holder> places_;
  inbox_book inboxes_;
  parking_lot parked_{1'000};
  std::vector<session_closing> closings_;
  std::map<std::pair<permalink, public_key>, inbox_position> cursors_;
  std::vector<std::function<void(front&)>> drained_; ///< who wait until those are written
  bool closing_ = false, moving_ = false, gathering_ = false, leads_ = false;
  log_index read_{}; ///< the log, up to here
  std::uint64_t ticks_ = 0;
};

} // namespace signet::simulation
