// What each decision does.

#include "tests/simulation/client.hpp"
#include "tests/simulation/phone.hpp"

#include <algorithm>

namespace signet::simulation {

using namespace storage;

// ---- decisions ------------------------------------------------------------------------------------------------------

void world::do_deed(const decision& planned) {
  if (healed_)
    return;
  auto d = planned;
  if (d.a == whoever_leads) {
    signet::term newest{};
    for (const auto& x : nodes_)
      if (x.software)
        if (auto seen = x.software->show(); seen.role == raft::role::leader && seen.term > newest) {
          newest = seen.term;
          d.a = x.number;
        }
    if (d.a == whoever_leads)
      return;
  }
  if (traced())
    say("-- " + to_string(d));
  if (carry_out(d))
    ++counts_.deeds[static_cast<std::size_t>(d.what)];
}

/// False: it had no effect, or has none yet.
bool world::carry_out(const decision& d) {
  auto* x = d.a < frame_.nodes ? &nodes_[d.a] : nullptr;
  const auto n = frame_.nodes;
  switch (d.what) {
    case deed::client:
      clients_.push_back(std::make_unique<client>(*this, d.a));
      clients_.back()->start();
      break;
    case deed::equivocator: equivocators_.insert(d.a); break;
    case deed::loss: loss_ = d.x; break;
    case deed::doubling: doubling_ = d.x; break;
    case deed::reordering: reordering_ = true; break;
    case deed::delay: delay_ = d.x; break;
    case deed::lost_answers: lost_answers_ = d.x; break;
    case deed::drift: x->speed = 1 + static_cast<double>(d.y) / 1e6; break;
    case deed::clock_step: x->wall_step_ms += d.y; break;
    case deed::crash:
      if (!x->software)
        return false;
      fell(*x, d.lasts, "crashes");
      break;
    case deed::crash_in_commit: x->armed.push_back({d.x, d.y == 1, false, d.lasts}); return false;
    case deed::disk_error: x->armed.push_back({d.x, false, true, d.lasts}); return false;
    case deed::disk_slow:
      x->slow_commit = d.x;
      undo_after(d.lasts, [x] { x->slow_commit = 0; });
      break;
    case deed::disk_full: {
      auto* faults = d.x == 1 ? &x->disk_low : &x->disk_full;
      ++*faults;
      room_was_short_ = true;
      undo_after(d.lasts, [faults] { --*faults; });
      break;
    }
    case deed::disk_fills:
      if (!x->software || x->disk_ends_at)
        return false;
      x->disk_ends_at = stored_bytes(*x) + d.x;
      x->ran_out = false;
      room_was_short_ = true;
      undo_after(d.lasts, [x] { x->disk_ends_at.reset(); });
      break;
    case deed::upgrade: return install(*x, false);
    case deed::downgrade: return install(*x, true);
    case deed::pause: x->paused_until = std::max(x->paused_until, now_ + d.lasts); break;
    case deed::isolate:
      cut_groups([&](auto i, auto j) { return (d.x & 1 && j == d.a) || (d.x & 2 && i == d.a); }, d.lasts);
      break;
    case deed::partition: cut_groups([&](auto i, auto j) { return (d.a >> i & 1) != (d.a >> j & 1); }, d.lasts); break;
    case deed::one_way: cut_groups([&](auto i, auto j) { return i == d.a && j == d.b; }, d.lasts); break;
    case deed::half_open:
      ++between(d.a, d.b).muted;
      undo_after(d.lasts, [this, d] { --between(d.a, d.b).muted; });
      break;
    case deed::ring: {
      // Node i has its place in a circle; the step is prime to every size drawn here.
      auto place = [&](std::size_t i) { return (i * (1 + d.a % (n - 1)) + d.a) % n; };
      cut_groups(
          [&](auto i, auto j) {
            auto apart = (place(i) + n - place(j)) % n;
            return apart != 1 && apart != n - 1;
          },
          d.lasts);
      break;
    }
    case deed::bridge:
      cut_groups(
          [&](auto i, auto j) {
            auto side = [&](std::size_t k) { return (k + n - d.a) % n <= n / 2; };
            return i != d.a && j != d.a && side(i) != side(j);
          },
          d.lasts);
      break;
    case deed::clog: between(d.a, d.b).held_until = now_ + d.lasts; break;
    case deed::hand_over:
      if (auto leader = find_leader(); leader && *leader != d.a && nodes_[*leader].paused_until <= now_) {
        auto& from = nodes_[*leader];
        if (inside(from, [&] { from.software->hand_over(d.a, steady(from)); }))
          wake(from, now_);
        break;
      }
      return false;
    case deed::lost_disk: return lose_disk(*x, d.lasts);
    case deed::add_member: return take_in(*x, d.x == 1 ? station::voter : station::standby);
    case deed::remove_member: return take_out(*x);
    case deed::move_house: return move_house(d.lasts);
    case deed::phone:
      phones_.push_back(std::make_unique<phone>(*this, d.a));
      phones_.back()->start();
      break;
  }
  return true;
}

} // namespace signet::simulation
