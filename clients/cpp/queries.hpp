#pragma once
// Read-only queries of bots (docs/protocol.md, 21).

#include "clients/cpp/client.hpp"

namespace signet::client_core {

struct query_reply {
  enum class kind : std::uint8_t { answered, refused, failed };
  kind how = kind::answered;
  std::string text{}; ///< the reply, the handler's refusal, or a sentence about its failure
  std::string type{};
};

/// Why a node would not accept this query; `actor` is empty for the identity's own conversation.
status validate_query(const std::string& name, const std::string& text, const std::string& actor);
/// Errors: not_found (the bot, the kind of actor or an open query), not_authorized (it is open only to others),
/// overloaded.
result<query_reply> query_bot(client& node, const permalink& bot, const std::string& name, const std::string& text,
                              const std::string& actor, const std::optional<std::string>& subject = {});

class failover_connection;
/// The same at any node that can be reached.
result<query_reply> query_bot(failover_connection& nodes, const permalink& bot, const std::string& name,
                              const std::string& text, const std::string& actor);

} // namespace signet::client_core
