#include "invocation_rules.hpp"
#include "messages/entries/invocation.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_CASE(the_letter_that_storage_writes_cannot_be_retried) {
  BOOST_TEST(signet::bots::is_rejection(signet::answer_for_erased_error));
  BOOST_TEST(!signet::bots::is_rejection("please drop this letter"));
}
