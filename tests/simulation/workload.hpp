#pragma once
// WORKLOAD: a bot of keyed actors on the real SDK. Its users write to it while an operator deploys, rolls back, moves
// and cancels invocations, retries dead letters, and erases the last user. Each workload adds its program, its messages
// and its checks. For all of them, no mail, journal, pin, timer or dead letter may be left at the end.

#include "actors/requests/bot_query.hpp"
#include "handler_store.hpp"
#include "storage/views/level.hpp"
#include "tests/simulation/world.hpp"

namespace signet::simulation {

class workload {
public:
  static constexpr std::string_view overdue_error = "it took longer than";

  /// The workload of this seed: bank.hpp, shop.hpp, jobs.hpp or sagas.hpp.
  static std::unique_ptr<workload> for_seed(world& in);
  virtual ~workload() = default;
  static const character& identity();

  /// One run of the program. The versions are "1", "2", "1 broken" and "2 broken". A broken one fails some turns with
  /// the error "a bug".
  virtual bots::turn_result run(std::string_view version, bots::turn_request request,
                                bots::handler_store& handlers) = 0;
  virtual bots::handler_store::prepared_step prepare_step(std::string_view version, bots::turn_request request,
                                                          bots::handler_store& handlers);
  /// The HTTP service, which returns the body of the request. Nothing: it fails, before or after it has acted.
  virtual std::optional<bots::http_response> serve(const bots::http_wanted& wanted);
  /// Runs a query that reads no rows.
  query_outcome query(const storage::read_txn& txn, const bot_query& asked) const;

  /// Why there is still something to do; nothing: there is not.
  std::optional<std::string> find_unfinished(const storage::read_txn& txn) const;
  /// Throws finding.
  void check(const storage::read_txn& txn);

protected:
  static constexpr std::size_t users = 3, erasable_user = users - 1;

  struct operator_habits {
    std::uint32_t level_min = storage::level_of_journals; ///< at which the first release is deployed
    std::uint64_t broken_percent = 40;                    ///< of the releases
    std::uint64_t early_erasure_percent = 0;              ///< of the last user's batches are followed by the erasure
  };
  workload(world& in, std::string name);
  workload(world& in, std::string name, const operator_habits& habits);

  virtual const bots::program& program(std::string_view version) const = 0;
  /// What this user sends next, in one batch.
  virtual std::vector<std::string> next_messages(std::size_t user) = 0;
  /// Whether this actor handles personal mail, so that an erasure may leave it a dead letter.
  virtual bool is_personal(const std::string& actor) const = 0;
  virtual void check_outcome(const storage::read_txn& txn) = 0;
  /// Whether the operator may cancel the suspended invocation of this actor.
  virtual bool may_cancel(const std::string&) const { return true; }
  /// By default, the operator forces a retry, and so bypasses the checks of the admin API.
  virtual void tend_letter(const storage::environment& store, const storage::dead_letter_found& letter);

  void deploy(std::string_view version);
  /// One after another.
  void give_orders(std::vector<bot_order_given> orders);

  /// Whether neither an erasure nor retention may have deleted a message of this user before it was handled.
  bool is_handled_surely(std::size_t user) const { return !is_erased(user) && !world_.lets_go(); }
  bool is_erased(std::size_t user) const { return users_[user].is_erased; }
  bool is_cancelled_by_operator(const permalink& actor) const { return cancelled_.contains(actor); }
  std::uint32_t level() const { return level_; }
  /// The keys of one table in all actors and conversations, without the name of the table.
  static std::vector<std::string> read_keys(const storage::read_txn& txn, const std::string& table);
  /// The bodies of the messages in a user's inbox.
  static std::vector<std::string> read_replies(const storage::read_txn& txn, std::size_t user);
  /// Release 0 is the current one.
  static std::string find_version(const storage::read_txn& txn, log_index release);

  world& world_;
  chance how_;
  std::map<std::string, std::string> served_; ///< body of a request → its idempotency key

private:
  void tick();
  void finish_erasure(std::size_t leader, const storage::read_txn& txn);
  void act(const storage::environment& store);
  void send(std::size_t user);
  void erase_user();
  void tend_letters(const storage::environment& store);
  void cancel_invocation(const storage::read_txn& txn);
  void move_invocations(const storage::read_txn& txn);
  /// The operator does one thing at a time.
  void operate(bytes entry, std::function<void(const entry_result&)> then = nullptr);

  struct user_state {
    lane_tail tail{};
    bool is_known = false, is_sending = false, is_erased = false;
  };

  std::string name_;
  operator_habits habits_;
  bool is_deployed_ = false, is_operating_ = false;
  std::uint32_t level_ = level_newest; ///< of the leader, at the latest tick
  std::array<user_state, users> users_;
  std::set<permalink> cancelled_;
  std::uint64_t repairs_ = 0;
};

} // namespace signet::simulation
