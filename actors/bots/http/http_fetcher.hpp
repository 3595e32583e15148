#pragma once
// Makes the requests of one bot, on a thread of its own. What it says of a failure names the host, and no more of the
// request.

#include "actors/bots/scheduler/bot_ports.hpp"
#include "net/http_grants.hpp"

#include <memory>

namespace signet {

class http_fetcher {
public:
  /// `done` is called from that thread, and never after the destructor, which breaks all requests off.
  http_fetcher(std::string bot, std::function<void(bot_fetched)> done);
  ~http_fetcher();
  void fetch(fetch_for_bot order, http_grants grants);

private:
  struct state;
  std::unique_ptr<state> state_;
};

} // namespace signet
