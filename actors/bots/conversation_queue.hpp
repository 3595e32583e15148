#pragma once
// CONVERSATION QUEUE: whose turn is next. Finds in the store what waits for a bot, keeps the conversations that have
// something to do in order, and holds their turns from their end until they are durable. All of it can be forgotten and
// read again.

#include "actors/bots/bot_scene.hpp"
#include "actors/bots/ready_queue.hpp"
#include "actors/bots/turn_checkpoints.hpp"
#include "actors/bots/unwritten_rows.hpp"
#include "messages/util/hooks.hpp"

#include <deque>
#include <map>
#include <set>
#include <unordered_map>
#include <unordered_set>

namespace signet {

/// What a turn is given beside its state and its rows.
struct turn_inputs {
  cause_content content;
  std::optional<storage::invocation_row> retried{};    ///< of the dead letter that is tried again
  std::optional<storage::invocation_row> invocation{}; ///< that the cause might resume
  signet::journal journal{};                           ///< of `invocation`
  mail_place sent_at{};                                ///< of the mail that is the cause, also if it was delayed
};

/// A turn takes several runs if its program asks for rows or a request, or has a last word.
struct turn_so_far {
  bot_turn turn;
  std::vector<bots::row_range> rows{};
  std::uint64_t id = 0;                          ///< it counts while this is `running` in its conversation
  std::shared_ptr<const turn_inputs> inputs{};   ///< null: they are yet to be read
  log_index fallback_release{};                  ///< runs the turn, because the newest one cannot read its journal
  std::optional<turn_checkpoints> checkpoints{}; ///< nothing: the turn has started below feature level 4
  std::vector<bots::http_wanted> sent{};         ///< after the last run; the next one compares its requests with them
  std::uint64_t changes = 0;                     ///< bot_scene::changes at the last run
  bool may_act() const {
    return checkpoints && !(turn.marks.resumes && SIGNET_BUG("CAUSE_UNPINNED")) ? checkpoints->cover(turn)
                                                                                : turn.marks.begun;
  }
  bool has_fixed_time() const { return checkpoints && checkpoints->has_fixed_time(); }
  bool is_given_up() const { return turn.what == bot_turn::outcome::set_aside; }
};

/// Of KIND/KEY. It is empty for the conversation with a person.
inline std::string_view kind_of(std::string_view actor) { return actor.substr(0, actor.find('/')); }
/// A timer that stands; not a dead letter that was one.
inline bool is_timer(const bot_cause& cause) { return cause.what == bot_cause::kind::timer && cause.letter == 0; }
/// The timer of this cause is another one after that turn, or none.
bool changes_timer(const bot_turn& turn, const bot_cause& cause);

class conversation_queue {
public:
  struct conversation {
    storage::conversation_row ahead;  ///< after all turns that have ended, durable or not
    std::optional<bot_memory> memory; ///< after them; nothing: what the views say
    std::deque<bot_cause> tasks;
    std::map<std::string, wall_ms> timers; ///< those in `tasks`, and when they became due: there may be thousands
    inbox_position read{};                 ///< messages up to here are in `tasks`, or done
    bool more = true;                      ///< the store may hold others behind `read`
    bool moved = true;                     ///< he may have come or gone since the bot was told
    std::uint64_t told = 0;                ///< the newest such change, of turns that have ended
    bool listed = false;                   ///< in one of `ready_`
    bool suspect = false;                  ///< runs in the ward
    bool gave_way = false;                 ///< to somebody there, in this attempt
    std::uint64_t running = 0;             ///< id of the turn at work; 0: none
    std::size_t unwritten = 0;
    steady_ms not_before{}; ///< never: a failure of it is not durable yet
    bot_party party;        ///< as `ahead`; answered: the store may hold answers behind `answer_read`
    mail_place mail_read{}, answer_read{.answers = true}, answer_done{.answers = true};
    std::uint32_t excused = 0;     ///< failed attempts that were outages
    std::string outage;            ///< the outside call for which it waits
    steady_ms retry_at{};          ///< a service has asked not to be tried before
    bool is_erased = false;        ///< it was read again after its user was erased
    bool has_unread_tasks = false; ///< it was unloaded with due timers, seals or retries, which waited behind a call
    bool is_counted = true;        ///< towards the limit of its kind
    bool may_have_cancellations = true; ///< false: none of its rows records one
    /// Whether ahead.cause comes before everything else.
    bool is_bound() const { return ahead.attempts > 0 || party.work.begun; }
    bool has_other_tasks_than_timers() const { return tasks.size() > timers.size(); }
  };
  struct ended_turn {
    bot_turn turn;
    std::vector<bots::outgoing> messages;
    std::size_t size_bytes = 0;
    // As they were before the results were moved to rows, because apply may refuse the turn.
    std::optional<turn_checkpoints> checkpoints{};
    std::vector<bot_outside_call> results{};
  };

