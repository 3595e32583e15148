// A decision about an error stays the same when other layers add context to it, and no text alone can bring it about.
#include "actors/supervision/guard.hpp"
#include "clients/cpp/client.hpp"
#include "gateway/http/exchange.hpp"
#include "messages/events.hpp"
#include "tools/cli/output.hpp"

#include <boost/test/unit_test.hpp>

using namespace signet;

namespace {

/// The error after it has passed an actor boundary and gained context on both sides.
error passed_on(const error& original) {
  return from_caf(to_caf(fail(original, "while testing: " + original.context + "; try again").error()));
}

template <class Decision>
void check_follows_cause(const error& original, Decision holds) {
  BOOST_TEST(holds(original));
  BOOST_TEST(holds(passed_on(original)));
  BOOST_TEST(!holds(error{original.code, original.context}));
}

} // namespace

BOOST_AUTO_TEST_SUITE(error_causes)

BOOST_AUTO_TEST_CASE(a_batch_may_have_been_written) {
  const std::string text = "an earlier sending of these messages may have been written";
  check_follows_cause({ec::overloaded, text, error_cause::maybe_written}, may_have_been_written);
}

BOOST_AUTO_TEST_CASE(a_node_that_takes_no_entries_has_no_reserve) {
  check_follows_cause({ec::disk_full, "this node takes no entries; the others go on", error_cause::takes_no_entries},
                      [](const error& refusal) { return !may_use_reserve(refusal); });
}

BOOST_AUTO_TEST_CASE(a_login_was_denied) {
  check_follows_cause({ec::not_authorized, "not_authorized from a node", error_cause::login_denied},
                      client_core::is_login_denied);
}

BOOST_AUTO_TEST_CASE(the_disk_of_the_gateway_is_full) {
  const auto is_full = [](const error& what) { return gateway::cluster_unavailable(what).code == ec::disk_full; };
  check_follows_cause(fail_with_errno("writing the outbox", ENOSPC).error(), is_full);
  BOOST_TEST(is_full(fail_with_errno("writing the outbox", EDQUOT).error()));
  BOOST_TEST(!is_full(fail_with_errno("writing the outbox", EIO).error()));
}

BOOST_AUTO_TEST_CASE(signet_dev_names_its_flag_for_a_port) {
  const auto advises = [](std::string_view ending) {
    return [ending](const error& what) { return cli::with_dev_flag(what).context.ends_with(ending); };
  };
  check_follows_cause({ec::io, "set listen.mqtt to another port", error_cause::mqtt_listener}, advises("--mqtt PORT)"));
  check_follows_cause({ec::io, "set listen.ws to another port", error_cause::ws_listener}, advises("--ws PORT)"));
}

BOOST_AUTO_TEST_CASE(an_explained_error_is_printed_without_the_general_sentence) {
  check_follows_cause(fail_explained(ec::not_found, "cannot read photo.jpg: no such file").error(),
                      [](const error& what) { return cli::error_text(what) == what.context; });
}

BOOST_AUTO_TEST_SUITE_END()
