#include "actors/requests/answer_or_else.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_CASE(a_request_is_reported_lost_once_and_only_if_no_copy_was_answered) {
  for (const bool is_answered : {false, true}) {
    int answer = 0, losses = 0;
    auto callback =
        signet::answer_or_else(std::function<void(int)>{[&](int value) { answer = value; }}, [&] { ++losses; });
    auto copy = callback;
    callback = nullptr;
    BOOST_TEST(losses == 0);
    if (is_answered)
      copy(7);
    copy = nullptr;
    BOOST_TEST(answer == (is_answered ? 7 : 0));
    BOOST_TEST(losses == (is_answered ? 0 : 1));
  }
}
