#include "tools/cli/doctor/checks.hpp"

#include <boost/test/unit_test.hpp>

#include <algorithm>
#include <cerrno>

namespace signet {
namespace {
using nlohmann::json;

public_key key_of(std::uint8_t mark) {
  public_key out;
  out.raw.fill(mark);
  return out;
}

struct world {
  node_settings settings;
  machine_facts facts;

  world() {
    settings.name = "a";
    settings.cluster = std::string(32, '1');
    for (const auto& [name, mark] : {std::pair{"a", 1}, {"b", 2}, {"c", 3}})
      settings.nodes.push_back({name, std::string{"10.0.0."} + std::to_string(mark) + ":7600", key_of(static_cast<std::uint8_t>(mark)), {}, true});
    facts.answers = {{"keys", {}, "in order"}};
    facts.user = facts.owner = "signet";
    facts.data = "/var/lib/signet/a";
    facts.stands = true;
    facts.founded = true;
    facts.disk_bytes = 100ULL << 30;
    facts.disk_free_bytes = 50ULL << 30;
    facts.commits_us = {900, 1'000, 1'100};
    facts.now_s = 1'800'000'000;
    facts.written_s = facts.now_s - 10;
    facts.clock_synchronised = true;
    facts.ports = {{"listen.mqtt", "127.0.0.1:1883", 0, "somebody"}};
    for (std::size_t i = 1; i < 3; ++i)
      facts.peers.push_back({settings.nodes[i], {settings.nodes[i].link_key, false, {}}});
    facts.files_max = 65'536;
    facts.address_space_max = ~0ULL;
  }

