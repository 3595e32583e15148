// The network, and what cuts it.

#include "tests/simulation/world.hpp"

#include <algorithm>
#include <cmath>

namespace signet::simulation {

using namespace storage;

// ---- network --------------------------------------------------------------------------------------------------------

void world::cut(std::size_t from, std::size_t to, int by) {
  auto& way = between(from, to);
  if (way.cut == 0)
    way.cut_since = now_;
  way.cut += by;
  if (by < 0)
    return;
  // What is dialed needs both ways. Silence is noticed, at each side for itself.
  for (auto [one, other] : {std::pair{from, to}, std::pair{to, from}})
    at(now_ + 500 * ms + between(one, other).life.below(300 * ms), [=, this, one = one, other = other, since = now_] {
      if (!passable(one, other) && between(from, to).cut > 0 && between(from, to).cut_since <= since)
        lose_link(one, other);
    });
}

void world::dial(std::size_t from, std::size_t to, micros after) {
  auto& way = between(from, to);
  if (way.up || way.dialing)
    return;
  way.dialing = true;
  auto life = nodes_[from].life;
  at(now_ + after + way.life.between(1'000, 20'000), [=, this] {
    auto& mine = between(from, to);
    auto& x = nodes_[from];
    if (x.life != life)
      return; // its next life dials for itself
    mine.dialing = false;
    if (!x.software || !nodes_[to].software || !passable(from, to) || x.paused_until > now_ ||
        nodes_[to].paused_until > now_)
      return dial(from, to, 20 * ms + mine.life.below(60 * ms));
    mine.up = true;
    ++mine.connection;
    mine.opened.reset();
    if (traced())
      say(node_name(from) + " has dialed " + node_name(to));
    x.software->link_up(to, steady(x));
    wake(x, now_);
  });
}

void world::lose_link(std::size_t from, std::size_t to) {
  auto& way = between(from, to);
  auto& x = nodes_[from];
  if (!way.up || !x.software)
    return;
  way.up = false;
  ++way.connection;
  if (traced())
    say(node_name(from) + " has lost its link to " + node_name(to));
  x.software->link_down(to, steady(x));
  wake(x, now_);
  dial(from, to, 10 * ms);
}

/// Its end: others notice at once, or by silence.
void world::lose_links_of(std::size_t node) {
  for (std::size_t other = 0; other < frame_.nodes; ++other) {
    if (other == node)
      continue;
    auto& own = between(node, other);
    own.up = own.dialing = false; // what it has sent may still arrive
    auto& towards = between(other, node);
    at(now_ + (towards.life.percent(80) ? towards.life.between(1'000, 10'000) : 500 * ms),
       [=, this, connection = towards.connection] {
         if (between(other, node).connection == connection)
           lose_link(other, node);
       });
  }
}

void world::send(std::size_t from, sent_frame what) {
  ++counts_.frames;
  auto to = what.first;
  if (to >= frame_.nodes || to == from)
    throw finding(node_name(from) + " sends to " + node_name(to) + ", which is nobody");
  auto& way = between(from, to);
  auto& how = way.frames;
  // Always the same numbers drawn, whatever becomes of the frame.
  auto lost = how.permille(loss_);
  auto doubled = how.permille(doubling_);
  auto quick = 200 + how.below(800);
  auto late = how.unit();
  auto later = how.below(20 * ms);
  const bool first = !way.opened;
  if (!way.up || (!first && (way.cut > 0 || way.muted > 0 || lost)))
    return;
  if (tamper && !tamper(from, what.second))
    return;
  auto arrives = now_ + quick;
  if (delay_ != 0)
    arrives += static_cast<micros>(-std::log(1 - late) * static_cast<double>(delay_));
  arrives = std::max(arrives, way.held_until);
  if (first)
    way.opened = arrives;
  arrives = std::max(arrives, *way.opened);
  if (!reordering_)
    arrives = std::max(arrives, way.last_arrival);
  way.last_arrival = std::max(arrives, way.last_arrival);
  auto shared = std::make_shared<wire_frame>(std::move(what.second));
  auto bring = [=, this, connection = way.connection, life = nodes_[to].life] {
    if (nodes_[to].life == life)
      deliver(from, to, connection, *shared);
  };
  at(arrives, bring);
  if (doubled)
    at(arrives + (reordering_ ? later : 0), bring);
}

void world::deliver(std::size_t from, std::size_t to, std::uint64_t connection, const wire_frame& frame) {
  auto& x = nodes_[to];
  const auto& way = between(from, to);
  // A frame is lost with its connection, with its receiver, and on a way that is cut. Its sender may be gone.
  if (!x.software || way.connection != connection || way.cut > 0 || way.muted > 0)
    return;
  x.software->receive(from, frame);
  wake(x, now_ + 30);
}

std::optional<micros> world::arrival_of_frame(std::size_t from, std::size_t to, chance& how) const {
  const auto& way = between(from, to);
  if (way.cut > 0 || way.muted > 0 || way.held_until > now_)
    return std::nullopt;
  return now_ + how.between(200, 1'000) + static_cast<micros>(-std::log(1 - how.unit()) * static_cast<double>(delay_));
}

bool world::is_heard(std::size_t from, std::size_t to) const {
  const auto& way = between(from, to);
  return way.up && way.cut == 0 && way.muted == 0 && way.held_until <= now_ && nodes_[from].paused_until <= now_;
}

void world::undo_after(micros lasts, std::function<void()> undo) {
  at(lasts == 0 ? frame_.faults_end : now_ + lasts, [this, undo = std::move(undo)] {
    if (!healed_)
      undo();
  });
}

void world::cut_groups(const std::function<bool(std::size_t, std::size_t)>& apart, micros lasts) {
  std::vector<std::pair<std::size_t, std::size_t>> done;
  for (std::size_t i = 0; i < frame_.nodes; ++i)
    for (std::size_t j = 0; j < frame_.nodes; ++j)
      if (i != j && apart(i, j)) {
        cut(i, j, 1);
        done.emplace_back(i, j);
      }
  undo_after(lasts, [this, done] {
    for (auto [i, j] : done)
      cut(i, j, -1);
  });
}

} // namespace signet::simulation
