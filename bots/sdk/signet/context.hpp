#pragma once
// CONTEXT: all that a handler can ask and do. Included by signet/bot.hpp.

#include "signet/parcel.hpp"
#include "signet/table.hpp"
#include "signet/wait.hpp"

#include <chrono>
#include <coroutine>
#include <functional>
#include <stdexcept>
#include <stop_token>
#include <type_traits>

namespace signet::bots {

/// Thrown by a handler to say why it failed. The text appears in the dead letter and in the operator's log, so it must
/// not contain message content. For exceptions other than std:: ones, only the type is recorded.
class error : public std::runtime_error {
public:
  using std::runtime_error::runtime_error;
};

using std::chrono::milliseconds;
/// Milliseconds since 1970, UTC.
using time_point = std::chrono::sys_time<milliseconds>;

/// The turn's random numbers: unpredictable for users, the same again when the turn runs again. Fits <random> and
/// <algorithm>.
class randomness {
public:
  explicit randomness(const std::array<std::uint8_t, 32>& seed) : key_{seed} {}
  using result_type = std::uint64_t;
  static constexpr result_type min() { return 0; }
  static constexpr result_type max() { return UINT64_MAX; }
  result_type operator()();
  /// Of [0, end), each as likely. Throws error if end is 0.
  std::uint64_t below(std::uint64_t end);

private:
  std::array<std::uint8_t, 32> key_;
  std::array<std::uint8_t, 224> drawn_{};
  std::size_t next_ = sizeof drawn_;
};

class program;
class context;

/// Makes a type of states known to show_state(). One for each T of c.state<T>() and of migrate.
struct remembered_type {
  explicit remembered_type(const object_type& type);
};
template <class T>
inline const remembered_type remembers{type_of<T>()};

/// What ask() gives. In a dialogue, co_await it: a T::Reader, or the text as std::string_view; both live as long as the
/// call. It throws call_failed after a timeout or a cancellation. In other handlers leave it alone; what the user sends
/// finds its handler.
template <class T>
class answer {
public:
  explicit answer(context& to) : to_{&to} {}
  bool await_ready() const;
  void await_suspend(std::coroutine_handle<>) const noexcept {}
  auto await_resume() const;

private:
  friend class context;
  context* to_;
  std::optional<wait_handle> timeout_;
};

/// A handler that returns this may wait for answers, however long they take:
///
///   on_text([](context& c) -> dialogue {
///     const auto person = co_await c.ask<Person>("Who are you?");
///     const auto city = co_await c.ask("Where do you live?");
///     c.reply(std::string{person.getName().cStr()} + " of " + std::string{city});
///   });
///
/// Waiting ends the turn and commits its effects to the log. When a message of the awaited type arrives, the handler is
/// replayed from the start with the same answers, times, random numbers and states. Replayed actions have no effect,
/// and execution continues after the last co_await. In a dialogue, the system clock, std::random_device and rand() give
/// values of the turn, and getrandom() fails the turn. All other rules for handlers apply, and three more:
/// - c.state() is that of the turn: ask for it again after a co_await. Writing to an older one fails the run.
/// - A user has one dialogue at a time; another that waits takes its place. Messages of other types go to their
///   handlers. If an answer is refused, it is waited for again.
/// - Each turn adds about 600 bytes and its message to a journal of at most 16 MiB. A handler that has called an actor,
///   slept or acted outside continues on its release. Other dialogues continue on the newest release, which must ask
///   the same in the same order; if it does not, the run fails and says where they differ.
class [[nodiscard]] dialogue {
public:
  struct promise_type {
    std::exception_ptr failed;
    bool has_started = false;
    dialogue get_return_object() { return dialogue{std::coroutine_handle<promise_type>::from_promise(*this)}; }
    std::suspend_always initial_suspend() const noexcept { return {}; }
    std::suspend_always final_suspend() const noexcept { return {}; }
    void return_void() const {}
    void unhandled_exception() { failed = std::current_exception(); }
    template <class T>
    answer<T> await_transform(answer<T> awaited) const {
      return awaited;
    }
    template <class T>
    call_answer<T> await_transform(call_answer<T> awaited) const {
      return awaited;
    }
    template <class Result>
    wait_group<Result> await_transform(wait_group<Result> awaited) const {
      return awaited;
    }
    wait_handle await_transform(wait_handle awaited) const { return awaited; }
  };
  explicit dialogue(std::coroutine_handle<promise_type> of) : handle_{of} {}
  dialogue(dialogue&& other) noexcept : handle_{std::exchange(other.handle_, {})} {}
  ~dialogue() {
    if (handle_ && !handle_.promise().has_started)
      note_discarded();
    if (handle_)
      handle_.destroy();
  }

