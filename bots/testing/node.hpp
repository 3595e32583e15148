#pragma once
// NODE: what a node does for bots, in memory and virtual time. The rules are those of the real runner:
//  1. One turn at a time in a conversation; its state, messages, timers and the end of its cause count together or not at all.
//  2. A failed attempt is remembered, with the answers from outside. The same cause is tried again after a wait, and nothing
//     else of this conversation before it. After the last attempt it becomes a dead letter.
//  3. Then the conversation stops until the operator has dealt with the letter, or goes on, as the bot says.
//  4. A timer is there until its turn has counted; another one of its name takes its place.
//  5. Each coming and going waits for its turn like a message, from the first turn with a user on.
//  6. A message that a turn wants sealed is sealed after two seconds, and that is told once.
//  7. Who waits for calls or sleeps handles nothing but answers, cancellations and the deadline.
//  8. A handler that waits has a journal. Once it has called or acted outside, it continues on the program that began it.
//  9. A cancellation travels with the answers, so it overtakes the mail that it removes.
// 10. A step runs while its handler waits for it, and takes no time. Its outcome and a signal resume the handler as answers.

#include "fate.hpp"
#include "handler_store.hpp"
#include "invocation_rules.hpp"
#include "fake_file_store.hpp"
#include "signet/testing.hpp"
#include "step_rules.hpp"

#include <deque>
#include <map>
#include <set>

namespace signet::testing {

/// Something to do in a conversation.
struct waiting {
  std::uint64_t at_ms = 0;
  std::uint64_t order = 0;   ///< when it came into the world: 1, 2, 3…
  bots::turn_cause what;
  std::uint64_t letter = 0;  ///< not 0: a dead letter that is tried again
  std::uint32_t depth = 0;   ///< how many turns have led to it without time moving on
  bool is_deadline = false;
  bool follows_retry = false;  ///< see bots::turn_situation
  std::optional<bots::recurrence> repeat{};  ///< of a recurring timer
  std::optional<bots::step_progress> step{};  ///< it is the next attempt of this step, and no turn
};

/// Which program a turn or an invocation stays on.
struct pin {
  const bots::program* program = nullptr;
  bool moved = false;
};

using shared_steps = std::shared_ptr<std::vector<bots::journal_step>>;

struct invocation {
  pin release;
  shared_steps steps{};  ///< null: it has none, or they were erased. Turns that counted share them, so steps are only added
  std::uint64_t first_number = 0, last_number = 0;  ///< of the turns that began it and its current wait
  std::size_t size_bytes = 0;
  std::uint64_t delay_ms = 0;  ///< is added to the deadlines of its current wait
  permalink about{};
  std::optional<waiting> origin{};  ///< the tell or call that has begun it
  std::size_t wait = 0;             ///< the number of steps when its current wait began
  std::vector<waiting> attempts{};  ///< of the steps of that wait, earliest first
  std::vector<permalink> signalled_by{};  ///< the journal is also erased with these people
  std::uint64_t cache_key = 0;      ///< 0: its handler is replayed in every turn
  bool has_journal = false, pinned = false, retried = false, was_cancelled = false;
};

bool is_cancellation(const waiting& cause);
bool is_tell_or_call(const waiting& cause);
/// Whether the cause is a cancellation that applies to this invocation.
bool cancels(const waiting& cause, const invocation& suspended);

/// What a turn was given when it acted outside. Every later attempt gets the same.
struct fixed_inputs {
  wall_ms now{};
  std::array<std::uint8_t, 32> seed{};
  std::vector<bots::outside_call> answers;
};

/// What a dead letter keeps for its retry.
struct letter_parts {
  permalink user;
  waiting cause;
  std::vector<bots::outside_call> outside;
  invocation stopped;
  std::optional<fixed_inputs> inputs{};
  std::vector<bots::outside_call> of_dead_letter_handler{};  ///< a retry does not see these results
};

struct turn_plan {
  bots::turn_start start;
  pin release;
  std::optional<invocation> resumed{};
};

struct conversation {
  permalink bot, user;
  std::string actor;  ///< empty: a person's
  std::map<std::string, bots::table_row> rows;
  std::uint64_t turns = 0;
  bots::state_value state;
  std::deque<waiting> messages, presence, seals, letters, answers;
  std::deque<waiting> delayed_tells;         ///< earliest first
  std::map<std::string, waiting, std::less<>> timers;
  std::optional<waiting> deadline;           ///< of the calls and sleeps for which it waits
  std::optional<waiting> question_deadline;  ///< of a dialogue that waits for the person; it blocks nothing
  std::optional<invocation> suspended;
  std::optional<std::pair<waiting, pin>> begun;  ///< a turn that may have acted outside
  std::optional<waiting> failed;             ///< to be tried again
  std::uint32_t attempts = 0;                ///< of it
  std::uint32_t excused = 0;                 ///< of these: outages
  bool in_outage = false, is_aborted = false;
  std::optional<fixed_inputs> inputs;
  std::vector<bots::outside_call> outside;   ///< made in them
  std::string step_error;                    ///< of the last failed attempt of a step
  std::uint64_t stopped_by = 0;              ///< letter; 0: it runs
  std::optional<std::pair<std::uint64_t, std::uint64_t>> listed;  ///< in the agenda, as time and order
};

struct bot_at_work {
  permalink id;
  std::string name;
  const bots::program* program = nullptr;
  std::map<permalink, conversation> conversations;
  std::vector<dead_letter> letters;
  std::map<std::uint64_t, letter_parts> parts_of_letters;
  std::uint64_t letters_ever = 0;
  std::uint64_t inbox_end = 0;
  bots::text_map config{};
};

/// What comes next for a conversation that is blocked in a wait.
const waiting& next_in_wait(const conversation& where, std::uint64_t now_ms);

/// Ids follow from names, so that they are the same in each run.
permalink id_of(std::string_view kind, std::string_view name);

/// The names under which a request is recorded whose answer was rejected. A retry may send a GET or a HEAD again.
inline constexpr std::string_view rejected_request = "signet:rejected/", rejected_safe_request = "signet:rejected-safe/";

/// Personal mail loses its content, other mail its person.
void erase_person_of(bots::actor_mail& mail);

/// Adds the rows to the request, or says which limit the turn has broken.
std::optional<std::string> read_rows(const conversation& of, const bots::rows_wanted& wanted, bots::turn_request& into);

/// A turn that counted.
struct turn_done {
  const bots::program* program = nullptr;
  bots::turn_request request;  ///< without its journal, which is the first `step_count` of `steps`
  bots::turn_result result;
  shared_steps steps{};
  std::size_t step_count = 0;
};

class node {
public:
  node(std::vector<const bots::program*> bots, std::uint64_t seed, fate ahead = {});
  /// The same bots at their beginning, the same answers, another fate.
  std::unique_ptr<node> anew(std::uint64_t seed, fate ahead) const;

