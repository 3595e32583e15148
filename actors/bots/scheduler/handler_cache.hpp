#pragma once
// Remembers which host keeps a suspended handler in memory, and how much of its journal that handler has seen. The node
// decides what a program keeps. Forgetting an entry is always safe, and costs one replay.

#include "actors/bots/records/journal.hpp"
#include "actors/bots/scheduler/scheduler_context.hpp"

#include <list>
#include <unordered_map>

namespace signet {

/// From this length on, a replay costs more than waiting for the host that has the handler.
inline constexpr std::size_t long_journal = 32;

class handler_cache {
public:
  struct entry {
    permalink user;
    std::uint64_t invocation = 0;
    journal summary{};               ///< of the journal so far; it has at most the last step, without its request
    std::uint64_t host = 0, key = 0; ///< 0: no host has the handler
    std::size_t seen = 0;            ///< turns; 0: the handler has to be replayed
    steady_ms used_at{};
    std::uint8_t discarded_continuations = 0;
    std::size_t continues_from = 0; ///< the length of the journal from which a step may be continued again
  };

  explicit handler_cache(const scheduler_context& context) : context_{context} {}

  const entry* find(const permalink& user, std::uint64_t invocation) const;
  /// For a request to `host`. The handler counts as lost until keep() confirms it.
  bots::handler_cache_order use(const permalink& user, std::uint64_t invocation, std::uint64_t host);
  /// The handler under `key` has seen the whole of `summary`. With the key 0, only the summary is kept.
  void keep(const permalink& user, std::uint64_t invocation, std::uint64_t host, std::uint64_t key, journal summary);
  /// A turn has run in another host. The handler here has to catch up with it.
  void follow(const permalink& user, std::uint64_t invocation, journal summary);
  /// A discarded continuation costs a replay, so each one doubles the number of steps that go without.
  void postpone_continuations(const permalink& user, std::uint64_t invocation, std::size_t length);
  void erase(const permalink& user);
  void clear();
  void forget_host(std::uint64_t host) { dropped_.erase(host); }

private:
  entry& touch(const permalink& user, std::uint64_t invocation);
  void drop(std::uint64_t host, std::uint64_t key);
  void evict();

  const scheduler_context& context_;
  std::list<entry> entries_; // the least recently used first
  std::unordered_map<permalink, std::list<entry>::iterator, id_hash> by_user_;
  std::map<std::uint64_t, std::vector<std::uint64_t>> dropped_; // by host, which is told with its next request
  std::size_t size_bytes_ = 0;
  std::uint64_t last_key_ = 0;
};

} // namespace signet