  /// Until it waits or ends. Once. A handler that discards a dialogue without running it fails.
  void run() const;

private:
  friend class context;
  static void note_discarded() noexcept;

  std::coroutine_handle<promise_type> handle_;
};

/// What a handler is given: its conversation, at this moment. Lives for one call. Not thread-safe.
///
/// A call that exceeds a limit immediately throws an error that names the limit. If it is not caught, the turn gets no
/// further attempt. signet/turn.hpp lists all limits.
class context {
public:
  context(const context&) = delete;
  ~context();

  // What has happened.
  const permalink& bot() const;
  /// In an actor: the person for whom it was told or called; throws error if there is none. For impersonal mail without
  /// a person it is zero, and messages to it are skipped. In a query: the person who asks, or zero.
  const permalink& user() const;
  /// Of this actor; of a conversation it is the user.
  typed_key key() const;
  /// The message that came; throws error if a timer or presence is the cause. Its `link` names it for ever.
  const message_arrived& message() const;
  /// Its text, or the payload of the timer. Valid for the call.
  std::string_view text() const;
  /// The object in the message; on<T> hands it over already. Throws error if the message is of another type; what
  /// cannot be read as a T is refused, see validate().
  template <class T>
  typename T::Reader object() {
    return received(type_of<T>()).template read<T>();
  }
  /// An HTTP header that a hook has passed on with the request, the "topic" of a route, or else an empty text.
  std::string header(std::string_view name) const;
  /// A parameter of the URL with which a hook was called, or else an empty text.
  std::string parameter(std::string_view name) const;
  /// The timer that is due; throws error if there is none.
  const timer_fired& timer() const;
  /// The seal that is there; throws error if there is none.
  const message_sealed& sealed() const;
  /// When this turn began; the same at every attempt that the log keeps.
  time_point now() const;
  randomness& random();
  /// A new random UUID (version 4) as text. It cannot be guessed, and is the same when the turn runs again.
  /// In a step or an effect, it differs in each attempt.
  std::string uuid();

  // Messages. They leave when the turn is in the log, in this order: at most 256 and 448 KiB, each at most 190 KiB.
  /// To the user; names the message that came, and stays in its thread. In an actor that was called: the answer, once.
  void reply(std::string_view text);
  /// The same with an object: reply<Offer>([&](auto offer) { offer.setPrice(5); }).
  template <class T, class Fill>
  void reply(Fill&& fill) {
    any_object value;
    fill(value.template build<T>());
    reply(value, type_of<T>());
  }
  /// To anybody. What they answer arrives in a conversation of their own.
  void send(const permalink& to, std::string_view text);
  template <class T, class Fill>
  void send(const permalink& to, Fill&& fill) {
    any_object value;
    fill(value.template build<T>());
    send(to, value, type_of<T>());
  }
  void send(outgoing message);
  /// Publishes to MQTT clients, once, through the gateway account whose permalink is in the setting `topics`.
  void publish(std::string_view topic, std::string_view body, bool retain = false,
               std::optional<milliseconds> expires_in = {});
  /// One message, stored once, into the inboxes of all these people.
  void send_to_many(std::vector<permalink> people, const parcel& what);

  // A dialogue, with the objects of signet/dialogue.capnp.
  /// Asks the user for an object: sends an Ask that names the type, its fields and the question.
  template <class T>
  answer<T> ask(std::string_view question) {
    ask(type_of<T>(), question);
    return answer<T>{*this};
  }
  /// Asks for a text, with a text.
  answer<std::string_view> ask(std::string_view question) {
    reply(question);
    return answer<std::string_view>{*this};
  }
  /// Unless `holds`, throws input_refused, which refuses the message, mail, answer or signal that has just arrived:
  /// this turn is undone, and its sender is told. After an answer or a signal, the handler waits again. After any other
  /// wait, the turn counts, and the handler may compensate before it ends.
  void validate(bool holds, std::string_view sentence) {
    if (!holds)
      refuse(sentence);
  }
  [[noreturn]] void refuse(std::string_view sentence);
  /// Issues a Verification to the user: this bot has checked the message `what`, and how. What makes it count is the
  /// bot's signature, which every message carries.
  void verify(const link& what, std::string_view how);

