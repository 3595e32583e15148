#pragma once
// How far an HTTP request has come when it has no answer that a handler can be given. This is recorded among the
// outside calls of the turn, so that no later attempt sends again what a service has answered.

#include "messages/entries/entries.hpp"

namespace signet {

struct request_progress {
  std::string method; ///< of the next request, or of the one that has ended with `error`
  std::string url{};  ///< empty: the one that the program has named
  std::uint32_t redirects = 0;
  bool has_left_origin = false; ///< so the program's headers are no longer sent
  std::string error{};          ///< why the answer cannot be used; empty: there has been none at `url`
};

bool is_progress(const bot_outside_call& call);
std::optional<request_progress> find_progress(const std::vector<bot_outside_call>& outside,
                                              std::string_view request_name);
/// Replaces what is recorded for this request; without `progress`, removes it.
void record_progress(std::vector<bot_outside_call>& outside, std::string_view request_name,
                     const std::optional<request_progress>& progress);
/// For the retry of a dead letter: a GET or HEAD whose answer could not be used may be sent again.
void reopen_safe_requests(std::vector<bot_outside_call>& outside);

} // namespace signet