  explicit conversation_queue(bot_scene& scene) : scene_{scene} {}

  /// Reads what has become due.
  void step();
  steady_ms next_step() const;

  // what the store has to tell
  void begin();
  void forget();
  void woken() { arrived_ = mail_arrived_ = true; }
  void look_again(bool same_release);
  void came_or_went(const permalink& user);

  // for who runs the turns
  /// Users whose turn may begin.
  ready_queue& ready() { return ready_; }
  /// The same for those that run in isolation, the next one first.
  std::deque<permalink>& ready_suspects() { return ward_ready_; }
  conversation* find(const permalink& user);
  bool may_run(const conversation& what) const;
  bool takes_more() const {
    return ended_.size() < scene_.rules.unwritten_max && ended_bytes_ < scene_.rules.unwritten_bytes_max;
  }
  /// Into ready(), if it has something to do.
  void list(const permalink& user, conversation& what);
  /// Puts first what has become due first: a timer, or a message or mail.
  void order_tasks(const permalink& user, conversation& what);
  /// The rows of the store, and of turns that are not durable yet.
  row_scan rows_of(const permalink& user) const;
  const unwritten_rows& rows_ahead() const { return rows_ahead_; }
  /// Pins a running turn in the log, and records those of `results` that the log lacks.
  void add_checkpoint(turn_so_far& what, std::span<const bot_outside_call> results);
  /// Whether an operator has cancelled the failing turn of this conversation.
  bool is_aborted(const permalink& user, const conversation& what) const;
  /// Makes a dead letter of a cause for which no handler can run. The conversation continues.
  void reject_turn(bot_turn turn, std::string_view error);
  void end_turn(bot_turn turn, std::vector<bots::outgoing> messages, std::optional<turn_checkpoints> checkpoints = {});
  void fail_turn(turn_so_far what, std::string_view error, std::string_view trace = {},
                 const bots::failure_rule& rule = {});
  /// Turns that have begun and need another run; they come before ready().
  std::deque<turn_so_far>& unfinished(bool suspects) { return suspects ? ward_unfinished_ : unfinished_; }
  /// A turn that is pinned waits until its checkpoints are durable.
  void run_again(turn_so_far what);
  std::uint64_t next_turn_id() { return ++last_turn_; }

  // for who writes them
  const std::deque<ended_turn>& ended() const { return ended_; }
  /// So many from the front of ended() are durable.
  void written(std::size_t count);
  void take_back(std::size_t at, const std::string& why);
  /// Drops the turns of users who were erased meanwhile, which apply refuses. False: there are none.
  bool drop_turns_of_erased();

  void show(bot_picture& out) const;

private:
  static constexpr std::size_t read_at_once = 256;
  static constexpr std::uint64_t look_for_seals_every_ms = 500;
  using conversation_map = std::unordered_map<permalink, conversation, id_hash>;

