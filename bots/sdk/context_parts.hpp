#pragma once
// A turn from the inside: what the verbs of a context work on.

#include "recorded_settings.hpp"
#include "row_source.hpp"
#include "signet/bot.hpp"
#include "wait_state.hpp"

#include <cstdlib>
#include <deque>
#include <exception>
#include <list>
#include <map>

namespace signet::bots {

struct program::parts {
  struct migration {
    object_type to;
    std::function<void(any_object&, any_object&)> move;
  };
  program_manifest manifest;
  std::map<std::string, handler, std::less<>> messages;  ///< by type; "text" among them
  std::map<std::string, handler, std::less<>> timers;    ///< by name
  std::map<std::string, handler, std::less<>> queries;   ///< by name
  handler any_message, any_timer, sealed, online, offline;  ///< may be empty
  std::map<std::uint64_t, migration> migrations;         ///< by the type that is left
  handler last_word;
  std::optional<std::uint32_t> attempts;                 ///< as said; so the next two
  std::optional<milliseconds> retry;
  std::optional<bool> pause;
  std::map<std::string, kind_of_actors, std::less<>> kinds;
  std::vector<std::string> open_to;
  parts* whole = this;                                   ///< of a kind: its program

  const handler* find_timer(std::string_view name) const;
};

/// Thrown when the node must bring something first: rows, or the answer to a request. Also after a final error.
struct input_lacking {};

/// A row as the handler sees it.
struct seen_row {
  table_row stands;              ///< before this turn; with an empty value if it was erased or put since
  any_object* opened = nullptr;  ///< in `forgotten`
  object_type type{};
  bool changed = false;
};

struct course;
struct context::parts {
  parts(const program::parts& of, const turn_request& asked, bots::course& within, const outside_world& around);

  const program::parts& declared;
  const turn_request& request;
  bots::course& course;
  const outside_world& outside;         ///< may be empty
  turn_result result;
  randomness random;
  std::unique_ptr<randomness> device_random;  ///< null: not used
  std::size_t uuids_made = 0;
  std::string sentence;                 ///< of the refusal, if there is one
  bool refused = false;
  std::optional<call_failed> uncaught;  ///< the refusal is this failure, which has left the handler
  const actor_mail* signal = nullptr;   ///< the whole result of the wait that this turn has ended, if it can be refused
  bool has_answered = false;            ///< who has called, in this turn
  std::exception_ptr outside_failed;    ///< whatever the handler does about it, the run has failed
  std::optional<std::string> final_error;  ///< the same, and the turn gets no further attempt
  std::string final_trace;              ///< of that error, or of the read with which the turn ends
  std::optional<std::string_view> running_effect;  ///< its name
  std::vector<std::string> outside_asked;
  std::string requests_asked;           ///< method, URL and body of each c.http
  std::size_t queries_asked = 0;
  std::optional<bytes> body_in_file;    ///< of the mail, once it is read

  /// A large body of a hook's request comes as a file.
  bytes_view body_of(const actor_mail& mail);

  std::vector<std::pair<object_type, any_object>> received;  ///< the message as an object, by type
  std::optional<any_object> state;          ///< as the handler sees it; nothing: not looked at
  object_type state_type;
  bool saw_state = false;               ///< that of the request
  bool forgot = false;                  ///< what the request brought counts no more
  std::list<any_object> forgotten;      ///< the handler may hold builders of these
  std::map<std::string, seen_row> rows;
  std::size_t rows_changed = 0;
  bool is_blocked = false;              ///< the turn ends in a wait for calls or sleeps
  std::string group_shape;              ///< the kinds of that wait and its members; empty: it is a lone call
  journal_update suspension;            ///< the deadline and the group fields of the wait in which the turn ends

