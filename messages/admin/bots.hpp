#pragma once
// POST /bots: deployment and operation of bots. A query is answered from the store of the node that is asked, and a
// command when its log entry is applied.

#include "messages/admin/bot_runner.hpp"
#include "messages/admin/endpoint.hpp"
#include "messages/admin/invocations.hpp"

namespace signet::admin::bots {

// ---- Requests

struct bot_request {
  std::string bot{};
  SIGNET_JSON_FIELDS(bot)
};

struct tail_request {
  std::string bot{};
  std::uint64_t after{};
  SIGNET_JSON_FIELDS(bot, after)
};

/// With `table`, the answer has the rows of that table that follow the key `after`.
struct conversation_request {
  std::string bot{}, user{}, table{}, after{};
  SIGNET_JSON_FIELDS(bot, user, table, after)
};

struct dead_letters_request {
  std::string bot{};
  std::uint64_t from{};
  SIGNET_JSON_FIELDS(bot, from)
};

struct program_request {
  std::string bot{};
  std::uint32_t part{};
  SIGNET_JSON_FIELDS(bot, part)
};

struct actors_request {
  std::string bot{}, kind{}, after{};
  SIGNET_JSON_FIELDS(bot, kind, after)
};

struct configure_request {
  std::string bot{};
  std::map<std::string, std::string> set{}, secrets{};
  std::vector<std::string> unset{}, hosts{}, addresses{};
  std::vector<std::string> clients{}; ///< as NAME=PERMALINK
  SIGNET_JSON_FIELDS(bot, set, secrets, unset, hosts, addresses, clients)
};

struct control_request {
  std::string bot{}, user{};
  std::uint64_t letter{};
  bool force = false; ///< a retry is not checked, and a cancellation also interrupts a compensation
  SIGNET_JSON_FIELDS(bot, user, letter, force)
};

/// `invocation` is the id that the route /invocations has shown.
struct kill_request {
  std::string bot{}, user{};
  std::uint64_t invocation{};
  SIGNET_JSON_FIELDS(bot, user, invocation)
};

/// Moves invocations to the release `index`; 0 is the one that runs. Without `user` or `from`, it moves all of them.
struct move_request {
  std::string bot{}, user{};
  std::uint64_t index{}, from{};
  bool force = false;  ///< without a check of the release
  std::string after{}; ///< of the previous answer
  SIGNET_JSON_FIELDS(bot, user, index, from, force, after)
};

/// `actor` is KIND/KEY, or user/PERMALINK for a conversation.
struct query_request {
  std::string bot{}, actor{}, name{}, text{};
  SIGNET_JSON_FIELDS(bot, actor, name, text)
};

struct store_request {
  std::string program{};
  std::uint64_t size{};
  std::uint32_t part{};
  std::string data{}; ///< base64url
  SIGNET_JSON_FIELDS(program, size, part, data)
};

/// Without `signer`, the node signs for the operators of the cluster, and `step` is optional. `step` is one more than
/// in the bot's description; the error version_conflict means that this node had not applied the newest step yet, or
/// that another request came first.
struct owner_signature {
  std::uint64_t step{};
  std::string signer{}, signature{};
  SIGNET_JSON_FIELDS(step, signer, signature)
};

struct deploy_request {
  std::string bot{}, program{}, manifest{};
  bool allow_network{};
  field_group<owner_signature> owner{};
  SIGNET_JSON_FIELDS(bot, program, manifest, allow_network, owner)
};

struct release_request {
  std::string bot{};
  std::uint64_t index{}; ///< 0 is the release before the one that runs
  field_group<owner_signature> owner{};
  SIGNET_JSON_FIELDS(bot, index, owner)
};

// ---- Answers

struct applied {
  std::uint64_t index{}, epoch{};
  std::optional<std::string> bot{};       ///< after a deployment
  std::optional<std::uint64_t> release{}; ///< after a deployment or rollback
  /// Kinds of actors that this release lacks, although pinned invocations or pending work may need them.
  omitted_if_empty<std::string> missing_kinds{};
  std::optional<bool> checked{}; ///< the release has loaded on the node; nodes up to 0.4.0 do not test that
  SIGNET_JSON_FIELDS(index, epoch, bot, release, missing_kinds, checked)
};

struct deployment {
  nullable<std::string> program{}, signer{};
  raw_json manifest{};
  SIGNET_JSON_FIELDS(program, signer, manifest)
};

struct description {
  std::string name{}, bot{};
  nullable<std::string> owner{};
  bool paused{};
  std::uint64_t release{}, before{}, step{}, epoch{}, turns{}, failures{}, dead_letters{}, letters_dropped{};
  std::uint64_t failed_invocations{};
  field_group<deployment> deployed{};
  std::optional<runner_status> here{};
  SIGNET_JSON_FIELDS(name, bot, owner, paused, release, before, step, epoch, turns, failures, dead_letters,
                     letters_dropped, failed_invocations, deployed, here)
};

struct release_entry {
  std::uint64_t release{}, time_ms{};
  bool runs{}, rolled_back{};
  field_group<deployment> deployed{};
  std::uint64_t pinned{};
  std::vector<std::string> pinned_actors{}; ///< the first ones
  SIGNET_JSON_FIELDS(release, time_ms, runs, rolled_back, deployed, pinned, pinned_actors)
};

struct log_lines {
  std::vector<bot_log_line> lines{};
  bool runs_here{};
  bool covers_cluster{}; ///< this node leads, or the leader copies its lines here
  SIGNET_JSON_FIELDS(lines, runs_here, covers_cluster)
};

struct program_chunk {
  std::string data{}; ///< base64url; empty after the last part
  SIGNET_JSON_FIELDS(data)
};

/// The form of a state that is not JSON. Only the bot's program can decode it.
struct binary_state {
  std::optional<std::string> base64url{};

