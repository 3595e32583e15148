#include "gateway/store/refused_publish.hpp"

namespace signet::gateway {

wall_ms refused_publish::expires() const {
  const wall_ms latest{value(time) + std::chrono::milliseconds{std::chrono::days{7}}.count()};
  return message->has_expired(latest) ? message->expires : latest;
}

bytes encode_refused(const refused_publish& what) {
  auto out = to_bytes(what.recipient.view());
  append_u64(out, value(what.time));
  append_sized(out, as_bytes(what.client_id));
  append_sized(out, as_bytes(what.reason));
  append(out, encode_local_message(*what.message));
  return out;
}

refused_publish decode_refused(bytes_view row) {
  row_reader fields{row};
  return {fields.fixed<permalink>(), wall_ms{fields.number()}, std::string{as_text(fields.sized())},
          std::string{as_text(fields.sized())}, decode_local_message(fields.rest())};
}

} // namespace signet::gateway
