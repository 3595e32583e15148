#pragma once
// How a node gets its link key into cluster.conf. Decision 0046 gives the reasons.
//
// Each step is one connection with the TLS of links, and one line of JSON in each direction. The node accepts only the
// inviter's key from its token, and then sends the token's secret.
//
//   describe   returns the file so far, from which the node learns where to create its keys
//   enter      binds the token to the key of this connection; once all nodes have entered, it returns the complete file
//   finish     says that the node has stored that file

#include "actors/links/tls.hpp"
#include "messages/util/descriptor.hpp"
#include "messages/util/json_struct.hpp"
#include "storage/setup/addresses.hpp"

#include <chrono>

namespace signet::cli {

struct join_token {
  public_key inviter;
  digest secret;
  wall_ms expires{}; ///< only for error messages, because the inviter decides
  std::string node, address;

  std::string text() const;
  static result<join_token> parse(std::string_view text);
};

struct join_request {
  std::string step{}, node{}, secret{};
  SIGNET_JSON_FIELDS(step, node, secret)
};

struct join_answer {
  std::string refusal{}, config{};
  std::vector<std::string> waiting{};         ///< the nodes that have not entered
  std::map<std::string, std::string> files{}; ///< by the key of cluster.conf that names them, in base64url
  bool is_founded = false;
  SIGNET_JSON_FIELDS(refusal, config, waiting, files, is_founded)
};

/// io: the inviter did not answer. not_authorized: somebody else did. configuration: the inviter refuses the token.
result<join_answer> ask_inviter(const join_token& token, const std::string& step, const signing_key& as);
/// Serves one connection, for a few seconds at most. `answer` gets the key that the other side has proved.
void answer_joiner(descriptor socket, const link_tls& as,
                   const std::function<join_answer(const join_request&, const public_key&)>& answer);

} // namespace signet::cli
