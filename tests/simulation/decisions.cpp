#include "tests/simulation/decisions.hpp"

#include "tests/simulation/chance.hpp"

#include <algorithm>
#include <array>
#include <cstdio>

namespace signet::simulation {

namespace {

/// Of the cast; those behind them have phones.
constexpr std::uint64_t clients_max = 6;

/// Draws the decisions of one seed.
class drawing {
public:
  explicit drawing(std::uint64_t seed) : swarm_{seed, 1}, seed_{seed} { out_.frame.seed = seed; }

  schedule draw() {
    draw_frame();
    clients();
    whole_run();
    faults_of_nodes();
    faults_of_network();
    orders();
    std::stable_sort(out_.decisions.begin(), out_.decisions.end(),
                     [](const decision& l, const decision& r) { return l.at < r.at; });
    return std::move(out_);
  }

private:
  void draw_frame() {
    auto& f = out_.frame;
    auto size = swarm_.below(20);
    f.nodes = size < 11 ? 3 : size < 18 ? 5 : 7;
    f.faults_end = swarm_.between(2'000, 7'000) * ms;
    f.in_flight_entries_max = swarm_.percent(50) ? 64 : static_cast<std::uint32_t>(swarm_.between(1, 4));
    f.start_tail_entries = f.in_flight_entries_max + 1 + static_cast<std::uint32_t>(swarm_.below(8));
    if (chance who{seed_, 5}; who.percent(60))
      f.ship_above_entries = who.between(4, 60);
    // As in production, the window may exceed what a restarted node remembers, and may be limited by bytes.
    if (chance wide{seed_, 70}; wide.percent(25)) {
      f.in_flight_entries_max = 8'192;
      if (wide.percent(50))
        f.window_bytes_max = wide.between(500, 20'000);
    }
    f.pre_vote = !swarm_.percent(10);
    if (swarm_.percent(30)) {
      // The same minority for every run of this seed.
      chance who{seed_, 2};
      std::vector<std::size_t> all(f.nodes);
      for (std::size_t i = 0; i < f.nodes; ++i)
        all[i] = i;
      for (std::size_t i = f.nodes - 1; i > 0; --i)
        std::swap(all[i], all[who.below(i + 1)]);
      f.left_behind.assign(all.begin(), all.begin() + static_cast<std::ptrdiff_t>(who.between(1, (f.nodes - 1) / 2)));
    }

    // A storm: leaders fall as soon as they stand, and entries travel one by one, so that logs end in many different ways.
    storm_ = swarm_.percent(20);
    if (storm_) {
      f.nodes = swarm_.percent(70) ? 5 : 3;
      f.in_flight_entries_max = static_cast<std::uint32_t>(swarm_.between(1, 2));
      f.start_tail_entries = f.in_flight_entries_max + 1 + static_cast<std::uint32_t>(swarm_.below(64));
      f.election_timeout_ms = static_cast<std::uint32_t>(swarm_.between(60, 150));
      f.heartbeat_ms = f.election_timeout_ms / 5;
      f.pre_vote = swarm_.percent(50);
      f.left_behind.clear();
    }

    f.founders = f.nodes;
    if (chance who{seed_, 50}; who.percent(5)) {
      f.founders = 1;
      f.nodes = 3;
      f.left_behind.clear();
    } else if (who.percent(25)) {
      f.nodes += who.between(1, 2);
    }
    f.begins_older = f.founders > 1 && chance{seed_, 54}.percent(15);
    // These seeds have the bank as their workload, which then runs during the upgrade.
    if (f.founders > 1 && seed_ % 3 == 0 && chance{seed_, 58}.percent(25))
      f.begins_older = true;
    if (chance who{seed_, 51}; who.percent(50)) {
      f.snapshot_every_entries = who.between(4, 150);
      f.trailing_entries = f.in_flight_entries_max + 1 + static_cast<std::uint32_t>(who.below(who.percent(50) ? 8 : 80));
    }
  }

  std::uint64_t node(chance& how) const { return how.percent(storm_ ? 70 : 35) ? whoever_leads : how.below(out_.frame.nodes); }
  std::uint64_t other(chance& how, std::uint64_t than) const {
    return than == whoever_leads ? how.below(out_.frame.nodes)
                                 : (than + 1 + how.below(out_.frame.nodes - 1)) % out_.frame.nodes;
  }

  void faults_of_nodes() {
    // The mean distance in ms; then what one of them is.
    some(deed::crash, {400, 3'000}, [&](chance& how, decision& d) {
      d.a = node(how);
      d.lasts = stretch(how, 600);
    });
    some(deed::crash_in_commit, {300, 2'000}, [&](chance& how, decision& d) {
      d.a = node(how);
      d.x = how.below(4);
      d.y = static_cast<std::int64_t>(how.below(2));
      d.lasts = stretch(how, 300);
    });
    some(deed::disk_error, {800, 4'000}, [&](chance& how, decision& d) {
      d.a = node(how);
      d.x = how.below(4);
      d.lasts = stretch(how, 300);
    });
    some(deed::disk_slow, {800, 3'000}, [&](chance& how, decision& d) {
      d.a = node(how);
      d.x = how.between(1'000, how.percent(30) ? 200'000 : 20'000);
      d.lasts = stretch(how, 700);
    });
    some(deed::disk_full, {1'000, 4'000}, [&](chance& how, decision& d) {
      d.a = node(how);
      d.lasts = stretch(how, 500);
      d.x = how.below(2);
    });
    some(deed::disk_fills, {2'000, 6'000}, [&](chance& how, decision& d) {
      d.a = node(how);
      d.x = how.between(140, 480) << 10;  // around the limits for appending and for applying
      d.lasts = stretch(how, 1'500);
    });
    some(deed::pause, {500, 3'000}, [&](chance& how, decision& d) {
      d.a = node(how);
      d.lasts = stretch(how, 500);
    });
    some(deed::clock_step, {300, 2'000}, [&](chance& how, decision& d) {
      constexpr std::array<std::int64_t, 5> sizes{500, 60'000, 3'600'000, 36'000'000, 31'536'000'000};
      d.a = node(how);
      d.y = sizes[how.below(sizes.size())] * (how.percent(50) ? 1 : -1);
    });
    some(deed::hand_over, {400, 2'000}, [&](chance& how, decision& d) { d.a = how.below(out_.frame.nodes); });

    if (swarm_.percent(15)) {
      some(deed::lost_disk, {400, 3'000}, [&](chance& how, decision& d) {
        d.a = node(how);
        d.lasts = stretch(how, 300);
      });
    }
  }

  void faults_of_network() {
    some(deed::isolate, {600, 3'000}, [&](chance& how, decision& d) {
      d.a = node(how);
      d.x = how.between(1, 3);
      d.lasts = stretch(how, 800);
    });
    some(deed::partition, {600, 3'000}, [&](chance& how, decision& d) {
      d.a = how.between(1, (1ULL << out_.frame.nodes) - 2);
      d.lasts = stretch(how, 800);
    });
    some(deed::one_way, {400, 3'000}, [&](chance& how, decision& d) {
      d.a = node(how);
      d.b = other(how, d.a);
      d.lasts = stretch(how, 800);
    });
    some(deed::half_open, {400, 3'000}, [&](chance& how, decision& d) {
      d.a = node(how);
      d.b = other(how, d.a);
      d.lasts = stretch(how, 800);
    });
    some(deed::clog, {300, 2'000}, [&](chance& how, decision& d) {
      d.a = node(how);
      d.b = other(how, d.a);
      d.lasts = stretch(how, 500);
    });
    if (out_.frame.nodes > 3) {
      some(deed::ring, {1'500, 4'000}, [&](chance& how, decision& d) {
        d.a = how.below(1'000);
        d.lasts = stretch(how, 800);
      });
      some(deed::bridge, {1'500, 4'000}, [&](chance& how, decision& d) {
        d.a = how.below(out_.frame.nodes);
        d.lasts = stretch(how, 800);
      });
    }
  }

  /// What operators want.
  void orders() {
    const auto& f = out_.frame;
    if (f.founders > 1 && f.nodes > f.founders) {
      some(deed::add_member, {200, 2'000}, [&](chance& how, decision& d) {
        d.a = how.percent(70) ? how.between(f.founders, f.nodes - 1) : how.below(f.nodes);
        d.x = how.percent(70);
      });
      some(deed::remove_member, {1'000, 4'000}, [&](chance& how, decision& d) { d.a = node(how); });
    }
    if (f.begins_older) {
      some(deed::upgrade, {100, 600}, [&](chance& how, decision& d) { d.a = node(how); });
      some(deed::downgrade, {400, 2'000}, [&](chance& how, decision& d) { d.a = node(how); });
    }
    if (chance how{seed_, 52}; how.percent(4))
      out_.decisions.push_back({how.between(500, f.faults_end / ms) * ms, how.between(10, 300) * ms, deed::move_house});
  }

  void clients() {
    chance how{seed_, 3};
    auto count = storm_ ? clients_max : how.between(1, clients_max);
    for (std::uint64_t i = 0; i < count; ++i)
      out_.decisions.push_back({how.below(300) * ms, 0, deed::client, i});
    if (on())
      for (std::uint64_t i = 0; i < count; ++i)
        if (how.percent(30))
          out_.decisions.push_back({0, 0, deed::equivocator, i});
    chance who{seed_, 53};
    for (auto left = who.below(3); left > 0; --left)
      out_.decisions.push_back({who.below(300) * ms, 0, deed::phone, clients_max + left - 1});
    if (who.percent(40))
      out_.frame.session_s = static_cast<std::uint32_t>(who.between(1, 3));
  }
  void whole_run() {
    chance how{seed_, 4};
    auto add = [&](deed what, std::uint64_t x) { out_.decisions.push_back({0, 0, what, 0, 0, x}); };
    if (on())
      add(deed::loss, how.between(5, 300));
    if (on())
      add(deed::doubling, how.between(5, 300));
    if (on())
      add(deed::reordering, 0);
    if (on())
      add(deed::delay, storm_ ? how.between(500, 10'000) : how.percent(70) ? how.between(500, 20'000) : how.between(20'000, 200'000));
    if (on())
      add(deed::lost_answers, how.between(10, 300));
    if (on())
      for (std::uint64_t i = 0; i < out_.frame.nodes; ++i)
        if (how.percent(50))
          out_.decisions.push_back({0, 0, deed::drift, i, 0, 0, static_cast<std::int64_t>(how.below(100'000)) - 50'000});
  }
  bool on() { return !swarm_.percent(33); }
  micros stretch(chance& how, std::uint64_t mean_ms) const {
    mean_ms = storm_ ? 1 + mean_ms / 3 : mean_ms;
    return how.percent(20) ? how.between(1, 20) * ms : how.between(1, 2 * mean_ms) * ms;
  }

  struct distance {
    std::uint64_t least_ms, most_ms;
  };
  template <class Fill>
  void some(deed what, distance mean, Fill&& fill) {
    chance how{seed_, 100 + static_cast<std::uint64_t>(what)};
    auto apart = how.between(mean.least_ms, mean.most_ms) * ms / (storm_ ? 4 : 1);
    if (!on())
      return;
    for (micros at = 200 * ms + how.below(2 * apart); at < out_.frame.faults_end; at += 1 + how.below(2 * apart)) {
      decision d{at, 0, what};
      fill(how, d);
      out_.decisions.push_back(d);
    }
  }

  chance swarm_;
  bool storm_ = false;
  std::uint64_t seed_;
  schedule out_;
};

} // namespace

std::string_view name(deed what) {
  switch (what) {
    case deed::client: return "client";
    case deed::equivocator: return "equivocator";
    case deed::loss: return "loss";
    case deed::doubling: return "doubling";
    case deed::reordering: return "reordering";
    case deed::delay: return "delay";
    case deed::lost_answers: return "lost_answers";
    case deed::drift: return "drift";
    case deed::clock_step: return "clock_step";
    case deed::crash: return "crash";
    case deed::crash_in_commit: return "crash_in_commit";
    case deed::disk_error: return "disk_error";
    case deed::disk_slow: return "disk_slow";
    case deed::disk_full: return "disk_full";
    case deed::pause: return "pause";
    case deed::isolate: return "isolate";
    case deed::partition: return "partition";
    case deed::one_way: return "one_way";
    case deed::ring: return "ring";
    case deed::bridge: return "bridge";
    case deed::half_open: return "half_open";
    case deed::clog: return "clog";
    case deed::hand_over: return "hand_over";
    case deed::lost_disk: return "lost_disk";
    case deed::add_member: return "add_member";
    case deed::remove_member: return "remove_member";
    case deed::move_house: return "move_house";
    case deed::disk_fills: return "disk_fills";
    case deed::upgrade: return "upgrade";
    case deed::downgrade: return "downgrade";
    case deed::phone: return "phone";
  }
  return "?";
}

std::string_view name(happening what) {
  switch (what) {
    case happening::second_lost_disk: return "second_lost_disk";
    case happening::lost_disk_while_down: return "lost_disk_while_down";
    case happening::rows_committed: return "rows_committed";
    case happening::member_added: return "member_added";
    case happening::member_removed: return "member_removed";
    case happening::transfer_made: return "transfer_made";
    case happening::letter_retried: return "letter_retried";
    case happening::letter_cancelled: return "letter_cancelled";
    case happening::letter_dropped: return "letter_dropped";
    case happening::step_retried: return "step_retried";
    case happening::uncaught_failure_retried: return "uncaught_failure_retried";
    case happening::saga_booked: return "saga_booked";
    case happening::saga_compensated: return "saga_compensated";
    case happening::saga_compensated_for_erasure: return "saga_compensated_for_erasure";
    case happening::saga_reported: return "saga_reported";
    case happening::saga_deleted: return "saga_deleted";
    case happening::signal_refused: return "signal_refused";
    case happening::turn_on_leader: return "turn_on_leader";
    case happening::turn_on_other_node: return "turn_on_other_node";
    case happening::placement_changed: return "placement_changed";
    case happening::executor_lost: return "executor_lost";
    case happening::executor_checked: return "executor_checked";
    case happening::executor_frame_lost: return "executor_frame_lost";
    case happening::stale_result: return "stale_result";
    case happening::stale_result_in_later_turn: return "stale_result_in_later_turn";
    case happening::memory_limit_reached: return "memory_limit_reached";
    case happening::cancelled_by_operator: return "cancelled_by_operator";
    case happening::query_answered: return "query_answered";
    case happening::order_confirmed: return "order_confirmed";
    case happening::order_failed: return "order_failed";
    case happening::order_cancelled: return "order_cancelled";
    case happening::cancelled_before_start: return "cancelled_before_start";
    case happening::first_call_won: return "first_call_won";
    case happening::first_sleep_won: return "first_sleep_won";
    case happening::group_joined: return "group_joined";
    case happening::group_timed_out: return "group_timed_out";
    case happening::question_answered: return "question_answered";
    case happening::question_timed_out: return "question_timed_out";
    case happening::callee_cancelled: return "callee_cancelled";
    case happening::tell_arrived: return "tell_arrived";
    case happening::timer_recurred: return "timer_recurred";
    case happening::requests_joined: return "requests_joined";
    case happening::steps_finished: return "steps_finished";
    case happening::awaited_steps_finished: return "awaited_steps_finished";
    case happening::lone_steps_finished: return "lone_steps_finished";
    case happening::turn_continued: return "turn_continued";
    case happening::continued_step: return "continued_step";
    case happening::invocations_moved: return "invocations_moved";
    case happening::suspended_at_level_rise: return "suspended_at_level_rise";
    case happening::signals_taken: return "signals_taken";
    case happening::step_repeated: return "step_repeated";
    case happening::grown: return "grown";
    case happening::restored: return "restored";
    case happening::log_forgotten: return "log_forgotten";
    case happening::ran_out_of_room: return "ran_out_of_room";
    case happening::level_raised: return "level_raised";
    case happening::order_inherited: return "order_inherited";
    case happening::session_expired: return "session_expired";
    case happening::token_expired: return "token_expired";
    case happening::trailer_bytes: return "husk_left";
    case happening::snapshot_advanced: return "beginning_moved";
    case happening::snapshot_installed: return "beginning_taken";
    case happening::compacted: return "compacted";
  }
  return "?";
}

std::string to_string(const decision& d) {
  char text[160];
  std::snprintf(text, sizeof text, "at %8.3f ms", static_cast<double>(d.at) / 1000);
  std::string out = text;
  if (d.lasts != 0) {
    std::snprintf(text, sizeof text, " for %7.1f ms", static_cast<double>(d.lasts) / 1000);
    out += text;
  }
  std::snprintf(text, sizeof text, "  %-15s a=%llu b=%llu x=%llu y=%lld", std::string{name(d.what)}.c_str(),
                static_cast<unsigned long long>(d.a), static_cast<unsigned long long>(d.b),
                static_cast<unsigned long long>(d.x), static_cast<long long>(d.y));
  return out + text;
}

schedule draw(std::uint64_t seed) { return drawing{seed}.draw(); }

} // namespace signet::simulation
