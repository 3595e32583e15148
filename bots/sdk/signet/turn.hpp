#pragma once
// TURN: one run of a bot's handler, as data. What goes in decides what comes out: time, randomness and the answers of
// outside calls are inputs too, so the same request gives the same result on any machine, today or from the log in a year.
//
// The node (actors/bots/) makes requests and writes results to the event log: everything in one result and the fact that
// its cause is handled are ONE entry. The program (this SDK, or any program that reads and writes JSON lines, see
// turn_json.hpp) turns one into the other and keeps nothing that matters in memory.
//
// One conversation = one user of one bot. Turns of a conversation run one after another, each with the state that the one
// before has left; turns of different conversations run side by side.

#include "messages/ids.hpp"

#include <array>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace signet::bots {

/// Limits of one turn; a result beyond them counts as a failure of the handler.
inline constexpr std::size_t turn_messages_max = 256;
inline constexpr std::size_t turn_bytes_max = 448 * 1024;       ///< of message bodies together
inline constexpr std::size_t message_bytes_max = 190 * 1024;    ///< of one body: with its header it still fits a message
inline constexpr std::size_t message_type_bytes_max = 128;      ///< of a type, and of a content type
inline constexpr std::size_t turn_timers_max = 256;
inline constexpr std::size_t turn_outside_bytes_max = 64 * 1024;  ///< of names and answers of outside calls
inline constexpr std::size_t state_bytes_max = 64 * 1024;
inline constexpr std::size_t timer_name_bytes_max = 64;
inline constexpr std::size_t timer_payload_bytes_max = 4096;
inline constexpr std::size_t error_bytes_max = 1024;            ///< longer ones are cut
inline constexpr std::size_t trace_bytes_max = 4096;            ///< longer ones are cut
inline constexpr std::size_t turn_audience_max = 10000;         ///< of all messages to many together
inline constexpr std::size_t turn_mail_max = 256;
inline constexpr std::size_t mail_bytes_max = 64 * 1024;
inline constexpr std::size_t key_bytes_max = 250;               ///< of KIND/KEY, and of TABLE/KEY
inline constexpr std::size_t key_text_bytes_max = 128;          ///< of one text in a key
inline constexpr std::size_t row_bytes_max = 64 * 1024;
inline constexpr std::size_t turn_rows_max = 1024;              ///< that are written or erased
inline constexpr std::size_t turn_reads_max = 256;
inline constexpr std::size_t turn_read_bytes_max = 768 * 1024;  ///< see size_of(table_row)
inline constexpr std::size_t journal_bytes_max = 2 * 1024 * 1024;  ///< of one invocation: about 3,000 awaits with short messages
inline constexpr std::size_t turn_waits_max = 100;              ///< calls and sleeps, or requests, that are awaited together
inline constexpr std::size_t group_members_max = 10000;         ///< of c.all, which starts them over several turns
inline constexpr std::size_t resumable_journal_bytes_max = 16 * 1024 * 1024;  ///< see journal_update::resumable

/// From this one on a node knows actors, tables, rules for failures, settings and HTTP.
inline constexpr std::uint32_t contract_of_actors = 2;
/// From this one on a node keeps journals, and pins invocations to their release.
inline constexpr std::uint32_t contract_of_journals = 3;
/// From this one on a node understands invocation_ending, shielded waits and refused signals.
inline constexpr std::uint32_t contract_of_outcomes = 4;
/// The name under which the deadline of a call reaches a program. Its payload names who was called: BOT/KIND/KEY, with an empty BOT for the
/// same one. A program without a journal sets this timer itself, together with the call. Without a call it is a timer like any other.
inline constexpr std::string_view call_timer = "signet:call";

/// Requests that the node answers itself, and the setting that names the directory of files: docs/reference/bot-files.md.
inline constexpr std::string_view file_url = "signet:file/", object_url = "signet:object/", files_setting = "signet:files";
/// The request by which a handler runs a query of an actor: docs/reference/bot-protocol/actors.md.
inline constexpr std::string_view query_url = "signet:query/";

/// The outside call whose answer is turn_request::key_id. If that has two words, steps use the first, and effects and requests the second.
inline constexpr std::string_view key_id_note = "signet:key";

