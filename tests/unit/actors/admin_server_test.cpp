#include "actors/admin/admin_server.hpp"
#include "actors/admin/routes.hpp"
#include "tests/support/scratch_directory.hpp"

#include <boost/test/unit_test.hpp>
#include <future>

namespace signet {
namespace {
using namespace std::chrono_literals;

BOOST_AUTO_TEST_SUITE(admin_server_windows)

BOOST_AUTO_TEST_CASE(health_is_told_while_an_actor_hangs_and_many_wait_for_the_status) {
  testing::scratch_directory scratch;
  const auto socket = scratch.path() / "admin.sock";
  std::promise<void> actor_answers;
  const auto status = [goes_on = actor_answers.get_future().share()] {
    goes_on.wait();
    return std::string{"{}"};
  };
  const auto fine = [] { return std::string{"fine\n"}; };
  auto server = admin_server::start(socket, {}, {relayed_route("/status", status), relayed_route("/healthz", fine), relayed_route("/readyz", fine)});
  BOOST_REQUIRE(server.has_value());

  // More than the window talks with at a time; those it keeps waiting get their answer in the end.
  std::vector<std::future<result<std::string>>> viewers;
  for (int i = 0; i < 80; ++i)
    viewers.push_back(std::async(std::launch::async, [&] { return ask_admin(socket, "/status"); }));
  const auto answered = [&] {
    return std::count_if(viewers.begin(), viewers.end(), [](const auto& each) { return each.wait_for(0s) == std::future_status::ready; });
  };
  for (int i = 0; i < 500 && answered() < 64; ++i)
    std::this_thread::sleep_for(10ms);
  BOOST_TEST(answered() == 64);

  auto health = std::async(std::launch::async, [&] { return ask_admin(socket, "/healthz"); });
  auto readiness = std::async(std::launch::async, [&] { return ask_admin(socket, "/readyz"); });
  BOOST_TEST((health.wait_for(5s) == std::future_status::ready));
  BOOST_TEST((readiness.wait_for(5s) == std::future_status::ready));
  actor_answers.set_value();
  BOOST_TEST(health.get().value_or("") == "fine\n");
  BOOST_TEST(readiness.get().value_or("") == "fine\n");
  BOOST_TEST(std::count_if(viewers.begin(), viewers.end(), [](auto& each) { return each.get().has_value(); }) == 16);
}

BOOST_AUTO_TEST_SUITE_END()
} // namespace
} // namespace signet
