#include "actors/supervision/caf_config.hpp"

#include <boost/test/unit_test.hpp>
#include <caf/event_based_actor.hpp>
#include <caf/send.hpp>

#include <future>
#include <latch>

namespace signet {
namespace {

/// It is reached only when a job was left without a worker.
constexpr std::chrono::seconds hang_timeout{30};

bool finishes(const std::future<void>& work) { return work.wait_for(hang_timeout) == std::future_status::ready; }

/// Passes a number on, less one, until it is zero.
caf::behavior relay(caf::event_based_actor* self, std::latch* arrived) {
  return {[self, arrived](const caf::actor& other, int hops) {
    if (hops == 0)
      arrived->count_down();
    else
      self->send(other, caf::actor_cast<caf::actor>(self), hops - 1);
  }};
}

struct exchange {
  std::promise<void> mail_is_queued, received;
  std::promise<bool> ran_meanwhile;
};

caf::behavior receiver(caf::event_based_actor*, exchange* seen) {
  return {[seen](int) { seen->received.set_value(); }};
}

/// Writes to the other actor for its first message, and keeps its worker for the second until that one has run.
caf::behavior busy_sender(caf::event_based_actor* self, exchange* seen, caf::actor other) {
  return {[=](int number) {
    if (number == 1) {
      seen->mail_is_queued.get_future().wait();
      self->send(other, 0);
    } else {
      seen->ran_meanwhile.set_value(finishes(seen->received.get_future()));
    }
  }};
}

} // namespace

BOOST_AUTO_TEST_SUITE(actor_scheduler)

BOOST_AUTO_TEST_CASE(every_message_is_handled_with_any_number_of_workers) {
  for (const int workers : {1, 2, 16}) {
    constexpr int pairs = 8;
    std::latch arrived{pairs};
    caf_config config{workers};
    caf::actor_system system{config};
    for (int i = 0; i < pairs; ++i)
      caf::anon_send(system.spawn(relay, &arrived), system.spawn(relay, &arrived), 1'000);
    arrived.wait();
    BOOST_TEST(system.scheduler().num_workers() == static_cast<std::size_t>(workers));
  }
}

BOOST_AUTO_TEST_CASE(an_actor_with_more_mail_does_not_hold_up_the_one_that_it_wrote_to) {
  exchange seen;
  caf_config config{2};
  caf::actor_system system{config};
  const auto sender = system.spawn(busy_sender, &seen, system.spawn<caf::lazy_init>(receiver, &seen));
  caf::anon_send(sender, 1);
  caf::anon_send(sender, 2);
  seen.mail_is_queued.set_value();
  BOOST_TEST(seen.ran_meanwhile.get_future().get());
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace signet
