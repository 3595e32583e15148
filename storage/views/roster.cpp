#include "storage/views/roster.hpp"

#include "storage/views/erased.hpp"
#include "storage/views/pending_erasures.hpp"
#include "storage/views/read.hpp"

namespace signet::storage {
namespace {

ec change_rules(write_txn& txn, const roster_change& what) {
  auto rules = read_roster_rules(txn);
  if (what.what == roster_change::kind::admission)
    rules.admission = what.rule;
  else
    rules.limits = what.limits;
  bytes row;
  rules.encode(row);
  put<table::state>(txn, {"roster"}, {row});
  return ec::ok;
}

ec invite(write_txn& txn, log_index index, const roster_change& what) {
  if (what.invitation.is_zero() || what.uses == 0)
    return ec::malformed;
  if (const auto stands = get<table::invitations>(txn, {what.invitation}))
    return stands->ends == what.ends && stands->uses == what.uses ? ec::ok : ec::already_exists;
  put<table::invitations>(txn, {what.invitation}, {index, what.ends, what.uses, 0});
  return ec::ok;
}

ec withdraw(write_txn& txn, const digest& invitation) {
  auto row = get<table::invitations>(txn, {invitation});
  if (!row)
    return ec::not_found;
  row->ends = {};
  put<table::invitations>(txn, {invitation}, *row);
  return ec::ok;
}

ec change_person(write_txn& txn, const roster_change& what) {
  using kind = roster_change::kind;
  if (what.who.is_zero())
    return ec::malformed;
  if (find_bot(txn, what.who))
    return ec::not_authorized;
  if (is_erased(txn, what.who) || is_being_erased(txn, what.who))
    return ec::unknown_identity;
  auto person = read_person(txn, what.who);
  if (what.what == kind::add)
    person.added = true;
  else if (!person.added && !find_identity(txn, what.who))
    return ec::unknown_identity;
  else if (what.what == kind::quota)
    person.limits = what.limits;
  else
    person.banned = what.what == kind::ban;
  put<table::people>(txn, {what.who}, person);
  return ec::ok;
}

} // namespace

roster_rules_row read_roster_rules(const read_txn& txn) {
  const auto row = get<table::state>(txn, {"roster"});
  const auto rules = row ? roster_rules_row::decode(row->raw) : roster_rules_row{};
  if (!rules)
    detail::throw_undecodable(table::state::ref, as_bytes("roster"));
  return *rules;
}

bool has_roster_rules(const read_txn& txn) { return get<table::state>(txn, {"roster"}).has_value(); }

person_row read_person(const read_txn& txn, const permalink& who) {
  return get<table::people>(txn, {who}).value_or(person_row{});
}

entrance decide_admission(const read_txn& txn, const permalink& who, const digest& invitation, wall_ms now) {
  const auto rule = read_roster_rules(txn).admission;
  const auto person = read_person(txn, who);
  if (person.banned)
    return entrance::refused;
  if (rule == admission_rule::open || person.added)
    return entrance::free;
  const auto row = get<table::invitations>(txn, {invitation});
  return rule == admission_rule::invitation && row && now < row->ends && row->used < row->uses ? entrance::by_invitation
                                                                                               : entrance::refused;
}

void use_invitation(write_txn& txn, const digest& invitation) {
  auto row = get<table::invitations>(txn, {invitation}).value();
  ++row.used;
  put<table::invitations>(txn, {invitation}, row);
}

ec change_roster(write_txn& txn, log_index index, const roster_change& what) {
  using kind = roster_change::kind;
  switch (what.what) {
    case kind::admission: return change_rules(txn, what);
    case kind::invite: return invite(txn, index, what);
    case kind::withdraw: return withdraw(txn, what.invitation);
    case kind::quota: return what.who.is_zero() ? change_rules(txn, what) : change_person(txn, what);
    default: return change_person(txn, what);
  }
}

} // namespace signet::storage
