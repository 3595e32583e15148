// Nodes and their disks.

#include "tests/simulation/bots.hpp"
#include "tests/simulation/front.hpp"

#include <algorithm>

namespace signet::simulation {

using namespace storage;

namespace {

/// So many turns of one node in 100 ms are a loop, not work.
constexpr std::uint64_t spinning_turns = 3'000;

void copy_store(const std::filesystem::path& from, const std::filesystem::path& to) {
  std::filesystem::create_directories(to);
  for (const auto* name : {"data.mdb", "tail"}) {
    std::filesystem::remove(to / name);
    if (std::filesystem::exists(from / name))
      std::filesystem::copy_file(from / name, to / name);
  }
}

} // namespace

// ---- nodes ----------------------------------------------------------------------------------------------------------

member_options world::options_of(const node& x) {
  member_options out;
  out.directory = x.directory;
  out.node = x.number;
  out.life = x.life;
  out.frame = frame_;
  out.older = x.older;
  out.measure = [&x] {
    constexpr std::uint64_t mib = 1ULL << 20, gib = 1ULL << 30;
    if (x.disk_ends_at)
      return space{16 * gib, 0, 16 * mib, *x.disk_ends_at - std::min(*x.disk_ends_at, stored_bytes(x))};
    return space{16 * gib, 0, 100 * gib, x.disk_full > 0 ? mib : x.disk_low > 0 ? 100 * mib : 50 * gib};
  };
  return out;
}

void world::start_node(std::size_t number) {
  auto& x = nodes_[number];
  if (x.software || x.stays_down || x.off)
    return;
  ++x.life;
  ++counts_.starts;
  x.busy_until = 0;
  running_ = &x;
  try {
    x.software = std::make_unique<member>(options_of(x), steady(x), wall(x));
  } catch (const power_gone&) {
    x.armed.erase(x.armed.begin());
  } catch (const storage_failure& why) {
    if (why.why().context != "injected") {
      running_ = nullptr;
      throw finding(node_name(number) + " does not start: " + why.what());
    }
    x.armed.erase(x.armed.begin());
  }
  running_ = nullptr;
  if (!x.software) {
    at(now_ + 100 * ms, [this, number] { start_node(number); });
    return;
  }
  auto seen = x.software->show();
  if (traced())
    say(node_name(number) + " starts: term " + to_string(seen.term) + ", vote " + to_string(seen.voted_for) +
        ", applied " + to_string(seen.applied));
  note(x, seen);
  judge_.restarted(seen);
  wake(x, now_);
  for (std::size_t to = 0; to < frame_.nodes; ++to)
    if (to != number)
      dial(number, to, 1 * ms);
  x.people = std::make_shared<front>(*this, number, x.life);
  x.bot = std::make_shared<bot_seat>(*this, number, x.life);
  x.workload_bot = workload_ ? std::make_shared<bot_seat>(*this, number, x.life, workload_.get()) : nullptr;
}

bool world::may_execute(std::size_t number) const {
  const auto& x = nodes_[number];
  return x.software && !x.older && !x.software->joining() && x.wanted != station::out;
}

void world::crash_node(std::size_t number) {
  if (up(number))
    fell(nodes_[number], 0, "crashes");
}

void world::fell(node& x, micros down_for, const std::string& why) {
  if (traced())
    say(node_name(x.number) + " " + why);
  ++counts_.crashes;
  ++x.life;
  x.people.reset();
  x.bot.reset();
  x.workload_bot.reset();
  x.software.reset();
  x.turn_at = 0;
  ++x.next_turn;
  lose_links_of(x.number);
  auto lost = std::exchange(x.waiting, {});
  auto number = x.number;
  for (auto& [ticket, one] : lost)
    at(now_ + ms, [then = std::move(one.then), number] { then(number, fail(ec::io, "the node is gone")); });
  if (down_for != 0)
    at(now_ + down_for, [this, number] { start_node(number); });
}

void world::wake(node& x, micros when) {
  when = std::max({when, now_, x.busy_until, x.paused_until});
  if (!x.software || (x.turn_at != 0 && x.turn_at <= when))
    return;
  x.turn_at = when;
  at(when, [this, &x, number = ++x.next_turn] {
    if (number == x.next_turn && x.software)
      turn(x);
  });
}

/// What is remembered of a node while it is down.
void world::note(node& x, const shown& seen) {
  if (x.software->joining())
    return;
  x.id = seen.id;
  if (x.members_index != x.software->members_index() || x.members != x.software->members()) {
    x.members_index = x.software->members_index();
    x.members = x.software->members();
  }
}

/// For a store that was changed while its node is down. bears_loss_of() needs the result before the node starts.
void world::note_stored_membership(node& x) {
  auto stored = member::read_membership(options_of(x));
  x.id = stored.id;
  x.members_index = stored.members_index;
  x.members = std::move(stored.members);
}

void world::on_commit(commit_moment when) {
  auto* x = running_;
  if (x != nullptr && when == commit_moment::after)
    x->has_flushed = true;
  if (x == nullptr || x->armed.empty())
    return;
  auto& next = x->armed.front();
  if (when == commit_moment::before && next.commits > 0) {
    --next.commits;
    return;
  }
  if (next.commits == 0 && next.error && when == commit_moment::before)
    throw storage_failure(ec::io, "injected");
  if (next.commits == 0 && !next.error && next.behind == (when == commit_moment::after))
    throw power_gone{};
}

void world::turn(node& x) {
  x.turn_at = 0;
  if (x.paused_until > now_ || x.busy_until > now_) {
    wake(x, now_);
    return;
  }
  ++counts_.turns;
  if (now_ / (100 * ms) != x.turns_in)
    x.turns_there = 0;
  x.turns_in = now_ / (100 * ms);
  if (++x.turns_there > spinning_turns)
    throw finding(node_name(x.number) + " takes turn after turn without an end");
  look_at_clocks(x);
  // What leaves during the turn arrives even if the node fails in a later flush. Behind a slow flush, it waits.
  x.has_flushed = false;
  const auto is_held = [&] { return x.has_flushed && x.slow_commit != 0; };
  member::turned held, done;
  const auto send_early = [&](sent_frame what) {
    is_held() ? held.frames.push_back(std::move(what)) : send(x.number, std::move(what));
  };
  const auto answer_early = [&](std::vector<proposal_answer> answers, log_index) {
    for (auto& answer : answers)
      is_held() ? held.answers.push_back(std::move(answer)) : answer_during_turn(x, std::move(answer));
  };
  if (!inside(x, [&] { done = x.software->turn(steady(x), wall(x), send_early, answer_early); }))
    return;
  done.frames.insert(done.frames.begin(), held.frames.begin(), held.frames.end());
  done.answers.insert(done.answers.begin(), held.answers.begin(), held.answers.end());
  after_turn(x, std::move(done));
}

/// The proposers of other entries than messages read the node's store next, so they need it to be up.
void world::answer_during_turn(node& x, proposal_answer answer) {
  auto asked = x.waiting.extract(answer.ticket);
  if (!asked)
    return;
  at(now_, [then = std::move(asked.mapped().then), &x, life = x.life, outcome = std::move(answer.outcome)] {
    const bool is_heard = x.life == life || (outcome && outcome->kind == entry_kind::batch_accepted);
    then(x.number, is_heard ? outcome : fail(ec::io, "the node is gone"));
  });
}

/// Runs code of a node, and what its disk does to it meanwhile. False: the node is down.
bool world::inside(node& x, const std::function<void()>& what) {
  running_ = &x;
  auto disk_struck = [&](const char* how) {
    running_ = nullptr;
    auto down_for = x.armed.front().down_for;
    ++counts_.deeds[static_cast<std::size_t>(x.armed.front().error ? deed::disk_error : deed::crash_in_commit)];
    x.armed.erase(x.armed.begin());
    fell(x, down_for, how);
    return false;
  };
  try {
    what();
  } catch (const power_gone&) {
    return disk_struck("crashes in a commit");
  } catch (const storage_failure& why) {
    if (why.why().context == "injected")
      return disk_struck("stops: its disk failed");
    running_ = nullptr;
    throw finding(node_name(x.number) + " stops by itself: " + why.what());
  }
  running_ = nullptr;
  return true;
}

bool world::is_expected(const node& x, const std::string& alarm) const {
  const auto says = [&](const char* words) { return alarm.find(words) != std::string::npos; };
  const auto some_node = [&](auto is) { return std::any_of(nodes_.begin(), nodes_.end(), is); };
  return somebody_lies || some_node([](const node& each) { return each.rolled_back; }) ||
         (says("the disk or the map") && room_was_short_) ||
         // Who was taken out is there until somebody switches it off.
         (says("was removed from the cluster") && (x.wanted == station::out || (x.arriving && !x.ordered))) ||
         (says("runs an older release") && frame_.begins_older);
}

void world::after_turn(node& x, member::turned done) {
  counts_.commits += done.commits;
  auto seen = x.software->show();
  if (traced())
    say(node_name(x.number) + " " + std::string{name(seen.role)} + ": term " + to_string(seen.term) + ", committed " +
        to_string(seen.committed) + ", applied " + to_string(seen.applied) + "; sends " +
        std::to_string(done.frames.size()) + ", answers " + std::to_string(done.answers.size()));
  note(x, seen);
  judge_.after_turn(seen);
  if (!done.refused.empty())
    throw finding(node_name(x.number) + " refuses what an honest node has sent: " + done.refused.front());
  if (done.fenced && x.rolled_back) {
    x.fenced = true;
    return fell(x, 0, "fences itself: " + render(*done.fenced));
  }
  for (const auto& alarm : done.alarms)
    if (!is_expected(x, alarm))
      throw finding(node_name(x.number) + " gives an alarm: " + alarm);
  check_room(x);
  note_orders(x, seen, done);
  if (done.fenced)
    throw finding(node_name(x.number) + " fences itself: " + render(*done.fenced));
  auto more = done.more;
  if (x.slow_commit != 0 && done.commits > 0) {
    x.busy_until = now_ + done.commits * x.slow_commit;
    at(x.busy_until, [this, &x, life = x.life, held = std::make_shared<member::turned>(std::move(done))] {
      release(x, life, std::move(*held));
    });
  } else {
    release(x, x.life, std::move(done));
  }
  if (!x.software)
    return;
  wake(x, more ? now_ + 20 : world_time(x, x.software->next_timeout()));
}

/// What a turn lets out of the node.
void world::release(node& x, std::uint64_t life, member::turned done) {
  if (x.life != life)
    return;
  for (auto& each : done.frames)
    send(x.number, std::move(each));
  for (auto& answer : done.answers) {
    auto found = x.waiting.find(answer.ticket);
    if (found == x.waiting.end())
      continue;
    auto then = std::move(found->second.then);
    x.waiting.erase(found);
    then(x.number, std::move(answer.outcome));
  }
  const auto seen = x.software->show();
  const bool leads = x.software->leads_surely();
  x.people->turned(seen, leads);
  x.bot->turned(seen, leads);
  if (x.workload_bot)
    x.workload_bot->turned(seen, leads);
}

// ---- disks ----------------------------------------------------------------------------------------------------------

std::uint64_t world::stored_bytes(const node& x) { return std::filesystem::file_size(x.directory / "data.mdb"); }

/// A real disk would have failed the write, and the node would end at every start.
void world::check_room(node& x) {
  if (!x.disk_ends_at)
    return;
  if (stored_bytes(x) > *x.disk_ends_at)
    throw finding(node_name(x.number) + " writes beyond the end of its disk");
  if (x.software->room() == peer::room::full && !std::exchange(x.ran_out, true))
    count(happening::ran_out_of_room);
}

/// An empty one, with a store that waits to be taken in: what `signet recover` and `signet node init` leave.
void world::put_new_disk(node& x) {
  std::filesystem::remove_all(x.directory);
  judge_.lost_disk(x.number);
  x.rolled_back = x.fenced = x.older = false;
  x.disk_ends_at.reset();
  x.id = {};
  x.members_index = {};
  x.members.clear();
  x.arriving = true;
  ++x.life;
  running_ = nullptr;
  member::make_blank(options_of(x));
}

/// A log can do without a disk as long as, of each configuration that may decide, a majority of the voters still has
/// theirs.
bool world::bears_loss_of(const node& lost) const {
  log_index decided{};
  for (const auto& x : nodes_)
    if (judge_.committed_at(x.number, x.members_index))
      decided = std::max(decided, x.members_index);
  for (const auto& x : nodes_) {
    if (x.members.empty() || x.members_index < decided)
      continue;
    std::size_t voters = 0, left = 0;
    for (const auto& member : x.members)
      if (member.role == raft::member_role::voter) {
        ++voters;
        left += std::any_of(nodes_.begin(), nodes_.end(),
                            [&](const node& each) { return each.id == member.id && &each != &lost; });
      }
    if (2 * left <= voters)
      return false;
  }
  return true;
}

/// False: that would be one too many.
bool world::lose_disk(node& x, micros down_for) {
  const bool another =
      std::any_of(nodes_.begin(), nodes_.end(), [&](const node& each) { return each.arriving && &each != &x; });
  if (x.off || !bears_loss_of(x))
    return false;
  if (another)
    count(happening::second_lost_disk);
  if (std::any_of(nodes_.begin(), nodes_.end(), [&](const node& each) {
        return &each != &x && !each.off && !each.arriving && each.wanted == station::voter && !each.software;
      }))
    count(happening::lost_disk_while_down);
  if (x.software)
    fell(x, down_for, "loses its disk");
  if (!x.arriving && x.wanted != station::out)
    x.ordered = risen_; // the cluster recovers it unasked
  put_new_disk(x);
  at(now_ + down_for, [this, number = x.number] { start_node(number); });
  return true;
}

void world::keep_disk(std::size_t number) {
  auto& x = nodes_[number];
  // Between two turns nobody writes, so the files are one state.
  copy_store(x.directory, x.directory.string() + ".kept");
}

void world::roll_back(std::size_t number) {
  auto& x = nodes_[number];
  if (x.software)
    fell(x, 0, "stops; its disk is put back");
  std::filesystem::remove(x.directory / "lock.mdb");
  copy_store(x.directory.string() + ".kept", x.directory);
  judge_.lost_disk(number);
  x.rolled_back = true;
  at(now_ + 20 * ms, [this, number] { start_node(number); });
}

/// All machines go, and everything they know with them but one backup: of the node whose log goes furthest, because
/// what was acknowledged stands there. New ones are restored from it; who was waiting to be taken in waits again.
bool world::move_house(micros down_for) {
  if (std::any_of(nodes_.begin(), nodes_.end(), [](const node& x) { return x.rolled_back; }))
    return false;
  const node* furthest = nullptr;
  std::pair<signet::term, log_index> best;
  for (auto& x : nodes_) {
    if (x.software)
      fell(x, 0, "is stopped for good");
    x.armed.clear();
    if (x.off || x.id == raft::server_id{})
      continue;
    if (auto end = member::end_of_log(options_of(x)); furthest == nullptr || end > best) {
      furthest = &x;
      best = end;
    }
  }
  const auto file = scratch_ / "backup";
  std::filesystem::remove(file);
  const auto there = furthest == nullptr ? std::set<std::string>{} : member::take_backup(options_of(*furthest), file);
  if (there.empty()) { // nothing has been applied yet
    for (auto& x : nodes_)
      start_node(x.number);
    return false;
  }
  judge_.restored(best.first);
  for (auto& x : nodes_) {
    if (x.off)
      continue;
    const bool arrived = !x.arriving;
    x.ordered = false;
    put_new_disk(x);
    if (there.contains(node_name(x.number))) {
      std::filesystem::remove_all(x.directory);
      std::filesystem::create_directories(x.directory);
      member::restore(options_of(x), file);
      x.arriving = !arrived;
      note_stored_membership(x);
    }
    at(now_ + down_for, [this, number = x.number] { start_node(number); });
  }
  count(happening::restored);
  return true;
}

} // namespace signet::simulation