  // Actors. `kind` is one of this program, or BOT/KIND. Each counts once, in the order in which it was sent.
  void tell(std::string_view kind, const typed_key& key, const parcel& what);
  /// The same after a delay, which blocks nobody. The actor handles it like a timer that is due then.
  void tell(std::string_view kind, const typed_key& key, const parcel& what, milliseconds after);
  /// A wait, for a dialogue: co_await sends the call and gives the T::Reader or the text that the actor replies, or
  /// throws call_failed. Until then this conversation handles nothing else. A call that has not begun by its deadline
  /// is skipped.
  template <class T = std::string_view>
  call_answer<T> call(std::string_view kind, const typed_key& key, const parcel& what,
                      milliseconds within = std::chrono::hours{24}) {
    prepare_call(kind, key, what, within);
    return call_answer<T>{*this};
  }
  /// Cancels all work that this actor or conversation has sent to that actor before: tells and calls that have not
  /// started, delayed tells, and a suspended invocation, whose co_await throws call_failed with `cancelled`.
  void cancel(std::string_view kind, const typed_key& key);
  /// The reply of an on_query handler of an actor of this bot, as text; a refusal throws call_failed. It sees committed
  /// turns only, and does not wait behind a suspended handler. The handler runs again with the reply, as for http().
  std::string query(std::string_view kind, const typed_key& key, std::string_view name, std::string_view text = {});
  /// Marks mail, and the answer to it, as holding no personal data: it is delivered even if its person is erased
  /// meanwhile.
  static parcel impersonal(parcel what) {
    what.personal = false;
    return what;
  }
  /// In an actor: names the person with whom the mail and its work are erased, if that is not user().
  static parcel about(const permalink& who, parcel what) {
    what.about = who;
    return what;
  }
  /// c.tell("day", day, c.make<Book>([&](auto request) { request.setHour(9); }))
  template <class T, class Fill>
  parcel make(Fill&& fill) const {
    any_object value;
    fill(value.template build<T>());
    return {value, type_of<T>()};
  }

  // Waits, for a dialogue: see signet/wait.hpp. This actor or conversation handles nothing else while it awaits one.
  /// Ends after this duration, also across restarts.
  wait_handle sleep(milliseconds duration);
  /// A step: runs `work` outside of the turn and records its result, of which co_await gives the T::Reader or the
  /// bytes. `work` takes the idempotency key, and may also take a std::stop_token. It returns a parcel, such as a
  /// std::string, or nothing. If it throws call_failed, so does the co_await; other exceptions are retried. It runs in
  /// another process, on a replayed copy of the handler, and may use the context only for its const functions.
  template <class T = std::string_view, class Work>
  call_answer<T> run(std::string_view name, Work work, const step_options& options = {}) {
    prepare_step(name, options, [work = std::move(work)](const std::string& key, const std::stop_token& stop) mutable {
      if constexpr (std::is_invocable_v<Work&, const std::string&, std::stop_token>)
        return result_as_parcel(work, key, stop);
      else
        return result_as_parcel(work, key);
    });
    return call_answer<T>{*this};
  }
  /// The next tell or call of this type, which may already be waiting in this actor's mailbox.
  template <class T>
  signal_wait<T> signal() {
    prepare_signal(name_of(type_of<T>()));
    return signal_wait<T>{*this};
  }
  /// The same by the name of the type, such as "text". co_await gives the body.
  signal_wait<> signal(std::string_view type) {
    prepare_signal(type);
    return signal_wait<>{*this};
  }
  /// A secret URL that works once, while this invocation runs. signal(type) gives the JSON that is posted to it.
  std::string callback(std::string_view type, milliseconds expires_in = std::chrono::days{7});
  /// On the thread of a step: sends a text to the user's open connections. It is not stored, and can be lost.
  void progress(std::string_view text) const;
  /// On the thread of a step: the W3C headers that continue this trace in another service. Empty if nobody follows it.
  text_map trace_headers() const;
  /// Tells each of these actors, over as many turns as that takes. It cannot have a timeout.
  wait_group<void> tell_many(std::string_view kind, std::vector<typed_key> keys, const parcel& what);
  /// The same for the keys of a table.
  wait_group<void> tell_many(std::string_view kind, const any_table& keys, const parcel& what);
  /// Starts up to 10,000 waits, and ends when all have ended. co_await then throws the first
  /// failure in the order of the arguments, if there is one.
  template <std::convertible_to<wait_handle>... Waits>
  wait_group<void> all(const Waits&... waits) {
    return all(std::vector<wait_handle>{waits...});
  }
  template <std::convertible_to<wait_handle> Wait>
  wait_group<void> all(const std::vector<Wait>& waits) {
    prepare_group(true, {waits.begin(), waits.end()});
    return wait_group<void>{*this};
  }
  /// Starts 1 to 100 waits in one turn, and ends when one has ended. co_await gives its index, or throws its
  /// failure. The other calls are cancelled, and their answers are discarded.
  template <std::convertible_to<wait_handle>... Waits>
  wait_group<std::size_t> first(const Waits&... waits) {
    return first(std::vector<wait_handle>{waits...});
  }
  template <std::convertible_to<wait_handle> Wait>
  wait_group<std::size_t> first(const std::vector<Wait>& waits) {
    prepare_group(false, {waits.begin(), waits.end()});
    return wait_group<std::size_t>{*this};
  }
  /// The same call, sleep or group with a time limit, after which co_await throws call_failed with `late` and its
  /// unfinished calls are cancelled. The result cannot be a member of a group.
  template <class Wait>
  requires std::is_base_of_v<wait_handle, Wait> Wait timeout(Wait awaited, milliseconds duration) {
    limit(awaited, duration);
    return awaited;
  }
  /// The same for ask(). Other handlers run meanwhile, and a refused answer does not extend the limit.
  template <class T>
  [[nodiscard]] answer<T> timeout(answer<T> asked, milliseconds duration) {
    if (!asked.timeout_)
      asked.timeout_ = prepare_question();
    limit(*asked.timeout_, duration);
    return asked;
  }