  // People.
  permalink know(std::string_view name);
  /// The link of the message.
  link send(const permalink& from, const permalink& to, bots::outgoing message, std::uint32_t depth = 0);
  void connect(const permalink& who, int devices);
  std::deque<received>& inbox(const permalink& who, const permalink& from) { return inboxes_[{who, from}]; }

  // Time.
  std::uint64_t now_ms() const { return now_ms_; }
  void settle();
  void advance(std::uint64_t by_ms);
  void crash();

  // Operator.
  conversation& actor(bot_at_work& bot, const std::string& name);
  bot_at_work& bot(std::string_view name);
  bot_at_work* find_bot(const permalink& id);
  std::deque<bot_at_work>& bots() { return bots_; }
  void retry(bot_at_work& at, std::uint64_t letter);
  void drop(bot_at_work& at, std::uint64_t letter);
  void move_invocations(bot_at_work& at);
  void erase(const permalink& who);
  void cancel(conversation& where);
  /// See world::query. `asker` may be zero.
  std::string reply_to_query(const conversation& of, std::string_view name, std::string_view text, const permalink& asker);

  // The world outside.
  struct effect {
    std::function<std::string(const std::string&)> service;  ///< empty: the call is made
    std::uint32_t failures = 0;                               ///< that still have to come
    std::vector<std::string> keys;                            ///< of the calls that were made
    std::uint64_t away_until_ms = 0;
    std::function<bots::http_response(const bots::http_request&)> server{};
    bool reports_outage = false;                              ///< the last answer of `server` has
  };
  std::map<std::string, effect, std::less<>> effects;
  fake_file_store attachments;

