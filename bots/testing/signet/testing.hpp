#pragma once
// TESTING: bots without a node. A world holds bots, people who talk with them, and a clock that moves when the test says so;
// nothing of it touches the network, and a simulated day costs a few milliseconds.
//
//   #include <signet/testing.hpp>
//   const signet::bots::program& shop_program();           // SIGNET_BOT(shop) { … } stands in another file
//
//   int main() {
//     signet::testing::world w{shop_program()};
//     auto& alice = w.user("alice");
//     alice.sends("an apple, please");
//     auto offer = alice.got<Offer>();                     // offer->getPrice()
//     w.advance(25h);                                      // timers fire on the way
//     alice.got("Your offer has ended.");
//     w.check_replay();
//   }
//
// Whatever does not hold throws failure, with a sentence: that is all a test framework has to know. Handlers run in this process,
// and the node's own engine schedules them, in a child process of the program signet: from SIGNET_BINARY, or else from PATH.
// Use a world only on the thread that has created it.

#include "signet/bot.hpp"

#include <initializer_list>

namespace signet::testing {

class failure : public std::runtime_error {
public:
  using std::runtime_error::runtime_error;
};
/// For what a test wants to say of its own; explore() sees failures and other exceptions only.
inline void check(bool holds, const std::string& sentence) {
  if (!holds)
    throw failure{sentence};
}

using bots::milliseconds;
using bots::time_point;

/// A message that a bot has sent to somebody.
struct received {
  link message, thread, reply_to;  ///< zero: none
  std::string type, content_type;
  bytes body;
  digest file{};  ///< that it carries; zero: none
  std::string_view text() const { return as_text(body); }
};

/// What was set aside after its last attempt.
struct dead_letter {
  std::uint64_t number = 0;    ///< of this bot: 1, 2, 3…
  std::string bot, user;       ///< names; of an actor KIND/KEY
  bots::turn_cause cause;
  std::string error;           ///< of the last attempt
  std::uint32_t attempts = 0;  ///< all of them, those of retry() included
  std::string trace{};         ///< the message of the exception, if `error` only names its type
};

struct release_options {
  bool force = false;  ///< as --force of `signet bot move` and `signet bot retry`
};

class environment;

/// Somebody in conversation with one bot. Lives as long as its world.
class person {
public:
  /// Bots work when the test looks at what came of it: with any got…(), settle() or advance().
  void sends(std::string_view text) { sends("text", text); }
  /// An object: alice.sends<PersonalInfo>([](auto info) { info.setAge(30); }).
  template <class T, class Fill>
  void sends(Fill&& fill) {
    bots::any_object value;
    fill(value.template build<T>());
    sends(value, bots::type_of<T>());
  }
  void sends(std::string_view type, std::string_view body, std::string_view content_type = {});
  void sends_file(std::string_view name, std::string_view content);
  /// A request to an actor, as a gateway sends it. The response arrives as a message.
  void requests(std::string_view kind, const bots::typed_key& key, std::string_view body, std::string_view type = "text",
                const bots::text_map& headers = {});
  /// Posts to a URL from c.callback(), and lets the bots finish. Throws failure if it has expired or was used.
  void uses_callback(std::string_view url, std::string_view body);
  /// Told to bots that have on_online or on_offline, and with which the person has spoken before. Devices are counted.
  void connects();
  void disconnects();

  // What the bot has sent, oldest first, each once. All of these let the bots finish first: time moves on as far as turns that
  // have failed wait for their next attempt, and no timer, sleep or timeout is waited for.
  /// The next message, which must be of this type: offer->getPrice().
  template <class T>
  bots::object_of<T> got() {
    return bots::object_of<T>{got(bots::type_of<T>())};
  }
  void got(std::string_view text);
  std::string got_text();
  /// Its content.
  std::string got_file();
  received got_message();
  void got_nothing();

  /// As world::query, but this person asks: their own conversation, or an actor of their bot.
  std::string query(std::string_view name, std::string_view text = {});
  std::string query(std::string_view name, std::string_view kind, const bots::typed_key& key, std::string_view text = {});

  const std::string& name() const { return name_; }
  /// As the bot knows this person.
  const permalink& id() const { return id_; }

private:
  friend class world;
  struct command;
  person(environment& in, std::string name, const permalink& id, std::string bot)
    : environment_{in}, name_{std::move(name)}, bot_{std::move(bot)}, id_{id} {}
  void sends(const bots::any_object& value, const bots::object_type& type);
  received next(const std::string& expected);
  bots::any_object got(const bots::object_type& type);

  environment& environment_;
  std::string name_, bot_;
  permalink id_;
};

class world {
public:
  /// The same seed gives the same random numbers and waits. Programs outlive the world.
  explicit world(const bots::program& bot, std::uint64_t seed = 1);
  /// Several bots, which may write to each other: world w{{shop_program(), bank_program()}}.
  explicit world(std::initializer_list<std::reference_wrapper<const bots::program>> bots, std::uint64_t seed = 1);
  world(const world&) = delete;
  ~world();

  /// The same name is the same person. Talks with the first bot, or with the one that is named.
  person& user(std::string_view name, std::string_view bot = {});
  /// Who the bot is to others.
  const permalink& bot(std::string_view name = {}) const;

  /// A Monday in 2024, nine in the morning, at first.
  time_point now() const;
  /// Lets the bots finish, then moves time on; timers fire on the way, in order, each in a turn. What a turn wants sealed is
  /// sealed two seconds later, with keys that are the same in every test.
  void advance(milliseconds by);
  /// Lets the bots finish: see person::got.
  void settle();

