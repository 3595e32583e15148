#pragma once
// An invitation as a link: the address of a node, and behind it what a newcomer needs to trust it and to be let in.
//   URL#invitation=WORD&cluster=HEX&node=HEX
#include "tools/cli/client_library.hpp"

namespace signet::cli {

struct invitation_link {
  std::string word, url; ///< `url` empty: a word alone
  pinned_node node;
};

std::string to_text(const invitation_link& what);
/// A link, or a word. configuration: a link that was cut off.
result<invitation_link> parse_invitation(std::string text);
/// A link names the node, unless --node does, and the key by which it is trusted. Its word stays in `invitation`.
status follow_invitation(std::string& invitation, common_flags& common, bool node_named);

} // namespace signet::cli
