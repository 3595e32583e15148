#pragma once
// The content of mail in the log. Apply never reads it.
//
//   plain                  type ‖ 0 ‖ body
//   from feature level 3   0 ‖ flags u8 ‖ id 16 ‖ person 32, if it is impersonal ‖ bot, actor and sentence, if it has
//                          bounced ‖ due u64, if it is delayed ‖ link 32, if it names a message ‖ plain
//   from feature level 4   before `plain` also: trace context ‖ failed u8, callback and headers, if any of them is set
//
// Impersonal mail names its person here and not in its head, so erasure does not empty it. A call that would deadlock
// bounces: it is addressed to its caller as a refusal, and the content keeps whom it was meant for.

#include "messages/entries/actor_parts.hpp"
#include "messages/entries/turn_span.hpp"
#include "signet/turn.hpp"

namespace signet {

inline constexpr std::size_t path_id_bytes = 16;

struct mail_content {
  struct bounce {
    std::string bot, actor, sentence;
  };
  std::string type{}; ///< empty: it was erased
  bytes body{};
  std::string id{}; ///< hexadecimal; empty: the content is plain
  bool personal = true;
  permalink person{};
  bool follows_retry = false; ///< an answer after a retry or a cancellation, which is discarded if nobody awaits it
  std::optional<bounce> bounced{};
  wall_ms due{};        ///< of a delayed tell
  bool cancels = false; ///< see cancellations.hpp
  link reply_to{};
  trace_context trace{};   ///< of the turn that has sent it
  bool is_failure = false; ///< a refusal for a client whose request was given up
  std::string callback{};  ///< the timer of a used callback; in its signal, see used_callback
  bots::text_map headers{};
};
bytes encode_mail(const mail_content& what);
mail_content decode_mail(bytes_view raw);

} // namespace signet
