#include "actors/bots/hosting/executor_session.hpp"
#include "actors/links/account.hpp"
#include "actors/links/frame.hpp"
#include "signet/turn_json.hpp"

#include <boost/test/unit_test.hpp>

using namespace signet;

namespace {

/// Frames from the leader a to the executor b.
struct one_link {
  std::deque<executor_frame> frames;
  std::size_t capacity = SIZE_MAX;
  bool is_up = true;
  const peer_sender to_executor = [this](const std::string&, bytes_view frame) {
    if (!is_up || frames.size() >= capacity)
      return is_up ? link_sent::full : link_sent::no_link;
    frames.push_back(executor_frame::decode(frame).value());
    return link_sent::queued;
  };
  const peer_sender to_leader = [](const std::string&, bytes_view) { return link_sent::queued; };
  std::optional<executor_session> leader{std::in_place, to_executor, "b", "shop", 7, true};
  executor_session executor{to_leader, "a", "shop", 7, false};
  std::vector<executor_message> arrived;

  void deliver() {
    for (const auto& frame : std::exchange(frames, {}))
      if (auto message = executor.receive(frame))
        arrived.push_back(std::move(*message));
  }
};

executor_message run_of_size(std::size_t size) {
  return {executor_message::kind::run, 1, 2, 3, std::string(size, 'x')};
}

} // namespace

BOOST_AUTO_TEST_SUITE(executor_sessions)

BOOST_AUTO_TEST_CASE(the_largest_request_passes_a_link_that_is_often_full) {
  one_link link;
  link.capacity = 5;
  const std::vector sent{run_of_size(bots::request_bytes_max), run_of_size(0)};
  for (const auto& each : sent)
    link.leader->send(each);
  for (std::uint64_t number = 0; link.leader->is_congested(); ++number) {
    link.deliver();
    link.leader->receive({executor_frame::kind::last, false, 7, number, "shop", executor_message{}.encode()});
  }
  link.deliver();
  BOOST_TEST((link.arrived == sent));
  BOOST_TEST(link.leader->failure() + link.executor.failure() == "");
}

BOOST_AUTO_TEST_CASE(nothing_arrives_after_a_lost_frame) {
  one_link link;
  link.leader->send(run_of_size(3 * executor_frame::chunk_bytes_max));
  link.leader->send(run_of_size(1));
  link.frames.erase(link.frames.begin() + 1);
  link.deliver();
  BOOST_TEST(link.arrived.empty());
  BOOST_TEST(link.executor.failure() == "a frame was lost");
}

BOOST_AUTO_TEST_CASE(a_session_fails_on_silence_on_a_lost_link_and_when_the_other_side_ends) {
  one_link silent, down, ended;
  for (unsigned ticks = 0; ticks <= executor_silent_ticks_max; ++ticks) {
    BOOST_TEST(silent.executor.failure() == "");
    silent.executor.tick();
  }
  BOOST_TEST(silent.executor.failure() == "it does not answer");
  down.is_up = false;
  down.leader->send(run_of_size(1));
  BOOST_TEST(down.leader->failure() == "the link is down");
  ended.leader.reset();
  ended.deliver();
  BOOST_TEST(ended.executor.failure() == "it has ended the session");
}

BOOST_AUTO_TEST_CASE(a_session_owns_no_frame_of_another_session_or_node) {
  const one_link link;
  BOOST_TEST(link.executor.owns("a", {.session = 7}));
  BOOST_TEST(!link.executor.owns("a", {.session = 8}));
  BOOST_TEST(!link.executor.owns("c", {.session = 7}));
}

BOOST_AUTO_TEST_CASE(frames_of_the_replica_pass_a_full_queue_of_turns) {
  link_outbox box{1 << 20, 1 << 20};
  box.open();
  const auto turn = share(bytes(executor_frame::chunk_bytes_max, 't'));
  while (box.offer(turn, link_priority::background).what == link_sent::queued) {
  }
  BOOST_TEST((box.offer(share(bytes(1, 'r'))).what == link_sent::queued));
  bytes taken;
  box.take(taken);
  BOOST_TEST(taken.at(link_frame_head_bytes) == 'r');
  BOOST_TEST(box.look().dropped == 0U);
}

BOOST_AUTO_TEST_SUITE_END()