/// Which version of an object a message carries. Number 0: none.
struct version_mark {
  permalink object{};
  std::uint32_t number = 0;
  signet::link link{}, previous{};
  bool operator==(const version_mark&) const = default;
};
/// What a request for an object is answered with: number u32 ‖ link 32 ‖ type ‖ 0x00 ‖ body. Empty: there is none.
std::string object_answer(const version_mark& version, std::string_view type, bytes_view body);

/// What a bot remembers of one user. The node never looks inside; `json` only says how it travels in JSON lines.
struct state_value {
  bool json = false;  ///< data is JSON text; else any bytes
  bytes data;         ///< empty: nothing is remembered
  bool operator==(const state_value&) const = default;
};

/// A message of the user, accepted: signature, author and lane have been checked.
struct message_arrived {
  signet::link link;        ///< names this message
  signet::link thread;      ///< first message of the conversation thread; zero: none named
  signet::link reply_to;    ///< zero: no reply
  inbox_position position{};
  log_index index{};        ///< of its entry
  wall_ms time{};           ///< the author's clock: data only
  std::string type;         ///< "text" is UTF-8 text
  std::string content_type;
  bytes body;
  std::string signed_by_author{};  ///< if the program says signatures(): a Delivery of it in base64url, which anybody can check
  digest file{};                   ///< that it names
  version_mark version{};
  bool operator==(const message_arrived&) const = default;
};
/// A timer of this conversation is due.
struct timer_fired {
  std::string name;
  wall_ms due{};
  bytes payload;
  bool operator==(const timer_fired&) const = default;
};
/// The user's first connection has come, or the last one has gone. Told to programs that declare it.
struct presence_changed {
  bool online = false;
  bool operator==(const presence_changed&) const = default;
};
/// The cluster has signed that it has accepted a message: one that this conversation wanted sealed.
struct message_sealed {
  signet::link message;
  std::string seal;  ///< JSON text (docs/protocol.md, Seals): whoever has it can check it, offline, and needs to ask nobody
  bool operator==(const message_sealed&) const = default;
};
using text_map = std::map<std::string, std::string, std::less<>>;
enum class mail_kind : std::uint8_t { tell, call, answer, refusal };
/// Who has sent the tell or call that a handler receives as a signal.
struct signal_source {
  std::string bot{}, actor{};  ///< as in actor_mail. Without an actor, the mail is no signal
  std::uint64_t call = 0;      ///< 0: it is a tell
  bool operator==(const signal_source&) const = default;
};
/// From one actor to another. `bot` and `actor` name the other one.
struct actor_mail {
  mail_kind kind = mail_kind::tell;
  std::string bot{};       ///< empty: the same
  std::string actor{};     ///< KIND/KEY; the conversation with a person is user/PERMALINK
  std::uint64_t call = 0;  ///< number of the turn that has called
  wall_ms deadline{};      ///< of a call
  permalink about{};       ///< the person for whom it is sent; zero: nobody
  std::string type{};      ///< "text", or that of an object in JSON; empty: erased with its person
  bytes body{};
  std::string id{};        ///< of mail that has come: names it for ever
  bool personal = true;    ///< false: erasing `about` removes the person and leaves the content
  wall_ms due{};           ///< of a tell that is sent: it is not handled before this time
  bool cancels = false;    ///< of a refusal: it cancels work of the receiver. `call` names one call; 0: all
  signet::link reply_to{}; ///< the message of `about` that has caused the work
  text_map headers{};      ///< of a request that has come through a hook; names in lower case
  signal_source from{};
  bool answers() const { return kind >= mail_kind::answer; }
  bool operator==(const actor_mail&) const = default;
};
using turn_cause = std::variant<message_arrived, timer_fired, presence_changed, message_sealed, actor_mail>;

struct table_row {
  std::string key;    ///< TABLE/KEY
  permalink about;    ///< it is erased with this person; zero: nobody
  state_value value;  ///< empty: there is no such row
  bool operator==(const table_row&) const = default;
};
inline std::size_t size_of(const table_row& row) { return 96 + row.key.size() + row.value.data.size(); }
/// All rows that an actor has in [from, before), as they stood when the turn began.
struct row_range {
  std::string from, before;
  std::vector<table_row> rows{};
};
struct rows_wanted {
  std::string from, before;
  std::uint32_t max = 1;
  bool operator==(const rows_wanted&) const = default;
};

