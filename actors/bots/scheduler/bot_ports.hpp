#pragma once
// What goes into bot_core and what comes out: events, orders, and the log's views as an interface of reads.

#include "actors/bots/records/blocking_wait.hpp"
#include "actors/requests/bot_request.hpp"
#include "messages/entries/entries.hpp"
#include "messages/envelope/batch.hpp"
#include "messages/events.hpp"
#include "messages/seams.hpp"
#include "signet/turn.hpp"
#include "storage/tables/bot_rows.hpp"
#include "storage/tables/seal_rows.hpp"
#include "storage/views/invocation_states.hpp"

#include <optional>
#include <string>
#include <variant>
#include <vector>

namespace signet {

/// What runs, as the log says.
struct bot_standing {
  storage::bot_row row;
  bots::program_manifest program;  ///< of row.release
  permalink id{};
};

inline bots::version_mark mark_of(const object_place& of) { return {of.object, of.number, of.own, of.previous}; }

/// Who stands behind a conversation, and for whom it waits.
struct bot_party {
  std::string actor;                   ///< KIND/KEY; empty: a user
  bool is_bot = false;
  std::optional<blocking_wait> awaited;
  bool answered = false;               ///< an answer waits for it
  storage::open_work work{};
  storage::invocation_status status{};
  /// The timer that stores `awaited`.
  timer_name deadline() const { return storage::deadline_timer_of(work.suspended.value_or(storage::invocation_row{})); }
};

/// A cause as its program sees it.
struct cause_content {
  bots::turn_cause what;
  std::string timer_id{};
  bool follows_retry = false;   ///< see mail_content
  bool is_user_erased = false;
  trace_context trace{};        ///< this and the next two: see mail_content
  bool is_failure = false;
  std::string callback{};
  storage::invocation_phase letter{};  ///< of the dead letter that is tried again
  bool is_forced = false;              ///< a cancellation that also ends a shielded wait
  bool is_from_erasure = false;        ///< a cancellation that a pending erasure has set
  bool is_user_being_erased = false;
};

struct run_bot_turn;

/// The views, as one step sees them. A storage_failure goes through: the process must stop.
class bot_reads {
public:
  virtual ~bot_reads() = default;
  virtual bot_standing bot() = 0;
  /// The same as bot().row.epoch, without parsing the manifest.
  virtual std::uint64_t epoch() = 0;
  /// The feature level, which decides the form of what is written.
  virtual std::uint32_t level() = 0;
  virtual storage::conversation_row conversation(const permalink& user) = 0;
  /// Messages of this user that wait behind `after`, oldest first, at most `max`.
  virtual std::vector<inbox_position> queue(const permalink& user, inbox_position after, std::size_t max) = 0;
  /// Users behind `after` who have messages waiting, at most `max`, in order.
  virtual std::vector<permalink> users_waiting(const permalink& after, std::size_t max) = 0;
  virtual inbox_position inbox_end() = 0;
  /// Who has written behind inbox position `seen`, which moves on: at most `runs_max` runs of messages.
  virtual std::vector<permalink> arrivals(inbox_position& seen, std::size_t runs_max) = 0;
  struct due {
    permalink user;
    timer_name name;
    wall_ms at{};
  };
  /// Timers due at or before `until`, in order, behind `from`, at most `max`.
  virtual std::vector<due> timers(const std::optional<due>& from, wall_ms until, std::size_t max) = 0;
  virtual std::optional<wall_ms> next_timer(wall_ms after) = 0;
  /// That this user has come or gone, and the bot has not been told.
  virtual std::optional<storage::presence_row> presence(const permalink& user) = 0;
  /// Users behind `after` of whom that is so, at most `max`, in order.
  virtual std::vector<permalink> users_moved(const permalink& after, std::size_t max) = 0;
  /// Messages that were to be sealed and are, of which the bot has not been told, behind `from`, oldest first, at most `max`.
  virtual std::vector<storage::bot_seal_found> seals(const std::optional<storage::bot_seal_found>& from, std::size_t max) = 0;
  /// Whether others are still to be sealed.
  virtual bool waits_for_seals() = 0;
  struct retry {
    permalink user;
    bot_cause cause;
  };
  /// Dead letters from `first` on that the operator wants tried again, at most `max`, in order.
  virtual std::vector<retry> retries(std::uint64_t first, std::size_t max) = 0;
  virtual storage::dead_letter_row letter(std::uint64_t number) = 0;
  virtual std::vector<std::uint64_t> letters_of(const permalink& user) = 0;
  virtual std::optional<storage::letter_terms_row> terms_of(std::uint64_t letter) = 0;
  virtual bool has_too_many_letters(const permalink& sender) = 0;
  /// Whether an answer to this call of any bot would still reach its caller.
  virtual bool is_awaited(const open_call& call) = 0;
  virtual std::optional<storage::invocation_row> invocation_of(const permalink& user, std::uint64_t letter) = 0;
  virtual cause_content content_of(const permalink& user, const bot_cause& cause, bool with_signature) = 0;
  /// What the program is asked, without its settings.
  virtual bots::turn_request request_for(const run_bot_turn& order) = 0;
  /// When a message or mail entered the log.
  virtual wall_ms arrival_of(const bot_cause& cause) = 0;
  /// Of one conversation, due at or before `until`, in any order.
  virtual std::vector<due> timers_of(const permalink& user, wall_ms until) = 0;
  /// Nothing: the cluster no longer has this release.
  virtual std::optional<bots::program_manifest> program_of(log_index release) = 0;
  /// Of any bot that is not removed.
  virtual std::optional<bot_standing> bot_named(const std::string& name) = 0;
  virtual bot_party party(const permalink& bot, const permalink& user) = 0;
  virtual bool is_erased(const permalink& user) = 0;
  virtual bool is_being_erased(const permalink& user) = 0;
  /// See storage::recipient_for.
  virtual permalink recipient_for(const permalink& id) = 0;
  /// Whether a pending erasure has cancelled the invocation that is suspended in this conversation.
  virtual bool is_cancelled_by_erasure(const permalink& user) = 0;
  /// These two: see erasure_turns.hpp.
  virtual bool is_cancelled_through_caller(const open_call& call) = 0;
  virtual bool outlasts_erasure(const open_call& call, const storage::bot_user_key& callee) = 0;
  /// Whether this client may send that type to that actor: see check_client_access.
  virtual status check_request(const bots::program_manifest& program, const permalink& client, std::string_view actor, std::string_view type) = 0;
  /// See storage::read_mailbox.
  virtual std::vector<mail_place> mailbox(const permalink& user, const mail_place& after, std::size_t max) = 0;
  /// KIND/KEY. It is empty for a person.
  virtual std::string actor_named(const permalink& user) = 0;
  /// Who has got mail behind `seen`, which moves on, and where that mail is.
  virtual std::vector<std::pair<permalink, mail_place>> mail_arrivals(mail_place& seen, std::size_t max) = 0;
  virtual void rows(const permalink& user, const std::string& from, const std::function<bool(bot_row_change)>& visit) = 0;