  bool all_good() const {
    const auto found = examine(settings, facts);
    return std::all_of(found.begin(), found.end(), [](const finding& each) { return each.how == severity::good; });
  }
  /// The only line that is not good.
  finding only() const {
    auto found = examine(settings, facts);
    std::erase_if(found, [](const finding& each) { return each.how == severity::good; });
    for (const auto& each : found)
      BOOST_TEST_MESSAGE(name(each.how) << "  " << each.check << "  " << each.says);
    BOOST_TEST_REQUIRE(found.size() == 1U);
    return found.front();
  }
  void expect(severity how, const std::string& check, const std::string& words) const {
    const auto found = only();
    BOOST_TEST((found.how == how));
    BOOST_TEST(found.check == check);
    BOOST_TEST(found.says.find(words) != std::string::npos, found.says);
  }
};
} // namespace

BOOST_AUTO_TEST_SUITE(doctor)

BOOST_AUTO_TEST_CASE(a_machine_in_order_gets_a_good_line_for_each_check) {
  const world w;
  BOOST_TEST(w.all_good());
  const auto found = examine(w.settings, w.facts);
  for (const auto* check : {"configuration", "data", "keys", "space", "disk", "port", "link", "clock", "limits", "secrecy", "bots"})
    BOOST_TEST(std::count_if(found.begin(), found.end(), [&](const finding& each) { return each.check == check; }) == 1, check);
  for (const auto* absent : {"node", "certificate"})
    BOOST_TEST(std::none_of(found.begin(), found.end(), [&](const finding& each) { return each.check == absent; }), absent);
}

BOOST_AUTO_TEST_CASE(what_config_check_warns_of_stands_there_too) {
  world w;
  w.settings.nodes[1].link_key.reset();
  w.expect(severity::warning, "configuration", "nodes.b has no link_key");
}

BOOST_AUTO_TEST_CASE(what_a_part_of_the_node_refuses_is_a_problem_in_its_own_words) {
  world w;
  w.facts.answers = {{"keys", fail(ec::configuration, "others may read it; type: chmod 600 FILE"), "in order"}};
  w.expect(severity::problem, "keys", "chmod 600");
}

BOOST_AUTO_TEST_CASE(a_running_node_tells_its_own_problems) {
  world w;
  w.facts.status.emplace().problems = {{.urgent = false, .what = "no link to b", .next = "signet cluster status"}};
  w.expect(severity::warning, "node", "no link to b; next: signet cluster status");
  w.facts.status->problems[0].urgent = true;
  w.expect(severity::problem, "node", "no link to b");
}

BOOST_AUTO_TEST_CASE(files_that_root_has_left_behind_are_named_with_the_command_that_gives_them_back) {
  world w;
  w.facts.foreign_files = {"/var/lib/signet/a/lock.mdb"};
  w.expect(severity::problem, "data", "chown -R signet: /var/lib/signet/a");
}

BOOST_AUTO_TEST_CASE(who_may_not_look_into_the_data_directory_gets_no_other_advice_about_it) {
  world w;
  w.facts.user = "carol";
  w.facts.data = "/var/lib/signet";
  w.facts.hidden = true;
  w.facts.stands = false;
  w.facts.founded.reset();
  w.facts.commits_us.clear();
  w.facts.ports.clear();
  w.expect(severity::problem, "data", "run this command as root, or as signet");
}

BOOST_AUTO_TEST_CASE(a_node_without_a_store_is_told_to_found_it_as_the_right_user) {
  world w;
  w.facts.founded = false;
  w.expect(severity::warning, "store", "as signet: signet node init");
}

BOOST_AUTO_TEST_CASE(space_is_judged_by_the_reserve_below_which_messages_are_refused) {
  world w;  // 5 % of 100 GiB
  w.facts.disk_free_bytes = 11ULL << 30;
  BOOST_TEST(w.all_good());
  w.facts.disk_free_bytes = 9ULL << 30;
  w.expect(severity::warning, "space", "free disk space soon");
  w.facts.disk_free_bytes = 4ULL << 30;
  w.expect(severity::problem, "space", "below 5.0 GiB new messages are refused");
  w.settings.storage.free_percent_min = 1;
  w.settings.storage.free_bytes_min = 8LL << 30;
  w.expect(severity::problem, "space", "below 8.0 GiB");
}

BOOST_AUTO_TEST_CASE(a_slow_disk_is_told_with_its_figure) {
  world w;
  w.facts.commits_us = {2'000, 2'000, 2'000, 170'000};
  w.expect(severity::warning, "disk", "took 170.0 ms");
  // Long enough for the others to replace a leader.
  w.settings.consensus.election_ms = 100;
  w.settings.consensus.heartbeat_ms = 30;
  w.facts.commits_us = {2'000, 2'000, 60'000};
  w.expect(severity::warning, "disk", "cluster.election_ms");
  w.facts.commits_us.clear();
  w.expect(severity::problem, "disk", "cannot write in /var/lib/signet/a");
}

BOOST_AUTO_TEST_CASE(a_clock_behind_the_last_write_is_a_problem_and_one_that_nobody_keeps_a_warning) {
  world w;
  w.facts.written_s = w.facts.now_s + 3'600;
  w.expect(severity::problem, "clock", "3600 s behind");
  w.facts.written_s = 0;
  w.facts.clock_synchronised = false;
  w.expect(severity::warning, "clock", "timesyncd");
}

BOOST_AUTO_TEST_CASE(certificates_are_judged_by_their_dates) {
  constexpr std::int64_t day = 86'400;
  world w;
  w.facts.certificate_from_s = w.facts.now_s - day;
  w.facts.certificate_until_s = w.facts.now_s + 10 * day + 1;
  w.expect(severity::warning, "certificate", "expires in 10 days");
  w.facts.certificate_until_s = w.facts.now_s;
  w.expect(severity::problem, "certificate", "has expired");
  w.facts.certificate_from_s = w.facts.now_s + day;
  w.facts.certificate_until_s = w.facts.now_s + 90 * day;
  w.expect(severity::problem, "certificate", "not valid yet");
}

BOOST_AUTO_TEST_CASE(a_taken_port_names_who_has_it) {
  world w;
  w.facts.ports = {{"listen.mqtt", "127.0.0.1:1883", EADDRINUSE, "mosquitto (process 812)"}};
  w.expect(severity::problem, "port", "in use by mosquitto (process 812)");
  w.facts.ports = {{"listen.wss", "0.0.0.0:443", EACCES, {}}};
  w.expect(severity::problem, "port", "signet may not bind ports below 1024");
}

BOOST_AUTO_TEST_CASE(a_peer_that_is_away_is_a_warning_and_one_with_another_key_a_problem) {
  world w;
  w.facts.peers[0].probe = {{}, false, "Connection refused"};
  w.expect(severity::warning, "link", "b (10.0.0.2:7600) does not answer: Connection refused");
  w.facts.peers[0].probe = {key_of(9), false, {}};
  w.expect(severity::problem, "link", key_of(9).hex());
  w.facts.peers[0].probe = {key_of(2), true, "alert"};
  w.expect(severity::problem, "link", "does not know this node's key");
}

BOOST_AUTO_TEST_CASE(limits_of_processes_are_held_against_the_file) {
  world w;
  w.facts.files_max = 1'024;
  w.expect(severity::warning, "limits", "needs 20256");
  w.facts.files_max = 65'536;
  w.facts.address_space_max = 1ULL << 30;
  w.expect(severity::problem, "limits", "less than storage.map_bytes");
}

BOOST_AUTO_TEST_CASE(places_where_messages_could_be_left_are_named) {
  world w;
  w.facts.plain_swap = {"/dev/sda2"};
  w.expect(severity::warning, "secrecy", "/dev/sda2");
  w.facts.plain_swap.clear();
  w.facts.core_handler = "/opt/collector";
  w.expect(severity::warning, "secrecy", "/opt/collector");
}

BOOST_AUTO_TEST_CASE(bots_need_a_sandbox_or_an_operator_who_does_without) {
  world w;
  w.facts.bot_sandbox = 126;
  w.expect(severity::warning, "bots", "cannot be started on this machine");
  w.settings.unconfined_bots = true;
  w.expect(severity::warning, "bots", "lets bots read the node's keys");
  w.facts.bot_sandbox = 0;
  w.expect(severity::warning, "bots", "may be unnecessary");
}

BOOST_AUTO_TEST_CASE(only_the_libraft_that_storage_was_written_for_will_do) {
  world w;
  w.facts.libraft = "0.22.1-1~bpo12+1";
  BOOST_TEST(w.all_good());
  w.facts.libraft = "0.23.0-1";
  w.expect(severity::problem, "libraft", "0.23.0-1 is installed");
}

BOOST_AUTO_TEST_SUITE_END()
} // namespace signet