  std::vector<table_row> changed_rows() const;
  bool has_changed_state() const;
  /// Whether a refusal undoes this turn. It then has nothing to compensate, so it counts whatever the handler does next.
  bool can_roll_back() const;
  bool refuses_signal() const { return refused && !uncaught && signal != nullptr; }
  /// The newest cause that is not the end of a call.
  const turn_cause& cause() const;
  /// Whether that cause is impersonal mail without a person.
  bool is_detached() const;
  /// For whom this is done; zero: nobody.
  const permalink& person() const;
  /// Adds all of it to the result, or none and throws error.
  void post(std::vector<actor_mail> mail);
  /// To who has called. False: nobody has.
  bool answer(mail_kind kind, const parcel& what);
  /// The turn cannot go on, whatever the handler has caught.
  bool lacks_input() const { return result.read || result.http || result.begin; }
  /// Throws error with the name of the function if the past is kept in the state.
  void need_journal(std::string_view function) const;
  /// Throws error in a query, which cannot do that.
  void need_writable(std::string_view action) const;
  /// Throws error if the name was used in this turn, and input_lacking if the turn cannot go on.
  void note_outside_call(std::string_view name);
  /// Fails the turn finally if it is called inside an effect.
  void need_no_running_effect();
  /// Before an outside call that is not recorded, and at the end of the turn. Throws error if another release has made calls that this one skips.
  void need_recorded_calls() const;

  /// Not before the time of the turn, and exact in every JSON parser.
  wall_ms time_after(milliseconds duration) const;
  /// Throws error if this handler cannot wait.
  void need_suspension() const;
  /// Throws error if a wait was created and not awaited.
  void need_awaited() const;
  /// Starts one of course::waits. False: the handler suspends; true: the wait has ended.
  bool await(std::size_t wait);
  /// The same for a wait of any kind that has started.
  bool await(std::unique_ptr<running_wait> started);
  /// False: the turn ends here. True: it has before, and this object is now the turn that resumed the handler.
  bool suspend(std::string_view awaited);

  /// What the handler has done to the state, if anything, and what it waits for.
  void save_state();
};

/// A turn of a dialogue, as it was: enough to do it again.
struct past_turn {
  turn_request request;    ///< with all outside calls of the turn, and its state if the handler looked at that
  bool saw_state = false;
  std::string awaited;     ///< the type of the message that the handler came to wait for
  std::string fingerprint{};  ///< only in a journal
  bool lacks_rows = false;
  std::unique_ptr<turn_request> live{};  ///< in place of `request` if this very handler has run it
  bool is_checked = false;
};

/// The state of rand() and random(), of the size that the C library uses.
struct library_generator {
  random_data data{};
  alignas(std::int32_t) std::array<char, 128> state{};
};

/// The dialogue in the state that has waited for what has happened now; else nothing.
std::vector<past_turn> find_past(const turn_request& now);
std::vector<past_turn> read_journal(const turn_request& now);
/// Of what this turn has asked for and sent. Empty: the handler has only spoken to people.
std::string fingerprint_of(const context::parts& turn);
/// Throws error if the turn asks for something else than it did then.
void check_fingerprint(const context::parts& turn, const past_turn& then);
/// What the node is to do with the journal, when the handler has ended or waits.
std::optional<journal_update> journal_update_of(const context::parts& turn);
/// Adds to `outside` what a replay must know of a turn that suspends: new settings, and that it was moved.
void record_notes(context::parts& turn);

/// The course of a turn: what the handler of a dialogue does again, then what has happened now.
struct course {
  explicit course(const turn_request& request);

  bool is_now() const { return at == past.size(); }
  const turn_request& request(std::size_t of) const {
    if (of == past.size())
      return live ? *live : now;
    return past[of].live ? *past[of].live : past[of].request;
  }

  /// Whether a step is the answer to a call, a deadline or a cancellation. Only these and messages resume a handler.
  bool ends_call(std::size_t of) const { return of > 0 && !std::holds_alternative<message_arrived>(request(of).cause); }
  /// Whether the node takes endings, shielded waits and refused signals.
  bool has_outcomes() const { return now.contract >= contract_of_outcomes; }
  /// Updates `moved_at` for the steps from this one on.
  void find_moves(std::size_t from);

