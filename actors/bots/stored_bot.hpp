#pragma once
// A bot as the views show it: bot_reads over the store, and requests for its program made of what stands there.

#include "actors/bots/scheduler/bot_ports.hpp"
#include "storage/lmdb/environment.hpp"
#include "storage/seals/stored_tree.hpp"
#include "messages/entries/entry_reader.hpp"

#include <list>
#include <unordered_map>

namespace signet {

/// For one thread. `store` outlives it. Everything may throw storage_failure.
class stored_bot final : public bot_reads {
public:
  stored_bot(const storage::environment& store, permalink who, public_key signs) : store_{store}, who_{who}, signs_{signs} {}

  bot_standing bot() override;
  std::uint64_t epoch() override;
  std::uint32_t level() override;
  storage::conversation_row conversation(const permalink& user) override;
  std::vector<inbox_position> queue(const permalink& user, inbox_position after, std::size_t max) override;
  std::vector<permalink> users_waiting(const permalink& after, std::size_t max) override;
  inbox_position inbox_end() override;
  std::vector<permalink> arrivals(inbox_position& seen, std::size_t runs_max) override;
  std::vector<due> timers(const std::optional<due>& from, wall_ms until, std::size_t max) override;
  std::optional<wall_ms> next_timer(wall_ms after) override;
  std::optional<storage::presence_row> presence(const permalink& user) override;
  std::vector<permalink> users_moved(const permalink& after, std::size_t max) override;
  std::vector<storage::bot_seal_found> seals(const std::optional<storage::bot_seal_found>& from, std::size_t max) override;
  bool waits_for_seals() override;
  std::vector<retry> retries(std::uint64_t first, std::size_t max) override;
  storage::dead_letter_row letter(std::uint64_t number) override;
  std::vector<std::uint64_t> letters_of(const permalink& user) override;
  std::optional<storage::letter_terms_row> terms_of(std::uint64_t letter) override;
  bool has_too_many_letters(const permalink& sender) override;
  bool is_awaited(const open_call& call) override;
  std::optional<bot_standing> bot_named(const std::string& name) override;
  bot_party party(const permalink& bot, const permalink& user) override;
  bool is_erased(const permalink& user) override;
  bool is_being_erased(const permalink& user) override;
  permalink recipient_for(const permalink& id) override;
  bool is_cancelled_by_erasure(const permalink& user) override;
  bool is_cancelled_through_caller(const open_call& call) override;
  bool outlasts_erasure(const open_call& call, const storage::bot_user_key& callee) override;
  status check_request(const bots::program_manifest& program, const permalink& client, std::string_view actor, std::string_view type) override;
  std::optional<storage::invocation_row> invocation_of(const permalink& user, std::uint64_t letter) override;
  cause_content content_of(const permalink& user, const bot_cause& cause, bool with_signature) override;
  wall_ms arrival_of(const bot_cause& cause) override;
  std::vector<due> timers_of(const permalink& user, wall_ms until) override;
  std::optional<bots::program_manifest> program_of(log_index release) override;
  std::vector<mail_place> mailbox(const permalink& user, const mail_place& after, std::size_t max) override;
  std::string actor_named(const permalink& user) override;
  std::vector<std::pair<permalink, mail_place>> mail_arrivals(mail_place& seen, std::size_t max) override;
  std::string object(const permalink& which) override;
  void rows(const permalink& user, const std::string& from, const std::function<bool(bot_row_change)>& visit) override;
  lane_tail lane(const permalink& recipient) override;

  bots::turn_request request_for(const run_bot_turn& order) override;

private:
  const loaded_batch& batch(const storage::read_txn& txn, log_index index);
  bots::message_arrived message(const storage::read_txn& txn, inbox_position position, bool with_signature);
  bots::message_sealed sealed(const storage::read_txn& txn, const sealed_place& place);

  const storage::environment& store_;
  permalink who_;
  public_key signs_;
  std::uint32_t level_ = 0;  // when it was read last
  /// Batches whose messages are being handled, the one used last first: each is read and checked once, not for each message.
  std::list<std::pair<log_index, loaded_batch>> batches_;
  std::unordered_map<std::uint64_t, decltype(batches_)::iterator> batches_at_;
  std::size_t batches_bytes_ = 0;
  log_index batches_as_of_{};  // the newest entry that has let contents go
  storage::stored_tree tree_;
  std::pair<log_index, wall_ms> last_arrival_{};
};

} // namespace signet