  /// As bots::object_answer.
  virtual std::string object(const permalink& which) = 0;
  /// Where the lane of the bot's sign key to this recipient stands.
  virtual lane_tail lane(const permalink& recipient) = 0;
};

// ---- events ----------------------------------------------------------------------------------------------------------

/// Whether this node leads surely, and in which term: only there the bot runs.
struct bot_leads {
  bool surely = false;
  std::uint64_t term = 0;
};
struct bot_woken {};   ///< the inbox may have grown
struct bot_changed {}; ///< the operator has said something, or another program is deployed
struct bot_retries_ordered { std::vector<std::uint64_t> letters; };  ///< a cheaper bot_changed, if nothing else has changed
/// Of the proposal of that number. Errors: unknown_outcome, overloaded, disk_full, not_leader.
struct bot_answered {
  std::uint64_t number = 0;
  result<entry_result> answer;
};
struct bot_host_ready { std::uint64_t host = 0; };
struct bot_host_ended {
  std::uint64_t host = 0;
  std::string why;  ///< "signal 11 (SIGSEGV)", "exit code 1", "it could not be started: …"
  bool has_begun = true;  ///< false: no turn is to blame, for it has read no request of them
};
/// Its process wanted to run and got no core for so long: no turn of it is to blame for that.
struct bot_host_starved {
  std::uint64_t host = 0;
  std::uint64_t ms = 0;
  bool is_starting = false;  ///< it was still starting instead. The host limits that time, so all of it is excused
};
struct bot_turn_ended {
  std::uint64_t host = 0;
  bots::turn_result result;
  std::uint64_t cpu_ms = 0;
  std::uint64_t transit_ms = 0;  ///< on the way to another node and back
};
/// A run has read these rows while it was running. It precedes the end of that run.
struct bot_range_read { std::uint64_t host = 0, id = 0; bots::row_range range; };
/// A run has finished these effects, and waits for answer_bot_checkpoint.
struct bot_checkpoint_asked { std::uint64_t host = 0, id = 0; std::vector<bots::outside_call> results; };
/// The nodes on which new turns may begin. A node that is no longer listed finishes its turns, and then its hosts are stopped.
struct bot_nodes {
  std::string self;
  std::vector<std::string> others;
};
/// The node of this host, the link to it or a frame was lost. No turn is to blame.
struct bot_host_lost { std::uint64_t host = 0; std::string why; };
/// Answers check_bot_host, after every result that the host has produced before.
struct bot_host_checked {
  std::uint64_t host = 0, id = 0;
  std::optional<std::uint64_t> held_ms;  ///< how long its node has had the turn and was itself running; nothing: it does not have it
};
/// This node is about to stop: no new turn begins on any node. bot_picture::is_idle tells when the others are durable.
struct bot_drains {};
/// Its oldest turn has used more CPU time than run_bot_turn allowed.
struct bot_host_overdrawn { std::uint64_t host = 0; };
/// A host for steps has reached a limit, or can no longer look up names.
struct bot_host_outdated { std::uint64_t host = 0; };
struct bot_step_progressed { std::uint64_t host = 0, id = 0; std::string text; };
struct bot_presence { permalink user; };  ///< he may have come, or gone
struct bot_tick {};  ///< the time that wake_bot_at asked for has come, or some other time
using bot_event = std::variant<bot_leads, bot_woken, bot_changed, bot_answered, bot_host_ready, bot_host_ended, bot_host_starved,
                               bot_host_overdrawn, bot_turn_ended, bot_fetched, bot_presence, bot_tick, bot_nodes, bot_host_lost,
                               bot_host_checked, bot_drains, bot_range_read, bot_checkpoint_asked, bot_host_outdated, bot_step_progressed,
                               bot_retries_ordered>;

// ---- orders ----------------------------------------------------------------------------------------------------------

struct propose_for_bot { std::uint64_t number = 0; shared_bytes entry; };  ///< bot_answered
/// Start a process of this release, or whatever runs it; bot_host_ready, later bot_host_ended.
struct start_bot_host {
  std::uint64_t host = 0;
  log_index release{};
  bool suspects = false;  ///< it gets the turns of those who may have taken a process down
  std::string node{};     ///< empty: this one
  bool runs_steps = false;
};
/// A turn on another node is overdue, but that node may be the slow one. bot_host_checked; without it the host counts as lost.
struct check_bot_host { std::uint64_t host = 0, id = 0; };
/// At once, whatever it does. Nothing is said of it any more.
struct stop_bot_host { std::uint64_t host = 0; };
/// bot_turn_ended with this id, or bot_host_ended.
struct run_bot_turn {
  std::uint64_t host = 0, id = 0;
  permalink user;
  std::uint64_t number = 0;
  std::uint32_t attempt = 1;
  bot_cause cause;
  wall_ms now{};
  digest seed;
  std::vector<bot_outside_call> outside;
  std::optional<bot_memory> memory;  ///< nothing: what the views say
  std::uint64_t cpu_ms_max = 0;      ///< then bot_host_overdrawn; 0: any
  std::string actor{};
  std::vector<bots::row_range> rows{};
  std::optional<std::string> given_up{};
  bool with_signature = false;
  std::uint32_t contract = 0;  ///< 0: that of the feature level
  turn_marks marks{};
  std::optional<cause_content> content{};  ///< nothing: what the views say
  std::vector<bots::journal_step> journal{};
  bool has_checkpoints = false;
  bool may_have_acted = false;  ///< in an earlier run; `marks.begun` says whether this run may act
  std::vector<bots::http_wanted> sent{};
  std::optional<bots::handler_cache_order> cache{};
  std::string key_id{};
};
/// Runs a step in a host on this node, with the same events as a turn, or stops one. The request lacks only the settings.
struct run_bot_step {
  std::uint64_t host = 0;
  bots::turn_request request;
  trace_context trace{};
  std::string tracestate{};
};
/// Unless the results are durable, the run must end without acting further.
struct answer_bot_checkpoint { std::uint64_t host = 0, id = 0; bool is_durable = false; };
/// To the open connections of that person. `origin`: see trace_context.
struct send_bot_progress { permalink to; link origin; std::string text; };
/// For who watches the bot. May hold what its program says.
struct tell_of_bot {
  std::string_view event;  ///< turn_failed, step_failed, dead_letter, outage, never_rests, deadlock, message_deleted
  std::string actor, sentence, trace{};
  std::uint32_t attempt = 0;
};
/// One at a time: another one is earlier, and replaces it. The tick may come before its time.
struct wake_bot_at { steady_ms at{}; };
using bot_order = std::variant<propose_for_bot, start_bot_host, stop_bot_host, check_bot_host, run_bot_turn, fetch_for_bot,
                               tell_of_bot, wake_bot_at, answer_bot_checkpoint, run_bot_step, send_bot_progress>;

} // namespace signet