struct http_request {
  std::string url;
  std::string method = "GET";
  text_map headers{};
  std::string body{};
  std::uint32_t timeout_ms = 10'000;  ///< at most 120'000
  bool operator==(const http_request&) const = default;
};
struct http_response {
  int status = 200;
  std::string body{};
  text_map headers{};  ///< names in lower case
};
/// As the answer of an outside call: a line with the status, one for each header, an empty one, the body.
std::string to_answer(const http_response& response);
http_response read_http_answer(std::string_view answer);
struct http_wanted {
  std::string name, key;  ///< of the outside call; its idempotency key
  http_request request;
  bool compare = false;   ///< the next run is to get it in `sent`. Only if the request has `checkpoints`
  bool operator==(const http_wanted&) const = default;
};

/// What is to become of a turn that fails. What is not said follows the manifest.
struct failure_rule {
  std::string outage{};        ///< the outside call that has failed; empty: the handler has
  std::uint64_t retry_ms = 0;  ///< an outage is tried for about so long; 0: it counts as any failure
  std::optional<std::uint32_t> attempts{};
  std::optional<bool> pause{};
  bool is_outage() const { return !outage.empty() && retry_ms > 0; }
  bool operator==(const failure_rule&) const = default;
};

/// Something done outside of Signet, and what it answered. Durable with the turn, or with the failed attempt in which it
/// was made: the next attempt finds it here and does not call again.
struct outside_call {
  std::string name;    ///< unique within the turn
  std::string answer;  ///< any bytes
  bool operator==(const outside_call&) const = default;
};

/// A turn in which a handler came to wait. The node keeps it until the invocation ends.
struct journal_step {
  std::string request;            ///< of that turn, as turn_json.hpp writes it: with all outside calls, and with ranges that have no rows
  std::string awaits;             ///< as in journal_update
  std::string fingerprint;
  bool has_state = false;         ///< false: `request` was recorded without it
  bool lacks_rows = false;        ///< some were erased with a person
  std::vector<table_row> rows{};  ///< of all ranges, rising
};
/// A function of c.run that the node is to start once the turn is durable.
struct step_wanted {
  std::uint32_t index = 0;  ///< among the members of its wait
  std::uint64_t timeout_ms = 600'000;  ///< of one attempt
  std::uint32_t attempts = 0;          ///< 0: any number
  std::uint64_t retry_ms = 0;          ///< from the first failure. 0: 12 hours, or any time if `attempts` is set
  std::string name{};                  ///< for the operator
  bool operator==(const step_wanted&) const = default;
};
/// What becomes of the suspended invocation. A turn that is given a journal must say it.
struct journal_update {
  enum class kind : std::uint8_t { keep, end, suspend };
  kind what = kind::keep;
  std::string awaits{};       ///< suspend: BOT/KIND/KEY of the call that this turn makes, or else the type of a message
  std::string fingerprint{};  ///< suspend: of what the handler has asked for. Only the program reads it
  bool keeps_state = false;   ///< suspend: a replay needs the state of this request
  wall_ms deadline{};         ///< suspend: the handler is resumed then at the latest. 0: at the deadline of its one call, or never
  bool blocks = false;        ///< suspend: it waits for a group of calls and sleeps, and handles nothing else
  bool continues = false;     ///< suspend: it is the same group as in the step before
  std::vector<std::string> callees{};  ///< suspend: BOT/KIND/KEY of the calls without which the group cannot end
  bool resumable = false;              ///< suspend: the program understands turn_request::cache. The next three need it
  std::vector<step_wanted> steps{};    ///< suspend: members of the group that start now
  std::vector<std::string> signals{};  ///< suspend: the types of mail that resume it
  std::vector<std::string> senders{};  ///< suspend: the other bots whose mail may be a signal
  bool shielded = false;               ///< suspend: it may belong to a compensation, so a cancellation waits for a later one
  bool operator==(const journal_update&) const = default;
};
/// The handler has ended by a refusal or a failed wait, or has refused a signal. All of its result counts.
struct invocation_ending {
  enum class kind : std::uint8_t { refused, cancelled, failed };
  kind what = kind::refused;
  /// For the operator, if a failed wait has left the handler. No message content belongs here.
  std::string uncaught{};
  bool is_heard = false;       ///< the result tells somebody who can act on it. Otherwise it leaves a dead letter
  bool is_repeatable = false;  ///< the turn has done nothing but pass the failure on, so it can be tried again
  bool operator==(const invocation_ending&) const = default;
};
/// Lets a program keep a suspended handler in memory, so that it need not replay its journal each time.
struct handler_cache_order {
  std::uint64_t key = 0;              ///< under which it is kept
  std::uint32_t from = 0;             ///< the number of turns that it has already seen, which the request's journal omits
  std::vector<std::uint64_t> drop{};  ///< the keys of handlers that are no longer needed
};

