#pragma once
// The rows in which the node keeps journals and the origins of timers, and the paths from which idempotency keys
// follow.
//
//   PREFIX                 who has started this invocation by mail. It is about nobody, so a caller can be refused
//                          after an erasure. From feature level 5 on, a tell has this row only once it is cancelled
//   PREFIX STEP m PART     the step, in parts that fit a row. A signal from another person has parts of its own
//   PREFIX STEP r NUMBER   a row that the step has read. It is erased with the person whom that row is about
//   PREFIX STEP w          the delay of its wait, from feature level 4 on
//   PREFIX v               see interrupted_wait.hpp
//   PREFIX x STEP          how many answers to its question have acted outside without being accepted, from level 5 on
//
// A path names a turn by what has led to it: the link of a message, then each call, tell, timer and answer. It holds no
// log index, so a turn that a restore repeats has the same path.

#include "actors/bots/records/journal_codec.hpp"
#include "messages/entries/entries.hpp"
#include "storage/tables/invocation_tables.hpp"
#include "storage/tables/row_reader.hpp"

#include <functional>

namespace signet {

/// Visits the rows of one conversation from a key on, until `visit` returns false.
using row_scan = std::function<void(const std::string& from, const std::function<bool(bot_row_change)>& visit)>;

/// The tell or call that has started an invocation, without its content.
struct invocation_origin {
  bots::actor_mail mail;
  mail_place place{};
  bool was_cancelled = false;
  bool was_answered = false; ///< of a call, from feature level 5 on
};

struct journal {
  std::vector<bots::journal_step> steps{}; ///< empty: a step was deleted
  std::string path{};                      ///< of the last step
  std::uint64_t last_number = 0;           ///< of the turn that began its wait
  permalink about{};                       ///< the person with whom it is erased
  std::optional<invocation_origin> origin{};
  std::size_t size_bytes = 0;
  std::uint64_t delay_ms = 0;             ///< of the last step
  std::size_t skipped = 0;                ///< steps that precede `steps` and were not read
  std::size_t wait = 0;                   ///< its length when the last wait began
  journal_form form = journal_form::text; ///< of the last step
  std::size_t length() const { return skipped + steps.size(); }
};
/// Reads the steps from `first` up to `invocation.steps`. The origin and the totals need all of them.
journal load_journal(const journal_owner& owner, const storage::invocation_row& invocation, const row_scan& rows,
                     std::size_t first = 0);
/// That of a call is always stored in this way.
std::optional<invocation_origin> find_stored_origin(std::uint64_t invocation, const row_scan& rows);
/// Whether any row of it is left.
bool has_journal(std::uint64_t invocation, const row_scan& rows);
bool has_journal_entry(std::uint64_t invocation, std::size_t position, const row_scan& rows);
// These return nothing if the entry was erased.
std::optional<journal_entry> find_journal_entry(std::uint64_t invocation, std::size_t position, const row_scan& rows);
/// The one that this turn adds.
std::optional<journal_entry> journal_entry_in(const bot_turn& turn, std::uint64_t invocation);

struct step_place {
  std::uint64_t invocation = 0;
  std::size_t step = 0;
  journal_form form = journal_form::binary;
  permalink about;
  std::uint64_t delay_ms = 0;
  permalink signal_about{}; ///< the person of the mail in this step, if that is not `about`
};
void add_step_rows(journal_entry entry, std::span<const bots::table_row> read, const step_place& place,
                   std::vector<bot_row_change>& into);
bot_row_change origin_row(std::uint64_t invocation, const invocation_origin& origin, journal_form form);
/// A program computes deadlines from the time of its turn, which checkpoints keep fixed through slow effects and
/// retries. The node adds the time that has passed since, and hides this delay from the program.
bot_row_change delay_row(const std::string& prefix, const permalink& about, std::uint64_t delay_ms);
bool is_delay_key(std::string_view key);
std::uint64_t find_delay(const bot_turn& turn);
/// Of the question at which this invocation waits.
std::string spent_answers_key(const storage::invocation_row& asking);
/// The value of one row of the node.
std::optional<bytes> find_row(const std::string& key, const row_scan& rows);
void append_place(bytes& to, const mail_place& place);
mail_place read_place(storage::reader& in);
void append_trace(bytes& to, const trace_context& trace);
trace_context read_trace(storage::reader& in);

struct timer_origin {
  wall_ms set_at{};
  std::string id;
  std::optional<bots::recurrence> repeat{};
  bool is_next_run = false; ///< the node has set the timer, because the run before it had ended
  trace_context trace{};    ///< that a timer without `repeat` continues, from feature level 4 on
  /// Of a timer with an interval, from feature level 5 on: the intervals since its first run, including skipped ones.
  std::optional<std::uint64_t> period{};
};
bytes encode_origin(const timer_origin& origin);
/// The row of a delayed tell continues behind these fields.
timer_origin read_origin(storage::reader& in);
bot_row_change timer_origin_row(const bot_timer& timer, const timer_origin& origin);
std::optional<timer_origin> find_timer_origin(const timer_name& name, wall_ms due, const row_scan& rows);

/// See bots::turn_request. A run of a recurring timer is named by its period or its time, so a restore that loses runs
/// reuses no id.
std::string find_timer_id(const timer_name& name, wall_ms due, const row_scan& rows);

/// `timer_id`: see bots::turn_request.
std::string path_of(const permalink& bot, const bot_turn& turn, const bots::turn_cause& cause,
                    std::string_view timer_id);
/// The id of what a turn with this path brings about. 32 hexadecimal digits.
std::string extend_path(std::string_view path, std::string_view what);
/// Gives the answer or deadline that resumes a journal its id, which does not depend on what the callee has done.
/// A deadline gets the time that the program has asked for.
void name_resumption(const journal& of, bots::turn_cause& cause, std::string& timer_id);

} // namespace signet
