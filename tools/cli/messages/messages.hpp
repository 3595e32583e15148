#pragma once
// What signet send, encode, inbox and decode share.

#include "messages/outcome.hpp"
#include "tools/cli/client_library.hpp"
#include "tools/cli/output.hpp"

#include <nlohmann/json_fwd.hpp>

namespace signet::cli {

struct message_flags {
  std::string as, to, text, type = "text", content_type, client_id, reply_to, expires = "forever";
  std::string file, save;
  std::optional<attachment_metadata> uploaded;  ///< `file`, once it is stored
  tls_trust trust;
  std::string privacy = "preferred";
  bool follow = false, lines = false, hex = false, whole_inbox = false;
  bool lacks_text = false;  ///< the command line has no TEXT, not even an empty one
  std::uint32_t count = 1, limit = 0;
  std::uint64_t from = 0, index = 0, up_to = UINT64_MAX;
  double wait_s = 1.0, patience_s = 10.0;
};

client_options options_from(const message_flags& flags, const common_flags& common);
/// {"outcome", "link"} and what this outcome names besides: index, expected.
nlohmann::json to_json(const outcome& said, const link& which);

// Each gives the exit code.
int send(const message_flags& flags, const common_flags& common);
int encode(const message_flags& flags, const common_flags& common);
int inbox(const message_flags& flags, const common_flags& common);
int erase(const message_flags& flags, const common_flags& common);
int decode(const message_flags& flags, const common_flags& common);

} // namespace signet::cli
