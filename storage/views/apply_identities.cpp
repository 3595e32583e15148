// Versions of identities, and their keys.

#include "storage/views/applying.hpp"
#include "storage/views/erased.hpp"
#include "storage/views/push_subscriptions.hpp"
#include "storage/views/readers.hpp"
#include "storage/views/roster.hpp"

#include <algorithm>

namespace signet::storage {
namespace {

std::vector<public_key> keys_standing(const applying& at, const identity_version& in) {
  // Stored data: logs at level 1.
  const bool are_equal = at.level > level_first && in.equals();
  auto out = are_equal ? in.devices() : std::vector<public_key>{};
  for (const auto& key : in.keys())
    if (!are_equal || key.purpose != key_purpose::sign)
      out.push_back(key.key);
  return out;
}

std::vector<public_key> keys_lost(const applying& at, const identity_version& before, const identity_version& now) {
  auto out = keys_standing(at, before);
  std::erase_if(out, [&, staying = keys_standing(at, now)](const public_key& key) {
    // At level 1 nobody has checked whose the absent keys are.
    return std::ranges::count(staying, key) > 0 ||
           (!before.find_purpose(key) && judge_key(at.txn, now.permalink(), key, key_purpose::sign) != ec::ok);
  });
  return out;
}

} // namespace

/// Why not is in out.code, and in the events.
std::optional<publication> judge_publication(applying& at, bytes_view published, entry_result& out) {
  auto version = identity_version::open_stored(published);
  if (!version) {
    out.code = ec::malformed;
    return std::nullopt;
  }
  if (at.entry.left && !at.entry.left->messages.empty())
    version->restore_link(at.entry.left->messages.front().link);
  out.identity = version->permalink();
  if (is_erased(at.txn, out.identity)) {
    out.code = ec::banned;
    return std::nullopt;
  }
  auto newest = find_identity(at.txn, version->permalink());
  if (newest)
    out.standing = newest->link;

  if (auto standing = find_version(at.txn, version->link())) {
    auto row = get<table::identity_versions>(at.txn, {standing->identity, standing->version});
    if (!row)
      throw storage_failure(ec::corrupt, "identity " + standing->identity.hex() + " lacks version " +
                                             std::to_string(standing->version) + "; run: signet verify DATA");
    out.published = row->index;
    out.code = ec::ok;
    return publication{std::move(*version), {}, {}, true};
  }

  // Stored data: logs at level 1.
  const bool knows_equals = at.level > level_first;
  if (knows_equals && version->is_first() && !check_equals(nullptr, *version)) {
    out.code = ec::malformed;
    return std::nullopt;
  }
  std::vector<public_key> revoked;
  if (!version->is_first()) {
    if (!newest) {
      out.code = ec::unknown_identity;
      return std::nullopt;
    }
    auto row = get<table::identity_versions>(at.txn, {version->permalink(), newest->version});
    auto before = row ? identity_version::open_stored(row->published) : fail(ec::corrupt);
    if (!before)
      throw storage_failure(ec::corrupt, "identity " + version->permalink().hex() +
                                             " lacks its newest version; run: signet verify DATA");
    before->restore_link(newest->link); // it may have come as a redacted record
    auto may = check_succession(*before, *version);
    if (may && knows_equals)
      may = check_equals(&*before, *version);
    if (!may) {
      out.code = may.error().code;
      if (out.code == ec::bad_signature)
        at.note(security_kind::bad_signature, version->permalink().view(), {}, "identity_version");
      return std::nullopt;
    }
    revoked = keys_lost(at, *before, *version);
  }

  // Every key, whoever published what before: none may belong, or ever have belonged, to another identity.
  std::vector<public_key> fresh;
  ec refused = ec::ok;
  for (const auto& key : version->keys()) {
    auto row = find_key(at.txn, key.key);
    if (!row) {
      fresh.push_back(key.key);
    } else if (row->identity != version->permalink()) {
      out.code = ec::key_collision;
      out.object = row->identity;
      at.note(security_kind::key_collision, version->permalink().view(), row->identity.view(), name(key.purpose));
      return std::nullopt;
    } else if (refused == ec::ok && row->purpose != key.purpose) {
      refused = ec::wrong_key_purpose;
    } else if (refused == ec::ok && !row->stands()) {
      refused = ec::revoked_key;
    }
  }
  if (refused != ec::ok) {
    out.code = refused;
    return std::nullopt;
  }
  out.code = ec::ok;
  return publication{std::move(*version), std::move(fresh), std::move(revoked), false};
}

void write_publication(applying& at, const publication& what, entry_result& out) {
  if (what.repeated)
    return;
  const auto& version = what.version;
  const auto& who = version.permalink();
  for (const auto& key : what.fresh)
    put<table::keys>(at.txn, {key}, {who, *version.find_purpose(key), at.index, {}});
  for (const auto& key : what.revoked) {
    auto row = find_key(at.txn, key);
    if (!row)
      throw storage_failure(ec::corrupt, "key " + key.hex() + " is not in its table; run: signet verify DATA");
    row->revoked = at.index;
    put<table::keys>(at.txn, {key}, *row);
  }
  put<table::links>(at.txn, {version.link()}, {who, version.version()});
  put<table::identity_versions>(at.txn, {who, version.version()}, {at.index, version.serialised()});
  put<table::identities>(at.txn, {who}, {version.version(), version.link(), at.index, version.commitment()});
  out.standing = version.link();
  out.published = at.index;
  // Stored data: logs at level 1, which have no key announcements to change.
  if (version.is_first())
    at.note(security_kind::identity_created, who.view());
  else if (at.level > level_first)
    change_readers(at.txn, at.index, who, what.revoked);
  end_push_subscriptions(at, who, what.revoked);
  if (!what.revoked.empty())
    for (const auto& session : read_sessions(at.txn, who))
      if (std::find(what.revoked.begin(), what.revoked.end(), session.row.device) != what.revoked.end()) {
        erase_session(at, {who, session.client_id}, session.row);
        at.note(security_kind::session_revoked, who.view(), session.row.device.view());
      }
}

void apply_identity_published(applying& at, const identity_content& what, entry_result& out) {
  const auto publish = judge_publication(at, what.published, out);
  if (publish && publish->is_newcomer() && decide_admission(at.txn, out.identity, {}, at.now) == entrance::refused)
    out.code = ec::not_invited;
  else if (publish)
    write_publication(at, *publish, out);
}

} // namespace signet::storage
