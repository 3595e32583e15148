#pragma once
// What the routes that send a message share: waiting for the cluster and for a reply, and responding.

#include "gateway/http/exchange.hpp"

namespace signet::gateway {

/// Whether a message with this key is accepted or in progress.
bool is_key_known(const exchange& at, const std::string& name);

/// A repeat of the request gets the same reply, although it is acknowledged. It does not wait for the store.
void keep_reply(const exchange& at, const deduplication_key& key, const received& reply, const std::string& json);

struct send_answer {
  send_outcome sent; ///< its `reply` is JSON, or empty if none has come
  bool has_waited = false;
  received_ptr fresh{};   ///< null unless the reply is still in the inbox
  bool is_stored = false; ///< a copy of that reply is on its way to the store
};
/// Call it after the message was submitted.
result<send_outcome> await_outcome(const exchange& at, const pending_send_ptr& pending);
/// `wait` counts from the outcome.
send_answer await_reply(const exchange& at, pending_send& pending, send_outcome sent,
                        const std::optional<deduplication_key>& key, std::chrono::seconds wait);
/// Both of these.
result<send_answer> await_answer(const exchange& at, const pending_send_ptr& pending,
                                 const std::optional<deduplication_key>& key, std::chrono::seconds wait);
/// Acknowledges the reply if `respond` returns that the client has taken the response.
void respond_with_reply(const exchange& at, const send_answer& answer, const std::function<bool()>& respond);
bool respond_accepted(const exchange& at, const permalink& recipient, const send_answer& answer);

} // namespace signet::gateway
