#pragma once
// What the handler of a client request may use. There is one for each attached session.

#include "actors/requests/client_request.hpp"
#include "actors/session/admission.hpp"
#include "actors/session/request_topics.hpp"
#include "actors/session/session.hpp"

namespace signet {

struct admin_exchange;

struct request_context {
  /// Above the rate of batches, since a client asks before each.
  static constexpr double lookups_per_second = 4'000;

  caf::event_based_actor* session;
  const session_services& services;
  token_bucket lookups{lookups_per_second, lookups_per_second};
  token_bucket key_announcements{1, 10};
  token_bucket account_writes{2, 20};
  token_bucket push_changes{1, 10};
  token_bucket signals{100, 1'000};
  token_bucket subject_erasures{10, 100};
  token_bucket admin_refusals{1, 10};
  std::shared_ptr<admin_exchange> admin{}; ///< the newest one

  /// Takes `cost` tokens. False: there are too few, and the request has been answered with `rate_limited`.
  bool admit(token_bucket& rate, const client_request& request, std::size_t cost = 1) const {
    if (rate.take(services.clock->steady(), static_cast<double>(cost)))
      return true;
    request.answer(ec::rate_limited);
    return false;
  }
  /// Proposes a log entry, and answers the request with its result.
  void propose(bytes entry, const client_request& request) const;
};

} // namespace signet