  const turn_request& now;
  std::deque<past_turn> past;
  std::unique_ptr<turn_request> live;  ///< of a cached handler: a copy of `now`, which the next request overwrites
  row_source more_rows;             ///< for `now`; may be empty
  checkpoint_sink checkpoint;       ///< may be empty
  bool uses_journal = false;        ///< false: the past is kept in the state; see find_past
  std::optional<state_value> known_state;  ///< as the steps before have left it; a journal does not record that again
  recorded_settings settings;
  bool has_read_settings = false, has_lacked_rows = false;  ///< then the same code may ask for other values than before
  std::size_t at = 0;               ///< of [0, past.size()]
  std::size_t moved_at = 0;         ///< the steps before it were recorded by another release
  std::size_t caused_at = 0;        ///< the newest step up to `at` that does not end a call
  std::string awaited;              ///< what the handler waits for at last; empty: nothing
  std::vector<wait_state> waits;    ///< all that the handler has created
  std::shared_ptr<const wait_failure> last_failure;  ///< of the last wait; null: it has succeeded
  bool has_failed = false;          ///< a wait has failed or the handler has refused, so later work may be a compensation
  std::unique_ptr<running_wait> waiting;  ///< at which it has suspended; null: none
  bool is_resumable = false;        ///< see journal_update
  bool records_settings = false;    ///< from its first step, signal or large fan-out on, which also need `is_resumable`
  bool has_blocked = false;         ///< it has waited for something other than a person, which pins it to its release
  std::unique_ptr<library_generator> library_random;  ///< null: not used
  std::optional<dialogue>* keeps_dialogue_in = nullptr;  ///< null: it is destroyed when it suspends

  bool answered = false;            ///< who has called
  bool has_replied_to_person = false;  ///< in an earlier turn, since the person's last message
  std::optional<std::uint32_t> attempts;  ///< as the handler has said
  std::optional<milliseconds> retry;

  struct done_again {
    context::parts parts;           ///< the handler may hold readers and views of it
    bytes state;                    ///< as it stood at the end of that turn
    std::vector<table_row> rows;
  };
  std::list<done_again> done;
  /// Whether the handler has written to a state whose turn was over.
  bool wrote_too_late() const;
};

/// In `awaited`.
std::string awaiting(const actor_mail& call);
/// A tell, which may be made a call.
actor_mail mail_to(const context::parts& from, std::string_view kind, const typed_key& key, const parcel& what);
/// For the receiver of `sent`. `call` 0: of all earlier work.
actor_mail cancellation_to(const actor_mail& sent, std::uint64_t call);
/// Whether messages of this type say that an input was not handled.
bool is_refusal_type(std::string_view type);
bool is_answer(const turn_cause& cause);
bool is_cancellation(const turn_cause& cause);

/// Answers a call, or else writes to the person behind a tell. False: there is nobody.
bool answer_signal(context::parts& turn, const actor_mail& signal, mail_kind kind, const parcel& what);
/// For a turn that has `refused`: decides what still counts, and tells the sender. Throws error if a node would lose it.
void end_with_refusal(context::parts& turn, context& c);
/// Puts the state and the rows into the result. Throws error if the handler has written to those of an earlier turn.
void keep_changes(context::parts& turn);

/// The handlers for this request. Null: the program lacks that kind, and missing_kind() is the result.
const program::parts* find_kind(const program& of, const turn_request& request);
turn_result missing_kind(const turn_request& request);
/// Runs the handler from its start, or resumes `suspended`. Returns its exception.
std::exception_ptr run_handler(context::parts& parts, context& c, const dialogue* suspended = nullptr);
turn_result result_of_run(context::parts& parts, context& c, const std::exception_ptr& failed);

/// Whether this thread runs the function of a step, and so may only read the context.
bool is_in_step();
/// Fails that step finally.
void need_no_step();
/// The request of the step that this thread runs.
const turn_request& request_of_step();
turn_result run_step(const context::parts& turn, const turn_request& request, const step_function& step,
                     const outside_world& outside, const progress_sink& progress, const std::stop_token& stop);
std::unique_ptr<running_wait> start_group(context::parts& turn, wait_state& whole);
std::unique_ptr<running_wait> start_tells(context::parts& turn, wait_state& whole);

/// The whole result of a request with a `query`.
turn_result run_query(context::parts& turn);

/// What is remembered, as `type`; and back.
any_object open_as(const state_value& kept, const object_type& type, const program::parts& declared);
state_value keep(const any_object& value, const object_type& type);
/// By Cap'n Proto's id.
std::map<std::uint64_t, object_type>& remembered_types();

/// The same for each attempt and replay, and for nothing else: 32 hexadecimal digits.
std::string repetition_key(const turn_request& request, std::string_view name);
/// One line for the operator: a sentence, or the type of an exception whose text may quote a message.
std::string describe_failure(const std::exception_ptr& failure);

/// BLAKE2b-256, without a label.
digest plain_hash(std::string_view content);
/// The first 32 hexadecimal digits.
std::string short_sha256(std::string_view text);

} // namespace signet::bots
