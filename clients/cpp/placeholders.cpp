#include "clients/cpp/placeholders.hpp"

#include "messages/envelope/batch.hpp"

namespace signet::client_core {

lane_file::pending placeholder_for(const lane_file::pending& message) {
  const auto header = read_header(message.body).value();
  message_draft draft;
  draft.cluster = header.cluster;
  draft.author = header.author;
  draft.recipient = header.recipient;
  draft.time = header.time;
  draft.expires = header.expires;
  return {message.n, message.link, make_message(draft, header.n, header.previous).value().body};
}

bool is_placeholder(const lane_file::pending& message) {
  return hash_link(label::message, message.body) != message.link;
}

} // namespace signet::client_core
