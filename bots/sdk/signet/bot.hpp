#pragma once
// BOT: what a developer of a bot writes against. The shortest one, whole:
//
//   #include <signet/bot.hpp>
//   SIGNET_BOT(echo) { on_text([](auto& c) { c.reply(c.text()); }); }
//
// A bot talks with many users; each has a conversation of its own. Something happens in a conversation (a message, a timer),
// the handler for it runs once, and everything it did through `c` becomes ONE entry of the event log: state, messages,
// timers, and the fact that the cause is handled. If it throws, nothing of that has happened, and it runs again later.
// So a handler keeps nothing in memory and asks nobody but `c`: not the clock, not std::random_device, no service directly.
// Only in a dialogue do the clock and std::random_device give values of the turn.
//
// Threads: turns of one user run one after another. Turns of different users run side by side if the bot says parallel(n)
// with n > 1; then what handlers capture, and globals, are shared, and may only be read. What `c` gives is the turn's own.

#include "signet/context.hpp"

namespace signet::bots {

/// void(context&), or dialogue(context&).
class handler : public std::function<void(context&)> {
public:
  handler() = default;
  template <class Handle>
    requires(!std::is_same_v<Handle, handler>)
  handler(Handle handle) : function{to_function(std::move(handle))}, returns_dialogue_{std::is_same_v<std::invoke_result_t<const Handle&, context&>, dialogue>} {}

private:
  friend struct handler_access;
  bool returns_dialogue_ = false;

  template <class Handle>
  static std::function<void(context&)> to_function(Handle handle) {
    if constexpr (std::is_same_v<std::invoke_result_t<const Handle&, context&>, dialogue>)
      return [handle = std::move(handle)](context& c) { c.start(handle(c)); };
    else if constexpr (std::is_void_v<std::invoke_result_t<const Handle&, context&>>)
      return handle;
    else
      return [handle = std::move(handle)](context& c) mutable {
        static_cast<void>(handle(c));
        c.check_returned_value();
      };
  }
};

/// Whether a conversation waits for the operator after a dead letter, or goes on with what comes next.
enum class after_dead_letter : std::uint8_t { pause, skip };

/// on(signet::bots::query_name{"status"}, handler) declares a query of conversations.
struct query_name {
  std::string_view text;
};

class kind_of_actors;

/// What SIGNET_BOT(name) { … } declares; the block calls these. A second handler for the same thing throws std::logic_error.
class program {
public:
  using handler = bots::handler;
  program(const program&) = delete;
  virtual ~program();

  const program_manifest& manifest() const;
  struct parts;
  const parts& inside() const { return *parts_; }

protected:
  /// Names that a block may use without a word before them.
  using context = bots::context;
  using dialogue = bots::dialogue;
  using error = bots::error;
  using call_failed = bots::call_failed;
  using input_refused = bots::input_refused;
  using typed_key = bots::typed_key;
  static constexpr auto pause = after_dead_letter::pause;
  static constexpr auto skip = after_dead_letter::skip;

  explicit program(std::string_view name);

  // What happens.
  void on_text(handler handle);
  /// A message whose type is T's short name: handle(c, object), with a T::Reader. What cannot be read as a T is refused with a
  /// sentence to the user.
  template <class T, class Handle>
  void on(Handle handle) {
    on_object(type_of<T>(), [handle = std::move(handle)](context& c) { return handle(c, c.object<T>()); });
  }
  /// Every message that none of the others takes. Without it they are refused.
  void on_message(handler handle);
  void on_timer(std::string_view name, handler handle);
  /// Every timer without a handler of its own: for names made while running; c.timer().name tells which.
  void on_timer(handler handle);
  /// A message that c.seal() was asked for is sealed.
  void on_sealed(handler handle);
  /// The user's first connection has come, the last one has gone.
  void on_online(handler handle);
  void on_offline(handler handle);
  /// A read-only handler, which writes no log entry and does not wait behind a suspended one. It may read state, tables and
  /// settings, and must reply or refuse once; anything else is an error. `name` has 1 to 64 of a-z 0-9 - _.
  /// It is not named on_query here, because that would hide a function of that name in existing SIGNET_BOT blocks.
  void on(query_name name, handler handle);

  /// Each key of a kind is an actor, with a mailbox, state, tables, timers and dead letters of its own. 1 to 64 of a-z 0-9 - _.
  kind_of_actors& actor_kind(std::string_view name);