  // Failures of this turn, in place of what the program says.
  void attempts(std::uint32_t max);
  void retry_for(milliseconds outage);
  /// In the handler of on_dead_letter: the error of the last attempt.
  const std::string& failure() const;

  // Seals: the cluster signs that it has accepted a message, which anybody can check offline. on_sealed of this
  // conversation is called when the seal is there, once, mostly within three seconds.
  /// Of the message that came. Any other link is refused: error is thrown, as it is if the bot has no on_sealed.
  void seal(const link& message);
  /// Of the message that this turn has sent last, which has no link yet. Throws error if there is none.
  void seal_sent();
  /// Hands on the seal that is there, as a message of type Seal.
  void send_seal(const permalink& to);

  // Time. At most 256 changes in a turn; a name has 1 to 64 bytes, a payload at most 4 KiB.
  /// Calls on_timer(name) of this conversation later, once. In place of the timer of that name, if one stands.
  /// Throws error if the bot has no on_timer for it.
  void remind(std::string_view name, milliseconds after, std::string_view payload = {}) {
    remind(name, now() + after, payload);
  }
  void remind(std::string_view name, time_point at, std::string_view payload = {});
  /// Calls on_timer(name) at this interval, of at least a second, until cancel(name) or another timer of that name ends
  /// it. Missed runs are combined into one.
  void every(std::string_view name, milliseconds interval, std::string_view payload = {});
  /// The same by a cron rule of five fields, such as "0 3 * * 1-5", in a time zone such as "Europe/Berlin". Throws
  /// error if the rule or the zone is invalid.
  void cron(std::string_view name, std::string_view rule, std::string_view zone = "UTC", std::string_view payload = {});
  /// Of a timer. No effect if there is none.
  void cancel(std::string_view name);

  // Memory.
  /// What the bot remembers of this user: all zero at first; changes are saved with the turn. At most 64 KiB. The
  /// struct may grow fields as Cap'n Proto allows; for another struct see program::migrate. Throws error if another
  /// type stands there.
  template <class T>
  typename T::Builder state() {
    static_cast<void>(&remembers<T>);
    return remembered(type_of<T>()).template build<T>();
  }
  void forget();
  /// Rows of this actor or conversation; `name` has 1 to 64 of a-z 0-9 - _. They migrate as state does.
  template <class T>
  table_of<T> table(std::string_view name) {
    static_cast<void>(&remembers<T>);
    return {*this, name, type_of<T>()};
  }
  /// What `signet bot config` has set. Without `usual`, throws error if it has not.
  std::string config(std::string_view name, std::optional<std::string_view> usual = {}) const;