  template <class Visitor>
  void visit_json_fields(Visitor& visit) {
    visit("$bytes", base64url);
  }
};

/// The node's own timers are named signet:call (a wait), signet:ask, signet:cancel and signet:tell.
struct timer {
  std::string name{};
  std::uint64_t due_ms{};
  std::optional<std::string> repeats{}; ///< the rule of a recurring timer
  std::optional<std::string> from{};    ///< the sender of a delayed tell
  SIGNET_JSON_FIELDS(name, due_ms, repeats, from)
};

struct table_row {
  std::string key{};
  nullable<std::string> about{};
  raw_json state{};
  SIGNET_JSON_FIELDS(key, about, state)
};

struct open_invocation {
  std::uint64_t steps{};
  nullable<std::uint64_t> pinned_to{};
  std::optional<std::string> waits_for{};
  omitted_if_empty<std::string> callees{}; ///< the actors whose answers it waits for
  omitted_if_empty<std::string> signals{}; ///< the types of mail that it waits for
  SIGNET_JSON_FIELDS(steps, pinned_to, waits_for, callees, signals)
};

struct conversation_state {
  std::string user{}, status{};
  std::uint64_t turn{}, attempts{}, waiting{};
  raw_json state{};
  std::optional<raw_json> shown{}; ///< a binary state, decoded by a program that runs within the node
  std::vector<timer> timers{};
  std::optional<std::uint64_t> letter{};
  std::optional<std::string> actor{}, calls{};
  omitted_if_empty<std::string> tables{};
  std::optional<std::vector<table_row>> rows{};
  std::optional<open_invocation> invocation{};
  std::optional<std::string> node{};           ///< on which its turns run; a node without peers does not say
  std::optional<invocations::entry> current{}; ///< absent while the actor is idle
  omitted_if_empty<std::string> truncated{};   ///< which of timers, tables, rows and waiting are incomplete
  SIGNET_JSON_FIELDS(user, status, turn, attempts, waiting, state, shown, timers, letter, actor, calls, tables, rows,
                     invocation, node, current, truncated)
};

/// It has the fields of one kind of cause.
struct turn_cause {
  std::optional<std::uint64_t> message{};
  std::optional<std::string> timer{};
  std::optional<std::uint64_t> due_ms{};
  std::optional<std::string> presence{};
  std::optional<std::uint64_t> sealed{}, leaf{};
  std::optional<std::uint64_t> mail{}, item{};
  SIGNET_JSON_FIELDS(message, timer, due_ms, presence, sealed, leaf, mail, item)
};

struct dead_letter {
  std::uint64_t letter{};
  std::string user{}, actor{};
  std::uint64_t time_ms{}, attempts{};
  turn_cause cause{};
  std::string error{}, trace{};
  std::uint64_t steps{};
  std::vector<std::string> awaited{}; ///< by the last steps of its journal
  field_group<invocations::letter_choices> choices{};
  std::string cause_text{}; ///< empty for a report
  SIGNET_JSON_FIELDS(letter, user, actor, time_ms, attempts, cause, error, trace, steps, awaited, choices, cause_text)
};

struct actor_entry {
  std::string actor{}, status{};
  std::uint64_t turn{}, waiting{};
  std::optional<std::string> node{}; ///< as in conversation_state
  std::string state{};               ///< of its invocation, or idle
  SIGNET_JSON_FIELDS(actor, status, turn, waiting, node, state)
};

struct actor_page {
  std::vector<actor_entry> actors{};
  nullable<std::string> after{}; ///< for the next request; null on the last page
  SIGNET_JSON_FIELDS(actors, after)
};

/// Secrets are not included.
struct configuration {
  std::map<std::string, std::string> settings{};
  std::vector<std::string> hosts{}, addresses{};
  std::vector<std::string> clients{}; ///< as NAME=PERMALINK
  SIGNET_JSON_FIELDS(settings, hosts, addresses, clients)
};

/// What a removal would delete.
struct stored_counts {
  std::uint64_t messages{}, mail{}, timers{}, invocations{}, dead_letters{}, states{}, rows{}, settings{}, releases{};
  SIGNET_JSON_FIELDS(messages, mail, timers, invocations, dead_letters, states, rows, settings, releases)
};

/// Follows the reason why a move or a retry is refused.
inline constexpr std::string_view advice_for_mismatch =
    "deploy a release that matches; or check that no operation would be repeated or skipped, and add --force";

struct refused_move {
  std::string actor{}, reason{};
  SIGNET_JSON_FIELDS(actor, reason)
};

struct moved_invocations {
  std::uint64_t moved{}, release{};
  std::vector<refused_move> refused{};
  std::optional<std::string> after{}; ///< for the next request, if there are more invocations to check
  SIGNET_JSON_FIELDS(moved, release, refused, after)
};

/// It has the reply and its type, or the sentence with which the handler has refused, or why the handler has failed.
struct query_answer {
  std::optional<std::string> type{}, text{}, refusal{}, failure{};
  SIGNET_JSON_FIELDS(type, text, refusal, failure)
};

// ---- Endpoints

inline constexpr std::string_view path = "/bots";
inline constexpr endpoint<empty_object, std::vector<description>> list{path, "list"};
inline constexpr endpoint<bot_request, description> show{path, "show"};
inline constexpr endpoint<bot_request, std::vector<release_entry>> releases{path, "releases"};
inline constexpr endpoint<tail_request, log_lines> tail{path, "tail"};
inline constexpr endpoint<conversation_request, conversation_state> conversation{path, "conversation"};
/// At most 100 in one answer.
inline constexpr endpoint<dead_letters_request, std::vector<dead_letter>> dead_letters{path, "dead-letters"};
/// A part of the program that runs.
inline constexpr endpoint<program_request, program_chunk> program{path, "program"};
inline constexpr endpoint<actors_request, actor_page> actors{path, "actors"};
inline constexpr endpoint<bot_request, configuration> settings{path, "settings"};
inline constexpr endpoint<bot_request, stored_counts> holdings{path, "holdings"};
/// Runs a read-only handler of the bot on this node.
inline constexpr endpoint<query_request, query_answer> query{path, "query"};

/// Uploads a chunk of a program to this node. It enters the log with a `deploy` at the same node.
inline constexpr endpoint<store_request, applied> store{path, "store"};
/// `deploy`, `release` and `move` first load the release on this node. unavailable: it does not load, and nothing has
/// changed. behind: the node is not finished, and continues if the request is repeated.
inline constexpr endpoint<deploy_request, applied> deploy{path, "deploy"};
inline constexpr endpoint<release_request, applied> release{path, "release"};
inline constexpr endpoint<move_request, moved_invocations> move{path, "move"};

inline constexpr endpoint<configure_request, applied> configure{path, "configure"};
/// The invocation becomes a dead letter when its actor runs next. not_found: it has ended.
inline constexpr endpoint<kill_request, applied> kill{path, "kill"};
/// Deletes a part of the bot. Repeat it until the error is not_found.
inline constexpr endpoint<bot_request, applied> remove{path, "remove"};

using control_endpoint = endpoint<control_request, applied>;
/// Without `user`, these apply to the whole bot.
inline constexpr control_endpoint pause{path, "pause"}, resume{path, "resume"};
/// These need `letter`. A retry on other code first replays it. version_conflict: it is not shown to match. behind:
/// repeat the request.
inline constexpr control_endpoint retry{path, "retry"}, drop{path, "drop"};
/// Requests the cancellation of the invocation that is suspended in the conversation or actor `user`. With
/// `letter` instead, it resumes the invocation of that dead letter with a cancellation.
inline constexpr control_endpoint cancel{path, "cancel"};
/// Makes `user` the owner; without it, the operators of the cluster.
inline constexpr control_endpoint hand_over{path, "hand-over"};

} // namespace signet::admin::bots