struct turn_request {
  std::uint64_t id = 0;       ///< names this request on its way; means nothing else
  permalink bot, user;
  std::uint64_t number = 0;   ///< of the turn in its conversation: 1, 2, 3…
  std::uint32_t attempt = 1;  ///< 2 and more: it failed before
  wall_ms now{};
  std::array<std::uint8_t, 32> seed{};  ///< the turn's randomness, all of it; unpredictable to users
  state_value state;
  std::vector<outside_call> outside;    ///< made by former attempts
  turn_cause cause;
  std::uint32_t contract = 1;           ///< what the node knows
  std::string actor{};                  ///< KIND/KEY, and `user` is no person; empty: the conversation with `user`
  std::vector<row_range> rows{};        ///< what the turn has asked for so far
  text_map config{};
  std::optional<std::string> given_up{};  ///< the last attempt has failed with this: the program may say a last word
  std::vector<journal_step> journal{};    ///< of the invocation that this turn resumes
  bool begun = false;                     ///< the log has recorded that this turn may act outside
  bool moved = false;                     ///< another release has made the journal or the outside calls
  std::string timer_id{};                 ///< names a timer by the turn that has set it; may be empty
  std::string query{};                    ///< not empty: this is no turn, and the read-only handler of this name runs
  bool checkpoints = false;               ///< the node can make the result of each effect durable while the turn runs
  std::vector<http_wanted> sent{};        ///< the requests that the node has made since the previous run
  std::optional<handler_cache_order> cache{};
  std::optional<std::uint32_t> step{};    ///< this is no turn: it runs this member of the wait in which `journal` ends
  bool stop = false;                      ///< this is no turn and has no result: the step with this id is to stop
  /// With `step`: the turn that its outcome causes, which the program may run at once. See continuation_of().
  std::shared_ptr<const turn_request> then{};
  /// Replaces the cause in idempotency keys, if the program records it in `outside` as key_id_note.
  std::string key_id{};
  /// The result is discarded, and is to have `operations`. With `step`, only the journal is replayed.
  bool check = false;
  /// An operator retries a turn whose ending was repeatable. The failed steps of its wait start again.
  bool again = false;
  /// With `step`: the W3C headers that continue the trace of its invocation.
  text_map trace{};
};

/// A message that the bot wants to send. Number, signature and place in the lane are the node's business.
struct outgoing {
  permalink to;
  std::string type = "text";
  std::string content_type;
  bytes body;
  signet::link thread;
  signet::link reply_to;
  std::vector<permalink> audience{};  ///< rising; then `to` is to_many
  digest file{};                      ///< that came to the bot, or that it has made
  version_mark version{};
  bool operator==(const outgoing&) const = default;
};
/// When a recurring timer is due: at an interval, or by a cron rule in a time zone.
struct recurrence {
  std::uint64_t every_ms = 0;
  std::string cron{}, zone{};
  bool operator==(const recurrence&) const = default;
};
/// Sets the timer of that name of this conversation, in place of one that stands; without `due` takes it away.
struct timer_change {
  std::string name;            ///< 1 to 64 bytes
  std::optional<wall_ms> due;
  bytes payload;
  std::optional<recurrence> repeat{};  ///< in place of `due`: the node computes the times
  bool operator==(const timer_change&) const = default;
};