  /// The node dies at the worst moment: handlers have run for everything that waits, and nothing of it is in the log.
  void crash_everything();
  /// Another version takes over, between two turns: of the first bot, or of the one that is named. Invocations that have called
  /// an actor or acted outside continue on the version that began them.
  void deploys(const bots::program& next, std::string_view in_place_of = {});
  /// They continue on the newest version instead, as after `signet bot move --all`. Throws failure if that refuses one.
  void moves(std::string_view bot = {}, release_options options = {});
  /// As `signet member erase` does: open invocations are cancelled, and have 60 s to end before the deletion.
  void erases(const person& who);

  // Actors. These let the bots finish first. `kind` may be BOT/KIND; "user" with a person's id is that conversation.
  template <class T>
  bots::object_of<T> state(std::string_view kind, const bots::typed_key& key) {
    return bots::object_of<T>{std::move(remembered(kind, key, {}, bots::type_of<T>()).front().second)};
  }
  /// Replaces the state: w.set_state<Day>("day", key, [](auto day) { day.setTickets(3); }).
  template <class T, class Fill>
  void set_state(std::string_view kind, const bots::typed_key& key, Fill fill) {
    write_state(kind, key, [&](bots::context& c) { fill(c.state<T>()); });
  }
  template <class T>
  std::vector<std::pair<bots::typed_key, bots::object_of<T>>> rows(std::string_view kind, const bots::typed_key& key, std::string_view table) {
    std::vector<std::pair<bots::typed_key, bots::object_of<T>>> out;
    for (auto& [row, value] : remembered(kind, key, table, bots::type_of<T>()))
      out.emplace_back(row, bots::object_of<T>{std::move(value)});
    return out;
  }

  /// The reply of an on_query handler to the operator, after the bots have finished. A refusal throws bots::call_failed, and
  /// an unknown or failing query throws failure.
  std::string query(std::string_view name, std::string_view kind, const bots::typed_key& key, std::string_view text = {});
  std::string query(std::string_view name, const person& of, std::string_view text = {});
  /// As `signet bot cancel` does, after the bots have finished. Throws failure if no invocation is suspended there.
  void cancel(std::string_view kind, const bots::typed_key& key);
  void cancel(const person& of);

  // The world outside. Calls of c.effect are really made, unless one of these says otherwise.
  void answers(std::string_view effect, std::string answer);
  /// A service of the test's own. It is given the key that is the same at each repetition of a call.
  void answers(std::string_view effect, std::function<std::string(const std::string& key)> service);
  /// The next calls throw, before anything has happened. Each counts as an attempt, as a failure of the handler does; so does
  /// a service of the test that throws.
  void fails(std::string_view effect, std::uint32_t times = 1);
  /// An outage from now on, as a node sees it: turns wait, by the rule of retry_for(). Only advance() moves time for them.
  void away(std::string_view effect, milliseconds time);
  /// For c.http, in place of answers(), which gives a body and 200. Redirects are followed, and 429, 502, 503 and 504 are an outage.
  void serves(std::string_view effect, std::function<bots::http_response(const bots::http_request&)> server);
  void configures(std::string_view name, std::string_view text, std::string_view bot = {});
  /// The keys of all calls that were made. The same one twice: a crash has come between the call and the log.
  std::vector<std::string> calls(std::string_view effect) const;

  /// Lets the bots finish first. Bot by bot, oldest first.
  std::vector<dead_letter> dead_letters();
  /// Throw failure if there is no such letter, or if `signet bot retry` refuses the newest version.
  void retry(std::uint64_t letter, std::string_view bot = {}, release_options options = {});
  void drop(std::uint64_t letter, std::string_view bot = {});
  /// Resumes its handler with a cancellation, as `signet bot cancel --letter` does. Throws failure if that is refused.
  void cancel_letter(std::uint64_t letter, std::string_view bot = {});

  /// Runs every turn that counted once more, each with what it was given then. It must bring about the same, byte for byte: a
  /// node repeats turns, and you will want to look into them. A failure names the turn, what differs, and why: a clock, a
  /// source of randomness, the order of addresses, or memory that is kept between turns.
  void check_replay();

  /// Plays the scenario many times, each in a new world with the same bots and answers, where much goes wrong that may go wrong
  /// in a cluster: people are served in another order, nodes die between any two steps, turns and steps run twice,
  /// calls to the outside fail or lose their answer, parallel calls are answered in another order, and another request wins
  /// c.http_first. Whatever holds in spite of it, holds. A failure tells the least that it takes, and the seed. What the
  /// scenario captures it must set back itself.
  void explore(std::uint32_t runs, const std::function<void(world&)>& scenario);
  /// One of these runs alone, by its seed.
  void repeat(std::uint64_t seed, const std::function<void(world&)>& scenario);

private:
  explicit world(std::unique_ptr<environment> of);
  void explore_from(std::uint64_t seed, std::uint32_t runs, const std::function<void(world&)>& scenario);
  void write_state(std::string_view kind, const bots::typed_key& key, const bots::handler& write);
  std::vector<std::pair<bots::typed_key, bots::any_object>> remembered(std::string_view kind, const bots::typed_key& key, std::string_view table,
                                                                       const bots::object_type& type);
  std::unique_ptr<environment> environment_;
  std::vector<std::unique_ptr<person>> people_;
};

/// Runs every turn of a file that `signet capture` has written: this program must bring about the same. A failure names the turn
/// and the first difference.
void check_capture(const bots::program& program, const std::string& file);

} // namespace signet::testing