  // For failures.
  std::string name_of(const permalink& who) const;
  std::string name_of(const bots::turn_request& request) const;
  std::uint64_t seed() const { return seed_; }
  const fate& what_happened() const { return fate_; }
  const std::vector<turn_done>& journal() const { return journal_; }
  /// Why the bot has not done what was expected of it; empty: it has not failed.
  std::string trouble_of(const permalink& user, const permalink& bot);

private:
  bool run_next(std::uint64_t until_ms);
  void run(conversation& where);
  void run_step(conversation& where);
  void take_signal(conversation& where, const waiting& signal);
  void start_steps(invocation& of, const bots::journal_update& update);
  /// Adds the journal, unless the handler is cached.
  bots::turn_result run_program(const bots::program& program, bots::turn_request request, const invocation* resumed, bool may_fail);
  waiting choose_cause(const conversation& where);
  turn_plan plan_turn(const bot_at_work& bot, const conversation& where, const waiting& cause) const;
  bots::turn_request request_for(const conversation& where, const waiting& cause, const turn_plan& plan);
  /// `request` gains the rows that are read, and is `begun` once the handler acts outside.
  bots::turn_result call(conversation& where, const waiting& cause, const turn_plan& plan, bots::turn_request& request, bool may_fail);
  void fetch(bot_at_work& bot, bots::turn_result& asked, bool may_fail);
  struct request_failure;
  /// Adds the response, or the note that it was rejected, to `outside`.
  std::optional<request_failure> send_request(const bots::http_wanted& wanted, std::vector<bots::outside_call>& outside, bool may_fail);
  bool is_in_outage(std::string_view effect) const;
  /// An error, or one answer or refusal.
  bots::turn_result query(const conversation& of, std::string_view name, std::string_view text, const permalink& asker);
  void answer_query(bot_at_work& bot, bots::turn_result& asked);
  std::string call_server(const bots::http_wanted& wanted, bool may_fail);
  std::optional<std::string> find_deadlock(const bot_at_work& bot, const conversation& where, const bots::actor_mail& call,
                                           const bots::turn_result& result);
  void remove_cancelled_mail(bot_at_work& bot, conversation& where, const waiting& cause);
  /// Why the turn has failed; nothing: the journal and the deadline are as the result says.
  std::optional<std::string> follow_journal(conversation& where, const waiting& cause, const turn_plan& plan, const bots::turn_request& request,
                                            const bots::turn_result& result);
  void reject(bot_at_work& bot, conversation& where, const waiting& cause, const turn_plan& plan);
  /// Its number.
  std::uint64_t add_letter(bot_at_work& bot, conversation& where, const waiting& cause, const turn_plan& plan, bots::turn_result result,
                           std::uint32_t attempts);
  void erase_from(conversation& where, const permalink& who);
  std::optional<std::string> judge(bot_at_work& bot, const bots::turn_result& result);
  void post(bot_at_work& from, const conversation& sender, bots::actor_mail mail, std::uint32_t depth, bool follows_retry = false);
  void bounce(conversation& caller, const bots::actor_mail& call, const std::string& sentence, std::uint32_t depth);
  bot_at_work* find_bot(std::string_view name);
  /// The links of the messages.
  std::vector<link> take_effect(bot_at_work& bot, conversation& where, const waiting& cause, const bots::turn_result& result,
                                bool follows_retry);
  std::string call_outside(std::string_view name, const std::string& key,
                           const std::function<std::string(const std::string&)>& call, bool may_fail);
  void commit(bot_at_work& bot, conversation& where, const waiting& cause, const turn_plan& plan, bots::turn_request request,
              bots::turn_result result);
  void fail(bot_at_work& bot, conversation& where, const waiting& cause, const turn_plan& plan, const bots::turn_request& request,
            bots::turn_result result);
  void set_aside(bot_at_work& bot, conversation& where, const waiting& cause, const turn_plan& plan, const bots::turn_request& request,
                 bots::turn_result result);
  void set_timer(conversation& where, const bots::timer_change& timer, std::uint32_t depth);
  void wait_for_seal(conversation& where, const link& message);
  void end_cause(conversation& where, const waiting& cause);
  void list(conversation& where);
  conversation& talk(bot_at_work& bot, const permalink& user);
  bool is_known(const permalink& who) const { return names_.contains(who); }
  std::uint64_t wait_ms(std::uint32_t attempt);
  template <class Id>
  Id draw_id();

  std::vector<const bots::program*> programs_;  ///< at the beginning
  std::uint64_t seed_ = 0;
  fate fate_;
  draws draw_;
  std::uint64_t now_ms_;
  std::uint64_t last_order_ = 0;
  std::deque<bot_at_work> bots_;
  std::map<permalink, std::string> names_;
  std::map<permalink, int> devices_;
  std::set<permalink> erased_;
  std::map<std::pair<permalink, permalink>, std::deque<received>> inboxes_;  ///< of whom, from whom
  std::map<std::pair<std::uint64_t, std::uint64_t>, conversation*> agenda_;  ///< the next thing of each, by time and order
  std::set<std::pair<std::uint64_t, std::uint64_t>> retries_;                ///< those of them that have failed before
  std::vector<turn_done> journal_;
  struct cached_handler {
    const bots::program* program = nullptr;
    std::weak_ptr<void> steps;
    bots::text_map config;
    std::size_t seen = 0;
  };
  std::map<std::uint64_t, cached_handler> cached_;
  bots::handler_store handlers_;
};

} // namespace signet::testing