  /// What is in memory of one kind of actors, and where its backlog in the store begins.
  struct kind_state {
    std::size_t loaded = 0;
    std::optional<mail_place> mail_after{};
    std::optional<bot_reads::due> timers_after{};
    bool mail_first = true; ///< the two backlogs take turns, so neither starves
  };

  conversation& find_or_add(const permalink& user);
  void add_task(const permalink& user, bot_cause cause);
  conversation& reload(const permalink& user, std::size_t from);
  void add_presence(const permalink& user, conversation& to);
  void let_go(const permalink& user);

  // conversation_admission.cpp
  kind_state& state_of(std::string_view kind);
  bool has_room(std::string_view kind) const;
  bool admits_all_mail() const;
  bool wants_backlog(std::string_view kind, const kind_state& state) const;
  bool has_unread_timers(std::string_view kind) const;
  std::string kind_of_user(const permalink& user);
  void add_mail(const permalink& user, const mail_place& place);
  void add_timer(const bot_reads::due& timer);
  void find_mail();
  void find_timers();
  void find_users();
  void find_seals();
  void read_mail_backlog(const std::string& kind, kind_state& of);
  void read_timer_backlog(const std::string& kind, kind_state& of);
  void stop_counting(conversation& what);
  void unload(conversation_map::iterator at);
  void note_unread_tasks(const permalink& user, const conversation& what);
  void read_tasks_again(const permalink& user, conversation& to);

  // conversation_order.cpp
  void read_timers(const permalink& user, conversation& to);
  void insert_task(const permalink& user, conversation& to, bot_cause cause);
  void read_inputs(const permalink& user, conversation& to);

  // conversation_mail.cpp
  bool read_mail(const permalink& user, conversation& to, mail_place& read);
  void add_answers(const permalink& user, conversation& to);
  bool takes_answers(const conversation& what) const;
  static bool ends_call(const conversation& what, const bot_cause& cause);
  void follow_calls(conversation& what, const bot_turn& turn);
  void follow_orders(const permalink& user, conversation& what);

  // conversation_troubles.cpp
  void watch_for_rest(const conversation& what, const ended_turn& ended);
  void show_troubles(bot_picture& out) const;

  bot_scene& scene_;
  conversation_map conversations_;
  std::map<std::string, kind_state, std::less<>> kinds_;
  std::unordered_set<permalink, id_hash> unloaded_; // those that will have has_unread_tasks
  bool has_unlisted_unloaded_ = false;              // there were too many for that set, so any caller may be one
  ready_queue ready_;
  std::deque<permalink> ward_ready_;
  std::multimap<steady_ms, permalink> later_; // conversations that wait before they try again
  std::optional<permalink> discovered_;       // users up to here are known; nothing: all of them
  std::optional<permalink> moved_;            // the same of those who have come or gone
  inbox_position seen_{};
  bool arrived_ = false;                      // there may be more behind seen_
  std::optional<bot_reads::due> timers_read_; // the newest one
  bool timers_due_ = false;                   // there may be more
  wall_ms next_timer_{};                      // 0: none
  bool retries_asked_ = false;
  std::optional<storage::bot_seal_found> seals_read_; // the newest one
  steady_ms seals_at_ = never;                        // when to look for seals; never: none is waited for

  mail_place mail_seen_{};
  bool mail_arrived_ = false; // there may be more behind mail_seen_
  std::deque<turn_so_far> unfinished_, ward_unfinished_;
  std::unordered_map<permalink, turn_so_far, id_hash>
      awaiting_commit_; // they run again when their checkpoints are durable
  std::uint64_t last_turn_ = 0;
  struct streak {
    std::uint64_t turns = 0;
    steady_ms last{};
  };
  std::map<std::string, streak> streaks_; // conversations that keep themselves busy
  std::map<std::string, steady_ms> outages_told_;
  std::deque<ended_turn> ended_; // in the order in which they ended
  std::size_t ended_bytes_ = 0;
  unwritten_rows rows_ahead_; // of ended_
};

} // namespace signet