  // How it runs.
  void version(std::string_view text);      ///< for people
  void parallel(std::uint32_t turns);       ///< of different users at once: 1 to 64, usually 1
  void attempts(std::uint32_t max);         ///< then the cause is set aside as a dead letter: 1 to 100, usually 5
  void on_dead_letter(after_dead_letter then);  ///< usually pause
  void on_dead_letter(handler handle);      ///< a last word: its messages, tells and timers count, state and rows do not
  /// An outside call that fails is tried for about so long: 12 h, unless attempts() alone is said.
  void retry_for(milliseconds outage);
  void timeout(milliseconds of_a_turn);     ///< 10 ms to 10 min, usually 10 s; then the process is ended, and that is a failure
  void memory_mib(std::uint32_t max);       ///< 16 to 16384, usually 256
  void signatures();                        ///< for passing on c.message().signed_by_author
  void network();                           ///< asks for sockets; the operator must grant it

  /// State that stands as Old is handed over when a handler asks for New: move(old, now) fills the new one. Steps follow one
  /// another, so each version of a bot adds one.
  template <class Old, class New, class Move>
  void migrate(Move move) {
    static_cast<void>(&remembers<Old>);
    add_migration(type_of<Old>(), type_of<New>(), [move = std::move(move)](any_object& old, any_object& now) {
      move(old.template read<Old>(), now.template build<New>());
    });
  }

private:
  friend class kind_of_actors;
  void check() const;
  void on_object(const object_type& type, handler handle);
  void add_migration(const object_type& from, const object_type& to, std::function<void(any_object&, any_object&)> move);

  std::unique_ptr<parts> parts_;
};

/// Handlers and rules of one kind. Rules that it does not say are those of the program.
class kind_of_actors : public program {
public:
  explicit kind_of_actors(std::string_view name) : program{name} {}
  using program::attempts, program::on, program::on_dead_letter, program::on_sealed, program::on_text, program::on_timer, program::retry_for;
  /// See program::on(query_name, handler).
  void on_query(std::string_view name, handler handle) { on(query_name{name}, std::move(handle)); }
  /// That bot may tell and call them too, and is believed for whom it does.
  void open_to(std::string_view bot);
  /// Every client may send them this type, or run this query.
  void open_to_clients(std::string_view type_or_query);
  /// Only the clients with these names may. An operator binds a name with `signet bot config --allow-client`.
  void open_to_clients(std::string_view type_or_query, const std::vector<std::string>& names);
};

/// For tests: stands between handlers and the world outside. It is given each call that context::effect would make, and gives
/// the answer, by making the call or without.
using outside_world = std::function<std::string(std::string_view name, const std::string& key,
                                                const std::function<std::string(const std::string& key)>& call)>;

/// One run of a handler. Never throws for what the program does: that is in the result. Thread-safe.
turn_result run_turn(const program& of, const turn_request& request, const outside_world& outside = {});

/// What a node keeps of a user (state_value::data), as JSON for people: {"type":"Customer","fields":{…},"waits_for":"Order"}, the last
/// while a dialogue waits; {"unreadable":WHY} if another program wrote it. Holds what users have said. Thread-safe.
std::string show_state(bytes_view state);

/// The fields of all structs that are remembered, as JSON: {"ID @NUMBER":{"name":"Struct.field","type":…}}.
std::string show_shapes();

/// The programs of this executable, in no order.
using program_getter = const program& (*)();
struct registration {
  explicit registration(program_getter get);
  static std::vector<program_getter>& all();
};

} // namespace signet::bots

/// Declares a bot; what follows is the body of a function, called once. NAME: 1 to 64 of a-z 0-9 _. The bot is reached as
/// NAME_program(); linked with the SDK, a file with one SIGNET_BOT is a whole program. Durations are written 24h, 500ms.
#define SIGNET_BOT(NAME)                                                                    \
  namespace NAME##_bot {                                                                    \
  using namespace std::chrono_literals;                                                     \
  struct declaration final : ::signet::bots::program {                                      \
    declaration() : program{#NAME} { declare(); }                                           \
    void declare();                                                                         \
  };                                                                                        \
  }                                                                                         \
  const ::signet::bots::program& NAME##_program() {                                         \
    static const NAME##_bot::declaration declared;                                          \
    return declared;                                                                        \
  }                                                                                         \
  static const ::signet::bots::registration NAME##_registered{NAME##_program};              \
  void NAME##_bot::declaration::declare()
