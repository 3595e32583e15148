#include "actors/links/frame_verifier.hpp"

#include "tests/support/view_world.hpp"

#include <boost/test/unit_test.hpp>
#include <future>

namespace signet {

BOOST_AUTO_TEST_SUITE(frame_verification)

BOOST_AUTO_TEST_CASE(frames_keep_their_order_and_only_valid_batches_are_proven) {
  testing::view_world views;
  auto author = testing::person::make(views.random);
  constexpr std::size_t count = 60, forged = 17;
  std::vector<bytes> batches(count), entries(count);
  for (std::size_t i = 0; i < count; ++i) {
    batches[i] = views.batch(author, author.id(), 1, "signed text").serialised;
    if (i == forged)
      batches[i].at(as_text(batches[i]).find("signed text")) ^= 1;
    entries[i] = batch_entry(batches[i]);
  }
  storage::proven_batches proven;
  std::vector<std::size_t> order, unproven;
  std::promise<void> done;
  frame_verifier verifier{proven, 4};
  for (std::size_t i = 0; i < count; ++i) {
    verifier.submit({bytes_view{entries[i]}}, [&, i] {
      order.push_back(2 * i);
      if (!proven.contains(batches[i]))
        unproven.push_back(i);
    });
    verifier.submit({}, [&, i] { order.push_back(2 * i + 1); });
  }
  verifier.submit({}, [&] { done.set_value(); });
  done.get_future().wait();
  BOOST_TEST(order.size() == 2 * count);
  BOOST_TEST(std::ranges::is_sorted(order));
  BOOST_TEST(unproven == std::vector<std::size_t>{forged});
}

BOOST_AUTO_TEST_CASE(known_entries_and_small_frames_are_left_to_the_replica) {
  raft::append_entries append;
  append.prev_index = log_index{10};
  append.entries.assign(5, {term{1}, raft::entry_type::command, bytes(8, 1)});
  const peer::frame frame{{}, {}, term{1}, peer::consensus{append, {}}};
  BOOST_TEST(entries_to_verify(frame, log_index{10}).size() == 5U);
  BOOST_TEST(entries_to_verify(frame, log_index{12}).size() == 3U);
  BOOST_TEST(entries_to_verify(frame, log_index{14}).empty());
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace signet