  // External side effects.
  /// Does something outside of Signet, once, and remembers the answer (text or any bytes): later attempts and replays
  /// get the answer and do not call. Only here may a handler use clocks, files, sockets. `name` is unique within the
  /// turn; names and answers together take at most 64 KiB. A crash between the call and the log repeats the call. So
  /// `call` may take a std::string: a key that is the same at each repetition and nowhere else; hand it to the service
  /// (as an idempotency key) and it happens once there too. If `call` throws, the run fails, even if the handler
  /// catches that: errors to go on with are answers. `call` may read from the context, but not change it.
  template <class Call>
  std::string effect(std::string_view name, Call&& call) {
    if constexpr (std::is_invocable_v<Call&, const std::string&>)
      return outside(name, std::ref(call));
    else
      return outside(name, [&](const std::string&) { return call(); });
  }

  /// The same for a request that the node makes, to a host that the operator has granted, with the key as
  /// Idempotency-Key. No answer, and 429, 502, 503 and 504, are an outage; every other status is an answer.
  http_response http(std::string_view name, const http_request& request);
  /// Sends up to 100 named requests concurrently, and gives their responses in the same order. If one fails, the turn
  /// fails as it does for http(), and the next attempt repeats only those without a response.
  std::vector<http_response> http_all(const std::vector<std::pair<std::string, http_request>>& requests);
  /// The same, but gives the index and the response of the first to be answered. The turn fails only if all fail.
  std::pair<std::size_t, http_response> http_first(const std::vector<std::pair<std::string, http_request>>& requests);

  // ---- files and objects: docs/reference/bot-files.md
  /// A path at which the file of this message can be read; open it at once. A message without one is refused.
  std::string file();
  /// What its author calls it. Text, never a path.
  std::string file_name();
  /// To the user. The node stores it first.
  void reply_file(std::string_view name, std::string_view content,
                  std::string_view media_type = "application/octet-stream");

  struct object_version {
    version_mark version; ///< number 0: the bot has none
    std::string type{}, text{};
  };
  /// The latest version that this bot has written or was sent.
  object_version object(const permalink& which);
  /// The version behind that one. Several people may get the same.
  version_mark send_version(const permalink& to, const version_mark& after, const parcel& what);

  struct parts;
  explicit context(parts& of) : parts_{of} {}

private:
  template <class T>
  friend class answer;
  friend class wait_handle;
  friend class any_table;
  friend class handler;
  /// After a handler that returns a value. Throws error if a caller would receive an empty reply in its place.
  void check_returned_value() const;
  void prepare_call(std::string_view kind, const typed_key& key, const parcel& what, milliseconds within);
  void prepare_group(bool needs_all, const std::vector<wait_handle>& members);
  void prepare_step(std::string_view name, const step_options& options,
                    std::function<parcel(const std::string&, const std::stop_token&)> work);
  static parcel result_as_parcel(auto& work, const auto&... arguments) {
    if constexpr (std::is_void_v<decltype(work(arguments...))>) {
      work(arguments...);
      return "";
    } else {
      return work(arguments...);
    }
  }
  void prepare_signal(std::string_view type);
  /// Runs the dialogue that a handler has returned, and keeps it if it can be resumed in memory.
  void start(dialogue returned);
  wait_handle prepare_question();
  void limit(const wait_handle& handle, milliseconds duration);
  /// Whether the wait for a message of this type has ended; then its cause is what has happened, from now on.
  bool is_answered(std::string_view type, const std::optional<wait_handle>& timeout);
  /// Throws call_failed if a timeout or a cancellation has ended that wait.
  void need_answer() const;
  void reply(const any_object& value, const object_type& type);
  any_object& received(const object_type& type);
  any_object& remembered(const object_type& type);
  void send(const permalink& to, const any_object& value, const object_type& type);
  void ask(const object_type& type, std::string_view question);
  std::string outside(std::string_view name, const std::function<std::string(const std::string& key)>& call);
  void ask_for_seal(std::uint32_t of);

  parts& parts_;
};

template <class T>
bool answer<T>::await_ready() const {
  if constexpr (std::is_same_v<T, std::string_view>)
    return to_->is_answered("text", timeout_);
  else
    return to_->is_answered(name_of(type_of<T>()), timeout_);
}
template <class T>
auto answer<T>::await_resume() const {
  to_->need_answer();
  if constexpr (std::is_same_v<T, std::string_view>)
    return to_->text();
  else
    return to_->template object<T>();
}

} // namespace signet::bots
