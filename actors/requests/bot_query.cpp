#include "actors/requests/bot_query.hpp"

#include "actors/requests/answer_or_else.hpp"

namespace signet {

void query_service_handle::ask(bot_query query, query_callback done) const {
  const auto if_lost = [done] { done({query_outcome::kind::unavailable, "the query service is restarting"}); };
  auto guarded = answer_or_else(std::move(done), if_lost);
  std::unique_lock lock{mutex_};
  const auto service = service_;
  lock.unlock();
  if (service)
    service(std::move(query), std::move(guarded));
}

void query_service_handle::connect(receiver service) {
  const std::lock_guard lock{mutex_};
  service_ = std::move(service);
}

} // namespace signet