/// For turn_request::check: all steps of one name in the journal, or the effect with which the turn asks to `begin`.
struct checked_operation {
  std::string name;
  std::string key{};                   ///< of an effect
  std::uint32_t count = 1;             ///< of steps
  text_map inputs{};                   ///< for each variable that the steps capture, a hash of all its values in order
  std::vector<std::string> varying{};  ///< those of `inputs` in which the steps differ
  bool is_identified = false;          ///< the steps differ in nothing else
  bool operator==(const checked_operation&) const = default;
};

struct turn_result {
  std::uint64_t id = 0;  ///< of the request
  /// Why the handler failed; then nothing else counts but `outside` and `trace`. One line, for the operator: no message
  /// content belongs here.
  std::optional<std::string> error;
  std::string trace;                   ///< more lines of the same, at most 4 KiB; kept with a dead letter
  std::optional<state_value> state;    ///< nothing: unchanged
  std::vector<outgoing> messages;      ///< in order
  std::vector<timer_change> timers;    ///< in order
  /// Messages to be sealed, each once: 0 is the one that came, 1 the first of `messages`…
  std::vector<std::uint32_t> seals;
  std::vector<outside_call> outside;   ///< all of this turn, those of the request included
  std::vector<actor_mail> mail{};      ///< in order
  std::vector<table_row> rows{};       ///< that have changed
  /// With one of these the turn is not over: it runs again, with what it lacks. Nothing else counts but `outside` and `rule`.
  std::optional<rows_wanted> read{};
  std::optional<http_wanted> http{};
  failure_rule rule{};
  std::optional<journal_update> journal{};
  bool begin = false;  ///< as `read`: the handler is about to act outside, and the request was not `begun` or lacks a result of `outside`
  std::vector<http_wanted> more_http{};  ///< are sent together with `http`
  bool http_first = false;               ///< the first response is enough
  bool needs_journal = false;            ///< the program lacks the cached handler; nothing else counts
  /// Of a step: the program now runs turn_request::then, at that turn's time plus this. Its result follows.
  std::optional<std::uint64_t> continued_ms{};
  std::optional<std::vector<checked_operation>> operations{};  ///< see turn_request::check
  std::optional<invocation_ending> ending{};
  bool operator==(const turn_result&) const = default;
};
/// Which of the limits above a result breaks, as a sentence for the author of the program. Nothing: none.
std::optional<std::string> find_excess(const turn_result& result);

/// What a program says of itself; the node keeps it with the deployed program.
struct program_manifest {
  std::string name;                    ///< 1 to 64 of a-z 0-9 - _
  std::string version;                 ///< for people
  bool wants_presence = false;
  std::uint32_t parallel = 1;          ///< turns of different conversations that it can run at once, 1 to 64
  std::uint32_t attempts_max = 5;      ///< then the cause is set aside as a dead letter; 1 to 100
  bool pause_on_dead_letter = true;    ///< that conversation waits for the operator; false: it goes on with the next cause
  std::uint32_t turn_timeout_ms = 10'000;  ///< 10 to 600'000
  std::uint32_t memory_mib = 256;      ///< writable memory of the process, 16 to 16'384
  bool network = false;                ///< asks for sockets; the operator must grant it
  std::vector<std::string> actors{};   ///< its kinds
  bool last_word = false;              ///< it is asked once more when a cause is given up
  bool wants_signatures = false;
  std::vector<std::string> queries{};  ///< NAME or KIND/NAME
  std::vector<std::string> open_to_clients{};  ///< KIND/TYPE or KIND/QUERY that every client may use
  /// KIND/TYPE or KIND/QUERY, and the names of the clients that may use it. Nodes before feature level 5 refuse them.
  std::map<std::string, std::vector<std::string>> open_to_named_clients{};
  std::map<std::string, std::uint32_t> state_versions{};  ///< of the kinds whose JSON states have one above 1
  std::uint32_t state_version_of(const std::string& kind) const {
    return state_versions.contains(kind) ? state_versions.at(kind) : 1;
  }
  bool operator==(const program_manifest&) const = default;
};

} // namespace signet::bots
