#pragma once
// Finds work in the store, and decides which conversations are in memory.
//
// Each kind of actors has its own limits, and the conversations with people are one more kind. The search for mail and
// timers never stops at a kind that is full. It notes where the backlog of that kind begins and continues, so the work
// of other kinds is found at once. The backlog is read again when there is room for it.
//
// A conversation that waits for an answer or sleeps does not count, whatever is queued behind it. So those that fill
// the limit never wait for one that is not admitted.

#include "actors/bots/scheduler/loaded_conversation.hpp"
#include "actors/bots/scheduler/ready_queue.hpp"

#include <unordered_set>

namespace signet {

/// The conversations in memory, to which work_finder passes what it finds.
class work_receiver {
public:
  virtual loaded_conversation* find(const permalink& user) = 0;
  virtual loaded_conversation& find_or_load(const permalink& user) = 0;
  /// Queues the conversation if it can run, and unloads it if it has nothing to do.
  virtual void update(const permalink& user) = 0;
  virtual void add_task(const permalink& user, bot_cause cause) = 0;

protected:
  ~work_receiver() = default;
};

class work_finder {
public:
  work_finder(const scheduler_context& context, work_receiver& loaded, const ready_queue& ready)
      : context_{context}, loaded_{loaded}, ready_{ready} {}

  void step();
  steady_ms next_step() const;
  bool has_unread_timers(std::string_view kind) const;

  void start();
  void clear();
  /// Messages or mail may have arrived.
  void wake() { has_messages_ = has_mail_ = true; }
  /// Searches the whole store again.
  void search_all();
  /// Searches again for timers, seals and retries, which are otherwise found only once.
  void search_tasks();
  void search_seals();
  /// Looks for the work that a durable turn has caused.
  void follow(const bot_turn& turn);

  /// Counts a conversation that was loaded.
  void admit(const permalink& user, loaded_conversation& what);
  void stop_counting(loaded_conversation& what);
  /// For a conversation that is unloaded while it calls.
  void note_unread_tasks(const permalink& user, const loaded_conversation& what);
  /// True once, when such a conversation has ended its call. The caller then reads its timers.
  bool recover_unread_tasks(loaded_conversation& what);

private:
  /// What is in memory of one kind of actors, and where its backlog in the store begins.
  struct kind_state {
    std::size_t loaded = 0;
    std::optional<mail_place> mail_after{};
    std::optional<bot_reads::due> timers_after{};
    bool mail_first = true; ///< the two backlogs take turns, so neither starves
  };

  kind_state& state_of(std::string_view kind);
  bool has_capacity(std::string_view kind) const;
  bool admits_all_mail() const;
  bool wants_backlog(std::string_view kind, const kind_state& state) const;
  std::string kind_of_user(const permalink& user);
  void add_mail(const permalink& user, const mail_place& place);
  void add_timer(const bot_reads::due& timer);
  void find_mail();
  void find_timers();
  void find_users();
  void find_seals();
  void find_retries();
  bool wants_retries() const;
  void read_mail_backlog(const std::string& kind, kind_state& of);
  void read_timer_backlog(const std::string& kind, kind_state& of);

  const scheduler_context& context_;
  work_receiver& loaded_;
  const ready_queue& ready_;

  std::map<std::string, kind_state, std::less<>> kinds_;
  std::unordered_set<permalink, id_hash> unloaded_; // with unread tasks
  bool has_unlisted_unloaded_ = false;              // there were too many for that set, so any caller may be one

  // Each search has a cursor, and a flag or a time that says when to continue it.
  std::optional<permalink> users_after_;    // users with waiting messages; nothing: all were found
  std::optional<permalink> presence_after_; // likewise for users whose presence has changed
  inbox_position messages_seen_{};
  mail_place mail_seen_{};
  std::optional<bot_reads::due> timers_read_;
  std::optional<storage::bot_seal_found> seals_read_;
  std::optional<std::uint64_t> retries_from_; // nothing: all were found
  bool has_messages_ = false, has_mail_ = false, has_timers_ = false;
  wall_ms next_timer_{}; // 0: there is none
  steady_ms seals_at_ = never;
};

} // namespace signet
