// The turn of an actor sends the reply to a client's request itself, where it can.
#include "messages/entries/actor_request.hpp"
#include "messages/entries/subjects.hpp"
#include "tests/unit/bots/sdk_stage.hpp"

namespace signet::testing {
namespace {

void serve_at_counter(bots::context& c) {
  if (c.text() == "fail")
    throw std::runtime_error{"the handler has failed"};
  c.validate(c.text() != "refuse", "No.");
  if (c.text() == "stranger")
    c.send(permalink{{7}}, "nobody has this identity");
  if (c.text() == "announce")
    c.send(c.user(), "announced");
  if (c.text() != "quiet")
    c.reply("got " + std::string{c.text()});
}

const bots::program& counter_program() {
  struct declaration final : bots::program {
    declaration() : program{"actor"} {
      auto& counters = actor_kind("counter");
      counters.open_to_clients("text");
      counters.on_text(serve_at_counter);
      counters.attempts(1);
      counters.on_dead_letter(skip);
    }
  };
  static const declaration declared;
  return declared;
}

struct client_stage : sdk_stage {
  using lines = std::vector<std::string>;

  explicit client_stage(std::uint32_t level = level_newest) : sdk_stage{counter_program(), {}, 1, level} {}

  link request(const std::string& text, actor_request_fields fields = {.actor = "counter/a"}) {
    fields.type = "text";
    auto draft = world.draft(people[0], bot(), encode(actor_request{fields, text}));
    draft.type = actor_request_type;
    draft.content_type = actor_request_content_type;
    must_apply(batch_entry(must(make_batch(people[0].sign, std::vector{draft}, people[0].tails)).serialised));
    feed(bot_woken{});
    return people[0].tails.back().second.link;
  }
  /// Until the actor's turn is proposed.
  void run_handler() {
    while (ran == 0)
      BOOST_REQUIRE(work());
  }
  message_header first_reply() {
    const auto txn = world.env->read();
    const auto slice = storage::read_inbox(txn, people[0].id(), inbox_position{1}, 1, 1).at(0);
    return storage::load_batch(txn, slice.index).batch.message(slice.leaves.front()).header;
  }

  const permalink counter = id_of_actor("counter/a");
};

} // namespace

BOOST_FIXTURE_TEST_SUITE(client_replies, client_stage)

BOOST_AUTO_TEST_CASE(a_request_takes_two_entries_and_its_turn_can_be_replayed) {
  settle();
  const auto sent = request("announce");
  const auto before = entries;
  settle();
  BOOST_TEST(entries == before + 2);
  BOOST_TEST(texts(0) == (lines{"announced", "got announce"}));
  BOOST_TEST((first_reply().reply_to != sent));
  BOOST_TEST(count_leftovers() == 0U);
  BOOST_TEST(replay(counter) == 1U);
}

BOOST_AUTO_TEST_CASE(every_outcome_is_the_same_as_through_the_mailbox_below_level_5) {
  client_stage earlier{4};
  for (auto* each : {static_cast<client_stage*>(this), &earlier}) {
    const auto first = each->request("1");
    for (const auto* text : {"refuse", "quiet", "2"})
      each->request(text);
    each->request("quiet", {.actor = "counter/a", .confirm = true});
    each->advance(100);
    BOOST_TEST(each->texts(0) == (lines{"got 1", R"({"sentence":"No."})", "got 2", ""}));
    BOOST_TEST((each->first_reply().reply_to == first));
    BOOST_TEST(each->replay(counter) == 5U);
  }
  BOOST_TEST(conversation(0).turn == 5U);
  BOOST_TEST(earlier.conversation(0).turn == 10U);
}

BOOST_AUTO_TEST_CASE(a_turn_that_fails_or_is_refused_by_apply_sends_no_reply) {
  for (const auto* text : {"fail", "stranger", "1"})
    request(text, {.actor = "counter/a", .confirm = true});
  advance(600'000);
  BOOST_TEST(texts(0) == lines{"got 1"}, boost::test_tools::per_element());
  BOOST_TEST(dead_letters().size() == 2U);
}

BOOST_AUTO_TEST_CASE(the_reply_names_its_subject_and_is_erased_with_it) {
  request("secret", {.actor = "counter/a", .subject = "anna"});
  advance(100);
  const auto subject = subject_id(people[0].id(), "anna").value();
  BOOST_TEST((first_reply().thread.raw == subject.raw));
  BOOST_TEST(replay(counter) == 1U);
  must_apply(retention_entry({.what = retention_command::kind::person, .node = "a", .who = subject}));
  must_apply(retention_entry({.what = retention_command::kind::step, .place = 4'096, .until = world.now}));
  const auto txn = world.env->read();
  const auto slice = storage::read_inbox(txn, people[0].id(), inbox_position{1}, 1, 1).at(0);
  BOOST_TEST(storage::load_batch(txn, slice.index).batch.is_gone(slice.leaves.front()));
}

BOOST_AUTO_TEST_CASE(a_turn_counts_although_its_client_is_erased_before_the_commit) {
  request("1");
  run_handler();
  erase_at_once(people[0].id());
  advance(100);
  BOOST_TEST(ran == 1U);
  BOOST_TEST(reads.conversation(counter).turn == 1U);
  BOOST_TEST(dead_letters().empty());
}

BOOST_AUTO_TEST_CASE(the_reply_to_a_paused_client_waits) {
  request("1");
  while (conversation(0).turn == 0)
    BOOST_REQUIRE(work());
  order(bot_order_given::kind::pause, 0, people[0].id());
  advance(100);
  BOOST_TEST(ran == 1U);
  BOOST_TEST(texts(0).empty());
  order(bot_order_given::kind::resume, 0, people[0].id());
  advance(100);
  BOOST_TEST(texts(0) == lines{"got 1"});
}

BOOST_AUTO_TEST_CASE(a_turn_waits_briefly_for_quick_turns_that_are_running) {
  crash();
  quick_turn_delay_ms = bot_rules{}.quick_turn_delay_ms;
  start();
  for (const auto* actor : {"counter/a", "counter/b", "counter/c"})
    request("1", {.actor = actor});
  while (conversation(0).turn < 3)
    BOOST_REQUIRE(write_one());
  run_handler();
  BOOST_TEST(proposals.empty());
  pass(quick_turn_delay_ms);
  feed(bot_tick{});
  BOOST_TEST(proposals.size() == 1U);
}

BOOST_AUTO_TEST_SUITE_END()

} // namespace signet::testing
