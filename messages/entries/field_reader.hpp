#pragma once
// Fields of log entries, for entry_reader.cpp.

#include "messages/entries/entries.hpp"
#include "messages/envelope/canonical.hpp"
#include "messages/envelope/token.hpp"
#include "messages/schema/log_entry.capnp.h"

namespace signet {

/// Reads fields and remembers whether one of them was not what it must be.
class field_reader {
public:
  template <class T>
  T need(const std::optional<T>& found) {
    good = good && found;
    return found.value_or(T{});
  }
  template <class Id>
  Id as(capnp::Data::Reader data) {
    return need(required_id<Id>(data));
  }
  template <class Id>
  Id as_or_none(capnp::Data::Reader data) {
    Id out;
    good = optional_id(data, out) && good;
    return out;
  }
  std::string text(capnp::Text::Reader data, std::size_t size_max) {
    const bytes_view raw{reinterpret_cast<const std::uint8_t*>(data.begin()), data.size()};
    good = good && is_clean_text(raw, size_max);
    return std::string{as_text(raw)};
  }
  bytes data(capnp::Data::Reader in, std::size_t size_max) {
    good = good && in.size() <= size_max;
    return good ? to_bytes(view_of(in)) : bytes{};
  }
  signet::session_key session(schema::SessionKey::Reader in) {
    signet::session_key out{as<permalink>(in.getIdentity()), as<public_key>(in.getDeviceKey()),
                            text(in.getClientId(), client_id_bytes_max)};
    good = good && !out.client_id.empty();
    return out;
  }
  template <class Reader>
  token_claim token(Reader in) {
    token_claim out{as_or_none<token_nonce>(in.getTokenNonce()), wall_ms{in.getTokenIssuedMs()},
                    wall_ms{in.getTokenEndsMs()}};
    // Without a token there is nothing to claim.
    good = good && (value(out.issued) != 0 || (out.nonce.is_zero() && value(out.ends) == 0));
    return out;
  }

  bool good = true;
  /// Not empty: the entry names something that only a newer release knows, and this text says what.
  std::string too_new;
};

} // namespace signet
