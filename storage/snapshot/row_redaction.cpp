#include "storage/snapshot/row_redaction.hpp"

#include "messages/envelope/identity.hpp"
#include "storage/tables/tables.hpp"

#include <array>

namespace signet::storage {
namespace {

template <class Table>
std::optional<bytes> changed(bytes_view raw, const auto& change) {
  auto read = Table::value::decode(raw);
  if (!read)
    return std::nullopt;
  change(*read);
  bytes out;
  read->encode(out);
  return out;
}

std::optional<bytes> redact_row(table::identity_versions, bytes_view value) {
  bytes keys;
  return changed<table::identity_versions>(value, [&](identity_version_row& what) {
    if (const auto version = identity_version::open_stored(what.published); version && !version->profile().empty())
      what.published = keys = version->without_profile();
  });
}

std::optional<bytes> redact_row(table::security_events, bytes_view value) {
  return changed<table::security_events>(value, [](event_row& what) { what.source.clear(); });
}

std::optional<bytes> redact_row(table::conversations, bytes_view value) {
  return changed<table::conversations>(value, [](conversation_row& what) { what.outside.clear(); });
}

std::optional<bytes> redact_row(table::bot_states, bytes_view value) {
  return changed<table::bot_states>(value, [](bot_state_row& what) { what.state = {false, bytes(1)}; });
}

std::optional<bytes> redact_row(table::actor_rows, bytes_view value) {
  return changed<table::actor_rows>(value, [](actor_row& what) { what.value = {false, bytes(1)}; });
}

std::optional<bytes> redact_row(table::mail, bytes_view value) {
  return changed<table::mail>(value, [](mail_row& what) { what.content.clear(); });
}

std::optional<bytes> redact_row(table::bot_timers, bytes_view) { return bytes{}; }

std::optional<bytes> redact_row(table::file_keys, bytes_view value) {
  return changed<table::file_keys>(value, [](file_key_row& what) { what.secret = {}; });
}

std::optional<bytes> redact_row(table::push_subscriptions, bytes_view value) {
  return changed<table::push_subscriptions>(value, [](push_row& what) { what.secret.clear(); });
}

std::optional<bytes> redact_row(table::gateway_rows, bytes_view value) {
  return changed<table::gateway_rows>(value, [](gateway_value_row& what) { what.value.clear(); });
}
std::optional<bytes> redact_row(table::dead_letters, bytes_view value) {
  return changed<table::dead_letters>(value, [](dead_letter_row& what) {
    what = {what.user, what.index, what.time, what.attempts, what.cause, {}, {}, {}, {}};
  });
}

template <class Table>
std::optional<bytes> redact_if_needed([[maybe_unused]] bytes_view value) {
  if constexpr (Table::ref.replicated && Table::ref.perishable)
    return redact_row(Table{}, value);
  else
    return std::nullopt;
}

template <class... Tables>
constexpr auto redactions_of(table_list<Tables...>) {
  return std::array{&redact_if_needed<Tables>...};
}

} // namespace

std::optional<bytes> without_contents(table_ref where, bytes_view value) {
  static constexpr auto by_slot = redactions_of(table::every{});
  return by_slot[where.slot](value);
}

} // namespace signet::storage
