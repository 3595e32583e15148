// Sessions, the tokens that open them, and the cursors of their devices.

#include "storage/log/times.hpp"
#include "storage/views/applying.hpp"
#include "storage/views/bots.hpp"
#include "storage/views/quota.hpp"

#include <algorithm>

namespace signet::storage {

constexpr std::uint64_t token_life_ms = std::uint64_t{token_life_s_max} * 1000;
constexpr std::uint64_t token_life_reusable_ms = std::uint64_t{token_life_reusable_s_max} * 1000;

static void note_sessions(applying& at, const permalink& who) {
  if (at.txn.count(table::presence_watches::ref) > 0 &&
      std::none_of(at.moved.begin(), at.moved.end(), [&](const auto& each) { return each.first == who; }))
    at.moved.emplace_back(who, is_present(at.txn, who));
}
void tell_bots(applying& at) {
  for (const auto& [who, was_online] : at.moved)
    if (const bool online = is_present(at.txn, who); online != was_online)
      note_presence(at.txn, at.index, who, online);
}

static void put_session(applying& at, const session_row_key& key, const session_row& row) {
  note_sessions(at, key.identity);
  put<table::sessions>(at.txn, key, row);
  put<table::session_ends>(at.txn, {row.expires, key}, {});
}
void erase_session(applying& at, const session_row_key& key, const session_row& row) {
  note_sessions(at, key.identity);
  erase<table::sessions>(at.txn, key);
  erase<table::session_ends>(at.txn, {row.expires, key});
}

void erase_sessions(applying& at, const permalink& who) {
  for (const auto& session : read_sessions(at.txn, who))
    erase_session(at, {who, session.client_id}, session.row);
}

static ec judge_token(applying& at, const permalink& who, const public_key& device, const token_claim& token) {
  if (value(token.issued) == 0)
    return ec::ok;
  const auto life_max = token.nonce.is_zero() ? token_life_reusable_ms : token_life_ms;
  if (token.ends <= token.issued || value(token.ends) - value(token.issued) > life_max)
    return ec::malformed;
  if (value(token.issued) > value(at.now) + token_skew_ms || at.now >= token.ends)
    return ec::token_expired;
  // Nonces that were claimed before a wrong time was set right may have been dropped by it.
  if (const auto set = find_clock_set(at.txn); set && !token.nonce.is_zero() && token.issued < set->time)
    return ec::token_expired;
  if (!token.nonce.is_zero() && get<table::nonces>(at.txn, {device, token.nonce})) {
    at.note(security_kind::replayed_login, who.view(), device.view(), "token");
    return ec::token_spent;
  }
  return ec::ok;
}
static void claim_nonce(applying& at, const public_key& device, const token_claim& token) {
  if (token.nonce.is_zero())
    return;
  put<table::nonces>(at.txn, {device, token.nonce}, {token.ends});
  put<table::nonce_ends>(at.txn, {token.ends, {device, token.nonce}}, {});
}
/// An expired token is refused anyway, so its nonce is no longer needed.
void drop_nonces(applying& at) {
  boost::container::small_vector<nonce_end_key, nonces_dropped_per_entry> ended;
  scan<table::nonce_ends>(at.txn, {}, [&](const nonce_end_key& key, empty_value) {
    if (key.ends > at.now || ended.size() >= nonces_dropped_per_entry)
      return false;
    ended.push_back(key);
    return true;
  });
  for (const auto& key : ended) {
    erase<table::nonce_ends>(at.txn, key);
    erase<table::nonces>(at.txn, key.nonce);
  }
}

static void make_room_for_session(applying& at, const permalink& who) {
  auto sessions = read_sessions(at.txn, who);
  if (sessions.size() < sessions_per_identity_max)
    return;
  auto first = std::min_element(sessions.begin(), sessions.end(), [](const auto& a, const auto& b) {
    return std::pair{a.row.expires, a.row.epoch} < std::pair{b.row.expires, b.row.epoch};
  });
  erase_session(at, {who, first->client_id}, first->row);
  at.note(security_kind::quota, who.view(), first->row.device.view(), "sessions");
}

void apply_session_opened(applying& at, const opened_content& what, entry_result& out) {
  const auto& who = what.key.identity;
  const auto& device = what.key.device;
  std::optional<publication> publish;
  if (!what.identity.empty()) {
    publish = judge_publication(at, what.identity, out);
    if (!publish)
      return;
    out.code = ec::malformed;
    if (publish->version.permalink() != who)
      return;
  }
  out.identity = who;
  if (publish && !publish->repeated) {
    auto purpose = publish->version.find_purpose(device);
    out.code = !purpose ? ec::unknown_identity : *purpose != key_purpose::sign ? ec::wrong_key_purpose : ec::ok;
  } else {
    out.code = judge_key(at.txn, who, device, key_purpose::sign);
  }
  if (out.code != ec::ok)
    return;
  if (what.expires <= at.now) {
    out.code = ec::session_expired;
    return;
  }
  const auto comes =
      publish && publish->is_newcomer() ? decide_admission(at.txn, who, what.invitation, at.now) : entrance::free;
  out.code = read_person(at.txn, who).banned ? ec::banned
             : comes == entrance::refused    ? ec::not_invited
                                             : judge_token(at, who, device, what.token);
  if (out.code != ec::ok)
    return;
  if (comes == entrance::by_invitation)
    use_invitation(at.txn, what.invitation);

  if (publish)
    write_publication(at, *publish, out);
  claim_nonce(at, device, what.token);
  const session_row_key key{who, what.key.client_id};
  if (auto older = get<table::sessions>(at.txn, key)) {
    out.replaced_epoch = older->epoch;
    erase_session(at, key, *older);
  } else {
    make_room_for_session(at, who);
  }
  out.epoch = value(at.index);
  put_session(at, key, {device, out.epoch, at.now, what.expires});
  at.note(security_kind::login_ok, who.view(), device.view());
}

/// Each login learns its own outcome from its row.
void apply_sessions_opened(applying& at, const std::vector<opened_content>& what, entry_result& out) {
  for (const auto& each : what) {
    entry_result one;
    apply_session_opened(at, each, one);
  }
  out.code = ec::ok;
}

void apply_session_renewed(applying& at, const session_renewal& what, entry_result& out) {
  const auto& who = what.key.identity;
  const session_row_key key{who, what.key.client_id};
  out.identity = who;
  auto row = get<table::sessions>(at.txn, key);
  if (row)
    out.epoch = row->epoch;
  if (!row || (row->epoch == what.epoch && (row->expires <= at.now || what.expires <= at.now))) {
    out.code = ec::session_expired;
    return;
  }
  if (row->epoch != what.epoch || row->device != what.key.device) {
    out.code = ec::taken_over;
    return;
  }
  out.code = judge_key(at.txn, who, what.key.device, key_purpose::sign);
  if (out.code == ec::ok)
    out.code = judge_token(at, who, what.key.device, what.token);
  if (out.code != ec::ok)
    return;
  claim_nonce(at, what.key.device, what.token);
  erase_session(at, key, *row);
  row->expires = what.expires;
  put_session(at, key, *row);
  at.note(security_kind::session_renewed, who.view(), what.key.device.view());
}

void apply_sessions_closed(applying& at, const std::vector<session_closing>& what, entry_result& out) {
  for (const auto& closing : what) {
    const session_row_key key{closing.key.identity, closing.key.client_id};
    auto row = get<table::sessions>(at.txn, key);
    if (!row || row->epoch != closing.epoch || row->device != closing.key.device)
      continue;
    erase_session(at, key, *row);
    if (closing.reason == "expired" || closing.reason == "session_expired")
      at.note(security_kind::session_expired, closing.key.identity.view(), closing.key.device.view());
    else if (closing.reason == "revoked_key")
      at.note(security_kind::session_revoked, closing.key.identity.view(), closing.key.device.view());
  }
  out.code = ec::ok;
}

/// No row changes: whether a session reads is known where it is attached. What counts is who may say so, and when.
void apply_inbox_taken(applying& at, const inbox_taking& what, entry_result& out) {
  const auto& who = what.key.identity;
  out.identity = who;
  const auto row = get<table::sessions>(at.txn, {who, what.key.client_id});
  if (row)
    out.epoch = row->epoch;
  if (!row || (row->epoch == what.epoch && row->expires <= at.now))
    out.code = ec::session_expired;
  else if (row->epoch != what.epoch || row->device != what.key.device)
    out.code = ec::taken_over;
  else
    out.code = judge_key(at.txn, who, what.key.device, key_purpose::sign);
}

void apply_cursors_advanced(applying& at, const std::vector<cursor_moved>& what, entry_result& out) {
  for (const auto& moved : what) {
    auto key = find_key(at.txn, moved.device);
    if (!key || key->identity != moved.identity || moved.position > read_inbox_head(at.txn, moved.identity) ||
        moved.position <= read_cursor(at.txn, moved.identity, moved.device))
      continue;
    put<table::cursors>(at.txn, {moved.identity, moved.device}, {moved.position});
    count_read(at.txn, moved.identity, moved.position);
  }
  out.code = ec::ok;
}

} // namespace signet::storage
